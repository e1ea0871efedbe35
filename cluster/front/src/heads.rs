//! Ends a connection whose request has a long head while the node has no memory for it.
//!
//! hyper buffers a head before any handler can count it, and all open connections may send one at the same time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use tidegate_node::capacity::{self, BUFFERED_BYTES};
use tokio::sync::Notify;

/// The count has this value while the bytes of a connection belong to no head.
const ELSEWHERE: usize = usize::MAX;

/// The head that a connection is receiving.
#[derive(Default)]
pub(super) struct Head {
    bytes: AtomicUsize,
    refusal: Notify,
}

impl Head {
    /// Returns what is to be told of each read from the connection.
    pub(super) fn counter(self: &Arc<Self>) -> impl FnMut(&[u8]) + use<> {
        let head = self.clone();
        move |read| {
            let before = head.bytes.load(Relaxed);
            if before != ELSEWHERE {
                head.bytes.store(before + read.len(), Relaxed);
                if before >= BUFFERED_BYTES && !capacity::connections_may_grow() {
                    head.refusal.notify_one();
                }
            }
        }
    }

    /// Notes that the head is complete.
    pub(super) fn end(&self) {
        self.bytes.store(ELSEWHERE, Relaxed);
    }

    /// Notes that the next bytes begin a head.
    pub(super) fn begin(&self) {
        self.bytes.store(0, Relaxed);
    }

    /// Returns once the connection must end. Its request has not begun by then.
    pub(super) async fn refused(&self) {
        loop {
            self.refusal.notified().await;
            if self.bytes.load(Relaxed) != ELSEWHERE && self.bytes.load(Relaxed) > BUFFERED_BYTES {
                return;
            }
        }
    }
}
