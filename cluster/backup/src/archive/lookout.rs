//! Keeps a node's [verdict](crate::rivals) on its archive current, and says what the node may write under it.
//!
//! The whole archive is listed before the first upload under each opening, and before the archive begins anew. In
//! between, a thread lists it now and then, because a clone may go on from any earlier position.

use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tidegate_engine::Role;
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::archive::reading;
use tidegate_replica::history::Standing;
use tidegate_replica::ids::Nonce;

use super::overtaking::with_engine;
use super::{Archive, Course};
use crate::rivals::{self, End, Sight, Verdict};
use crate::{Error, edits, notes, take_back};

/// Listings are so many times `backup.every` apart, and two more for each page of the log.
const INTERVALS: u32 = 6;
/// A primary that a failover has replaced sees a foreign state too, but steps down before it would leave a note.
const DEPOSED_MAX: Duration = Duration::from_secs(15);

/// See the module's head.
#[derive(Default)]
pub(super) struct Lookout {
    sight: Option<Sight>,
    /// The node's last opening when the sight was taken.
    opening: Option<Nonce>,
    /// The node's last opening of which it has seen a state in the archive.
    uploaded: Option<Nonce>,
    due: Option<Instant>,
    thread: Option<JoinHandle<Result<Sight, Error>>>,
    /// Since then the archive has ended on a foreign state.
    foreign_since: Option<Instant>,
    /// The node writes nothing, because that could cut the other history off.
    is_held: bool,
    alarm: Option<String>,
    /// The last foreign state of the node's own epoch on which the archive was seen to end.
    stray: Option<End>,
    /// The archive ends at this position, which the primary has lost within its epoch.
    pub lost: Option<u64>,
    /// The archive's notes show an unaccepted edit of this time.
    pub edit_ms: Option<i64>,
}

impl Archive {
    /// Returns the alarm while the archive holds a rival history.
    pub fn rivalry(&self) -> Option<&str> {
        self.lookout.alarm.as_deref()
    }

    /// Returns true if a plain restore may end on another history. The node then at most continues its own log.
    pub(crate) fn ends_elsewhere(&self) -> bool {
        self.lookout.foreign_since.is_some()
    }

    pub(crate) fn is_held(&self) -> bool {
        self.lookout.is_held
    }

    /// Objects if another cluster wants to take the archive from this primary.
    pub(crate) fn answer_claims(&self) -> Result<(), Error> {
        let opening = self.lookout.opening;
        opening.map_or(Ok(()), |it| {
            take_back::object(&self.folder, it, &self.maker.node)
        })
    }

    /// Renews the verdict after a [look](Self::look).
    pub(super) fn review_history(&mut self, slot: &EngineSlot, serves: bool) -> Result<(), Error> {
        let Some(role) = slot.get().map(|it| it.role()).filter(|_| self.was_there) else {
            return Ok(());
        };
        let (leads, now) = (role == Role::Primary, Instant::now());
        let stand = || with_engine(slot, |it| reading::standing(it.store())).map(|it| it.0);
        let mut own = stand()?;
        let opening = own.history.last().map(|it| it.nonce);
        if self.tip().is_some_and(|tip| Some(tip.opening) == opening) {
            self.lookout.uploaded = opening;
        }
        let is_new = opening != self.lookout.opening;
        if is_new || self.needs_sight(&own, leads, now)? {
            self.lookout.opening = None;
            let sight = Sight::read(&self.folder)?;
            own = stand()?;
            (self.lookout.opening, self.lookout.thread) = (opening, None);
            self.lookout.edit_ms = edits::unaccepted(&sight.notes).next();
            self.keep(sight, now);
        }
        let verdict = self.verdict(&own);
        self.obey(verdict, &own, leads, now);
        let sight = self
            .lookout
            .sight
            .as_ref()
            .filter(|_| is_new && verdict == Verdict::Clear);
        if let Some(end) = sight.and_then(|it| it.abandoned(&own)) {
            self.note_abandoned(end, now);
        }
        if leads && serves {
            self.supersede_stray(verdict, &own);
        }
        match verdict {
            Verdict::Foreign(end) if leads && serves => self.note_rival(&own, end, now),
            _ => Ok(()),
        }
    }

