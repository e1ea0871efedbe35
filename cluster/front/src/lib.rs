//! The client listener: HTTP, Hrana, and the session that all client protocols share.
//!
//! | module | contents |
//! |---|---|
//! | [`listener`], [`local`], `shares` | accepting connections over TCP, TLS and the Unix socket; connection limits |
//! | [`guards`], [`authentication`] | a node's TLS and token settings; checks a request's token before it reaches its route |
//! | `routes` | mounts handlers at the paths of the table of routes |
//! | [`hrana`], [`direct`] | libSQL's protocol over HTTP and WebSocket, with a fast path for pipelines |
//! | [`session`] | runs a client's statements locally, or forwards them to the primary |
//! | [`freshness`] | how a request says how fresh its reads must be |
//! | [`body`], [`results`], [`retained`] | memory limits for requests and results |
//! | `retry` | when a request that has not reached a primary is sent again |
//! | `services` | what runs beside the open engine of any database |
//! | [`error`] | error codes and their HTTP statuses |
//!
//! This file has the listener's state, its routes, and the rules for browsers. A browser sends a page's requests to
//! any address, loopback included, so a node without tokens would be open to every page its user visits. Requests
//! with an `Origin` header are therefore served only for origins in `http.origins`; by default those on loopback.
//! `rebinding` covers the requests of a page that have no such header.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod authentication;
pub mod body;
pub mod direct;
mod eager;
pub mod error;
mod excess;
pub mod freshness;
pub mod guards;
mod heads;
pub mod hrana;
pub mod kill;
pub mod listener;
pub mod local;
mod position;
mod rebinding;
mod reply;
pub mod results;
pub mod retained;
pub mod retry;
pub mod routes;
pub mod seats;
mod services;
pub mod session;
mod shares;
mod unread;

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Response, StatusCode, header};
use axum::middleware::{self, Next};
use axum::routing::{any, get, post};
use axum::{Extension, Router};
use tidegate_access::auth::Who;
use tidegate_engine::ErrorCode;
use tidegate_engine::activity::Protocol;
use tidegate_engine::session::SessionState;
use tidegate_engine::threads::idempotency;
use tidegate_engine::{Engine, Seq};
use tidegate_node::blocking::blocking;
use tidegate_node::config::HttpConfig;
use tidegate_node::history;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::StatusReceiver;
use tokio_util::sync::CancellationToken;

use crate::session::{Claim, Forwarder, Session};
use authentication::{Anybody, Authentication};
use body::BodyBudget;
use error::WireError;
use hrana::stream::{Reply, Stream};
use hrana::streams::{Found, Streams};
use position::Position;
pub use reply::{error_reply, json_reply};
use routes::Mount;

/// Name of the header with a position.
pub const POSITION_HEADER: &str = "tidegate-position";

/// A name that is given as text is parsed at each use, and every request looks for these.
static POSITION: HeaderName = HeaderName::from_static(POSITION_HEADER);
static KEY: HeaderName = HeaderName::from_static(KEY_HEADER);

/// Name of the header that says that this node has not applied what the answer stands for.
pub const APPLIED_HEADER: &str = "tidegate-applied";

/// Name of the header with the key of a write that may be sent again.
pub const KEY_HEADER: &str = "tidegate-idempotency-key";

/// Name of the header that says that such a write had taken effect before.
pub const REPLAY_HEADER: &str = "tidegate-idempotent-replay";

/// Name of the header with the node that should answer a command, or that has answered it.
pub const NODE_HEADER: &str = "tidegate-node";

/// Marks a request of the cluster's own dashboard, with its origin. It is served whatever `http.origins` says.
#[derive(Debug, Clone)]
pub struct OwnPage(pub String);

/// The state that the client listeners share.
pub struct Frontend {
    /// The engine of this node.
    pub engine: EngineSlot,
    /// On a replica, the way to the primary.
    pub forwarder: Option<Arc<Forwarder>>,
    /// Streams between two requests.
    pub streams: Streams,
    /// Who this node is.
    pub status: StatusReceiver,
    /// Limits.
    pub config: HttpConfig,
    /// Memory for request bodies.
    pub bodies: BodyBudget,
    /// About the largest reply.
    pub reply_bytes_max: usize,
    /// A statement that takes this long is logged.
    pub slow_statement: Duration,
    /// Fires when shutdown begins.
    pub stopping: CancellationToken,
}

