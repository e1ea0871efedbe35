//! The rows that CHECK TABLE names, because they break a rule that earlier releases or other clients did not keep.

use tidegate_mysql_schema::definition::Table;
use tidegate_mysql_schema::keys::KeyKind;
use tidegate_mysql_schema::types::Context;
use tidegate_mysql_schema::upgrade::LISTED_MAX;
use tidegate_sql::names::{literal, quote};

use super::checks::{condition_sql, differs_from_generated};
use super::references::Link;

/// An overflow in one row must not end the search.
const TRY: &str = "mysql_try(";
/// A row without a primary key is named by so many columns.
const COLUMNS_MAX: usize = 16;
/// Of each value.
const CHARS_MAX: usize = 200;

/// A message for each such row, as the rest of a SELECT for each rule.
pub fn broken_rows(table: &Table, context: &Context<'_>) -> Vec<String> {
    let mut rules = Vec::new();
    for check in table.checks().filter(|check| table.needs_exact(check)) {
        if let Ok(Some(holds)) = condition_sql(table, check, Some(TRY)) {
            let head = format!("Check constraint '{}' is violated", check.name);
            rules.push((head, format!("mysql_broken(NOT ({holds}))")));
        }
    }
    for (column, _) in table.generated() {
        if let Some((differs, true)) = differs_from_generated(table, column, TRY) {
            let head = format!("Generated column '{}' has a wrong value", column.name);
            rules.push((head, format!("mysql_broken({differs})")));
        }
    }
    for key in &table.foreign_keys {
        let parent = context.definitions.table(&key.parent);
        if let Some(link) = parent.and_then(|parent| Link::collated(table, key, parent)) {
            let head = format!(
                "Foreign key '{}' is spelled otherwise than its parent",
                key.name
            );
            rules.push((head, link.has_other_spelling("t")));
        }
    }
    let (name, row) = (quote(&table.name), row_name(table));
    let message = |(head, condition): (String, String)| {
        format!(
            "{} || \"row\" FROM (SELECT {row} AS \"row\" FROM {name} AS \"t\" WHERE {condition} LIMIT {LISTED_MAX})",
            literal(&(head + " in the row "))
        )
    };
    rules.into_iter().map(message).collect()
}

/// Gives `a = 1, b = 'x'`.
fn row_name(table: &Table) -> String {
    let columns = match table.keys.iter().find(|key| key.kind == KeyKind::Primary) {
        Some(key) => key.columns(),
        None => table.columns.iter().map(|it| it.name.clone()).collect(),
    };
    let pairs = columns.iter().take(COLUMNS_MAX).map(|name| {
        let (head, column) = (literal(&format!("{name} = ")), quote(name));
        format!("{head} || substr(quote({column}), 1, {CHARS_MAX})")
    });
    Vec::from_iter(pairs).join(" || ', ' || ")
}
