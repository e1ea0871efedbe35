//! Statements that would skip a trigger which only the MySQL listener runs (ADR 390).
//!
//! A judgement is cached for all sessions, so it only records what would be skipped. The thread that runs the statement
//! knows its session, and refuses it.

use std::collections::BTreeSet;

use tidegate_sql::duties::{Duty, Marker};
use turso_parser::ast::Stmt;

use super::refusals;
use super::schema_facts::{Command, Event, SchemaFacts, key};
use super::steps::{self, Cause, Step};
use crate::builtins::DEFINITIONS_TABLE;
use crate::error::Result;
use crate::names;

/// The first duty that a statement would skip.
#[derive(Debug, Clone)]
pub(super) struct Skipped {
    subject: String,
    /// A trigger of the engine makes the change, so the listener does not see it either.
    is_indirect: bool,
}

impl Skipped {
    /// For a write or a DROP TABLE, which can take these steps. As in MySQL, the action of a foreign key fires nothing.
    pub(super) fn by_write(
        statement: &Stmt,
        write: &Command,
        all: &BTreeSet<Step<'_>>,
        facts: &SchemaFacts,
    ) -> Option<Self> {
        let drops = matches!(statement, Stmt::DropTable { .. });
        let mut firing = all.iter().filter(|step| {
            !drops || step.cause == Cause::ForeignKey || !names::same(&step.table, &write.table)
        });
        let indirect = firing.find_map(|step| Self::by_triggers(step, facts));
        indirect.or_else(|| {
            let marker = match drops {
                true => lost_with(&write.table, facts),
                false => due(write, None, facts),
            };
            Some(Self::direct(marker?, &write.table))
        })
    }

    /// For any other statement.
    pub(super) fn by_schema_change(statement: &Stmt, facts: &SchemaFacts) -> Option<Self> {
        match statement {
            Stmt::AlterTable(alter) => {
                let table = alter.name.name.as_str();
                let marker = find(table, facts, |it| it.duty != Duty::Feature)?;
                Some(Self::direct(marker, table))
            }
            Stmt::DropIndex { idx_name, .. } => {
                let index = facts.indexes.get(&key(idx_name.name.as_str()))?;
                let marker = index.duty.as_ref()?;
                // `restore --table` drops that one while it replaces a table with its triggers.
                (marker.duty != Duty::Programs).then(|| Self::direct(marker, &index.table))
            }
            _ => None,
        }
    }

    /// Refuses the statement, unless the listener has sent it and does the duty.
    pub(super) fn check(&self, is_translated: bool) -> Result<()> {
        match is_translated && !self.is_indirect {
            true => Ok(()),
            false => Err(refusals::MYSQL_DUTY.refuse(&self.subject)),
        }
    }

    fn direct(marker: &Marker, table: &str) -> Self {
        Self {
            subject: format!("{} on {table}", marker.subject()),
            is_indirect: false,
        }
    }

    fn by_triggers(step: &Step<'_>, facts: &SchemaFacts) -> Option<Self> {
        let fired = step.triggers(facts);
        for trigger in fired.filter(|it| !names::is_auxiliary(&it.name)) {
            for command in &trigger.commands {
                if let Some(marker) = due(command, Some(step), facts) {
                    let (what, table, by) = (marker.subject(), &command.table, &trigger.name);
                    return Some(Self {
                        subject: format!("{what} on {table}, which the SQLite trigger {by} writes"),
                        is_indirect: true,
                    });
                }
            }
        }
        None
    }
}

fn find<'f>(
    table: &str,
    facts: &'f SchemaFacts,
    is_wanted: impl Fn(&Marker) -> bool,
) -> Option<&'f Marker> {
    let indexes = facts.indexes_of(table);
    indexes
        .filter_map(|index| index.duty.as_ref())
        .find(|&marker| is_wanted(marker))
}

/// A duty that is due when this command changes its own table.
fn due<'f>(
    command: &Command,
    fired_by: Option<&Step<'_>>,
    facts: &'f SchemaFacts,
) -> Option<&'f Marker> {
    find(&command.table, facts, |marker| {
        let own = steps::own(command, fired_by);
        own.iter().any(|step| is_due(marker, step, facts))
    })
}

fn is_due(marker: &Marker, step: &Step<'_>, facts: &SchemaFacts) -> bool {
    match marker.duty {
        Duty::InsertTrigger => step.event == Event::Insert,
        Duty::UpdateTrigger => step.event == Event::Update,
        Duty::DeleteTrigger => step.event == Event::Delete || step.evicts(facts),
        Duty::Programs => true,
        Duty::Feature => false,
    }
}

/// The row of a trigger would outlast its marker, and apply to the next table of this name.
fn lost_with<'f>(table: &str, facts: &'f SchemaFacts) -> Option<&'f Marker> {
    find(DEFINITIONS_TABLE, facts, |it| it.duty == Duty::Programs)?;
    find(table, facts, |it| {
        it.duty.is_trigger() || it.duty == Duty::Programs
    })
}
