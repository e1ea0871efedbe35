//! Adds segments and keeps them few.
//!
//! The segments of a level are merged into one segment of the next. A merge can stop between two keys: the
//! inputs lose the leaves that were consumed, and the structure record notes how to go on. SQLite and this crate can
//! each finish a merge that the other began. Memory use is one leaf for each input.

use super::builder::Builder;
use super::pending::Pending;
use super::scan::Scan;
use super::structure::{Level, SEGMENTS_MAX, Segment, Structure};
use crate::declaration::Detail;
use crate::error::Result;
use crate::settings::Settings;
use crate::store::StoreMut;

/// Each time this many leaves have been added, as many are merged for every level. That keeps pace with writing,
/// and bounds the work of a commit by its own size.
const STEP_LEAVES: u64 = 64;
/// How much larger than the newest segment of a level the oldest may be.
const SIZE_RATIO_MAX: u64 = 16;

/// Changes the segments of an index. The caller stores the structure afterwards.
pub(crate) struct Merger<'a> {
    pub(crate) store: &'a mut dyn StoreMut,
    pub(crate) structure: &'a mut Structure,
    pub(crate) settings: &'a Settings,
    pub(crate) detail: Detail,
}

impl Merger<'_> {
    /// Writes changes as the newest segment, and does the merging that is due.
    pub(crate) fn add(&mut self, pending: Pending) -> Result<()> {
        if self.structure.segments().count() >= SEGMENTS_MAX - 1 {
            self.optimize()?;
        }
        let mut builder = self.builder(self.structure.new_segment()?);
        pending.write(self.store, &mut builder)?;
        let segment = builder.finish(self.store)?;
        self.structure.level(0).segments.push(segment);
        self.regroup(0);
        self.set_large_segments_aside();

        let added = u64::from(segment.pages());
        let steps = (self.structure.written % STEP_LEAVES + added) / STEP_LEAVES;
        self.structure.written = self.structure.written.wrapping_add(added);
        if self.settings.automerge > 0 {
            let leaves = steps * STEP_LEAVES * self.structure.levels.len() as u64;
            self.merge(leaves, self.settings.automerge)?;
        }
        let mut number = 0;
        while (self.structure.levels.get(number))
            .is_some_and(|level| level.segments.len() >= self.settings.crisismerge)
        {
            self.merge_level(number, u64::MAX)?;
            number += 1;
        }
        Ok(())
    }

    /// Writes about so many leaves, merging levels that have at least `segments_min` segments.
    pub(crate) fn merge(&mut self, mut leaves: u64, segments_min: usize) -> Result<()> {
        while leaves > 0
            && let Some(number) = self.fullest_level(segments_min)
        {
            leaves = leaves.saturating_sub(self.merge_level(number, leaves)?);
        }
        Ok(())
    }

    /// Merges all segments into one.
    pub(crate) fn optimize(&mut self) -> Result<()> {
        self.gather();
        self.merge(u64::MAX, 2)
    }

    /// Puts all segments on one level, unless one merge already covers them all.
    pub(crate) fn gather(&mut self) {
        let segments: Vec<_> = self.structure.segments().rev().collect();
        let levels = &mut self.structure.levels;
        if segments.len() < 2
            || levels
                .iter()
                .any(|level| level.merging + 1 == segments.len())
        {
            return;
        }
        levels.fill(Level::default());
        let number = levels.len().saturating_sub(2);
        levels[number].segments = segments;
    }

    /// The level to work on. Levels beyond an unfinished merge wait, because its output lies there.
    fn fullest_level(&self, segments_min: usize) -> Option<usize> {
        let levels = &self.structure.levels;
        let unfinished = levels.iter().position(|level| level.merging > 0);
        let least = unfinished.map_or(segments_min, |number| {
            segments_min.max(levels[number].merging)
        });
        (0..unfinished.unwrap_or(levels.len()))
            .rev()
            .filter(|number| levels[*number].segments.len() >= least)
            .max_by_key(|number| levels[*number].segments.len())
            .or(unfinished)
    }

    /// Begins or resumes the merge of a level, and returns the number of leaves written.
    fn merge_level(&mut self, number: usize, leaves_max: u64) -> Result<u64> {
        let resumed = match self.structure.levels[number].merging {
            0 => None,
            _ => self.structure.level(number + 1).segments.pop(),
        };
        let output = resumed.map_or_else(|| self.structure.new_segment(), Ok)?;
        let level = &mut self.structure.levels[number];
        let count = if resumed.is_some() {
            level.merging
        } else {
            level.segments.len()
        };
        let inputs: Vec<_> = level.segments.drain(..count).collect();
        let is_oldest = self.structure.levels[number + 1..]
            .iter()
            .all(|level| level.segments.is_empty());

        let mut scan = Scan::open(
            self.store,
            inputs.iter().rev().copied(),
            self.detail,
            &[],
            false,
        )?;
        let mut builder = self.builder(Segment {
            first: output.first.max(1),
            ..output
        });
        while scan.key().is_some() && u64::from(builder.last_page() - output.last) < leaves_max {
            self.copy_key(&mut scan, &mut builder, is_oldest)?;
        }
        let merged = builder.finish(self.store)?;

        let remaining = self.trim(&inputs, &scan)?;
        let level = &mut self.structure.levels[number];
        level.merging = remaining.len();
        level.segments.splice(..0, remaining);
        if merged.pages() > 0 {
            self.structure.level(number + 1).segments.push(merged);
            if scan.key().is_none() {
                self.regroup(number + 1);
            }
        }
        Ok((merged.last - output.last).into())
    }

    /// Copies the current doclist. The oldest segment needs no tombstones.
    fn copy_key(&mut self, scan: &mut Scan, builder: &mut Builder, is_oldest: bool) -> Result<()> {
        let mut has_key = false;
        let mut positions = Vec::new();
        while let Some(entry) = scan.entry() {
            if entry.live || !is_oldest {
                if !has_key && let Some(key) = scan.key() {
                    builder.add_key(self.store, key)?;
                    has_key = true;
                }
                scan.read_positions(self.store, &mut positions)?;
                builder.add_entry(self.store, entry, &positions)?;
            }
            scan.next_entry(self.store)?;
        }
        scan.next_key(self.store)
    }

    /// Deletes what the scan has consumed, and returns the inputs that have keys left.
    fn trim(&mut self, inputs: &[Segment], scan: &Scan) -> Result<Vec<Segment>> {
        let mut remaining = Vec::new();
        for &segment in inputs {
            if let Some(cursor) = scan
                .cursors()
                .iter()
                .find(|cursor| cursor.segment == segment)
            {
                let (first, leaf) = (cursor.key_end.0, cursor.trimmed_leaf(self.store)?);
                self.store
                    .delete_blocks(segment.leaf_id(0), segment.leaf_id(first - 1))?;
                self.store.put_block(segment.leaf_id(first), &leaf)?;
                remaining.push(Segment { first, ..segment });
            } else {
                self.store
                    .delete_blocks(segment.leaf_id(0), segment.last_id())?;
                self.store.delete_term_pages(segment.id.into())?;
            }
        }
        Ok(remaining)
    }

    /// Moves a segment that dwarfs the newer ones on its level to the next, so that it is not rewritten for their
    /// sake. The order by age stays as it is.
    fn set_large_segments_aside(&mut self) {
        for number in 0..self.structure.levels.len() {
            while let Level {
                merging: 0,
                segments,
            } = &mut self.structure.levels[number]
                && let [_, .., newest] = segments[..]
                && u64::from(segments[0].pages())
                    > SIZE_RATIO_MAX * u64::from(newest.pages()).max(STEP_LEAVES / 4)
            {
                let large = segments.remove(0);
                self.structure.level(number + 1).segments.push(large);
            }
        }
    }

    /// After a segment was added to level `number`, brings older ones that are no larger to its level, so that they
    /// are merged with it. The order by age stays as it is.
    fn regroup(&mut self, number: usize) {
        let levels = &mut self.structure.levels;
        let Some(added) = levels[number]
            .segments
            .last()
            .map(|segment| segment.pages())
        else {
            return;
        };
        let largest = |level: &Level| level.segments.iter().map(|segment| segment.pages()).max();
        let (target, pages_max) = (0..number)
            .rev()
            .find_map(|newer| Some((newer, largest(&levels[newer])?)))
            .filter(|(_, pages)| *pages >= added)
            .unwrap_or((number, added));
        for older in target + 1..levels.len() {
            if levels[target].merging > 0 || levels[older].merging > 0 {
                return;
            }
            while let Some(segment) = levels[older]
                .segments
                .pop_if(|last| last.pages() <= pages_max)
            {
                levels[target].segments.insert(0, segment);
            }
            if !levels[older].segments.is_empty() {
                return;
            }
        }
    }

    fn builder(&self, segment: Segment) -> Builder {
        Builder::new(segment, self.detail, self.settings.page_bytes)
    }
}
