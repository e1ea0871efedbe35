//! Pipelines go to their handler without the router.
//!
//! They are nearly all that a node is asked, and the router copies its route and each layer around it for every request.
//! Only what those layers would let pass as it is goes this way: a request of a browser does not, and its sender is asked
//! at the same entry.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::http::{Method, header};
use tidegate_access::auth::Who;

use super::Frontend;
use super::authentication::{self, Authentication};
use super::hrana::{Dialect, pipeline};
use super::listener::Routes;

/// A router for this frontend, with the fast path around it.
pub fn around(router: Router, frontend: Arc<Frontend>, auth: Option<Authentication>) -> Routes {
    Routes::from(router)
        .closed_by(frontend.clone())
        .behind(move |request, place| {
            let dialect = dialect(request)?;
            let request = std::mem::take(request);
            let address = place.address();
            let who = match &auth {
                Some(auth) => auth.sender_at(&request, address),
                None => Ok(Who::ANYBODY),
            };
            let frontend = frontend.clone();
            Some(Box::pin(async move {
                Ok(match who {
                    Ok(who) => {
                        pipeline::answer_for(&frontend, (&who, address), request, dialect).await
                    }
                    Err(error) => authentication::denied(&error),
                })
            }))
        })
}

fn dialect(request: &Request) -> Option<Dialect> {
    if request.method() != Method::POST || request.headers().contains_key(header::ORIGIN) {
        return None;
    }
    match request.uri().path() {
        "/v2/pipeline" => Some(Dialect::Libsql),
        "/v3/pipeline" => Some(Dialect::Turso),
        _ => None,
    }
}
