//! The files of the control plane: small, each replaced as a whole.
//!
//! ```text
//! <data_dir>/control/
//!   member    this member's number and name, made once
//!   vote      whom it voted for
//!   log       entries that are not in `state` yet, and a few before them
//!   state     what was agreed on, and up to which entry
//!   promise   the epoch that this member has promised
//!   floor     how far writes were acknowledged; written in the background, and ignored if it is damaged
//!   lease     `cluster.lease` as the last run had it
//!   former    the names of members, past and present
//!   recovery  the recovery that made this member, or is to
//!   outranked the epoch of a recovery that has left this member behind
//!   adopted   the state of another member, which the next start takes for its own
//!   yielded   what this member has given up with its former history, until it has rejoined
//!   probe     nothing; written to see whether the disk takes something again
//!   pace      nothing; written regularly to measure the disk
//! ```
//!
//! ```text
//! offset  size
//!      0     4  "TGCP"
//!      4     4  version, u32 little endian: 1
//!      8     4  CRC-32C of the body, u32 little endian
//!     12        the body, JSON
//! ```
//!
//! A change is durable when [`Files::replace`] returns: temporary file, fsync, rename, fsync of the
//! directory. A crash on the way leaves the old content or the new one, never a mixture, so there
//! is no torn end to tell from damage: whatever does not read back is damage, and the node does
//! not start with it. All of it takes a few kilobytes.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{Error, ErrorKind, Result, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, RwLock};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tidegate_engine::watchdog;

/// Name of the directory inside a data directory.
pub const CONTROL_DIR: &str = "control";

/// Name of the file that holds the voters' floor.
pub(super) const FLOOR: &str = "floor";

const MAGIC: [u8; 4] = *b"TGCP";
const VERSION: u32 = 1;
const HEAD_BYTES: usize = 12;

/// See the module's head.
#[derive(Debug, Clone)]
pub struct Files {
    dir: PathBuf,
    trouble: Arc<Mutex<Trouble>>,
    /// Held for reading by whoever writes a file.
    is_closed: Arc<RwLock<bool>>,
}

/// What is known of a disk that does not take what it is given.
#[derive(Debug, Default)]
struct Trouble {
    /// Files that are being written, and since when.
    under_way: BTreeMap<String, Instant>,
    /// Since when whatever was tried has failed.
    failed: Option<Instant>,
    /// How long the last replacement took.
    took: Duration,
    /// When the rehearsal began that is under way.
    rehearsal: Option<Instant>,
    has_rehearsal_failed: bool,
}

/// What replaces a file, in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Step {
    Write,
    Sync,
    Rename,
    SyncDirectory,
}

const STEPS: [Step; 4] = [Step::Write, Step::Sync, Step::Rename, Step::SyncDirectory];

impl Files {
    /// Returns the stored floor. A floor is no promise, so a member starts without one that it cannot read.
    pub(super) fn floor(&self) -> super::floor::Floor {
        let stored = self.read(FLOOR).unwrap_or_else(|error| {
            tracing::warn!(cause = %error.kind(), "control/floor cannot be read; the primary will send it again");
            None
        });
        stored.unwrap_or_default()
    }

    /// Those of a data directory; makes the directories if they are not there.
    pub fn open(data_dir: &Path) -> Result<Self> {
        let dir = data_dir.join(CONTROL_DIR);
        let mut builder = DirBuilder::new();
        builder.recursive(true).mode(0o700).create(&dir)?;
        File::open(data_dir)?.sync_all()?;
        Ok(Self {
            dir,
            trouble: Arc::default(),
            is_closed: Arc::default(),
        })
    }

    /// True if the data directory belongs to a managed cluster.
    pub fn exist(data_dir: &Path) -> bool {
        data_dir.join(CONTROL_DIR).exists()
    }

    /// A file's content; `None` if it was never written.
    pub fn read<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>> {
        let path = self.dir.join(name);
        let bytes = match std::fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let damaged = |what: String| {
            let advice = "this member's voting state is unreliable. Stop the node, move its data directory away, and start \
                 it empty: it rejoins as a new member";
            Error::new(
                ErrorKind::InvalidData,
                format!("{} {what}: {advice}", path.display()),
            )
        };
        let body = body_of(&bytes).map_err(|what| damaged(what.to_owned()))?;
        let value = serde_json::from_slice(body);
        Ok(Some(value.map_err(|error| {
            damaged(format!("has invalid content ({error})"))
        })?))
    }

