//! The way to a position or a second: a base, and the log segments that lead on from it.
//!
//! Only heads are read for it, so it costs little to look first. The newest base before the target begins it. Where a
//! log segment is missing nothing is guessed: the places before and behind the hole are named.
//!
//! Two nodes that begin an archive at the same moment each write a base, and for a while each continues its own. Both
//! lines hold true states, so the one that comes closest to the target is taken.
//!
//! A failover or a recovery may go on from an earlier state than the archive's last. What lies beyond is **abandoned**:
//! no position leads there any more, but it was live in its time, so its seconds still do.

mod obstacles;

use std::collections::BTreeSet;

use serde::Serialize;
use tidegate_engine::Seq;
use tidegate_replica::archive::line::Mark;

use super::clock::{self, TimeOrder};
use super::destination::{HEADS, read_ahead};
use super::folder::{BASES, COPIES, Folder};
use super::found::Found;
use super::heads::Heads;
use super::segment::{LogSegment, State};
use crate::Error;

/// Earlier bases whose lines are compared with that of the newest one.
const RIVALS_MAX: usize = 4;

/// What is wanted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// The newest state.
    End,
    /// The last state that is not beyond this position.
    Position(u64),
    /// The last state of this second, in seconds since 1970.
    Second(i64),
}

/// A state that can be restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Point {
    /// Its position.
    pub position: u64,
    /// When it was committed, in milliseconds since 1970.
    pub committed_ms: i64,
}

/// A part of the way.
#[derive(Debug, Clone)]
pub struct Stage {
    /// The log segment.
    pub link: LogSegment,
    /// How many of its states are passed.
    pub states: usize,
}

/// See the module's head.
#[derive(Clone)]
pub struct Plan {
    /// Where it begins.
    pub base: Found,
    /// How it goes on.
    pub stages: Vec<Stage>,
    /// The state after the last one, if it is known.
    pub next: Option<Point>,
    /// The newest position that is known of the archive.
    pub archived: Seq,
    /// Why it does not go on.
    broken: Option<Error>,
    /// Backups that were passed over because they cannot be read.
    unreadable: Vec<Error>,
    /// The first backup that is beyond the target.
    later: Option<Point>,
    /// The epoch of the log segment that has the next state.
    next_epoch: Option<u64>,
    /// The epoch that went on from an earlier state than this one.
    abandoned_by: Option<u64>,
}

/// The names of what a cluster's archive has.
#[derive(Clone)]
struct Listing {
    segments: BTreeSet<Mark>,
    bases: BTreeSet<Mark>,
    copies: BTreeSet<Mark>,
}

/// The backups of one kind, as far as they matter for a target.
#[derive(Default)]
struct Choice {
    /// The newest one that is not beyond it.
    found: Option<Found>,
    /// The last few before that one, the newest last.
    earlier: Vec<Found>,
    /// The first one that is beyond it.
    later: Option<Point>,
    /// Why newer ones than that which was found cannot be read.
    unreadable: Vec<Error>,
}

impl Target {
    /// True when a restore to this target may end at the point.
    pub fn admits(self, point: Point) -> bool {
        match self {
            Self::End => true,
            Self::Position(position) => point.position <= position,
            Self::Second(second) => point.committed_ms.div_euclid(1000) <= second,
        }
    }
}

impl From<&State> for Point {
    fn from(state: &State) -> Self {
        Self {
            position: state.position,
            committed_ms: state.committed_ms,
        }
    }
}

impl Listing {
    fn read(folder: &Folder) -> Result<Self, Error> {
        Ok(Self {
            segments: folder.list_segments(Seq::ZERO)?,
            bases: folder.list_bases(BASES)?,
            copies: folder.list_bases(COPIES)?,
        })
    }

    /// As it would be if no later epoch had begun.
    fn up_to(mut self, epoch: u64) -> Self {
        for marks in [&mut self.segments, &mut self.bases, &mut self.copies] {
            marks.retain(|mark| mark.epoch.get() <= epoch);
        }
        self
    }

