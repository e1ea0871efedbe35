//! Evictions whose foreign key actions lead back to their own table (ADR 438).
//!
//! The engine runs those actions after it has computed the new row and checked some of its keys, and does neither again.
//! Where the actions insert rows or assign keys, the statement is refused here. Other cycles are harmless for most
//! rows, as in a tree, so they are guarded while the statement runs.

use std::collections::BTreeSet;

use turso_parser::ast::RefAct;

use super::evictions::sets_default;
use super::refusals;
use super::schema_facts::{Command, Event, SchemaFacts, TableFacts, cascades, key};
use super::steps::{self, Cause, Step};
use crate::error::{Error, Result};

/// A table that needs a guard while a statement runs.
#[derive(Debug, Clone)]
pub struct ReplaceCycle {
    /// The folded name of the table.
    pub table: String,
    /// If updates can evict its rows: the folded columns that all of them assign.
    pub assigned: Option<Vec<String>>,
    /// An action can give another row a key of the new one.
    pub may_duplicate: bool,
}

impl ReplaceCycle {
    /// Finds the tables for a statement that takes these steps.
    pub(super) fn among(all: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> Vec<Self> {
        let mut cycles: Vec<Self> = Vec::new();
        for (table, caused) in evictions(all, facts) {
            let name = key(&table.name);
            if caused.iter().all(|step| step.table != name) {
                continue;
            }
            let may_duplicate = may_duplicate(table, &caused, facts);
            if let Some(known) = cycles.iter_mut().find(|it| it.table == name) {
                known.may_duplicate |= may_duplicate;
                continue;
            }
            let assigned = all
                .iter()
                .filter(|it| it.table == name && it.event == Event::Update && it.evicts(facts))
                .map(|it| it.sets.to_vec())
                .reduce(|one, other| one.into_iter().filter(|it| other.contains(it)).collect());
            cycles.push(Self {
                table: name,
                assigned,
                may_duplicate,
            });
        }
        cycles.retain(|it| it.assigned.is_some() || it.may_duplicate);
        cycles
    }

    /// Gives the error of a statement that the guard has stopped.
    pub fn refusal(&self) -> Error {
        refusals::REPLACE_CYCLE.refuse(&self.table)
    }
}

/// Refuses a statement if the actions of a row that it evicts can insert into that table, or assign a key there.
pub(super) fn check(command: &Command, sets_off_more: bool, facts: &SchemaFacts) -> Result<()> {
    if !(sets_off_more || command.replaces || facts.has_table_features) {
        return Ok(());
    }
    let all = steps::of(facts, std::slice::from_ref(command));
    for (table, caused) in evictions(&all, facts) {
        let name = key(&table.name);
        if caused
            .iter()
            .any(|step| step.table == name && takes_key(step, table, facts))
        {
            return Err(refusals::REPLACE_CYCLE.refuse(&table.name));
        }
    }
    Ok(())
}

/// Gives the table of each eviction, with all that the eviction can cause.
fn evictions<'c>(
    all: &BTreeSet<Step<'c>>,
    facts: &'c SchemaFacts,
) -> Vec<(&'c TableFacts, BTreeSet<Step<'c>>)> {
    let mut found = Vec::new();
    for eviction in all.iter().filter(|step| step.cause == Cause::Eviction) {
        // An eviction fires no trigger of its own table.
        let actions = cascades(facts, &eviction.table, Event::Delete).into_iter();
        let actions = actions.map(|(table, event)| Step {
            table,
            event,
            cause: Cause::ForeignKey,
            ..eviction.clone()
        });
        let caused = steps::following(facts, actions.collect());
        found.extend(facts.table(&eviction.table).map(|table| (table, caused)));
    }
    found
}

fn takes_key(step: &Step<'_>, table: &TableFacts, facts: &SchemaFacts) -> bool {
    match (step.event, step.cause) {
        (Event::Insert, _) => true,
        (Event::Update, Cause::ForeignKey) => {
            let mut indexes = facts.indexes_of(&step.table);
            sets_default(table, &table.unique_inputs)
                || indexes.any(|index| sets_default(table, &index.unique_inputs))
        }
        (Event::Update, _) => step.changes_key(table, facts),
        (Event::Delete, _) => false,
    }
}

/// Actions make no duplicate if they store only NULL, and no key is computed from their columns.
fn may_duplicate(table: &TableFacts, caused: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> bool {
    let updates = || caused.iter().filter(|step| step.event == Event::Update);
    let stores_values = updates().any(|step| {
        let mut keys = facts
            .table(&step.table)
            .into_iter()
            .flat_map(|it| &it.foreign_keys);
        step.cause != Cause::ForeignKey
            || keys.any(|it| [it.on_delete, it.on_update].contains(&RefAct::SetDefault))
    });
    let columns = table.foreign_keys.iter().flat_map(|it| &it.columns);
    let columns = Vec::from_iter(columns.map(|it| key(it)));
    let unique = facts
        .indexes_of(&table.name)
        .filter(|index| !index.unique_inputs.is_empty());
    let is_computed = unique
        .flat_map(|index| &index.computed_from)
        .chain(table.generated.iter().flat_map(|it| &it.inputs))
        .any(|it| columns.contains(it));
    let changes_key = |step: &Step<'_>| {
        let action = Step {
            sets: &columns,
            ..step.clone()
        };
        step.cause == Cause::ForeignKey
            && step.table == key(&table.name)
            && action.changes_key(table, facts)
    };
    (stores_values || is_computed) && updates().any(changes_key)
}
