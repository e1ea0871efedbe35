//! Whether a copy's bytes are those that it wrote, and what is known when they are not.
//!
//! Every read of an open database is verified against its page's checksum. A read that fails gives
//! [`Error::Corrupt`], or [`Error::Io`] if the disk refused it, and records [`Damage`] in the data directory. The other
//! pages stay readable. If the damage prevents the opening, [`recorded`] tells so after the error.
//!
//! The record lasts until a snapshot replaces the file, a scrub finds that the damage is gone, or an operator accepts the
//! file. Installing a snapshot [keeps](kept) a damaged file. What a node does about damage is not decided here.

mod archive_stall;
mod scrub;

use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::watch;

pub use self::archive_stall::stalls_archive;
pub use self::scrub::{Depth, Scrub, Scrubbed};
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::store::high_water::HIGH_WATER_FILE;
pub use crate::sums::edits::{before_edit, forget_edit, name_pages, unaccepted_edit};
use crate::sums::findings::Record;
pub use crate::sums::findings::{Damage, Kind, discard_kept, kept};
use crate::sums::guard::TIMES_FOUND;
use crate::sums::header::{Header, Seal};
pub use crate::sums::opening::write_sums;
use crate::sums::table;
use crate::{clock, disk};

/// A client that keeps meeting a fault of the engine causes an index check only this often.
const SUSPICION_INTERVAL: Duration = Duration::from_secs(60);
const ACCEPTED: &str = "an operator has accepted the database as it is";

/// How often a database is scrubbed. `Duration::MAX` means only when there is a reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Schedule {
    /// The interval between two readings of all pages.
    pub pages: Duration,
    /// The interval between two index checks.
    pub indexes: Duration,
}

/// The state of a database's checksums.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Checksums {
    /// Every page has one.
    pub is_complete: bool,
    /// When the last scrub ended, or the file was made, in milliseconds since 1970. Zero means never.
    pub scrubbed_ms: i64,
    /// The same for the last index check.
    pub indexes_checked_ms: i64,
}

impl Checksums {
    fn of(header: &Header) -> Self {
        Self {
            is_complete: header.is_complete,
            scrubbed_ms: header.scrubbed_ms,
            indexes_checked_ms: header.indexes_checked_ms,
        }
    }
}

impl Default for Schedule {
    fn default() -> Self {
        let day = Duration::from_secs(24 * 60 * 60);
        Self {
            pages: day,
            indexes: 7 * day,
        }
    }
}

impl Schedule {
    fn due(&self, header: &Header, has_sums: bool, is_touched: bool) -> Option<Depth> {
        // Pages that get their sums from a scrub were never verified, so their structure is checked.
        if (has_sums && !header.is_complete) || is_older(header.indexes_checked_ms, self.indexes) {
            return Some(Depth::Indexes);
        }
        (is_touched || is_older(header.scrubbed_ms, self.pages)).then_some(Depth::Pages)
    }
}

/// A time in the future counts too, so that a clock that was set back delays nothing for long.
fn is_older(ms: i64, age: Duration) -> bool {
    u128::from(clock::now_ms().abs_diff(ms)) >= age.as_millis()
}

/// How often this process has recorded damage.
pub fn times_found() -> u64 {
    TIMES_FOUND.load(Ordering::Relaxed)
}

/// The damage that is recorded in a data directory, open or closed.
pub fn recorded(dir: &Path) -> Option<Damage> {
    Record::Damaged.read(dir)
}

/// The same for [`Engine::edit`].
pub fn edited(dir: &Path) -> Option<Damage> {
    Record::Edited.read(dir)
}

/// The state of the checksums in a data directory, open or closed.
pub fn checksums(dir: &Path) -> Checksums {
    Checksums::of(&Header::of(dir).unwrap_or_default())
}

/// Which scrub a closed database needs now, on a node that keeps checksums.
pub fn scrub_due(dir: &Path, schedule: &Schedule) -> Option<Depth> {
    let seal = Seal::of(dir)?;
    let header = Header::of(dir).unwrap_or_default();
    schedule.due(&header, true, header.seal != seal)
}

/// Does what [`Engine::accept_damage`] does, for a closed database.
pub fn accept(dir: &Path) -> Result<()> {
    let _lock = disk::lock_dir(dir)?;
    note_unlogged(dir, ACCEPTED)?;
    table::remove(dir)?;
    forget_edit(dir)?;
    let mark = dir.join(HIGH_WATER_FILE);
    if mark.exists() {
        std::fs::remove_file(mark)?;
    }
    Record::Edited.remove(dir).and(Record::Damaged.remove(dir))
}

