//! The events that wait for one subscriber's connection.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};

use axum::body::{Body, Bytes};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::counts::COUNTS;

/// With so many bytes waiting, a subscriber leaves the shared reader and goes on at its own pace.
const FULL_BYTES: usize = 2 << 20;

/// Every piece in it is a whole number of events.
#[derive(Default)]
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    emptied: Notify,
    /// Cancelled when the connection is gone.
    pub(crate) gone: CancellationToken,
}

#[derive(Default)]
struct Queue {
    pieces: VecDeque<Bytes>,
    bytes: usize,
    is_closed: bool,
    body: Option<Waker>,
}

impl Outbox {
    /// The body of the response.
    pub(crate) fn body(self: &Arc<Self>) -> Body {
        let (outbox, gone) = (self.clone(), self.gone.clone().drop_guard());
        Body::from_stream(futures_util::stream::poll_fn(move |context| {
            let _until_dropped = &gone;
            let piece = outbox.take(context);
            piece.map(|piece| piece.map(Ok::<_, Infallible>))
        }))
    }

    pub(crate) fn push(&self, pieces: impl IntoIterator<Item = Bytes>) {
        self.append(pieces, false);
    }

    /// Ends the stream with these events.
    pub(crate) fn close(&self, last: impl IntoIterator<Item = Bytes>) {
        self.append(last, true);
    }

    pub(crate) fn is_full(&self) -> bool {
        self.queue.lock().bytes >= FULL_BYTES
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.lock().pieces.is_empty()
    }

    /// Waits until the connection has taken everything.
    pub(crate) async fn emptied(&self) {
        while !self.is_empty() {
            self.emptied.notified().await;
        }
    }

    fn append(&self, pieces: impl IntoIterator<Item = Bytes>, is_last: bool) {
        let mut queue = self.queue.lock();
        if queue.is_closed {
            return;
        }
        for piece in pieces {
            queue.bytes += piece.len();
            queue.pieces.push_back(piece);
        }
        queue.is_closed = is_last;
        let body = queue.body.take();
        drop(queue);
        if let Some(body) = body {
            body.wake();
        }
    }

    fn take(&self, context: &Context<'_>) -> Poll<Option<Bytes>> {
        let mut queue = self.queue.lock();
        let Some(piece) = queue.pieces.pop_front() else {
            queue.body = Some(context.waker().clone());
            return match queue.is_closed {
                true => Poll::Ready(None),
                false => Poll::Pending,
            };
        };
        queue.bytes -= piece.len();
        if queue.pieces.is_empty() {
            self.emptied.notify_one();
        }
        let bytes = piece.len() as u64;
        COUNTS.sent_bytes.fetch_add(bytes, Ordering::Relaxed);
        Poll::Ready(Some(piece))
    }
}
