//! What the system gives this node, as `tidegate doctor` and the metrics report it.

use std::path::Path;
use std::sync::LazyLock;

use tidegate_node::autosize::Limits;

/// `statfs` gives these types for tmpfs and ramfs.
const IN_MEMORY: [u32; 2] = [0x0102_1994, 0x8584_58f6];

/// The CPU quota is read once, because a node sizes its threads only at startup.
pub(crate) static CPUS: LazyLock<f64> = LazyLock::new(|| Limits::read().cpus);

/// Returns whether a restart of the machine empties a directory.
pub(crate) fn is_in_memory(dir: &Path) -> bool {
    rustix::fs::statfs(dir).is_ok_and(|it| IN_MEMORY.contains(&(it.f_type as u32)))
}
