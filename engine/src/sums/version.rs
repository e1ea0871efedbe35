//! What tells two versions of a closed database apart, read without the engine.

use std::path::Path;

use crate::disk::DATABASE_FILE;
use crate::names::CAPTURE_TABLE;
use crate::sqlite_file::pages::PAGE_COUNT_AT;
use crate::sqlite_file::{Pages, be_u32, tree};

/// SQLite raises both of these counters whenever it writes the first page.
const COUNTERS_AT: [usize; 2] = [24, 92];

#[derive(Clone, Copy)]
pub(crate) struct Version {
    /// The head of the change log.
    pub position: u64,
    /// SQLite's count of its changes. This is zero unless both counters agree.
    pub changes: u64,
    /// The length of the file, as its first page states it.
    pub bytes: u64,
}

impl Version {
    /// Reads a database with its write-ahead log. The engine must not have it open.
    pub(super) fn of(dir: &Path) -> Option<Self> {
        let pages = Pages::open(&dir.join(DATABASE_FILE)).ok()?;
        let first = pages.read(1).ok()?;
        let field = |at| be_u32(&first, at).map_or(0, u64::from);
        let [changes, again] = COUNTERS_AT.map(field);
        let position = match tree::root_of(&pages, CAPTURE_TABLE).ok()? {
            Some(root) => tree::last_rowid(&pages, root).ok()?,
            None => 0,
        };
        Some(Self {
            position: position.try_into().ok()?,
            changes: if changes == again { changes } else { 0 },
            bytes: field(PAGE_COUNT_AT) * pages.page_bytes() as u64,
        })
    }
}
