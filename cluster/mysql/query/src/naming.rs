//! The names of the items of select lists, for results, subqueries, views and new tables alike.
//!
//! A name can hold a value of the statement, while a plan serves all values. The session therefore completes the names
//! of a result at each run, and a plan in which another query can read such a name is not kept.

use std::collections::HashSet;

use sqlparser::ast::{Expr, Select, TableAlias, UnaryOperator};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::titles::{self, Title};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::Translator;
use super::scope::Naming;
use super::site::QuerySite;
use super::sql::{Joined, Sql};
use super::typed::Output;

/// The longest name that MySQL allows for a column of a table or a view.
const STORED_CHARS_MAX: usize = 64;
/// The beginning of a name that stands in for an invalid one.
const INVENTED: &str = "Name_exp_";

impl Translator<'_> {
    /// Translates a query whose names are seen in this way.
    pub fn naming<T>(
        &mut self,
        naming: Naming,
        run: impl FnOnce(&mut Self) -> Result<T, MysqlError>,
    ) -> Result<T, MysqlError> {
        self.in_query(
            QuerySite {
                naming,
                ..self.query
            },
            run,
        )
    }

    /// Names the item at `at` of a select list, which has no alias. The title is absent for a column.
    pub(super) fn name_of_item(
        &mut self,
        select: &Select,
        at: usize,
        expr: &Expr,
    ) -> (String, Option<Title>) {
        let (shape, is_printed) = (self.query.shape, self.query.prints_names);
        match if is_printed { expr } else { operand(expr) } {
            Expr::Identifier(name) => return (name.value.clone(), None),
            Expr::CompoundIdentifier(parts) if let Some(name) = parts.last() => {
                return (name.value.clone(), None);
            }
            _ => {}
        }
        let lists = self.statement.titles.entry(shape.as_ptr().addr());
        let list = lists
            .or_insert_with(|| titles::of(shape))
            .get(&select.select_token.0.span.start);
        let Some(title) = list
            .and_then(|list| list.get(at))
            .filter(|_| !is_printed)
            .cloned()
        else {
            return (expr.to_string(), None);
        };
        let is_read = matches!(self.scope().naming, Naming::Subquery | Naming::Stored);
        let name = match self.statement.lookups {
            Some(lookups) if is_read && self.query.view.is_none() => lookups.name_of(&title, shape),
            _ => title.name(shape, None),
        };
        (name, Some(title))
    }

    /// Finishes the names of a select list. `titles` has the places of the outputs that are named by their text.
    pub(super) fn settle_names(&mut self, outputs: &mut [Output], titles: Vec<(usize, Title)>) {
        match (self.scope().naming, self.statement.lookups) {
            (Naming::Result, Some(lookups)) => drop(lookups.titles.set(titles)),
            (Naming::Stored, _) => make_storable(outputs, &titles),
            _ => {}
        }
    }
}

/// Returns an expression without the parentheses and plus signs around it, which MySQL's parser drops.
pub(super) fn operand(mut expr: &Expr) -> &Expr {
    while let Expr::Nested(inner)
    | Expr::UnaryOp {
        op: UnaryOperator::Plus,
        expr: inner,
    } = expr
    {
        expr = inner;
    }
    expr
}

/// Gives the columns of a derived table or a WITH table the names that its alias lists, if it lists any.
pub(super) fn renamed(
    mut outputs: Vec<Output>,
    alias: &TableAlias,
) -> Result<Vec<Output>, MysqlError> {
    if !alias.columns.is_empty() && alias.columns.len() != outputs.len() {
        let message = format!(
            "The SELECT list and the column names of {} differ in number",
            alias.name
        );
        return Err(MysqlError::of(errors::VIEW_WRONG_LIST, message));
    }
    for ((name, _), column) in outputs.iter_mut().zip(&alias.columns) {
        name.clone_from(&column.name.value);
    }
    Ok(outputs)
}

/// Replaces each name that was made of an item's text and is invalid or taken.
fn make_storable(outputs: &mut [Output], titles: &[(usize, Title)]) {
    let is_chosen = |at: &usize| titles.binary_search_by_key(at, |(at, _)| *at).is_err();
    let chosen = (0..outputs.len()).filter(is_chosen);
    let mut taken: HashSet<String> = chosen.map(|at| outputs[at].0.to_lowercase()).collect();
    for (at, _) in titles {
        let name = &mut outputs[*at].0;
        let is_valid =
            (1..=STORED_CHARS_MAX).contains(&name.chars().count()) && !name.ends_with(' ');
        if !is_valid || !taken.insert(name.to_lowercase()) {
            *name = format!("{INVENTED}{}", at + 1);
        }
    }
}

/// Returns true if a view's stored name can stand for the column that its query calls `current`. A name that was made
/// of an item's text depends on the client's spelling, and on the release that stored it.
pub fn can_stand_for(stored: &str, current: &str) -> bool {
    names::same(stored, current)
        || stored.starts_with(INVENTED)
        || stored.contains(|it: char| !it.is_alphanumeric() && it != '_')
}

/// Returns the engine's name for each column of a subquery. It would read the first of two columns with equal names.
pub(super) fn engine_names<'n>(own: impl Iterator<Item = &'n String>) -> Vec<String> {
    let mut taken = HashSet::new();
    let name = |(at, name): (usize, &String)| match taken.insert(name.to_lowercase()) {
        true => name.clone(),
        false => format!("mysql_column_{at}"),
    };
    own.enumerate().map(name).collect()
}

/// Returns the column list of a WITH table.
pub(super) fn column_list(columns: &[String]) -> Sql {
    Vec::from_iter(columns.iter().map(|name| Sql::from(names::quote(name)))).joined(", ")
}
