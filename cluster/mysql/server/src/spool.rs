//! Keeps the file of a LOAD DATA until its client has sent all of it (ADR 448), or the rows of a cursor until they are fetched.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rustix::fs::{FallocateFlags, fallocate};
use tidegate_engine::{Error, disk};
use tidegate_node::blocking::blocking;
use tidegate_node::capacity::Descriptor;
use tokio::runtime::Handle;

/// A file goes to the disk and comes back in pieces of about this size. A smaller one stays in memory.
pub(super) const PIECE_BYTES: u64 = 64 << 10;
/// One spool takes at most this much of the disk.
const FILE_BYTES_MAX: u64 = 1 << 30;
/// Spools leave this much free, which is more than writes need beside the reserve.
const MARGIN_BYTES: u64 = 64 << 20;
/// Beyond the margin, they leave so many times their own size.
const FREE_FACTOR: u64 = 3;

/// The bytes that all spools of the process have claimed.
static CLAIMED: AtomicU64 = AtomicU64::new(0);

/// The bytes in `file`, followed by those in `tail`.
#[derive(Default)]
pub(super) struct Spool {
    file: Option<Arc<(File, Descriptor)>>,
    tail: Vec<u8>,
    claimed: u64,
    written: u64,
    read: u64,
}

impl Spool {
    /// Adds a packet. After an error the spool still has that packet, but must be given no other.
    pub(super) async fn push(&mut self, dir: &Path, packet: Vec<u8>) -> Result<(), Error> {
        match self.tail.is_empty() {
            true => self.tail = packet,
            false => self.tail.extend(packet),
        }
        let bytes = self.tail.len() as u64;
        if bytes < PIECE_BYTES {
            return Ok(());
        }
        self.claimed += bytes;
        CLAIMED.fetch_add(bytes, Ordering::Relaxed);
        let tail = Arc::new(std::mem::take(&mut self.tail));
        let stored = self.store(dir.to_owned(), tail.clone()).await;
        match stored.is_ok() {
            true => self.written += bytes,
            false => self.tail = Arc::unwrap_or_clone(tail),
        }
        stored
    }

    /// Takes the next piece, which is never empty.
    pub(super) async fn pop(&mut self) -> Result<Option<Vec<u8>>, Error> {
        let (at, bytes) = (self.read, PIECE_BYTES.min(self.written - self.read));
        let Some(file) = self.file.clone().filter(|_| bytes > 0) else {
            let tail = std::mem::take(&mut self.tail);
            return Ok((!tail.is_empty()).then_some(tail));
        };
        self.read += bytes;
        blocking(move || {
            let mut piece = vec![0; bytes as usize];
            file.0.read_exact_at(&mut piece, at)?;
            // The rows may need this space. A file system without holes frees it when the file is closed.
            let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
            fallocate(&file.0, hole, at, bytes).ok();
            Ok(Some(piece))
        })
        .await
    }

    async fn store(&mut self, dir: PathBuf, piece: Arc<Vec<u8>>) -> Result<(), Error> {
        let (file, at, own) = (self.file.clone(), self.written, self.claimed);
        let storing = blocking(move || {
            let needed = MARGIN_BYTES + FREE_FACTOR * CLAIMED.load(Ordering::Relaxed);
            if own > FILE_BYTES_MAX || disk::space(&dir)?.free_bytes < needed {
                return Err(Error::NoSpace("the spool is at its limit".to_owned()));
            }
            let file = match file {
                Some(file) => file,
                None => Arc::new(create(&dir)?),
            };
            file.0.write_all_at(&piece, at)?;
            Ok(file)
        });
        self.file = Some(storing.await?);
        Ok(())
    }
}

impl Drop for Spool {
    fn drop(&mut self) {
        CLAIMED.fetch_sub(self.claimed, Ordering::Relaxed);
        // Closing the file frees its blocks, which can take long.
        if let (Some(file), Ok(runtime)) = (self.file.take(), Handle::try_current()) {
            runtime.spawn_blocking(move || drop(file));
        }
    }
}

/// Creates a file without a name, so that a crash leaves nothing behind.
fn create(dir: &Path) -> Result<(File, Descriptor), Error> {
    let exhausted = || Error::Io(tidegate_node::capacity::exhausted().to_owned());
    let descriptor = Descriptor::take().ok_or_else(exhausted)?;
    Ok((tempfile::tempfile_in(dir)?, descriptor))
}
