//! What a statement sets off: triggers, the statements in their bodies, the actions of
//! foreign keys, and so on until nothing new is found.
//!
//! An outer `OR IGNORE` is inherited by the statements of the triggers it fires, and the engine lets it turn every
//! DO UPDATE into DO NOTHING. The search over-approximates: every trigger is assumed to fire.

use std::collections::BTreeSet;

use super::refusals;
use super::schema_facts::{Action, Command, Event, SchemaFacts, TriggerFacts, cascades, key};
use crate::error::Result;

/// Refuses a statement under whose OR IGNORE, or that of a trigger within its reach, an upsert would run.
pub(super) fn check_ignore<'a>(facts: &'a SchemaFacts, statement: &'a Command) -> Result<()> {
    let with_all_behind = |(within, command): (Option<&'a str>, &'a Command)| {
        let bodies = fired(facts, &command.table, command.action).into_iter();
        std::iter::once((within, command)).chain(bodies.flat_map(|trigger| {
            let within = Some(trigger.name.as_str());
            trigger.commands.iter().map(move |inner| (within, inner))
        }))
    };
    let place = |within: Option<&str>| {
        within.map_or("this statement".to_owned(), |name| {
            format!("trigger {name}")
        })
    };
    for ignoring in with_all_behind((None, statement)).filter(|(_, command)| command.ignores) {
        let upsert = with_all_behind(ignoring)
            .find(|(_, command)| matches!(command.action, Action::Insert { upsert: true, .. }));
        if let Some((within, upsert)) = upsert {
            return Err(refusals::IGNORE_UPSERT.refuse(&format!(
                "OR IGNORE in {} reaches the upsert into {} in {}",
                place(ignoring.0),
                upsert.table,
                place(within)
            )));
        }
    }
    Ok(())
}

/// True when a statement with this effect can fire a trigger that asks for a session's
/// values.
pub(super) fn touches_session_triggers(facts: &SchemaFacts, table: &str, action: Action) -> bool {
    fired(facts, table, action)
        .iter()
        .any(|trigger| trigger.uses_session_values)
}

/// True when a statement with this effect can fire a trigger or a foreign key's action.
pub(super) fn sets_off_more(facts: &SchemaFacts, table: &str, action: Action) -> bool {
    events(action, Inherited::Nothing).any(|event| {
        let table = key(table);
        let mut triggers = facts.triggers_of(&table, event);
        triggers.next().is_some() || !cascades(facts, &table, event).is_empty()
    })
}

/// True when some write to `table` can change rows of `target`, through triggers or the actions of foreign keys.
pub fn can_reach(facts: &SchemaFacts, table: &str, target: &str) -> bool {
    let target = key(target);
    let writes = |trigger: &TriggerFacts| trigger.commands.iter().any(|c| key(&c.table) == target);
    let is_child = facts
        .table(&target)
        .is_some_and(|t| !t.foreign_keys.is_empty());
    if !is_child && !facts.triggers().any(writes) {
        return false;
    }
    let (_, written) = search(facts, any_write(table), Inherited::Nothing);
    written.iter().any(|(table, _)| *table == target)
}

/// True when some write to `table` can fire a trigger.
pub fn may_fire_triggers(facts: &SchemaFacts, table: &str) -> bool {
    !reachable(facts, any_write(table), Inherited::Nothing).is_empty()
}

/// The tables in which triggers can replace rows for some write to `table`. `replaces`: that write is a REPLACE,
/// which its triggers inherit.
pub fn replaced_by_triggers<'a>(
    facts: &'a SchemaFacts,
    table: &str,
    replaces: bool,
) -> Vec<&'a str> {
    let has_replace = |trigger: &TriggerFacts| {
        let mut commands = trigger.commands.iter();
        commands.any(|c| matches!(c.action, Action::Insert { replace: true, .. }))
    };
    if !replaces && !facts.triggers().any(has_replace) {
        return Vec::new();
    }
    let fired = reachable(facts, any_write(table), Inherited::Replace);
    if !replaces && !fired.iter().copied().any(has_replace) {
        return Vec::new();
    }
    let commands = fired.into_iter().flat_map(|trigger| &trigger.commands);
    let inserts = commands.filter(|c| matches!(c.action, Action::Insert { .. }));
    inserts.map(|command| command.table.as_str()).collect()
}