    /// Puts new content in a file's place. Durable when it returns.
    pub fn replace(&self, name: &str, content: &impl Serialize) -> Result<()> {
        let bytes = encode(content)?;
        let is_closed = self.is_closed.read();
        if *is_closed {
            return Err(Error::other("this member has stopped"));
        }
        let begun = Instant::now();
        let mut trouble = self.trouble.lock();
        trouble.under_way.insert(name.to_owned(), begun);
        drop(trouble);
        let mut steps = STEPS.iter();
        let written = steps.try_for_each(|step| self.take(*step, name, &bytes));
        let mut trouble = self.trouble.lock();
        trouble.under_way.remove(name);
        trouble.took = begun.elapsed();
        trouble.failed = match &written {
            Ok(()) => None,
            Err(_) => trouble.failed.or(Some(begun)),
        };
        written
    }

    /// Replaces a file that no vote depends on. It affects neither [`Self::failing_for`] nor the measured pace.
    pub(super) fn replace_aside(&self, name: &str, content: &impl Serialize) -> Result<()> {
        let bytes = encode(content)?;
        let is_closed = self.is_closed.read();
        if *is_closed {
            return Ok(());
        }
        STEPS
            .iter()
            .try_for_each(|step| self.take(*step, name, &bytes))
    }

    /// Replaces a file that nobody reads, to measure the disk. It does not affect [`Self::failing_for`].
    pub(super) fn rehearse(&self) {
        let is_closed = self.is_closed.read();
        if *is_closed {
            return;
        }
        let begun = Instant::now();
        self.trouble.lock().rehearsal = Some(begun);
        let written = encode(&()).and_then(|bytes| {
            STEPS
                .iter()
                .try_for_each(|step| watchdog::watch(0, || self.take(*step, "pace", &bytes)))
        });
        let mut trouble = self.trouble.lock();
        (trouble.rehearsal, trouble.took) = (None, begun.elapsed());
        trouble.has_rehearsal_failed = written.is_err();
    }

    /// How long a replacement takes, by the last one and those under way. It is `None` while they fail.
    pub(super) fn store_time(&self) -> Option<Duration> {
        let trouble = self.trouble.lock();
        let under_way = trouble.under_way.values().chain(&trouble.rehearsal);
        let longest = under_way
            .map(Instant::elapsed)
            .fold(trouble.took, Duration::max);
        (trouble.failed.is_none() && !trouble.has_rehearsal_failed).then_some(longest)
    }

    /// Removes a file, if it is there. Durable when it returns.
    pub(super) fn remove(&self, name: &str) -> Result<()> {
        match std::fs::remove_file(self.dir.join(name)) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
            _ => File::open(&self.dir)?.sync_all(),
        }
    }

    /// Waits for the writes under way. No clone writes afterwards, so another member may take the directory.
    pub(super) fn close(&self) {
        *self.is_closed.write() = true;
    }

    /// For how long the disk has been hanging, full, or out of order; `None` if it is not known to be.
    pub fn failing_for(&self) -> Option<Duration> {
        let trouble = self.trouble.lock();
        let since = trouble.under_way.values().copied().chain(trouble.failed);
        since.min().map(|since| since.elapsed())
    }

    fn take(&self, step: Step, name: &str, bytes: &[u8]) -> Result<()> {
        let temporary = self.dir.join(format!("{name}.new"));
        match step {
            Step::Write => {
                let mut options = OpenOptions::new();
                options.write(true).create(true).truncate(true).mode(0o600);
                options.open(&temporary)?.write_all(bytes)
            }
            Step::Sync => File::open(&temporary)?.sync_all(),
            Step::Rename => std::fs::rename(&temporary, self.dir.join(name)),
            Step::SyncDirectory => File::open(&self.dir)?.sync_all(),
        }
    }
}

fn encode(content: &impl Serialize) -> Result<Vec<u8>> {
    let body = serde_json::to_vec(content)?;
    let mut bytes = Vec::with_capacity(HEAD_BYTES + body.len());
    bytes.extend_from_slice(&MAGIC);
    bytes.extend_from_slice(&VERSION.to_le_bytes());
    bytes.extend_from_slice(&crc32c::crc32c(&body).to_le_bytes());
    bytes.extend_from_slice(&body);
    Ok(bytes)
}

