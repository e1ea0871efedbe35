//! What the mirrors of a node share.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use tidegate_engine::{Engine, Error, Result, disk};
use tidegate_front::Frontend;
use tokio::sync::Semaphore;

/// Large responses that a node sends at a time.
pub(crate) const DOWNLOADS_MAX: usize = 4;

/// Mirrors leave this much free, beside the disk's reserve.
const MARGIN_BYTES: u64 = 64 << 20;

/// A node's settings for mirrors.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The directory for mirrors. It is emptied at the start.
    pub dir: PathBuf,
    /// `sync.max_size`
    pub bytes_max: u64,
    /// `node.memory`
    pub memory: u64,
    /// `cluster.proof_renewal`
    pub compare_every: Duration,
}

pub(crate) struct Node {
    pub settings: Settings,
    /// That of `default`.
    pub frontend: Arc<Frontend>,
    /// For building or comparing a whole mirror.
    pub turn: Semaphore,
    pub downloads: Arc<Semaphore>,
    pub builds: AtomicU64,
    pub differences: AtomicU64,
    pub sent_bytes: AtomicU64,
}

impl Node {
    pub fn new(frontend: Arc<Frontend>, settings: Settings) -> Self {
        Self {
            settings,
            frontend,
            turn: Semaphore::new(1),
            downloads: Arc::new(Semaphore::new(DOWNLOADS_MAX)),
            builds: 0.into(),
            differences: 0.into(),
            sent_bytes: 0.into(),
        }
    }
}

/// What work on a mirror needs.
pub(crate) struct Job<'a> {
    pub engine: Arc<Engine>,
    pub settings: &'a Settings,
    /// The mirror has the FTS5 tables, which make a file unreadable for Turso clients.
    pub shows_searches: bool,
    /// An error ends the work.
    pub may_go_on: &'a dyn Fn() -> Result<()>,
}

/// An error unless so many more bytes fit.
pub(crate) fn check_space(settings: &Settings, bytes: u64) -> Result<()> {
    let (free, needed) = (
        disk::space(&settings.dir)?.free_bytes >> 20,
        (bytes + MARGIN_BYTES) >> 20,
    );
    match free < needed {
        true => Err(Error::NoSpace(format!(
            "a mirror for embedded replicas needs {needed} MiB free on the primary, which has {free} MiB"
        ))),
        false => Ok(()),
    }
}