    /// A clone that stayed behind this primary may have left the newest base backup, which no log segment supersedes.
    fn supersede_stray(&mut self, verdict: Verdict, own: &Standing) {
        let newest = self.lookout.sight.as_ref().and_then(|it| it.newest);
        let stray = newest.filter(|end| {
            end.id.mark.epoch == own.history.epoch()
                && Some(end.id.opening) != self.lookout.opening
                && !end.id.is_on(own)
        });
        if stray.is_none() || stray == self.lookout.stray {
            return;
        }
        self.lookout.stray = stray;
        if verdict == Verdict::Clear && matches!(self.course, Course::GoOn(_)) {
            self.course = self.begin_anew("the archive ends on a state of another history");
        }
    }

    fn verdict(&self, own: &Standing) -> Verdict {
        let Lookout {
            sight,
            uploaded,
            opening,
            ..
        } = &self.lookout;
        sight
            .as_ref()
            .map_or(Verdict::Clear, |it| it.judge(own, uploaded == opening))
    }

    fn keep(&mut self, sight: Sight, now: Instant) {
        let intervals = sight.pages.saturating_mul(2).saturating_add(INTERVALS);
        self.lookout.due = now.checked_add(self.pace.every.saturating_mul(intervals));
        self.lookout.sight = Some(sight);
    }

    /// Decides whether the archive must be listed before anything is written. Otherwise the thread does so when due.
    fn needs_sight(&mut self, own: &Standing, leads: bool, now: Instant) -> Result<bool, Error> {
        let is_due = self.lookout.due.is_some_and(|due| now >= due);
        if self.ends_elsewhere() {
            let known = self.lookout.sight.as_ref().map(|it| &it.notes);
            return Ok(is_due || known != Some(&notes::of_history(&self.folder)?));
        }
        if let Some(thread) = self.lookout.thread.take_if(|it| it.is_finished()) {
            let Ok(Ok(sight)) = thread.join() else {
                return Ok(true);
            };
            self.keep(sight, now);
        } else if is_due && self.lookout.thread.is_none() {
            let folder = self.folder.clone();
            self.lookout.thread = Some(
                tidegate_node::threads::spawn(move || Sight::read(&folder))
                    .map_err(Error::failed)?,
            );
        }
        Ok(match self.course {
            Course::Begin(None) => true,
            Course::Wait(_) if leads => true,
            _ => self.verdict(own) != Verdict::Clear,
        })
    }

    fn obey(&mut self, verdict: Verdict, own: &Standing, leads: bool, now: Instant) {
        let (rival, lost) = match verdict {
            Verdict::Clear => (None, None),
            Verdict::Lost(end) if leads => (None, Some(end.id.mark.at.get())),
            Verdict::Lost(end) | Verdict::Foreign(end) => (Some(end.id.mark), None),
            Verdict::Noted(mark) => (Some(mark), None),
        };
        let epoch = own.history.epoch();
        // A log that goes on within an earlier epoch changes no restore of the later one, and `--epoch` reaches it.
        let goes_on = matches!(&self.course, Course::GoOn(work) if work.tip.mark.epoch == epoch);
        let is_held = rival.is_some_and(|it| it.epoch <= epoch || !goes_on);
        let is_certain = leads || matches!(verdict, Verdict::Noted(_));
        let alarm = rival.filter(|_| is_certain).map(rivals::alarm);
        if alarm.is_some() {
            // What the node has found wrong may belong to the other history.
            (self.repair, self.auditor) = Default::default();
        }
        if is_held {
            (self.course, self.loose_end) = (Course::Look, None);
        } else if self.lookout.is_held {
            // A take-back may have left nothing.
            (self.looked, self.was_there) = (None, false);
        }
        let lookout = &mut self.lookout;
        lookout.foreign_since = rival.map(|_| lookout.foreign_since.unwrap_or(now));
        (lookout.is_held, lookout.alarm, lookout.lost) = (is_held, alarm, lost);
    }

    fn note_rival(&self, own: &Standing, end: End, now: Instant) -> Result<(), Error> {
        let has_lasted = self
            .lookout
            .foreign_since
            .is_some_and(|since| now >= since + DEPOSED_MAX);
        if has_lasted || rivals::precedes(end, own) {
            rivals::note(&self.folder, own, end)?;
        }
        Ok(())
    }
}
