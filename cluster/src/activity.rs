//! The routes for running statements, kills and statement statistics. `docs/activity.md` has their JSON.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Extensions, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_engine::activity::statistics::{self, SHAPES_MAX, Totals};
use tidegate_engine::activity::{self, Listed, Scope, Viewer, millis};
use tidegate_engine::log::meta::ClusterId;
use tidegate_front::authentication::sender;
use tidegate_front::kill::{KillError, Killed, viewer};
use tidegate_front::routes::Mount;
use tidegate_front::{Frontend, error_reply};

/// Sessions in one answer.
const SESSIONS_MAX: usize = 500;
/// When the texts of an answer have so many bytes,
const TEXTS_BYTES_MAX: usize = 64 << 10;
/// further ones are cut to this length.
const SHORT_TEXT_BYTES: usize = 128;
/// Shapes in one answer, unless it asks for another number.
const SHAPES_USUAL: usize = 100;

/// What shapes are sorted by, the greatest first.
type Measure = fn(&Totals) -> u128;

const MEASURES: [(&str, Measure); 7] = [
    ("total", |totals| totals.total.as_nanos()),
    ("calls", |totals| totals.calls.into()),
    ("mean", |totals| {
        totals.total.as_nanos() / u128::from(totals.calls)
    }),
    ("p99", |totals| totals.p99.as_nanos()),
    ("rows", |totals| totals.rows.into()),
    ("errors", |totals| totals.errors.into()),
    ("scanned", |totals| {
        (totals.rows_scanned / totals.rows.max(totals.calls)).into()
    }),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Kill {
    id: u32,
    #[serde(default)]
    scope: KillScope,
    statement: Option<u64>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum KillScope {
    #[default]
    Statement,
    Session,
}

/// The routes.
pub(crate) fn router(frontend: Arc<Frontend>) -> Router {
    Router::new()
        .mount("/admin/v1/activity", get(sessions))
        .mount("/admin/v1/kill", post(kill))
        .mount("/admin/v1/statements", get(statements))
        .mount("/admin/v1/statements/reset", post(reset))
        .with_state(frontend)
}

async fn sessions(State(frontend): State<Arc<Frontend>>, extensions: Extensions) -> Response<Body> {
    let who = match sender(&extensions) {
        Ok(who) => who,
        Err(error) => return error_reply(&error),
    };
    let viewer = viewer(&who);
    let mut listed =
        activity::list_where(&|client, database| frontend.shows(&who, client, database));
    let omitted = listed.len().saturating_sub(SESSIONS_MAX);
    listed.truncate(SESSIONS_MAX);
    shorten_texts(&mut listed);
    let (node, primary) = {
        let status = frontend.status.borrow();
        (status.node.clone(), status.primary.clone())
    };
    let mut body = json!({
        "node": node,
        "primary": primary,
        "sees_all": viewer == Viewer::Admin,
        "omitted": omitted,
        "sessions": listed.iter().map(session).collect::<Vec<_>>(),
    });
    add_locks_in(&mut body, database_of(&frontend));
    Json(body).into_response()
}

/// Adds who holds the write lock and who keeps others waiting. `/status` needs no token, so they have only numbers.
pub(crate) fn add_locks(body: &mut Value) {
    add_locks_in(body, None);
}

/// The same for any database.
pub(crate) fn add_locks_in(body: &mut Value, database: Option<ClusterId>) {
    let write_lock = activity::write_lock_holder_in(database)
        .map(|(holder, held)| json!({"session": holder.id(), "held_ms": millis(held)}));
    let blocker = activity::main_blocker_in(database).map(|blocker| {
        json!({
            "session": blocker.session,
            "state": blocker.phase.as_str(),
            "waiting": blocker.waiting,
            "longest_ms": millis(blocker.longest),
        })
    });
    body["write_lock"] = json!(write_lock);
    body["blocker"] = json!(blocker);
}

fn database_of(frontend: &Frontend) -> Option<ClusterId> {
    frontend.engine.tenant().map(|tenant| tenant.id())
}

/// What belongs to `default` has no such field.
fn with_database(mut body: Value, database: Option<&str>) -> Value {
    if let Some(name) = database {
        body["database"] = name.into();
    }
    body
}

fn shorten_texts(listed: &mut [Listed]) {
    let mut bytes = 0;
    for session in listed {
        let Some(text) = &mut session.text else {
            continue;
        };
        if bytes > TEXTS_BYTES_MAX && text.len() > SHORT_TEXT_BYTES {
            text.truncate(text.floor_char_boundary(SHORT_TEXT_BYTES));
            session.is_truncated = true;
        }
        bytes += text.len();
    }
}

fn session(session: &Listed) -> Value {
    let (client, age) = (&session.client, millis(session.age));
    let body = json!({
        "id": session.id,
        "protocol": client.protocol.as_str(),
        "client": client.address.map(|address| address.to_string()),
        "token": client.token.as_deref(),
        "via": client.origin.as_ref().map(|origin| &*origin.node),
        "state": session.phase.as_str(),
        "statement": session.statement,
        "statement_ms": session.is_running.then_some(age),
        "idle_ms": (!session.is_running).then_some(age),
        "transaction_ms": session.transaction.map(millis),
        "write_lock_ms": session.write_lock.map(millis),
        "blocked_by": session.blocked_by,
        "waits_for": session.waits_for,
        "session_locks": session.has_session_locks,
        "killed": session.is_killed,
        "text": session.text,
        "truncated": session.is_truncated,
    });
    with_database(body, session.database.as_deref())
}

async fn kill(
    State(frontend): State<Arc<Frontend>>,
    extensions: Extensions,
    body: String,
) -> Response<Body> {
    let who = match sender(&extensions) {
        Ok(who) => who,
        Err(error) => return error_reply(&error),
    };
    let Kill {
        id,
        scope,
        statement,
    } = match serde_json::from_str(&body) {
        Ok(kill) => kill,
        Err(error) => {
            let form = r#"{"id": 12, "scope": "statement" or "session"}"#;
            return told(
                StatusCode::BAD_REQUEST,
                format!("the body must be {form}: {error}"),
            );
        }
    };
    let scope = match scope {
        KillScope::Statement => Scope::Statement,
        KillScope::Session => Scope::Session,
    };
    let killed = match frontend.kill(&who, id, scope, statement).await {
        Ok(killed) => killed,
        Err(error @ KillError::Unknown(_)) => {
            return told(StatusCode::NOT_FOUND, error.to_string());
        }
        Err(error) => return told(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    };
    let (outcome, what) = match killed {
        Killed::Stopped => ("stopped", "the statement was stopped"),
        Killed::Completed => (
            "completed",
            "the statement ended by itself before the kill took effect",
        ),
        Killed::Idle if statement.is_some() => {
            ("idle", "that statement has ended; nothing was stopped")
        }
        Killed::Idle => (
            "idle",
            "no statement is running; kill the session to end its transaction and locks",
        ),
        Killed::Ended => ("ended", "killed; any open transaction was rolled back"),
        Killed::Pending => (
            "pending",
            "the kill has not taken effect yet; a commit is never interrupted",
        ),
    };
    let status = match killed {
        Killed::Pending => StatusCode::ACCEPTED,
        _ => StatusCode::OK,
    };
    let body = json!({"outcome": outcome, "message": format!("session {id}: {what}")});
    (status, Json(body)).into_response()
}

async fn statements(State(frontend): State<Arc<Frontend>>, uri: Uri) -> Response<Body> {
    let (measure, limit) = match read_query(uri.query().unwrap_or_default()) {
        Ok(asked) => asked,
        Err(why) => return told(StatusCode::BAD_REQUEST, why),
    };
    let mut snapshot = match database_of(&frontend) {
        None => statistics::snapshot(),
        named => statistics::snapshot_in(named),
    };
    let shapes = &mut snapshot.shapes;
    shapes.sort_by_key(|totals| std::cmp::Reverse((measure(totals), totals.total)));
    let body = json!({
        "node": frontend.status.borrow().node,
        "since_ms": millis(snapshot.age),
        "shapes": shapes.len(),
        "calls": shapes.iter().map(|totals| totals.calls).sum::<u64>(),
        "total_ms": millis(shapes.iter().map(|totals| totals.total).sum()),
        "evicted": snapshot.evicted,
        "slow_ms": (frontend.slow_statement != Duration::MAX).then(|| millis(frontend.slow_statement)),
        "statements": shapes.iter().take(limit).map(totals).collect::<Vec<_>>(),
    });
    Json(body).into_response()
}

fn read_query(query: &str) -> Result<(Measure, usize), String> {
    let (mut measure, mut limit) = (MEASURES[0].1, SHAPES_USUAL);
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        match pair.split_once('=') {
            Some(("sort", name)) => {
                let found = MEASURES.iter().find(|(known, _)| *known == name);
                let names = || MEASURES.map(|(name, _)| name).join(", ");
                measure = found
                    .ok_or_else(|| format!("sort must be one of {}", names()))?
                    .1;
            }
            Some(("limit", number)) => {
                let number = number.parse().ok().filter(|n| (1..=SHAPES_MAX).contains(n));
                limit = number.ok_or_else(|| format!("limit must be from 1 to {SHAPES_MAX}"))?;
            }
            _ => return Err("the query takes `sort` and `limit`".to_owned()),
        }
    }
    Ok((measure, limit))
}

fn totals(totals: &Totals) -> Value {
    let body = json!({
        "id": format!("{:016x}", totals.id),
        "source": totals.source.as_str(),
        "shape": totals.shape,
        "calls": totals.calls,
        "errors": totals.errors,
        "rows": totals.rows,
        "rows_scanned": totals.rows_scanned,
        "total_ms": millis(totals.total),
        "mean_ms": millis(totals.total.div_f64(totals.calls as f64)),
        "p99_ms": millis(totals.p99),
        "max_ms": millis(totals.max),
    });
    with_database(body, totals.database.as_deref())
}

async fn reset(State(frontend): State<Arc<Frontend>>) -> Response<Body> {
    database_of(&frontend).map_or_else(statistics::reset, statistics::reset_in);
    told(
        StatusCode::OK,
        "the statement statistics were reset".to_owned(),
    )
}

fn told(code: StatusCode, message: String) -> Response<Body> {
    (code, Json(json!({"message": message}))).into_response()
}
