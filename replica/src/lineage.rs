//! A note beside a database that names its cluster and epoch, for when damage has made the database unreadable.
//!
//! The file is named like a companion of the database, so every release removes it when it replaces that. It is not synced:
//! without it a rebuild is only more careful.

use std::path::Path;

use crate::ids::{ClusterId, Epoch};

const FILE: &str = "tidegate.db-lineage";

/// Notes that the history of this epoch contains all of the copy in `dir`. Blocks.
pub fn note(dir: &Path, cluster: ClusterId, epoch: Epoch) {
    if read(dir) != Some((cluster, epoch)) {
        std::fs::write(dir.join(FILE), format!("{cluster} {epoch}\n")).ok();
    }
}

pub(crate) fn read(dir: &Path) -> Option<(ClusterId, Epoch)> {
    let text = std::fs::read_to_string(dir.join(FILE)).ok()?;
    let (cluster, epoch) = text.strip_suffix('\n')?.split_once(' ')?;
    Some((ClusterId::parse(cluster)?, Epoch::new(epoch.parse().ok()?)))
}
