//! What was found wrong with a database, recorded beside it, and the damaged files that are kept.
//!
//! The records are named like companions of the database file, so every release removes them when it replaces that file.

use std::collections::BTreeMap;
use std::fmt;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use crate::clock;
use crate::disk::{self, DATABASE_FILE};
use crate::error::{Error, Result};

pub(crate) const LOG_FILE: &str = "tidegate.db-wal";
const KEPT_DIR: &str = "damaged";

/// A failing disk may refuse a record. The process then remembers it here.
static UNWRITTEN: Mutex<BTreeMap<PathBuf, Damage>> = Mutex::new(BTreeMap::new());

/// What is wrong. A later kind is harder to get rid of, and replaces the record of an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// The disk has failed the same read twice.
    Unreadable,
    /// A page of the database does not match its checksum, or the file ends before it.
    Page,
    /// A frame of the write-ahead log does not match its checksum. The copy commits nothing while that lasts.
    Frame,
    /// All checksums match, but an index differs from its table, or a tree is malformed.
    Index,
    /// Another program has changed the file.
    Edited,
    /// The write-ahead log ended before commits that were durable. The copy's position is lower than it was.
    LostCommits,
}

/// A finding about one copy of a database.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Damage {
    /// What is wrong.
    pub kind: Kind,
    /// One sentence for people, without advice.
    pub detail: String,
    /// When it was found, in milliseconds since 1970.
    pub found_ms: i64,
    /// It was found while the database was being opened.
    pub at_startup: bool,
}

/// The file of a finding.
#[derive(Clone, Copy)]
pub(crate) enum Record {
    Damaged,
    /// The file is well-formed and has new sums, but its rows are not known to be right.
    Edited,
    /// An edited or damaged file was taken as it is, so earlier backups may hold other rows.
    Accepted,
    /// The first edit that nobody has accepted.
    Unaccepted,
    /// This damage keeps the archive from going on.
    Unarchivable,
}

impl Kind {
    const WORDS: [(Self, &str); 6] = [
        (Self::Unreadable, "unreadable"),
        (Self::Page, "page"),
        (Self::Frame, "frame"),
        (Self::Index, "index"),
        (Self::Edited, "edited"),
        (Self::LostCommits, "lost_commits"),
    ];

    /// Its name in records, in JSON and in metrics.
    pub fn word(self) -> &'static str {
        Self::WORDS[self as usize].1
    }
}

impl Damage {
    pub(crate) fn new(kind: Kind, detail: String, at_startup: bool) -> Self {
        Self {
            kind,
            detail,
            found_ms: clock::now_ms(),
            at_startup,
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let mut fields = text.trim_end().splitn(4, ' ');
        let word = fields.next()?;
        Some(Self {
            kind: Kind::WORDS.iter().find(|(_, it)| *it == word)?.0,
            found_ms: fields.next()?.parse().ok()?,
            at_startup: fields.next()? == "startup",
            detail: fields.next()?.to_owned(),
        })
    }
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.detail)
    }
}

