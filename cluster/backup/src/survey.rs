//! What an archive has, and whether all of it is whole.
//!
//! Each part names what it follows, so a part that is missing in the middle is named by those around it. Nobody follows
//! what was written last: whether that is there the nodes watch, which know what they have written.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Serialize;
use tidegate_engine::Seq;
use tidegate_engine::progress::Step;
use tidegate_replica::archive::line::Mark;

use super::base::Base;
use super::destination::{HEADS, pieces_ahead, read_ahead};
use super::folder::{BASES, COPIES, Folder};
use super::pieces::Piece;
use super::plan::Point;
use super::segment::LogSegment;
use crate::Error;

/// A stretch of which every second can be restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Stretch {
    /// Its first state.
    pub from: Point,
    /// Its last one.
    pub to: Point,
}

/// States that were live once, before a failover or a recovery went on from an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Abandoned {
    /// The epoch that wrote the last of them.
    pub epoch: u64,
    /// The first of them.
    pub from: Point,
    /// The last one.
    pub to: Point,
}

/// A cluster's part of an archive.
#[derive(Debug, Clone, Serialize)]
pub struct Survey {
    /// The cluster's id.
    pub cluster: String,
    /// Its name, for people.
    pub name: String,
    /// What can be restored, the oldest first. Between two of them is a hole.
    pub stretches: Vec<Stretch>,
    /// Single states that an operator asked for.
    pub copies: Vec<Point>,
    /// Whole databases, and log segments between them.
    pub parts: (usize, usize),
    /// States whose digests are there.
    pub proofs: usize,
    /// Everything together.
    pub bytes: u64,
    /// What is wrong.
    pub problems: Vec<String>,
}

/// Log segments of former primaries that may lie over the beginning of another one.
const EPOCHS_MAX: usize = 16;

/// A state from which nothing was seen to go on yet.
#[derive(Debug, Clone, Copy)]
struct End {
    /// From where a restore can get there; `None` behind a hole, until the next base.
    from: Option<Point>,
    to: Point,
    epoch: u64,
}

/// What was read so far.
#[derive(Default)]
struct Lines {
    /// What lies before was given up.
    first: Seq,
    /// By the hash of the way to them.
    ends: BTreeMap<String, End>,
    /// Where a restore to a base without a way begins. Several epochs may go on from it.
    roots: BTreeMap<String, Option<Point>>,
    /// Bases in the middle of a line, in the same way.
    bases: BTreeMap<String, Point>,
    /// Where a restore that gets to a log segment begins.
    begun: BTreeMap<Mark, Option<Point>>,
    /// Those of them from which a restore can begin, with their epochs.
    whole: BTreeMap<String, (Point, u64)>,
    /// The furthest state that log segments lead to without a gap.
    covered: Option<Mark>,
    /// Named once.
    missing: BTreeSet<String>,
}

/// Reads the heads of everything; with `contents` every byte, for which that directory takes what does not fit into
/// memory.
pub fn inspect(folder: &Folder, contents: Option<&Path>) -> Result<Survey, Error> {
    Ok(inspect_all(folder, contents)?.0)
}

/// The same, with the abandoned periods, the oldest first.
pub fn inspect_all(
    folder: &Folder,
    contents: Option<&Path>,
) -> Result<(Survey, Vec<Abandoned>), Error> {
    let mut survey = Survey {
        cluster: folder.cluster().to_owned(),
        name: String::new(),
        stretches: Vec::new(),
        copies: Vec::new(),
        parts: (0, 0),
        proofs: 0,
        bytes: 0,
        problems: Vec::new(),
    };
    let (segments, bases) = (folder.list_segments(Seq::ZERO)?, folder.list_bases(BASES)?);
    let mut lines = Lines {
        first: folder.first()?,
        ..Lines::default()
    };
    for mark in &bases {
        if let Some((base, at, is_whole)) = survey.take_base(folder, (BASES, *mark), contents) {
            survey.parts.0 += 1;
            lines.take_base(&base, at, is_whole);
        }
    }
    for mark in folder.list_bases(COPIES)? {
        let taken = survey.take_base(folder, (COPIES, mark), contents);
        survey
            .copies
            .extend(taken.and_then(|(_, at, is_whole)| is_whole.then_some(at)));
    }
    folder.progress().begin(Step::Checking, 0);
    let marks: Vec<Mark> = segments.iter().copied().collect();
    let workers = if contents.is_some() {
        pieces_ahead()
    } else {
        HEADS
    };
    read_ahead(
        workers,
        &marks,
        |mark| read(folder, *mark, contents),
        |segment| {
            match segment {
                Ok(segment) => {
                    survey.parts.1 += 1;
                    survey.bytes = survey.bytes.saturating_add(segment.bytes());
                    survey.proofs += segment.states.iter().filter(|s| s.holds.is_some()).count();
                    lines.take_segment(folder, &bases, &segment);
                }
                Err(why) => survey.problems.push(why.into()),
            }
            Ok(())
        },
    )?;
    let missing = lines.missing.iter();
    survey
        .problems
        .extend(missing.map(|at| format!("{at} is missing")));
    let all: BTreeSet<Mark> = segments.union(&bases).copied().collect();
    let abandoned = lines.abandoned(folder, (&all, &segments));
    survey.stretches = lines.stretches(&all);
    Ok((survey, abandoned))
}

