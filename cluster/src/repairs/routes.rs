//! `POST /admin/v1/agreement` and `/admin/v1/repair-from`, for `default` and for named databases.
//!
//! The source is not an argument of `/admin/v1/repair`, because earlier releases would ignore it, and repair in the
//! other direction.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use axum::{Extension, Json, Router};
use serde::Serialize;
use tidegate_databases::Database;
use tidegate_front::routes::Mount;
use tidegate_node::bodies::checks::{Agreements, Comparison, Kept, RepairFrom};

use super::peers::Question;
use super::{REPAIR_MAX, Repairs, Result, Scope, Target};
use crate::admin::{read_body, told};

const TIMEOUT_MS: u64 = 600_000;

type Selected = Option<Extension<Arc<Database>>>;

pub(crate) fn router(repairs: Repairs) -> Router {
    Router::new()
        .mount("/admin/v1/agreement", post(agreement))
        .mount("/admin/v1/repair-from", post(repair_from))
        .with_state(repairs)
}

impl Repairs {
    /// Calls `start` with the places of the kept rows, if the source consents. Its scrub may outlast the client.
    pub(crate) async fn with_consent(
        self,
        scope: Scope,
        start: impl FnOnce(Vec<Kept>) -> Response + Send + 'static,
    ) -> Response {
        let work = tokio::spawn(async move { self.permit(scope).await.map_or_else(refuse, start) });
        work.await
            .unwrap_or_else(|error| told(StatusCode::INTERNAL_SERVER_ERROR, error.to_string()))
    }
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
