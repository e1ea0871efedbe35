//! Leads each request to its node and its database, ahead of the fast path and of every router.
//!
//! A name is looked up only for a client that has shown its right to it. Routes that need no token therefore answer
//! alike for every name, and a WebSocket finds its database after `hello`.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::Request;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use axum::{Extension, Router};
use tidegate_access::routes::{Need, Reach, route_of};
use tidegate_databases::{Databases, Name};
use tidegate_engine::ErrorCode;
use tidegate_front as front;
use tidegate_front::authentication::{Authentication, Selected};
use tidegate_front::direct::{self, Pipeline};
use tidegate_front::error::WireError;
use tidegate_front::error_reply;
use tidegate_front::hrana::websocket::Lookup;
use tidegate_front::listener::{Answer, Place, Routes};
use tidegate_front::seats::Seat;
use tidegate_node::status::Role;
use tidegate_tunnel::{Addressee, Gateway, Wish, sign};
use tower::ServiceExt;

use super::routing::{self, Shared};
use super::selection;
use crate::admin::Admin;

/// What a request to a named database counts, of the 128 steps after which the runtime turns to another task.
const REQUEST_WEIGHT: usize = 48;

/// See the module's head.
pub(crate) struct Resolver {
    databases: Arc<Databases>,
    admin: Arc<Admin>,
    auth: Option<Authentication>,
    /// The routes of `default` and of the node.
    default: Router,
    named: Router,
    gateway: Arc<Gateway>,
    /// For those routes of `default` that another shard may have to answer.
    forwarding: Router,
    /// For the requests that name another node.
    relaying: Router,
    /// Answers with the error in the request's extensions, so that a browser may read it.
    refusing: Router,
}

/// The database that a request has named.
struct Selection {
    /// `None` stands for `default`.
    name: Option<Name>,
    /// Named databases were enabled when the name was read.
    is_enabled: bool,
    /// The path began with `/db/`.
    has_prefix: bool,
}

impl Resolver {
    pub(crate) fn new(shared: Shared, auth: Option<Authentication>, default: Router) -> Arc<Self> {
        let databases = shared.databases.clone();
        let frontend = databases.parts().frontend.clone();
        let refuse = |Extension(error): Extension<WireError>| async move { error_reply(&error) };
        let (admin, dashboard) = (shared.admin.clone(), shared.dashboard.clone());
        let guarded = |routes| {
            let routes = front::guarded(frontend.clone(), auth, routes);
            match &dashboard {
                Some(ui) => ui.admit_own_pages(routes),
                None => routes,
            }
        };
        Arc::new(Self {
            admin,
            gateway: shared.gateway.clone(),
            forwarding: guarded(shared.gateway.clone().router(default.clone())),
            relaying: guarded(Router::new().fallback(relay)),
            named: guarded(routing::router(shared)),
            refusing: front::guarded(frontend, None, Router::new().fallback(refuse)),
            databases,
            auth,
            default,
        })
    }

    /// For the client listener.
    pub(crate) fn routes(self: Arc<Self>) -> Routes {
        let frontend = self.databases.parts().frontend.clone();
        direct::around(self.default.clone(), frontend, self.auth)
            .preceded_by(move |request, place| self.divert(request, Some(place)))
    }

    /// For callers without a fast path, such as the local socket.
    pub(crate) fn router(self: Arc<Self>) -> Router {
        Router::new().fallback(move |request: Request| self.answer(request))
    }

    fn answer(self: &Arc<Self>, mut request: Request) -> Answer {
        let diverted = self.divert(&mut request, None);
        diverted.unwrap_or_else(|| Box::pin(self.default.clone().oneshot(request)))
    }

    /// `None` leaves the request to the routes of `default`.
    fn divert(self: &Arc<Self>, request: &mut Request, place: Option<&Place>) -> Option<Answer> {
        let diverted = self.try_divert(request, place);
        diverted.unwrap_or_else(|error| Some(self.refuse(take(request, place), error)))
    }

