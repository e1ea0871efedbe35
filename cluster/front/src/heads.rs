//! Ends a connection whose request has a long head while the node has no memory for it.
//!
//! hyper buffers a head before any handler can count it, and all open connections may send one at the same time. The
//! kernel charges the node for what it has not read, so a refusal must cost less than the sending: it precedes the read.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use tidegate_node::capacity::{self, BUFFERED_BYTES};

/// The count has this value while the bytes of a connection belong to no head.
const ELSEWHERE: usize = usize::MAX;

/// The head that a connection is receiving.
#[derive(Default)]
pub(super) struct Head {
    bytes: AtomicUsize,
}

impl Head {
    /// Fails if the connection must end instead of being read. Its request has not begun by then.
    pub(super) fn admit_read(&self) -> io::Result<()> {
        let is_long = (BUFFERED_BYTES..ELSEWHERE).contains(&self.bytes.load(Relaxed));
        match is_long && !capacity::connections_may_grow() {
            true => Err(io::ErrorKind::OutOfMemory.into()),
            false => Ok(()),
        }
    }

    /// Notes that so many bytes were read.
    pub(super) fn count(&self, read: usize) {
        let bytes = self.bytes.load(Relaxed).saturating_add(read);
        self.bytes.store(bytes, Relaxed);
    }

    /// Notes that the head is complete.
    pub(super) fn end(&self) {
        self.bytes.store(ELSEWHERE, Relaxed);
    }

    /// Notes that the next bytes begin a head.
    pub(super) fn begin(&self) {
        self.bytes.store(0, Relaxed);
    }
}
