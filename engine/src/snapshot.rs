//! Snapshots: a whole database for a node that cannot be fed from the log.
//!
//! The sending side copies the pages of one read view, so the copy is a committed state and
//! knows its own position (`max(change_id)` is in it). While the view is open no checkpoint
//! can truncate the write-ahead log, and a network can be slow for hours; so the pages go
//! into a local spool file, at disk speed, and what is there of it is what is streamed
//! ([`Growing`]). The spool has no name: a crash leaves nothing behind.
//!
//! The receiving side writes into a [`Staging`] directory. What arrives is believed only
//! when its length and its hash are those that were promised, and when every page, row and index is
//! sound (`checks::file_check`) after it was made a replica's: triggers dormant, nothing of the
//! sender's own bookkeeping left. Then it is put in place by one rename. That both nodes hold the same
//! rows is proven afterwards, by a pass.
//!
//! A copy of pages keeps every row id and every byte of every value, which a row-wise copy
//! would have to prove.

use std::fs::{File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;
use xxhash_rust::xxh3::Xxh3;

use crate::adapter::{Connection, Reads};
use crate::change::Seq;
use crate::checks::integrity::Integrity;
use crate::checks::{file_check, live_check};
use crate::disk::{self, EarlySync};
use crate::error::{Error, Result};
use crate::log::view::{ReadView, read_head};
use crate::migrate::corrections::local::check_for_replica;
use crate::names;
use crate::progress::{Progress, Step};
use crate::schema::triggers;
use crate::store::Store;
use crate::store::staging::Staging;

pub mod adopt;
pub mod inert;
pub mod quarantine;
pub mod restored;
pub mod small;

use restored::Restoring;

/// Bytes handed to a sink at a time.
pub const CHUNK_BYTES: usize = 256 << 10;

/// Bytes after which what has arrived is brought to the disk.
const SYNC_BYTES: u64 = 32 << 20;

/// Size and hash of a copied database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Content {
    /// Length in bytes.
    pub bytes: u64,
    /// xxh3-128 of all bytes.
    pub hash: u128,
}

/// A database copied into a spool file, ready to be sent at any pace, to any number of
/// receivers.
pub struct Snapshot {
    spool: File,
    content: Content,
    position: Seq,
}

/// A copy under way: what is there of it can be sent already.
pub struct Growing {
    spool: File,
    bytes: u64,
    position: Seq,
    copied: watch::Receiver<u64>,
}

/// A snapshot on its way in.
pub struct Installer {
    staging: Staging,
    file: File,
    hash: Xxh3,
    bytes: u64,
    synced: EarlySync,
    progress: Arc<Progress>,
}

/// A snapshot that arrived whole and was checked.
pub struct Checked {
    staging: Staging,
    position: Seq,
    bytes: u64,
}

impl Snapshot {
    /// Copies the database as it is now. Holds a read view for as long as the copy takes
    /// (hundreds of megabytes a second), and needs as much free space as the database has.
    pub fn take(store: &Store) -> Result<Self> {
        Self::take_unless(store, &|| false)
    }

    /// The same, given up between two chunks when `stop` says so.
    pub fn take_unless(store: &Store, stop: &dyn Fn() -> bool) -> Result<Self> {
        Self::take_beside(store, stop, drop)
    }

    /// The same for a caller that sends it meanwhile: `begun` is called before the first page is copied.
    pub fn take_beside(
        store: &Store,
        stop: &dyn Fn() -> bool,
        begun: impl FnOnce(Growing),
    ) -> Result<Self> {
        let mut reader = store.reader()?;
        let mut view = ReadView::begin_long(&mut reader, store.gate())?;
        Self::copy(&mut view, store, stop, begun)
    }

    /// The same for what a view of this store shows.
    pub fn take_in(
        view: &mut ReadView<'_>,
        store: &Store,
        stop: &dyn Fn() -> bool,
    ) -> Result<Self> {
        Self::copy(view, store, stop, drop)
    }

    fn copy(
        view: &mut ReadView<'_>,
        store: &Store,
        stop: &dyn Fn() -> bool,
        begun: impl FnOnce(Growing),
    ) -> Result<Self> {
        let bytes = page_size(view)? as u64 * page_count(view)?;
        disk::require_space(store.dir(), bytes)?;
        let mut spool = disk::unnamed_file("outgoing", store.dir())?;
        let copied = watch::Sender::new(0);
        begun(Growing {
            spool: spool.try_clone()?,
            bytes,
            position: view.head(),
            copied: copied.subscribe(),
        });
        let content = copy_pages(view, &mut |chunk| {
            if stop() {
                return Err(Error::Closed);
            }
            spool.write_all(chunk)?;
            copied.send_modify(|copied| *copied += chunk.len() as u64);
            Ok(())
        })?;
        Ok(Self {
            spool,
            content,
            position: view.head(),
        })
    }

