//! DISTINCT and set operations over text with a collation. The engine's own compare values, so rows are grouped by
//! their keys instead.

use tidegate_mysql_schema::keys::KeyKind;
use tidegate_sql::names;

use super::Translator;
use super::scope::id_of;
use super::sets::{column_at, named_again, numbered};
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Origin, Output, Shape, Typed};
use super::value_type::Collation;

/// True for text of which different values may be equal.
fn has_weights(value: &Typed) -> bool {
    value.is_string() && matches!(value.collation, Collation::Unicode(_))
}

impl Translator<'_> {
    /// True for text whose collation the engine does not apply.
    pub(super) fn needs_key(&self, value: &Typed) -> bool {
        has_weights(value) || self.implied_collation(value).is_some()
    }

    /// True when the engine's DISTINCT would keep rows apart that are equal.
    pub(super) fn needs_keys(&self, outputs: &[Output]) -> bool {
        let mut values = outputs.iter().map(|(_, value)| value);
        values.any(|value| match has_weights(value) {
            true => !self.is_determined(value, outputs),
            // The engine groups no rows in a recursive SELECT.
            false => self.needs_key(value) && !value.is_constant() && !self.query.is_recursive,
        })
    }

    /// Returns a GROUP BY that stands for DISTINCT, if it can give the rows in MySQL's order: that of an index, or else
    /// that of their first occurrences. It takes half the time of [`Self::distinct_rows`].
    pub(super) fn distinct_as_groups(
        &self,
        outputs: &[Output],
        may_sort: bool,
        conditions: &mut Vec<Typed>,
    ) -> Option<Sql> {
        let values = || outputs.iter().map(|(_, value)| value);
        if values().any(|it| it.aggregate || it.sql.has(Trait::Window) || !it.is_repeatable()) {
            return None;
        }
        // The engine's GROUP BY sees no columns of an outer query.
        if self.scopes.last()?.outer_reads != self.outer_reads()
            && !values().all(|it| self.is_own_column(it))
        {
            return None;
        }
        let order = match self.sources() {
            _ if self.query.is_unordered || self.query.is_recursive => Sql::EMPTY,
            _ if values().all(|it| self.is_indexed(it)) => Sql::EMPTY,
            [only]
                if may_sort
                    && only.fields.iter().all(|it| it.origin.is_some())
                    && self.scopes.last()?.groups.is_none() =>
            {
                let table = self.context.definitions.table(&only.table)?;
                compose(" ORDER BY min({})", &[&id_of(table, &only.alias)])
            }
            _ => return None,
        };
        let keys = values().map(|it| self.group_key(&it.clone().exact_if_computed(), conditions));
        Some(compose(" GROUP BY {}", &[&Vec::from_iter(keys).joined(", ")]) + order)
    }

    fn is_own_column(&self, value: &Typed) -> bool {
        origin(value).is_some_and(|own| self.sources().iter().any(|it| it.alias == own.alias))
    }

    /// True for a column whose table has a whole unique key among the outputs, which tells its rows apart.
    fn is_determined(&self, value: &Typed, outputs: &[Output]) -> bool {
        let Some(own) = origin(value) else {
            return false;
        };
        let Some(table) = self.context.definitions.table(&own.table) else {
            return false;
        };
        let is_selected = |name: &str| {
            let mut origins = outputs.iter().filter_map(|(_, value)| origin(value));
            origins.any(|other| other.alias == own.alias && names::same(&other.column, name))
                && table.find(name).is_some_and(|column| !column.nullable)
        };
        let mut keys = table.keys.iter();
        keys.any(|key| {
            key.kind == KeyKind::Primary && key.parts.iter().all(|(name, _)| is_selected(name))
        })
    }

    /// The first of the equal rows of a query, in its order.
    pub(super) fn distinct_rows(&self, query: &Sql, outputs: &[Output]) -> Sql {
        self.first_of_groups(&numbered(query, outputs.len()), outputs, "")
    }

    /// `left UNION right`, or EXCEPT, or INTERSECT.
    pub(super) fn combined_by_keys(
        &self,
        left: &Sql,
        word: &str,
        right: &Sql,
        outputs: &[Output],
    ) -> Sql {
        let having = match word {
            "EXCEPT" => " HAVING sum(\"_side\") = 0",
            "INTERSECT" => " HAVING sum(\"_side\") BETWEEN 1 AND count(*) - 1",
            _ => return self.distinct_rows(&compose("{} UNION ALL {}", &[left, right]), outputs),
        };
        let [left, right] = [left, right].map(|side| numbered(side, outputs.len()));
        let both = compose(
            "SELECT *, 0 AS \"_side\" FROM ({}) UNION ALL SELECT *, 1 FROM ({})",
            &[&left, &right],
        );
        self.first_of_groups(&both, outputs, having)
    }

    fn first_of_groups(&self, rows: &Sql, outputs: &[Output], having: &str) -> Sql {
        let column =
            |(at, (_, value)): (usize, &Output)| Typed::of(column_at(at), value.computed());
        let columns = Vec::from_iter(outputs.iter().enumerate().map(column));
        let values = Vec::from_iter(columns.iter().map(|column| column.sql.clone()));
        let keys = Vec::from_iter(columns.iter().map(|it| self.among_rows(it).identity()));
        let groups = compose(
            "SELECT {}, min(\"_row\") AS \"_first\" FROM (SELECT *, row_number() OVER () AS \"_row\" FROM ({})) \
             GROUP BY {}{}",
            &[&values.joined(", "), rows, &keys.joined(", "), &having],
        );
        let ordered = named_again(&groups, outputs, &[]) + " ORDER BY \"_\".\"_first\"";
        // It may be a part of a compound, and a LIMIT or an ORDER BY may follow.
        named_again(&numbered(&ordered, outputs.len()), outputs, &[])
    }
}

fn origin(value: &Typed) -> Option<&Origin> {
    (value.origin.as_ref()).filter(|_| value.shape == Shape::Column)
}