impl Survey {
    /// Also says whether nothing was found wrong with its pieces.
    fn take_base(
        &mut self,
        folder: &Folder,
        (kind, mark): (&str, Mark),
        contents: Option<&Path>,
    ) -> Option<(Base, Point, bool)> {
        let found = match folder.base_backup(kind, mark) {
            Ok(found) => found,
            Err(why) => {
                self.problems.push(why.into());
                return None;
            }
        };
        let progress = folder.progress();
        progress.begin(Step::Checking, found.base.bytes);
        let mut count = |piece: &[u8]| -> Result<(), Error> {
            progress.add(piece.len() as u64);
            Ok(())
        };
        let problem = match contents {
            Some(_) => found.stream(&mut count).err(),
            None => found.require_pieces().err(),
        };
        let is_whole = problem.is_none();
        self.problems.extend(problem.map(String::from));
        self.name.clone_from(&found.base.cluster_name);
        self.bytes = self.bytes.saturating_add(found.base.bytes);
        self.proofs += 1;
        let at = Point::of(&found);
        Some((found.base, at, is_whole))
    }
}

impl Lines {
    fn take_base(&mut self, base: &Base, at: Point, is_whole: bool) {
        match base.follows.is_empty() {
            true => {
                let (from, epoch) = (is_whole.then_some(at), base.epoch);
                let end = End {
                    from,
                    to: at,
                    epoch,
                };
                self.ends.insert(base.way().to_owned(), end);
                self.roots.insert(base.way().to_owned(), from);
            }
            false => {
                self.bases.insert(base.follows.clone(), at);
                if is_whole {
                    self.whole.insert(base.follows.clone(), (at, base.epoch));
                }
            }
        }
    }

    /// They come in the order of their beginnings, so what one follows was there before.
    fn take_segment(&mut self, folder: &Folder, bases: &BTreeSet<Mark>, segment: &LogSegment) {
        let Some(last) = segment.end() else { return };
        let base = segment.base.parse::<Mark>().ok();
        // One of two writers may not have heard of the newest base, and name one that was given up since.
        let lost = base.filter(|mark| mark.at >= self.first && !bases.contains(mark));
        let before = self.ends.remove(&segment.follows).map(|end| end.from);
        let before = before
            .or_else(|| self.roots.get(&segment.follows).copied())
            .or_else(|| self.in_the_middle(folder, segment))
            .or_else(|| self.first_kept(segment));
        let begins = lost.is_some_and(|mark| mark.at.get() == segment.from);
        // A node that found a log segment missing has written one in its place, which reaches beyond this one's
        // beginning.
        let is_bridged =
            |end: Mark| end.at.get() > segment.from && end.epoch.get() >= segment.epoch;
        if before.is_none() && self.covered.is_some_and(is_bridged) {
            return;
        }
        if before.is_some() {
            self.covered = Some(Mark::new(last.position, segment.epoch));
        }
        if before.is_none() && !begins {
            self.missing.insert(self.before(folder, segment));
        }
        let lost = lost.map(|mark| folder.base_name(BASES, mark));
        self.missing
            .extend(lost.map(|name| folder.site().place(&name)));
        let way = segment.way(segment.states.len());
        let from = before
            .flatten()
            .or(self.start(&segment.follows))
            .or(self.start(&way));
        self.begun.insert(segment.mark(), from);
        let (to, epoch) = (Point::from(last), segment.epoch);
        self.ends.insert(way, End { from, to, epoch });
    }

