//! The alarm `unavailable`, which says that clients are refused although this node may be ready.
//!
//! Such a node stays in service, because its other databases or its reads work, and no other node would do better.
//! A suspension or a size limit is an operator's decision, and does not count.

use std::collections::BTreeMap;

use tidegate_access::auth::Scope;
use tidegate_databases::{DEFAULT, Databases, Id};
use tidegate_engine::Engine;
use tidegate_node::status::readiness::UNAVAILABLE_ALARM;
use tidegate_node::status::{NodeStatus, Role, State};

use super::databases::name_within;

/// The alarm names so many databases, and counts the others.
const NAMED_MAX: usize = 5;
const IN_DOUBT: &str = "this shard serves no named database";

/// Adds the alarm of the whole node. `status` and `engine` are those of `default`.
pub(super) fn of_node(
    (status, engine): (&NodeStatus, Option<&Engine>),
    databases: Option<&Databases>,
    scope: &Scope,
    alarms: &mut BTreeMap<String, String>,
) {
    let obstacle = engine.and_then(Engine::write_obstacle);
    let mut all = Vec::from_iter(obstacle.map(|why| format!("`{DEFAULT}` refuses writes: {why}")));
    all.extend(of_primary(status));
    if let Some(databases) = databases {
        all.extend(is_in_doubt(databases).then(|| IN_DOUBT.to_owned()));
        let found = databases.unavailable();
        let describe = |(id, what): &(Id, &str)| {
            Some(format!("`{}` {what}", name_within(databases, scope, *id)?))
        };
        let named = Vec::from_iter(found.iter().filter_map(describe).take(NAMED_MAX));
        let others = found.len() - named.len();
        all.extend(named);
        all.extend(
            (others > 0).then(|| format!("{others} not named here refuse requests or writes")),
        );
    }
    raise(&all, alarms);
}

/// Adds the alarm of one named database.
pub(super) fn of_database(databases: &Databases, id: Id, alarms: &mut BTreeMap<String, String>) {
    let own = databases.unavailable().into_iter().filter(|it| it.0 == id);
    let mut all = Vec::from_iter(own.map(|(_, what)| format!("this database {what}")));
    all.extend(is_in_doubt(databases).then(|| IN_DOUBT.to_owned()));
    raise(&all, alarms);
}

/// A replica stays ready while it is fed, also by a primary that refuses the writes which it forwards.
fn of_primary(status: &NodeStatus) -> Option<String> {
    let name = (status.primary.as_ref()).filter(|_| status.role == Role::Replica)?;
    let mut peers = status.peers.iter().filter(|it| it.reachable);
    let state = peers
        .find(|it| it.node.as_ref() == Some(name))?
        .state
        .as_deref()?;
    let refusing = [State::ConfigConflict, State::IoError, State::NoSpace];
    (refusing.iter().any(|it| it.as_str() == state))
        .then(|| format!("the primary {name} refuses writes in the state {state}"))
}

fn is_in_doubt(databases: &Databases) -> bool {
    databases.summary().shard.is_some_and(|it| it.in_doubt)
}

fn raise(outages: &[String], alarms: &mut BTreeMap<String, String>) {
    if !outages.is_empty() {
        alarms.insert(UNAVAILABLE_ALARM.to_owned(), outages.join("; "));
    }
}
