//! The files of a [disk](super::Disk) at one moment.

use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::disk::{BALLAST, Disk};
use crate::paths::files;

/// Each directory and regular file, by its path. A directory comes before its contents.
pub(crate) struct Snapshot(BTreeMap<PathBuf, (Metadata, Vec<u8>)>);

impl Snapshot {
    /// Reads a disk, which nobody may write meanwhile.
    pub fn of(disk: &Disk) -> Result<Self> {
        let (mut all, mut dirs) = (BTreeMap::new(), vec![disk.path.clone()]);
        while let Some(dir) = dirs.pop() {
            for entry in std::fs::read_dir(dir)? {
                let path = entry?.path();
                let metadata = path.metadata()?;
                if metadata.is_dir() {
                    dirs.push(path.clone());
                    all.insert(path, (metadata, Vec::new()));
                } else if metadata.is_file() && !path.ends_with(BALLAST) {
                    let bytes = std::fs::read(&path)?;
                    all.insert(path, (metadata, bytes));
                }
            }
        }
        Ok(Self(all))
    }

    /// Replaces the disk's files, and syncs them. Each has its former time of modification and a new inode, as after `cp -a`.
    pub fn put_back(&self, disk: &Disk) -> Result<()> {
        // The inode of an open file is not used again.
        let _former = Vec::from_iter(files(&disk.path)?.into_iter().flat_map(File::open));
        disk.wipe()?;
        for (path, (metadata, bytes)) in &self.0 {
            if metadata.is_dir() {
                std::fs::create_dir(path)?;
            } else {
                let mut file = File::create(path)?;
                file.write_all(bytes)?;
                file.set_modified(metadata.modified()?)?;
            }
            std::fs::set_permissions(path, metadata.permissions())?;
        }
        for path in self.0.keys().chain([&disk.path]) {
            File::open(path)?.sync_all()?;
        }
        Ok(())
    }

    /// The directories that have a file of this name.
    pub fn dirs_with(&self, name: &str) -> Vec<PathBuf> {
        let found = self.0.keys().filter(|it| it.ends_with(name));
        found
            .filter_map(|it| it.parent().map(Path::to_owned))
            .collect()
    }

    /// The contents of a file. A missing one has none.
    pub fn bytes(&self, path: &Path) -> &[u8] {
        self.0.get(path).map_or(&[], |(_, bytes)| bytes.as_slice())
    }

    /// Takes another snapshot's version of a file that both have.
    pub fn adopt(&mut self, other: &Self, path: &Path) {
        if let Some((own, theirs)) = self.0.get_mut(path).zip(other.0.get(path)) {
            own.clone_from(theirs);
        }
    }
}
