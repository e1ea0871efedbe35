//! The routes under `/db/NAME/`, for a client whose right to the name has been checked.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::Method;
use axum::response::Response;
use axum::{Extension, Router};
use futures_util::StreamExt;
use tidegate_access::routes::{Hrana, Part, Reach, route_of};
use tidegate_databases::{Database, Databases, Hold, Name};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_front::hrana::{cursor, pipeline, v1};
use tidegate_front::listener::Place;
use tidegate_front::seats::Seat;
use tidegate_front::{Frontend, error_reply};
use tidegate_tunnel::{Dispatched, Gateway};
use tower::ServiceExt;

use crate::admin::{self, Admin};
use crate::repairs::Repairs;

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
        ErrorCode::Malformed,
        format!(
            "a named database has no route {method} {path}: if it concerns the node or the cluster, select no database"
        ),
    )
}

/// Calls the handler directly, because building a router would cost more than a short statement.
async fn run_sql(
    kind: Hrana,
    frontend: State<Arc<Frontend>>,
    request: Request,
) -> Result<Response, WireError> {
    Ok(match (request.method(), kind) {
        (&Method::POST, Hrana::Execute) => v1::execute(frontend, request).await,
        (&Method::POST, Hrana::Batch) => v1::batch(frontend, request).await,
        (&Method::POST, Hrana::PipelineV2) => pipeline::v2(frontend, request).await,
        (&Method::POST, Hrana::PipelineV3) => pipeline::v3(frontend, request).await,
        (&Method::POST, Hrana::Cursor) => cursor::v3(frontend, request).await,
        _ => return Err(not_per_database(&request)),
    })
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
        let reach = route_of(request.uri().path()).reach;
        if reach == Reach::Primary {
            return Ok(self.sync.answer(Some(&name), request).await);
        }
        let _pass = match self.gateway.dispatch(Some(&name), &mut request).await? {
            Dispatched::Here(pass) => pass,
            Dispatched::Answered(response) => return Ok(response),
        };
        let database = self.databases.find(&name).await?;
        request.extensions_mut().insert(database.clone());
        let (routes, hold) = match reach {
            Reach::Sql(kind) => {
                return run_sql(kind, State(database.frontend.clone()), request).await;
            }
            Reach::Database(Part::Checks) => {
                let repairs = Repairs {
                    admin: self.admin.clone(),
                    databases: self.databases.clone(),
                };
                (crate::repairs::router(repairs), None)
            }
            Reach::Database(Part::Engine) => {
                (self.admin_of(&database), Some(database.open().await?))
            }
            Reach::Database(Part::Sessions) => {
                (crate::activity::router(database.frontend.clone()), None)
            }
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