    fn try_divert(
        self: &Arc<Self>,
        request: &mut Request,
        place: Option<&Place>,
    ) -> Result<Option<Answer>, WireError> {
        selection::refuse_encryption_key(request)?;
        let wish = Wish::take(request)?;
        let is_enabled = self.databases.is_enabled();
        let has_prefix = is_enabled && request.uri().path().starts_with("/db/");
        // The local socket and other nodes have no place on the client listener.
        let lacks_name = is_enabled
            && place.is_some()
            && selection::lacks_required_name(request, &self.databases);
        let name = selection::select(request, &self.databases)?;
        tidegate_front::freshness::take_from_path(request)?;
        tidegate_sync::trim_slashes(request);
        if lacks_name && tidegate_tunnel::is_for_rows(request) {
            let why = "the request names no database (databases.require_name): end the URL with /db/NAME/ or /db/default/";
            return Err(WireError::new(ErrorCode::Malformed, why));
        }
        if name.is_none() && is_enabled && self.auth.is_some() {
            request.extensions_mut().insert(Selected::DEFAULT);
        }
        let selection = Selection {
            name,
            is_enabled,
            has_prefix,
        };
        Ok(match self.gateway.addressee(request, wish)? {
            Addressee::Any => self.to_database(selection, request, place),
            Addressee::Here => {
                let answer = (self.to_database(selection, request, place)).unwrap_or_else(|| {
                    Box::pin(self.default.clone().oneshot(take(request, place)))
                });
                let node = self.databases.parts().node.clone();
                Some(Box::pin(async move {
                    answer.await.map(|it| sign(it, node.as_str()))
                }))
            }
            Addressee::Member(wish) => {
                if let Some(name) = selection.name {
                    request
                        .extensions_mut()
                        .insert(Selected(name.to_string().into()));
                }
                request.extensions_mut().insert((self.clone(), wish));
                let answer = Box::pin(self.relaying.clone().oneshot(take(request, place)));
                Some(Box::pin(fairly(answer, place.map(Place::seat))))
            }
        })
    }

    fn to_database(
        self: &Arc<Self>,
        selection: Selection,
        request: &mut Request,
        place: Option<&Place>,
    ) -> Option<Answer> {
        let Selection {
            name,
            is_enabled,
            has_prefix,
        } = selection;
        let is_witness = self.databases.parts().config.cluster.is_witness;
        if request.uri().path() == "/" {
            self.gateway
                .accompany(name.clone(), request, place.map(Place::seat));
        }
        match name {
            Some(name) if is_enabled => {
                let answer = self.to_named(name, request, place)?;
                Some(Box::pin(fairly(answer, place.map(Place::seat))))
            }
            Some(_) if is_witness => Some(self.refuse(take(request, place), front::closed())),
            Some(name) => Some(Box::pin(
                self.clone().refuse_name(name, take(request, place)),
            )),
            None if has_prefix
                && request.uri().path().starts_with("/admin/")
                && self.databases.is_later_shard() =>
            {
                let why = "`default` is on shard s1: ask one of its nodes, or begin the path with /shard/s1/";
                Some(self.refuse(
                    take(request, place),
                    WireError::new(ErrorCode::Refused, why),
                ))
            }
            None if is_enabled => self.gateway.takes_unnamed(request).then(|| {
                self.pipeline_anywhere(None, request, place)
                    .unwrap_or_else(|| self.forward(request, place))
            }),
            None => None,
        }
    }

    /// The fast path of a cluster with shards.
    fn pipeline_anywhere(
        &self,
        name: Option<&Name>,
        request: &mut Request,
        place: Option<&Place>,
    ) -> Option<Answer> {
        let place = place.filter(|_| self.gateway.concerns(request))?;
        let pipeline = Pipeline::take(request, place, self.auth)?;
        let answer = self
            .gateway
            .clone()
            .pipeline(name.cloned(), pipeline, place.seat());
        Some(Box::pin(futures_util::FutureExt::map(answer, Ok)))
    }

    fn forward(&self, request: &mut Request, place: Option<&Place>) -> Answer {
        Box::pin(self.forwarding.clone().oneshot(take(request, place)))
    }

