//! Follows the memory that the system allows this process, and what the kernel itself takes of it (ADR 452).
//!
//! The files of the cgroups stay open, so that a node without a free descriptor still reads its limit.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use crate::autosize;
use crate::options::to_usize;

const LIMIT_FILES: [&str; 3] = ["memory.max", "memory.high", "memory.limit_in_bytes"];
/// Before Linux 5.18, `memory.stat` has no line `kernel`, but has these parts of it.
const KERNEL_PARTS: [&str; 4] = ["kernel_stack", "pagetables", "percpu", "slab_unreclaimable"];

static LIMIT: AtomicU64 = AtomicU64::new(0);
static KERNEL: AtomicU64 = AtomicU64::new(0);

/// Returns the memory that the system allowed at the last reading of a [`Follower`].
pub fn limit_bytes() -> u64 {
    LIMIT.load(Relaxed)
}

/// Returns how much of that memory the kernel held, and could not have taken back.
pub fn kernel_bytes() -> u64 {
    KERNEL.load(Relaxed)
}

/// Keeps the node's budget in step with the system.
#[derive(Debug)]
pub struct Follower {
    sources: Sources,
    /// `node.memory`
    configured: Option<u64>,
}

impl Follower {
    /// Opens the files of this process's cgroups.
    pub fn new(configured: Option<u64>) -> Self {
        Self {
            sources: Sources::open(&autosize::own_cgroup_dirs(), &autosize::meminfo()),
            configured,
        }
    }

    /// Sets the budget if the limit has changed, and returns the bytes of the kernel that count against the budget. The
    /// former figures stay if the cgroup cannot be read.
    pub fn follow(&self) -> usize {
        if let Ok(now) = self.sources.read() {
            KERNEL.store(now.kernel, Relaxed);
            let former = LIMIT.swap(now.limit, Relaxed);
            if former != now.limit {
                self.adopt(&now, former);
            }
        }
        to_usize(charged(kernel_bytes(), limit_bytes(), self.configured))
    }

    fn adopt(&self, now: &Reading<'_>, former: u64) {
        let (budget, mib) = (self.configured.unwrap_or(now.limit), now.limit >> 20);
        tidegate_engine::memory::set_limit(budget);
        if former != 0 {
            tracing::info!(
                "the system now allows {mib} MiB of memory instead of {} ({}); the sizes that were derived at startup stay until a restart",
                former >> 20,
                now.origin
            );
        }
        if budget > now.limit {
            tracing::warn!(
                "node.memory exceeds the {mib} MiB that the system allows ({}), so the kernel may kill this node: set it to \"auto\"",
                now.origin
            );
        }
    }
}

/// A budget below the limit leaves room for other programs of the cgroup, so the kernel's bytes count only beyond that room.
fn charged(kernel: u64, limit: u64, configured: Option<u64>) -> u64 {
    kernel.saturating_sub(limit.saturating_sub(configured.unwrap_or(limit)))
}

/// The machine's memory, and the files that may allow less.
#[derive(Debug)]
pub(crate) struct Sources {
    machine: u64,
    cgroups: Vec<Cgroup>,
}

#[derive(Debug)]
struct Cgroup {
    /// Each file stands with its path.
    limits: Vec<(String, File)>,
    stat: Option<File>,
}

/// The lowest limit, and what the kernel holds for the cgroup that has it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Reading<'a> {
    pub(crate) limit: u64,
    pub(crate) origin: &'a str,
    kernel: u64,
}

impl Sources {
    /// `meminfo` is the text of `/proc/meminfo`.
    pub(crate) fn open(dirs: &[PathBuf], meminfo: &str) -> Self {
        let kib = figure(meminfo, "MemTotal:");
        Self {
            machine: kib.map_or(1 << 30, |kib| kib << 10),
            cgroups: dirs.iter().filter_map(|dir| Cgroup::open(dir)).collect(),
        }
    }

