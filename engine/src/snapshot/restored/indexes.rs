//! Rebuilds the indexes of a backup that do not match their tables.
//!
//! REINDEX walks the old tree to free it, and a malformed tree may lead into a table. So the tree is first cut off at its
//! root, without the engine, and the pages that then have no owner are freed.

use super::Restoring;
use crate::checks::trees::{self, Table};
use crate::error::Result;
use crate::names;
use crate::progress::Progress;
use crate::sqlite_file::Pages;
use crate::sqlite_file::rewrite::put_u16;
use crate::sqlite_file::tree::LEAF_INDEX;
use crate::sqlite_file::walk::{Seen, each_cell};

/// A page's header says here where its cells begin.
const CONTENT_AT: usize = 5;

impl Restoring {
    /// Rebuilds each index that is malformed or differs from its table, and returns their names. It trusts the tables,
    /// so the caller must [prove](Self::prove) their rows afterwards.
    pub fn rebuild_bad_indexes(self) -> Result<(Self, Vec<String>)> {
        let mut connection = self.store.reader()?;
        let tables = trees::tables(&mut connection)?;
        let indexes = || tables.iter().flat_map(|table| &table.indexes);
        let expected = indexes().map(|index| index.ask(&mut connection));
        let expected = expected.collect::<Result<Vec<_>>>()?;
        drop(connection);
        self.store.close()?;

        let (mut pages, mut bad) = (Pages::open(&self.staging.database_path())?, Vec::new());
        let progress = Progress::default();
        for (index, expected) in indexes().zip(expected) {
            if index.read(&pages, &Seen::new(&pages, &progress)).ok() != Some(expected) {
                let mut root = vec![0; pages.page_bytes()];
                root[0] = LEAF_INDEX;
                put_u16(&mut root, CONTENT_AT, pages.usable_bytes());
                pages.write(index.root, root);
                bad.push(index.name.clone());
            }
        }
        free_unowned(&mut pages, &tables)?;
        pages.write_in_place()?;

        let this = Self::open(self.staging, self.bytes, self.progress)?;
        let mut connection = this.store.internal()?;
        for name in &bad {
            connection.execute(&format!("REINDEX main.{}", names::quote(name)), &[])?;
        }
        Ok((this, bad))
    }
}

fn free_unowned(pages: &mut Pages, tables: &[Table]) -> Result<()> {
    let progress = Progress::default();
    let seen = Seen::new(pages, &progress);
    for table in tables {
        each_cell(pages, &seen, (table.root, false), |_| Ok(()))?;
        for index in &table.indexes {
            each_cell(pages, &seen, (index.root, true), |_| Ok(()))?;
        }
    }
    trees::read_rest(pages, &seen)?;
    let mut unowned = (1..=pages.page_count()).filter(|page| seen.claim(*page).is_ok());
    unowned.try_for_each(|page| pages.free(page))
}