    fn to_named(&self, name: Name, request: &mut Request, place: Option<&Place>) -> Option<Answer> {
        request
            .extensions_mut()
            .insert(Selected(name.to_string().into()));
        if let Some(answer) = self.pipeline_anywhere(Some(&name), request, place) {
            return Some(answer);
        }
        let databases = self.databases.clone();
        let seat = place.map(Place::seat);
        if let Some(pipeline) = place.and_then(|place| Pipeline::take(request, place, self.auth)) {
            return Some(Box::pin(async move {
                Ok(pipeline
                    .answer_in(routing::frontend(databases, name, seat))
                    .await)
            }));
        }
        let route = route_of(request.uri().path());
        match route.need {
            // The dashboard passes the name on to the node that it calls.
            _ if route.reach == Reach::Call => self
                .gateway
                .takes_call(request)
                .then(|| self.forward(request, place)),
            _ if route.reach == Reach::Page => {
                let error = routing::not_per_database(request);
                Some(self.refuse(take(request, place), error))
            }
            Need::Nothing => None,
            Need::Hello => {
                let lookup = Lookup::new(move || {
                    routing::frontend(databases.clone(), name.clone(), seat.clone())
                });
                request.extensions_mut().insert(lookup);
                None
            }
            Need::Role(_) => {
                request.extensions_mut().insert(name);
                Some(Box::pin(self.named.clone().oneshot(take(request, place))))
            }
        }
    }

    async fn refuse_name(
        self: Arc<Self>,
        name: Name,
        request: Request,
    ) -> Result<Response, Infallible> {
        let why = format!(
            "database `{name}` does not exist: this cluster has only `default` until `tidegate db enable` is run"
        );
        let error = self.check_informed().await.err();
        self.refuse(
            request,
            error.unwrap_or(WireError::new(ErrorCode::UnknownDatabase, why)),
        )
        .await
    }

    /// An error if named databases are enabled, and this node had not heard of it.
    async fn check_informed(&self) -> Result<(), WireError> {
        let is_attached = self
            .admin
            .follower
            .borrow()
            .as_ref()
            .is_some_and(|it| it.state.borrow().is_attached());
        let has_joined = !self.admin.status.borrow().cluster_id.is_empty();
        // A stream that was cut looks attached for a while.
        let would_know = is_attached && has_joined && !self.databases.is_announced()
            || self.admin.status.borrow().role == Role::Primary;
        if would_know && !self.databases.is_enabled() {
            return Ok(());
        }
        self.databases.check_none_at_primary().await
    }

    fn refuse(&self, mut request: Request, error: WireError) -> Answer {
        request.extensions_mut().insert(error);
        Box::pin(self.refusing.clone().oneshot(request))
    }
}

/// Has another node answer an authenticated request, or this one in its place.
async fn relay(
    Extension((resolver, wish)): Extension<(Arc<Resolver>, Wish)>,
    mut request: Request,
) -> Result<Response, WireError> {
    if let Some(response) = resolver.gateway.ask_member(wish, &mut request).await? {
        return Ok(response);
    }
    let Ok(response) = resolver.answer(request).await;
    Ok(response)
}

/// Answers for a named database, and closes a connection for which that had no seat.
async fn fairly(answer: Answer, seat: Option<Arc<Seat>>) -> Result<Response, Infallible> {
    // A client can send many requests ahead of their answers. Its task gives way after a few, not after dozens.
    for _ in 0..REQUEST_WEIGHT {
        tokio::task::consume_budget().await;
    }
    let Ok(mut response) = answer.await;
    if seat.is_some_and(|seat| seat.was_refused()) {
        let close = HeaderValue::from_static("close");
        response.headers_mut().insert(header::CONNECTION, close);
    }
    Ok(response)
}

/// The request as a router expects it.
fn take(request: &mut Request, place: Option<&Place>) -> Request {
    if let Some(place) = place {
        request.extensions_mut().insert(place.clone());
    }
    std::mem::take(request)
}
