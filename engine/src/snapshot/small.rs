//! A small snapshot that replaces no database needs few syncs, because its whole directory is renamed into place.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use super::make_replica;
use crate::disk::DATABASE_FILE;
use crate::error::{Error, Result};
use crate::progress::Progress;
use crate::store::Store;
use crate::store::high_water::HighWater;
use crate::store::staging::Staging;
use crate::sums::findings::LOG_FILE;
use crate::sums::opening::write_sums;

/// Checks the pages as those of any snapshot, and leaves a replica's durable database in an empty directory. The caller
/// must discard that directory after an error or a crash. `verify` compares the rows while the file is open anyway.
pub fn receive(
    dir: &Path,
    pages: &[u8],
    hash: u128,
    verify: impl FnOnce(&Store) -> Result<()>,
) -> Result<()> {
    if xxhash_rust::xxh3::xxh3_128(pages) != hash {
        return Err(Error::Format(
            "the snapshot is not what was sent".to_owned(),
        ));
    }
    let staging = Staging::begin(dir, pages.len() as u64)?;
    // This handle stays open, so that its sync reports every write that has failed.
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(staging.database_path())?;
    file.write_all(pages)?;
    let store = Store::open_received(staging.dir())?.into_scratch();
    verify(&store)?;
    let position = make_replica(store, &staging, &Progress::default())?;
    std::fs::rename(staging.database_path(), dir.join(DATABASE_FILE))?;
    drop(staging);
    file.sync_all()?;
    // A missing log would say that SQLite has had the file open.
    File::create_new(dir.join(LOG_FILE))?;
    write_sums(dir)?;
    // This also syncs the directory.
    HighWater::open(dir)?.reset(position)
}
