//! What `/status`, `/lag` and `/convergence` say of named databases. A caller learns only the names in its scope.

use serde_json::{Value, json};
use tidegate_access::auth::Scope;
use tidegate_databases::files::Files;
use tidegate_databases::{DEFAULT, Database, Databases, Id};
use tidegate_node::status::readiness::{Check, DATABASES_ALARM};
use tidegate_node::status::{NodeStatus, State, Verdict};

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
pub(super) fn name_faulty(databases: &Databases, scope: &Scope, alarms: &mut Value) {
    let Some(Value::String(alarm)) = alarms.get_mut(DATABASES_ALARM) else {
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
    replicas: &mut Value,
) -> Vec<Verdict> {
    let name = |id| name_within(databases, scope, id);
    let standings = databases.standings(status, None);
    for (default, named) in status.replica_list().iter().zip(&standings) {
        let mut all = replicas.as_array_mut().into_iter().flatten();
        let Some(replica) = all.find(|it| it["node"] == default.node) else {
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
            .and_then(|(id, fault)| Some((name(*id)?, fault.detail())))
            .unzip();
        let stalled = named.faulty.as_ref().is_some_and(|(_, it)| it.is_stall());
        replica["databases"] = json!({"slowest": slowest, "verdict": named.verdict, "faulty": faulty, "detail": detail, "stalled": stalled});
    }
    standings.iter().map(|it| it.verdict).collect()
}

/// `/db/NAME/status`. It tells which checks of the node fail, but not why: that may concern another database.
pub(super) fn status_json(databases: &Databases, database: &Database, of_node: &[Check]) -> Value {
    let (status, engine) = (
        databases.status_of(database.id),
        database.frontend.engine.get(),
    );
    let mut body = status.json();
    body["ready"] = json!(status.state == State::Ready && of_node.iter().all(Check::passes));
    (body["failing"], body["alarms"], body["warnings"]) = (json!({}), json!({}), json!({}));
    for check in of_node.iter().filter(|it| !it.passes()) {
        body["failing"][check.name] = json!("this check of the node fails: see /readyz");
    }
    if status.state != State::Ready {
        let detail = status
            .proof
            .as_ref()
            .map_or(&status.detail, |it| &it.detail);
        body["failing"]["databases"] = json!(format!("{}: {detail}", status.state.as_str()));
    }
    let dir = Files::of(&databases.parts().config.node.data_dir).dir(database.id);
    if let Some(damage) = tidegate_engine::damage::recorded(&dir) {
        body["damage"] = json!({
            "kind": damage.kind.word(),
            "detail": damage.detail,
            "found_ms": damage.found_ms,
            "advice": databases.advice(database.id),
        });
    }
    // Their positions are those of `default`.
    for peer in body["peers"].as_array_mut().into_iter().flatten() {
        peer["head_seq"] = Value::Null;
    }
    body["database"] = match &engine {
        Some(engine) => crate::compaction::database_json(engine),
        None => json!({"free_bytes": null, "compaction": null}),
    };
    if body["database"]["bytes"]
        .as_u64()
        .is_none_or(|bytes| bytes == 0)
    {
        body["database"]["bytes"] = json!(databases.bytes_of(database.id));
    }
    body["database"]["name"] = json!(database.label());
    body["database"]["open"] = json!(engine.is_some());
    crate::activity::add_locks_in(&mut body, Some(database.id.cluster_id("")));
    body
}
