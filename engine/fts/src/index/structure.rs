//! The structure record, which lists the segments.
//!
//! ```text
//! u32 cookie, levels, segments, leaves written so far
//! for each level:    inputs of an unfinished merge, segments
//! for each segment:  id, first page, last page
//! ```

use super::varint;
use crate::error::{Error, Result, corrupt};
use crate::store::Store;

pub(crate) const STRUCTURE_ID: i64 = 10;
/// SQLite's limit on segments, and on their ids.
pub(crate) const SEGMENTS_MAX: usize = 2000;
pub(crate) const PAGE_MAX: u32 = i32::MAX as u32;
/// Follows the cookie in tables with `contentless_delete`.
const SECOND_VERSION: [u8; 4] = [0xff, 0, 0, 1];
/// Beyond this many levels, empty ones are dropped. SQLite expects at most 64.
const LEVELS_MAX: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Structure {
    /// SQLite changes it to make its other connections read `%_config` again.
    pub(crate) cookie: [u8; 4],
    /// Leaves written to level 0, which paces merging.
    pub(crate) written: u64,
    /// From the newest and smallest segments to the oldest.
    pub(crate) levels: Vec<Level>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Level {
    /// So many of the first segments are being merged into the last one of the next level.
    pub(crate) merging: usize,
    /// From the oldest to the newest.
    pub(crate) segments: Vec<Segment>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub(crate) id: u16,
    /// Greater than 1 when a merge has consumed the start, and 0 when it has consumed everything.
    pub(crate) first: u32,
    pub(crate) last: u32,
}

impl Segment {
    pub(crate) fn leaf_id(self, page: u32) -> i64 {
        (i64::from(self.id) << 37) + i64::from(page)
    }

    pub(crate) fn skips_id(self, height: usize, page: u32) -> i64 {
        self.leaf_id(page) + (1 << 36) + ((height as i64) << 31)
    }

    /// The greatest id that a block of this segment can have.
    pub(crate) fn last_id(self) -> i64 {
        self.leaf_id(0) + ((1 << 37) - 1)
    }

    pub(crate) fn pages(self) -> u32 {
        (self.last + 1).saturating_sub(self.first)
    }
}

impl Structure {
    pub(crate) fn load(store: &mut dyn Store) -> Result<Self> {
        store
            .block(STRUCTURE_ID)?
            .map_or_else(|| Ok(Self::default()), |block| Self::decode(&block))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut block = self.cookie.to_vec();
        let mut put = |number| varint::write(&mut block, number);
        put(self.levels.len() as u64);
        put(self.segments().count() as u64);
        put(self.written);
        for level in &self.levels {
            put(level.merging as u64);
            put(level.segments.len() as u64);
            for segment in &level.segments {
                put(segment.id.into());
                put(segment.first.into());
                put(segment.last.into());
            }
        }
        block
    }

    /// All segments, from the newest to the oldest.
    pub(crate) fn segments(&self) -> impl DoubleEndedIterator<Item = Segment> {
        self.levels
            .iter()
            .flat_map(|level| level.segments.iter().rev().copied())
    }

    /// A segment without pages, with an id that is not in use.
    pub(crate) fn new_segment(&self) -> Result<Segment> {
        let mut used = [false; SEGMENTS_MAX + 1];
        self.segments()
            .for_each(|segment| used[usize::from(segment.id)] = true);
        let id = (1..=SEGMENTS_MAX).find(|id| !used[*id]).ok_or_else(|| {
            Error::Limit(format!(
                "fts5: the index has {SEGMENTS_MAX} segments; run the 'rebuild' command"
            ))
        })?;
        Ok(Segment {
            id: id as u16,
            first: 1,
            last: 0,
        })
    }

    /// The level with this number, which is added if it is missing.
    pub(crate) fn level(&mut self, number: usize) -> &mut Level {
        if self.levels.len() <= number {
            self.levels.resize_with(number + 1, Level::default);
        }
        &mut self.levels[number]
    }

    pub(crate) fn drop_empty_levels(&mut self) {
        while self
            .levels
            .pop_if(|level| level.segments.is_empty())
            .is_some()
        {}
        if self.levels.len() > LEVELS_MAX {
            self.levels.retain(|level| !level.segments.is_empty());
        }
    }

    fn decode(block: &[u8]) -> Result<Self> {
        let damaged = || corrupt("the structure record is invalid");
        let (cookie, block) = block.split_first_chunk().ok_or_else(damaged)?;
        if block.starts_with(&SECOND_VERSION) {
            let message = "fts5 indexes with contentless_delete=1 are not supported";
            return Err(Error::Unsupported(message.to_owned()));
        }
        let at = &mut 0;
        let (levels, segments) = (varint::read_size(block, at)?, varint::read_size(block, at)?);
        let mut structure = Self {
            cookie: *cookie,
            written: varint::read(block, at)?,
            levels: Vec::new(),
        };
        if levels > SEGMENTS_MAX {
            return Err(damaged());
        }
        let mut used = [false; SEGMENTS_MAX + 1];
        let mut has_output = false;
        for _ in 0..levels {
            let (merging, count) = (varint::read_size(block, at)?, varint::read_size(block, at)?);
            // The output of one merge is never the input of another.
            if merging + usize::from(has_output) > count {
                return Err(damaged());
            }
            has_output = merging > 0;
            let mut level = Level {
                merging,
                segments: Vec::new(),
            };
            for _ in 0..count {
                let id = varint::read_size(block, at)?;
                let (first, last) = (varint::read_size(block, at)?, varint::read_size(block, at)?);
                let is_new = used
                    .get_mut(id)
                    .is_some_and(|used| !std::mem::replace(used, true));
                if id == 0 || !is_new || last < first || (first == 0 && last != 0) {
                    return Err(damaged());
                }
                level.segments.push(Segment {
                    id: id as u16,
                    first: first as u32,
                    last: last as u32,
                });
            }
            structure.levels.push(level);
        }
        if has_output || structure.segments().count() != segments {
            return Err(damaged());
        }
        Ok(structure)
    }
}
