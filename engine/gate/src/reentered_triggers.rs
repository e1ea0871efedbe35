//! Triggers that the action of a foreign key can fire again while they run.
//!
//! SQLite skips a trigger that is running. The engine leaves out only one that it is compiling, and an action that
//! leads back to itself reuses its program, with the triggers in it. So these triggers ask whether they are running.

use std::collections::{BTreeMap, BTreeSet};

use super::schema_facts::{SchemaFacts, TriggerFacts, key};
use super::steps::{self, Cause, Step};

/// Returns their folded names, for a statement that takes these steps.
pub(super) fn among(all: &BTreeSet<Step<'_>>, facts: &SchemaFacts) -> BTreeSet<String> {
    let mut fired = fired_by_actions(all.iter().cloned(), facts);
    fired.retain(|name, trigger| {
        let own = steps::of(facts, &trigger.commands);
        fired_by_actions(own.into_iter(), facts).contains_key(name)
    });
    fired.into_keys().collect()
}

/// Returns the triggers that the actions among these steps fire, also through other triggers.
fn fired_by_actions<'c>(
    steps: impl Iterator<Item = Step<'c>>,
    facts: &'c SchemaFacts,
) -> BTreeMap<String, &'c TriggerFacts> {
    let actions = steps.filter(|it| it.cause == Cause::ForeignKey);
    let caused = steps::following(facts, actions.collect());
    let triggers = caused.iter().flat_map(|it| it.triggers(facts));
    triggers.map(|it| (key(&it.name), it)).collect()
}
