//! Whether the files that are open are still the ones at their paths.
//!
//! A file that was deleted, or moved away with its directory, lives on for another program that has it open.
//! Writes succeed and so do syncs, and at the next start all of it is gone. `rm -rf`, a volume that was
//! replaced and a directory that was moved look alike from here. So what stands at each path is compared
//! with what was opened there, by device and inode: the inode of an open file is given to no other.
//!
//! Of what this process does, only a compaction changes it, through [`OpenFiles::replace_database`]. A checkpoint empties the write-ahead log in
//! place, and what replaces the database (a snapshot, a rejoin) closes it first and opens it again. And
//! only a path that certainly has no file, or another one, counts: one that cannot be looked at says
//! nothing. Files that come back to their places are as good as before.

use std::fs::{self, Metadata};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

use crate::error::{Error, Result};

/// A caller that asks more often is told what was found last.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The files of an open database.
pub(crate) struct OpenFiles {
    /// Each with what stood there when it was opened.
    files: Mutex<Vec<(PathBuf, Inode)>>,
    found: Mutex<Found>,
}

/// Device and number.
type Inode = (u64, u64);

struct Found {
    at: Instant,
    lost: Option<String>,
}

impl OpenFiles {
    /// Of a database that was opened a moment ago, and its write-ahead log.
    pub(crate) fn of(database: &Path) -> Result<Self> {
        // Also when the process moves with its directory: the path is what the next start is given.
        let database = std::path::absolute(database)?;
        let mut log = database.clone().into_os_string();
        log.push("-wal");
        let mut files = vec![(database.clone(), inode(&fs::metadata(&database)?))];
        if let Ok(found) = fs::metadata(&log) {
            files.push((log.into(), inode(&found)));
        }
        let found = Found {
            at: Instant::now(),
            lost: None,
        };
        Ok(Self {
            files: Mutex::new(files),
            found: Mutex::new(found),
        })
    }

    /// What was found last: why nothing that is written would last, if that is so.
    pub(crate) fn lost(&self) -> Option<String> {
        self.lock().lost.clone()
    }

    /// Looks, unless that was done a moment ago. Blocks for as long as the file system does.
    pub(crate) fn look(&self) -> Option<String> {
        let found = self.lock();
        if found.at.elapsed() < LOOK_EVERY {
            return found.lost.clone();
        }
        drop(found);
        let lost = first_lost(&self.files.lock());
        let mut found = self.lock();
        match (&found.lost, &lost) {
            (None, Some(why)) => tracing::error!("{why}; writes are refused"),
            (Some(_), None) => tracing::warn!("the files of this node are back in place"),
            _ => {}
        }
        found.at = Instant::now();
        found.lost.clone_from(&lost);
        lost
    }

    /// Renames another file to the database's name, unless what stands there is not the open database.
    pub(crate) fn replace_database(&self, by: &Path) -> Result<()> {
        let mut files = self.files.lock();
        if let Some(why) = first_lost(&files) {
            return Err(Error::Io(why));
        }
        let next = inode(&fs::metadata(by)?);
        fs::rename(by, &files[0].0)?;
        files[0].1 = next;
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, Found> {
        self.found.lock()
    }
}

fn first_lost(files: &[(PathBuf, Inode)]) -> Option<String> {
    files.iter().find_map(|(path, was)| look_at(path, *was))
}

fn look_at(path: &Path, was: Inode) -> Option<String> {
    let happened = match fs::metadata(path) {
        Ok(found) if inode(&found) == was => return None,
        Ok(_) => "was replaced by another file",
        Err(error) if is_absence(error.kind()) => "was removed or moved away",
        Err(_) => return None,
    };
    Some(format!(
        "{} {happened} while the node was running, so its writes would not survive a restart",
        path.display()
    ))
}

fn is_absence(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::NotFound | ErrorKind::NotADirectory)
}

fn inode(found: &Metadata) -> Inode {
    (found.dev(), found.ino())
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;

    /// A database and its log, both open.
    fn open(dir: &Path) -> (OpenFiles, [File; 2]) {
        let paths = [dir.join("a.db"), dir.join("a.db-wal")];
        let files = paths.map(|path| File::create(path).expect("a file"));
        let open = OpenFiles::of(&dir.join("a.db")).expect("both are there");
        (open, files)
    }

    /// As if the last look was long ago.
    fn look(files: &OpenFiles) -> Option<String> {
        files.lock().at = Instant::now().checked_sub(LOOK_EVERY).expect("an uptime");
        files.look()
    }

    #[test]
    fn what_is_done_to_a_file_in_its_place_is_no_loss() {
        let dir = tempfile::tempdir().expect("a directory");
        let (open, [database, log]) = open(dir.path());
        database.set_len(9_000).expect("it grows");
        log.set_len(0).expect("it is emptied");
        fs::write(dir.path().join("other"), "").expect("another program's file");
        assert_eq!(look(&open), None);
    }

    #[test]
    fn a_file_without_its_name_is_lost_until_it_is_back() {
        for name in ["a.db", "a.db-wal"] {
            let dir = tempfile::tempdir().expect("a directory");
            let (open, _files) = open(dir.path());
            let (path, aside) = (dir.path().join(name), dir.path().join("aside"));
            fs::rename(&path, &aside).expect("moved");
            let why = look(&open).expect("it is not there");
            assert!(
                why.contains(name) && why.contains("removed or moved"),
                "{why}"
            );
            fs::copy(&aside, &path).expect("a copy");
            let why = look(&open).expect("a copy is another file");
            assert!(why.contains("replaced by another file"), "{why}");
            fs::rename(&aside, &path).expect("moved back");
            assert_eq!(look(&open), None);
        }
    }

    #[test]
    fn a_directory_that_is_gone_takes_its_files_with_it() {
        let dir = tempfile::tempdir().expect("a directory");
        let data = dir.path().join("data");
        fs::create_dir(&data).expect("a directory");
        let (open, _files) = open(&data);
        fs::rename(&data, dir.path().join("moved")).expect("moved");
        assert!(look(&open).is_some());
        fs::write(&data, "now a file").expect("a file in its place");
        assert!(look(&open).is_some());
    }
}
