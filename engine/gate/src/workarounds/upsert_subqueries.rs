//! Subqueries in the SET and WHERE of DO UPDATE, which the engine rejects.
//!
//! Each value that has one becomes `query('SELECT value FROM t WHERE rowid = ?1', t.rowid, excluded.a)`. That function
//! runs inside the statement, and sees the rows that it has written so far. The columns of the conflicting row keep their
//! types. Those of `excluded` become parameters, after [their comparisons](super::excluded_types) were rewritten.

use std::collections::BTreeSet;

use turso_parser::ast::*;
use turso_parser::token::TokenType;

use super::aggregates::calls_aggregate;
use super::comparisons::class_of;
use super::forms::{bare, excluded, is_volatile, query_of};
use super::latest::{is_window, keep_name};
use super::many_aggregates;
use super::no_hash_join::reads_outside;
use super::parsed::{clause, expr_of, select_of};
use super::row_values::single_sets;
use super::scope::{self, InScope, Scope};
use crate::builtins::{QUERY, QUERY_ONCE};
use crate::error::{Error, Result};
use crate::names::{self, quote};
use crate::refusals::UPSERT_SUBQUERY;
use crate::schema_facts::{Command, SchemaFacts, key};
use crate::stored_text::{unquoted, words};
use crate::types::Affinity;
use crate::walk::{self, Node, Reach, Tree, Visitor};
use crate::weights::{count_copy, weight_of};
use crate::{check, steps};

/// The queries that an inspected statement runs through functions, which its own program does not show.
pub fn inner_queries(sql: &str) -> Vec<String> {
    if !sql.contains(QUERY) {
        return Vec::new();
    }
    let words = Vec::from_iter(words(sql));
    let calls = words.windows(3).filter(|call| {
        [QUERY, QUERY_ONCE].contains(&&sql[call[0].1.clone()])
            && call[1].0 == TokenType::TK_LP
            && call[2].0 == TokenType::TK_STRING
    });
    calls
        .map(|call| unquoted(&sql[call[2].1.clone()]))
        .collect()
}

/// Rewrites an INSERT.
pub(super) fn fix(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let Some(mut calls) = Calls::of(statement, facts) else {
        return Ok(false);
    };
    let Stmt::Insert {
        body: InsertBody::Select(_, upsert),
        ..
    } = statement
    else {
        return Ok(false);
    };
    check_names(upsert)?;
    let mut next = upsert.as_deref_mut();
    while let Some(upsert) = next {
        if let UpsertDo::Set { sets, where_clause } = &mut upsert.do_clause {
            *sets = single_sets(sets)?;
            let values = sets.iter_mut().map(|set| &mut set.expr).chain(where_clause);
            for value in values.filter(|value| walk::has_select(&**value)) {
                calls.replace(value)?;
            }
        }
        next = upsert.next.as_deref_mut();
    }
    Ok(true)
}

/// True for a SELECT that gives one row at most.
pub(super) fn is_one_row(rows: &Select) -> bool {
    rows.body.compounds.is_empty()
        && match &rows.body.select {
            OneSelect::Values(rows) => rows.len() == 1,
            OneSelect::Select { from, .. } => from.is_none(),
        }
}

/// Refuses a subquery in which `excluded` means something else.
pub(super) fn check_names(upsert: &impl Tree) -> Result<()> {
    let hides = walk::any_node(upsert, Reach::Subqueries, |node| {
        let name = match node {
            Node::Source(
                SelectTable::Table(name, alias, _) | SelectTable::TableCall(name, _, alias),
            ) => Some(alias.as_ref().map_or(&name.name, As::name)),
            Node::Source(SelectTable::Select { alias, .. } | SelectTable::Sub(_, alias)) => {
                alias.as_ref().map(As::name)
            }
            _ => None,
        };
        name.is_some_and(|name| names::same(name.as_str(), "excluded"))
    });
    match hides {
        true => Err(UPSERT_SUBQUERY.refuse("a table named excluded")),
        false => Ok(()),
    }
}

