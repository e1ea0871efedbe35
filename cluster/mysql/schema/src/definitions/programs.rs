//! Finds stored programs by their names, and triggers by their tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tidegate_sql::value::Value;

use super::Definitions;
use crate::program::{Event, Kind, Program, ROW_PREFIX, Timing, row_name};

#[derive(Debug, Default)]
pub(super) struct Programs {
    by_row: BTreeMap<String, Arc<Program>>,
    /// The keys are in lower case.
    by_table: BTreeMap<String, Vec<Arc<Program>>>,
}

impl Programs {
    /// Reads the programs among these rows of `mysql_schema`.
    pub(super) fn read(rows: &[Vec<Value>]) -> Arc<Self> {
        let programs = rows.iter().filter_map(|row| {
            let name = row
                .first()?
                .as_text()
                .filter(|it| it.starts_with(ROW_PREFIX))?;
            let program = Program::read(row.get(1)?.as_text()?)?;
            (program.row_name() == name).then(|| (name.to_owned(), Arc::new(program)))
        });
        Self::indexed(programs.collect())
    }

    /// Returns these programs with `read` in place of the rows that have changed.
    pub(super) fn updated(self: &Arc<Self>, changed: &BTreeSet<String>, read: &Self) -> Arc<Self> {
        if !changed.iter().any(|name| name.starts_with(ROW_PREFIX)) {
            return self.clone();
        }
        let mut by_row = self.by_row.clone();
        by_row.retain(|name, _| !changed.contains(name));
        by_row.extend(read.by_row.clone());
        Self::indexed(by_row)
    }

    fn indexed(by_row: BTreeMap<String, Arc<Program>>) -> Arc<Self> {
        let mut by_table = BTreeMap::<String, Vec<Arc<Program>>>::new();
        for program in by_row.values() {
            if let Some(trigger) = &program.trigger {
                by_table
                    .entry(trigger.table.to_lowercase())
                    .or_default()
                    .push(program.clone());
            }
        }
        for triggers in by_table.values_mut() {
            triggers.sort_by_key(|it| (it.occasion(), it.trigger.as_ref().map(|it| it.order)));
        }
        Arc::new(Self { by_row, by_table })
    }
}

impl Definitions {
    /// Tells whether the database has a trigger, a procedure or a function in MySQL's language.
    pub fn has_programs(&self) -> bool {
        !self.programs.by_row.is_empty()
    }

    /// Finds a program by its name, in any case.
    pub fn program(&self, kind: Kind, name: &str) -> Option<&Arc<Program>> {
        if !self.has_programs() {
            return None;
        }
        self.programs.by_row.get(&row_name(kind, name))
    }

    /// Returns all programs, ordered by kind and name.
    pub fn programs(&self) -> impl Iterator<Item = &Arc<Program>> {
        self.programs.by_row.values()
    }

    /// Returns the MySQL triggers of a table, ordered by event, by timing, and as they fire.
    pub fn triggers_on(&self, stored_table: &str) -> &[Arc<Program>] {
        if self.programs.by_table.is_empty() {
            return &[];
        }
        let own = self.programs.by_table.get(&stored_table.to_lowercase());
        own.map(Vec::as_slice).unwrap_or_default()
    }

    /// Returns the triggers that a change of a row fires, in their order.
    pub fn fired<'d>(
        &'d self,
        stored_table: &str,
        timing: Timing,
        event: Event,
    ) -> impl Iterator<Item = &'d Arc<Program>> + use<'d> {
        let all = self.triggers_on(stored_table).iter();
        all.filter(move |it| it.occasion() == Some((event, timing)))
    }
}