    fn epochs(&self) -> BTreeSet<u64> {
        let all = self.segments.iter().chain(&self.bases).chain(&self.copies);
        all.map(|mark| mark.epoch.get()).collect()
    }
}

impl Plan {
    /// To the target in a cluster's archive.
    pub fn to(folder: &Folder, target: Target) -> Result<Self, Error> {
        Self::within(folder, target, u64::MAX)
    }

    /// The same without what was written after this epoch, which may have abandoned its last states.
    pub fn within(folder: &Folder, target: Target, epoch: u64) -> Result<Self, Error> {
        let whole = Listing::read(folder)?;
        let last = whole
            .segments
            .iter()
            .chain(&whole.bases)
            .map(|mark| mark.at)
            .max();
        let listing = whole.up_to(epoch);
        let mut plan = Self::on(folder, listing.clone(), target)?;
        if let Target::Second(_) = target {
            plan = plan.or_abandoned(folder, &listing, target)?;
        }
        plan.archived = plan.archived.max(last.unwrap_or_default());
        Ok(plan)
    }

    /// If the next state is of a later epoch, a state that this epoch has abandoned may have been live at the target.
    fn or_abandoned(
        mut self,
        folder: &Folder,
        listing: &Listing,
        target: Target,
    ) -> Result<Self, Error> {
        let begun = self.end().epoch.get();
        let Some(next) = self.next_epoch() else {
            return Ok(self);
        };
        for epoch in listing.epochs().range(begun..next).rev() {
            match Self::on(folder, listing.clone().up_to(*epoch), target) {
                Ok(other) if other.end().epoch.get() == *epoch && other.end() != self.end() => {
                    return Ok(Self {
                        next: other.next.or(self.next),
                        abandoned_by: Some(next),
                        ..other
                    });
                }
                Ok(_) => {}
                Err(error @ Error::Unavailable(_)) => return Err(error),
                Err(error) => self.unreadable.push(error),
            }
        }
        Ok(self)
    }

    fn on(folder: &Folder, listing: Listing, target: Target) -> Result<Self, Error> {
        let Listing {
            segments,
            bases,
            copies,
        } = listing;
        let all: BTreeSet<Mark> = bases.union(&segments).copied().collect();
        let base = choose(folder, (BASES, &bases), &all, target)?;
        let copy = choose(folder, (COPIES, &copies), &all, target)?;
        let later = base.later.into_iter().chain(copy.later);
        let later = later.min_by_key(|point| point.position);
        let unreadable = [base.unreadable, copy.unreadable].concat();
        let line = base
            .found
            .map(|newest| Self::closest(folder, (newest, base.earlier), &segments, target));
        let line_end = line.as_ref().map(Self::end);
        let mut plan = match (line, copy.found.map(Self::of_base)) {
            (Some(line), Some(copy)) if copy.reached() > line.reached() => Self {
                next: line.next,
                next_epoch: line.next_epoch,
                ..copy
            },
            (Some(plan), _) | (None, Some(plan)) => plan,
            (None, None) => {
                return Err(unreadable
                    .into_iter()
                    .next()
                    .unwrap_or_else(|| Error::NotRecoverable(nothing(later))));
            }
        };
        (plan.later, plan.unreadable) = (later, unreadable);
        if plan.next.is_none() && !plan.ends_at(target) {
            plan.require_no_hole(folder, target, (&all, &(&bases | &copies)), line_end)?;
        }
        Ok(plan)
    }

    /// The line of the newest base, unless that of an earlier one runs beside it and leads further.
    fn closest(
        folder: &Folder,
        (newest, earlier): (Found, Vec<Found>),
        segments: &BTreeSet<Mark>,
        target: Target,
    ) -> Self {
        let from = |base| Self::from_base(base, Heads::new(folder, segments.clone()), target);
        let age = |plan: &Self| (plan.end().epoch, plan.end().at);
        let mut begins_line = newest.base.follows.is_empty();
        let mut best = from(newest);
        for base in earlier.into_iter().rev() {
            if !begins_line && !best.passes_over(segments) {
                break;
            }
            begins_line = base.base.follows.is_empty();
            let other = from(base);
            if age(&other) > age(&best) {
                best = other;
            }
        }
        best
    }