struct Calls<'f> {
    scope: Scope<'f>,
    with: String,
    /// The table as a FROM clause, and its row id.
    source: String,
    row_id: String,
    /// The folded names of the tables that the statement may change between two conflicts. None for one row.
    written: Vec<String>,
    /// Those of the WITH tables that must not be computed again.
    volatile: Vec<String>,
    /// Makes each text another one.
    count: usize,
    copied: usize,
}

impl<'f> Calls<'f> {
    fn of(statement: &Stmt, facts: &'f SchemaFacts) -> Option<Self> {
        let Stmt::Insert {
            with,
            tbl_name,
            body: InsertBody::Select(rows, upsert),
            ..
        } = statement
        else {
            return None;
        };
        let table = walk::has_select(upsert).then(|| facts.table(tbl_name.name.as_str()))??;
        let mut scope = Scope::new(facts);
        let target = scope.target(&tbl_name.name, tbl_name.alias.as_ref());
        let alias = quote(&target.name);
        let command = Command::of(statement).filter(|_| !is_one_row(rows));
        let mut written = Vec::from_iter(
            steps::of(facts, command.as_slice())
                .into_iter()
                .map(|step| step.table),
        );
        let mut volatile = Vec::new();
        for table in with.iter().flat_map(|with| &with.ctes) {
            scope.enter_with_table(table);
            scope.leave_with_table();
            let name = key(table.tbl_name.as_str());
            if is_volatile(table) || reads_any(&table.select, &volatile, facts) {
                volatile.push(name.clone());
            }
            if reads_any(&table.select, &written, facts) {
                written.push(name);
            }
        }
        scope.push(vec![target]);
        Some(Self {
            with: clause("", with.as_ref()),
            source: format!("main.{} AS {alias}", quote(&table.name)),
            row_id: format!("{alias}.{}", quote(table.rowid_name())),
            scope,
            written,
            volatile,
            count: 0,
            copied: 0,
        })
    }

    fn replace(&mut self, value: &mut Expr) -> Result<()> {
        // The query would be a place for them.
        if walk::any(&*value, Reach::Own, |it| {
            calls_aggregate(it) || is_window(it)
        }) {
            return Err(Error::sql(
                "misuse of aggregate or window function in DO UPDATE",
            ));
        }
        let is_repeated =
            |expr| query_of(expr).is_some_and(|it| reads_any(it, &self.volatile, self.scope.facts));
        if walk::any(&*value, Reach::Own, is_repeated) {
            return Err(UPSERT_SUBQUERY.refuse("a WITH table that calls random() or the like"));
        }
        if !self.written.is_empty() {
            walk::expr(value, self)?;
        }
        let Self {
            with,
            source,
            row_id,
            ..
        } = &*self;
        let mut query = select_of(&format!(
            "{with} SELECT {value} AS \"~\" FROM {source} WHERE {row_id} = \"~row\""
        ))?;
        let row_id = row_id.clone();
        // As a join, an aggregate would group its whole table for this one row.
        walk::each_mut(
            &mut query,
            Reach::Subqueries,
            many_aggregates::keep_subquery,
        );
        *value = self.call(QUERY, query, Some(row_id))?;
        Ok(())
    }

    /// What only the statement itself can compute becomes a parameter of the query.
    fn call(&mut self, function: &str, mut query: Select, row_id: Option<String>) -> Result<Expr> {
        walk::select(&mut query, &mut KeepNames)?;
        let mut arguments = Vec::new();
        walk::try_each_mut(&mut query, Reach::Subqueries, |expr| {
            let argument = match (&*expr, &row_id) {
                (Expr::Id(name), Some(id)) if name.as_str() == "~row" => id.clone(),
                (Expr::Variable(_), _) => expr.to_string(),
                _ if excluded(expr).is_some() || check::is_session_value(expr) => expr.to_string(),
                _ => return Ok(()),
            };
            let known = arguments.iter().position(|known| *known == argument);
            let at = known.unwrap_or(arguments.len());
            arguments.extend(known.is_none().then_some(argument));
            *expr = expr_of(&format!("?{}", at + 1))?;
            Ok(())
        })?;
        super::fix_select(&mut query, self.scope.facts)?;
        self.count += 1;
        let text = format!("{query} /*{}*/", self.count);
        count_copy(&mut self.copied, text.len())?;
        arguments.insert(0, names::literal(&text));
        expr_of(&format!("{function}({})", arguments.join(", ")))
    }

