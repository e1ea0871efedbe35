//! The routes that check and repair, for `default` and for named databases. A `POST` to `converge` or `repair` starts the
//! work, and `GET …/converge?id=` follows it.
//!
//! The source is not an argument of `/admin/v1/repair`, because earlier releases would ignore it, and repair in the
//! other direction.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use serde::Serialize;
use serde_json::Value;
use tidegate_databases::{Database, Id};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::error_reply;
use tidegate_front::routes::Mount;
use tidegate_node::bodies::checks::{Agreements, CheckStarted, Comparison, Kept, RepairFrom};
use tidegate_node::convergence::Passes;

use super::findings::findings;
use super::passes::Checks;
use super::peers::Question;
use super::{REPAIR_MAX, Repairs, Result, Scope, Target};
use crate::admin::{read_body, told};

const TIMEOUT_MS: u64 = 600_000;

type Selected = Option<Extension<Arc<Database>>>;

/// The databases that a request to `converge` or `repair` concerns.
#[derive(Clone, Copy)]
enum Subject {
    Default,
    /// One named database, or all of them.
    Named(Option<Id>),
}

/// A repair to which the source has consented.
struct Repair {
    /// The places at which the overwritten rows are kept.
    kept: Vec<Kept>,
    /// The replicas whose copies of `default` differed when the repair was asked for.
    nodes: Vec<String>,
}

pub(crate) fn router(repairs: Repairs) -> Router {
    Router::new()
        .mount("/admin/v1/converge", post(converge).get(follow))
        .mount("/admin/v1/databases/converge", post(converge).get(follow))
        .mount("/admin/v1/repair", post(repair))
        .mount("/admin/v1/databases/repair", post(repair))
        .route_layer(Extension(Checks::default()))
        .mount("/admin/v1/agreement", post(agreement))
        .mount("/admin/v1/repair-from", post(repair_from))
        .with_state(repairs)
}

impl Subject {
    fn of(selected: Selected, uri: &Uri) -> Self {
        match selected {
            Some(database) => Self::Named(Some(database.id)),
            None if uri.path().starts_with("/admin/v1/databases/") => Self::Named(None),
            None => Self::Default,
        }
    }

    fn scope(self) -> Scope {
        match self {
            Self::Default => Scope::One(Target::Default),
            Self::Named(only) => only.map_or(Scope::Named, |id| Scope::One(Target::Named(id))),
        }
    }

    /// Refuses arguments, with which a caller may believe to have narrowed the call or named its source.
    fn refusal(self, uri: &Uri, body: &[u8], is_repair: bool) -> Option<Response> {
        match self {
            Self::Default => {
                let why =
                    "this call repairs from the primary: name a source with /admin/v1/repair-from";
                let has_source =
                    serde_json::from_slice::<Value>(body).is_ok_and(|it| !it["from"].is_null());
                (is_repair && has_source).then(|| told(StatusCode::BAD_REQUEST, why))
            }
            Self::Named(_) => {
                let why = "this call takes no arguments: select one database with /db/NAME/";
                let has_query = uri.query().is_some_and(|it| !it.is_empty());
                (has_query || !matches!(body.trim_ascii(), b"" | b"{}"))
                    .then(|| error_reply(&WireError::new(ErrorCode::Malformed, why)))
            }
        }
    }
}

impl Repairs {
    /// Starts a check, or a repair of the copies that differ. A repair is followed by a check.
    fn begin(&self, subject: Subject, checks: &Checks, repair: Option<Repair>) -> Response {
        let (kept, nodes) = repair.map(|it| (it.kept, it.nodes)).unzip();
        let started = match subject {
            Subject::Named(only) => match self.databases.inspect(only, kept.is_some()) {
                Ok(id) => Ok(CheckStarted {
                    id: Some(id),
                    ..CheckStarted::default()
                }),
                Err(error) => return error_reply(&error),
            },
            Subject::Default => match nodes {
                Some(nodes) => checks.begin(Passes::of_repair, || self.admin.start_repair(&nodes)),
                None => checks.begin(Passes::of_check, || self.admin.start_check()),
            },
        };
        match started {
            Ok(started) => {
                let status = started
                    .id
                    .map_or(StatusCode::CONFLICT, |_| StatusCode::ACCEPTED);
                (status, Json(CheckStarted { kept, ..started })).into_response()
            }
            Err(error) => told(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()),
        }
    }
}