/// The last event after which earlier backups and their log may not lead to the present rows: an edit, accepted or not,
/// accepted damage or rows, or the repair of an index.
pub fn unlogged_change(dir: &Path) -> Option<Damage> {
    let records = edited(dir).into_iter().chain(Record::Accepted.read(dir));
    records.max_by_key(|it| it.found_ms)
}

fn note_unlogged(dir: &Path, detail: &str) -> Result<()> {
    Record::Accepted.write(dir, &Damage::new(Kind::Edited, detail.to_owned(), false))
}

impl Engine {
    /// What is known to be wrong with this copy. This touches no file.
    pub fn damage(&self) -> Option<Damage> {
        self.damages().borrow().clone()
    }

    /// Follows [`Self::damage`]. The receiver does not keep the engine open.
    pub fn damages(&self) -> watch::Receiver<Option<Damage>> {
        self.store().guard().damage()
    }

    /// The state of this copy's checksums.
    pub fn checksums(&self) -> Checksums {
        Checksums::of(&self.store().guard().header())
    }

    /// Tells whether another program, such as SQLite, changed the file while it was closed. The file is well-formed and has
    /// new checksums, so only a comparison of rows can tell whether it is right. The note lasts until
    /// [`Self::accept_edit`], or until the file is replaced. Blocks.
    pub fn edit(&self) -> Option<Damage> {
        edited(self.store().dir())
    }

    /// The edited file is right. Blocks.
    pub fn accept_edit(&self) -> Result<()> {
        forget_edit(self.store().dir())?;
        self.serve_edit()
    }

    /// The edited file may be served and copied, but the evidence stays until the edit is accepted. Blocks.
    pub fn serve_edit(&self) -> Result<()> {
        let dir = self.store().dir();
        if let Some(change) = self.edit().and_then(|_| unlogged_change(dir)) {
            Record::Accepted.write(dir, &change)?;
        }
        Record::Edited.remove(dir)
    }

    /// An operator has chosen this copy's rows over those of the others, which earlier backups may hold. Blocks.
    pub fn accept_rows(&self) -> Result<()> {
        note_unlogged(self.store().dir(), ACCEPTED)?;
        forget_edit(self.store().dir())?;
        Record::Edited.remove(self.store().dir())
    }

    /// The edited file counts as damaged, for this reason. Blocks.
    pub fn reject_edit(&self, detail: &str) {
        self.store().guard().report(Kind::Edited, detail.to_owned());
    }

    /// Takes the file as it is, on an operator's word: its present bytes become the right ones, and its position the
    /// high-water mark. A scrub is due afterwards, which computes the checksums and may find a malformed tree. Blocks.
    pub fn accept_damage(&self) -> Result<()> {
        let guard = self.store().guard();
        if guard.is_log_damaged() {
            return Err(Error::refused(
                "damaged",
                "a damaged write-ahead log cannot be accepted while it is in use; restart the node, which gives up the \
                 commits from the damage on, and accept the database then",
            ));
        }
        let damage = self.damage();
        note_unlogged(self.store().dir(), ACCEPTED)?;
        guard.abandon()?;
        if let Some(rolled_back) = self.rolled_back() {
            self.shared().high_water.lock().reset(rolled_back.head)?;
        }
        self.accept_edit()?;
        damage.map_or(Ok(()), |damage| guard.clear(&damage))
    }

    /// Makes a scrub with an index check due, for example because a copy of this database has failed its check.
    pub fn suspect(&self) {
        let guard = self.store().guard();
        guard.is_suspect.store(true, Ordering::Relaxed);
    }

    /// Which scrub this database needs now: by the schedule, because checksums are missing, because another program has
    /// touched the file, or on suspicion. It is cheap enough to be asked every second. Blocks.
    pub fn scrub_due(&self, schedule: &Schedule) -> Option<Depth> {
        let guard = self.store().guard();
        let is_suspect = guard.is_suspect.load(Ordering::Relaxed)
            && self.damage().is_none()
            && is_older(
                guard.suspected_ms.load(Ordering::Relaxed),
                SUSPICION_INTERVAL,
            );
        match is_suspect {
            true => Some(Depth::Indexes),
            false => schedule.due(
                &guard.header(),
                self.options().checksums,
                guard.surprises() > 0,
            ),
        }
    }
}
