//! Digests of whole b-trees, which prove the copy equal to the live database after every pass.
//!
//! A digest covers each row with its row id, or each index entry, in order, and does not depend on how they are spread
//! over pages. The digest of a leaf is kept until one of its pages is written, so a later pass reads only what changed.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::source::{Cell, Outline, Source};
use crate::error::Result;

/// Odd, so that no power of it is zero.
const BASE: u64 = 0x9e37_79b9_7f4a_7c15;

/// A polynomial of the cells' hashes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Digest {
    pub cells: u64,
    hash: u64,
}

/// The known leaves of one file.
#[derive(Default)]
pub(super) struct Digests {
    /// By page number. A digest without cells is not known.
    leaves: Vec<Digest>,
    /// Of those that have any.
    overflow: FxHashMap<u32, Vec<u32>>,
}

impl Digest {
    /// `next` is at most a page of cells.
    fn append(&mut self, next: Self) {
        let shifted = self.hash.wrapping_mul(BASE.wrapping_pow(next.cells as u32));
        self.hash = shifted.wrapping_add(next.hash);
        self.cells += next.cells;
    }

    fn of_cell(source: &mut impl Source, cell: Cell<'_>, read: &mut Vec<u32>) -> Result<Self> {
        let mut hash = xxh3_64(cell.local);
        cell.each_overflow(source, |number, bytes| {
            read.push(number);
            hash = xxh3_64_with_seed(bytes, hash);
            Ok(())
        })?;
        Ok(Self { cells: 1, hash })
    }
}

impl Digests {
    /// These pages have been written.
    pub fn invalidate(&mut self, written: &BTreeSet<u32>) {
        let is_stale = |leaf: &u32, overflow: &mut Vec<u32>| {
            written.contains(leaf) || overflow.iter().any(|page| written.contains(page))
        };
        let stale = self.overflow.extract_if(is_stale).map(|(leaf, _)| leaf);
        for leaf in stale.chain(written.iter().copied()) {
            if let Some(known) = self.leaves.get_mut(leaf as usize) {
                *known = Digest::default();
            }
        }
    }

    /// The digest of the tree with this root.
    pub fn of_tree(&mut self, source: &mut impl Source, root: u32) -> Result<Digest> {
        let outline = Outline::read(source, root)?;
        let mut digest = Digest::default();
        for at in 0..outline.leaves.len() {
            digest.append(self.of_leaf(source, &outline, at)?);
            if outline.is_index
                && let Some(entry) = outline.divider(at)?
            {
                digest.append(Digest::of_cell(source, entry, &mut Vec::new())?);
            }
        }
        Ok(digest)
    }

    fn of_leaf(
        &mut self,
        source: &mut impl Source,
        outline: &Outline,
        at: usize,
    ) -> Result<Digest> {
        let number = outline.leaves[at];
        if let Some(known) = self.leaves.get(number as usize).filter(|it| it.cells > 0) {
            return Ok(*known);
        }
        let page = outline.leaf(source, at)?;
        let (mut digest, mut overflow) = (Digest::default(), Vec::new());
        for index in 0..page.cells {
            let cell = Cell::of(&page, index, source.usable_bytes())?;
            digest.append(Digest::of_cell(source, cell, &mut overflow)?);
        }
        if self.leaves.len() <= number as usize {
            self.leaves.resize(
                source.page_count().max(number as usize) + 1,
                Digest::default(),
            );
        }
        self.leaves[number as usize] = digest;
        if !overflow.is_empty() {
            self.overflow.insert(number, overflow);
        }
        Ok(digest)
    }
}
