//! Packs the b-trees of the live database into the copy, and keeps them up to date.
//!
//! Cells are moved as bytes and never decoded, so no collation, type or table definition matters. A **segment** is a run
//! of neighbouring leaves, packed into as few leaves as hold their cells. It stays valid for as long as those leaves are
//! still neighbours and none of their pages is written. Each pass packs the leaves that no valid segment covers, and
//! builds the interior pages again.

use std::collections::BTreeSet;
use std::ops::Range;

use rustc_hash::FxHashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::source::{Cell, Outline, Source};
use super::target::Target;
use crate::error::Result;
use crate::sqlite_file::pages::put_u32;
use crate::sqlite_file::rewrite::put_u16;
use crate::sqlite_file::tree::{INNER, INNER_INDEX, LEAF, LEAF_INDEX};
use crate::sqlite_file::walk::CELL_BYTES_MIN;

/// One tree of the copy.
#[derive(Default)]
pub(super) struct Tree {
    /// By the first of their live leaves.
    segments: FxHashMap<u32, Segment>,
    /// The copy's pages that belong to no segment.
    upper: Vec<u32>,
}

struct Segment {
    /// Its leaves in the live database, and then their overflow pages.
    read: Vec<u32>,
    leaves: usize,
    /// Of the index entries between those leaves.
    dividers_hash: u64,
    /// Its leaves in the copy. The last one has no divider.
    nodes: Vec<Node>,
    /// The copy's overflow pages.
    overflow: Vec<u32>,
}

/// A page of the copy, and the cell that divides it from the next one.
#[derive(Clone)]
struct Node {
    page: u32,
    divider: Vec<u8>,
}

/// Writes one tree.
struct Packer<'a, S> {
    source: &'a mut S,
    target: &'a mut Target,
    outline: &'a Outline,
}

impl Tree {
    /// Frees the segments with a page that was written, and the interior pages.
    pub fn invalidate(&mut self, written: &BTreeSet<u32>, target: &mut Target) {
        target.release(&std::mem::take(&mut self.upper));
        let is_stale =
            |_: &u32, segment: &mut Segment| segment.read.iter().any(|page| written.contains(page));
        for (_, segment) in self.segments.extract_if(is_stale) {
            segment.release(target);
        }
    }

    /// Frees all that [`Self::invalidate`] has left.
    pub fn release(self, target: &mut Target) {
        for segment in self.segments.into_values() {
            segment.release(target);
        }
    }

    /// Brings it up to date with the live tree at `root`, in new segments of at most `span` leaves. Returns its root.
    pub fn update(
        &mut self,
        source: &mut impl Source,
        target: &mut Target,
        root: u32,
        span: usize,
    ) -> Result<u32> {
        let outline = &Outline::read(source, root)?;
        let plan = self.plan(outline, span)?;
        std::mem::take(self).release(target);
        let mut packer = Packer {
            source,
            target,
            outline,
        };
        let mut level = Vec::new();
        for (leaves, kept) in plan {
            let segment = kept.map_or_else(|| packer.segment(leaves.clone()), Ok)?;
            level.extend_from_slice(&segment.nodes);
            if let (Some(cell), Some(last)) = (outline.divider(leaves.end - 1)?, level.last_mut()) {
                last.divider = packer.copy(cell, &mut Vec::new(), &mut self.upper)?;
            }
            self.segments.insert(segment.read[0], segment);
        }
        while level.len() > 1 {
            level = packer.interior(&level)?;
            self.upper.extend(level.iter().map(|node| node.page));
        }
        Ok(level[0].page)
    }

    /// Divides the leaves into segments, and takes out those that exist already.
    fn plan(
        &mut self,
        outline: &Outline,
        span: usize,
    ) -> Result<Vec<(Range<usize>, Option<Segment>)>> {
        let (mut plan, mut at) = (Vec::new(), 0);
        while let Some(first) = outline.leaves.get(at) {
            let kept = match self.segments.get(first) {
                Some(segment) if segment.is_at(outline, at)? => self.segments.remove(first),
                _ => None,
            };
            let end = at + kept.as_ref().map_or(1, |segment| segment.leaves);
            match (plan.last_mut(), kept) {
                (Some((Range { start, end: open }, None)), None) if at - *start < span => {
                    *open = end
                }
                (_, kept) => plan.push((at..end, kept)),
            }
            at = end;
        }
        Ok(plan)
    }
}

impl Segment {
    fn is_at(&self, outline: &Outline, at: usize) -> Result<bool> {
        Ok(outline.leaves[at..].starts_with(&self.read[..self.leaves])
            && dividers_hash(outline, at..at + self.leaves)? == self.dividers_hash)
    }

    fn release(self, target: &mut Target) {
        target.release(&self.overflow);
        for node in self.nodes {
            target.release(&[node.page]);
        }
    }
}

