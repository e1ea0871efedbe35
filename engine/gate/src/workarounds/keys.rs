//! The keys of a table, as rewrites write them.

use turso_parser::ast::*;

use super::forms::{bare, is_column, is_volatile};
use super::key_order::may_search;
use super::no_hash_join::is_correlated;
use super::planner::conjuncts;
use super::scope::Scope;
use crate::names::{self, quote};
use crate::schema_facts::{KeyOrder, SchemaFacts, TableFacts, key};
use crate::walk::{self, Reach};

/// The WITHOUT ROWID table of this name.
pub(super) fn keyed_table<'f>(name: &str, facts: &'f SchemaFacts) -> Option<&'f TableFacts> {
    let table = facts.table(name).filter(|table| table.is_without_rowid)?;
    (table.primary_key.len() == table.key_order.len()).then_some(table)
}

/// The columns of the primary key, of a table that is called `alias`.
pub(super) fn primary<'t>(table: &'t TableFacts, alias: &str) -> Vec<(String, &'t KeyOrder)> {
    let columns = table
        .primary_key
        .iter()
        .map(|name| format!("{}.{}", quote(alias), quote(name)));
    columns.zip(&table.key_order).collect()
}

/// The terms of an ORDER BY that sorts as the primary key does.
pub(super) fn order(table: &TableFacts, alias: &str) -> String {
    let terms = primary(table, alias).into_iter().map(|(column, order)| {
        let direction = if order.descends { " DESC" } else { "" };
        format!("{column}{}{direction}", order.collate)
    });
    Vec::from_iter(terms).join(", ")
}

/// The terms of an ORDER BY that sorts as the index does which answers most of a condition. `None` if that is the
/// primary key, or if one of its columns is `set`. The table is the only source of the scope.
pub(super) fn searched_order(
    filter: &Option<Box<Expr>>,
    (table, alias): (&TableFacts, &str),
    set: &[String],
    scope: &Scope<'_>,
) -> Option<String> {
    let terms = conjuncts(filter);
    // An equality counts more than a range, and lets the search go on to the next column.
    let worth = |column: &String| {
        let is_it = |side: &Expr| {
            scope
                .column(bare(side))
                .is_some_and(|it| names::same(&it.column.name, column))
        };
        let searches = terms.iter().filter(|term| may_search(term, &is_it));
        let worths = searches.map(|term| match bare(term) {
            Expr::Binary(_, Operator::Equals | Operator::Is, _)
            | Expr::InList { .. }
            | Expr::IsNull(_) => 2,
            Expr::Like { .. } => 0,
            _ => 1,
        });
        worths.max().unwrap_or(0)
    };
    let score = |columns: &[String]| {
        let equal = columns
            .iter()
            .take_while(|column| worth(column) == 2)
            .count();
        equal * 2 + columns.get(equal).map_or(0, worth)
    };
    let (columns, descending) =
        (scope.facts.index_orders(&table.name)).max_by_key(|(columns, _)| score(columns))?;
    if score(columns) <= score(&table.primary_key)
        || columns.iter().any(|column| set.contains(column))
    {
        return None;
    }
    let terms = columns.iter().zip(descending).map(|(column, descends)| {
        let direction = if *descends { " DESC" } else { "" };
        format!("{}.{}{direction}", quote(alias), quote(column))
    });
    Some(Vec::from_iter(terms.chain([order(table, alias)])).join(", "))
}

/// The words of each key and unique index.
pub(super) fn unique<'f>(
    table: &'f TableFacts,
    facts: &'f SchemaFacts,
) -> impl Iterator<Item = &'f Vec<String>> {
    let indexes = facts
        .indexes_of(&table.name)
        .map(|index| &index.unique_inputs);
    table
        .keys
        .iter()
        .chain(indexes)
        .filter(|words| !words.is_empty())
}

pub(super) fn has_column(table: &TableFacts, name: &str) -> bool {
    table.columns.iter().any(|column| names::same(column, name))
}

/// True when a condition gives one value to each column of a key. The table is the first source of the scope.
pub(super) fn names_one_row(
    filter: &Option<Box<Expr>>,
    table: &TableFacts,
    scope: &mut Scope<'_>,
) -> bool {
    let mut fixed = Vec::new();
    for term in conjuncts(filter) {
        let Expr::Binary(left, Operator::Equals, right) = term else {
            continue;
        };
        for (column, value) in [(left, right), (right, left)] {
            let is_of_row = |part| is_column(part) && scope.column(part).is_some();
            let varies = walk::any(value, Reach::Own, is_of_row) || is_correlated(value, scope);
            let found = scope
                .column(column)
                .filter(|it| it.source == 0 && !varies && !is_volatile(value));
            fixed.extend(found.map(|it| key(&it.column.name)));
        }
    }
    fixed.iter().any(|name| table.is_row_id(name))
        || table
            .primary_key
            .iter()
            .all(|name| fixed.contains(&key(name)))
        || unique(table, scope.facts).any(|words| words.iter().all(|word| fixed.contains(word)))
}
