//! What sets the engine of a named database apart from that of its node's `default`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::runtime::Handle;

use crate::locking::manager::parking::Bequest;
use crate::log::meta::ClusterId;
use crate::metering::Meter;
use crate::quotes::Strictness;

/// The name of the span around the work of a named database, and of its one field.
pub const SPAN: &str = "database";

/// Logs a step of every opening or closing: at `info` for `default`, and at `debug` for a named database.
#[macro_export]
macro_rules! routine {
    ($($event:tt)*) => {
        match tracing::Span::current().metadata() {
            Some(span) if span.name() == $crate::tenant::SPAN => tracing::debug!($($event)*),
            _ => tracing::info!($($event)*),
        }
    };
}

/// Log lines within it name this database.
pub fn span(database: &str) -> tracing::Span {
    tracing::error_span!(parent: None, SPAN, database)
}

/// A named database. It outlives the engines that are opened for it.
#[derive(Debug)]
pub struct Tenant {
    id: ClusterId,
    name: OnceLock<String>,
    /// The node's data directory.
    pub(crate) node_dir: PathBuf,
    size_limit: AtomicU64,
    meter: Meter,
    quotes: Strictness,
    /// Until when its long statements have used up their processors.
    busy_until: Mutex<Instant>,
    /// Bytes that its results hold.
    pub(crate) results: Arc<AtomicUsize>,
    pub(crate) may_overlap: bool,
    pub(crate) locks: Bequest,
    pool: Option<Handle>,
}

impl Tenant {
    /// Without a size limit.
    pub fn new(id: ClusterId, node_dir: PathBuf) -> Self {
        Self {
            id,
            name: OnceLock::new(),
            node_dir,
            size_limit: AtomicU64::new(u64::MAX),
            results: Arc::default(),
            meter: Meter::default(),
            quotes: Strictness::default(),
            busy_until: Mutex::new(Instant::now()),
            may_overlap: true,
            locks: Bequest::default(),
            pool: None,
        }
    }

    /// Decides whether its commits may be [offered](crate::overlap).
    #[must_use]
    pub fn with_overlap(self, may_overlap: bool) -> Self {
        Self {
            may_overlap,
            ..self
        }
    }

    /// Has its [loops](crate::pool) run on the blocking threads of this runtime. The runtime needs timers and must
    /// outlive the engines. It must not limit those threads, because one loop may wait for another.
    #[must_use]
    pub fn with_pool(self, pool: Option<Handle>) -> Self {
        Self { pool, ..self }
    }

    pub(crate) fn pool(&self) -> Option<&Handle> {
        self.pool.as_ref()
    }

    /// Its name, once this node knows it.
    pub fn name(&self) -> Option<&str> {
        self.name.get().map(String::as_str)
    }

    /// A database never changes its name.
    pub fn set_name(&self, name: &str) {
        self.name.get_or_init(|| name.to_owned());
    }

    /// Log lines within it have its name, or its id while that is not known.
    pub fn span(&self) -> tracing::Span {
        self.name().map_or_else(|| span(&self.id.to_string()), span)
    }

    /// How long a statement that has just `used` a processor must pause, so that all together use only so many.
    pub(crate) fn pause_after(&self, used: Duration, processors: u32, now: Instant) -> Duration {
        let mut until = self.busy_until.lock();
        *until = (*until).max(now - used) + used / processors;
        until.saturating_duration_since(now)
    }

    /// Returns what counts its usage.
    pub fn meter(&self) -> &Meter {
        &self.meter
    }

    /// Returns its choice about strings in double quotes.
    pub fn quotes(&self) -> &Strictness {
        &self.quotes
    }

    /// Its id.
    pub fn id(&self) -> ClusterId {
        self.id
    }

    /// The bytes beyond which clients cannot make it grow.
    pub fn size_limit(&self) -> Option<u64> {
        Some(self.size_limit.load(Ordering::Relaxed)).filter(|bytes| *bytes != u64::MAX)
    }

    /// Takes effect at the next commit.
    pub fn set_size_limit(&self, bytes: Option<u64>) {
        self.size_limit
            .store(bytes.unwrap_or(u64::MAX), Ordering::Relaxed);
    }
}
