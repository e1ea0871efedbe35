//! Packs the b-trees of the live database into the copy, and keeps them up to date.
//!
//! Cells are moved as bytes and never decoded, so no collation, type or table definition matters. A **segment** is a run
//! of neighbouring leaves, packed into as few leaves as hold their cells. It stays valid for as long as those leaves are
//! still neighbours and none of their pages is written. Each pass packs the leaves that no valid segment covers, and
//! builds the interior pages of each changed tree again.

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
    /// The live pages that belong to no segment.
    read: Vec<u32>,
    /// Its root in the copy, while none of its live pages has been written.
    root: Option<u32>,
}

struct Segment {
    /// Its leaves in the live database, and then their overflow pages.
    read: Vec<u32>,
    leaves: usize,
    /// Of the index entries between those leaves.
    dividers_hash: u64,
    /// Its leaves in the copy. The last one has no divider.
    nodes: Level,
    /// The copy's overflow pages.
    overflow: Vec<u32>,
}

/// Neighbouring pages of the copy as the cells of the level above: each has a page's number, and then what divides that
/// page from the next one.
#[derive(Default)]
struct Level {
    bytes: Vec<u8>,
    starts: Vec<usize>,
}

impl Level {
    fn len(&self) -> usize {
        self.starts.len()
    }

    fn push(&mut self, page: u32, divider: &[u8]) {
        self.starts.push(self.bytes.len());
        self.bytes.extend_from_slice(&page.to_be_bytes());
        self.bytes.extend_from_slice(divider);
    }

    fn append(&mut self, other: &Self) {
        self.starts
            .extend(other.starts.iter().map(|at| self.bytes.len() + at));
        self.bytes.extend_from_slice(&other.bytes);
    }

    fn cell(&self, at: usize) -> &[u8] {
        &self.bytes[self.starts[at]..self.starts.get(at + 1).copied().unwrap_or(self.bytes.len())]
    }

    fn page(&self, at: usize) -> u32 {
        u32::from_be_bytes(
            *self
                .cell(at)
                .first_chunk()
                .expect("it begins with the page"),
        )
    }

    fn pages(&self) -> Vec<u32> {
        (0..self.len()).map(|at| self.page(at)).collect()
    }
}

/// Writes one tree.
struct Packer<'a, S> {
    source: &'a mut S,
    target: &'a mut Target,
    outline: &'a Outline,
}

impl Tree {
    /// Frees the segments with a page that was written, and the interior pages if there is any such page.
    pub fn invalidate(&mut self, written: &BTreeSet<u32>, target: &mut Target) {
        let is_stale =
            |_: &u32, segment: &mut Segment| segment.read.iter().any(|page| written.contains(page));
        for (_, segment) in self.segments.extract_if(is_stale) {
            segment.release(target);
            self.root = None;
        }
        if self.root.is_none() || self.read.iter().any(|page| written.contains(page)) {
            target.release(&std::mem::take(&mut self.upper));
            self.root = None;
        }
    }

    /// Frees all that [`Self::invalidate`] has left.
    pub fn release(self, target: &mut Target) {
        target.release(&self.upper);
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
        if let Some(unchanged) = self.root {
            return Ok(unchanged);
        }
        let outline = &Outline::read(source, root)?;
        let plan = self.plan(outline, span)?;
        std::mem::take(self).release(target);
        let mut packer = Packer {
            source,
            target,
            outline,
        };
        self.read.clone_from(&outline.upper);
        let mut level = Level::default();
        for (leaves, kept) in plan {
            let segment = kept.map_or_else(|| packer.segment(leaves.clone()), Ok)?;
            level.append(&segment.nodes);
            if let Some(cell) = outline.divider(leaves.end - 1)? {
                level
                    .bytes
                    .extend(packer.copy(cell, &mut self.read, &mut self.upper)?);
            }
            self.segments.insert(segment.read[0], segment);
        }
        while level.len() > 1 {
            level = packer.interior(&level)?;
            self.upper.extend(level.pages());
        }
        Ok(*self.root.insert(level.page(0)))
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
        target.release(&self.nodes.pages());
    }
}

impl<S: Source> Packer<'_, S> {
    fn segment(&mut self, leaves: Range<usize>) -> Result<Segment> {
        let (outline, usable) = (self.outline, self.target.usable_bytes());
        let mut segment = Segment {
            read: outline.leaves[leaves.clone()].to_vec(),
            leaves: leaves.len(),
            dividers_hash: dividers_hash(outline, leaves.clone())?,
            nodes: Level::default(),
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
        for group in groups(copies.iter().map(Vec::len), usable - 8, outline.is_index) {
            let divider = match copies.get(group.end) {
                None => Vec::new(),
                Some(entry) if outline.is_index => entry.clone(),
                Some(_) => cells[group.end - 1].rowid()?.to_vec(),
            };
            let page = self.write(kind, &copies[group], None)?;
            segment.nodes.push(page, &divider);
        }
        Ok(segment)
    }

    /// The level above this one.
    fn interior(&mut self, level: &Level) -> Result<Level> {
        let sizes = (0..level.len() - 1).map(|at| level.cell(at).len());
        let kind = if self.outline.is_index {
            INNER_INDEX
        } else {
            INNER
        };
        let mut above = Level::default();
        for group in groups(sizes, self.target.usable_bytes() - 12, true) {
            let (last, cells) = (group.end, Vec::from_iter(group.map(|at| level.cell(at))));
            above.push(
                self.write(kind, &cells, Some(level.page(last)))?,
                &level.cell(last)[4..],
            );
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
    fn write(&mut self, kind: u8, cells: &[impl AsRef<[u8]>], last: Option<u32>) -> Result<u32> {
        let mut page = self.target.blank();
        let pointers = if last.is_some() { 12 } else { 8 };
        let mut at = self.target.usable_bytes();
        for (index, cell) in cells.iter().map(AsRef::as_ref).enumerate() {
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
fn groups(
    sizes: impl ExactSizeIterator<Item = usize>,
    page_bytes: usize,
    promotes: bool,
) -> Vec<Range<usize>> {
    let (mut groups, mut start, mut used) = (Vec::new(), 0, 0);
    let count = sizes.len();
    for (at, size) in sizes.enumerate() {
        let bytes = size.max(CELL_BYTES_MIN) + 2;
        used += bytes;
        if used <= page_bytes {
            continue;
        }
        // No page is empty. One with keys holds at least four, so it can spare one.
        let end = at - usize::from(promotes && at + 1 == count);
        groups.push(start..end);
        start = end + usize::from(promotes);
        used = if start > at { 0 } else { bytes };
    }
    groups.push(start..count);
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
