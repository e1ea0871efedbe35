//! The dashboard: a page at `/ui/` of the client listener, and the routes behind it.
//!
//! The page talks to one node, which relays its calls to the others over their peer listeners. So it shows and steers
//! the whole cluster through a load balancer or one forwarded port. It also learns where browsers reach the other
//! nodes, and moves to one of them when its own stops answering. The page's source is in `cluster/ui`.
//!
//! | file | what |
//! |---|---|
//! | `assets` | the page's files, and their content security policy |
//! | `bodies` | the identity of the node, and the session of the user |
//! | `origins` | which pages count as the cluster's own, and where browsers reach a node |
//! | `calls` | what the page may ask of a node, and the node that answers |
//! | `relay` | the same between nodes |
//! | `reports` | the answers that only the page asks for |
//!
//! Every route that needs a role takes POST: a browser names its origin then, also to a host whose name an attacker
//! has pointed at this node.

mod assets;
pub(crate) mod bodies;
mod calls;
mod origins;
mod relay;
mod reports;

pub(crate) use reports::{database_routes as database_reports, routes as report_routes};

use std::sync::Arc;

use axum::body::{Body, Bytes};
use axum::extract::{DefaultBodyLimit, Path, Request, State};
use axum::http::{Extensions, Response, StatusCode, Uri};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Redirect};
use axum::routing::{any, get, post};
use axum::{Json, Router};
use tidegate_front::authentication::{Selected, sender};
use tidegate_front::routes::Mount;
use tidegate_front::{OwnPage, error_reply, json_reply};
use tidegate_node::config::Config;
use tidegate_node::status::StatusReceiver;
use tidegate_replica::settings::Settings;
use tonic::service::Routes;

use bodies::{DashboardSession, DashboardUser, Identity};
use calls::{Answer, Call, Callee};
use origins::Origins;
use relay::Relay;

/// Largest body of a call.
const CALL_BYTES_MAX: usize = 256 << 10;

/// What stands behind `/ui/`.
pub(crate) struct Dashboard {
    status: StatusReceiver,
    callee: Arc<Callee>,
    relay: Relay,
}

impl Dashboard {
    pub(crate) fn new(config: &Config, status: StatusReceiver, settings: Settings) -> Self {
        Self {
            callee: Arc::new(Callee::new(status.clone(), Origins::of(config))),
            relay: Relay::new(status.clone(), settings),
            status,
        }
    }

    /// Where people open it.
    pub(crate) fn url(&self) -> String {
        format!(
            "{}/ui/",
            self.callee.origins.client_url.trim_end_matches('/')
        )
    }

    /// Adds what other nodes call on the peer listener.
    pub(crate) fn serve_peers(&self, routes: Routes) -> Routes {
        routes.add_service(relay::service(self.callee.clone()))
    }

    /// From now on calls are answered, by these routes. They must not include those of the dashboard itself.
    pub(crate) fn answer_with(&self, routes: Router) {
        self.callee.start(routes);
    }

    /// Lets the cluster's own pages through the rules for browsers, which `routes` include.
    pub(crate) fn admit_own_pages(self: &Arc<Self>, routes: Router) -> Router {
        routes.layer(middleware::from_fn_with_state(self.clone(), mark_own_page))
    }
}

/// The routes on the client listener.
pub(crate) fn router(dashboard: Arc<Dashboard>) -> Router {
    Router::new()
        .mount("/ui", get(|| async { Redirect::temporary("ui/") }))
        .mount("/ui/", get(page))
        .mount("/ui/{*file}", get(assets::file))
        .mount("/ui/identity", get(identity))
        .mount("/ui/api/session", post(session))
        .mount("/ui/api/nodes/{node}/{call}", post(call))
        .with_state(dashboard)
        .layer(DefaultBodyLimit::max(CALL_BYTES_MAX))
}

/// The routes when it is turned off.
pub(crate) fn turned_off() -> Router {
    let off = any(|| async {
        let why = "the dashboard is turned off on this node (http.dashboard)\n";
        (StatusCode::NOT_FOUND, why)
    });
    Router::new().mount("/ui", off.clone()).mount("/ui/", off)
}

type Shared = State<Arc<Dashboard>>;

async fn mark_own_page(State(this): Shared, mut request: Request, next: Next) -> Response<Body> {
    if let Some(origin) = this.callee.origins.own_page(request.headers()) {
        request.extensions_mut().insert(OwnPage(origin));
    }
    next.run(request).await
}

/// Its policy names the nodes that it may move to, so they are asked first.
async fn page(State(this): Shared) -> Response<Body> {
    this.relay.learn_origins().await;
    let peers = this.relay.peers();
    assets::page(peers.into_iter().filter_map(|peer| peer.origin))
}

/// A page sends its token only to an address that answers this with its own cluster.
async fn identity(State(this): Shared) -> Response<Body> {
    let status = this.status.borrow();
    Json(Identity {
        cluster_id: status.cluster_id.clone(),
        role: status.role,
    })
    .into_response()
}

async fn session(State(this): Shared, extensions: Extensions) -> Response<Body> {
    let who = match sender(&extensions) {
        Ok(who) => who,
        Err(error) => return error_reply(&error),
    };
    let peers = this.relay.peers();
    let status = this.status.borrow();
    let session = DashboardSession {
        node: status.node.clone(),
        cluster_id: status.cluster_id.clone(),
        user: DashboardUser {
            name: who.name.as_deref().map(str::to_owned),
            role: who.role.as_str(),
        },
        peers,
    };
    Json(session).into_response()
}

async fn call(
    State(this): Shared,
    Path((node, name)): Path<(String, String)>,
    uri: Uri,
    extensions: Extensions,
    headers: axum::http::HeaderMap,
    body: Bytes,
) -> Response<Body> {
    let (who, level) = match (
        sender(&extensions),
        tidegate_front::freshness::asked_by(&headers),
    ) {
        (Ok(who), Ok(level)) => (who, level),
        (Err(error), _) | (_, Err(error)) => return error_reply(&error),
    };
    let selected = extensions
        .get::<Selected>()
        .filter(|it| it.0 != Selected::DEFAULT.0);
    // Only the selection that the token was checked against may put a database before the name.
    let name = name.replace('/', "%2F");
    let call = Call {
        name: selected.map_or_else(|| name.clone(), |it| format!("{}/{name}", it.0)),
        query: match name.as_str() {
            calls::READ if level.is_auto() => String::new(),
            calls::READ => level.to_string(),
            _ => uri.query().unwrap_or_default().to_owned(),
        },
        body,
        who,
        page: extensions.get::<OwnPage>().map(|page| page.0.clone()),
    };
    let is_here = this.status.borrow().node == node;
    let Answer { status, body } = match is_here {
        true => this.callee.answer(call).await,
        false => this.relay.send(&node, call).await,
    };
    json_reply(status.as_u16(), body)
}
