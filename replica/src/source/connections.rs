//! Serves HTTP/2 to peers, and moves each connection to the runtime that its calls belong on (ADR 450).
//!
//! Every release keeps separate connections for leases and for rows, so a node's connection moves once.

use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioIo, TokioTimer};
use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::protocol::{Members, Protocol};
use tidegate_proto::PROTOCOL_METADATA;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::runtime::{Handle, Id};
use tokio_stream::{Stream, StreamExt};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tonic::body::Body;
use tonic::service::Routes;
use tonic::transport::server::{Connected, TcpConnectInfo};
use tower::Service;

use crate::settings::Settings;

/// So many streams of a connection may go unread without holding up another.
pub const STALLED_STREAMS_MAX: u32 = 32;
/// Bytes of one stream that may wait to be read.
const STREAM_WINDOW: u32 = 1 << 20;
const FRAME_BYTES_MAX: u32 = 1 << 20;
/// The pause after a failed accept. A lack of file descriptors would fail the next one at once.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The runtimes for one call.
pub struct Placement {
    /// This one reads and writes the call's connection from now on.
    pub connection: Handle,
    /// This one answers the call.
    pub call: Handle,
}

impl Placement {
    /// Places both on one runtime.
    pub fn on(runtime: Handle) -> Self {
        Self {
            connection: runtime.clone(),
            call: runtime,
        }
    }
}

/// Places a call by its path.
pub type Place = Arc<dyn Fn(&str) -> Placement + Send + Sync>;

type Task = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Accepts until `stop`, and then waits for the calls under way.
pub(super) async fn serve<C>(
    incoming: impl Stream<Item = io::Result<C>>,
    routes: Routes,
    settings: Settings,
    members: Members,
    place: Place,
    stop: CancellationToken,
) where
    C: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static,
{
    let (mut incoming, tasks) = (Box::pin(incoming), TaskTracker::new());
    while let Some(Some(accepted)) = stop.run_until_cancelled(incoming.next()).await {
        let Ok(link) = accepted else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let placed = Placed(Arc::new(Mutex::new(Placement::on(Handle::current()))));
        let calls = Calls {
            routes: routes.clone(),
            caller: link.connect_info(),
            members: members.clone(),
            place: place.clone(),
            placed: placed.clone(),
        };
        let task = converse(link, calls, &settings, stop.child_token());
        placed.drive(task, tasks.clone());
    }
    // The port closes now.
    drop(incoming);
    tasks.close();
    tasks.wait().await;
}

fn converse<C, I>(link: C, calls: Calls<I>, settings: &Settings, stop: CancellationToken) -> Task
where
    C: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    I: Clone + Send + Sync + 'static,
{
    // A replica forwards all its sessions over one connection, and none may wait for another.
    let sessions = u32::try_from(settings.sessions_max).unwrap_or(u32::MAX);
    let connection = http2::Builder::new(calls.placed.clone())
        .timer(TokioTimer::new())
        .keep_alive_interval(settings.ping_interval)
        .keep_alive_timeout(settings.ping_deadline)
        .max_concurrent_streams(settings.streams_max.saturating_add(sessions))
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size((STALLED_STREAMS_MAX + 1) * STREAM_WINDOW)
        .max_local_error_reset_streams(None::<usize>)
        .max_frame_size(FRAME_BYTES_MAX)
        .serve_connection(TokioIo::new(link), calls);
    let (mut connection, mut stopped) = (Box::pin(connection), Box::pin(stop.cancelled_owned()));
    let mut is_stopping = false;
    Box::pin(poll_fn(move |context| {
        if !is_stopping && stopped.as_mut().poll(context).is_ready() {
            is_stopping = true;
            connection.as_mut().graceful_shutdown();
        }
        connection.as_mut().poll(context).map(|ended| {
            if let Err(error) = ended {
                tracing::debug!(%error, "a peer connection ended early");
            }
        })
    }))
}

