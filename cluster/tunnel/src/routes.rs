//! The gateway's place on the client listener.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::header;
use axum::response::Response;
use tidegate_access::routes::{Reach, route_of};
use tidegate_databases::Name;
use tidegate_front::Frontend;
use tidegate_front::authentication::{Relayed, denied};
use tidegate_front::direct::Pipeline;
use tidegate_front::error::WireError;
use tidegate_front::seats::Seat;
use tower::ServiceExt;

use crate::gateway::{Dispatched, Gateway, selected};
use crate::messages::malformed;

impl Gateway {
    /// True if a request that names no database is for [`Self::pipeline`] or [`Self::router`].
    pub fn takes_unnamed(&self, request: &Request) -> bool {
        match route_of(request.uri().path()).reach {
            Reach::Sql(_) | Reach::Feed => self.concerns(request),
            reach => reach == Reach::Shard,
        }
    }

    /// True if a dashboard's request about a named database is for [`Self::router`]: it calls no node of this shard.
    pub fn takes_call(&self, request: &Request) -> bool {
        let called = request
            .uri()
            .path()
            .strip_prefix("/ui/api/nodes/")
            .and_then(|it| it.split('/').next());
        let is_foreign = |called| {
            let route = self.databases.route_to_node(|node| node == called);
            route.is_some_and(|it| Some(it.shard) != self.databases.shard())
        };
        self.concerns(request) && called.is_none_or(is_foreign)
    }

    /// Answers a request of the fast path, here or through the owner.
    pub async fn pipeline(
        self: Arc<Self>,
        name: Option<Name>,
        mut pipeline: Pipeline,
        seat: Arc<Seat>,
    ) -> Response {
        let name = name.as_ref();
        let dispatched = async {
            let (caller, request) = pipeline.parts()?;
            self.take_seat(name, &seat)?;
            self.dispatch_for(caller, name, request).await
        };
        match dispatched.await {
            Ok(Dispatched::Here(_pass)) => pipeline.answer_in(self.frontend(name)).await,
            Ok(Dispatched::Answered(response)) => response,
            Err(error) => denied(&error),
        }
    }

    /// To be put behind authentication. `local` gets what is this node's.
    pub fn router(self: Arc<Self>, local: Router) -> Router {
        Router::new().fallback(move |mut request: Request| async move {
            if route_of(request.uri().path()).reach == Reach::Shard {
                return self.answer_for_shard(request).await;
            }
            let name = selected(&request)?;
            if let Dispatched::Answered(response) =
                self.dispatch(name.as_ref(), &mut request).await?
            {
                return Ok(response);
            }
            // Without the pass: `default` never moves, and a dashboard's call takes its own.
            let Ok(response) = local.oneshot(request).await;
            Ok(response)
        })
    }

    async fn answer_for_shard(&self, mut request: Request) -> Result<Response, WireError> {
        if request.extensions().get::<Relayed>().is_some() {
            return Err(malformed("a path names at most one shard"));
        }
        if request
            .headers()
            .get(header::UPGRADE)
            .is_some_and(|it| it.as_bytes().eq_ignore_ascii_case(b"websocket"))
        {
            return Err(malformed(
                "a WebSocket finds its shard by itself: remove /shard/NAME from the URL",
            ));
        }
        let parts = request
            .uri()
            .path_and_query()
            .and_then(|it| it.as_str().strip_prefix("/shard/")?.split_once('/'));
        let (shard, route) = parts
            .ok_or_else(|| malformed("a route must follow the shard, as in /shard/s2/status"))?;
        let (shard, uri) = (Name::parse(shard)?, format!("/{route}"));
        self.ask_shard(&shard, uri, &mut request).await
    }

    pub(crate) fn take_seat(&self, name: Option<&Name>, seat: &Seat) -> Result<(), WireError> {
        let max = self.databases.parts().frontend.config.connections_max;
        name.map_or(Ok(()), |name| seat.take_for_http(name.as_str(), max))
    }

    /// Of a database on this shard.
    pub(crate) async fn frontend(&self, name: Option<&Name>) -> Result<Arc<Frontend>, WireError> {
        Ok(match name {
            Some(name) => self.databases.find(name).await?.frontend.clone(),
            None => self.databases.parts().frontend.clone(),
        })
    }
}
