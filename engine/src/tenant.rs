//! What sets the engine of a named database apart from that of its node's `default`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use crate::log::meta::ClusterId;

/// A named database. It outlives the engines that are opened for it.
#[derive(Debug)]
pub struct Tenant {
    id: ClusterId,
    name: OnceLock<String>,
    /// The node's data directory.
    pub(crate) node_dir: PathBuf,
    size_limit: AtomicU64,
    /// Bytes that its results hold.
    pub(crate) results: Arc<AtomicUsize>,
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
        }
    }

    /// Its name, once this node knows it.
    pub fn name(&self) -> Option<&str> {
        self.name.get().map(String::as_str)
    }

    /// A database never changes its name.
    pub fn set_name(&self, name: &str) {
        self.name.get_or_init(|| name.to_owned());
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
