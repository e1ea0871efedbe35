//! The answers that the page and `tidegate doctor` ask for: a node's figures, and its consistency check table by table.
//!
//! No SQL runs for them. They are reached as calls only, and are no routes of the client listener.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{Extensions, Uri};
use axum::routing::get;
use axum::{Extension, Json, Router};
use serde_json::{Value, json};
use tidegate_databases::Database;
use tidegate_engine::{Stats, clock};
use tidegate_front::authentication::scope;
use tidegate_front::routes::Mount;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::proof::Proof;
use tidegate_replica::proof::tables::Tables;
use tokio::sync::watch;

use crate::health::{Health, PeerVersions};

/// Tables that an answer names. Those that differ or are being compared come first.
const TABLES_MAX: usize = 5_000;

struct Sources {
    health: Arc<Health>,
    versions: PeerVersions,
    follower: watch::Receiver<Option<FollowerHandle>>,
}

pub(crate) fn routes(
    health: Arc<Health>,
    versions: PeerVersions,
    follower: watch::Receiver<Option<FollowerHandle>>,
) -> Router {
    Router::new()
        .mount("/report", get(report))
        .mount("/check", get(check))
        .with_state(Arc::new(Sources {
            health,
            versions,
            follower,
        }))
}

/// For the database in a request's extensions.
pub(crate) fn database_routes(health: Arc<Health>) -> Router {
    let report = async move |Extension(database): Extension<Arc<Database>>| {
        let status = health.database_status(&database);
        let stats = database
            .frontend
            .engine
            .get()
            .map(|engine| engine.stats())
            .unwrap_or_default();
        let mut engine = engine_json(&stats);
        engine["database_bytes"] = json!(status.database.as_ref().map(|it| it.bytes));
        Json(json!({"status": status, "engine": engine, "now_ms": clock::now_ms()}))
    };
    Router::new().mount("/report", get(report))
}

fn engine_json(stats: &Stats) -> Value {
    json!({
        "statements": stats.sql_requests.values().sum::<u64>(),
        "open_transactions": stats.open_transactions,
        "database_bytes": stats.database_bytes,
    })
}

async fn report(
    State(sources): State<Arc<Sources>>,
    uri: Uri,
    extensions: Extensions,
) -> Json<Value> {
    let health = &sources.health;
    let engine = health
        .engine
        .get()
        .map(|engine| engine_json(&engine.stats()));
    let scope = scope(&extensions);
    let mut status = health.status_body(&health.default_status(), &scope);
    health.add_setup(&uri, &scope, &mut status).await;
    sources.versions.add_to(&mut status.peers);
    if let Some(control) = health.metrics.control() {
        control.add_to_status(&mut status);
    }
    Json(json!({"status": status, "engine": engine, "now_ms": clock::now_ms()}))
}

async fn check(State(sources): State<Arc<Sources>>) -> Json<Value> {
    let follower = sources.follower.borrow().clone();
    let (proof, tables) = follower.map_or_else(Default::default, |follower| {
        let proof = follower.state.borrow().proof.clone();
        (proof, follower.tables())
    });
    Json(check_json(&proof, &tables))
}

fn check_json(proof: &Proof, tables: &Tables) -> Value {
    let mut listed: Vec<_> = tables.iter().collect();
    listed.sort_by_key(|(_, table)| table.is_complete && !table.differs);
    let listed = listed.into_iter().take(TABLES_MAX).map(|(name, table)| {
        json!({"name": name, "rows": table.rows, "complete": table.is_complete, "differs": table.differs})
    });
    let found = proof.diverged.iter();
    let rows = found.clone().flat_map(|report| &report.differences);
    // As text: JavaScript's numbers cannot hold every rowid.
    let differences = rows.clone().map(|difference| {
        let (rowid, kind) = (difference.row.rowid.to_string(), difference.row.kind.word());
        json!({"table": difference.table, "rowid": rowid, "kind": kind})
    });
    let ranges = found.flat_map(|report| &report.unequal);
    let unnamed = ranges.filter(|range| rows.clone().all(|row| row.table != range.table));
    json!({
        "running": proof.running.is_some(),
        "ended": proof.passes.ended(),
        "tables": listed.collect::<Vec<_>>(),
        "tables_omitted": tables.len().saturating_sub(TABLES_MAX),
        "differences": differences.collect::<Vec<_>>(),
        "notes": unnamed.map(|range| &range.text).collect::<Vec<_>>(),
    })
}
