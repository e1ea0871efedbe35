//! USE, FORCE and IGNORE INDEX. They become options of the steps, which the primary's choice of indexes obeys where it can.

use sqlparser::ast::{
    TableFactor, TableIndexDirective, TableIndexHintForClause, TableIndexHintType, TableIndexHints,
};
use tidegate_mysql_schema::definition::Table;
use tidegate_sql::names;
use tidegate_sql::statement_options::{HINTS_MAX, Hint};

use super::translator::Translator;

impl Translator<'_> {
    /// Notes the hints of a table that the statement calls `alias`.
    pub fn note_hints(&mut self, factor: &TableFactor, table: &Table, alias: &str) {
        let TableFactor::Table {
            index_directives, ..
        } = factor
        else {
            return;
        };
        let hints = index_directives.iter().filter_map(|it| match it {
            TableIndexDirective::MySql(written) => hint_of(written, table, alias),
            _ => None,
        });
        let noted = &mut self.statement.hints;
        for hint in hints {
            // A part of a statement can be translated several times.
            if noted.len() < HINTS_MAX && !noted.contains(&hint) {
                noted.push(hint);
            }
        }
    }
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