impl Frontend {
    /// A new stream with the rights of this client.
    pub fn open_stream(&self, who: &Who) -> Result<Stream, WireError> {
        let session = self.open_session(who)?;
        Ok(stream_in(session, who))
    }

    /// Returns a new prefix for a temporary table of a MySQL connection.
    pub fn claim_temporary(&self) -> Result<Claim, WireError> {
        Claim::new(self.forwarder.as_deref(), Protocol::Mysql)
    }

    /// A new session with the rights of this client.
    pub fn open_session(&self, who: &Who) -> Result<Session, WireError> {
        let engine = self.engine.get().ok_or_else(closed)?;
        Ok(self.session_in(&engine, who))
    }

    fn session_in(&self, engine: &Arc<Engine>, who: &Who) -> Session {
        let mut session = Session::new(engine.session(), self.forwarder.clone());
        session.set_rights(who.role.rights());
        session
    }

    /// The open engine, waited for while this node changes its role.
    async fn engine_soon(&self) -> Result<Arc<Engine>, WireError> {
        let engine = match (self.engine.get(), &self.forwarder) {
            (None, Some(way)) => Box::pin(way.engine_soon(Instant::now())).await,
            (engine, _) => engine,
        };
        engine.ok_or_else(closed)
    }

    /// A new stream in that engine.
    async fn stream_soon(&self, who: &Who) -> Result<Stream, WireError> {
        let session = self.session_in(&self.engine_soon().await?, who);
        Ok(stream_in(session, who))
    }

    /// The same for a WebSocket, which cannot wait here: the stream's first request does.
    fn stream_now(&self, who: &Who) -> Result<Stream, WireError> {
        self.open_stream(who).or_else(|closed| {
            let way = self.forwarder.clone().filter(|way| way.is_patient());
            let mut session = Session::waiting(way.ok_or(closed)?);
            session.set_rights(who.role.rights());
            Ok(stream_in(session, who))
        })
    }

    /// The stream of a request, once this node holds the position that it asks for.
    async fn stream_for(
        &self,
        headers: &HeaderMap,
        baton: Option<&str>,
        who: &Who,
        address: Option<IpAddr>,
    ) -> Result<Stream, WireError> {
        let level = freshness::asked_by(headers)?;
        self.wait_position(headers).await?;
        let mut stream = self.stream_of(baton, who).await?;
        stream.set_freshness(level);
        stream.set_inspecting(headers.contains_key(&freshness::INSPECT));
        stream.list(who, address, self.slow_statement);
        if headers.contains_key(&POSITION) {
            // The next primary may never have had it.
            stream.pin();
        }
        Ok(stream)
    }

    /// The stream that a baton names, or a new one.
    async fn stream_of(&self, baton: Option<&str>, who: &Who) -> Result<Stream, WireError> {
        let Some(baton) = baton else {
            return self.stream_soon(who).await;
        };
        let found = self
            .streams
            .take_for(who.name.as_deref(), baton, self.epoch())?;
        if let Found::Stream(mut stream) = found {
            // The role may be another one than at the last request.
            stream.set_rights(who.role.rights());
            stream.take_hold().await;
            return Ok(*stream);
        }
        let mut stream = self.stream_soon(who).await?;
        if self.streams.is_foreign(baton) {
            Box::pin(stream.arrive()).await;
        }
        match found {
            Found::State(state) => stream.restore(state),
            Found::Values(Some(values)) => stream.restore(SessionState {
                values,
                ..stream.state()
            }),
            Found::Values(None) => stream.forget_values(),
            Found::Stream(_) => {}
        }
        stream.take_settings_of(baton);
        Ok(stream)
    }

    /// See [`Forwarder::removal`].
    pub fn removal(&self) -> CancellationToken {
        let forwarder = self.forwarder.as_ref();
        forwarder.map_or_else(CancellationToken::new, |way| way.removal())
    }

