//! Takes the requests of embedded replicas to their database's primary.
//!
//! They change nothing, so the entry node repeats them after any failure that a failover or a move explains. They may
//! last long, so they keep no pass.

use std::time::{Duration, Instant};

use axum::body::HttpBody;
use axum::extract::Request;
use axum::response::Response;
use tidegate_access::routes::{Reach, route_of};
use tidegate_databases::Name;
use tidegate_databases::shards::Location;
use tidegate_engine::ErrorCode;
use tidegate_front::authentication::principal;
use tidegate_front::closed;
use tidegate_front::error::WireError;
use tidegate_front::listener::Endless;
use tidegate_front::retry::{Repeat, Retry, Setback};
use tokio::time::sleep;

use crate::gateway::{Gateway, Located, Parcel};
use crate::messages::{Refusal, Target};
use crate::stream::FRAME_BYTES_MAX;

/// No attempt begins later than this after the first failure.
const SEARCH_MAX: Duration = Duration::from_secs(10);

/// Marks a response that has the entry node look for the primary again, with the reason.
#[derive(Clone)]
pub(crate) struct Again(pub String);

/// True for the paths that only embedded replicas ask for.
pub fn is_sync_route(path: &str) -> bool {
    route_of(path).reach == Reach::Primary
}

impl Gateway {
    /// Has `answer` run on the primary of a database; `None` stands for `default`. Check the caller's rights first.
    pub async fn at_primary<F: Future<Output = Result<Response, WireError>>>(
        &self,
        name: Option<&Name>,
        request: Request,
        answer: impl Fn(Request) -> F,
    ) -> Result<Response, WireError> {
        let parts = self.databases.parts();
        // It cannot tell which databases there are, nor whose `default` its cluster has.
        if parts.config.cluster.is_witness {
            return Err(closed());
        }
        if parts.frontend.removal().is_cancelled() {
            return Err(not_ready(
                "this node was removed from the cluster: use another",
            ));
        }
        let is_forwarded = request.extensions().get::<Located>().is_some();
        let answering = async {
            if !is_forwarded {
                return self.search(name, request, answer).await;
            }
            self.databases
                .pass(name, false)
                .await?
                .ok_or(Refusal::NotOwner)?;
            answer(request).await
        };
        let outcome = parts
            .frontend
            .stopping
            .run_until_cancelled(Box::pin(answering))
            .await;
        match outcome.unwrap_or_else(|| {
            Err(not_ready(format!(
                "{} is shutting down; try again",
                parts.node
            )))
        }) {
            Ok(mut response) => {
                if response
                    .size_hint()
                    .exact()
                    .is_none_or(|bytes| bytes > FRAME_BYTES_MAX as u64)
                {
                    response.extensions_mut().insert(Endless);
                }
                Ok(response)
            }
            Err(error) if !is_passing(&error) => Err(error),
            Err(error) if is_forwarded => {
                let mut response = Response::default();
                response.extensions_mut().insert(Again(error.message));
                Ok(response)
            }
            Err(error) => Err(not_ready(error.message)),
        }
    }

    async fn search<F: Future<Output = Result<Response, WireError>>>(
        &self,
        name: Option<&Name>,
        mut request: Request,
        answer: impl Fn(Request) -> F,
    ) -> Result<Response, WireError> {
        let caller = principal(request.extensions())?;
        let mut parcel = self.pack(caller, name, &mut request).await?;
        parcel.question.target = Target::Mirror;
        let head = request.into_parts().0;
        let mut retry = Retry::new(SEARCH_MAX, Repeat::Freely);
        loop {
            let outcome = match self.forward(name, &mut parcel).await.transpose() {
                Some(outcome) => outcome,
                None => {
                    answer(Request::from_parts(
                        head.clone(),
                        parcel.body.clone().into(),
                    ))
                    .await
                }
            };
            let error = match outcome {
                Ok(response) => return Ok(response),
                Err(error) => error,
            };
            let pause = retry.after(Setback::of(error.code), Instant::now());
            sleep(pause.ok_or(error)?).await;
        }
    }

    /// `None` if this node is the database's primary.
    async fn forward(
        &self,
        name: Option<&Name>,
        parcel: &mut Parcel,
    ) -> Result<Option<Response>, WireError> {
        let route = match self.databases.locate(name, false).await? {
            Location::At(route) => route,
            Location::Here(_) if self.databases.leads() => return Ok(None),
            Location::Here(_) => self.databases.route_to_primary()?,
        };
        let error = match self.send(&route, parcel).await {
            Ok(response) => return Ok(Some(response)),
            Err(refusal) => WireError::from(refusal),
        };
        if self.databases.shard().is_some() && is_passing(&error) {
            self.databases.distrust(&route);
            if let Some(name) = name {
                self.databases.reroute(name);
            }
        }
        Err(error)
    }
}

/// True for what a node says while the primary changes.
fn is_passing(error: &WireError) -> bool {
    Setback::of(error.code) != Setback::Final
}

fn not_ready(why: impl Into<String>) -> WireError {
    WireError::new(ErrorCode::NotReady, why)
}
