//! Decides which threads answer a request to the peer listener or the health listener (ADR 450).

use std::net::SocketAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use tidegate_front::listener;
use tidegate_node::deadlines;
use tidegate_node::error::Error;
use tidegate_replica::source::connections::{Place, Placement};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio_util::task::AbortOnDropHandle;

/// Binds a listener whose connections the probe thread accepts.
pub(super) fn bind(address: SocketAddr) -> Result<TcpListener, Error> {
    on_probe_thread(|| listener::bind(address)).map_err(|error| Error::Listen(address, error))
}

/// Gives the probe thread the tasks and sockets that `start` creates.
pub(super) fn on_probe_thread<T>(start: impl FnOnce() -> T) -> T {
    let probes = deadlines::probes();
    let _entered = probes.enter();
    start()
}

/// Places the calls of peers.
pub(super) fn peer_calls(workers: Handle) -> Place {
    Arc::new(move |path: &str| match path {
        "/tidegate.peer.v1.Control/Consensus"
        | "/tidegate.peer.v1.Control/Lease"
        | "/tidegate.peer.v1.Control/Ask" => Placement::on(deadlines::control()),
        // Workers that hang cannot update the health service, so it must not answer for them.
        "/grpc.health.v1.Health/Check" if deadlines::check_workers().is_ok() => {
            Placement::on(deadlines::probes())
        }
        _ => Placement::on(workers.clone()),
    })
}

/// Places a request to the health listener.
pub(super) async fn health_request(
    State(workers): State<Handle>,
    request: Request,
    next: Next,
) -> Response {
    let route = request.uri().path().split('/').nth(1).map(str::to_owned);
    let answering = match route.as_deref() {
        Some("livez") => return next.run(request).await,
        // These checks take locks of the named databases, for which the probe thread must not wait.
        Some("readyz" | "startupz" | "primary" | "replica") => {
            tokio::task::spawn_blocking(move || Handle::current().block_on(next.run(request)))
        }
        _ => workers.spawn(next.run(request)),
    };
    let answer = AbortOnDropHandle::new(answering).await;
    answer.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}
