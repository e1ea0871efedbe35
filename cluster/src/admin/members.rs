//! `POST /admin/v1/members`: changes the membership of a managed cluster.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, Uri};
use axum::response::Response;
use axum::routing::post;
use tidegate_control::control::Control;
use tidegate_control::control::membership::Change;
use tidegate_control::orders::Outcome;
use tidegate_front::routes::Mount;
use tidegate_replica::ids::NodeId;

use super::told;

/// Every member stores each address.
const URL_BYTES_MAX: usize = 300;

/// `control` is `None` in a static cluster.
pub(super) fn router<S>(control: Option<Arc<Control>>) -> Router<S> {
    Router::new()
        .mount("/admin/v1/members", post(change))
        .with_state(control)
}

/// Takes a [`Change`], such as `{"action": "promote", "node": "n4"}`, on any member. 409 if it is refused and nothing
/// was changed; 503 if it is not finished, and should be repeated.
async fn change(State(control): State<Option<Arc<Control>>>, body: String) -> Response {
    let change: Change = match serde_json::from_str(&body) {
        Ok(change) => change,
        Err(error) => {
            let why = format!("invalid request body: {error}");
            return told(StatusCode::BAD_REQUEST, why);
        }
    };
    if let Some(why) = problem(&change) {
        return told(StatusCode::BAD_REQUEST, why);
    }
    let Some(control) = control else {
        let why = "this node belongs to a static cluster (cluster.mode), which has no members: list nodes in \
                   cluster.peers, and remove them with `tidegate forget`";
        return told(StatusCode::CONFLICT, why);
    };
    let done = control.change_membership(change).await;
    let code = match done.outcome {
        Outcome::Done => StatusCode::OK,
        Outcome::Refused => StatusCode::CONFLICT,
        Outcome::Failed => StatusCode::SERVICE_UNAVAILABLE,
    };
    told(code, done.message)
}

fn problem(change: &Change) -> Option<String> {
    if let Some(Err(error)) = change.node().map(NodeId::new) {
        return Some(error.to_string());
    }
    match change {
        Change::Add { url, .. } if !is_peer_url(url) => Some(format!(
            "the peer address must have the form http://host:9070 or https://host:9070, in at most {URL_BYTES_MAX} \
             bytes"
        )),
        _ => None,
    }
}

fn is_peer_url(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else {
        return false;
    };
    url.len() <= URL_BYTES_MAX
        && matches!(uri.scheme_str(), Some("http" | "https"))
        && uri.host().is_some_and(|host| !host.is_empty())
        && uri.path_and_query().is_none_or(|rest| rest == "/")
        && !url.contains(['@', '#'])
}
