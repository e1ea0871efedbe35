//! Disk space that lets a node start, delete and compact when its volume is full (ADR 280).
//!
//! The reserve is a file of allocated blocks beside the database, so that no other program can take them. It is
//! shortened when a write finds the disk full, and lengthened again when there is space. It has no contents, and its
//! size on the disk is its only state.
//!
//! What is free and what the reserve holds are together the **room**. The database file grows only while that leaves
//! the room above a floor, which depends on the [`Claim`].

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use rustix::fs::{FallocateFlags, fallocate};

use crate::disk::{self, Space};
use crate::error::{Error, Result};

/// The reserve takes a sixteenth of the volume, up to this. With the headroom it stays below the 64 MiB at which a node
/// reports low disk space, so that this comes before any write is rejected.
const BYTES_MAX: u64 = 32 << 20;
/// Clients leave as much again, up to this. It is for the write-ahead log, and for replicas whose files are larger.
const HEADROOM_BYTES_MAX: u64 = 16 << 20;
/// Stays free for small files: votes, and the high-water mark.
const SPARE_BYTES: u64 = 64 << 10;

/// Loans to named databases.
static SHARED_LOANS: AtomicU64 = AtomicU64::new(0);

/// Who wants the database file to grow.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Claim {
    /// A client's transaction.
    Client,
    /// A batch, which the primary has already admitted.
    Batch,
    /// Either, if it deletes: the change log grows by the keys.
    Deletion,
}

/// The reserve of one database.
#[derive(Default)]
pub(crate) struct Reserve {
    path: PathBuf,
    /// A named database uses the reserve of `default`, and leaves it to that engine to fill it.
    is_shared: bool,
    /// The size that it should have; zero until [`Self::keep`] is called.
    bytes: AtomicU64,
    is_short: AtomicBool,
    /// Held while its size changes. True during a [`Loan`].
    is_lent: Mutex<bool>,
}

/// The reserve takes no space back until this is dropped.
pub(crate) struct Loan<'r>(&'r Reserve);

impl Reserve {
    /// The one that this database uses. Changes no file.
    pub(crate) fn of(database: &Path) -> Self {
        let node = database.parent().and_then(disk::node_of);
        let default = node.map(|node| node.join(disk::DATABASE_FILE));
        Self {
            path: default
                .as_deref()
                .unwrap_or(database)
                .with_added_extension("reserve"),
            is_shared: node.is_some(),
            ..Self::default()
        }
    }

    /// How far ahead a database of this size allocates. A node may have thousands of small named ones.
    pub(crate) fn step(&self, database_bytes: u64) -> u64 {
        let step = self.bytes() / 128;
        if self.is_shared {
            step.min(database_bytes / 16)
        } else {
            step
        }
    }

    /// The size that it should have.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// What it holds. A sparse copy of the file holds nothing.
    pub(crate) fn held_bytes(&self) -> u64 {
        std::fs::metadata(&self.path).map_or(0, |file| file.len().min(file.blocks() * 512))
    }

    /// True when the room was last seen below the floor for clients.
    pub(crate) fn is_short(&self) -> bool {
        self.is_short.load(Ordering::Relaxed)
    }

    /// Takes what it lacks, as far as that is free, or makes space for small files.
    pub(crate) fn keep(&self) {
        let is_lent = self.lock();
        let Some(space) = self.space() else {
            return;
        };
        let bytes = (space.total_bytes / 16).min(BYTES_MAX) / SPARE_BYTES * SPARE_BYTES;
        self.bytes.store(bytes, Ordering::Relaxed);
        let held = self.held_bytes();
        let room = held.saturating_add(space.free_bytes);
        self.note_room(room);
        let wanted = bytes.min(room.saturating_sub(2 * SPARE_BYTES));
        if space.free_bytes < SPARE_BYTES {
            // Not without end: another program may take whatever becomes free.
            self.shorten(SPARE_BYTES, bytes / 4 * 3);
        } else if wanted > held
            && !*is_lent
            && !self.is_shared
            && SHARED_LOANS.load(Ordering::Relaxed) == 0
        {
            // A file system that cannot allocate leaves the node with the floors alone.
            let allocate = |file| Ok(fallocate(file, FallocateFlags::empty(), 0, wanted)?);
            self.open().and_then(allocate).ok();
        }
    }

    /// Makes space for the small files of a process that starts.
    pub(crate) fn release_for_start(&self) {
        if !self.is_shared && (self.space()).is_some_and(|space| space.free_bytes < SPARE_BYTES) {
            self.release(SPARE_BYTES, 0);
        }
    }

