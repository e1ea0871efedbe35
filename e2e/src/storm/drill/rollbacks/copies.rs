//! Copies the disks of nodes that may be running.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use crate::checker::stored::DATABASE_FILE;
use crate::lab::Snapshot;
use crate::node::signal;
use crate::storm::drill::Drill;
use crate::storm::drill::damage::{LOG_FILE, SUMS_FILE};

const STOPPING_MAX: Duration = Duration::from_secs(30);
const PERIOD: Duration = Duration::from_millis(5);
/// A copy that a checkpoint has torn is made again, at most so often.
const COPIES_MAX: usize = 8;
const LOG_HEADER: usize = 32;

impl Drill {
    /// Takes snapshots of one moment. The nodes stand still meanwhile.
    pub(in crate::storm::drill) async fn snapshot(
        &mut self,
        nodes: &[String],
    ) -> Result<Vec<Snapshot>> {
        let mut running = Vec::new();
        for node in nodes {
            self.require_alive(node)?;
            self.site.machine(node).brake.release();
            // A frozen node stays so.
            if let Some(pid) = self.site.pid(node).filter(|pid| !stands_still(*pid)) {
                running.push((node, pid));
            }
        }
        running.iter().try_for_each(|it| signal(it.1, "STOP"))?;
        let deadline = Instant::now() + STOPPING_MAX;
        while !running.iter().all(|it| stands_still(it.1)) {
            ensure!(
                Instant::now() < deadline,
                "missed deadline: a node does not stop"
            );
            tokio::time::sleep(PERIOD).await;
        }
        let mut snapshots = Vec::new();
        for node in nodes {
            snapshots.push(Snapshot::of(&self.site.machine(node).disk)?);
        }
        for (node, pid) in running {
            signal(pid, "CONT")?;
            self.site.machine(node).brake.apply(Some(pid));
        }
        Ok(snapshots)
    }

    /// Copies a node as `rsync` does, which takes subdirectories last: the checksums are newer than the log.
    /// Gives the time at which it began, unless checkpoints have torn every attempt.
    pub(super) async fn copy_running(
        &mut self,
        node: &str,
    ) -> Result<Option<(Duration, Snapshot)>> {
        let (nodes, top) = ([node.to_owned()], self.site.dir.join(node));
        for _ in 0..COPIES_MAX {
            let (since, mut copy) = (self.now(), self.snapshot(&nodes).await?.remove(0));
            self.wait_until_well().await?;
            self.await_writes(1).await?;
            let later = self.snapshot(&nodes).await?.remove(0);
            let mut dirs = copy.dirs_with(DATABASE_FILE);
            // A named database that is known to be rolled back needs another copy.
            dirs.retain(|dir| *dir == top || self.site.shape.nodes > 1);
            dirs.retain(|dir| has_only_logged(dir, &copy, &later));
            if dirs.contains(&top) {
                for dir in dirs {
                    copy.adopt(&later, &dir.join(SUMS_FILE));
                }
                return Ok(Some((since, copy)));
            }
        }
        Ok(None)
    }
}

/// Tells whether a database has had commits between two snapshots, but no checkpoint.
fn has_only_logged(dir: &Path, first: &Snapshot, second: &Snapshot) -> bool {
    let (file, log) = (dir.join(DATABASE_FILE), dir.join(LOG_FILE));
    let (before, after) = (first.bytes(&log), second.bytes(&log));
    first.bytes(&file) == second.bytes(&file)
        && before != after
        && before.get(..LOG_HEADER) == after.get(..LOG_HEADER)
}

/// Tells whether each thread of a process is stopped or has ended.
fn stands_still(pid: u32) -> bool {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task"));
    threads.into_iter().flatten().flatten().all(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        stat.rsplit_once(") ")
            .is_none_or(|(_, state)| state.starts_with(['T', 'Z', 'X']))
    })
}
