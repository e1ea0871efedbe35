//! Accepting connections and serving HTTP/1 on them.
//!
//! Every socket sets TCP_NODELAY, and a reply leaves in one write: a reply in two writes
//! waits for the delayed acknowledgement of the first, 40 ms for each query.

use std::convert::Infallible;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use socket2::{SockRef, TcpKeepalive};
use tidegate_access::log_throttle::LogThrottle;
use tidegate_access::sockets::{accept, speaks_tls};
use tidegate_access::tls::{ClientTls, Entered};
use tidegate_engine::ErrorCode;
use tidegate_node::capacity::{self, Descriptor};
use tidegate_node::tasks::Tasks;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::eager::eagerly;
use super::error::WireError;
use super::excess::Excess;
use super::heads::Head;
use super::reply::{Continued, error_reply};
use super::results::Watched;
use super::seats::Seat;
use super::shares::Share;
use super::unread::Unread;
use crate::Frontend;
use crate::guards::Guards;

pub use tidegate_access::sockets::bind;

/// Largest head of a request, and most header fields.
const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADER_FIELDS_MAX: usize = 100;
/// At shutdown a connection that has not carried a request yet has this long to send one. Pools
/// and balancers open such connections in advance, and would else hold up every stop.
const FIRST_REQUEST_MAX: Duration = Duration::from_millis(250);
/// At shutdown a client has this long to read the rest of an [`Endless`] response.
const ENDLESS_MAX: Duration = Duration::from_secs(2);
/// Connections beyond a limit that are told so at once, and for how long each may listen. Others
/// are closed without a word: they must cost less than those that are served.
const TOLD_AT_ONCE: usize = 64;
const TOLD_MAX: Duration = Duration::from_secs(5);
/// A connection on which nothing was heard for so long is probed, and closed when nobody answers.
const PROBED_AFTER: Duration = Duration::from_secs(60);

/// Connections that began with TLS where there is no certificate.
static SPOKE_TLS_IN_VAIN: AtomicU64 = AtomicU64::new(0);

/// How many clients spoke TLS to a port of this process that has no certificate.
pub fn spoke_tls_in_vain() -> u64 {
    SPOKE_TLS_IN_VAIN.load(Ordering::Relaxed)
}

/// Marks a response that a stop ends at any point. A client that is not reading it does not hold up the stop.
#[derive(Debug, Clone, Copy)]
pub struct Endless;

/// Limits of one listener.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// Connections served at once; more wait in the kernel's queue.
    pub connections_max: usize,
    /// Time from one request to the head of the next.
    pub keep_alive: Duration,
}

/// What answers the requests of a listener.
#[derive(Clone)]
pub struct Routes {
    router: Router,
    first: Option<Arc<First>>,
    frontend: Option<Arc<Frontend>>,
}

type First = dyn Fn(&mut Request, &Place) -> Option<Answer> + Send + Sync;
/// A response on its way.
pub type Answer = Pin<Box<dyn Future<Output = Result<Response, Infallible>> + Send>>;

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        Self {
            router,
            first: None,
            frontend: None,
        }
    }
}

impl Routes {
    /// The router gets only those requests that `first` leaves.
    pub fn behind(
        self,
        first: impl Fn(&mut Request, &Place) -> Option<Answer> + Send + Sync + 'static,
    ) -> Self {
        let first: Option<Arc<First>> = Some(Arc::new(first));
        Self { first, ..self }
    }

    /// `earlier` sees each request before all else, and may change those that it leaves.
    pub fn preceded_by(
        self,
        earlier: impl Fn(&mut Request, &Place) -> Option<Answer> + Send + Sync + 'static,
    ) -> Self {
        let later = self.first.clone();
        self.behind(move |request, place| {
            earlier(request, place).or_else(|| later.as_ref()?(request, place))
        })
    }

    /// Connections also end as at a shutdown when this node is removed from its cluster.
    pub(crate) fn closed_by(self, frontend: Arc<Frontend>) -> Self {
        Self {
            frontend: Some(frontend),
            ..self
        }
    }

    /// Answers one request.
    pub fn answer(&self, mut request: Request, place: &Place) -> Answer {
        let taken = self
            .first
            .as_ref()
            .and_then(|first| first(&mut request, place));
        taken.unwrap_or_else(|| {
            request.extensions_mut().insert(place.clone());
            Box::pin(TowerToHyperService::new(self.router.clone()).call(request))
        })
    }
}

/// Connections that may be open at once.
pub struct Places {
    permits: Arc<Semaphore>,
    tasks: Tasks,
}

