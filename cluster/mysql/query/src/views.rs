//! Views. The catalogue keeps their queries in MySQL's SQL, and each is translated where a statement names it.

use sqlparser::ast::{Query, SelectItem, SetExpr, Statement};
use sqlparser::tokenizer::{Token, TokenWithSpan};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::quote_name;
use tidegate_mysql_schema::definitions::{Definitions, View};
use tidegate_mysql_schema::limits;
use tidegate_mysql_schema::parsing;
use tidegate_mysql_schema::types::{Context, Modes, MysqlError};
use tidegate_sql::names;

use super::budget::too_complex;
use super::naming::can_stand_for;
use super::scope::Naming;
use super::sets::{column_at, numbered};
use super::site::QuerySite;
use super::sql::{Joined, Sql, compose};
use super::typed::Output;
use super::{Input, Scoped, Site, Translator};

/// Views within each other. A view that names itself ends here too.
const NESTING_MAX: usize = 16;
/// A SHOW names its view among its first words.
const NAMED_MAX: usize = 8;
/// What expanding a view costs beside its text: it takes a thread for its stack.
const EXPANSION: usize = 64 << 10;

/// The definitions, in which the views among `words` have the types that their queries give now: the tables and views
/// that they read may have changed.
pub fn with_current_views(context: &Context<'_>, words: &[TokenWithSpan]) -> Definitions {
    let named = words.iter().filter_map(|word| match &word.token {
        Token::Word(word) => context.definitions.view(&word.value),
        _ => None,
    });
    let named = named.take(NAMED_MAX);
    (context.definitions).with_views(named.filter_map(|view| current(view, context)))
}

/// `None` for a view that has become invalid.
pub(super) fn current(view: &View, context: &Context<'_>) -> Option<View> {
    let mut translator = Translator::new(context, Input::NONE, Site::READ);
    let (_, outputs) = translator.expand(view).ok()?;
    let mut current = view.clone();
    current.table.columns.clear();
    let columns = translator.columns_of_result(&outputs);
    current.table.add_selected(columns).ok()?;
    Some(current)
}

impl<'a> Translator<'a> {
    /// The SELECT that stands for a view, with its columns.
    pub(super) fn expand(&mut self, view: &'a View) -> Result<(Sql, Vec<Output>), MysqlError> {
        let name = &view.table.name;
        let invalid = || {
            let name = quote_name(name);
            let message =
                format!("View {name} references invalid table(s) or column(s) or function(s)");
            MysqlError::of(errors::VIEW_INVALID, message)
        };
        let site = QuerySite {
            view: Some(view),
            ..self.query
        };
        let done = self.in_query(site, |this| this.query_of_view(&view.query));
        let (query, outputs, has_star) = done.map_err(|error| match error.code() {
            errors::BAD_FIELD | errors::NO_SUCH_TABLE | errors::SP_DOES_NOT_EXIST => invalid(),
            _ => error,
        })?;
        if !has_star && outputs.len() != view.table.columns.len() {
            return Err(invalid());
        }
        let mut pairs = view.table.columns.iter().zip(&outputs);
        let is_unchanged = outputs.len() == view.table.columns.len()
            && pairs.all(|(column, (name, _))| can_stand_for(&column.name, name));
        let (mut items, mut own) = (Vec::new(), Vec::new());
        for (at, column) in view.table.columns.iter().enumerate() {
            // `*` means the columns that there were when the view was made.
            let at = match has_star && !is_unchanged {
                true => outputs
                    .iter()
                    .position(|(name, _)| names::same(name, &column.name))
                    .ok_or_else(invalid)?,
                false => at,
            };
            items.push(compose(
                "{} AS {}",
                &[&column_at(at), &names::quote(&column.name)],
            ));
            own.push((column.name.clone(), outputs[at].1.clone()));
        }
        let rows = numbered(&query, outputs.len());
        Ok((
            compose("SELECT {} FROM ({})", &[&items.joined(", "), &rows]),
            own,
        ))
    }

    /// Translates a query that sees nothing of the statement around it. The flag says that its columns go by name.
    pub fn query_of_view(&mut self, text: &'a str) -> Result<(Sql, Vec<Output>, bool), MysqlError> {
        if self.query.views >= NESTING_MAX {
            return Err(too_complex(&format!(
                "it has more than {NESTING_MAX} views in each other, or one that names itself"
            )));
        }
        self.spend(EXPANSION + 32 * text.len())?;
        let tokens = parsing::tokens(text)?;
        // The engine would read the WITH table in the place of the view's table.
        let is_hidden = |token: &TokenWithSpan| matches!(&token.token, Token::Word(word) if self.with.iter().any(|with| names::same(&with.name, &word.value)));
        if tokens.iter().any(is_hidden) {
            return Err(MysqlError::unsupported(
                "a WITH table with a name that a view of the statement uses",
            ));
        }
        let depth = limits::depth(&tokens)?;
        let site = QuerySite {
            shape: text,
            prints_names: false,
            views: self.query.views + 1,
            ..self.query
        };
        let translate = |this: &mut Self| {
            limits::with_new_stack(depth, || {
                let Statement::Query(query) = parsing::parse(tokens, Modes::DEFAULT)? else {
                    return Err(MysqlError::of(
                        errors::PARSE_ERROR,
                        "You have an error in your SQL syntax: a view needs a SELECT",
                    ));
                };
                let (sql, outputs) = this.stored_query(&query)?;
                Ok((sql, outputs, has_star(&query)))
            })
        };
        self.seeing_only(Vec::new(), |this| this.in_query(site, translate))
    }

    /// A view that an earlier release stored or dumped can depend on the names which that release gave in subqueries.
    fn stored_query(&mut self, query: &Query) -> Result<(Sql, Vec<Output>), MysqlError> {
        let seen = self.with.len();
        match self.table_query(query, Naming::Stored) {
            Err(error) if matches!(error.code(), errors::BAD_FIELD | errors::NON_UNIQ) => {
                self.with.truncate(seen);
                let site = QuerySite {
                    prints_names: true,
                    ..self.query
                };
                self.in_query(site, |this| this.table_query(query, Naming::Stored))
                    .or(Err(error))
            }
            done => done,
        }
    }
}

/// True for a SELECT with `*` whose rows stay the same when a table gains a column.
fn has_star(query: &Query) -> bool {
    let is_star = |item: &SelectItem| {
        matches!(
            item,
            SelectItem::Wildcard(_) | SelectItem::QualifiedWildcard(..)
        )
    };
    match query.body.as_ref() {
        SetExpr::Select(select) => {
            select.distinct.is_none() && select.projection.iter().any(is_star)
        }
        SetExpr::Query(inner) => has_star(inner),
        _ => false,
    }
}
