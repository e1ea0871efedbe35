//! SET, of ON DUPLICATE KEY UPDATE and of UPDATE.
//!
//! MySQL counts the rows that change, not those that are found, and stamps `ON UPDATE CURRENT_TIMESTAMP` only
//! on them. So the statement asks for a difference itself: the count is right, and no row is written, logged
//! and sent to the other nodes for nothing.
//!
//! An upsert counts a changed row twice and a new one once. `mysql_note` and `mysql_noted` tell which it was within
//! the one statement: several would need a transaction, which shares its fsync with no other client.

use sqlparser::ast::Assignment;
use tidegate_engine::names;

use super::super::column_type::Class;
use super::super::definition::{ColumnDefinition, Table};
use super::super::mark::called;
use super::super::types::Refusal;
use super::Translator;
use super::insert::{Manner, is_default, target};
use super::scope::row_id;
use super::typed::Shape;

/// How the clause of an upsert begins that may change rows.
pub(super) const DO_UPDATE: &str = " ON CONFLICT DO UPDATE SET";

/// A column with its new value.
pub(super) struct Set {
    /// The column.
    pub column: ColumnDefinition,
    /// SQLite's text of the value.
    pub value: String,
}

impl Translator<'_> {
    pub(super) fn on_duplicate(
        &mut self,
        table: &Table,
        sets: &[Assignment],
    ) -> Result<String, Refusal> {
        let name = called(&table.name);
        self.excluded = true;
        let done = self.seeing(table, name, |this| {
            let mut sets = this.sets(table, name, sets)?;
            let changed = changes(name, &sets);
            if !sets.is_empty() {
                this.stamp(table, &mut sets);
            }
            Ok((sets, changed))
        });
        self.excluded = false;
        self.row_alias = None;
        let (sets, changed) = done?;
        if sets.is_empty() {
            return Ok(" ON CONFLICT DO NOTHING".into());
        }
        let condition = if self.context.found_rows {
            String::new()
        } else {
            format!(" WHERE mysql_note({changed})")
        };
        Ok(format!("{DO_UPDATE} {}{condition}", list(&sets)))
    }

    /// Reads assignments in their order: each sees what those before it have set.
    pub(super) fn sets(
        &mut self,
        table: &Table,
        alias: &str,
        assignments: &[Assignment],
    ) -> Result<Vec<Set>, Refusal> {
        let manner = Manner {
            strict: self.context.modes.strict,
            forgives_null: !self.context.modes.strict,
        };
        let mut sets: Vec<Set> = Vec::with_capacity(assignments.len());
        for assignment in assignments {
            let name = target(assignment)?;
            let column = table
                .find(&name)
                .ok_or_else(|| self.unknown_column(&name))?;
            let value = if is_default(&assignment.value) {
                self.default_value_of(column)
            } else {
                let typed = self.expression(&assignment.value)?;
                let is_itself = typed.shape == Shape::Column
                    && typed.sql
                        == format!("{}.{}", names::quote(alias), names::quote(&column.name));
                if is_itself {
                    continue;
                }
                self.fitted(column, &typed, manner)?
            };
            if let Some(scope) = self.scopes.last_mut() {
                scope.replaced.push((column.name.clone(), value.clone()));
            }
            sets.retain(|set| set.column.name != column.name);
            sets.push(Set {
                column: column.clone(),
                value,
            });
        }
        Ok(sets)
    }

    fn default_value_of(&mut self, column: &ColumnDefinition) -> String {
        use super::super::definition::DefaultValue;
        match &column.default {
            Some(DefaultValue::Text(text)) => self.bind_text(text),
            Some(DefaultValue::Now) => self.now(column),
            _ if column.nullable => "NULL".into(),
            _ => names::literal(column.implicit_default()),
        }
    }

    /// Adds what `ON UPDATE CURRENT_TIMESTAMP` sets.
    pub(super) fn stamp(&mut self, table: &Table, sets: &mut Vec<Set>) {
        let stamped = table.columns.iter().filter(|column| column.on_update_now);
        for column in stamped {
            if !sets.iter().any(|set| set.column.name == column.name) {
                let value = self.now(column);
                sets.push(Set {
                    column: column.clone(),
                    value,
                });
            }
        }
    }
}

/// The clause that gives the rows of `Answers::Upserted`.
pub(super) fn returning(table: &Table) -> String {
    let id = table.auto_increment();
    let id = id.map_or(String::new(), |id| format!(", {}", names::quote(&id.name)));
    format!(" RETURNING mysql_noted({}){id}", row_id(table))
}

/// `"a" = 1, "b" = 2`
pub(super) fn list(sets: &[Set]) -> String {
    let sets = sets
        .iter()
        .map(|set| format!("{} = {}", names::quote(&set.column.name), set.value));
    sets.collect::<Vec<_>>().join(", ")
}

/// True for a row that the assignments change. Texts are compared by their bytes.
pub(super) fn changes(alias: &str, sets: &[Set]) -> String {
    let alias = names::quote(alias);
    let tests = sets.iter().map(|set| {
        let is_text = set.column.kind.class() == Class::Text;
        let collation = if is_text { " COLLATE BINARY" } else { "" };
        format!(
            "{alias}.{}{collation} IS NOT {}",
            names::quote(&set.column.name),
            set.value
        )
    });
    format!("({})", tests.collect::<Vec<_>>().join(" OR "))
}
