//! What an INSERT asks about its rows before it adds them: whether a key would mistake them for other rows, and
//! whether they have their parents.

use tidegate_mysql_query::sql::{Joined, Sql, Trait, compose};
use tidegate_mysql_query::typed::Typed;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, Table};
use tidegate_mysql_schema::keys::{Key, KeyKind};
use tidegate_mysql_schema::types::{Answers, Content, MysqlError, Step};
use tidegate_sql::{forms, names};

use super::Writer;
use super::references::{equal_in, forbid_unseen};
use super::restricting::{Asked, Verdict};

/// The names of the new rows and of another table in these queries.
const NEW: &str = "\"mysql_new\"";
const OTHER: &str = "\"mysql_other\"";

/// The rows of an INSERT.
pub(super) struct Rows {
    /// Their columns, in quotes.
    pub names: Vec<String>,
    /// VALUES, or a SELECT.
    pub source: Sql,
}

impl Rows {
    fn as_table(&self) -> Sql {
        compose(
            "WITH {}({}) AS ({})",
            &[&NEW, &self.names.join(", "), &self.source],
        )
    }

    fn has(&self, column: &ColumnDefinition) -> bool {
        self.names.contains(&names::quote(&column.name))
    }
}

impl Writer<'_> {
    /// Remembers a column that may be given text with a NUL.
    pub(super) fn note_nul(&mut self, column: &ColumnDefinition, value: &Typed, is_read: bool) {
        let may_hold = value.may_hold_nul()
            && (is_read
                || self.written.binds_nul
                || value.content == Some(Content::WithNul)
                || value.sql.has(Trait::Query)
                || value.sql.has(Trait::Decodes));
        if may_hold && !self.written.given_nul.contains(&column.name) {
            self.written.given_nul.push(column.name.clone());
        }
    }

    /// The unique keys that may take different texts of this statement for equal: NOCASE stops at a NUL.
    fn keys_given_nul<'t>(&self, table: &'t Table) -> Vec<&'t Key> {
        let is_at_risk = |key: &&Key| {
            matches!(key.kind, KeyKind::Primary | KeyKind::Unique)
                && parts_of(table, key).any(|column| {
                    ignores_case(table, column) && self.written.given_nul.contains(&column.name)
                })
        };
        table.keys.iter().filter(is_at_risk).collect()
    }

    /// For a statement that replaces, changes or skips duplicates: a step that fails if one of them is none.
    pub(super) fn false_duplicates(
        &mut self,
        table: &Table,
        rows: &Rows,
    ) -> Result<Option<Step>, MysqlError> {
        let keys = self.keys_given_nul(table);
        if keys.is_empty() {
            return Ok(None);
        }
        let parameters = self.statement.parameters.clone();
        let mut queries = Vec::new();
        for key in keys {
            let (mut equal, mut groups) = (Vec::new(), Vec::new());
            let (mut with_nul, mut differs, mut several) = (Vec::new(), Vec::new(), Vec::new());
            let mut present = Vec::new();
            for column in parts_of(table, key) {
                let new = self.value_in(rows, column)?;
                let other = format!("{OTHER}.{}", names::quote(&column.name));
                equal.push(format!("{other} = {new}"));
                present.push(format!("{new} IS NOT NULL"));
                if rows.has(column) && ignores_case(table, column) {
                    let folded = |sql: &str| Typed::new(sql.to_owned(), Class::Text).folded();
                    groups.push(format!("{new} COLLATE NOCASE"));
                    with_nul.push(format!("instr(CAST({new} AS BLOB), x'00')"));
                    differs.push(format!("{} <> {}", folded(&other), folded(&new)));
                    several.push(format!("count(DISTINCT {}) > 1", folded(&new)));
                } else if rows.has(column) {
                    groups.push(format!("{new} COLLATE BINARY"));
                }
            }
            let with_nul = with_nul.join(" OR ");
            queries.push(format!(
                "SELECT 1 FROM {NEW} CROSS JOIN {} AS {OTHER} WHERE ({with_nul}) AND {} AND ({})",
                names::quote(&table.name),
                equal.join(" AND "),
                differs.join(" OR ")
            ));
            queries.push(format!(
                "SELECT 1 FROM {NEW} WHERE ({with_nul}) AND {} GROUP BY {} HAVING {}",
                present.join(" AND "),
                groups.join(", "),
                several.join(" OR ")
            ));
        }
        let error = self.bind_text(&differs_behind_nul().text());
        let queries = queries.join(" UNION ALL ");
        let sql = format!(
            "{} SELECT {error} FROM ({queries}) LIMIT 1",
            rows.as_table()
        );
        self.spend(sql.len())?;
        let step = self.step(sql, Answers::Nothing);
        self.statement.parameters = parameters;
        Ok(Some(Step {
            must_be_empty: true,
            ..step
        }))
    }

    /// For INSERT IGNORE: the rows that have their parents. A parent in the same table may be among the rows, so
    /// such a key is left to the engine, which fails the statement.
    pub(super) fn without_orphans(
        &mut self,
        table: &Table,
        rows: Rows,
    ) -> Result<Rows, MysqlError> {
        let mut tests = Vec::new();
        for key in &table.foreign_keys {
            let parent = self.context.definitions.table(&key.parent);
            let Some(parent) = parent.filter(|parent| parent.name != table.name) else {
                continue;
            };
            let columns: Vec<_> = key.columns.iter().filter_map(|c| table.find(c)).collect();
            if columns.len() != key.parent_columns.len() || !columns.iter().any(|c| rows.has(c)) {
                continue;
            }
            let (mut missing, mut equal) = (Vec::new(), Vec::new());
            for (column, other) in columns.into_iter().zip(&key.parent_columns) {
                let new = self.value_in(&rows, column)?;
                missing.push(format!("{new} IS NULL"));
                // A row that has its parent only by the collation is no orphan. The engine refuses it.
                let indexed = format!("{OTHER}.{}", names::quote(other));
                let compared = parent.find(other).unwrap_or(column);
                equal.push(equal_in(compared, &indexed.into(), &new.into()).to_string());
            }
            tests.push(format!(
                "({} OR EXISTS (SELECT 1 FROM {} AS {OTHER} WHERE {}))",
                missing.join(" OR "),
                names::quote(&parent.name),
                equal.join(" AND ")
            ));
        }
        if tests.is_empty() {
            return Ok(rows);
        }
        let tests = tests.join(" AND ");
        let source = compose(
            "{} SELECT * FROM {} WHERE {}",
            &[&rows.as_table(), &NEW, &tests],
        );
        Ok(Rows { source, ..rows })
    }

    /// For REPLACE: the same rows, which fail if the deletion of a duplicate would miss a child, or take its parent.
    pub(super) fn guard_replaced(&mut self, table: &Table, rows: Rows) -> Result<Rows, MysqlError> {
        let old = OTHER.trim_matches('"');
        let protected = self
            .restrictions((table, old), None, Asked::Own, Verdict::Final)
            .into_iter();
        let protected = protected.map(|test| compose("NOT {}", &[&test]));
        let misses = Vec::from_iter(protected.chain(self.misses_child(table, old)));
        if misses.is_empty() {
            return Ok(rows);
        }
        let misses = compose("({})", &[&misses.joined(" OR ")]);
        let mut tests = vec![Sql::number(0)];
        for key in table
            .keys
            .iter()
            .filter(|key| matches!(key.kind, KeyKind::Primary | KeyKind::Unique))
        {
            let (lengths, mut equal) = (table.held_prefixes(key), Vec::new());
            for (at, column) in parts_of(table, key).enumerate() {
                let length = lengths.as_ref().map_or(0, |all| all[at]);
                let trimmed = table.trims(column).then_some(forms::TRIMMED);
                let new = match (self.value_in(&rows, column)?, length) {
                    (new, 0) => new,
                    (new, _) => format!(
                        "{}(substr({new}, 1, {length}))",
                        trimmed.unwrap_or_default()
                    ),
                };
                let own = forms::part_sql(&column.name, length, trimmed);
                equal.push(equal_in(column, &own.into(), &new.into()));
            }
            self.spend(misses.len())?;
            tests.push(compose(
                "EXISTS (SELECT 1 FROM {} AS {} WHERE {} AND {})",
                &[
                    &names::quote(&table.name),
                    &OTHER,
                    &equal.joined(" AND "),
                    &misses,
                ],
            ));
        }
        let source = compose(
            "{} SELECT * FROM {} WHERE {}",
            &[
                &rows.as_table(),
                &NEW,
                &forbid_unseen(&tests.joined(" OR ")),
            ],
        );
        Ok(Rows { source, ..rows })
    }

    /// What a new row holds in a column.
    fn value_in(&mut self, rows: &Rows, column: &ColumnDefinition) -> Result<String, MysqlError> {
        match rows.has(column) {
            true => Ok(format!("{NEW}.{}", names::quote(&column.name))),
            false => Ok(self.default_of(column, false)?.to_string()),
        }
    }
}

/// The refusal of a write that would lose a row to such a key.
fn differs_behind_nul() -> MysqlError {
    MysqlError::unsupported(
        "texts that differ only behind a NUL in a case-insensitive unique key (give the column a _bin collation)",
    )
}

fn parts_of<'t>(table: &'t Table, key: &'t Key) -> impl Iterator<Item = &'t ColumnDefinition> {
    key.parts.iter().filter_map(|(name, _)| table.find(name))
}

fn ignores_case(table: &Table, column: &ColumnDefinition) -> bool {
    column.kind.class() == Class::Text && !table.is_binary(column)
}
