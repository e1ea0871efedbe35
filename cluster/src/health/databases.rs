//! What `/status`, `/lag` and `/convergence` say of named databases. A caller learns only the names in its scope.

use std::collections::BTreeMap;

use tidegate_access::auth::Scope;
use tidegate_databases::files::Files;
use tidegate_databases::{DEFAULT, Database, Databases, Id};
use tidegate_node::bodies::status::{Replica, Status, WorstDatabases};
use tidegate_node::status::readiness::{Check, DATABASES_ALARM};
use tidegate_node::status::{NodeStatus, State, Verdict, damage};

/// An alarm names so many databases.
const NAMED_MAX: usize = 5;

pub(super) fn name_within(databases: &Databases, scope: &Scope, id: Id) -> Option<String> {
    let is_allowed = scope.has_names_of(&Scope::ALL)
        || databases
            .row_of(id)
            .is_some_and(|row| row.dropped_ms.is_none() && scope.allows(row.name.as_str()));
    is_allowed.then(|| databases.label(id))
}

/// Adds this node's faulty copies to the alarm that counts them, each with its way out.
pub(super) fn name_faulty(
    databases: &Databases,
    scope: &Scope,
    alarms: &mut BTreeMap<String, String>,
) {
    let Some(alarm) = alarms.get_mut(DATABASES_ALARM) else {
        return;
    };
    let describe = |(id, word)| {
        let name = name_within(databases, scope, id)?;
        Some(format!(
            ". Database {name} is {word}. {}",
            databases.advice(id)
        ))
    };
    alarm.extend(
        databases
            .faulty()
            .into_iter()
            .filter_map(describe)
            .take(NAMED_MAX),
    );
}

/// Adds to each of `replicas` the database that lags most, and the verdict of the named ones. `status` is that of
/// `default` alone. Gives those verdicts.
pub(super) fn name_worst(
    databases: &Databases,
    status: &NodeStatus,
    scope: &Scope,
    replicas: &mut [Replica],
) -> Vec<Verdict> {
    let name = |id| name_within(databases, scope, id);
    let standings = databases.standings(status, None);
    for (default, named) in status.replica_list().iter().zip(&standings) {
        let Some(replica) = replicas.iter_mut().find(|it| it.node == default.node) else {
            continue;
        };
        let is_default_behind = default.lag.changes > 0;
        let slowest = match named
            .slowest
            .filter(|_| !is_default_behind || named.lag.seconds > default.lag.seconds)
        {
            Some(id) => name(id),
            None => is_default_behind.then(|| DEFAULT.to_owned()),
        };
        let (faulty, detail) = named
            .faulty
            .as_ref()
            .and_then(|(id, fault)| Some((name(*id)?, fault.detail().to_owned())))
            .unzip();
        let stalled = named.faulty.as_ref().is_some_and(|(_, it)| it.is_stall());
        replica.databases = Some(WorstDatabases {
            slowest,
            stalled,
            verdict: named.verdict,
            faulty,
            detail,
        });
    }
    standings.iter().map(|it| it.verdict).collect()
}

/// `/db/NAME/status`. It tells which checks of the node fail, but not why: that may concern another database.
pub(super) fn status_body(databases: &Databases, database: &Database, of_node: &[Check]) -> Status {
    let (status, engine) = (
        databases.status_of(database.id),
        database.frontend.engine.get(),
    );
    let mut body = status.body();
    body.ready = status.state == State::Ready && of_node.iter().all(Check::passes);
    for check in of_node.iter().filter(|it| !it.passes()) {
        let why = "this check of the node fails: see /readyz";
        body.failing.insert(check.name.to_owned(), why.to_owned());
    }
    if status.state != State::Ready {
        let detail = status
            .proof
            .as_ref()
            .map_or(&status.detail, |it| &it.detail);
        let why = format!("{}: {detail}", status.state.as_str());
        body.failing.insert("databases".to_owned(), why);
    }
    let dir = Files::of(&databases.parts().config.node.data_dir).dir(database.id);
    body.damage = tidegate_engine::damage::recorded(&dir)
        .map(|found| damage::body(&found, databases.advice(database.id)));
    super::outages::of_database(databases, database.id, &mut body.alarms);
    super::quarantine::raise(&mut body);
    // Their positions are those of `default`.
    for peer in &mut body.peers {
        peer.head_seq = None;
    }
    let mut own = engine
        .as_deref()
        .map(crate::compaction::database_status)
        .unwrap_or_default();
    if own.bytes == 0 {
        own.bytes = databases.bytes_of(database.id);
    }
    (own.name, own.open) = (Some(database.label()), Some(engine.is_some()));
    body.database = Some(own);
    (body.write_lock, body.blocker) = crate::activity::locks_in(Some(database.id.cluster_id("")));
    body
}
