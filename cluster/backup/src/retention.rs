//! What the archive need not keep any more.
//!
//! A restore begins with a base, so what goes is whole: everything before a base that is older than `backup.keep`,
//! while another one is younger. First it is only said that this base is the oldest, and nobody begins with what is
//! before it any more. After a grace period that is removed: a restore that was under way has found its files.
//!
//! Which base is the oldest is written there, too. So any node can go on with it, and what is missing before it is
//! missed by nobody. Before either step that base backup is read back: if it is damaged, the one before it is
//! still needed.

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tidegate_engine::{Seq, clock};
use tidegate_replica::archive::line::Mark;

use super::clock::TimeOrder;
use super::folder::{BASES, Folder, KEPT, LINKS, RENEW};
use super::found::BASE;
use crate::Error;

/// The time from expiry to removal: the retention period again, within bounds.
fn grace(keep: Duration) -> Duration {
    keep.clamp(Duration::from_secs(300), Duration::from_secs(24 * 3600))
}

/// The time between two runs: a tenth of the retention period, within bounds.
fn interval(keep: Duration) -> Duration {
    (keep / 10).clamp(Duration::from_secs(30), Duration::from_secs(3600))
}

/// What is written of the oldest base is shorter than this.
const KEPT_BYTES_MAX: usize = 4096;
/// Digits of a position, with which all names begin.
const DIGITS: usize = 20;

/// What is written of the oldest base.
#[derive(Debug, Serialize, Deserialize)]
struct Kept {
    /// When it became the oldest, in milliseconds since 1970.
    since_ms: i64,
}

/// Removes now and then, beside everything else.
pub struct Retention {
    keep: Duration,
    begun: Option<Instant>,
    thread: Option<JoinHandle<()>>,
}

impl Retention {
    /// Zero keeps everything.
    pub fn new(keep: Duration) -> Self {
        Self {
            keep,
            begun: None,
            thread: None,
        }
    }

    pub(super) fn is_busy(&self) -> bool {
        let thread = self.thread.as_ref();
        thread.is_some_and(|thread| !thread.is_finished())
    }

    /// Begins to remove, if that is due. What fails is told, and tried again.
    pub fn go_on(&mut self, folder: &Folder, now: Instant) {
        let paused = self.begun.map(|begun| now.saturating_duration_since(begun));
        let is_due = paused.is_none_or(|paused| paused >= interval(self.keep));
        if self.keep.is_zero() || self.is_busy() || !is_due {
            return;
        }
        self.begun = Some(now);
        let (folder, keep) = (folder.clone(), self.keep);
        let started =
            tidegate_node::threads::spawn(move || match expire(&folder, keep, clock::now_ms()) {
                Ok(0) => {}
                Ok(removed) => {
                    tracing::info!(removed, "expired backups were removed from the archive")
                }
                Err(why) => {
                    tracing::warn!(%why, "expired backups could not be removed from the archive")
                }
            });
        match started {
            Ok(thread) => self.thread = Some(thread),
            Err(why) => tracing::warn!(%why, "expired backups stay in the archive for now"),
        }
    }
}

/// Gives up what is old enough, and removes what was given up a grace period ago. Says how many things were removed.
pub fn expire(folder: &Folder, keep: Duration, now_ms: i64) -> Result<usize, Error> {
    let before =
        |span: Duration| now_ms.saturating_sub(i64::try_from(span.as_millis()).unwrap_or(i64::MAX));
    if let Some(oldest) = oldest(folder, before(keep))? {
        begin_with(folder, oldest, now_ms)?;
    }
    for mark in folder.kept()?.into_iter().rev() {
        if read(folder, mark)?.since_ms > before(grace(keep)) {
            continue;
        }
        let old = names_before(folder, mark.at)?;
        if old.is_empty() {
            break;
        }
        if is_intact(folder, mark)? {
            folder.remove_all(&old)?;
            return Ok(old.len());
        }
    }
    Ok(0)
}

/// The newest intact base that is older than that, if there is something before it and a younger one behind it.
fn oldest(folder: &Folder, before_ms: i64) -> Result<Option<Mark>, Error> {
    let bases = folder.list_bases(BASES)?;
    let mut all = folder.list_segments(Seq::ZERO)?;
    all.extend(&bases);
    let mut line: Vec<Mark> = bases
        .iter()
        .filter(|mark| !mark.is_left(&all))
        .copied()
        .collect();
    line.pop();
    let (mut order, mut old) = (TimeOrder::default(), Vec::new());
    for mark in line {
        let committed_ms = match folder
            .base_backup(BASES, mark)
            .map_err(Error::with_right_keys)
        {
            Ok(found) => found.base.committed_ms,
            Err(error) if error.is_unreadable() => continue,
            Err(error) => return Err(error),
        };
        if order.admits(committed_ms) && committed_ms < before_ms && Some(&mark) != bases.first() {
            old.push(mark);
        }
    }
    for mark in old.into_iter().rev() {
        if is_intact(folder, mark)? {
            return Ok(Some(mark));
        }
    }
    Ok(None)
}

/// Reads the base backup back, unless a listing shows already that it lacks a piece.
fn is_intact(folder: &Folder, mark: Mark) -> Result<bool, Error> {
    match folder
        .base_backup(BASES, mark)
        .and_then(|found| found.require_pieces().and_then(|()| found.check()))
    {
        Ok(()) => Ok(true),
        Err(error) if error.is_unreadable() => Ok(false),
        Err(error) => Err(error),
    }
}

/// Gives up what lies before a base backup.
pub(crate) fn begin_with(folder: &Folder, base: Mark, now_ms: i64) -> Result<(), Error> {
    let text = serde_json::to_vec(&Kept { since_ms: now_ms }).map_err(Error::failed)?;
    folder.site().create(&kept_name(folder, base), text)?;
    Ok(())
}

pub(crate) fn kept_name(folder: &Folder, mark: Mark) -> String {
    format!("{}/{mark}", folder.below(KEPT))
}

fn read(folder: &Folder, mark: Mark) -> Result<Kept, Error> {
    let name = kept_name(folder, mark);
    let part = folder.site().fetch(&name, 0, KEPT_BYTES_MAX)?;
    let kept = part.and_then(|part| serde_json::from_slice(&part.bytes).ok());
    kept.ok_or_else(|| Error::changed(folder.site(), &name))
}

/// The objects before a position, in the order in which they are removed.
fn names_before(folder: &Folder, first: Seq) -> Result<Vec<String>, Error> {
    let destination = folder.site();
    let is_before = |name: &&String| {
        let at = name.get(..DIGITS).and_then(|digits| digits.parse().ok());
        at.is_some_and(|at| Seq::new(at) < first)
    };
    let mut old = Vec::new();
    for base in destination
        .names(&folder.below(BASES))?
        .iter()
        .filter(is_before)
    {
        let dir = format!("{}/{base}", folder.below(BASES));
        let mut names = destination.names(&dir)?;
        // What says that it is one goes first.
        names.sort_by_key(|name| name != BASE);
        old.extend(names.iter().map(|name| format!("{dir}/{name}")));
    }
    for kind in [LINKS, RENEW, KEPT] {
        let names = destination.names_from(&folder.below(kind), "")?;
        let names = names.iter().filter(is_before);
        old.extend(names.map(|name| format!("{}/{name}", folder.below(kind))));
    }
    Ok(old)
}
