//! The routes for running statements, kills and statement statistics. `docs/activity.md` has their JSON.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{Extensions, Response, StatusCode, Uri};
use axum::response::IntoResponse;
use axum::routing::{get, post};
use axum::{Json, Router};
use tidegate_engine::activity::statistics::{self, SHAPES_MAX, Totals};
use tidegate_engine::activity::{self, Listed, Scope, Viewer, millis};
use tidegate_engine::log::meta::ClusterId;
use tidegate_front::authentication::sender;
use tidegate_front::kill::{KillError, viewer};
use tidegate_front::routes::Mount;
use tidegate_front::{Frontend, error_reply};
use tidegate_node::bodies::activity::{
    Activity, Blocker, Kill, KillOutcome, KillScope, Killed, Session, Shape, Statistics, WriteLock,
};

use crate::admin::told;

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
    let (write_lock, blocker) = locks_in(database_of(&frontend));
    let body = Activity {
        node,
        primary,
        sees_all: viewer == Viewer::Admin,
        omitted,
        sessions: listed.into_iter().map(session).collect(),
        write_lock,
        blocker,
    };
    Json(body).into_response()
}

/// Returns who holds the write lock and who keeps others waiting. `/status` needs no token, so they have only numbers.
pub(crate) fn locks_in(database: Option<ClusterId>) -> (Option<WriteLock>, Option<Blocker>) {
    let write_lock = activity::write_lock_holder_in(database).map(|(holder, held)| WriteLock {
        session: holder.id(),
        held_ms: millis(held),
    });
    let blocker = activity::main_blocker_in(database).map(|it| Blocker {
        session: it.session,
        state: it.phase.as_str().to_owned(),
        waiting: it.waiting,
        longest_ms: millis(it.longest),
    });
    (write_lock, blocker)
}

fn database_of(frontend: &Frontend) -> Option<ClusterId> {
    frontend.engine.tenant().map(|tenant| tenant.id())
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

fn session(session: Listed) -> Session {
    let (client, age) = (&session.client, millis(session.age));
    Session {
        id: session.id,
        database: session.database,
        protocol: client.protocol.as_str().to_owned(),
        client: client.address.map(|address| address.to_string()),
        token: client.token.as_deref().map(str::to_owned),
        via: client.origin.as_ref().map(|origin| origin.node.to_string()),
        state: session.phase.as_str().to_owned(),
        statement: session.statement,
        statement_ms: session.is_running.then_some(age),
        idle_ms: (!session.is_running).then_some(age),
        transaction_ms: session.transaction.map(millis),
        write_lock_ms: session.write_lock.map(millis),
        blocked_by: session.blocked_by,
        waits_for: session.waits_for,
        session_locks: session.has_session_locks,
        killed: session.is_killed,
        text: session.text,
        truncated: session.is_truncated,
    }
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
    let outcome = match frontend.kill(&who, id, scope, statement).await {
        Ok(outcome) => outcome,
        Err(error @ KillError::Unknown(_)) => {
            return told(StatusCode::NOT_FOUND, error.to_string());
        }
        Err(error) => return told(StatusCode::SERVICE_UNAVAILABLE, error.to_string()),
    };
    let what = match outcome {
        KillOutcome::Stopped => "the statement was stopped",
        KillOutcome::Completed => "the statement ended by itself before the kill took effect",
        KillOutcome::Idle if statement.is_some() => "that statement has ended; nothing was stopped",
        KillOutcome::Idle => {
            "no statement is running; kill the session to end its transaction and locks"
        }
        KillOutcome::Ended => "killed; any open transaction was rolled back",
        KillOutcome::Pending => "the kill has not taken effect yet; a commit is never interrupted",
    };
    let status = match outcome {
        KillOutcome::Pending => StatusCode::ACCEPTED,
        _ => StatusCode::OK,
    };
    let message = format!("session {id}: {what}");
    (status, Json(Killed { outcome, message })).into_response()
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
    let body = Statistics {
        node: frontend.status.borrow().node.clone(),
        since_ms: millis(snapshot.age),
        shapes: shapes.len(),
        calls: shapes.iter().map(|totals| totals.calls).sum(),
        total_ms: millis(shapes.iter().map(|totals| totals.total).sum()),
        evicted: snapshot.evicted,
        slow_ms: (frontend.slow_statement != Duration::MAX)
            .then(|| millis(frontend.slow_statement)),
        statements: shapes.drain(..).take(limit).map(shape).collect(),
    };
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

fn shape(totals: Totals) -> Shape {
    Shape {
        id: format!("{:016x}", totals.id),
        database: totals.database,
        source: totals.source.as_str().to_owned(),
        shape: totals.shape,
        calls: totals.calls,
        errors: totals.errors,
        rows: totals.rows,
        rows_scanned: totals.rows_scanned,
        total_ms: millis(totals.total),
        mean_ms: millis(totals.total.div_f64(totals.calls as f64)),
        p99_ms: millis(totals.p99),
        max_ms: millis(totals.max),
    }
}

async fn reset(State(frontend): State<Arc<Frontend>>) -> Response<Body> {
    database_of(&frontend).map_or_else(statistics::reset, statistics::reset_in);
    told(
        StatusCode::OK,
        "the statement statistics were reset".to_owned(),
    )
}