/// A connection's place among those that may be open. A caller that upgrades a connection takes it from the
/// request's extensions: HTTP ends with the upgrade, and the connection does not.
#[derive(Clone)]
pub struct Place {
    permit: Arc<OwnedSemaphorePermit>,
    tasks: Tasks,
    address: Option<IpAddr>,
    share: Option<Arc<Share>>,
    descriptor: Option<Arc<Descriptor>>,
    seat: Arc<Seat>,
}

/// An upgraded connection: it has its place, and an ordered stop waits for its end.
pub struct Upgraded {
    _permit: Arc<OwnedSemaphorePermit>,
    _share: Option<Arc<Share>>,
    _descriptor: Option<Arc<Descriptor>>,
    _seat: Arc<Seat>,
    _task: TaskTrackerToken,
}

impl Places {
    /// So many.
    pub fn new(max: usize, tasks: Tasks) -> Self {
        Self {
            permits: Arc::new(Semaphore::new(max)),
            tasks,
        }
    }

    /// Waits for one.
    pub async fn take(&self) -> Place {
        let permit = self.permits.clone().acquire_owned().await;
        self.place(permit.expect("nobody closes the semaphore"))
    }

    /// One that is free now, for a client at this address.
    pub fn try_take_for(&self, address: Option<IpAddr>) -> Option<Place> {
        let permit = self.permits.clone().try_acquire_owned();
        permit.ok().map(|permit| Place {
            address,
            ..self.place(permit)
        })
    }

    fn place(&self, permit: OwnedSemaphorePermit) -> Place {
        Place {
            permit: Arc::new(permit),
            tasks: self.tasks.clone(),
            address: None,
            share: None,
            descriptor: None,
            seat: Arc::default(),
        }
    }
}

impl Place {
    /// Counts a client's connection against its address and against the descriptors of the process.
    fn charge(&mut self, guards: Guards, address: IpAddr) -> Result<(), Excess> {
        if let Some(shares) = guards.shares {
            self.share = Some(Arc::new(shares.take(address).ok_or(Excess::Address)?));
        }
        self.descriptor = Some(Arc::new(Descriptor::take().ok_or(Excess::Descriptors)?));
        Ok(())
    }

    /// Kept until the connection is closed.
    pub fn upgrade(self) -> Upgraded {
        Upgraded {
            _task: self.tasks.token(),
            _permit: self.permit,
            _share: self.share,
            _descriptor: self.descriptor,
            _seat: self.seat,
        }
    }

    /// Its part in the connections of a named database.
    pub fn seat(&self) -> Arc<Seat> {
        self.seat.clone()
    }

    /// Where the client is, unless it is on this machine.
    pub fn address(&self) -> Option<IpAddr> {
        self.address
    }
}

/// Serves until shutdown begins; open connections then finish their request. They use the reserved descriptors.
pub async fn serve(
    listener: TcpListener,
    router: Router,
    limits: Limits,
    tasks: Tasks,
) -> std::io::Result<()> {
    accept_all(listener, None, router.into(), limits, tasks).await
}

/// The same, with those clients that speak TLS as well when there is a certificate, and no more from one address than
/// it may have.
pub async fn serve_with(
    listener: TcpListener,
    guards: Guards,
    routes: Routes,
    limits: Limits,
    tasks: Tasks,
) -> std::io::Result<()> {
    accept_all(listener, Some(guards), routes, limits, tasks).await
}

/// Only a listener for clients has `guards`.
async fn accept_all(
    listener: TcpListener,
    guards: Option<Guards>,
    routes: Routes,
    limits: Limits,
    tasks: Tasks,
) -> std::io::Result<()> {
    let places = Places::new(limits.connections_max, tasks.clone());
    let told = Places::new(capacity::refusals_max(TOLD_AT_ONCE), tasks.clone());
    let serving = Serving {
        tls: guards.and_then(|it| it.door),
        routes,
        limits,
        throttle: Arc::default(),
    };
    let stopping = tasks.stopping();
    loop {
        let accepted = async { (places.take().await, accept(|| listener.accept()).await) };
        let (mut place, (socket, address)) = tokio::select! {
            accepted = accepted => accepted,
            () = stopping.cancelled() => return Ok(()),
        };
        prepare(&socket);
        place.address = Some(address.ip());
        if let Some(Err(excess)) = guards.map(|it| place.charge(it, address.ip())) {
            serving.tell(place.address, excess.for_log());
            if let Some(free) = told.try_take_for(place.address) {
                tasks.spawn_short(serving.clone().turn_away(socket, free, excess));
            }
            continue;
        }
        tasks.spawn_short(serving.clone().attend(socket, place));
    }
}

/// What the connections of a listener are served with.
#[derive(Clone)]
struct Serving {
    tls: Option<&'static ClientTls>,
    routes: Routes,
    limits: Limits,
    throttle: Arc<LogThrottle>,
}

