//! The command `integrity-check`.
//!
//! Every occurrence of a key is hashed, once from the content and once from the index, and the sums are compared.
//! So memory use does not depend on the size of the table.

use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::declaration::{Declaration, Detail};
use crate::error::{Result, corrupt};
use crate::index::cursor::{Cursor, locate};
use crate::index::keys;
use crate::index::positions::{self, Position};
use crate::index::scan::Scan;
use crate::index::skips::Skips;
use crate::index::structure::{Segment, Structure};
use crate::index::totals::{Totals, encode_sizes};
use crate::store::Store;

/// Verifies an index, and compares it with its content.
pub struct Check<'a> {
    declaration: &'a Declaration,
    totals: Totals,
    sum: u64,
}

impl<'a> Check<'a> {
    /// Begins a check.
    pub fn new(declaration: &'a Declaration) -> Self {
        Self {
            declaration,
            totals: Totals::empty(declaration.columns.len()),
            sum: 0,
        }
    }

    /// Takes one row of the content, in any order.
    pub fn document(
        &mut self,
        store: &mut dyn Store,
        rowid: i64,
        values: &[impl AsRef<[u8]>],
    ) -> Result<()> {
        let mut seen = HashSet::new();
        let sizes = keys::of_document(self.declaration, values, |key, position| {
            let hash = hash(key, rowid, position);
            if self.declaration.detail == Detail::Full || seen.insert(hash) {
                self.sum = self.sum.wrapping_add(hash);
            }
        })?;
        self.totals.add(&sizes);
        if self.declaration.columnsize && store.docsize(rowid)? != Some(encode_sizes(&sizes)) {
            return Err(corrupt(&format!(
                "the size of row {rowid} does not match its content"
            )));
        }
        Ok(())
    }

    /// Reads the whole index. With `against_content`, it must hold exactly the rows that were given.
    pub fn finish(self, store: &mut dyn Store, against_content: bool) -> Result<()> {
        let structure = Structure::load(store)?;
        for segment in structure.segments() {
            check_segment(store, segment, self.declaration.detail)?;
        }
        let sum = self.index_sum(store, &structure)?;
        let totals = Totals::load(store, self.declaration.columns.len())?;
        if against_content && (sum != self.sum || totals != self.totals) {
            return Err(corrupt("it does not match the content"));
        }
        Ok(())
    }

    fn index_sum(&self, store: &mut dyn Store, structure: &Structure) -> Result<u64> {
        let Declaration {
            detail, columns, ..
        } = self.declaration;
        let mut scan = Scan::open(store, structure.segments(), *detail, &[], false)?;
        let (mut sum, mut list) = (0u64, Vec::new());
        let mut is_in_range = true;
        while let Some(key) = scan.key().map(<[u8]>::to_vec) {
            while let Some(entry) = scan.entry() {
                scan.read_positions(store, &mut list)?;
                if *detail == Detail::None && entry.live {
                    sum = sum.wrapping_add(hash(&key, entry.rowid, 0));
                }
                positions::read(&list, |position| {
                    sum = sum.wrapping_add(hash(&key, entry.rowid, position));
                    is_in_range &= match detail {
                        Detail::Full => positions::column(position) < columns.len(),
                        _ => position < columns.len() as u64,
                    };
                })?;
                scan.next_entry(store)?;
            }
            scan.next_key(store)?;
        }
        if is_in_range {
            Ok(sum)
        } else {
            Err(corrupt("a column is out of range"))
        }
    }
}

/// Verifies that `%_idx` leads to every key, and the doclist indexes to the right leaves.
fn check_segment(store: &mut dyn Store, segment: Segment, detail: Detail) -> Result<()> {
    let Some(mut cursor) = Cursor::open(store, segment, detail, &[], false)? else {
        return Ok(());
    };
    let (mut page, mut skips) = (0, None);
    let mut last_key = Vec::new();
    loop {
        if cursor.key_end.0 != page {
            // The keys between a leaf's first and last are found if those two are.
            if page != 0 {
                find(store, segment, &last_key, page)?;
            }
            page = cursor.key_end.0;
            skips = find(store, segment, &cursor.key, page)?.then(|| Skips::new(segment, page));
        }
        let mut reached = page;
        while cursor.next_entry(store)? {
            if cursor.page() != reached
                && let Some(skips) = &mut skips
                && skips.next_up_to(store, i64::MAX)? != Some((cursor.page(), cursor.entry.rowid))
            {
                return Err(corrupt("a doclist index does not match its leaves"));
            }
            reached = cursor.page();
        }
        last_key.clone_from(&cursor.key);
        if !cursor.next_key(store)? {
            return find(store, segment, &last_key, page).map(drop);
        }
    }
}

/// Fails unless the lookup of a key leads to `page`. Returns whether that leaf has a doclist index.
fn find(store: &mut dyn Store, segment: Segment, key: &[u8], page: u32) -> Result<bool> {
    match locate(store, segment, key)? {
        (found, indexed) if found == page => Ok(indexed),
        _ => Err(corrupt("a term cannot be found")),
    }
}

fn hash(key: &[u8], rowid: i64, position: Position) -> u64 {
    let mut hasher = DefaultHasher::new();
    (key, rowid, position).hash(&mut hasher);
    hasher.finish()
}
