//! Online compaction: returns the space of deleted data to the file system while the node serves.
//!
//! The b-trees are packed into a new file from a read transaction. The pages that the write-ahead log receives meanwhile
//! say what to pack again in the next pass. After every pass the copy is read back and compared with the database. When
//! passes have become short, writes pause for one more, and a rename replaces the file under the open connections.
//!
//! The copy holds every tree byte for byte, the change log and the node's own tables too, so nothing above the pages can
//! tell, and no other node takes part. Until the rename a crash leaves the old file, and afterwards the new one, both
//! with every commit.
//!
//! | module | contents |
//! |---|---|
//! | `run`, `pace`, `report`, `turn` | the passes, the decision to pause, progress, and one at a time |
//! | `copy`, `packing`, `target` | writing the copy |
//! | `source`, `digests` | reading both sides, and comparing them |
//! | `swap`, `backlog`, `space` | the write lock and the rename; the write-ahead log after a pass; disk space |

mod backlog;
mod copy;
mod digests;
mod pace;
mod packing;
pub(crate) mod report;
mod run;
mod source;
mod space;
mod swap;
mod target;
mod turn;

use std::cell::{Cell, RefCell};
use std::os::unix::fs::MetadataExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;

use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::log::view::ReadView;
use crate::stats::Histogram;
use crate::threads::shared::STACK_BYTES;
pub use report::{Report, Step, Usage};
pub use run::Limits;
use run::{Reporter, refused};
use turn::Turn;

impl Engine {
    /// The size of the database, and how much of it is free. Blocks.
    pub fn usage(&self) -> Result<Usage> {
        let mut reader = self.store().kept_reader()?;
        let mut usage = Usage::read(&mut ReadView::begin(&mut reader, self.store().gate())?)?;
        let file = std::fs::metadata(self.store().database_path())?;
        let holes = file.len().saturating_sub(file.blocks() * 512);
        usage.reusable_bytes = usage.free_bytes.saturating_sub(holes);
        *self.shared().compaction.usage() = usage;
        Ok(usage)
    }

    /// What [`Self::usage`] returned last. Does not block.
    pub fn last_usage(&self) -> Usage {
        *self.shared().compaction.usage()
    }

    /// The running compaction, or else the last one since this engine was opened.
    pub fn compaction(&self) -> Option<Report> {
        self.shared().compaction.lock().clone()
    }

    /// True while a compaction runs.
    pub fn is_compacting(&self) -> bool {
        let report = self.shared().compaction.lock();
        report.as_ref().is_some_and(Report::is_running)
    }

    /// The seconds of each time that a compaction has paused writes.
    pub fn compaction_pauses(&self) -> Histogram {
        self.shared().counters.compaction_pause_seconds.snapshot()
    }

    /// Starts a compaction on a thread of its own; [`Self::compaction`] follows it. Refused while another one runs.
    pub fn start_compaction(self: &Arc<Self>, limits: Limits) -> Result<Report> {
        let (first, turn) = self.claim_compaction()?;
        let (engine, report) = (self.clone(), first.clone());
        let thread = std::thread::Builder::new().name("compaction".into());
        let run = move || drop(engine.run_compaction((report, turn), limits, &|_| ()));
        if let Err(error) = thread.stack_size(STACK_BYTES).spawn(run) {
            *self.shared().compaction.lock() = None;
            return Err(error.into());
        }
        Ok(first)
    }

    /// Compacts on this thread. `observe` sees every change of the report, also while writes pause.
    pub fn compact(&self, limits: Limits, observe: &dyn Fn(&Report)) -> Result<Report> {
        self.run_compaction(self.claim_compaction()?, limits, observe)
    }

    fn claim_compaction(&self) -> Result<(Report, Turn)> {
        let first = Report {
            // Exact as a number of JSON.
            id: crate::disk::nonce()? >> 16,
            bytes_before: self.usage()?.bytes,
            ..Report::default()
        };
        let mut latest = self.shared().compaction.lock();
        if latest.as_ref().is_some_and(Report::is_running) {
            return Err(refused(
                "a compaction is already running on this node".into(),
            ));
        }
        let node_dir = self.tenant().map_or(self.store().dir(), |it| &it.node_dir);
        let turn = Turn::take(node_dir).ok_or_else(|| {
            refused("another database is being compacted on this node; try again later".into())
        })?;
        Ok((latest.insert(first).clone(), turn))
    }

    fn run_compaction(
        &self,
        (first, turn): (Report, Turn),
        limits: Limits,
        observe: &dyn Fn(&Report),
    ) -> Result<Report> {
        tracing::info!(bytes = first.bytes_before, "compaction started");
        let reporter = Reporter {
            shared: self.shared(),
            begun: Instant::now(),
            report: RefCell::new(first),
            observe,
            bytes: Cell::new(0),
        };
        let outcome = catch_unwind(AssertUnwindSafe(|| run::run(self, limits, &reporter)));
        let outcome = outcome.unwrap_or_else(|_| Err(Error::Panicked("in a compaction".into())));
        self.usage().ok();
        drop(turn);
        reporter.change(|report| {
            report.error = outcome.as_ref().err().map(ToString::to_string);
            report.step = if outcome.is_ok() {
                Step::Done
            } else {
                Step::Failed
            };
        });
        let report = reporter.report.into_inner();
        match &outcome {
            Ok(()) => tracing::info!(
                bytes_before = report.bytes_before,
                bytes_after = report.bytes_after,
                longest_pause = ?report.longest_pause,
                took = ?report.took,
                "compaction finished"
            ),
            Err(error) => tracing::warn!(%error, "compaction failed"),
        }
        outcome.map(|()| report)
    }
}