/// Answers the calls of one connection.
struct Calls<I> {
    routes: Routes,
    caller: I,
    members: Members,
    place: Place,
    placed: Placed,
}

impl<I: Clone + Send + Sync + 'static> hyper::service::Service<hyper::Request<Incoming>>
    for Calls<I>
{
    type Response = hyper::Response<Body>;
    type Error = std::convert::Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn call(&self, mut request: hyper::Request<Incoming>) -> Self::Future {
        *self.placed.lock() = (self.place)(request.uri().path());
        request.extensions_mut().insert(self.caller.clone());
        request.extensions_mut().insert(self.members.clone());
        let (mut routes, request) = (self.routes.clone(), request.map(Body::new));
        Box::pin(async move {
            // A router is always ready.
            let mut response = Service::call(&mut routes, request).await?;
            let own = Protocol::CURRENT.get().into();
            response.headers_mut().insert(PROTOCOL_METADATA, own);
            Ok(response)
        })
    }
}

/// The placement of a connection's latest call. hyper spawns each call before it reads the next.
#[derive(Clone)]
struct Placed(Arc<Mutex<Placement>>);

impl Placed {
    /// Runs a connection where it is placed, until it ends or must move.
    fn drive(self, mut connection: Task, tasks: TaskTracker) {
        let runtime = self.lock().connection.clone();
        let (here, tracker) = (runtime.id(), tasks.clone());
        let driving = async move {
            let moves = poll_fn(|context| match connection.as_mut().poll(context) {
                Poll::Ready(()) => Poll::Ready(false),
                Poll::Pending if self.lock().connection.id() != here => Poll::Ready(true),
                Poll::Pending => Poll::Pending,
            })
            .await;
            if moves {
                self.drive(connection, tasks);
            }
        };
        tracker.spawn_on(driving, &runtime);
    }

    fn lock(&self) -> MutexGuard<'_, Placement> {
        self.0.lock()
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Placed {
    fn execute(&self, call: F) {
        self.lock().call.spawn(call);
    }
}

/// A socket that registers with the runtime that polls it, so that no other thread has to wake its task.
pub struct MovableSocket {
    /// A failed move closes the socket.
    socket: Option<TcpStream>,
    runtime: Id,
    ends: TcpConnectInfo,
}

impl MovableSocket {
    /// Wraps a socket of the current runtime.
    pub fn new(socket: TcpStream) -> Self {
        Self {
            ends: socket.connect_info(),
            runtime: Handle::current().id(),
            socket: Some(socket),
        }
    }

    fn here(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        let current = Handle::current().id();
        if std::mem::replace(&mut self.runtime, current) != current
            && let Some(socket) = self.socket.take()
        {
            self.socket = Some(TcpStream::from_std(socket.into_std()?)?);
        }
        let socket = self.socket.as_mut().ok_or(io::ErrorKind::NotConnected)?;
        Ok(Pin::new(socket))
    }
}

impl Connected for MovableSocket {
    type ConnectInfo = TcpConnectInfo;

    fn connect_info(&self) -> TcpConnectInfo {
        self.ends.clone()
    }
}

impl AsyncRead for MovableSocket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().here()?.poll_read(context, buffer)
    }
}

impl AsyncWrite for MovableSocket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().here()?.poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().here()?.poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        // A TCP socket has nothing to flush.
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().here()?.poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use tokio::io::AsyncReadExt;
    use tokio::runtime::Builder;

    use super::*;

    #[test]
    fn a_moved_socket_does_not_need_the_runtime_that_opened_it() {
        let runtime = || Builder::new_current_thread().enable_all().build().unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, first, second) = (listener.local_addr().unwrap(), runtime(), runtime());
        let opening = async { MovableSocket::new(TcpStream::connect(address).await.unwrap()) };
        let mut socket = first.block_on(opening);
        drop(first);
        listener.accept().unwrap().0.write_all(&[7]).unwrap();
        assert_eq!(second.block_on(socket.read_u8()).unwrap(), 7);
    }
}