impl Record {
    fn name(self) -> &'static str {
        match self {
            Self::Damaged => "tidegate.db-damaged",
            Self::Edited => "tidegate.db-edited",
            Self::Accepted => "tidegate.db-accepted",
            Self::Unaccepted => "tidegate.db-unaccepted",
            Self::Unarchivable => "tidegate.db-unarchivable",
        }
    }

    pub(crate) fn read(self, dir: &Path) -> Option<Damage> {
        let path = dir.join(self.name());
        if let Some(damage) = UNWRITTEN.lock().get(&path) {
            return Some(damage.clone());
        }
        path.exists().then_some(())?;
        let text = std::fs::read_to_string(&path).unwrap_or_default();
        Some(Damage::parse(&text).unwrap_or_else(|| Damage {
            // Nothing less than the worst can be assumed.
            kind: Kind::LostCommits,
            detail: format!("{} records damage, and cannot be read", self.name()),
            found_ms: 0,
            at_startup: true,
        }))
    }

    /// After an error, the record lasts only as long as the process.
    pub(crate) fn write(self, dir: &Path, damage: &Damage) -> Result<()> {
        let path = dir.join(self.name());
        UNWRITTEN.lock().insert(path.clone(), damage.clone());
        let when = match damage.at_startup {
            true => "startup",
            false => "running",
        };
        let (kind, found_ms) = (damage.kind.word(), damage.found_ms);
        disk::replace(&path, |file| {
            Ok(writeln!(file, "{kind} {found_ms} {when} {damage}")?)
        })?;
        UNWRITTEN.lock().remove(&path);
        Ok(())
    }

    pub(crate) fn remove(self, dir: &Path) -> Result<()> {
        let path = dir.join(self.name());
        UNWRITTEN.lock().remove(&path);
        match std::fs::remove_file(path) {
            Ok(()) => disk::sync_dir(dir),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    pub(crate) fn remove_all(dir: &Path) -> Result<()> {
        Self::Accepted.remove(dir)?;
        Self::Unaccepted.remove(dir)?;
        Self::Unarchivable.remove(dir)?;
        Self::Edited.remove(dir).and(Self::Damaged.remove(dir))
    }
}

/// The folders that hold a data directory's damaged files, the oldest first.
pub fn kept(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir.join(KEPT_DIR)).into_iter().flatten();
    let mut folders: Vec<_> = entries.flatten().map(|entry| entry.path()).collect();
    folders.sort();
    folders
}

/// Deletes the [`kept`] files. Call it once the rows of their replacement are proven.
pub fn discard_kept(dir: &Path) -> Result<()> {
    match std::fs::remove_dir_all(dir.join(KEPT_DIR)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Ok(()),
    }
}

/// Keeps the files of a database that is about to be replaced, if it is damaged. The step can be repeated.
pub(crate) fn keep_replaced(dir: &Path) -> Result<()> {
    let Some(damage) = Record::Damaged.read(dir) else {
        return Ok(());
    };
    let folder = new_folder(dir, damage.found_ms)?;
    for name in [DATABASE_FILE, LOG_FILE, Record::Damaged.name()] {
        let (from, to) = (dir.join(name), folder.join(name));
        if from.exists() && !to.exists() {
            // With a link, the directory never looks empty to a node that starts.
            std::fs::hard_link(&from, &to).or_else(|_| std::fs::rename(&from, &to))?;
        }
    }
    disk::sync_dir(&folder)
}

/// Copies a write-ahead log before the engine overwrites what lies behind its damage.
pub(crate) fn keep_log(dir: &Path) -> Result<PathBuf> {
    let folder = new_folder(dir, clock::now_ms())?;
    // SQLite must not apply it to a later state of the database that is kept in the same folder.
    let to = folder.join("cut-short.wal");
    if let Err(error) = std::fs::copy(dir.join(LOG_FILE), &to) {
        std::fs::remove_dir_all(&folder).ok();
        return Err(Error::Io(format!("cannot write {}: {error}", to.display())));
    }
    std::fs::File::open(&to)?.sync_all()?;
    disk::sync_dir(&folder).map(|()| to)
}

/// A disk may damage each replacement before it is proven. Those held nothing of their own, so of the databases only the
/// first and the last are kept.
fn new_folder(dir: &Path, found_ms: i64) -> Result<PathBuf> {
    let folder = dir.join(KEPT_DIR).join(found_ms.to_string());
    let is_earlier = |other: &PathBuf| *other != folder && other.join(DATABASE_FILE).exists();
    for other in kept(dir).into_iter().filter(is_earlier).skip(1) {
        std::fs::remove_dir_all(other)?;
    }
    disk::create_dir(&folder)?;
    disk::sync_dir(&dir.join(KEPT_DIR))?;
    disk::sync_dir(dir).map(|()| folder)
}
