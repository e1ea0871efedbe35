//! `/admin/v1/compact`: `POST` starts a compaction of this node's database, and `GET` follows it.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{Extensions, Response, StatusCode};
use axum::response::IntoResponse;
use axum::routing::get;
use tidegate_databases::{Database, Databases, Hold};
use tidegate_engine::compaction::{Limits, Report, Step};
use tidegate_engine::{Engine, Error, Role};
use tidegate_front::routes::Mount;
use tidegate_node::bodies::admin::{Compaction, CompactionLimits};
use tidegate_node::bodies::status::DatabaseStatus;
use tidegate_node::mounted::EngineSlot;

use crate::admin::{read_body, told};

/// A shorter pause does not cover the syncs of the swap.
const PAUSE_MS_MIN: u64 = 100;
/// No limit is longer than a day.
const LIMIT_MS_MAX: u64 = 86_400_000;
/// The log reaches a fraction of this between two ordinary checkpoints.
const WAL_BYTES_MIN: u64 = 16 << 20;

/// A named database stays open so long after its compaction, whose report ends with the engine.
const REPORT_KEPT: Duration = Duration::from_secs(10);

/// Held from the look at the other databases until the compaction has begun.
static STARTING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// The route.
pub fn router(engine: EngineSlot) -> Router {
    Router::new()
        .mount("/admin/v1/compact", get(follow).post(start))
        .with_state(engine)
}

/// The `database` field of `/status`.
pub fn database_status(engine: &Engine) -> DatabaseStatus {
    let usage = engine.last_usage();
    DatabaseStatus {
        bytes: usage.bytes,
        free_bytes: Some(usage.free_bytes),
        compaction: engine.compaction().as_ref().map(body_of),
        ..DatabaseStatus::default()
    }
}

async fn start(
    State(slot): State<EngineSlot>,
    extensions: Extensions,
    body: String,
) -> Response<Body> {
    let request: CompactionLimits = match read_body(body.trim()) {
        Ok(request) => request,
        Err(bad) => return *bad,
    };
    let (pause, wait) = (request.max_pause_ms, request.wait_ms);
    if pause.is_some_and(|ms| ms < PAUSE_MS_MIN) || pause.max(wait) > Some(LIMIT_MS_MAX) {
        let why = "the pause must be at least 100 ms, and neither limit may exceed a day";
        return told(StatusCode::BAD_REQUEST, why);
    }
    let wal_bytes_max = request.max_wal_bytes;
    if wal_bytes_max.is_some_and(|bytes| bytes < WAL_BYTES_MIN) {
        let why = "the limit of the write-ahead log must be at least 16 MiB";
        return told(StatusCode::BAD_REQUEST, why);
    }
    let usual = Limits::default();
    let limits = Limits {
        pause_max: pause.map_or(usual.pause_max, Duration::from_millis),
        wait_max: wait.map_or(usual.wait_max, Duration::from_millis),
        wal_bytes_max,
    };
    let serves = |engine: &Engine| matches!(engine.role(), Role::Primary | Role::Replica);
    let Some(engine) = slot.get().filter(|engine| serves(engine)) else {
        let why = "this node has no database to compact at the moment: it is starting, receiving a snapshot, or a witness";
        return told(StatusCode::SERVICE_UNAVAILABLE, why);
    };
    let database = extensions.get::<Arc<Database>>();
    let hold = match database {
        Some(database) => database.open().await.ok(),
        None => None,
    };
    let _turn = STARTING.lock().await;
    if let Some(other) = extensions
        .get::<Arc<Databases>>()
        .and_then(|all| compacting(all))
        .filter(|_| !is_running(&slot))
    {
        let why = format!(
            "database `{other}` is being compacted on this node: try again when that has ended"
        );
        return told(StatusCode::CONFLICT, why);
    }
    match tokio::task::spawn_blocking(move || engine.start_compaction(limits)).await {
        Ok(Ok(report)) => {
            if let Some(hold) = hold {
                tokio::spawn(keep_open(slot, hold));
            }
            (StatusCode::ACCEPTED, axum::Json(body_of(&report))).into_response()
        }
        Ok(Err(error @ Error::Refused { .. })) => told(StatusCode::CONFLICT, error),
        Ok(Err(error)) => told(StatusCode::SERVICE_UNAVAILABLE, error),
        Err(error) => told(StatusCode::INTERNAL_SERVER_ERROR, error),
    }
}

fn is_running(slot: &EngineSlot) -> bool {
    slot.get().is_some_and(|engine| engine.is_compacting())
}

/// The database that is being compacted.
fn compacting(all: &Databases) -> Option<String> {
    let named = all
        .resident()
        .into_iter()
        .find(|it| is_running(&it.frontend.engine));
    let default =
        || is_running(&all.parts().frontend.engine).then(|| tidegate_databases::DEFAULT.to_owned());
    named.map(|it| it.label()).or_else(default)
}

async fn keep_open(slot: EngineSlot, _hold: Hold) {
    while is_running(&slot) {
        tokio::time::sleep(REPORT_KEPT / 10).await;
    }
    tokio::time::sleep(REPORT_KEPT).await;
}

async fn follow(State(slot): State<EngineSlot>) -> Response<Body> {
    match slot.get().and_then(|engine| engine.compaction()) {
        Some(report) => axum::Json(body_of(&report)).into_response(),
        None => told(
            StatusCode::NOT_FOUND,
            "no compaction has run since this node opened its database",
        ),
    }
}

fn body_of(report: &Report) -> Compaction {
    let message = match (&report.error, report.step) {
        (Some(error), _) => error,
        (None, Step::Done) => "the database is compacted",
        (None, _) => "the compaction is running",
    };
    Compaction {
        id: report.id,
        step: report.step.word().to_owned(),
        bytes: report.bytes,
        expected_bytes: report.expected,
        passes: report.passes,
        bytes_before: report.bytes_before,
        bytes_after: (report.step == Step::Done).then_some(report.bytes_after),
        longest_pause_ms: report.longest_pause.as_millis() as u64,
        took_ms: report.took.as_millis() as u64,
        message: message.to_owned(),
    }
}
