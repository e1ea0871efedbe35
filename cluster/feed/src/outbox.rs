//! The events that wait for one subscriber's connection.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};

use axum::body::{Body, Bytes};
use parking_lot::Mutex;
use tidegate_engine::memory::claims::kept::{Kept, Total};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::counts::COUNTS;

/// With so many bytes waiting, a subscriber leaves the shared reader and goes on at its own pace.
const FULL_BYTES: usize = 2 << 20;

/// The events that wait for all subscribers. Those that several share count for each.
pub(crate) static WAITING: Total = Total::new();

/// Every piece in it is a whole number of events.
#[derive(Default)]
pub(crate) struct Outbox {
    queue: Mutex<Queue>,
    emptied: Notify,
    /// Cancelled when the connection is gone.
    pub(crate) gone: CancellationToken,
}

struct Queue {
    pieces: VecDeque<Bytes>,
    /// It covers the pieces, and the one that the connection is sending.
    memory: Kept,
    sending_bytes: usize,
    is_closed: bool,
    body: Option<Waker>,
}

impl Default for Queue {
    fn default() -> Self {
        Self {
            pieces: VecDeque::new(),
            memory: WAITING.holder(),
            sending_bytes: 0,
            is_closed: false,
            body: None,
        }
    }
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
        let queue = self.queue.lock();
        queue.memory.bytes() - queue.sending_bytes >= FULL_BYTES
            || queue.memory.bytes() > 0 && !WAITING.has_room(0)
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
            let bytes = queue.memory.bytes() + piece.len();
            queue.memory.resize(bytes);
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
        let bytes = queue.memory.bytes() - std::mem::take(&mut queue.sending_bytes);
        queue.memory.resize(bytes);
        let Some(piece) = queue.pieces.pop_front() else {
            queue.body = Some(context.waker().clone());
            return match queue.is_closed {
                true => Poll::Ready(None),
                false => Poll::Pending,
            };
        };
        queue.sending_bytes = piece.len();
        if queue.pieces.is_empty() {
            self.emptied.notify_one();
        }
        let bytes = piece.len() as u64;
        COUNTS.sent_bytes.fetch_add(bytes, Ordering::Relaxed);
        Poll::Ready(Some(piece))
    }
}
