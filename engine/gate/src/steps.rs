//! Each change that a write can make to a table, through triggers and the actions of foreign keys.
//!
//! Unlike `reach`, this knows the columns that an update sets and the conflict resolution that it inherits. It
//! over-approximates in the same way: WHEN and WHERE are taken to be true.

use std::collections::BTreeSet;

use super::schema_facts::{
    Action, Command, Event, SchemaFacts, TableFacts, TriggerFacts, cascades, key,
};

/// One kind of change to one table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step<'c> {
    /// Its folded name.
    pub table: String,
    pub event: Event,
    pub cause: Cause,
    /// OR REPLACE is in force: the statement's own, or that of one that fired it.
    pub replaces: bool,
    /// Its statement has an ON CONFLICT clause.
    pub is_upsert: bool,
    /// Its statement has an ON CONFLICT clause with a target.
    pub has_target: bool,
    /// Its statement has ON CONFLICT clauses, and each has a target.
    pub has_only_targets: bool,
    /// An OR clause, its own or an inherited one, overrides the conflict clauses of its table.
    pub is_overridden: bool,
    /// The columns that an update sets; none where they are not known.
    pub sets: &'c [String],
    /// Those that an insert names; none where it gives all a value.
    pub inserts: &'c [String],
}

/// What makes a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    Statement,
    Upsert,
    ForeignKey,
    /// A row is deleted because another one takes its key.
    Eviction,
}

/// All that these statements can do.
pub(super) fn of<'c>(facts: &'c SchemaFacts, commands: &'c [Command]) -> BTreeSet<Step<'c>> {
    following(facts, commands.iter().flat_map(|c| own(c, None)).collect())
}

/// These steps and all that they can cause.
pub(super) fn following<'c>(facts: &'c SchemaFacts, mut open: Vec<Step<'c>>) -> BTreeSet<Step<'c>> {
    let mut seen = BTreeSet::new();
    while let Some(step) = open.pop() {
        if seen.contains(&step) {
            continue;
        }
        let caused = |table, event, cause| Step {
            table,
            event,
            cause,
            replaces: step.replaces,
            is_upsert: false,
            has_target: false,
            has_only_targets: false,
            is_overridden: false,
            sets: &[],
            inserts: &[],
        };
        if step.evicts(facts) {
            open.push(caused(step.table.clone(), Event::Delete, Cause::Eviction));
        }
        let children = cascades(facts, &step.table, step.event).into_iter();
        open.extend(children.map(|(table, event)| caused(table, event, Cause::ForeignKey)));
        let bodies = step.triggers(facts).flat_map(|trigger| &trigger.commands);
        open.extend(bodies.flat_map(|command| own(command, Some(&step))));
        seen.insert(step);
    }
    seen
}

/// True when an inspected statement can update a table, and each of its updates there sets one of these columns.
pub fn always_assigns(facts: &SchemaFacts, sql: &str, table: &str, columns: &[String]) -> bool {
    let command = super::parse(sql).ok().as_ref().and_then(Command::of);
    let mut updates = of(facts, command.as_slice());
    updates.retain(|step| step.event == Event::Update && step.table == key(table));
    let assigns = |step: &Step<'_>| {
        columns
            .iter()
            .any(|column| step.sets.contains(&key(column)))
    };
    !updates.is_empty() && updates.iter().all(assigns)
}

/// What a statement does to its own table.
pub(super) fn own<'c>(command: &'c Command, fired_by: Option<&Step<'_>>) -> Vec<Step<'c>> {
    let inherits_replace = fired_by.is_some_and(|outer| outer.replaces);
    // DO UPDATE and the actions of foreign keys run as with OR ABORT.
    let inherits = fired_by.is_some_and(|outer| {
        outer.event != Event::Delete && (outer.is_overridden || outer.cause != Cause::Statement)
    });
    let step = |event, cause| Step {
        table: key(&command.table),
        event,
        cause,
        replaces: inherits_replace || command.replaces,
        is_upsert: command.is_upsert,
        has_target: command.has_target,
        has_only_targets: command.has_only_targets,
        is_overridden: inherits || command.resolution.is_some(),
        sets: &command.sets,
        inserts: &command.inserts,
    };
    match command.action {
        Action::Insert { upsert: true, .. } => vec![
            step(Event::Insert, Cause::Statement),
            step(Event::Update, Cause::Upsert),
        ],
        Action::Insert { .. } => vec![step(Event::Insert, Cause::Statement)],
        Action::Update => vec![step(Event::Update, Cause::Statement)],
        Action::Delete => vec![step(Event::Delete, Cause::Statement)],
    }
}

impl Step<'_> {
    /// The triggers that it can fire.
    pub fn triggers<'f>(&self, facts: &'f SchemaFacts) -> impl Iterator<Item = &'f TriggerFacts> {
        facts
            .triggers_of(&self.table, self.event)
            .filter(|trigger| {
                self.event != Event::Update
                    || trigger.update_of.is_empty()
                    || self.sets.is_empty()
                    || self
                        .sets
                        .iter()
                        .any(|column| trigger.update_of.contains(column))
            })
    }

    /// True when it can delete other rows of its table to resolve a conflict.
    pub fn evicts(&self, facts: &SchemaFacts) -> bool {
        let Some(table) = facts.table(&self.table) else {
            return false;
        };
        let replaces = table.replaces || (self.replaces && self.cause == Cause::Statement);
        match self.event {
            Event::Insert => replaces,
            Event::Update => replaces && self.changes_key(table, facts),
            Event::Delete => false,
        }
    }

    /// True when it can assign the row id, which the log shows as a delete and an insert.
    pub fn moves_row(&self, facts: &SchemaFacts) -> bool {
        let table = facts.table(&self.table);
        (table.filter(|_| self.event == Event::Update)).is_some_and(|table| {
            let keys = table.foreign_keys.iter().flat_map(|key| &key.columns);
            let keys = keys.filter(|_| self.cause == Cause::ForeignKey);
            self.sets.iter().chain(keys).any(|c| table.is_row_id(c))
        })
    }

    /// True when it can change one of these columns, or a column from which one of them is generated.
    pub fn changes<'n>(
        &self,
        table: &'n TableFacts,
        columns: impl IntoIterator<Item = &'n String>,
    ) -> bool {
        let mut open: Vec<&String> = columns.into_iter().collect();
        let mut found = BTreeSet::new();
        while let Some(name) = open.pop() {
            if found.insert(key(name)) {
                let generated = table.generated.iter().filter(|g| g.name == key(name));
                open.extend(generated.flat_map(|g| &g.inputs));
            }
        }
        let is_read = |set: &String| match (&table.row_id, table.is_row_id(set)) {
            (Some(alias), true) => found.contains(&key(alias)),
            _ => found.contains(set),
        };
        self.sets.is_empty() || self.sets.iter().any(is_read)
    }

    /// True when it can change a value that must be unique.
    pub fn changes_key(&self, table: &TableFacts, facts: &SchemaFacts) -> bool {
        let of_indexes = facts
            .indexes_of(&self.table)
            .flat_map(|index| &index.unique_inputs);
        self.sets.iter().any(|column| table.is_row_id(column))
            || self.changes(table, of_indexes.chain(&table.unique_inputs))
    }
}