impl Serving {
    /// One connection, from its first byte to its end.
    async fn attend(self, socket: TcpStream, place: Place) {
        let (limits, address) = (self.limits, place.address);
        let stopping = place.tasks.stopping();
        let stopped = async {
            stopping.cancelled().await;
            tokio::time::sleep(FIRST_REQUEST_MAX).await;
        };
        let entering = enter(self.tls, socket, &self.throttle, address);
        let entered = tokio::select! {
            entered = tokio::time::timeout(limits.keep_alive, entering) => entered,
            () = stopped => return,
        };
        match entered {
            Ok(Ok(Entered::Plain(socket))) => converse(socket, self.routes, limits, place).await,
            Ok(Ok(Entered::Secured(stream))) => converse(stream, self.routes, limits, place).await,
            Ok(Ok(Entered::NeedsTls(socket))) => converse(socket, needs_tls(), limits, place).await,
            Ok(Err(why)) => self.tell(address, &why),
            // Balancers look whether another program listens, and hang up.
            Ok(Ok(Entered::Gone)) | Err(_) => {}
        }
    }

    /// Says why, to a client that asks for something soon.
    async fn turn_away(self, socket: TcpStream, place: Place, excess: Excess) {
        let telling = Self {
            routes: excess.router().into(),
            ..self
        };
        let told = telling.attend(socket, place);
        tokio::time::timeout(TOLD_MAX, told).await.ok();
    }

    fn tell(&self, address: Option<IpAddr>, why: &str) {
        if self.throttle.is(address, why) {
            let address = address.map(tracing::field::display);
            tracing::warn!(address, "a client connection was refused: it {why}");
        }
    }
}

/// Without a certificate only the first byte is looked at: a client that speaks TLS here is answered in plain HTTP, as
/// its library expects of such a port, and the log says what it did.
async fn enter(
    tls: Option<&'static ClientTls>,
    socket: TcpStream,
    throttle: &LogThrottle,
    address: Option<IpAddr>,
) -> Result<Entered, String> {
    if let Some(tls) = tls {
        return tls.enter(socket).await;
    }
    let Ok(speaks_tls) = speaks_tls(&socket).await else {
        return Ok(Entered::Gone);
    };
    if speaks_tls {
        SPOKE_TLS_IN_VAIN.fetch_add(1, Ordering::Relaxed);
    }
    if speaks_tls && throttle.is(address, "TLS") {
        let address = address.map(tracing::field::display);
        tracing::warn!(
            address,
            "a client tried TLS, but this port has no certificate. `libsql://` and `https://` mean TLS: use \
             `http://`, or with libSQL's clients `?tls=0`"
        );
    }
    Ok(Entered::Plain(socket))
}

/// A client that speaks plain HTTP where TLS is required hears that in plain HTTP.
fn needs_tls() -> Routes {
    let told = || async {
        let message =
            "this port requires TLS: use https://, or libsql:// without tls=0. Nothing was run";
        error_reply(&WireError::new(ErrorCode::Malformed, message))
    };
    Router::new().fallback(told).into()
}

fn prepare(socket: &TcpStream) {
    if let Err(error) = socket.set_nodelay(true) {
        tracing::debug!(%error, "TCP_NODELAY");
    }
    // A WebSocket may be silent for days, and its client gone without a word.
    let keep_alive = TcpKeepalive::new().with_time(PROBED_AFTER);
    if let Err(error) = SockRef::from(socket).set_tcp_keepalive(&keep_alive) {
        tracing::debug!(%error, "SO_KEEPALIVE");
    }
}

