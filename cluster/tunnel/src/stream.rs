//! One end of a tunnel.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::Bytes;
use futures_util::StreamExt;
use tidegate_proto::peer::v1::TunnelFrame;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio_util::sync::PollSender;
use tonic::Streaming;

/// The most bytes in one frame.
pub(crate) const FRAME_BYTES_MAX: usize = 64 << 10;
/// Frames that wait for the connection.
pub(crate) const QUEUED_MAX: usize = 2;

/// A byte stream between two nodes. Each write leaves by itself, without a flush. Dropping it ends the other side's input.
/// Reads fail within seconds when the other node falls silent.
pub struct Tunnel {
    outgoing: PollSender<TunnelFrame>,
    incoming: Box<Streaming<TunnelFrame>>,
    unread: Bytes,
    _place: Arc<OwnedSemaphorePermit>,
}

impl Tunnel {
    pub(crate) fn new(
        outgoing: mpsc::Sender<TunnelFrame>,
        incoming: Streaming<TunnelFrame>,
        place: Arc<OwnedSemaphorePermit>,
    ) -> Self {
        Self {
            outgoing: PollSender::new(outgoing),
            incoming: Box::new(incoming),
            unread: Bytes::new(),
            _place: place,
        }
    }

    /// Up to `max` bytes, without a copy. None at the end.
    pub(crate) fn poll_take(
        &mut self,
        context: &mut Context<'_>,
        max: usize,
    ) -> Poll<io::Result<Bytes>> {
        while self.unread.is_empty() {
            match ready!(self.incoming.poll_next_unpin(context)) {
                Some(Ok(frame)) => self.unread = frame.data,
                Some(Err(status)) => {
                    return Poll::Ready(Err(io::Error::new(
                        io::ErrorKind::ConnectionReset,
                        status.message(),
                    )));
                }
                None => break,
            }
        }
        Poll::Ready(Ok(self.unread.split_to(max.min(self.unread.len()))))
    }
}

impl AsyncRead for Tunnel {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.poll_take(context, buffer.remaining())
            .map_ok(|bytes| buffer.put_slice(&bytes))
    }
}

impl AsyncWrite for Tunnel {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let closed = |_| io::Error::from(io::ErrorKind::BrokenPipe);
        ready!(self.outgoing.poll_reserve(context)).map_err(closed)?;
        let length = bytes.len().min(FRAME_BYTES_MAX);
        let frame = TunnelFrame {
            data: Bytes::copy_from_slice(&bytes[..length]),
            opening: None,
        };
        Poll::Ready(
            self.outgoing
                .send_item(frame)
                .map(|()| length)
                .map_err(closed),
        )
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.outgoing.abort_send();
        self.outgoing.close();
        Poll::Ready(Ok(()))
    }
}
