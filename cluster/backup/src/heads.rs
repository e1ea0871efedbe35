//! What links say of themselves, one after the other, and some read ahead: a chain has thousands, and a far store takes
//! its time for each.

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
    links: BTreeSet<Mark>,
    read: BTreeMap<Mark, Result<Option<LogSegment>, Error>>,
}

impl<'a> Heads<'a> {
    /// Of the links that were found.
    pub fn new(folder: &'a Folder, links: BTreeSet<Mark>) -> Self {
        Self {
            folder,
            links,
            read: BTreeMap::new(),
        }
    }

    /// All of them, by name.
    pub fn links(&self) -> &BTreeSet<Mark> {
        &self.links
    }

    /// Where people find one.
    pub fn place(&self, mark: Mark) -> String {
        self.folder.link_place(mark)
    }

    /// What a link says of itself, if it is there. Those behind it in the order of names will be asked for next.
    pub fn header(&mut self, mark: Mark) -> Result<Option<LogSegment>, Error> {
        if !self.links.contains(&mark) {
            return read(self.folder, mark);
        }
        if !self.read.contains_key(&mark) {
            let next: Vec<Mark> = self.links.range(mark..).take(HELD_MAX).copied().collect();
            self.read.clear();
            let mut names = next.iter();
            read_ahead(
                HEADS,
                &next,
                |mark| read(self.folder, *mark),
                |link| {
                    self.read.extend(names.next().map(|mark| (*mark, link)));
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