/// Serves one connection to its end.
pub async fn converse<S>(socket: S, routes: Routes, limits: Limits, place: Place)
where
    S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
{
    // One of its own: it is asked under a lock whenever the connection wakes.
    let stopping = place.tasks.stopping().child_token();
    let removal = routes.frontend.as_ref().map(|frontend| frontend.removal());
    let removal = removal.unwrap_or_default();
    let was_used = Arc::new(AtomicBool::new(false));
    let used = was_used.clone();
    let is_endless = Arc::new(AtomicBool::new(false));
    let endless = is_endless.clone();
    let head = Arc::new(Head::default());
    let socket = Watched::new(socket, Some(head.clone()));
    let service = service_fn(move |request| {
        used.store(true, Ordering::Relaxed);
        let head = head.clone();
        head.end();
        let (request, unread) = Unread::lend(request);
        let answer = routes.answer(request, &place);
        let is_drained = routes
            .frontend
            .as_ref()
            .is_some_and(|it| it.status.borrow().draining);
        let endless = endless.clone();
        endless.store(false, Ordering::Relaxed);
        async move {
            let Ok(mut reply) = answer.await;
            // The client moves now. At the stop, its next request could cross the closing of the connection.
            if is_drained && reply.extensions().get::<Continued>().is_none() {
                let said = reply.headers_mut().entry(header::CONNECTION);
                said.or_insert(HeaderValue::from_static("close"));
            }
            if reply.extensions().get::<Endless>().is_some() {
                endless.store(true, Ordering::Relaxed);
            }
            let reply = unread.settle(reply).await;
            // No head follows a reply that closes or upgrades the connection.
            if !reply.headers().contains_key(header::CONNECTION) {
                head.begin();
            }
            Ok::<_, Infallible>(reply)
        }
    });
    let connection = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(limits.keep_alive)
        .max_buf_size(HEAD_BYTES_MAX)
        .max_headers(HEADER_FIELDS_MAX)
        .serve_connection(TokioIo::new(socket), service)
        .with_upgrades();
    let mut connection = std::pin::pin!(connection);
    let mut ended = tokio::select! {
        ended = eagerly(connection.as_mut()) => Some(ended),
        () = stopping.cancelled() => None,
        () = removal.cancelled() => None,
    };
    // The first request may have arrived and not been read yet: asked to shut down now, the
    // connection would close without an answer to it.
    if ended.is_none() && !was_used.load(Ordering::Relaxed) {
        let first = tokio::time::timeout(FIRST_REQUEST_MAX, connection.as_mut()).await;
        ended = first.ok();
        if ended.is_none() && !was_used.load(Ordering::Relaxed) {
            return;
        }
    }
    let ended = match ended {
        Some(ended) => ended,
        None => {
            connection.as_mut().graceful_shutdown();
            match is_endless.load(Ordering::Relaxed) {
                true => tokio::time::timeout(ENDLESS_MAX, connection)
                    .await
                    .unwrap_or(Ok(())),
                false => connection.await,
            }
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "a connection ended early");
    }
}

#[cfg(test)]
mod tests {
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::routes::Mount;

    const LIMITS: Limits = Limits {
        connections_max: 8,
        keep_alive: Duration::from_secs(60),
    };

    #[tokio::test]
    async fn a_connection_that_never_asked_holds_up_no_stop_and_a_request_does() {
        let socket = bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        let slow = || async {
            tokio::time::sleep(2 * FIRST_REQUEST_MAX).await;
            "late, but whole"
        };
        let tasks = Tasks::new();
        let router = Router::new().mount("/", get(slow));
        tasks.spawn("listener", serve(socket, router, LIMITS, tasks.clone()));
        let mut silent = TcpStream::connect(address).await.unwrap();
        let mut asking = TcpStream::connect(address).await.unwrap();
        let request = b"GET / HTTP/1.1\r\nhost: x\r\n\r\n";
        asking.write_all(request).await.unwrap();
        while tasks.running() < 3 {
            tokio::task::yield_now().await;
        }
        tasks.stop();
        assert!(tasks.wait(Duration::from_secs(10)).await);
        let mut reply = String::new();
        asking.read_to_string(&mut reply).await.unwrap();
        assert!(reply.ends_with("late, but whole"), "{reply}");
        assert_eq!(silent.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn a_request_that_is_refused_unread_leaves_its_connection_usable_or_says_that_it_ends() {
        let socket = bind(([127, 0, 0, 1], 0).into()).unwrap();
        let address = socket.local_addr().unwrap();
        let router = Router::new().mount("/", get(async || "the next one"));
        tokio::spawn(serve(socket, router, LIMITS, Tasks::new()));
        // More than hyper reads with the head, and than it skips by itself.
        let late = "x".repeat(60_000) + "GET / HTTP/1.1\r\nconnection: close\r\n\r\n";
        // More than the kernel takes for a server that does not read.
        let long = "x".repeat(20_000_000);
        for (fields, rest) in [
            ("content-length: 60000", late.as_str()),
            ("content-length: 60000", ""),
            ("content-length: 20000000", &long),
            ("transfer-encoding: chunked", ""),
            ("content-length: 5\r\nexpect: 100-continue", ""),
        ] {
            let mut client = TcpStream::connect(address).await.unwrap();
            let request = format!("POST /nothing HTTP/1.1\r\n{fields}\r\n\r\n{rest}");
            client.write_all(request.as_bytes()).await.unwrap();
            let mut replies = String::new();
            client.read_to_string(&mut replies).await.unwrap();
            let (first, next) = replies.split_once("\r\n\r\n").unwrap();
            assert!(first.starts_with("HTTP/1.1 404"), "{fields}: {first}");
            assert_eq!(
                first.contains("connection: close"),
                rest != late,
                "{fields}"
            );
            assert_eq!(next.ends_with("the next one"), rest == late, "{fields}");
        }
    }
}