    /// Runs a write of so many bytes. While it finds the disk full, it is given space and run again.
    pub(crate) fn cover<T, E>(
        &self,
        bytes: u64,
        is_full: impl Fn(&E) -> bool,
        write: impl FnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        self.cover_down_to(0, bytes, is_full, write)
    }

    /// Fails unless the claim may take so many bytes. Then `allocate` takes them.
    pub(crate) fn grant(
        &self,
        claim: Claim,
        bytes: u64,
        allocate: impl FnMut() -> io::Result<()>,
    ) -> Result<()> {
        let floor = self.floor(match claim {
            // A replica that stopped at a batch would end its compaction.
            Claim::Batch if *self.lock() => Claim::Deletion,
            claim => claim,
        });
        if let Some(room) = self.room().map(|room| room.saturating_sub(bytes)) {
            self.note_room(room);
            if room < floor {
                return Err(refusal(claim));
            }
        }
        match self.cover_down_to(floor, bytes, |error| is_full(error.kind()), allocate) {
            Err(error) if is_full(error.kind()) => Err(refusal(claim)),
            // Not every file system can allocate. The checkpoint then finds space within the floor.
            _ => Ok(()),
        }
    }

    /// For a compaction, which may need the reserve and the space that it makes itself.
    pub(crate) fn lend(&self) -> Loan<'_> {
        *self.lock() = true;
        SHARED_LOANS.fetch_add(self.is_shared.into(), Ordering::Relaxed);
        Loan(self)
    }

    fn cover_down_to<T, E>(
        &self,
        floor: u64,
        bytes: u64,
        is_full: impl Fn(&E) -> bool,
        mut write: impl FnMut() -> Result<T, E>,
    ) -> Result<T, E> {
        loop {
            let written = write();
            if !written.as_ref().is_err_and(&is_full) {
                return written;
            }
            self.is_short.store(true, Ordering::Relaxed);
            if !self.release(bytes.max(SPARE_BYTES), floor) {
                return written;
            }
        }
    }

    fn floor(&self, claim: Claim) -> u64 {
        let bytes = self.bytes();
        match claim {
            Claim::Client => bytes + bytes.min(HEADROOM_BYTES_MAX),
            Claim::Batch => bytes - bytes / 64,
            Claim::Deletion => bytes / 2,
        }
    }

    fn note_room(&self, room: u64) {
        let is_short = room < self.floor(Claim::Client);
        self.is_short.store(is_short, Ordering::Relaxed);
    }

    fn room(&self) -> Option<u64> {
        let _steady = self.lock();
        Some(self.space()?.free_bytes.saturating_add(self.held_bytes()))
    }

    /// `None` where the file system does not tell.
    fn space(&self) -> Option<Space> {
        let space = disk::space(self.path.parent()?).ok();
        space.filter(|space| space.total_bytes > 0)
    }

    /// Gives up to so many bytes to the file system, and keeps `floor`. False when it gave nothing.
    fn release(&self, bytes: u64, floor: u64) -> bool {
        let _steady = self.lock();
        self.shorten(bytes, floor)
    }

    fn shorten(&self, bytes: u64, floor: u64) -> bool {
        let held = self.held_bytes();
        let left = held.saturating_sub(bytes).max(floor);
        left < held && self.open().and_then(|file| file.set_len(left)).is_ok()
    }

    fn open(&self) -> io::Result<File> {
        let mut options = OpenOptions::new();
        options.write(true).create(true).truncate(false).mode(0o600);
        options.open(&self.path)
    }

    fn lock(&self) -> MutexGuard<'_, bool> {
        self.is_lent.lock()
    }
}

impl Loan<'_> {
    /// Gives up to so many bytes to the file system.
    pub(crate) fn take(&self, bytes: u64) {
        self.0.release(bytes, 0);
    }
}

impl Drop for Loan<'_> {
    fn drop(&mut self) {
        *self.0.lock() = false;
        SHARED_LOANS.fetch_sub(self.0.is_shared.into(), Ordering::Relaxed);
        self.0.keep();
    }
}

/// True for the errors of a disk or a quota that is used up.
pub(crate) fn is_full(kind: io::ErrorKind) -> bool {
    matches!(
        kind,
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

fn refusal(claim: Claim) -> Error {
    Error::NoSpace(String::from(match claim {
        Claim::Client => {
            "the database cannot grow, because the rest of the disk is reserved; delete rows, drop a table, or \
             enlarge the volume"
        }
        Claim::Batch => {
            "the database cannot grow, because the rest of the disk is reserved; free space, or enlarge the volume"
        }
        Claim::Deletion => TOO_LARGE,
    }))
}

/// What a transaction is told that the reserve is too small for.
pub(crate) const TOO_LARGE: &str = "the transaction needs more disk space than is left; delete rows in smaller steps, \
                                    drop a table, or enlarge the volume";
