//! Closes the connection of a client that has vanished, so that it loses its locks within a minute.
//!
//! The kernel probes only a connection whose data was all acknowledged. A limit on unacknowledged data covers an answer that
//! is lost on its way. That limit would also end a client that merely pauses in a large result, so it is lifted for those.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// A connection on which nothing was heard for so long is probed, and again after each such time.
const PROBED_AFTER: Duration = Duration::from_secs(10);
/// It is closed after so many probes without an answer.
const PROBES: u32 = 4;
const SILENCE_MAX: Duration = PROBED_AFTER.saturating_mul(PROBES + 1);
/// A client's kernel acknowledges an answer of this size although the client does not read.
const SMALL_BYTES_MAX: usize = 16 << 10;

/// See the module's head.
pub(crate) struct Watched {
    socket: TcpStream,
    /// So many bytes were sent since the client last sent any.
    sent: usize,
}

impl Watched {
    pub(crate) fn new(socket: TcpStream) -> Self {
        let probes = TcpKeepalive::new().with_time(PROBED_AFTER);
        let probes = probes.with_interval(PROBED_AFTER).with_retries(PROBES);
        if let Err(error) = SockRef::from(&socket).set_tcp_keepalive(&probes) {
            tracing::debug!(%error, "SO_KEEPALIVE");
        }
        let watched = Self { socket, sent: 0 };
        watched.set_limit();
        watched
    }

    fn set_sent(&mut self, sent: usize) {
        let was_small = self.is_small();
        self.sent = sent;
        if self.is_small() != was_small {
            self.set_limit();
        }
    }

    fn is_small(&self) -> bool {
        self.sent <= SMALL_BYTES_MAX
    }

    fn set_limit(&self) {
        let limit = self.is_small().then_some(SILENCE_MAX);
        if let Err(error) = SockRef::from(&self.socket).set_tcp_user_timeout(limit) {
            tracing::debug!(%error, "TCP_USER_TIMEOUT");
        }
    }
}

impl AsyncRead for Watched {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let read = Pin::new(&mut self.socket).poll_read(context, buffer);
        if read.is_ready() {
            self.set_sent(0);
        }
        read
    }
}

impl AsyncWrite for Watched {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.socket).poll_write(context, bytes);
        let more = match written {
            Poll::Ready(Ok(count)) => count,
            _ => usize::MAX,
        };
        let sent = self.sent.saturating_add(more);
        self.set_sent(sent);
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}
