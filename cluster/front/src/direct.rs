//! Pipelines go to their handler without the router.
//!
//! They are nearly all that a node is asked, and the router copies its route and each layer around it for every request.
//! Only what those layers would let pass as it is goes this way: a request of a browser does not, and its sender is asked
//! at the same entry.

use std::net::IpAddr;
use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::{Method, header};
use axum::response::Response;
use tidegate_access::auth::{Principal, Scope, Who};
use tidegate_access::routes::{Hrana, Reach, route_of};

use super::Frontend;
use super::authentication::{self, Authentication, Relayed};
use super::error::WireError;
use super::hrana::{Dialect, pipeline};
use super::listener::{Place, Routes};
use super::reply::error_reply;

/// A router for this frontend, with the fast path around it.
pub fn around(router: Router, frontend: Arc<Frontend>, auth: Option<Authentication>) -> Routes {
    Routes::from(router)
        .closed_by(frontend.clone())
        .behind(move |request, place| {
            let pipeline = Pipeline::take(request, place, auth)?;
            let frontend = std::future::ready(Ok(frontend.clone()));
            Some(Box::pin(
                async move { Ok(pipeline.answer_in(frontend).await) },
            ))
        })
}

/// A request on the fast path.
pub struct Pipeline {
    request: Request,
    dialect: Dialect,
    who: Result<Who, WireError>,
    address: Option<IpAddr>,
}

impl Pipeline {
    /// Takes the request if it may go this way.
    pub fn take(
        request: &mut Request,
        place: &Place,
        auth: Option<Authentication>,
    ) -> Option<Self> {
        let (dialect, address) = (dialect(request)?, place.address());
        if auth.is_some_and(|it| it.unprepared(request).is_some()) {
            return None;
        }
        let who = match auth {
            Some(auth) => auth.sender_at(request, address),
            None => Ok(request
                .extensions()
                .get()
                .map_or(Who::ANYBODY, |Relayed(who)| who.clone())),
        };
        Some(Self {
            request: std::mem::take(request),
            dialect,
            who,
            address,
        })
    }

    /// The sender, with its role in the selected database, and the request.
    pub fn parts(&mut self) -> Result<(Principal, &mut Request), WireError> {
        let who = self.who.as_ref().map_err(Clone::clone)?;
        Ok((
            Principal::new(who, Scope::ALL, self.address),
            &mut self.request,
        ))
    }

    /// The database is looked for only if the sender may use it.
    pub async fn answer_in(
        self,
        database: impl Future<Output = Result<Arc<Frontend>, WireError>>,
    ) -> Response {
        let who = match &self.who {
            Ok(who) => who,
            Err(error) => return authentication::denied(error),
        };
        match database.await {
            Ok(frontend) => {
                pipeline::answer_for(&frontend, (who, self.address), self.request, self.dialect)
                    .await
            }
            Err(error) => error_reply(&error),
        }
    }
}

fn dialect(request: &Request) -> Option<Dialect> {
    if request.method() != Method::POST || request.headers().contains_key(header::ORIGIN) {
        return None;
    }
    match route_of(request.uri().path()).reach {
        Reach::Sql(Hrana::PipelineV2) => Some(Dialect::Libsql),
        Reach::Sql(Hrana::PipelineV3) => Some(Dialect::Turso),
        _ => None,
    }
}
