//! The body of a request, which is read as the connection takes it.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyper::body::{Body, Bytes, Frame, SizeHint};

/// A body of a known length. A request that is repeated sends a clone.
#[derive(Clone)]
pub struct Payload {
    piece_at: Arc<dyn Fn(u64) -> io::Result<Bytes> + Send + Sync>,
    offset: u64,
    bytes: u64,
}

impl Payload {
    /// `piece_at` returns at least one of the bytes from an offset on. Its error breaks the request off.
    pub fn new(
        bytes: u64,
        piece_at: impl Fn(u64) -> io::Result<Bytes> + Send + Sync + 'static,
    ) -> Self {
        Self {
            piece_at: Arc::new(piece_at),
            offset: 0,
            bytes,
        }
    }
}

impl From<String> for Payload {
    fn from(text: String) -> Self {
        let whole = Bytes::from(text);
        Self::new(whole.len() as u64, move |_| Ok(whole.clone()))
    }
}

impl Body for Payload {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        if self.offset >= self.bytes {
            return Poll::Ready(None);
        }
        let piece = (self.piece_at)(self.offset)?;
        self.offset += piece.len() as u64;
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.offset >= self.bytes
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.bytes.saturating_sub(self.offset))
    }
}