    /// True when a log segment begins between its base and the target, and is not on its way.
    fn passes_over(&self, segments: &BTreeSet<Mark>) -> bool {
        let passed: BTreeSet<Mark> = self.stages.iter().map(|stage| stage.link.mark()).collect();
        let until = self.next.map_or(u64::MAX, |next| next.position);
        let later = segments.range(self.base.base.mark()..);
        let mut between = later.take_while(|mark| mark.at.get() < until);
        between.any(|mark| !passed.contains(mark) && mark.at != self.end().at)
    }

    /// To one base, and no further.
    pub fn of_base(base: Found) -> Self {
        Self {
            archived: Seq::new(base.base.position),
            base,
            stages: Vec::new(),
            next: None,
            broken: None,
            unreadable: Vec::new(),
            later: None,
            next_epoch: None,
            abandoned_by: None,
        }
    }

    /// From one base to a later one, over everything that lies between them.
    pub fn spanning(folder: &Folder, from: Mark, to: Mark) -> Result<Self, Error> {
        let segments = Heads::new(folder, folder.list_segments(from.at)?);
        let target = Target::Position(to.at.get());
        let plan = Self::from_base(folder.base_backup(BASES, from)?, segments, target);
        match (plan.reached().position == to.at.get(), plan.broken.clone()) {
            (true, _) => Ok(plan),
            (false, why) => {
                Err(why.unwrap_or_else(|| {
                    Error::missing(folder.site(), &folder.link_name(plan.end()))
                }))
            }
        }
    }

    fn from_base(base: Found, mut segments: Heads<'_>, target: Target) -> Self {
        let (mut at, mut way) = (base.base.mark(), base.base.way().to_owned());
        let mut plan = Self::of_base(base);
        while plan.next.is_none() {
            let segment = match next(&mut segments, at, &way) {
                Ok(Some(segment)) => segment,
                Ok(None) => break,
                Err(why) => {
                    plan.broken = Some(why);
                    break;
                }
            };
            let mut passed = 0;
            for state in &segment.states {
                if !target.admits(Point::from(state)) {
                    (plan.next, plan.next_epoch) = (Some(Point::from(state)), Some(segment.epoch));
                    break;
                }
                passed += 1;
                way = state.way(&way);
                at = Mark::new(state.position, segment.epoch);
                // A later epoch went on from the middle of it.
                if at.next(segments.links()).any(|mark| mark.epoch > at.epoch) {
                    break;
                }
            }
            if passed > 0 {
                let states = passed;
                plan.stages.push(Stage {
                    link: segment,
                    states,
                });
            }
        }
        plan.archived = plan.archived.max(at.at);
        plan
    }

    /// The state where it ends.
    pub fn reached(&self) -> Point {
        let last = self.stages.last();
        let last = last.and_then(|stage| stage.link.states.get(stage.states - 1));
        last.map_or_else(|| Point::of(&self.base), Point::from)
    }

    /// The name of that state.
    pub fn end(&self) -> Mark {
        let last = self.stages.last();
        let epoch = last.map_or(self.base.base.epoch, |stage| stage.link.epoch);
        Mark::new(self.reached().position, epoch)
    }

    /// A backup that comes after the state where it ends, although no log leads there.
    pub fn later(&self) -> Option<Point> {
        self.later.filter(|later| *later > self.reached())
    }

    /// The epoch that went on from an earlier state than the one that is reached, if one did.
    pub fn abandoned_by(&self) -> Option<u64> {
        self.abandoned_by
    }

