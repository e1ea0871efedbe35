//! The first sector of the file of sums: the state in which the node left its files, and when it last checked them.
//!
//! The header is mostly written without a sync. An older version of it only causes more checking, except for
//! [`Header::durable`], which is cleared durably before the write-ahead log restarts.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use super::version::Version;
use super::{sector, table};
use crate::disk::{self, DATABASE_FILE};

const MAGIC: u64 = u64::from_le_bytes(*b"TGSUMS01");
/// Verifying a file up to this size is about as quick as waiting for the file system's clock.
pub(super) const SMALL_BYTES: u64 = 8 << 20;
/// These keep `ctime` themselves: ext4, XFS, Btrfs, ZFS, F2FS, tmpfs and OverlayFS.
const KNOWN_FILE_SYSTEMS: [u32; 7] = [
    0xef53,
    0x5846_5342,
    0x9123_683e,
    0x2fc1_2fc1,
    0xf2f5_2010,
    0x0102_1994,
    0x794c_7630,
];

static PROCESS: LazyLock<u64> = LazyLock::new(|| disk::nonce().unwrap_or(1));

/// The attributes of a database file. Every write through the file system changes them. The default matches no file.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Seal {
    pub inode: u64,
    pub bytes: u64,
    modified_ns: u64,
    changed_ns: u64,
}

/// So many frames of the write-ahead log that has these salts. The last of them is a commit.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LogMark {
    pub salts: u64,
    pub frames: u64,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Header {
    /// This is zero until a new database has its first page.
    pub page_bytes: u64,
    /// Every page has a sum.
    pub is_complete: bool,
    pub seal: Seal,
    /// The process that wrote the header.
    pub process: u64,
    /// These frames were synced, and are not yet in the database.
    pub durable: LogMark,
    /// All of this log is in the database, although its bytes stay on the disk.
    pub spent: LogMark,
    pub scrubbed_ms: i64,
    pub indexes_checked_ms: i64,
    /// The node synced each commit, so its high-water mark is never ahead of its log.
    pub syncs_commits: bool,
    /// What the file held when it was last closed. This is forgotten when the node changes the file.
    pub version: Option<Version>,
}

impl Seal {
    pub(crate) fn of(dir: &Path) -> Option<Self> {
        let file = std::fs::metadata(dir.join(DATABASE_FILE)).ok()?;
        Some(Self {
            inode: file.ino(),
            bytes: file.len(),
            modified_ns: nanoseconds(file.mtime(), file.mtime_nsec()),
            changed_ns: nanoseconds(file.ctime(), file.ctime_nsec()),
        })
    }

    /// True if a file still has this length and time of modification, as after a faithful copy or a fault of the disk.
    pub(super) fn is_unmodified_in(self, found: Self, sums: &File) -> bool {
        (self.bytes, self.modified_ns) == (found.bytes, found.modified_ns)
            && (found.changed_ns > found.modified_ns || self.is_older_than(sums))
    }

    /// A write within the same tick of the file system's clock would have left the attributes as they are.
    fn is_older_than(self, sums: &File) -> bool {
        let found = sums.metadata();
        found.is_ok_and(|it| nanoseconds(it.mtime(), it.mtime_nsec()) > self.changed_ns)
    }
}

impl Header {
    /// Reads the header of a data directory, which may be open.
    pub(crate) fn of(dir: &Path) -> Option<Self> {
        Self::read(&File::open(table::path_in(dir)).ok()?)
    }

    pub(super) fn read(sums: &File) -> Option<Self> {
        let words = sector::read(sums, 0).filter(|words| words[0] == MAGIC)?;
        let mark = |at: usize| LogMark {
            salts: words[at],
            frames: words[at + 1],
        };
        Some(Self {
            page_bytes: words[1],
            is_complete: words[2] == 1,
            seal: Seal {
                inode: words[3],
                bytes: words[4],
                modified_ns: words[5],
                changed_ns: words[6],
            },
            process: words[7],
            durable: mark(8),
            spent: mark(10),
            scrubbed_ms: words[12].cast_signed(),
            indexes_checked_ms: words[13].cast_signed(),
            syncs_commits: words[14] == 1,
            version: (words[15] > 0).then_some(Version {
                bytes: words[15],
                position: words[16],
                changes: words[17],
            }),
        })
    }

    pub(super) fn write(&self, sums: &File) -> io::Result<()> {
        let fields = [
            MAGIC,
            self.page_bytes,
            self.is_complete.into(),
            self.seal.inode,
            self.seal.bytes,
            self.seal.modified_ns,
            self.seal.changed_ns,
            *PROCESS,
            self.durable.salts,
            self.durable.frames,
            self.spent.salts,
            self.spent.frames,
            self.scrubbed_ms.cast_unsigned(),
            self.indexes_checked_ms.cast_unsigned(),
            self.syncs_commits.into(),
            self.version.map_or(0, |it| it.bytes),
            self.version.map_or(0, |it| it.position),
            self.version.map_or(0, |it| it.changes),
        ];
        let mut words = [0; sector::WORDS];
        words[..fields.len()].copy_from_slice(&fields);
        sector::write(sums, 0, &words)
    }

    /// Writes the header of a database that is being closed, late enough for its seal to count.
    pub(super) fn write_last(&self, sums: &File) -> io::Result<()> {
        for _ in 0..20 {
            self.write(sums)?;
            if self.seal.bytes <= SMALL_BYTES || self.seal.is_older_than(sums) {
                break;
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }

    /// True when no program has written to a file with these attributes since this header was written. A change of role
    /// reopens the database, so the seal of this process counts on every file system.
    pub(super) fn vouches_for(&self, found: Seal, sums: &File) -> bool {
        let is_known = |kind| KNOWN_FILE_SYSTEMS.contains(&kind);
        self.seal == found
            && found.is_older_than(sums)
            && (self.process == *PROCESS
                || rustix::fs::fstatfs(sums).is_ok_and(|it| is_known(it.f_type as u32)))
    }
}

fn nanoseconds(seconds: i64, more: i64) -> u64 {
    let whole = seconds.wrapping_mul(1_000_000_000);
    whole.wrapping_add(more).cast_unsigned()
}
