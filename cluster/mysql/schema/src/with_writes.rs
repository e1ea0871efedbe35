//! `WITH … UPDATE` and `WITH … DELETE`. Each use of a WITH table becomes a subquery that defines it, so the statement is
//! translated as any other write.

use std::ops::ControlFlow;

use sqlparser::ast::{
    Ident, Query, Statement, TableAlias, TableFactor, VisitMut, VisitorMut, With,
};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_sql::names;

use crate::column_type::quote_name;
use crate::parentheses::Depth;
use crate::parsing::{is, parse, tokens};
use crate::spelling::bare;
use crate::types::{Modes, MysqlError};

/// Each use copies the whole clause.
const COPIED_TOKENS_MAX: usize = 100_000;

/// Returns the place of the UPDATE or DELETE that follows a leading WITH clause.
pub(crate) fn verb_of(tokens: &[TokenWithSpan]) -> Option<usize> {
    let mut depth = Depth::default();
    let verb = (0..tokens.len())
        .take_while(|_| is(tokens, 0, "WITH"))
        .find(|at| {
            depth.before(&tokens[*at].token) == 0
                && ["SELECT", "UPDATE", "DELETE"]
                    .iter()
                    .any(|it| is(tokens, *at, it))
        })?;
    (tokens[verb - 1].token == Token::RParen && !is(tokens, verb, "SELECT")).then_some(verb)
}

/// Parses the tokens of the clause and those of the write.
pub(crate) fn inlined(
    clause: &[TokenWithSpan],
    write: Vec<TokenWithSpan>,
    modes: Modes,
) -> Result<Statement, MysqlError> {
    let with = query([clause, &tokens("SELECT 1")?[..]].concat(), modes)?.with;
    let mut inliner = Inliner {
        with: with.ok_or_else(refusal)?,
        uses_left: COPIED_TOKENS_MAX / clause.len(),
    };
    let mut statement = parse(write, modes)?;
    match VisitMut::visit(&mut statement, &mut inliner) {
        ControlFlow::Break(error) => Err(error),
        ControlFlow::Continue(()) => Ok(statement),
    }
}

fn query(tokens: Vec<TokenWithSpan>, modes: Modes) -> Result<Box<Query>, MysqlError> {
    match parse(tokens, modes)? {
        Statement::Query(query) => Ok(query),
        _ => Err(refusal()),
    }
}

fn refusal() -> MysqlError {
    MysqlError::unsupported("this form of WITH before a write")
}

struct Inliner {
    with: With,
    uses_left: usize,
}

impl Inliner {
    fn place_of(&self, name: &str) -> Option<usize> {
        let mut tables = self.with.cte_tables.iter();
        tables.position(|it| names::same(&it.alias.name.value, name))
    }

    fn inline(&mut self, factor: &mut TableFactor) -> Result<(), MysqlError> {
        let TableFactor::Table { name, alias, .. } = factor else {
            return Ok(());
        };
        let own = bare(name);
        let Some(place) = self.place_of(&own).filter(|_| name.0.len() == 1) else {
            return Ok(());
        };
        self.uses_left = self.uses_left.checked_sub(1).ok_or_else(|| {
            let message = "The statement uses its WITH tables too often";
            MysqlError::of(errors::CAPACITY_EXCEEDED, message)
        })?;
        let all = tokens(&format!("SELECT * FROM {}", quote_name(&own)))?;
        let mut subquery = query(all, Modes::DEFAULT)?;
        let with = subquery.with.insert(self.with.clone());
        with.cte_tables.truncate(place + 1);
        let alias = alias.take().unwrap_or_else(|| TableAlias {
            name: Ident::with_quote('`', own),
            columns: Vec::new(),
            ..self.with.cte_tables[place].alias.clone()
        });
        *factor = TableFactor::Derived {
            lateral: false,
            subquery,
            alias: Some(alias),
            sample: None,
        };
        Ok(())
    }
}

impl VisitorMut for Inliner {
    type Break = MysqlError;

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<MysqlError> {
        let mut own = query.with.iter().flat_map(|with| &with.cte_tables);
        match own.any(|it| self.place_of(&it.alias.name.value).is_some()) {
            true => ControlFlow::Break(MysqlError::unsupported(
                "two WITH tables of one name in a write",
            )),
            false => ControlFlow::Continue(()),
        }
    }

    fn post_visit_table_factor(&mut self, factor: &mut TableFactor) -> ControlFlow<MysqlError> {
        self.inline(factor)
            .map_or_else(ControlFlow::Break, ControlFlow::Continue)
    }
}
