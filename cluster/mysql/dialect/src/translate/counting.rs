//! Calls that count the rows of a write for its reply, and number them for its warnings.

use tidegate_mysql_query::sql::{Sql, Trait, compose};

use super::Writer;

impl Writer<'_> {
    /// The last condition of an UPDATE, which counts the rows that meet the others, and keeps those that are written.
    ///
    /// The engine tests a condition as soon as it has the rows that it reads, and those with a subquery last. So this
    /// one reads `ids`, one for each table, and has a subquery if the `others` have.
    pub(super) fn written_if(&self, changed: Sql, ids: &Sql, others: Option<&Sql>) -> Option<Sql> {
        let writes_all = self.context.found_rows;
        if self.site().is_in_schema {
            return (!writes_all).then_some(changed);
        }
        let place = match others.is_some_and(|others| others.has(Trait::Query)) {
            true => compose("{}, (SELECT 1)", &[ids]),
            false => ids.clone(),
        };
        Some(compose(
            "mysql_differs(mysql_row({}), {}, {})",
            &[&place, &changed, &u8::from(writes_all)],
        ))
    }

    /// Makes the select list of an INSERT count its rows.
    pub(super) fn count_rows(&self, values: &mut [Sql]) {
        if let Some(first) = values.first_mut().filter(|_| !self.site().is_in_schema) {
            *first = compose("CASE WHEN mysql_row() THEN {} END", &[first]);
        }
    }
}

/// A value that warns or fails only for a row that takes it. Outside a CASE the engine computes constant calls in advance.
pub(super) fn for_each_row(value: Sql, id: &Sql) -> Sql {
    let is_plain = value.is_null()
        || value.as_number().is_some()
        || value.as_parameter().is_some()
        || value.as_column().is_some();
    match is_plain {
        true => value,
        false => compose("CASE WHEN {} NOTNULL THEN {} END", &[id, &value]),
    }
}