    /// True for a subquery that SQLite computes at the first conflict only, and whose value may change later.
    fn is_kept(&mut self, expr: &Expr) -> Result<bool> {
        let Some(query) = query_of(expr) else {
            return Ok(false);
        };
        Ok(
            (is_volatile(query) || reads_any(query, &self.written, self.scope.facts))
                && !walk::any(query, Reach::Subqueries, |it| excluded(it).is_some())
                && !reads_outside(query, &mut self.scope)?,
        )
    }

    /// A function's value has no affinity, so the other side of a comparison must need none.
    fn check_compared(&mut self, side: &Expr, other: Option<&Expr>) -> Result<()> {
        if !matches!(bare(side), Expr::Subquery(_)) || !self.is_kept(bare(side))? {
            return Ok(());
        }
        let own = self.scope.kind_of(side).affinity;
        let other = other.map(|other| match excluded(other) {
            Some(column) => self.scope.kind_of(&Expr::Id(column.clone())).affinity,
            None => class_of(other).unwrap_or_else(|| self.scope.kind_of(other).affinity),
        });
        match own == Affinity::None || other == Some(own) {
            true => Ok(()),
            false => Err(changing()),
        }
    }
}

/// Finds the subqueries that run once.
impl Visitor for Calls<'_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        match &*expr {
            Expr::Binary(left, operator, right) if operator.is_comparison() => {
                self.check_compared(left, Some(right))?;
                self.check_compared(right, Some(left))?;
            }
            Expr::Between {
                lhs, start, end, ..
            } => {
                for (side, other) in [(lhs, start), (lhs, end), (start, lhs), (end, lhs)] {
                    self.check_compared(side, Some(other))?;
                }
            }
            Expr::InList { lhs, .. }
            | Expr::InSelect { lhs, .. }
            | Expr::Case {
                base: Some(lhs), ..
            } => self.check_compared(lhs, None)?,
            _ => {}
        }
        if !self.is_kept(expr)? {
            return Ok(());
        }
        if matches!(expr, Expr::InSelect { .. }) {
            return Err(changing());
        }
        let query = select_of(&format!("{} SELECT {expr} AS \"~\"", self.with))?;
        *expr = self.call(QUERY_ONCE, query, None)?;
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(&mut self.scope)
    }
}

impl<'f> InScope<'f> for Calls<'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        &mut self.scope
    }
}

/// Gives aliases to results, which would be named otherwise once `excluded` is replaced.
pub(super) struct KeepNames;

impl Visitor for KeepNames {
    fn columns(&mut self, columns: &mut [ResultColumn]) -> Result<()> {
        let is_excluded = |column: &&mut ResultColumn| matches!(column, ResultColumn::Expr(value, _) if excluded(value).is_some());
        columns.iter_mut().filter(is_excluded).for_each(keep_name);
        Ok(())
    }
}

fn changing() -> Error {
    UPSERT_SUBQUERY.refuse("an uncorrelated subquery on a table that the statement changes")
}

/// Whether a query reads one of these tables, also through views.
pub(super) fn reads_any(query: &Select, tables: &[String], facts: &SchemaFacts) -> bool {
    let mut open = Vec::from_iter(weight_of(query).reads.into_keys());
    let mut seen = BTreeSet::new();
    while let Some(name) = open.pop() {
        if seen.insert(name.clone()) {
            open.extend(facts.read_by_view(&name).map(str::to_owned));
        }
    }
    tables.iter().any(|table| seen.contains(table))
}
