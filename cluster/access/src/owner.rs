//! The owner of what a command creates under `sudo`.
//!
//! A node cannot open root's files. So what root creates in another user's directory is given to that user.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::fs::{AtFlags, FileType, Gid, Uid, chownat, statat};

/// Gives a file or directory that was just created to the owner of its directory, if root created it.
///
/// A directory that every user can write to says nothing about whom a file is for. Links are never followed: the
/// directory's owner could point one at any file.
pub fn inherit(path: &Path) -> io::Result<()> {
    let (Some(name), Ok(dir)) = (path.file_name(), File::open(directory_of(path))) else {
        return Ok(());
    };
    let (owner, own) = (
        dir.metadata()?,
        statat(&dir, name, AtFlags::SYMLINK_NOFOLLOW)?,
    );
    let is_only_here =
        FileType::from_raw_mode(own.st_mode) == FileType::Directory || own.st_nlink == 1;
    if own.st_uid != 0 || owner.uid() == 0 || owner.mode() & 0o002 != 0 || !is_only_here {
        return Ok(());
    }
    let (user, group) = (Uid::from_raw(owner.uid()), Gid::from_raw(owner.gid()));
    Ok(chownat(
        &dir,
        name,
        Some(user),
        Some(group),
        AtFlags::SYMLINK_NOFOLLOW,
    )?)
}

/// Like [`inherit`], but a failure is a warning on standard error: the command has done its work.
pub fn inherit_or_warn(path: &Path) {
    if let Err(error) = inherit(path) {
        eprintln!(
            "tidegate: warning: {} belongs to root, not to the owner of its directory ({error}): run chown if \
             another user runs the node",
            path.display()
        );
    }
}

/// Runs `create`, and applies [`inherit_or_warn`] to `dir` and those of its parents that it has created.
pub fn creating_dir<T>(dir: &Path, create: impl FnOnce() -> T) -> T {
    let is_missing = |dir: &&Path| fs::symlink_metadata(dir).is_err();
    let missing: Vec<&Path> = dir.ancestors().take_while(is_missing).collect();
    let outcome = create();
    let created = missing.into_iter().rev().filter(|dir| dir.exists());
    created.for_each(inherit_or_warn);
    outcome
}

/// The directory that contains a file.
pub fn directory_of(path: &Path) -> &Path {
    match path.parent() {
        Some(dir) if !dir.as_os_str().is_empty() => dir,
        _ => Path::new("."),
    }
}
