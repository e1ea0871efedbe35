//! What the page may ask of a node, and the node that answers.
//!
//! A call stands for the route that has its name in the table of routes. It runs through that route with the
//! name and role of the page's user, so roles and the audit log apply as if the user had sent it there.

use std::fmt::Display;
use std::sync::OnceLock;
use std::time::Instant;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Method, Request, StatusCode};
use serde_json::json;
use tidegate_access::auth::{Need, Role, Scope, Who};
use tidegate_access::routes::{ROUTES, Reach, Route};
use tidegate_databases::Name;
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::{Relayed, authorize};
use tidegate_node::status::StatusReceiver;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tower::ServiceExt;

use super::origins::Origins;

/// An answer fits into one message between nodes.
const ANSWER_BYTES_MAX: usize = MESSAGE_BYTES_MAX - (4 << 10);

/// The call that runs SQL. Whatever the user's role, it only reads. Its query is a level of freshness.
/// Without one it inspects the node's own copy, so that an operator can compare the sides of a divergence.
pub(super) const READ: &str = "read";

/// A call, as the page made it.
pub(super) struct Call {
    /// `CALL`, or `DATABASE/CALL` once the user's right to that database has been checked.
    pub(super) name: String,
    pub(super) query: String,
    pub(super) body: Bytes,
    pub(super) who: Who,
    /// The origin of the page, if it is one of the cluster's own.
    pub(super) page: Option<String>,
}

/// The status and the JSON that the page gets.
pub(super) struct Answer {
    pub(super) status: StatusCode,
    pub(super) body: Vec<u8>,
}

/// This node, as one that is called.
pub(super) struct Callee {
    pub(super) status: StatusReceiver,
    pub(super) origins: Origins,
    routes: OnceLock<Router>,
}

impl Call {
    /// It may change something, and take its time.
    pub(super) fn is_command(&self) -> bool {
        let (_, name) = split(&self.name);
        name != READ && route_of(name).is_some_and(|(method, _)| method == Method::POST)
    }
}

impl Answer {
    pub(super) fn failure(status: StatusCode, code: impl Display, message: &str) -> Self {
        let body = json!({"code": code.to_string(), "message": message});
        Self {
            status,
            body: body.to_string().into_bytes(),
        }
    }
}

impl Callee {
    pub(super) fn new(status: StatusReceiver, origins: Origins) -> Self {
        Self {
            status,
            origins,
            routes: OnceLock::new(),
        }
    }

    pub(super) fn start(&self, routes: Router) {
        self.routes.set(routes).ok();
    }

    pub(super) async fn answer(&self, mut call: Call) -> Answer {
        // Where no token is required, an admitted page can do everything: only an admin may bring one.
        let may_admit = self.origins.requires_tokens || call.who.role == Role::Admin;
        if let Some(origin) = call.page.take().filter(|_| may_admit) {
            self.origins.remember(origin, Instant::now());
        }
        let node = self.status.borrow().node.clone();
        let Some(routes) = self.routes.get().cloned() else {
            let why = format!("{node} is starting.");
            return Answer::failure(StatusCode::SERVICE_UNAVAILABLE, "starting", &why);
        };
        // A witness has the same to report of every database.
        if self.status.borrow().role == tidegate_node::status::Role::Witness
            && split(&call.name).1 == "report"
        {
            "report".clone_into(&mut call.name);
        }
        let request = match request_of(call) {
            Ok(request) => request,
            Err(refusal) => return refusal,
        };
        let Ok(response) = routes.oneshot(request).await;
        let status = response.status();
        match to_bytes(response.into_body(), ANSWER_BYTES_MAX).await {
            Ok(body) => Answer {
                status,
                body: body.into(),
            },
            Err(_) => {
                let why = format!(
                    "The answer of {node} is larger than 1 MiB. Ask it directly, with `tidegate sql`."
                );
                Answer::failure(StatusCode::PAYLOAD_TOO_LARGE, ErrorCode::TooLarge, &why)
            }
        }
    }
}

/// The database of a call, and its own name.
fn split(call: &str) -> (Option<Name>, &str) {
    let named = call
        .split_once('/')
        .and_then(|(database, name)| Some((Some(Name::parse(database).ok()?), name)));
    named.unwrap_or((None, call))
}

fn route_of(call: &str) -> Option<(&'static str, &'static Route)> {
    ROUTES.iter().find_map(|route| {
        let operation = route.operations.iter().find(|it| it.call == Some(call))?;
        Some((operation.method, route))
    })
}

fn request_of(call: Call) -> Result<Request<Body>, Answer> {
    let malformed = |status, why: &str| Answer::failure(status, ErrorCode::Malformed, why);
    let (database, name) = split(&call.name);
    let Some((method, route)) = route_of(name) else {
        return Err(malformed(
            StatusCode::NOT_FOUND,
            "The dashboard has no such call.",
        ));
    };
    let (mut who, path) = (call.who, route.path);
    // A node without tokens checks no role by itself, and the node that relays may have tokens.
    if let Need::Role(role) = route.need {
        authorize(&who, role, path, None)
            .map_err(|error| Answer::failure(StatusCode::FORBIDDEN, error.code, &error.message))?;
    }
    let (mut request, mut prefix) = (Request::builder(), String::new());
    let commands_node = route.reach == Reach::Node && method == Method::POST;
    if let Some(database) = database.filter(|_| !commands_node) {
        let scope = match who.role {
            Role::Admin => Ok(Scope::ALL),
            _ => database.as_str().parse::<Scope>(),
        };
        request = request.extension(scope.map_err(|why| malformed(StatusCode::BAD_REQUEST, &why))?);
        prefix = format!("/db/{database}");
    }
    if name == READ {
        who.role = Role::Read;
        request = match call.query.is_empty() {
            true => request.header(&tidegate_front::freshness::INSPECT, "1"),
            false => request.header("tidegate-freshness", &call.query),
        };
    }
    request
        .method(method)
        .uri(format!("{prefix}{path}?{}", call.query))
        .extension(Relayed(who))
        .body(Body::from(call.body))
        .map_err(|error| malformed(StatusCode::BAD_REQUEST, &error.to_string()))
}
