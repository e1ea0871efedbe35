//! SET, of ON DUPLICATE KEY UPDATE and of UPDATE.
//!
//! MySQL counts the rows that change, not those that are found, and stamps `ON UPDATE CURRENT_TIMESTAMP` only
//! on them. So the statement asks for a difference itself: the count is right, and no row is written, logged
//! and sent to the other nodes for nothing.
//!
//! An upsert counts a changed row twice and a new one once, and the engine does not tell which it was. One row is
//! attempted as a plain INSERT, which needs no transaction. Several are rehearsed: added where they are new,
//! counted, and taken back.

use sqlparser::ast::Assignment;
use tidegate_engine::names;

use super::super::column_type::Class;
use super::super::definition::{ColumnDefinition, Table};
use super::super::mark::called;
use super::super::types::{Answers, Refusal, Step};
use super::Translator;
use super::insert::{Manner, is_default, target};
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
            this.stamp(table, &mut sets);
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
            format!(" WHERE {changed}")
        };
        Ok(format!("{DO_UPDATE} {}{condition}", list(&sets)))
    }

    /// The INSERT that is all there is to do for a new row.
    pub(super) fn attempt(&mut self, insert: String, answers: Answers) -> Step {
        Step {
            is_attempt: true,
            ..self.early_step(insert, answers)
        }
    }

    /// The steps that find which rows are new.
    pub(super) fn rehearsal(&mut self, table: &Table, insert: &str, answers: Answers) -> Vec<Step> {
        let sql = format!("{insert} ON CONFLICT DO NOTHING{}", returning_id(table));
        vec![
            self.early_step("SAVEPOINT mysql_rehearsal".into(), Answers::Nothing),
            self.early_step(sql, Answers::Rehearsed(Box::new(answers))),
            self.early_step("ROLLBACK TO mysql_rehearsal".into(), Answers::Nothing),
            self.early_step("RELEASE mysql_rehearsal".into(), Answers::Nothing),
        ]
    }

    /// The upsert itself, behind one of the two.
    pub(super) fn upserted(&mut self, table: &Table, upsert: String) -> Step {
        self.step(upsert + &returning_id(table), Answers::Upserted)
    }

    /// A step that leaves what was bound for the next one too.
    fn early_step(&mut self, sql: String, answers: Answers) -> Step {
        let bound = self.parameters.clone();
        let step = self.step(sql, answers);
        self.parameters = bound;
        step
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

fn returning_id(table: &Table) -> String {
    let id = table.auto_increment();
    id.map_or(String::new(), |id| {
        format!(" RETURNING {}", names::quote(&id.name))
    })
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
