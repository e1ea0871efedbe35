//! The routes under `/db/NAME/`, for a client whose right to the name has been checked.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::{Extension, Router};
use futures_util::StreamExt;
use tidegate_databases::{Database, Databases, Hold, Name};
use tidegate_front::listener::Place;
use tidegate_front::seats::Seat;
use tidegate_tunnel::{Dispatched, Gateway, is_sync_route};
use tower::ServiceExt;

use crate::admin::{self, Admin};
use crate::front::error::WireError;
use crate::front::hrana::{cursor, pipeline, v1};
use crate::front::{Frontend, error_reply};

/// What the routes of every database have of their node.
#[derive(Clone)]
pub(crate) struct Shared {
    /// Its pages may call them.
    pub dashboard: Option<Arc<crate::dashboard::Dashboard>>,
    pub databases: Arc<Databases>,
    pub gateway: Arc<Gateway>,
    pub sync: tidegate_sync::Routes,
    /// That of `default`.
    pub admin: Arc<Admin>,
    /// Routes that take `Arc<Database>` from the request's extensions, and open it themselves.
    pub routes: Router,
}

/// It expects the [`Name`] in the request's extensions.
pub(super) fn router(mut shared: Shared) -> Router {
    shared.routes = shared
        .routes
        .fallback(|request: Request| async move { error_reply(&not_per_database(&request)) });
    let shared = Arc::new(shared);
    Router::new().fallback(
        move |Extension(name): Extension<Name>, request: Request| async move {
            Box::pin(shared.answer(name, request))
                .await
                .unwrap_or_else(|error| error_reply(&error))
        },
    )
}

/// The frontend of a live database. It is not opened.
pub(super) async fn frontend(
    databases: Arc<Databases>,
    name: Name,
    seat: Option<Arc<Seat>>,
) -> Result<Arc<Frontend>, WireError> {
    take_seat(&databases, &name, seat)?;
    Ok(databases.find(&name).await?.frontend.clone())
}

/// Counts a connection for the database of its request.
fn take_seat(databases: &Databases, name: &Name, seat: Option<Arc<Seat>>) -> Result<(), WireError> {
    let max = databases.parts().frontend.config.connections_max;
    seat.map_or(Ok(()), |seat| seat.take_for_http(name.as_str(), max))
}

pub(super) fn not_per_database(request: &Request) -> WireError {
    let (method, path) = (request.method(), request.uri().path());
    WireError::new(
        "TIDEGATE_MALFORMED",
        format!(
            "a named database has no route {method} {path}: if it concerns the node or the cluster, select no database"
        ),
    )
}

/// Keeps the database open until the body has been sent.
fn holding(body: Body, hold: Hold) -> Body {
    Body::from_stream(body.into_data_stream().inspect(move |_| {
        let _until_the_last = &hold;
    }))
}

impl Shared {
    /// Nothing is kept between requests: that would keep the database resident.
    async fn answer(&self, name: Name, mut request: Request) -> Result<Response, WireError> {
        take_seat(
            &self.databases,
            &name,
            request.extensions().get().map(Place::seat),
        )?;
        if is_sync_route(request.uri().path()) {
            return Ok(self.sync.answer(Some(&name), request).await);
        }
        let _pass = match self.gateway.dispatch(Some(&name), &mut request).await? {
            Dispatched::Here(pass) => pass,
            Dispatched::Answered(response) => return Ok(response),
        };
        let database = self.databases.find(&name).await?;
        request.extensions_mut().insert(database.clone());
        let frontend = State(database.frontend.clone());
        let (routes, hold) = match (request.method().as_str(), request.uri().path()) {
            ("POST", "/v1/execute") => return Ok(v1::execute(frontend, request).await),
            ("POST", "/v1/batch") => return Ok(v1::batch(frontend, request).await),
            ("POST", "/v2/pipeline") => return Ok(pipeline::v2(frontend, request).await),
            ("POST", "/v3/pipeline") => return Ok(pipeline::v3(frontend, request).await),
            ("POST", "/v3/cursor") => return Ok(cursor::v3(frontend, request).await),
            (_, "/admin/v1/converge" | "/admin/v1/repair") => {
                (super::inspecting::of_one(self.databases.clone()), None)
            }
            (_, "/admin/v1/history" | "/admin/v1/copy" | "/admin/v1/compact") => {
                (self.admin_of(&database), Some(database.open().await?))
            }
            (
                _,
                "/admin/v1/activity"
                | "/admin/v1/kill"
                | "/admin/v1/statements"
                | "/admin/v1/statements/reset",
            ) => (crate::activity::router(database.frontend.clone()), None),
            _ => (self.routes.clone(), None),
        };
        let Ok(response) = routes.oneshot(request).await;
        Ok(match hold {
            Some(hold) => response.map(|body| holding(body, hold)),
            None => response,
        })
    }

    fn admin_of(&self, database: &Database) -> Router {
        admin::router(Arc::new(Admin {
            followers: database.followers.clone(),
            follower: database.follower.subscribe(),
            status: database.frontend.status.clone(),
            engine: database.frontend.engine.clone(),
            orders: self.admin.orders.clone(),
            control: None,
            backup: None,
        }))
        .layer(Extension(self.databases.clone()))
    }
}
