//! What we ask of the file system beside reading and writing.

use std::fs::{File, Metadata, OpenOptions, TryLockError};
use std::io::{Read, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread::JoinHandle;

use crate::error::{Error, Result};
use crate::reserve::Reserve;

/// Name of the database file inside a data directory.
pub const DATABASE_FILE: &str = "tidegate.db";
/// The file by which a process holds a data directory.
pub(crate) const LOCK_FILE: &str = "LOCK";
/// Bytes that stay free beside what a copy needs, so that a snapshot never takes the space
/// in which the write-ahead log grows.
const MARGIN_BYTES: u64 = 64 << 20;

/// Space of the file system that holds a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Space {
    /// Bytes this user may still write.
    pub free_bytes: u64,
    /// Size of the file system.
    pub total_bytes: u64,
}

/// Asks the file system that holds `path`.
pub fn space(path: &Path) -> Result<Space> {
    let found = rustix::fs::statvfs(path).map_err(|e| {
        Error::Io(format!(
            "cannot determine the free space at {}: {e}",
            path.display()
        ))
    })?;
    Ok(Space {
        free_bytes: found.f_bavail.saturating_mul(found.f_frsize),
        total_bytes: found.f_blocks.saturating_mul(found.f_frsize),
    })
}

/// The same for a data directory, whose reserve counts as free: the node can use it.
pub fn room(dir: &Path) -> Result<Space> {
    let mut space = space(dir)?;
    let held = Reserve::of(&dir.join(DATABASE_FILE)).held_bytes();
    space.free_bytes = space.free_bytes.saturating_add(held);
    Ok(space)
}

/// For the directory of a named database, `databases/<id>` or `databases/incoming/<id>`: the data directory of its node.
pub(crate) fn node_of(dir: &Path) -> Option<&Path> {
    let (id, all) = (dir.file_name()?.to_str()?, dir.parent()?);
    let all = if all.ends_with("incoming") {
        all.parent()?
    } else {
        all
    };
    let is_named = all.ends_with("databases")
        && id.len() == 32
        && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    all.parent()
        .filter(|node| is_named && node.join(LOCK_FILE).exists())
}

/// Gives a file the owner of the one that it is to replace. Makes no such call if they have the same: a system call
/// filter may kill whoever tries.
pub fn keep_owner(file: &File, replaced: &Metadata) -> std::io::Result<()> {
    let own = file.metadata()?;
    match (own.uid(), own.gid()) == (replaced.uid(), replaced.gid()) {
        true => Ok(()),
        false => fchown(file, Some(replaced.uid()), Some(replaced.gid())),
    }
}

/// A file in `dir` that goes away with its last handle.
pub(crate) fn unnamed_file(kind: &str, dir: &Path) -> Result<File> {
    let path = dir.join(format!("{kind}-{:016x}", nonce()?));
    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(&path)?;
    std::fs::remove_file(&path)?;
    Ok(file)
}

/// Brings what is written of a long file to the disk while more is written: the last sync has little left to do,
/// and holds up no other of the same disk.
pub(crate) struct EarlySync {
    wake: SyncSender<()>,
    thread: JoinHandle<std::io::Result<()>>,
}

impl EarlySync {
    /// Of this file.
    pub fn begin(file: &File) -> Result<Self> {
        let file = file.try_clone()?;
        let (wake, woken) = sync_channel(1);
        let sync = move || woken.iter().try_for_each(|()| file.sync_data());
        let thread = std::thread::Builder::new().name("sync".into());
        Ok(Self {
            wake,
            thread: thread.spawn(sync)?,
        })
    }

    /// More was written. Does not wait.
    pub fn note(&self) {
        self.wake.try_send(()).ok();
    }

    /// Ends it. An error here is the only word of a sync that failed: the next one may say that all is well.
    pub fn finish(self) -> Result<()> {
        drop(self.wake);
        let ended = self.thread.join();
        Ok(ended.map_err(|_| Error::Io("syncing a file".to_owned()))??)
    }
}

/// Fails when a file of this size would not fit with a margin.
pub fn require_space(dir: &Path, bytes: u64) -> Result<()> {
    let free = room(dir)?.free_bytes;
    if free >= bytes.saturating_add(MARGIN_BYTES) {
        return Ok(());
    }
    Err(Error::NoSpace(format!(
        "a copy of {} MiB needs {} MiB free at {}, but only {} MiB are",
        bytes >> 20,
        bytes.saturating_add(MARGIN_BYTES) >> 20,
        dir.display(),
        free >> 20
    )))
}

/// Replaces a file atomically and durably by what `fill` writes. After an error the old one is still there.
///
/// The new file has a fixed name meanwhile, so that crashes leave at most one behind.
pub fn replace<T>(path: &Path, fill: impl FnOnce(&mut File) -> Result<T>) -> Result<T> {
    let staged = path.with_added_extension("new");
    let write = || {
        let mut options = File::options();
        let mut file = options
            .write(true)
            .create(true)
            .truncate(true)
            .mode(0o600)
            .open(&staged)?;
        let filled = fill(&mut file)?;
        file.sync_all()?;
        std::fs::rename(&staged, path)?;
        Ok(filled)
    };
    let filled = write().inspect_err(|_: &Error| drop(std::fs::remove_file(&staged)))?;
    sync_dir(path.parent().unwrap_or(Path::new(".")))?;
    Ok(filled)
}

/// Makes renames and removals inside a directory durable.
pub fn sync_dir(dir: &Path) -> Result<()> {
    File::open(dir)
        .and_then(|handle| handle.sync_all())
        .map_err(|e| Error::Io(format!("cannot sync {}: {e}", dir.display())))
}

/// Creates a directory that only this user may enter.
pub fn create_dir(dir: &Path) -> Result<()> {
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(|e| Error::Io(format!("cannot create {}: {e}", dir.display())))
}

/// A number that no other file name of this directory holds.
pub(crate) fn nonce() -> Result<u64> {
    let mut nonce = [0; 8];
    getrandom::fill(&mut nonce)
        .map_err(|e| Error::Io(format!("cannot generate random bytes: {e}")))?;
    Ok(u64::from_le_bytes(nonce))
}

/// Takes the directory for this process; released when the file is dropped. An error names the process
/// that has it.
pub fn lock_dir(dir: &Path) -> Result<File> {
    let path = dir.join(LOCK_FILE);
    let mut file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(&path)
        .map_err(|e| Error::Io(format!("cannot open {}: {e}", path.display())))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut pid = String::new();
            file.read_to_string(&mut pid).ok();
            return Err(Error::Io(format!(
                "{} is in use by process {}; stop it, or choose another data directory",
                dir.display(),
                pid.trim()
            )));
        }
        Err(TryLockError::Error(e)) => {
            return Err(Error::Io(format!("cannot lock {}: {e}", path.display())));
        }
    }
    Reserve::of(&dir.join(DATABASE_FILE)).release_for_start();
    // Over what was there, which takes no disk space: reads go on after a restart on a full disk.
    let line = format!("{:<10}\n", std::process::id());
    if let Err(error) = file.write_all(line.as_bytes()) {
        tracing::warn!(%error, "{} does not name this process", path.display());
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_that_does_not_fit_is_refused_before_it_begins() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        assert!(require_space(dir.path(), 1).is_ok());
        let error = require_space(dir.path(), u64::MAX / 4).expect_err("no disk is as large");
        assert!(matches!(error, Error::NoSpace(_)));
    }
}
