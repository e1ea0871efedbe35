//! Editing the files that a running node reloads: certificates, keys and the tokens file.

use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use tidegate_engine::disk::keep_owner;

use crate::owner;
pub use crate::owner::directory_of;

/// Replaces the contents of a file atomically and durably, following symbolic links.
///
/// A node may read the file at any moment and as another user, so an existing file keeps its owner and mode. A new
/// one gets `mode`, less the umask. After an error the old contents are still there.
pub fn replace(path: &Path, text: &str, mode: u32) -> io::Result<()> {
    let path = link_target(path);
    let staged = path.with_added_extension("tidegate-new");
    // Left by a command that was killed, perhaps with another mode.
    fs::remove_file(&staged).ok();
    let before = fs::metadata(&path).ok();
    let is_new = before.is_none();
    let replaced = stage(&staged, text, mode, before).and_then(|()| fs::rename(&staged, &path));
    if replaced.is_err() {
        fs::remove_file(&staged).ok();
    }
    replaced?;
    if is_new {
        owner::inherit_or_warn(&path);
    }
    // Otherwise a power cut could bring a revoked token back.
    File::open(directory_of(&path))?.sync_all()
}

/// Takes away the right of every user to read a secret, or says that this user cannot. A group keeps its right, because
/// Kubernetes mounts secrets so.
pub fn close_secret(path: &Path) {
    let Some(open) = fs::metadata(path)
        .ok()
        .filter(|it| it.is_file() && it.mode() & 0o007 != 0)
    else {
        return;
    };
    if let Err(error) = fs::set_permissions(path, Permissions::from_mode(open.mode() & !0o007)) {
        tracing::warn!(%error, "{} is readable by every user of this machine", path.display());
    }
}

fn stage(path: &Path, text: &str, mode: u32, before: Option<Metadata>) -> io::Result<()> {
    let mode = if before.is_some() { 0o600 } else { mode };
    let mut options = File::options();
    let mut file = options.write(true).create_new(true).mode(mode).open(path)?;
    if let Some(before) = before {
        keep_owner(&file, &before).map_err(|error| {
            let why = format!(
                "cannot keep its owner ({error}): run the command as that user, or as root"
            );
            io::Error::new(error.kind(), why)
        })?;
        file.set_permissions(before.permissions())?;
    }
    file.write_all(text.as_bytes())?;
    file.sync_all()
}

/// The file that a symbolic link points to, even if it does not exist yet; `path` if it is no link. Replacing the
/// link instead would leave the old contents where nodes read them.
pub fn link_target(path: &Path) -> PathBuf {
    /// As on Linux. Opening the result fails if there are more links.
    const LINKS_MAX: usize = 40;
    let mut file = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(target) = fs::read_link(&file) else {
            break;
        };
        file.pop();
        file.push(target);
    }
    file
}
