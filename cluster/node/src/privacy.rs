//! Keeps the files that hold rows, keys or token hashes from the machine's other users.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use nix::sys::stat::{Mode, umask};

use crate::config::Config;

const GROUP: u32 = 0o070;
const OTHERS: u32 = 0o007;

/// The entries of a data directory that can hold rows begin like this. The directory may also hold the operator's files.
const ENTRIES: [&str; 9] = [
    "tidegate.db",
    "databases",
    "control",
    "quarantine",
    "damaged",
    "mirrors",
    "incoming-",
    "installing",
    "outgoing-",
];

/// Makes every file that this process creates its owner's alone, also those of the engine. Returns the former umask.
pub fn create_private_files() -> u32 {
    umask(Mode::from_bits_truncate(GROUP | OTHERS)).bits()
}

/// Does that for a node, and closes the files that an earlier release or a copy has left open.
pub fn establish(config: &mut Config) {
    let former = create_private_files();
    config.mysql.socket_mode.get_or_insert(0o777 & !former);
    let entries = fs::read_dir(&config.node.data_dir).into_iter().flatten();
    for entry in entries.flatten() {
        let name = entry.file_name();
        if (ENTRIES.iter()).any(|it| name.as_encoded_bytes().starts_with(it.as_bytes())) {
            close(&entry.path());
        }
    }
    let tokens = config.auth.sources.iter().map(|it| &it.tokens);
    let backup = config.backup.iter().map(|it| &it.access);
    for file in tokens
        .chain(backup.flat_map(|it| [&it.keys, &it.credentials]))
        .flatten()
    {
        tidegate_access::files::close_secret(file);
    }
}

/// A change of mode makes the node verify the database, so a file that is private is left alone.
fn close(path: &Path) {
    let bits = GROUP | OTHERS;
    let open = fs::metadata(path).ok().filter(|it| it.mode() & bits != 0);
    let closed =
        open.map(|it| fs::set_permissions(path, Permissions::from_mode(it.mode() & !bits)));
    if let Some(Err(error)) = closed {
        tracing::warn!(%error, "{} stays open to other users", path.display());
    }
}