    /// Returns the reading of a process that no cgroup limits.
    pub(crate) fn of_machine(&self) -> Reading<'_> {
        Reading {
            limit: self.machine,
            origin: "the machine's memory",
            kernel: 0,
        }
    }

    pub(crate) fn read(&self) -> io::Result<Reading<'_>> {
        let (mut lowest, mut stat) = (self.of_machine(), None);
        for cgroup in &self.cgroups {
            for (path, file) in &cgroup.limits {
                // The word "max" means no limit.
                if let Ok(bytes) = text(file)?.trim().parse::<u64>()
                    && bytes < lowest.limit
                {
                    (lowest.limit, lowest.origin) = (bytes, path.as_str());
                    stat = cgroup.stat.as_ref();
                }
            }
        }
        if let Some(stat) = stat {
            lowest.kernel = unreclaimable(&text(stat)?);
        }
        Ok(lowest)
    }
}

impl Cgroup {
    fn open(dir: &Path) -> Option<Self> {
        let open = |name: &&str| {
            let path = dir.join(name);
            Some((path.display().to_string(), File::open(path).ok()?))
        };
        let limits: Vec<_> = LIMIT_FILES.iter().filter_map(open).collect();
        (!limits.is_empty()).then(|| Self {
            limits,
            stat: File::open(dir.join("memory.stat")).ok(),
        })
    }
}

/// The kernel writes the text of a cgroup's file anew for each read from its beginning.
fn text(file: &File) -> io::Result<String> {
    let mut buffer = [0; 8 << 10];
    let length = file.read_at(&mut buffer, 0)?;
    Ok(String::from_utf8_lossy(&buffer[..length]).into_owned())
}

/// Returns the number that follows a name at the beginning of a line.
fn figure(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| {
        let mut words = line.split_whitespace();
        words.next().filter(|first| *first == name)?;
        words.next()?.parse().ok()
    })
}

/// Adds up the sockets, the kernel's own structures and the files in a tmpfs that `memory.stat` lists. The caches of
/// directories and inodes are left out, because they may fill a cgroup and still give way to any allocation. Version 1
/// lists only the files, and charges no sockets.
fn unreclaimable(stat: &str) -> u64 {
    let line = |name: &str| figure(stat, name);
    let structures = match line("kernel") {
        Some(all) => all.saturating_sub(line("slab_reclaimable").unwrap_or(0)),
        None => KERNEL_PARTS.into_iter().filter_map(line).sum(),
    };
    let files = line("total_shmem").or_else(|| line("shmem"));
    line("sock").unwrap_or(0) + structures + files.unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_kernel_cannot_take_back_counts() {
        let older = "anon 9000000\nfile 8000000\nkernel_stack 1\npagetables 2\npercpu 3\nsock 400\nshmem 50\n\
                     shmem_thp 7\nslab_reclaimable 70000\nslab_unreclaimable 3\nslab 70003\n";
        assert_eq!(unreclaimable(older), 459);
        assert_eq!(unreclaimable(&format!("{older}kernel 70010\n")), 460);
        let version_one = "cache 8000000\nrss 9000000\nshmem 50\ntotal_shmem 60\n";
        assert_eq!(unreclaimable(version_one), 60);
    }

    #[test]
    fn the_kernel_first_fills_the_room_that_the_budget_leaves() {
        let budgets = [None, Some(300), Some(200), Some(100)];
        assert_eq!(budgets.map(|it| charged(70, 256, it)), [70, 70, 14, 0]);
    }

    #[test]
    fn the_cgroup_that_has_the_lowest_limit_now_is_read() {
        let pod = tempfile::tempdir().expect("a directory");
        let dirs = [pod.path().join("app"), pod.path().to_owned()];
        std::fs::create_dir(&dirs[0]).expect("creates");
        let write = |name: &str, text: &str| {
            std::fs::write(pod.path().join(name), text).expect("writes");
        };
        write("memory.stat", "sock 30\n");
        write("memory.max", "max\n");
        write("app/memory.stat", "sock 20\n");
        write("app/memory.max", "max\n");
        let sources = Sources::open(&dirs, "MemTotal: 4 kB\n");
        let read = || sources.read().map(|it| (it.limit, it.kernel)).ok();
        assert_eq!(read(), Some((4096, 0)));
        write("app/memory.max", "2000\n");
        assert_eq!(read(), Some((2000, 20)));
        write("memory.max", "1000\n");
        assert_eq!(read(), Some((1000, 30)));
    }
}
