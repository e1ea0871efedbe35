//! The sum of each page, in a file and a bounded cache.

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustc_hash::FxHashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::sector::{self, Sector, WORDS};

/// Releases that keep no sums delete `incoming-*` when they open a directory, and so leave no stale ones.
pub(crate) const SUMS_DIR: &str = "incoming-sums";
/// A page with this sum is not verified.
pub(crate) const NO_SUM: u64 = 0;
/// The header, which changes at each commit, has a block of the file system to itself.
const FIRST_SECTOR: u64 = 8;
/// So many sectors take 2 MiB, and cover 1 GB of a database.
const CACHED_MAX: usize = 4096;

/// The sum of a page. The number is its seed, so a page in the wrong place fails.
pub(crate) fn sum_of(number: u64, page: &[u8]) -> u64 {
    xxh3_64_with_seed(page, number).max(1)
}

pub(super) fn path_in(dir: &Path) -> PathBuf {
    dir.join(SUMS_DIR).join("pages")
}

/// Returns whether a data directory has sums.
pub(crate) fn exists(dir: &Path) -> bool {
    dir.join(SUMS_DIR).exists()
}

/// Removes the sums of a data directory, durably.
pub(crate) fn remove(dir: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(dir.join(SUMS_DIR)) {
        Ok(()) => File::open(dir)?.sync_all(),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// The default has no file, and knows no sum.
#[derive(Default)]
pub(crate) struct Table {
    file: Option<Arc<File>>,
    cached: FxHashMap<u64, Box<Sector>>,
    changed: BTreeSet<u64>,
    /// Sectors were found damaged, and their sums are gone.
    pub(super) has_lost: bool,
}

impl Table {
    /// Opens or creates the sums of a data directory. A file that a crash loses is computed again, so nothing is synced.
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        let mut folder = std::fs::DirBuilder::new();
        (folder.recursive(true).mode(0o700)).create(dir.join(SUMS_DIR))?;
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false);
        Ok(Self {
            file: Some(Arc::new(options.mode(0o600).open(path_in(dir))?)),
            ..Self::default()
        })
    }

    pub(super) fn file(&self) -> Option<Arc<File>> {
        self.file.clone()
    }

    /// No page beyond this number has a sum.
    pub(super) fn reach(&self) -> u64 {
        let file = self.file.as_ref().and_then(|file| file.metadata().ok());
        let stored = file.map_or(0, |file| file.len().div_ceil(sector::BYTES as u64));
        let sectors = stored.max(self.changed.last().map_or(0, |last| last + 1));
        sectors.saturating_sub(FIRST_SECTOR) * WORDS as u64
    }

    pub(super) fn get(&mut self, page: u64) -> u64 {
        let (number, at) = place(page);
        self.sector(number).map_or(NO_SUM, |sector| sector[at])
    }

    pub(crate) fn set(&mut self, page: u64, sum: u64) {
        let (number, at) = place(page);
        if let Some(sector) = self.sector(number)
            && std::mem::replace(&mut sector[at], sum) != sum
        {
            self.changed.insert(number);
            if self.changed.len() == CACHED_MAX / 2 {
                // After a failure the sectors stay, and the next flush reports it.
                self.flush().ok();
            }
        }
    }

    /// Writes what has changed, without a sync.
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        while let Some((file, number)) = self.file.as_ref().zip(self.changed.first()) {
            sector::write(file, *number, &self.cached[number])?;
            self.changed.pop_first();
        }
        Ok(())
    }

    /// Does the same, durably.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.flush()?;
        self.file.as_ref().map_or(Ok(()), |file| file.sync_data())
    }

    /// Forgets all sums and the header, durably. That needs no disk space.
    pub(super) fn clear(&mut self) -> io::Result<()> {
        self.cached.clear();
        self.changed.clear();
        match &self.file {
            Some(file) if file.metadata()?.len() > 0 => file.set_len(0).and(file.sync_all()),
            _ => Ok(()),
        }
    }

    fn sector(&mut self, number: u64) -> Option<&mut Sector> {
        let file = self.file.as_ref()?;
        if self.cached.len() >= CACHED_MAX + self.changed.len() {
            self.cached.retain(|kept, _| self.changed.contains(kept));
        }
        Some(self.cached.entry(number).or_insert_with(|| {
            Box::new(sector::read(file, number).unwrap_or_else(|| {
                if !std::mem::replace(&mut self.has_lost, true) {
                    tracing::warn!(
                        "stored page checksums are damaged; a scrub computes them again"
                    );
                }
                // The old sums must not come back once their pages have changed.
                self.changed.insert(number);
                [NO_SUM; WORDS]
            }))
        }))
    }
}

fn place(page: u64) -> (u64, usize) {
    let (index, words) = (page - 1, WORDS as u64);
    (FIRST_SECTOR + index / words, (index % words) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sums_of_ten_gigabytes_pass_through_a_bounded_cache() {
        let dir = tempfile::tempdir().unwrap();
        let mut table = Table::open(dir.path()).unwrap();
        let pages = || (1..2_500_000).step_by(211);
        for page in pages() {
            table.set(page, page);
            assert!(table.cached.len() <= 2 * CACHED_MAX);
        }
        table.flush().unwrap();
        let mut table = Table::open(dir.path()).unwrap();
        assert!(pages().all(|page| table.get(page) == page && table.get(page + 1) == NO_SUM));
    }
}
