//! What log segments say of themselves, one after the other, and some read ahead: a chain has thousands, and a far
//! store takes its time for each.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_replica::archive::line::Mark;

use super::destination::{HEADS, read_ahead};
use super::folder::Folder;
use super::segment::LogSegment;
use crate::Error;

/// So many are held at a time.
const HELD_MAX: usize = 64;

/// See the module's head.
pub struct Heads<'a> {
    folder: &'a Folder,
    /// Those that are known to be there.
    segments: BTreeSet<Mark>,
    read: BTreeMap<Mark, Result<Option<LogSegment>, Error>>,
}

impl<'a> Heads<'a> {
    /// Of the log segments that were found.
    pub fn new(folder: &'a Folder, segments: BTreeSet<Mark>) -> Self {
        Self {
            folder,
            segments,
            read: BTreeMap::new(),
        }
    }

    /// All of them, by name.
    pub fn links(&self) -> &BTreeSet<Mark> {
        &self.segments
    }

    /// Where people find one.
    pub fn place(&self, mark: Mark) -> String {
        self.folder.link_place(mark)
    }

    /// What a log segment says of itself, if it is there. Those behind it in the order of names will be asked for next.
    pub fn header(&mut self, mark: Mark) -> Result<Option<LogSegment>, Error> {
        if !self.segments.contains(&mark) {
            return read(self.folder, mark);
        }
        if !self.read.contains_key(&mark) {
            let next: Vec<Mark> = self
                .segments
                .range(mark..)
                .take(HELD_MAX)
                .copied()
                .collect();
            self.read.clear();
            let mut names = next.iter();
            read_ahead(
                HEADS,
                &next,
                |mark| read(self.folder, *mark),
                |segment| {
                    self.read.extend(names.next().map(|mark| (*mark, segment)));
                    Ok(())
                },
            )?;
        }
        self.read.remove(&mark).unwrap_or(Ok(None))
    }
}

fn read(folder: &Folder, mark: Mark) -> Result<Option<LogSegment>, Error> {
    Ok(folder.segment(mark)?.map(|stored| stored.link))
}
