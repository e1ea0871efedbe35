//! A data directory that a restore or an import is filling, or was when it was killed.
//!
//! It holds no database yet. A node would take it for a new one and report ready, without a row.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use tidegate_access::owner;
use tidegate_engine::disk::{DATABASE_FILE, create_dir, sync_dir};

const MARK: &str = "unfinished";
/// The engine's lock file, which a command that was killed leaves behind.
const LOCK: &str = "LOCK";

/// Marks the directory until it is dropped: a command that ends tells by itself what came of it.
pub struct Unfinished {
    dir: PathBuf,
    is_new: bool,
    /// By one that was killed, or still runs.
    was_marked: bool,
    /// What was there before, and keeps its owner. The rest goes to the owner of the directory.
    before: Vec<OsString>,
}

impl Unfinished {
    /// Where that cannot be done the command fails too, and says why.
    pub fn mark(dir: &Path) -> Self {
        let (is_new, was_marked) = (!dir.exists(), dir.join(MARK).exists());
        let before = names_in(dir);
        if owner::creating_dir(dir, || create_dir(dir)).is_ok()
            && File::create(dir.join(MARK)).is_ok()
        {
            sync_dir(dir).ok();
        }
        Self {
            dir: dir.to_owned(),
            is_new,
            was_marked,
            before,
        }
    }

    /// An error if no node may begin in this directory.
    pub fn check(dir: &Path) -> Result<(), String> {
        let mark = dir.join(MARK);
        if !mark.exists() || dir.join(DATABASE_FILE).exists() {
            return Ok(());
        }
        Err(format!(
            "a restore or an import into {} has not finished: wait for it, or run it again. To start without it, \
             remove {}",
            dir.display(),
            mark.display()
        ))
    }
}

impl Drop for Unfinished {
    fn drop(&mut self) {
        if !self.was_marked || self.dir.join(DATABASE_FILE).exists() {
            fs::remove_file(self.dir.join(MARK)).ok();
        }
        let is_ours = |name: &OsString| name == LOCK || !self.before.contains(name);
        for name in names_in(&self.dir).into_iter().filter(is_ours) {
            let path = self.dir.join(name);
            owner::inherit_or_warn(&path);
            // The page checksums have a folder of their own.
            if !path.is_symlink() {
                for inner in names_in(&path) {
                    owner::inherit_or_warn(&path.join(inner));
                }
            }
        }
        if self.is_new {
            // Only if nothing was put there.
            fs::remove_dir(&self.dir).ok();
        }
    }
}

fn names_in(dir: &Path) -> Vec<OsString> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.file_name()).collect()
}
