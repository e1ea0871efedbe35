//! What a compaction could gain, and what it tells of its progress.

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use crate::error::Result;
use crate::log::view::ReadView;

/// How the pages of a database are used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Usage {
    /// All pages: the size of the file after a checkpoint.
    pub bytes: u64,
    /// Free pages. New data fills them before the file grows, and a compaction returns at least these.
    pub free_bytes: u64,
    /// Those of them that have blocks on the disk, so that filling them takes no space.
    pub reusable_bytes: u64,
}

impl Usage {
    /// Pages that hold data.
    pub fn used_bytes(self) -> u64 {
        self.bytes.saturating_sub(self.free_bytes)
    }

    pub(super) fn read(view: &mut ReadView<'_>) -> Result<Self> {
        view.with(|connection| {
            let mut bytes = |pragma| -> Result<u64> {
                let pages = connection.query_integer(pragma, &[])?.unwrap_or_default();
                Ok(pages.unsigned_abs() * connection.page_bytes())
            };
            Ok(Self {
                bytes: bytes("PRAGMA page_count")?,
                free_bytes: bytes("PRAGMA freelist_count")?,
                reusable_bytes: 0,
            })
        })
    }
}

/// What a compaction is doing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Step {
    /// Checks the disk space.
    #[default]
    Preparing,
    /// The first pass packs every tree.
    Copying,
    /// The copy is compared with the database.
    Verifying,
    /// The write-ahead log that has grown during a pass is moved into the database file.
    Checkpointing,
    /// The structure of the copy's pages is checked.
    Checking,
    /// Further passes copy and compare what was written meanwhile.
    CatchingUp,
    /// The same, while a read keeps the file in use.
    Waiting,
    /// Writes pause, and the file is replaced.
    Swapping,
    /// The old file's space is returned.
    Releasing,
    /// It has succeeded.
    Done,
    /// It has failed, and its copy is removed.
    Failed,
}

impl Step {
    /// One word for people and programs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Preparing => "preparing",
            Self::Copying => "copying",
            Self::Verifying => "verifying",
            Self::Checkpointing => "checkpointing",
            Self::Checking => "checking",
            Self::CatchingUp => "catching_up",
            Self::Waiting => "waiting",
            Self::Swapping => "swapping",
            Self::Releasing => "releasing",
            Self::Done => "done",
            Self::Failed => "failed",
        }
    }
}

/// The progress or the result of a compaction.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// Tells it from other compactions.
    pub id: u64,
    /// What it is doing.
    pub step: Step,
    /// Bytes done in this step.
    pub bytes: u64,
    /// Bytes expected in this step; zero when unknown.
    pub expected: u64,
    /// Completed passes.
    pub passes: u32,
    /// The size of the database at the start.
    pub bytes_before: u64,
    /// The size of the copy after the last completed pass.
    pub bytes_after: u64,
    /// The longest time for which it has held the write lock.
    pub longest_pause: Duration,
    /// Time since its start.
    pub took: Duration,
    /// Why it failed.
    pub error: Option<String>,
}

impl Report {
    pub(super) fn is_running(&self) -> bool {
        !matches!(self.step, Step::Done | Step::Failed)
    }
}

/// The running or the last compaction of an engine, and its last measured usage.
#[derive(Default)]
pub(crate) struct Latest {
    report: Mutex<Option<Report>>,
    usage: Mutex<Usage>,
}

impl Latest {
    pub(super) fn usage(&self) -> MutexGuard<'_, Usage> {
        self.usage.lock()
    }

    pub(super) fn publish(&self, report: &Report) {
        *self.lock() = Some(report.clone());
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Option<Report>> {
        self.report.lock()
    }
}
