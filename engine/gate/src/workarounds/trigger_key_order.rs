//! A trigger's UPDATE of unique values in a WITHOUT ROWID table.
//!
//! The engine runs a trigger alone, so it cannot go [row by row](super::row_by_row). Where the firing statement allows
//! it, the UPDATE becomes an upsert that offers the table its own rows in key order. Otherwise a query before it looks for
//! [rows whose order matters](super::colliding_rows), and raises an error that becomes a refusal.
//!
//! Both exist only in memory: they depend on the OR clause of that statement, and on indexes and triggers that may be
//! created later.

use std::collections::{BTreeMap, BTreeSet};

use turso_parser::ast::*;

use super::colliding_rows::{Resolution, Update};
use super::forms::is_volatile;
use super::list::GateWorkaround;
use super::parsed::{clause, command_of};
use super::scope::Scope;
use super::{keys, row_values};
use crate::error::{Error, Result};
use crate::names::quote;
use crate::refusals::KEY_ORDER;
use crate::schema_facts::{Action, Event, SchemaFacts, TableFacts, cascades, key};
use crate::steps::{self, Cause, Step};
use crate::walk::{self, Reach};

const RAISED: &str = "a trigger cannot update these rows of a WITHOUT ROWID table in key order";

/// Such UPDATEs in the triggers of one statement.
#[derive(Debug, Clone, Default)]
pub(crate) struct Ordered {
    /// By their folded names, with the resolution that they can inherit.
    pub triggers: BTreeMap<String, Resolution>,
    /// The folded names of the tables on which an upsert means the same.
    upserted: BTreeSet<String>,
    /// Only the updated tables and their indexes.
    facts: Box<SchemaFacts>,
}

impl Ordered {
    /// For a statement that can make these changes. `ignores`: it or one of its triggers says OR IGNORE.
    pub fn of(steps: &BTreeSet<Step<'_>>, ignores: bool, facts: &SchemaFacts) -> Option<Self> {
        if !facts.has_table_features || !GateWorkaround::TriggerKeyOrder.is_on() {
            return None;
        }
        let mut ordered = Self::default();
        for step in steps {
            let inherited = Resolution::of(step.replaces, step.is_overridden && ignores);
            for trigger in step.triggers(facts) {
                let updates = trigger
                    .commands
                    .iter()
                    .filter(|it| it.action == Action::Update);
                for update in updates.flat_map(|it| steps::own(it, None)) {
                    if let Some(table) = keys::keyed_table(&update.table, facts)
                        && update.changes_key(table, facts)
                    {
                        let known = ordered
                            .triggers
                            .entry(key(&trigger.name))
                            .or_insert(inherited);
                        *known = inherited.max(*known);
                        ordered.note_table(table, steps, facts);
                    }
                }
            }
        }
        (!ordered.triggers.is_empty()).then_some(ordered)
    }

    fn note_table(&mut self, table: &TableFacts, steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) {
        let name = key(&table.name);
        for (name, index) in facts.named_indexes_of(&name) {
            self.facts.add_index(name.clone(), index.clone());
        }
        if let Some(table) = facts.tables.get(&name) {
            self.facts.put_table(table.clone());
        }
        self.upserted
            .extend(is_like_upsert(table, steps, facts).then_some(name));
    }

    /// Rewrites the body of a trigger.
    pub fn apply(&self, trigger: &str, commands: &mut Vec<TriggerCmd>) -> Result<()> {
        let Some(inherited) = self.triggers.get(&key(trigger)) else {
            return Ok(());
        };
        for mut command in std::mem::take(commands) {
            let mut guards = self.guards(&command, *inherited)?;
            if let Some(upsert) = self.upsert(&command).filter(|_| !guards.is_empty()) {
                (command, guards) = (command_of(&upsert)?, Vec::new());
            }
            commands.extend(guards.into_iter().chain([command]));
        }
        Ok(())
    }