    /// What new sessions begin with.
    pub fn transactions(&self) -> session::DefaultTransactions {
        let forwarder = self.forwarder.as_ref();
        forwarder.map_or_default(|way| way.transactions.clone())
    }

    /// The epoch that batons are bound to.
    pub fn epoch(&self) -> u64 {
        self.status.borrow().epoch
    }

    /// Where this node's copy ends. Without one, a position that every history has.
    fn head(&self) -> Position {
        match self.engine.get() {
            Some(engine) => Position::head_of(&engine),
            None => Position {
                epoch: self.epoch(),
                seq: Seq::default(),
            },
        }
    }

    fn header_of(&self, Position { epoch, seq }: Position) -> HeaderValue {
        let status = self.status.borrow();
        // Every response has it, and `format!` took a hundredth of a point read.
        let (mut of_epoch, mut of_seq) = (itoa::Buffer::new(), itoa::Buffer::new());
        let (epoch, seq) = (of_epoch.format(epoch), of_seq.format(seq.get()));
        let text = [status.cluster_id.as_str(), epoch, seq].join(":");
        HeaderValue::try_from(text).expect("hexadecimal digits and numbers are visible ASCII")
    }

    /// Tells a client where the answer stands.
    fn put_position(&self, response: &mut Response<Body>, reply: &Reply) {
        let headers = response.headers_mut();
        let position = reply.made_at.unwrap_or_else(|| self.head());
        headers.insert(&POSITION, self.header_of(position));
        if !reply.applied {
            headers.insert(APPLIED_HEADER, HeaderValue::from_static("false"));
        }
        if reply.replayed {
            headers.insert(REPLAY_HEADER, HeaderValue::from_static("true"));
        }
    }

    /// Waits until this node holds the position that the request asks for, if it does.
    pub async fn wait_position(&self, headers: &HeaderMap) -> Result<(), WireError> {
        let Some(value) = headers.get(&POSITION) else {
            return Ok(());
        };
        let (epoch, asked) = self.parse_position(value)?;
        let position = Position { epoch, seq: asked };
        let reached = position.reached_by(&*self.engine_soon().await?);
        let waited = tokio::time::timeout(self.config.wait_position, reached).await;
        match waited {
            Ok(true) if epoch < self.head().epoch => self.check_outlived(epoch, asked).await,
            Ok(true) => Ok(()),
            Ok(false) => Err(closed()),
            Err(_) => Err(WireError::new(
                ErrorCode::Stale,
                format!(
                    "this node did not reach position {asked} within {:?}; nothing was run",
                    self.config.wait_position
                ),
            )),
        }
    }

    /// A later primary gave the positions that an earlier one had not passed on anew.
    async fn check_outlived(&self, epoch: u64, asked: Seq) -> Result<(), WireError> {
        let engine = self.engine.get().ok_or_else(closed)?;
        let end = blocking(move || history::end_of(&engine, epoch)).await?;
        match end {
            Some(end) if asked > end => Err(WireError {
                retryable: false,
                ..WireError::new(
                    ErrorCode::Stale,
                    format!(
                        "position {asked} is of epoch {epoch}, which ends at {end} in this node's history: that \
                         commit may have been lost in a failover. Nothing was run; check the data, and retry \
                         without that position"
                    ),
                )
            }),
            _ => Ok(()),
        }
    }

    /// Epoch and place in the log.
    fn parse_position(&self, value: &HeaderValue) -> Result<(u64, Seq), WireError> {
        let own = self.head().epoch;
        let status = self.status.borrow();
        let malformed = || {
            WireError::new(
                ErrorCode::Malformed,
                format!(
                    "{POSITION_HEADER} must be <cluster>:<epoch>:<seq>, as returned in a response"
                ),
            )
        };
        let text = value.to_str().map_err(|_| malformed())?;
        let mut parts = text.split(':');
        let (Some(cluster), Some(epoch), Some(seq), None) =
            (parts.next(), parts.next(), parts.next(), parts.next())
        else {
            return Err(malformed());
        };
        let epoch: u64 = epoch.parse().map_err(|_| malformed())?;
        let seq: u64 = seq.parse().map_err(|_| malformed())?;
        if cluster != status.cluster_id || epoch > status.epoch.max(own) {
            return Err(WireError::new(
                ErrorCode::Stale,
                format!(
                    "the position {text} is not on the history of this node, which is cluster {} \
                     in epoch {}",
                    status.cluster_id, status.epoch
                ),
            ));
        }
        Ok((epoch, Seq::new(seq)))
    }
}

