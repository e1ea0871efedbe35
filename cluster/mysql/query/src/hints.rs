//! USE, FORCE and IGNORE INDEX. They become comments, which the primary's choice of indexes obeys where it can.

use sqlparser::ast::{
    TableFactor, TableIndexDirective, TableIndexHintForClause, TableIndexHintType, TableIndexHints,
};
use tidegate_mysql_schema::definition::Table;
use tidegate_sql::hints::Hint;
use tidegate_sql::names;

/// Returns the comments for the hints of a table that a statement calls `alias`, each behind a space.
pub fn hints_of(factor: &TableFactor, table: &Table, alias: &str) -> String {
    let TableFactor::Table {
        index_directives, ..
    } = factor
    else {
        return String::new();
    };
    let hints = index_directives.iter().filter_map(|it| match it {
        TableIndexDirective::MySql(written) => hint_of(written, table, alias),
        _ => None,
    });
    hints.fold(String::new(), |all, it| all + " " + &it.comment())
}

fn hint_of(written: &TableIndexHints, table: &Table, alias: &str) -> Option<Hint> {
    // `USE INDEX ()` allows no key.
    let excludes_all = written.index_names.is_empty();
    let excludes = excludes_all || written.hint_type == TableIndexHintType::Ignore;
    // An index that may not sort may still search.
    let is_for_search = matches!(
        written.for_clause,
        None | Some(TableIndexHintForClause::Join)
    );
    let is_named = |name: &str| {
        written
            .index_names
            .iter()
            .any(|it| names::same(&it.value, name))
    };
    let keys = table
        .keys
        .iter()
        .filter(|it| excludes_all || is_named(&it.name));
    (is_for_search || !excludes).then(|| Hint {
        alias: alias.to_owned(),
        excludes,
        keys: Vec::from_iter(keys.map(|it| it.parts.iter().map(|it| it.0.clone()).collect())),
    })
}
