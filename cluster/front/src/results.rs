//! Results on their way to a client count against the node's memory until they are written.
//!
//! A client that stops reading would keep that memory from everybody else for ever. So it is
//! disconnected, but only while other results lack memory: otherwise it may take its time.

use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::body::Bytes;
use tidegate_engine::ErrorCode;
use tidegate_engine::memory::{self, Reservation, UNCOUNTED_BYTES};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::error::WireError;
use super::heads::Head;

/// A client that has taken nothing for so long has stopped reading.
const STALLED_AFTER: Duration = Duration::from_secs(10);
/// From then on it is checked this often whether others lack memory.
const STALLED_POLL: Duration = Duration::from_millis(500);

/// Encoded results that are counted until the last slice of them is dropped. `memory` is what was
/// reserved while they were made.
pub(super) fn counted(bytes: Vec<u8>, mut memory: Reservation) -> Bytes {
    struct Counted {
        bytes: Vec<u8>,
        _memory: Reservation,
    }
    impl AsRef<[u8]> for Counted {
        fn as_ref(&self) -> &[u8] {
            &self.bytes
        }
    }
    if bytes.len() <= UNCOUNTED_BYTES {
        return bytes.into();
    }
    memory.resize(bytes.len());
    Bytes::from_owner(Counted {
        bytes,
        _memory: memory,
    })
}

/// Ends when a client that has taken nothing since the first poll is to be given up.
pub async fn stalled() {
    tokio::time::sleep(STALLED_AFTER - STALLED_POLL).await;
    let shortages = memory::shortages();
    loop {
        tokio::time::sleep(STALLED_POLL).await;
        if memory::shortages() != shortages {
            tracing::warn!(
                "a client stopped reading its result while others need memory: the result is dropped"
            );
            return;
        }
    }
}

/// A socket whose writes fail once its client has [`stalled`], and whose reads fail if its [`Head`] is refused.
pub(super) struct Watched<S> {
    socket: S,
    head: Option<Arc<Head>>,
    /// Since a write had to wait.
    stalled: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

impl<S: Unpin> Watched<S> {
    pub(super) fn new(socket: S, head: Option<Arc<Head>>) -> Self {
        Self {
            socket,
            head,
            stalled: None,
        }
    }

    fn write(
        &mut self,
        context: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        let mut written = write(Pin::new(&mut self.socket), context);
        if written.is_pending() {
            let stalled = self.stalled.get_or_insert_with(|| Box::pin(stalled()));
            ready!(stalled.as_mut().poll(context));
            written = Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        self.stalled = None;
        written
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Watched<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { socket, head, .. } = &mut *self;
        head.as_deref().map_or(Ok(()), Head::admit_read)?;
        let before = buffer.filled().len();
        ready!(Pin::new(socket).poll_read(context, buffer))?;
        if let Some(head) = head {
            head.count(buffer.filled().len() - before);
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Watched<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.write(context, |socket, context| socket.poll_write(context, bytes))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.write(context, |socket, context| {
            socket.poll_write_vectored(context, slices)
        })
    }

    /// Without it hyper would copy each body into a buffer of its own.
    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

const NO_MEMORY: &str = "results that other clients have not read yet take this node's memory \
                         (node.memory)";

/// Many small results have added up in one reply.
pub(super) fn no_memory_for_reply() -> WireError {
    let message = format!(
        "{NO_MEMORY}, so this reply cannot grow: try again in a moment, or send fewer statements at \
         a time. This one was not run"
    );
    WireError::new(ErrorCode::Overloaded, message)
}

/// The primary has run a statement, and this replica gave its answer up half-way.
pub(super) fn no_memory_for_answer(may_commit: bool, is_in_transaction: bool) -> WireError {
    let (code, outcome) = match (may_commit, is_in_transaction) {
        (true, _) => (
            ErrorCode::Indeterminate,
            "The statement may have been executed: check before you send it again",
        ),
        (false, true) => (
            ErrorCode::StreamLost,
            "None of the transaction's statements took effect: roll back, and run it again",
        ),
        (false, false) => (ErrorCode::Overloaded, "Try again in a moment"),
    };
    let message = format!("{NO_MEMORY}, so the primary's answer was dropped. {outcome}");
    WireError::new(code, message)
}

/// For the next fetch of a cursor whose client has [`stalled`].
pub(super) fn cursor_dropped() -> WireError {
    let message = format!(
        "the cursor's rows were dropped: none was fetched for {STALLED_AFTER:?} while other results \
         lacked memory (node.memory). Its remaining steps were not run; close it"
    );
    WireError::new(ErrorCode::StreamExpired, message)
}
