//! Directories for temporary copies of a database, which hold its rows unencrypted and must not outlive their process.
//!
//! One is removed when it is dropped, or by [`exit`]. Its process holds a lock on a file in it, so the next process that
//! makes one in the same place finds and removes those of processes that were killed.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::disk::create_dir;

use super::destination::fresh;
use crate::Error;

/// Part of the name of each.
const INFIX: &str = ".restoring-";
/// The locked file. A directory without it is never taken for a leftover.
const LOCK: &str = "tidegate-scratch.lock";
/// Attempts to remove a directory in which other threads still create files.
const REMOVALS_MAX: usize = 100;

/// Those of this process.
static LIVE: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

/// See the module's head.
pub struct Scratch {
    dir: PathBuf,
    _lock: Option<File>,
}

impl Scratch {
    /// In the system's directory for temporary files.
    pub fn temporary() -> Result<Self, Error> {
        Self::beside(&std::env::temp_dir().join("tidegate"))
    }

    /// On the file system of a file that is to be made.
    pub fn beside(file: &Path) -> Result<Self, Error> {
        let mut name = file.as_os_str().to_owned();
        name.push(INFIX);
        name.push(fresh().map_err(Error::Failed)?);
        let dir = PathBuf::from(name);
        let parent = dir.parent().filter(|parent| !parent.as_os_str().is_empty());
        remove_leftovers(parent.unwrap_or(Path::new(".")));
        let mut live = live();
        create_dir(&dir).map_err(Error::failed)?;
        live.push(dir.clone());
        Ok(Self {
            _lock: lock(&dir),
            dir,
        })
    }

    /// The directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let mut live = live();
        remove(&self.dir);
        live.retain(|dir| *dir != self.dir);
    }
}

/// Removes all of this process, and ends it. A thread whose work fails meanwhile waits when it drops its directory.
pub fn exit(code: i32) -> ! {
    let live = live();
    for dir in live.iter() {
        for _ in (0..REMOVALS_MAX).take_while(|_| dir.exists()) {
            remove(dir);
        }
    }
    std::process::exit(code)
}

fn live() -> MutexGuard<'static, Vec<PathBuf>> {
    LIVE.lock()
}

/// The file gets its name only when it is locked. None on a file system without locks.
fn lock(dir: &Path) -> Option<File> {
    let unnamed = dir.join(LOCK).with_extension("new");
    let file = File::create_new(&unnamed).ok()?;
    file.try_lock().ok()?;
    fs::rename(unnamed, dir.join(LOCK)).ok()?;
    Some(file)
}

fn remove_leftovers(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let lock = entry.path().join(LOCK);
        let is_leftover = entry.file_name().to_string_lossy().contains(INFIX)
            && entry.file_type().is_ok_and(|kind| kind.is_dir())
            && fs::symlink_metadata(&lock).is_ok_and(|found| found.is_file())
            && (File::options().read(true).write(true).open(&lock))
                .is_ok_and(|file| file.try_lock().is_ok());
        if is_leftover {
            fs::remove_dir_all(entry.path()).ok();
        }
    }
}

/// The lock goes last, so that a kill meanwhile leaves a directory that is still recognized.
fn remove(dir: &Path) {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    for path in entries
        .map(|entry| entry.path())
        .filter(|path| !path.ends_with(LOCK))
    {
        fs::remove_dir_all(&path)
            .or_else(|_| fs::remove_file(&path))
            .ok();
    }
    fs::remove_dir_all(dir).ok();
}
