//! Doclist indexes, with which a search skips the leaves of a long doclist.
//!
//! ```text
//! 0 for the root or 1, the page that the first item describes, that page's first rowid,
//! then for each further page the difference from the previous rowid, or 0 if it has no rowid
//! ```
//!
//! Blocks of height 0 describe leaves, and higher ones describe the blocks below them. The blocks of each height
//! are numbered from the leaf on which the doclist begins. One block covers megabytes of doclist, so only height 0
//! is read here; the others are written for SQLite.

use super::structure::Segment;
use super::varint;
use crate::error::{Result, corrupt};
use crate::store::{Store, StoreMut};

/// Reads the first rowid of each leaf, in order.
#[derive(Clone)]
pub(crate) struct Skips {
    segment: Segment,
    next_block: Option<u32>,
    block: Vec<u8>,
    at: usize,
    /// The last item that was read: a page and its first rowid.
    last: (u32, i64),
    /// Whether `last` is yet to be returned.
    held: bool,
}

impl Skips {
    /// The index of the last doclist that begins on `page`.
    pub(crate) fn new(segment: Segment, page: u32) -> Self {
        Self {
            segment,
            next_block: Some(page),
            block: Vec::new(),
            at: 0,
            last: (page, 0),
            held: false,
        }
    }

    /// The next leaf and its first rowid, unless that is greater than `limit`.
    pub(crate) fn next_up_to(
        &mut self,
        store: &mut dyn Store,
        limit: i64,
    ) -> Result<Option<(u32, i64)>> {
        if !self.held {
            self.held = self.read(store)?;
        }
        let is_due = self.held && self.last.1 <= limit;
        self.held &= !is_due;
        Ok(is_due.then_some(self.last))
    }

    fn read(&mut self, store: &mut dyn Store) -> Result<bool> {
        let damaged = || corrupt("a doclist index is invalid");
        while self.at < self.block.len() {
            let difference = varint::read(&self.block, &mut self.at)?;
            if self.last.0 >= self.segment.last {
                return Err(damaged());
            }
            self.last = (self.last.0 + 1, self.last.1.wrapping_add(difference as i64));
            if difference != 0 {
                return Ok(true);
            }
        }
        let Some(number) = self.next_block.take() else {
            return Ok(false);
        };
        let Some(block) = store.block(self.segment.skips_id(0, number))? else {
            return if self.block.is_empty() {
                Err(damaged())
            } else {
                Ok(false)
            };
        };
        self.at = 1;
        let page = varint::read_size(&block, &mut self.at)? as u32;
        if page <= self.last.0 || page > self.segment.last {
            return Err(damaged());
        }
        self.last = (page, varint::read(&block, &mut self.at)? as i64);
        self.next_block = (block[0] != 0).then_some(number + 1);
        self.block = block;
        Ok(true)
    }
}

/// Builds the index of one doclist. It holds one block of each height.
pub(crate) struct SkipsBuilder {
    segment: Segment,
    block_bytes: usize,
    /// The leaf on which the doclist begins.
    start: u32,
    heights: Vec<Block>,
}

struct Block {
    number: u32,
    bytes: Vec<u8>,
    first_rowid: i64,
    last_rowid: i64,
}

impl Block {
    fn new(number: u32, page: u32, rowid: i64) -> Self {
        let mut bytes = vec![1];
        varint::write(&mut bytes, page.into());
        varint::write(&mut bytes, rowid as u64);
        Self {
            number,
            bytes,
            first_rowid: rowid,
            last_rowid: rowid,
        }
    }
}

impl SkipsBuilder {
    pub(crate) fn new(segment: Segment, block_bytes: usize, start: u32) -> Self {
        Self {
            segment,
            block_bytes,
            start,
            heights: Vec::new(),
        }
    }

    /// Records the first rowid of a leaf.
    pub(crate) fn add(
        &mut self,
        store: &mut dyn StoreMut,
        mut page: u32,
        rowid: i64,
    ) -> Result<()> {
        if self.heights.is_empty() {
            self.heights.push(Block::new(self.start, page, rowid));
            return Ok(());
        }
        for height in 0.. {
            let block = &mut self.heights[height];
            if block.bytes.len() < self.block_bytes {
                varint::write(
                    &mut block.bytes,
                    rowid.wrapping_sub(block.last_rowid) as u64,
                );
                block.last_rowid = rowid;
                break;
            }
            let next = Block::new(block.number + 1, page, rowid);
            page = next.number;
            let full = std::mem::replace(block, next);
            store.put_block(self.segment.skips_id(height, full.number), &full.bytes)?;
            if height + 1 == self.heights.len() {
                self.heights
                    .push(Block::new(self.start, full.number, full.first_rowid));
            }
        }
        Ok(())
    }

    /// Records a leaf that holds only positions.
    pub(crate) fn add_gap(&mut self) {
        if let Some(block) = self.heights.first_mut() {
            block.bytes.push(0);
        }
    }

    /// Writes the remaining blocks if the index is `wanted` or partly written, and tells whether it exists.
    pub(crate) fn finish(&mut self, store: &mut dyn StoreMut, wanted: bool) -> Result<bool> {
        let exists = self.heights.len() > usize::from(!wanted);
        if exists && let Some(root) = self.heights.last_mut() {
            root.bytes[0] = 0;
            for (height, block) in self.heights.iter().enumerate() {
                store.put_block(self.segment.skips_id(height, block.number), &block.bytes)?;
            }
        }
        self.heights.clear();
        Ok(exists)
    }

    /// Begins the index of a doclist that starts on this leaf. The previous one must be finished.
    pub(crate) fn restart(&mut self, start: u32) {
        self.start = start;
    }
}