/// The key of the request's only statement, if it has one. `is_single` tells whether the request
/// holds just one: an answer to several could not be repeated as it was.
pub fn key_of(headers: &HeaderMap, is_single: bool) -> Result<Option<String>, WireError> {
    let Some(value) = headers.get(&KEY) else {
        return Ok(None);
    };
    if !is_single {
        return Err(WireError::new(
            ErrorCode::Refused,
            format!(
                "{KEY_HEADER} covers a request with one `execute` and nothing else that runs SQL; \
                 nothing was run"
            ),
        ));
    }
    let key = value.to_str().unwrap_or_default();
    idempotency::check_key(key)?;
    Ok(Some(key.to_owned()))
}

fn stream_in(session: Session, who: &Who) -> Stream {
    let mut stream = Stream::new(session).owned_by(who.name.clone());
    stream.set_rights(who.role.rights());
    stream
}

/// The engine is closed: at the end of the process, or while a snapshot takes its place.
pub fn closed() -> WireError {
    WireError::new(
        ErrorCode::NotReady,
        "this node has no database open at the moment, or is a witness; try again, or use another node",
    )
}

/// Returns the routes of the client listener: those of clients, and `others`. What browsers may not do holds for all
/// of them.
pub fn router(frontend: Arc<Frontend>, auth: Option<Authentication>, others: Router) -> Router {
    let clients = Router::new()
        .mount("/", get(hrana::websocket::or_greeting))
        .mount("/version", get(version))
        .mount("/health", get(|| async { "ok\n" }))
        .mount("/v1", get(|| async { "" }))
        .mount("/v1/execute", post(hrana::v1::execute))
        .mount("/v1/batch", post(hrana::v1::batch))
        .mount("/v2", get(|| async { "" }))
        .mount("/v2/pipeline", post(hrana::pipeline::v2))
        .mount("/v3", get(|| async { "" }))
        .mount("/v3/pipeline", post(hrana::pipeline::v3))
        .mount("/v3/cursor", post(hrana::cursor::v3))
        .mount("/wal_log.ReplicationLog/{call}", any(no_grpc_log))
        .mount("/proxy.Proxy/{call}", any(no_grpc_log))
        .fallback(any(not_found))
        .with_state(frontend.clone());
    guarded(frontend, auth, clients.merge(others))
}

/// Puts routes behind authentication and the rules for browsers.
pub fn guarded(frontend: Arc<Frontend>, auth: Option<Authentication>, routes: Router) -> Router {
    let known = (frontend.config.origins.iter()).chain(&frontend.config.base_url);
    let known: Arc<[String]> = known.cloned().collect();
    let names = middleware::from_fn_with_state(known, rebinding::refuse);
    let rules = middleware::from_fn_with_state(frontend, browser_rules);
    let all = routes.layer(names);
    let guarded = match auth {
        None => all.layer(Extension(Anybody)),
        Some(auth) => all.layer(middleware::from_fn_with_state(
            Arc::new(auth),
            authentication::ask,
        )),
    };
    guarded.layer(rules)
}

async fn version() -> String {
    format!("tidegate {}\n", env!("CARGO_PKG_VERSION"))
}

async fn not_found(request: Request) -> Response<Body> {
    let message = format!(
        "no {} {} here; this port serves Hrana at /v2/pipeline, /v3/pipeline and /v3/cursor",
        request.method(),
        request.uri().path()
    );
    let mut response = json_reply(404, WireError::new(ErrorCode::Malformed, message).body());
    *response.status_mut() = StatusCode::NOT_FOUND;
    response
}