impl<S: Source> Packer<'_, S> {
    fn segment(&mut self, leaves: Range<usize>) -> Result<Segment> {
        let (outline, usable) = (self.outline, self.target.usable_bytes());
        let mut segment = Segment {
            read: outline.leaves[leaves.clone()].to_vec(),
            leaves: leaves.len(),
            dividers_hash: dividers_hash(outline, leaves.clone())?,
            nodes: Vec::new(),
            overflow: Vec::new(),
        };
        let pages = leaves.clone().map(|at| outline.leaf(self.source, at));
        let pages = pages.collect::<Result<Vec<_>>>()?;
        let mut cells = Vec::new();
        for (page, at) in pages.iter().zip(leaves.clone()) {
            for index in 0..page.cells {
                cells.push(Cell::of(page, index, usable)?);
            }
            if outline.is_index && at + 1 < leaves.end {
                cells.extend(outline.divider(at)?);
            }
        }
        let copy = |cell: &Cell<'_>| self.copy(*cell, &mut segment.read, &mut segment.overflow);
        let copies = cells.iter().map(copy).collect::<Result<Vec<_>>>()?;
        let kind = if outline.is_index { LEAF_INDEX } else { LEAF };
        for group in groups(&copies, usable - 8, outline.is_index) {
            let divider = match copies.get(group.end) {
                None => Vec::new(),
                Some(entry) if outline.is_index => entry.clone(),
                Some(_) => cells[group.end - 1].rowid()?.to_vec(),
            };
            let page = self.write(kind, &copies[group], None)?;
            segment.nodes.push(Node { page, divider });
        }
        Ok(segment)
    }

    /// The level above this one.
    fn interior(&mut self, level: &[Node]) -> Result<Vec<Node>> {
        let cell = |node: &Node| [&node.page.to_be_bytes(), node.divider.as_slice()].concat();
        let cells: Vec<Vec<u8>> = level[..level.len() - 1].iter().map(cell).collect();
        let kind = if self.outline.is_index {
            INNER_INDEX
        } else {
            INNER
        };
        let mut above = Vec::new();
        for group in groups(&cells, self.target.usable_bytes() - 12, true) {
            let last = &level[group.end];
            above.push(Node {
                page: self.write(kind, &cells[group], Some(last.page))?,
                divider: last.divider.clone(),
            });
        }
        Ok(above)
    }

    /// A cell as the copy holds it. Its overflow pages are copied, and noted on both sides.
    fn copy(
        &mut self,
        cell: Cell<'_>,
        read: &mut Vec<u32>,
        written: &mut Vec<u32>,
    ) -> Result<Vec<u8>> {
        let mut bytes = cell.local.to_vec();
        let Some((_, mut left)) = cell.overflow else {
            return Ok(bytes);
        };
        let target = &mut *self.target;
        let mut number = target.allocate()?;
        bytes.extend_from_slice(&number.to_be_bytes());
        cell.each_overflow(self.source, |from, part| {
            left -= part.len();
            let next = if left > 0 { target.allocate()? } else { 0 };
            let mut page = target.blank();
            put_u32(&mut page, 0, next)?;
            page[4..4 + part.len()].copy_from_slice(part);
            target.write(number, &page)?;
            read.push(from);
            written.push(std::mem::replace(&mut number, next));
            Ok(())
        })?;
        Ok(bytes)
    }

    /// Writes a page with these cells, and for an interior page its last child.
    fn write(&mut self, kind: u8, cells: &[Vec<u8>], last: Option<u32>) -> Result<u32> {
        let mut page = self.target.blank();
        let pointers = if last.is_some() { 12 } else { 8 };
        let mut at = self.target.usable_bytes();
        for (index, cell) in cells.iter().enumerate() {
            at -= cell.len().max(CELL_BYTES_MIN);
            page[at..at + cell.len()].copy_from_slice(cell);
            put_u16(&mut page, pointers + 2 * index, at);
        }
        page[0] = kind;
        put_u16(&mut page, 3, cells.len());
        put_u16(&mut page, 5, at);
        if let Some(last) = last {
            put_u32(&mut page, 8, last)?;
        }
        let number = self.target.allocate()?;
        self.target.write(number, &page)?;
        Ok(number)
    }
}

/// Which cells share a page. With `promotes`, the cell between two groups belongs to the level above.
fn groups(cells: &[Vec<u8>], page_bytes: usize, promotes: bool) -> Vec<Range<usize>> {
    let (mut groups, mut start, mut used) = (Vec::new(), 0, 0);
    for (at, cell) in cells.iter().enumerate() {
        let bytes = cell.len().max(CELL_BYTES_MIN) + 2;
        used += bytes;
        if used <= page_bytes {
            continue;
        }
        // No page is empty. One with keys holds at least four, so it can spare one.
        let end = at - usize::from(promotes && at + 1 == cells.len());
        groups.push(start..end);
        start = end + usize::from(promotes);
        used = if start > at { 0 } else { bytes };
    }
    groups.push(start..cells.len());
    groups
}

fn dividers_hash(outline: &Outline, leaves: Range<usize>) -> Result<u64> {
    let mut hash = 0;
    for at in (leaves.start..leaves.end - 1).filter(|_| outline.is_index) {
        if let Some(cell) = outline.divider(at)? {
            let overflow = cell.overflow.map_or(0, |(page, _)| u64::from(page));
            hash = xxh3_64_with_seed(cell.local, hash ^ overflow);
        }
    }
    Ok(hash)
}