    /// Size and hash.
    pub fn content(&self) -> Content {
        self.content
    }

    /// The position of the copied state.
    pub fn position(&self) -> Seq {
        self.position
    }

    /// Reads from a place in the copy; 0 at its end. Safe from several threads.
    pub fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<usize> {
        let left = self.content.bytes.saturating_sub(offset);
        let wanted = buffer
            .len()
            .min(usize::try_from(left).unwrap_or(usize::MAX));
        self.spool.read_exact_at(&mut buffer[..wanted], offset)?;
        Ok(wanted)
    }
}

impl Growing {
    /// Its length when it is whole.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The position of the copied state.
    pub fn position(&self) -> Seq {
        self.position
    }

    /// Waits until so many bytes are there. False when the copy ended before.
    pub async fn reaches(&mut self, bytes: u64) -> bool {
        let copied = self.copied.wait_for(|copied| *copied >= bytes);
        copied.await.is_ok()
    }

    /// Fills the buffer with what is there from a place on.
    pub fn read_at(&self, offset: u64, buffer: &mut [u8]) -> Result<()> {
        Ok(self.spool.read_exact_at(buffer, offset)?)
    }
}

/// Hands every page of the view's snapshot to `sink`, in chunks of [`CHUNK_BYTES`]. What deleted data has left in
/// them is zeroed.
pub fn copy_pages(
    view: &mut ReadView<'_>,
    sink: &mut dyn FnMut(&[u8]) -> Result<()>,
) -> Result<Content> {
    let page_size = page_size(view)?;
    let pages = page_count(view)?;
    let pages = u32::try_from(pages)
        .map_err(|_| Error::Corrupt(format!("{pages} pages are more than a file can have")))?;
    let watermark = view.watermark()?;
    let free = view.free_pages()?;
    let mut chunk = vec![0; CHUNK_BYTES.max(page_size)];
    let mut filled = 0;
    let mut hash = Xxh3::new();
    for page in 1..=pages {
        let target = &mut chunk[filled..filled + page_size];
        if !free.is_leaf(page) && view.read_page(page, watermark, target)? {
            free.scrub(page, target);
        } else {
            // Free, or never written, as the page of SQLite's lock bytes. If it was neither, the receiver's integrity
            // check finds it.
            target.fill(0);
        }
        filled += page_size;
        if filled + page_size > chunk.len() || page == pages {
            hash.update(&chunk[..filled]);
            sink(&chunk[..filled])?;
            filled = 0;
        }
    }
    Ok(Content {
        bytes: u64::from(pages) * page_size as u64,
        hash: hash.digest128(),
    })
}

/// Checks the trees and the indexes that [`copy_pages`] would copy from a view of this store. A finding is
/// [`Error::Corrupt`]. The check ends with [`Error::Closed`] when `stop` says so.
pub fn check_pages(
    view: &mut ReadView<'_>,
    store: &Store,
    stop: impl Fn() -> bool + Send + Sync + 'static,
) -> Result<()> {
    let pace = move |_| if stop() { Err(Error::Closed) } else { Ok(()) };
    // The check must own its connection, so the view holds a spare one meanwhile.
    let lent = Arc::new(Mutex::new(store.reader()?));
    let wrong = view.with(|connection| {
        std::mem::swap(connection, &mut *lent.lock());
        let wrong = live_check::check_snapshot(&lent, &Progress::default(), pace);
        std::mem::swap(connection, &mut *lent.lock());
        wrong
    })?;
    wrong.map_or(Ok(()), |wrong| Err(Error::Corrupt(wrong)))
}

impl Installer {
    /// Prepares a place for a snapshot beside the database it will replace. The store of this
    /// directory may be open, but must not be opened again before the snapshot is installed.
    pub fn begin(data_dir: &Path, expected_bytes: u64) -> Result<Self> {
        let staging = Staging::begin(data_dir, expected_bytes)?;
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(staging.database_path())?;
        Ok(Self {
            staging,
            synced: EarlySync::begin(&file)?,
            file,
            hash: Xxh3::new(),
            bytes: 0,
            progress: Arc::default(),
        })
    }