/// True when a trigger of some write to `table` can start the action of a foreign key under OR IGNORE. `ignores`: that
/// write says so itself.
pub fn has_actions_under_ignore(facts: &SchemaFacts, table: &str, ignores: bool) -> bool {
    let has_ignore = |trigger: &TriggerFacts| trigger.commands.iter().any(|c| c.ignores);
    if !ignores && !facts.triggers().any(has_ignore) {
        return false;
    }
    let fired = reachable(facts, any_write(table), Inherited::Nothing);
    let acts = |command: &Command| {
        let mut events = events(command.action, Inherited::Nothing);
        events.any(|event| !cascades(facts, &key(&command.table), event).is_empty())
    };
    (ignores || fired.iter().copied().any(has_ignore))
        && fired.iter().flat_map(|trigger| &trigger.commands).any(acts)
}

fn any_write(table: &str) -> [(String, Event); 3] {
    [Event::Insert, Event::Update, Event::Delete].map(|event| (key(table), event))
}

/// True when the body of a trigger holds a REPLACE that an UPDATE in another one can inherit.
pub(super) fn has_inherited_replace(facts: &SchemaFacts) -> bool {
    let mut commands = facts.triggers().flat_map(|trigger| &trigger.commands);
    commands.any(|command| {
        let starts = [Event::Insert, Event::Delete].map(|event| (key(&command.table), event));
        command.replaces
            && (reachable(facts, starts, Inherited::Replace).iter())
                .any(|trigger| trigger.commands.iter().any(|c| c.action == Action::Update))
    })
}

/// What the statements of a body inherit from the statement that fired them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Inherited {
    Nothing,
    Replace,
}

fn events(action: Action, inherited: Inherited) -> impl Iterator<Item = Event> {
    let (first, deletes, updates) = match action {
        Action::Insert { replace, upsert } => {
            let replace = replace || inherited == Inherited::Replace;
            (Event::Insert, replace, upsert)
        }
        Action::Update => (Event::Update, false, false),
        Action::Delete => (Event::Delete, false, false),
    };
    let more = [(deletes, Event::Delete), (updates, Event::Update)];
    let more = more.into_iter().filter(|(on, _)| *on).map(|(_, e)| e);
    std::iter::once(first).chain(more)
}

fn fired<'a>(facts: &'a SchemaFacts, table: &str, action: Action) -> Vec<&'a TriggerFacts> {
    let starts = events(action, Inherited::Nothing).map(|event| (key(table), event));
    reachable(facts, starts, Inherited::Nothing)
}

fn reachable(
    facts: &SchemaFacts,
    starts: impl IntoIterator<Item = (String, Event)>,
    inherited: Inherited,
) -> Vec<&TriggerFacts> {
    search(facts, starts, inherited).0
}

/// The triggers that can fire, and all that can happen to tables.
fn search(
    facts: &SchemaFacts,
    starts: impl IntoIterator<Item = (String, Event)>,
    inherited: Inherited,
) -> (Vec<&TriggerFacts>, BTreeSet<(String, Event)>) {
    let mut open: Vec<(String, Event)> = starts.into_iter().collect();
    let mut seen: BTreeSet<(String, Event)> = open.iter().cloned().collect();
    let mut fired = Vec::new();
    while let Some((table, event)) = open.pop() {
        let mut found: BTreeSet<(String, Event)> = cascades(facts, &table, event);
        for trigger in facts.triggers_of(&table, event) {
            fired.push(trigger);
            for command in &trigger.commands {
                let next = events(command.action, inherited);
                found.extend(next.map(|event| (key(&command.table), event)));
            }
        }
        for reached in found {
            if seen.insert(reached.clone()) {
                open.push(reached);
            }
        }
    }
    (fired, seen)
}
