//! The ON CONFLICT clauses of a table that the engine takes for ABORT.
//!
//! It does so for a key declared ON CONFLICT IGNORE, or under OR REPLACE, in an upsert that targets other keys, and for
//! NOT NULL in the updates that `null_conflicts` describes. Where no rewrite gives SQLite's meaning, the statement runs as it is: its
//! result is right unless a row meets the clause. It has then been undone, and its error becomes a refusal.

use tidegate_sql::sentences::Rule;
use turso_parser::ast::*;

use super::constraints::Violation;
use super::schema_facts::{Command, Event, SchemaFacts, TableFacts, inputs, key};
use super::steps::{self, Cause, Step};
use super::{instead_of, parse, refusals};
use crate::error::Error;

/// Ends an upsert with `ON CONFLICT DO NOTHING` if all other keys that it can violate ignore conflicts. Says whether
/// it did.
pub(super) fn lower_upsert(statement: &mut Stmt, facts: &SchemaFacts) -> bool {
    let Stmt::Insert {
        or_conflict: None,
        tbl_name,
        columns,
        body: InsertBody::Select(_, Some(upsert)),
        ..
    } = statement
    else {
        return false;
    };
    let table = facts.table(tbl_name.name.as_str());
    let Some(table) = table.filter(|table| !table.ignoring_keys.is_empty()) else {
        return false;
    };
    let mut others = aborting_keys(table, columns, facts);
    let mut clause = &mut **upsert;
    loop {
        let Some(target) = &clause.index else {
            return false;
        };
        let words = target.targets.iter().map(|column| &*column.expr);
        let words = words.chain(target.where_clause.as_deref()).flat_map(inputs);
        let words = sorted(words.collect());
        if let Some(at) = others.iter().position(|other| *other == words) {
            others.remove(at);
        }
        match clause.next {
            Some(ref mut next) => clause = next,
            None => break,
        }
    }
    if others.is_empty() {
        clause.next = Some(Box::new(Upsert {
            index: None,
            do_clause: UpsertDo::Nothing,
            next: None,
        }));
    }
    others.is_empty()
}

/// The sorted words of each key that an INSERT of these columns can violate, and that does not ignore it.
fn aborting_keys(table: &TableFacts, columns: &[Name], facts: &SchemaFacts) -> Vec<Vec<String>> {
    let chooses_row_id =
        !columns.is_empty() && !columns.iter().any(|c| table.is_row_id(c.as_str()));
    let is_row_id = |at: usize| table.row_id.is_some() && at == table.primary_key_at;
    let declared = (0..table.keys.len())
        .filter(|at| !(table.ignoring_keys.contains(at) || chooses_row_id && is_row_id(*at)))
        .map(|at| table.keys[at].clone());
    let indexes = facts.indexes_of(&table.name);
    let indexes = indexes.filter(|index| !index.unique_inputs.is_empty());
    let hidden = columns
        .iter()
        .filter(|column| table.row_id.is_none() && table.is_row_id(column.as_str()));
    declared
        .chain(indexes.map(|index| sorted(index.unique_inputs.clone())))
        .chain(hidden.map(|column| vec![key(column.as_str())]))
        .collect()
}

fn sorted(mut words: Vec<String>) -> Vec<String> {
    words.sort();
    words
}

impl SchemaFacts {
    /// The refusal of a statement that has failed with this error because a conflict clause was not applied.
    pub fn unapplied_conflict_clause(&self, sql: &str, error: &Error) -> Option<Error> {
        let violation = Violation::of(self, error)?;
        let table = violation.table;
        let columns: Vec<String> = violation.columns.iter().map(|name| key(name)).collect();
        let is_key = |at: &usize| columns.iter().all(|c| table.keys[*at].contains(c));
        let mut null_conflicts = table.null_conflicts.iter();
        let event = match violation.rule {
            Rule::Unique => Event::Insert,
            Rule::NotNull if null_conflicts.any(|it| columns.contains(&it.column)) => Event::Update,
            _ => return None,
        };
        let mut statement = parse(sql).ok()?;
        instead_of::lower_write(&mut statement, self).ok()?;
        lower_upsert(&mut statement, self);
        let command = Command::of(&statement)?;
        let skips_clause = |step: &Step<'_>| match event {
            Event::Insert => step.has_only_targets && table.ignoring_keys.iter().any(is_key),
            _ => {
                let has_before_trigger = step.triggers(self).any(|trigger| trigger.is_before);
                has_before_trigger || !table.generated.is_empty() || step.evicts(self)
            }
        };
        let steps = steps::of(self, std::slice::from_ref(&command));
        let is_skipped = steps.iter().any(|step| {
            let skips_replace = event == Event::Insert && step.replaces && step.has_only_targets;
            (step.event, step.cause) == (event, Cause::Statement)
                && step.table == key(&table.name)
                && (skips_replace || !step.is_overridden && skips_clause(step))
        });
        is_skipped.then(|| refusals::CONFLICT_CLAUSE.refuse(&violation.place()))
    }
}