    /// The same for a caller that watches it arrive.
    #[must_use]
    pub fn shown_by(self, progress: Arc<Progress>) -> Self {
        Self { progress, ..self }
    }

    /// Bytes received so far.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Appends a chunk of any length.
    pub fn write(&mut self, chunk: &[u8]) -> Result<()> {
        self.file.write_all(chunk)?;
        self.hash.update(chunk);
        let chunks = self.bytes / SYNC_BYTES;
        self.bytes += chunk.len() as u64;
        if self.bytes / SYNC_BYTES > chunks {
            self.synced.note();
        }
        self.progress.add(chunk.len() as u64);
        Ok(())
    }

    /// Checks what has arrived and makes it a replica's database. Reads the whole file.
    pub fn finish(self, expected: Content) -> Result<Checked> {
        let progress = self.progress.clone();
        let staging = self.arrived(expected)?;
        let store = Store::open_received(staging.dir())?;
        let position = make_replica(store, &staging, &progress)?;
        Ok(Checked {
            staging,
            position,
            bytes: expected.bytes,
        })
    }

    /// The same for a backup. What it holds has to be [proven](Restoring::prove) before the caller gets it.
    pub fn finish_restored(self, expected: Content) -> Result<Restoring> {
        let progress = self.progress.clone();
        Restoring::open(self.arrived(expected)?, expected.bytes, progress)
    }

    /// The whole file, closed and synced.
    fn arrived(self, expected: Content) -> Result<Staging> {
        let arrived = Content {
            bytes: self.bytes,
            hash: self.hash.digest128(),
        };
        if arrived != expected {
            return Err(Error::Format(format!(
                "the snapshot is not what was sent: {} of {} bytes, hash {:032x} instead of {:032x}",
                arrived.bytes, expected.bytes, arrived.hash, expected.hash
            )));
        }
        self.progress.begin(Step::Syncing, 0);
        self.synced.finish()?;
        self.file.sync_all()?;
        Ok(self.staging)
    }
}

impl Checked {
    /// The position that the snapshot brings.
    pub fn position(&self) -> Seq {
        self.position
    }

    /// Bytes that arrived.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Puts the snapshot in the place of the database. The store of this directory must have
    /// been dropped by everybody.
    pub fn install(self) -> Result<()> {
        self.staging.install()
    }
}

/// Makes a received database a replica's, and checks it as it will be used.
fn make_replica(store: Store, staging: &Staging, progress: &Progress) -> Result<Seq> {
    let mut connection = store.internal()?;
    let position = read_head(&mut connection)?;
    check_for_replica(&mut connection)?;
    connection.in_transaction(|connection| {
        triggers::put_to_sleep(connection)?;
        let forget_followers = format!("DELETE FROM {}", names::SLOTS_TABLE);
        connection.execute(&forget_followers, &[])
    })?;
    close_checked(store, connection, staging, progress)?;
    Ok(position)
}

/// Closes a prepared database, unless it is damaged. It goes to the disk while it is checked.
fn close_checked(
    store: Store,
    mut connection: Connection,
    staging: &Staging,
    progress: &Progress,
) -> Result<()> {
    let tables = file_check::tables(&mut connection)?;
    drop(connection);
    // While the engine has it open: the kernel may forget a failed write of a file that nobody has.
    let file = File::open(staging.database_path())?;
    store.close()?;
    let synced = EarlySync::begin(&file)?;
    synced.note();
    let found = file_check::check(staging.dir(), &tables, progress);
    synced.finish()?;
    require_sound(&found?)
}

fn require_sound(found: &Integrity) -> Result<()> {
    if found.is_ok() {
        return Ok(());
    }
    Err(Error::Corrupt(format!(
        "the snapshot fails the integrity check: {}",
        found.summary()
    )))
}

fn page_size(source: &mut impl Reads) -> Result<usize> {
    let size = pragma(source, "page_size")?;
    usize::try_from(size).map_err(|_| Error::Corrupt(format!("a page size of {size}")))
}

fn page_count(source: &mut impl Reads) -> Result<u64> {
    let count = pragma(source, "page_count")?;
    u64::try_from(count).map_err(|_| Error::Corrupt(format!("a page count of {count}")))
}

fn pragma(source: &mut impl Reads, name: &str) -> Result<i64> {
    let mut value = 0;
    source.read(&format!("PRAGMA {name}"), &[], |row| {
        value = row.integer(0)?;
        Ok(())
    })?;
    Ok(value)
}