async fn converge(
    State(repairs): State<Repairs>,
    Extension(checks): Extension<Checks>,
    selected: Selected,
    uri: Uri,
    body: Bytes,
) -> Response {
    let subject = Subject::of(selected, &uri);
    if let Some(refusal) = subject.refusal(&uri, &body, false) {
        return refusal;
    }
    if let (Subject::Default, Some(why)) = (subject, repairs.admin.engine.lost_files()) {
        let why = format!("{why}: a comparison with this node would prove nothing");
        return told(StatusCode::CONFLICT, why);
    }
    repairs.begin(subject, &checks, None)
}

async fn repair(
    State(repairs): State<Repairs>,
    Extension(checks): Extension<Checks>,
    selected: Selected,
    uri: Uri,
    body: Bytes,
) -> Response {
    let subject = Subject::of(selected, &uri);
    if let Some(refusal) = subject.refusal(&uri, &body, true) {
        return refusal;
    }
    let nodes = repairs.admin.in_need_of_repair();
    // The source scrubs its copy before it consents, which may outlast the client.
    let work = tokio::spawn(async move {
        let start = |kept| repairs.begin(subject, &checks, Some(Repair { kept, nodes }));
        repairs
            .permit(subject.scope())
            .await
            .map_or_else(refuse, start)
    });
    work.await
        .unwrap_or_else(|error| told(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))
}

async fn follow(
    State(repairs): State<Repairs>,
    Extension(checks): Extension<Checks>,
    selected: Selected,
    uri: Uri,
) -> Response {
    let id = uri
        .query()
        .and_then(|it| it.strip_prefix("id=")?.parse().ok());
    let found = id.and_then(|id| match Subject::of(selected, &uri) {
        Subject::Default => checks.judge(id, &repairs.status().body()),
        Subject::Named(only) => findings(&repairs.databases, id, only),
    });
    let why =
        "no such check is known to this node: start one with POST, and pass its number as ?id=";
    found.map_or_else(
        || told(StatusCode::NOT_FOUND, why),
        |it| Json(it).into_response(),
    )
}

/// Also logs the reason, because commands of earlier releases do not show it.
fn refuse(why: String) -> Response {
    tracing::warn!("{why}");
    told(StatusCode::CONFLICT, why)
}

async fn agreement(State(repairs): State<Repairs>, selected: Selected, body: String) -> Response {
    let scope = match read_body(&body).and_then(|Comparison { all }| scope_of(selected, all)) {
        Ok(scope) => scope,
        Err(bad) => return *bad,
    };
    answer(
        repairs
            .ask_primary::<Agreements>(Question::Agreement(scope))
            .await,
    )
}

async fn repair_from(State(repairs): State<Repairs>, selected: Selected, body: String) -> Response {
    let read = read_body(&body).and_then(|it: RepairFrom| Ok((scope_of(selected, it.all)?, it)));
    let (scope, asked) = match read {
        Ok(read) => read,
        Err(bad) => return *bad,
    };
    if asked.node.is_empty() {
        let why = "`node` must name the node whose rows are right";
        return told(StatusCode::BAD_REQUEST, why);
    }
    let patience = Duration::from_millis(asked.timeout_ms.unwrap_or(TIMEOUT_MS)).min(REPAIR_MAX);
    let late = |_| {
        let why = "the repair has not ended in time: see `tidegate status`, and run it again";
        told(StatusCode::SERVICE_UNAVAILABLE, why)
    };
    let work = tokio::time::timeout(patience, repairs.repair_from(&asked.node, scope));
    work.await.map_or_else(late, answer)
}

fn scope_of(selected: Selected, all: bool) -> std::result::Result<Scope, Box<Response>> {
    match (selected, all) {
        (None, true) => Ok(Scope::All),
        (None, false) => Ok(Scope::One(Target::Default)),
        (Some(database), false) => Ok(Scope::One(Target::Named(database.id))),
        (Some(_), true) => {
            let why = "`all` concerns every database, so select none";
            Err(Box::new(told(StatusCode::BAD_REQUEST, why)))
        }
    }
}

fn answer(outcome: Result<impl Serialize>) -> Response {
    outcome.map_or_else(refuse, |body| Json(body).into_response())
}