    /// The whole base backup that this way leads to.
    fn start(&self, way: &str) -> Option<Point> {
        self.whole.get(way).map(|(at, _)| *at)
    }

    /// A later epoch may go on from the middle of a log segment.
    fn in_the_middle(&self, folder: &Folder, segment: &LogSegment) -> Option<Option<Point>> {
        let before = self.begun.range(..Mark::new(segment.from, 0)).rev();
        let earlier = before.filter(|(mark, _)| mark.epoch.get() < segment.epoch);
        earlier.take(EPOCHS_MAX).find_map(|(mark, from)| {
            let other = folder.segment(*mark).ok()??.link;
            let at = other
                .states
                .iter()
                .position(|s| s.position == segment.from)?;
            (other.way(at + 1) == segment.follows).then_some(*from)
        })
    }

    /// What was before may have been removed for good, up to a base.
    fn first_kept(&self, segment: &LogSegment) -> Option<Option<Point>> {
        let base = self.bases.get(&segment.follows);
        let is_first = |at: &&Point| self.ends.is_empty() || Seq::new(at.position) == self.first;
        base.filter(is_first).map(|_| self.start(&segment.follows))
    }

    /// The name of the log segment that must have led to this one: it began where another one ends.
    fn before(&self, folder: &Folder, segment: &LogSegment) -> String {
        let ends = self.ends.values().map(|end| end.to.position);
        let ends = ends.chain(self.bases.values().map(|at| at.position));
        match ends.filter(|position| *position < segment.from).max() {
            Some(begun) => folder.link_place(Mark::new(begun, segment.epoch)),
            None => format!(
                "the log segment that ends at {}",
                folder.link_place(segment.mark())
            ),
        }
    }

    fn abandoned(
        &self,
        folder: &Folder,
        (all, segments): (&BTreeSet<Mark>, &BTreeSet<Mark>),
    ) -> Vec<Abandoned> {
        let period = |end: &End| {
            let (epoch, to) = (end.epoch, end.to);
            let mut later = all.iter().filter(|mark| mark.epoch.get() > epoch);
            let fork = later.find(|mark| mark.at.get() < to.position)?.at;
            let first = || {
                let mut own = segments.iter().filter(|mark| mark.epoch.get() <= epoch);
                let segment = folder
                    .segment(*own.rfind(|mark| mark.at <= fork)?)
                    .ok()??
                    .link;
                segment
                    .states
                    .iter()
                    .map(Point::from)
                    .find(|state| state.position > fork.get())
            };
            let from = first().or(end.from).unwrap_or(to);
            end.from.map(|_| Abandoned { epoch, from, to })
        };
        let mut periods: Vec<Abandoned> = self.ends.values().filter_map(period).collect();
        periods.sort_by_key(|period| (period.epoch, period.to.position));
        periods
    }

    fn stretches(self, all: &BTreeSet<Mark>) -> Vec<Stretch> {
        let ends = self.ends.into_values();
        let ends = ends.filter(|end| !Mark::new(end.to.position, end.epoch).is_left(all));
        let stretch = |end: End| {
            Some(Stretch {
                from: end.from?,
                to: end.to,
            })
        };
        let mut stretches: Vec<Stretch> = ends.filter_map(stretch).collect();
        for (at, epoch) in self.whole.into_values() {
            let has_it = |stretch: &Stretch| stretch.from <= at && at <= stretch.to;
            if !stretches.iter().any(has_it) && !Mark::new(at.position, epoch).is_left(all) {
                stretches.push(Stretch { from: at, to: at });
            }
        }
        stretches.sort_by_key(|stretch| stretch.to.position);
        stretches
    }
}

fn read(folder: &Folder, mark: Mark, contents: Option<&Path>) -> Result<LogSegment, Error> {
    let stored = folder.segment(mark)?;
    let mut stored = stored.ok_or_else(|| format!("{} is gone", folder.link_place(mark)))?;
    if let Some(scratch) = contents {
        stored.verify(scratch)?;
    } else if !stored.link.upload.is_empty() {
        let before = format!("{}.{}-", folder.link_name(mark), stored.link.upload);
        for piece in Piece::all(&before, &stored.link.pieces, true) {
            if !folder.is_there(&piece.name)? {
                return Err(Error::missing(folder.site(), &piece.name));
            }
        }
    }
    Ok(stored.link)
}
