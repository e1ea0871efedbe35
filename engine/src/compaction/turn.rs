//! One compaction at a time among the databases of a node: each needs a core, and disk space for its copy.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};

/// Ends when dropped.
pub(super) struct Turn(PathBuf);

impl Turn {
    /// `None` while the node with this data directory compacts.
    pub(super) fn take(node_dir: &Path) -> Option<Self> {
        let is_free = compacting().insert(node_dir.to_owned());
        is_free.then(|| Self(node_dir.to_owned()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        compacting().remove(&self.0);
    }
}

fn compacting() -> MutexGuard<'static, BTreeSet<PathBuf>> {
    static NODES: Mutex<BTreeSet<PathBuf>> = Mutex::new(BTreeSet::new());
    NODES.lock()
}
