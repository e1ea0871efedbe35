//! Rows that are deleted because another row takes their key (ADR 226).
//!
//! The engine does not capture the rows that an UPDATE evicts. While a statement that can do so runs, a trigger notes
//! the rows that collide with each new one. Here it is decided which tables need that trigger, and what it cannot see
//! is refused.

use std::collections::BTreeSet;

use turso_parser::ast::RefAct;

use super::refusals;
use super::schema_facts::{Command, Event, ForeignKey, SchemaFacts, TableFacts, TriggerFacts, key};
use super::steps::{self, Cause, Step};
use super::{Inspected, Kind, parse};
use crate::error::Result;
use crate::names;

/// The tables that need attention while a statement runs, by their folded names.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Watched {
    /// An UPDATE can evict rows of these.
    pub evicting: Vec<String>,
    /// These have generated columns and can be updated.
    pub generated: Vec<String>,
    /// Rows of these can be evicted in any way but by the INSERT OR REPLACE of a statement or trigger.
    pub replacing: Vec<String>,
    /// ON UPDATE CASCADE can collide with a row of these. SQLite then fails, and the engine evicts the row.
    pub cascading: Vec<String>,
}

impl Watched {
    /// Of an inspected statement.
    pub fn of(inspected: &Inspected, facts: &SchemaFacts) -> Self {
        let command = parse(&inspected.sql).ok().as_ref().and_then(Command::of);
        let dropped = (command.as_ref()).filter(|_| matches!(inspected.kind, Kind::Ddl(_)));
        let steps = steps::of(facts, command.as_slice());
        Self::of_steps(&steps, dropped.map(|drop| drop.table.as_str()), facts)
    }

    /// Of a statement that takes these steps, and may drop a table.
    pub(super) fn of_steps(
        steps: &BTreeSet<Step<'_>>,
        dropped: Option<&str>,
        facts: &SchemaFacts,
    ) -> Self {
        let mut watched = Self::default();
        for step in steps {
            let is_dropped = dropped.is_some_and(|table| names::same(&step.table, table));
            let Some(table) = facts.table(&step.table).filter(|_| !is_dropped) else {
                continue;
            };
            let (updates, evicts) = (step.event == Event::Update, step.evicts(facts));
            for (tables, is_among) in [
                (&mut watched.evicting, updates && evicts),
                (
                    &mut watched.generated,
                    updates && !table.generated.is_empty(),
                ),
                (
                    &mut watched.replacing,
                    evicts && (updates || table.replaces),
                ),
                (
                    &mut watched.cascading,
                    evicts && step.cause == Cause::ForeignKey && cascades_into_key(table, facts),
                ),
            ] {
                if is_among && !tables.contains(&step.table) {
                    tables.push(step.table.clone());
                }
            }
        }
        watched
    }

    /// Refuses a statement that has collided with a row of the table at this place of `evicting`, if it must not.
    pub fn check_collision(&self, at: usize) -> Result<()> {
        match self.cascading.contains(&self.evicting[at]) {
            true => Err(refusals::ON_CONFLICT_REPLACE.refuse(&self.evicting[at])),
            false => Ok(()),
        }
    }
}

/// True when ON UPDATE CASCADE changes a column of a unique key.
fn cascades_into_key(table: &TableFacts, facts: &SchemaFacts) -> bool {
    let is_unique = |column: &String| {
        let mut indexes = facts.indexes_of(&table.name);
        table.unique_inputs.contains(&key(column))
            || indexes.any(|index| index.unique_inputs.contains(&key(column)))
    };
    let mut keys = table.foreign_keys.iter();
    keys.any(|foreign| {
        foreign.on_update == RefAct::Cascade && foreign.columns.iter().any(is_unique)
    })
}

/// Refuses an update whose evictions cannot be foreseen from its new row.
pub(super) fn check(step: &Step<'_>, facts: &SchemaFacts) -> Result<()> {
    let Some(table) = facts.table(&step.table) else {
        return Ok(());
    };
    check_declared(step, table, facts)?;
    if step.event != Event::Update || !step.evicts(facts) {
        return Ok(());
    }
    let mut on_expressions = (facts.indexes.iter()).filter(|(_, index)| {
        !index.expressions.is_empty() && names::same(&index.table, &step.table)
    });
    let changed = on_expressions.find(|(_, index)| {
        !index.unique_inputs.is_empty() && step.changes(table, &index.unique_inputs)
    });
    if let Some((index, _)) = changed.filter(|_| step.replaces && step.cause == Cause::Statement) {
        return Err(refusals::UPDATE_OR_REPLACE.refuse(&format!("{}: index {index}", table.name)));
    }
    let rewrites_row = |trigger: &&TriggerFacts| {
        let mut nested = steps::of(facts, &trigger.commands).into_iter();
        trigger.is_before && nested.any(|s| s.table == step.table && s.event == Event::Update)
    };
    match step.triggers(facts).find(rewrites_row) {
        Some(trigger) => Err(refusals::UPDATE_OR_REPLACE
            .refuse(&format!("{}: trigger {}", table.name, trigger.name))),
        None => Ok(()),
    }
}

/// Refuses what the engine resolves differently from SQLite beside a key declared ON CONFLICT REPLACE. An upsert checks
/// several keys in another order, and SET DEFAULT replaces a row where it should fail.
fn check_declared(step: &Step<'_>, table: &TableFacts, facts: &SchemaFacts) -> Result<()> {
    let has_other_keys = || {
        let mut indexes = facts.indexes_of(&step.table);
        table.keys.len() > 1 || indexes.any(|index| !index.unique_inputs.is_empty())
    };
    // The engine panics if the target replaces, and any index is checked after it.
    let precedes_index = || !step.is_overridden && facts.indexes_of(&step.table).next().is_some();
    let differs = table.replaces
        && match (step.event, step.cause) {
            (Event::Insert, _) => step.has_target && (has_other_keys() || precedes_index()),
            (Event::Update, Cause::Upsert) => has_other_keys(),
            (Event::Update, Cause::ForeignKey) => sets_default(table, &table.unique_inputs),
            _ => false,
        };
    match differs {
        true => Err(refusals::ON_CONFLICT_REPLACE.refuse(&table.name)),
        false => Ok(()),
    }
}

/// True when a foreign key's SET DEFAULT assigns one of these folded columns.
pub(super) fn sets_default(table: &TableFacts, columns: &[String]) -> bool {
    table.foreign_keys.iter().any(|foreign: &ForeignKey| {
        [foreign.on_delete, foreign.on_update].contains(&RefAct::SetDefault)
            && foreign.columns.iter().any(|it| columns.contains(&key(it)))
    })
}

/// Refuses a statement whose result `PRAGMA recursive_triggers` changes: the engine behaves as if it were off.
pub(super) fn check_recursive(command: &Command, facts: &SchemaFacts) -> Result<()> {
    for step in steps::of(facts, std::slice::from_ref(command)) {
        for trigger in step.triggers(facts) {
            let is_it = |other: &TriggerFacts| std::ptr::eq(other, trigger);
            let nested = steps::of(facts, &trigger.commands);
            if step.cause == Cause::Eviction || nested.iter().any(|s| s.triggers(facts).any(is_it))
            {
                return Err(refusals::RECURSIVE_TRIGGER.refuse(&trigger.name));
            }
        }
    }
    Ok(())
}