    fn upsert(&self, command: &TriggerCmd) -> Option<String> {
        let TriggerCmd::Update {
            or_conflict: None,
            tbl_name,
            sets,
            from: None,
            where_clause,
        } = command
        else {
            return None;
        };
        let name = self.upserted.get(&key(tbl_name.as_str()));
        let name = name.filter(|_| !walk::has_select(sets))?;
        let order = keys::order(self.facts.table(name)?, name);
        let (table, filter) = (quote(name), clause("WHERE", where_clause.as_ref()));
        let sets = Vec::from_iter(sets.iter().map(ToString::to_string)).join(", ");
        Some(format!(
            "INSERT INTO {table} SELECT * FROM {table} {filter} ORDER BY {order} ON CONFLICT DO UPDATE SET {sets}"
        ))
    }

    /// One query for each key that the command can change in several rows.
    fn guards(&self, command: &TriggerCmd, inherited: Resolution) -> Result<Vec<TriggerCmd>> {
        let TriggerCmd::Update {
            or_conflict,
            tbl_name,
            sets,
            from,
            where_clause,
        } = command
        else {
            return Ok(Vec::new());
        };
        let table = self.facts.table(tbl_name.as_str());
        let Some(table) =
            table.filter(|it| from.is_some() || !self.names_one_row(it, where_clause))
        else {
            return Ok(Vec::new());
        };
        // A row of values that calls `random()` cannot be split, nor foreseen.
        let Ok(sets) = row_values::single_sets(sets) else {
            return Ok(Vec::new());
        };
        let others = from
            .as_ref()
            .map_or_else(String::new, |from| format!("{from}, "));
        let filter = clause("WHERE", where_clause.as_ref());
        let update = Update {
            table,
            sets,
            rows: format!("{others}{} {filter}", quote(&table.name)),
            resolution: inherited.max(Resolution::own(*or_conflict, table)),
        };
        let mut guards = Vec::new();
        for rows in update.colliding(&self.facts)? {
            let guard = command_of(&format!("SELECT RAISE(ABORT, '{RAISED}') FROM {rows}"))?;
            let skips = |expr: &Expr| {
                matches!(
                    expr,
                    Expr::Raise(ResolveType::Ignore | ResolveType::Fail, _)
                )
            };
            if !is_volatile(&guard) && !walk::any(&guard, Reach::Subqueries, skips) {
                guards.push(guard);
            }
        }
        Ok(guards)
    }

    /// The tables of subqueries are not known here, so their conditions do not count.
    fn names_one_row(&self, table: &TableFacts, filter: &Option<Box<Expr>>) -> bool {
        let mut scope = Scope::new(&self.facts);
        let target = scope.target(&Name::exact(table.name.clone()), None);
        scope.push(vec![target]);
        !walk::has_select(filter) && keys::names_one_row(filter, table, &mut scope)
    }
}

/// DO UPDATE ignores conflict clauses, also in the triggers that it fires. It would insert a row that one of them has
/// deleted, and BEFORE INSERT triggers would fire.
fn is_like_upsert(table: &TableFacts, steps: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> bool {
    let name = key(&table.name);
    let is_plain = |step: &Step<'_>| {
        let has_clause = facts.table(&step.table).is_some_and(|it| {
            it.replaces
                || it.has_on_conflict_fail
                || !it.ignoring_keys.is_empty()
                || !it.null_conflicts.is_empty()
        });
        !has_clause && !step.is_overridden && !step.replaces
    };
    let mut updates = steps
        .iter()
        .filter(|it| it.table == name && (it.event, it.cause) == (Event::Update, Cause::Statement));
    let fired = facts.triggers_of(&name, Event::Update);
    let mut nested = fired.flat_map(|trigger| steps::of(facts, &trigger.commands));
    table.generated.is_empty()
        && updates.all(is_plain)
        && nested.all(|step| step.table != name && is_plain(&step))
        && !facts
            .triggers_of(&name, Event::Insert)
            .any(|it| it.is_before)
        && cascades(facts, &name, Event::Update).is_empty()
}

/// The refusal that an error stands for.
pub(crate) fn refusal(error: &Error) -> Option<Error> {
    matches!(error, Error::Sql { message, .. } if message == RAISED).then(|| KEY_ORDER.refuse(""))
}