    /// The epoch of the next state, if that is a later one. The former primary may upload more of its own at any time.
    pub fn next_epoch(&self) -> Option<u64> {
        self.next_epoch
            .filter(|next| *next > self.end().epoch.get())
    }

    /// Why backups that might have been closer to the target cannot be read.
    pub fn unreadable(&self) -> &[Error] {
        &self.unreadable
    }

    /// True when the next state is dated in the future, so that its real time is not known.
    pub fn meets_wrong_clock(&self) -> bool {
        self.next
            .is_some_and(|next| clock::is_future(next.committed_ms))
    }

    /// Ends it at the last state whose digests are there.
    pub fn end_proven(&mut self) {
        while let Some(Stage {
            link: segment,
            states,
        }) = self.stages.last_mut()
        {
            let mut proven = segment.states[..*states].iter();
            let proven = proven.rposition(|state| state.holds.is_some());
            let left = proven.map_or(0, |last| last + 1);
            if left < *states {
                self.next = segment.states.get(left).map(Point::from);
            }
            *states = left;
            if left > 0 {
                return;
            }
            self.stages.pop();
        }
    }
}

/// Looks among the backups of one kind that are on the line. One that cannot be read is passed over: the one before may
/// lead to the same states.
fn choose(
    folder: &Folder,
    (kind, marks): (&str, &BTreeSet<Mark>),
    all: &BTreeSet<Mark>,
    target: Target,
) -> Result<Choice, Error> {
    let marks: Vec<Mark> = marks
        .iter()
        .filter(|mark| !mark.is_left(all))
        .copied()
        .collect();
    let (mut choice, mut order) = (Choice::default(), TimeOrder::default());
    let take = |read: Result<Found, Error>| {
        // The key of an old one may be gone.
        match read.map_err(Error::with_right_keys) {
            Ok(found) => {
                let point = Point::of(&found);
                // One that looks older than it is would give later rows than were asked for.
                let is_trusted =
                    order.admits(point.committed_ms) || !matches!(target, Target::Second(_));
                if is_trusted && target.admits(point) {
                    let mut earlier = std::mem::take(&mut choice.earlier);
                    earlier.extend(choice.found.take());
                    earlier.drain(..earlier.len().saturating_sub(RIVALS_MAX));
                    choice = Choice {
                        found: Some(found),
                        earlier,
                        ..Choice::default()
                    };
                } else {
                    choice.later.get_or_insert(point);
                }
            }
            Err(error) if !error.is_unreadable() => return Err(error),
            Err(error) if choice.later.is_none() => choice.unreadable.push(error),
            Err(_) => {}
        }
        Ok(())
    };
    read_ahead(HEADS, &marks, |mark| folder.base_backup(kind, *mark), take)?;
    Ok(choice)
}

/// The log segment that goes on from there.
fn next(segments: &mut Heads<'_>, at: Mark, way: &str) -> Result<Option<LogSegment>, Error> {
    let mut other = None;
    for mark in at.next(segments.links()).collect::<Vec<_>>() {
        match segments.header(mark)? {
            Some(segment) if segment.follows == way => return Ok(Some(segment)),
            Some(_) => other = other.or(Some(segments.place(mark))),
            None => {}
        }
    }
    other.map_or(Ok(None), |at| {
        Err(Error::NotRecoverable(format!(
            "{at} does not continue the preceding log segment"
        )))
    })
}

fn nothing(first: Option<Point>) -> String {
    first.map_or_else(
        || "there is no backup".to_owned(),
        |first| {
            format!(
                "not_recoverable: no backup reaches back that far; the earliest is position {}, committed at {} UTC",
                first.position,
                clock::utc(first.committed_ms)
            )
        },
    )
}

impl Point {
    /// Of a base.
    pub fn of(found: &Found) -> Self {
        Self {
            position: found.base.position,
            committed_ms: found.base.committed_ms,
        }
    }
}

/// Of two points the one with the higher position is the later one.
impl PartialOrd for Point {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        self.position.partial_cmp(&other.position)
    }
}