/// Clients with `syncUrl` fall back to this protocol whenever `GET /info` fails, and do not show why it did. They try
/// again for long unless they are told.
async fn no_grpc_log(headers: HeaderMap) -> Response<Body> {
    let asked = headers.get(header::CONTENT_TYPE).cloned();
    let mut response = Response::new(Body::empty());
    let headers = response.headers_mut();
    let grpc = HeaderValue::from_static("application/grpc");
    headers.insert(header::CONTENT_TYPE, asked.unwrap_or(grpc));
    headers.insert("grpc-status", HeaderValue::from_static("12"));
    let message = "Tidegate serves embedded replicas over HTTP only; a client comes here when GET /info has failed, so ask \
                   that route for the reason. If sync is off, set sync.enabled (TIDEGATE_SYNC_ENABLED=true) or run \
                   'tidegate db set NAME --sync'. Otherwise check the token and the URL, or open the client again after a failover";
    headers.insert("grpc-message", HeaderValue::from_static(message));
    response
}

async fn browser_rules(
    State(frontend): State<Arc<Frontend>>,
    request: Request,
    next: Next,
) -> Response<Body> {
    let Some(origin) = request.headers().get(header::ORIGIN).cloned() else {
        return next.run(request).await;
    };
    let is_own = request.extensions().get::<OwnPage>().is_some();
    if !is_own && !is_allowed(&frontend.config.origins, &origin) {
        let message = format!(
            "the origin {origin:?} may not use this node; allow it with http.origins (--origin)"
        );
        let mut response = error_reply(&WireError::new(ErrorCode::Refused, message));
        *response.status_mut() = StatusCode::FORBIDDEN;
        return response;
    }
    let asked = request
        .headers()
        .get(header::ACCESS_CONTROL_REQUEST_HEADERS)
        .cloned();
    let mut response = if request.method() == Method::OPTIONS {
        preflight(asked)
    } else {
        next.run(request).await
    };
    let headers = response.headers_mut();
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::VARY, HeaderValue::from_static("origin"));
    headers.insert(
        header::ACCESS_CONTROL_EXPOSE_HEADERS,
        HeaderValue::from_static(
            "tidegate-position, tidegate-applied, tidegate-idempotent-replay, retry-after",
        ),
    );
    response
}

fn preflight(asked: Option<HeaderValue>) -> Response<Body> {
    /// How long a browser may remember the answer.
    const REMEMBER: Duration = Duration::from_secs(7_200);
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();
    headers.insert(
        header::ACCESS_CONTROL_ALLOW_METHODS,
        HeaderValue::from_static("GET, POST, OPTIONS"),
    );
    let asked = asked.unwrap_or_else(|| {
        HeaderValue::from_static(
            "content-type, authorization, tidegate-position, tidegate-idempotency-key",
        )
    });
    headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, asked);
    headers.insert(
        header::ACCESS_CONTROL_MAX_AGE,
        HeaderValue::from(REMEMBER.as_secs()),
    );
    response
}

fn is_allowed(origins: &[String], origin: &HeaderValue) -> bool {
    let Ok(origin) = origin.to_str() else {
        return false;
    };
    origins.iter().any(|allowed| match allowed.as_str() {
        "*" => true,
        "loopback" => is_loopback(origin),
        exact => exact == origin,
    })
}

/// `http://localhost:3000`, `https://127.0.0.1`, `http://[::1]:80`.
fn is_loopback(origin: &str) -> bool {
    let Some((_, authority)) = origin.split_once("://") else {
        return false;
    };
    let host = match authority.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => authority.split(':').next().unwrap_or_default(),
    };
    matches!(host, "localhost" | "127.0.0.1" | "::1")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_of_loopback_are_served_by_default() {
        let allowed = |origin: &'static str, origins: &[&str]| {
            let origins: Vec<String> = origins.iter().map(|o| (*o).to_owned()).collect();
            is_allowed(&origins, &HeaderValue::from_static(origin))
        };
        assert!(allowed("http://localhost:3000", &["loopback"]));
        assert!(allowed("http://[::1]:3000", &["loopback"]));
        assert!(!allowed("http://localhost.evil.example", &["loopback"]));
        assert!(!allowed("https://evil.example", &["loopback"]));
        assert!(!allowed("null", &["loopback"]));
        assert!(allowed("https://app.example", &["https://app.example"]));
        assert!(allowed("https://any.example", &["*"]));
    }
}
