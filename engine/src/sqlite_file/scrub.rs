//! Blanks what deleted data leaves behind in pages, for copies that leave the node.
//!
//! The engine frees pages and cells without overwriting them. The free list names the free pages, and a b-tree page's own
//! header says which of its bytes are unused, so a copy is cleaned in one sequential pass.

use super::pages::{FREE_TRUNK_AT, PAGE_COUNT_AT};
use super::tree::{INNER, INNER_INDEX, LEAF, LEAF_INDEX};
use super::{HEADER_BYTES, be_u16, be_u32, malformed, slice};
use crate::error::Result;

/// An overflow page begins with the number of the next one. Below this, that cannot look like the type of a b-tree page.
const PAGES_DISTINCT_MAX: u32 = (INNER_INDEX as u32) << 24;

/// The free list of one state of a database.
pub(crate) struct FreePages {
    page_count: u32,
    /// A bit for each page that is free and holds nothing.
    leaves: Vec<u64>,
    /// The free pages that list the others, in ascending order.
    trunks: Vec<u32>,
}

impl FreePages {
    /// Follows the list. `read` gives a page.
    pub fn read(mut read: impl FnMut(u32) -> Result<Vec<u8>>) -> Result<Self> {
        let first = read(1)?;
        let page_count = be_u32(&first, PAGE_COUNT_AT)?;
        let mut free = Self {
            page_count,
            leaves: vec![0; page_count as usize / 64 + 1],
            trunks: Vec::new(),
        };
        let is_page = |number: u32| (2..=page_count).contains(&number);
        let mut trunk = be_u32(&first, FREE_TRUNK_AT)?;
        while trunk != 0 {
            if !is_page(trunk) || free.trunks.len() > page_count as usize {
                return Err(malformed());
            }
            let page = read(trunk)?;
            for index in 0..be_u32(&page, 4)? as usize {
                let leaf = Some(be_u32(&page, 8 + 4 * index)?).filter(|leaf| is_page(*leaf));
                let leaf = leaf.ok_or_else(malformed)?;
                free.leaves[leaf as usize / 64] |= 1 << (leaf % 64);
            }
            free.trunks.push(trunk);
            trunk = be_u32(&page, 0)?;
        }
        free.trunks.sort_unstable();
        Ok(free)
    }

    /// True for a free page whose contents mean nothing.
    pub fn is_leaf(&self, page: u32) -> bool {
        let word = self.leaves.get(page as usize / 64);
        word.is_some_and(|word| word >> (page % 64) & 1 == 1)
    }

    /// All such pages from this one on.
    pub fn leaves(&self, from: u32) -> impl Iterator<Item = u32> {
        (from..=self.page_count).filter(|page| self.is_leaf(*page))
    }

    /// Zeroes the unused bytes of any other page. A damaged page stays as it is from the damage on.
    pub fn scrub(&self, number: u32, page: &mut [u8]) {
        if self.trunks.binary_search(&number).is_ok() {
            let listed = be_u32(page, 4).map_or(usize::MAX, |leaves| 8 + 4 * leaves as usize);
            page.get_mut(listed..).unwrap_or_default().fill(0);
        } else if self.page_count < PAGES_DISTINCT_MAX {
            scrub_tree_page(page, if number == 1 { HEADER_BYTES } else { 0 }).ok();
        }
    }
}

/// The gap before the cells, and the free blocks between them. Fragments of up to three bytes stay.
fn scrub_tree_page(page: &mut [u8], start: usize) -> Result<()> {
    let pointers = match page[start] {
        LEAF | LEAF_INDEX => start + 8,
        INNER | INNER_INDEX => start + 12,
        _ => return Ok(()),
    };
    let field = |page: &[u8], at: usize| be_u16(page, at).map(usize::from);
    let cells = (0..field(page, start + 3)?).map(|cell| field(page, pointers + 2 * cell));
    let cells = cells.collect::<Result<Vec<_>>>()?;
    let zero = |page: &mut [u8], from: usize, to: usize| {
        slice(page, from, to.checked_sub(from).ok_or_else(malformed)?)?;
        if cells.iter().any(|cell| (from..to).contains(cell)) {
            return Err(malformed());
        }
        page[from..to].fill(0);
        Ok(())
    };
    let mut end = match field(page, start + 5)? {
        0 => 65_536,
        content => content,
    };
    zero(page, pointers + 2 * cells.len(), end)?;
    let mut block = field(page, start + 1)?;
    while block >= end {
        end = block + field(page, block + 2)?;
        zero(page, block + 4, end)?;
        block = field(page, block)?;
    }
    Ok(())
}
