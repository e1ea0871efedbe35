//! A follower keeps the beginning of a batch whose stream has broken, and asks its source for the rest (ADR 443).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use tidegate_engine::{Seq, Spool};

use crate::intake::{OpenBatch, PartHead};
use crate::source::backlogs::Bookmark;
use crate::source::resumption::KEPT_MAX;

/// What is left of the last broken batch.
#[derive(Default)]
pub(super) struct Interrupted {
    kept: Option<(OpenBatch, Spool, Instant)>,
    /// This is set from the break until the batch is whole or given up.
    pub is_resuming: Arc<AtomicBool>,
}

impl Interrupted {
    pub fn keep(&mut self, batch: OpenBatch, spool: Spool) {
        self.kept = Some((batch, spool, Instant::now()));
        self.is_resuming.store(true, Ordering::Relaxed);
    }

    pub fn clear(&mut self) {
        self.kept = None;
        self.is_resuming.store(false, Ordering::Relaxed);
    }

    /// Returns what a stream from this position asks for. A batch that no source could continue is given up.
    pub fn bookmark(&mut self, applied: Seq) -> Option<Bookmark> {
        let (batch, _, since) = self.kept.as_ref()?;
        if batch.from != applied || since.elapsed() > KEPT_MAX {
            self.clear();
            return None;
        }
        Some(Bookmark {
            to: batch.to,
            first_crc32c: batch.first_crc32c,
            offset: batch.bytes,
        })
    }

    /// Returns the kept batch, unless the first part of a stream begins another one.
    pub fn take_for(&mut self, first: &PartHead) -> Option<(OpenBatch, Spool)> {
        let (batch, spool, _) = self.kept.take()?;
        (first.offset > 0).then_some((batch, spool))
    }
}