fn body_of(bytes: &[u8]) -> std::result::Result<&[u8], &'static str> {
    let (head, body) = bytes.split_at_checked(HEAD_BYTES).ok_or("is too short")?;
    let word = |at: usize| u32::from_le_bytes(head[at..at + 4].try_into().expect("four bytes"));
    if head[..4] != MAGIC {
        return Err("does not begin with TGCP");
    }
    if word(4) != VERSION {
        return Err("has an unknown version");
    }
    match word(8) == crc32c::crc32c(body) {
        true => Ok(body),
        false => Err("is damaged"),
    }
}

#[cfg(test)]
pub(super) mod testing {
    use super::*;

    /// What a crash may leave of the replacement of a file that was cut off behind `done` steps,
    /// with what was not synced lost in each possible way. Each is the content that `look` then
    /// finds; it is called for every one of them.
    pub fn crash(
        data_dir: &Path,
        name: &str,
        content: &impl Serialize,
        done: usize,
        mut look: impl FnMut(),
    ) {
        let files = Files::open(data_dir).unwrap();
        let (path, temporary) = (files.dir.join(name), files.dir.join(format!("{name}.new")));
        let before = std::fs::read(&path).ok();
        let bytes = encode(content).unwrap();
        for step in &STEPS[..done] {
            files.take(*step, name, &bytes).unwrap();
        }
        look();
        if done == 1 {
            // Written and not synced: any part of it may be there.
            for kept in [0, 1, bytes.len() / 2] {
                std::fs::write(&temporary, &bytes[..kept]).unwrap();
                look();
            }
        }
        if done == 3 {
            // Renamed, and the directory not synced: the old name may be back.
            match before {
                Some(before) => std::fs::write(&path, before).unwrap(),
                None => std::fs::remove_file(&path).unwrap(),
            }
            look();
        }
    }

    /// Steps of a replacement.
    pub const STEPS_MAX: usize = STEPS.len();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crash_leaves_the_old_content_or_the_new_and_the_new_once_it_is_durable() {
        for before in [None, Some("old")] {
            for done in 0..=testing::STEPS_MAX {
                let dir = tempfile::tempdir().unwrap();
                let files = Files::open(dir.path()).unwrap();
                if let Some(before) = before {
                    files.replace("vote", &before).unwrap();
                }
                testing::crash(dir.path(), "vote", &"new", done, || {
                    let found: Option<String> = files.read("vote").unwrap();
                    let found = found.as_deref();
                    let is_durable = done == testing::STEPS_MAX;
                    assert!(found == Some("new") || (found == before && !is_durable));
                });
                // And it goes on from there.
                files.replace("vote", &"next").unwrap();
                let found: Option<String> = files.read("vote").unwrap();
                assert_eq!(found.as_deref(), Some("next"));
            }
        }
    }

    #[test]
    fn a_disk_fails_until_something_is_written() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::open(dir.path()).unwrap();
        let new = dir.path().join(CONTROL_DIR).join("vote.new");
        std::os::unix::fs::symlink("/dev/full", &new).unwrap();
        assert!(files.failing_for().is_none());
        assert!(files.replace("vote", &1).is_err() && files.failing_for().is_some());
        files.clone().replace("log", &1).unwrap();
        assert!(files.failing_for().is_none());
    }

    #[test]
    fn whatever_does_not_read_back_is_damage() {
        let dir = tempfile::tempdir().unwrap();
        let files = Files::open(dir.path()).unwrap();
        files.replace("log", &vec![1, 2, 3]).unwrap();
        let path = dir.path().join(CONTROL_DIR).join("log");
        let good = std::fs::read(&path).unwrap();
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0x20;
            std::fs::write(&path, &bad).unwrap();
            assert!(files.read::<Vec<i32>>("log").is_err(), "byte {at}");
            std::fs::write(&path, &good[..at]).unwrap();
            assert!(files.read::<Vec<i32>>("log").is_err(), "cut at {at}");
        }
        std::fs::write(&path, &good).unwrap();
        let error = files.read::<String>("log").unwrap_err().to_string();
        assert!(error.contains("start it empty"), "{error}");
    }
}
