//! The usage of a name is the sum of each node's own counts. Those only rise, so two copies are merged by taking the
//! larger, in any order and any number of times.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::name::{Id, Name, random};

/// An answer to another node holds at most so many names.
pub(crate) const PAGE_NAMES: usize = 500;

/// These are the requests, scanned rows, written rows and returned bytes.
pub(crate) type Counts = [u64; 4];

/// A source is the random number of a data directory, and the database for which that has counted.
pub(crate) type Source = (u64, Id);

pub(crate) type Shares = Vec<(Source, Counts)>;

/// A reader has seen a book up to this change.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Cursor {
    book: u64,
    change: u64,
}

/// A book holds all counts that a node knows.
pub(crate) struct Book {
    end: Cursor,
    lines: BTreeMap<Name, Line>,
    by_change: BTreeMap<u64, Name>,
}

#[derive(Default)]
struct Line {
    shares: Shares,
    change: u64,
    home: Option<Name>,
}

impl Book {
    pub(crate) fn new() -> Self {
        Self {
            end: Cursor {
                book: random(),
                change: 0,
            },
            lines: BTreeMap::new(),
            by_change: BTreeMap::new(),
        }
    }

    pub(crate) fn end(&self) -> Cursor {
        self.end
    }

    pub(crate) fn names(&self) -> usize {
        self.lines.len()
    }

    pub(crate) fn total(&self, name: &Name) -> Counts {
        self.shares(name).iter().map(|it| it.1).fold([0; 4], sum)
    }

    pub(crate) fn add(&mut self, name: &Name, source: Source, more: Counts) {
        let known = self.shares(name).iter().find(|it| it.0 == source);
        let counts = known.map_or(more, |it| sum(it.1, more));
        self.merge(name, vec![(source, counts)]);
    }

    pub(crate) fn merge(&mut self, name: &Name, shares: Shares) {
        let known = &mut self.lines.entry(name.clone()).or_default().shares;
        let before = known.clone();
        for (source, counts) in shares {
            match known.iter_mut().find(|it| it.0 == source) {
                Some((_, old)) => *old = std::array::from_fn(|at| old[at].max(counts[at])),
                None => known.push((source, counts)),
            }
        }
        if *known != before {
            self.touch(name);
        }
    }

    /// Removes the counts of a database. Returns whether it had any.
    pub(crate) fn erase(&mut self, name: &Name, id: Id) -> bool {
        let Some(line) = self.lines.get_mut(name) else {
            return false;
        };
        let before = line.shares.len();
        line.shares.retain(|((_, counted), _)| *counted != id);
        let had_counts = line.shares.len() < before;
        if line.shares.is_empty() {
            self.by_change.remove(&line.change);
            self.lines.remove(name);
        }
        self.end.change += u64::from(had_counts);
        had_counts
    }

    /// Records the shard of each name that has left. A new shard counts as a change, so that it gets the counts.
    pub(crate) fn address(&mut self, home_of: impl Fn(&Name) -> Option<Name>) {
        let mut moved = Vec::new();
        for (name, line) in &mut self.lines {
            let home = home_of(name);
            if line.home != home {
                line.home = home;
                moved.push(name.clone());
            }
        }
        for name in &moved {
            self.touch(name);
        }
    }

    /// Returns the next page of changed names. Another shard gets only those that have left for it.
    pub(crate) fn page(
        &self,
        after: Cursor,
        shard: Option<&Name>,
    ) -> (Vec<(Name, Shares)>, Cursor) {
        let seen = if after.book == self.end.book {
            after.change
        } else {
            0
        };
        let mut page = Vec::new();
        for (&change, name) in self.by_change.range(seen.saturating_add(1)..) {
            let line = &self.lines[name];
            if shard.is_none() || line.home.as_ref() == shard {
                page.push((name.clone(), line.shares.clone()));
            }
            if page.len() == PAGE_NAMES {
                return (page, Cursor { change, ..self.end });
            }
        }
        (page, self.end)
    }

    fn shares(&self, name: &Name) -> &[(Source, Counts)] {
        self.lines
            .get(name)
            .map(|line| line.shares.as_slice())
            .unwrap_or_default()
    }

    fn touch(&mut self, name: &Name) {
        if let Some(line) = self.lines.get_mut(name) {
            self.end.change += 1;
            self.by_change.remove(&line.change);
            line.change = self.end.change;
            self.by_change.insert(line.change, name.clone());
        }
    }
}

fn sum(one: Counts, other: Counts) -> Counts {
    std::array::from_fn(|at| one[at].saturating_add(other[at]))
}
