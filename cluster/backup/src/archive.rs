//! The archive as one node sees it: where it stands, and how it goes on.
//!
//! What is written already is found by name, log segment after log segment, for as long as it is on the history of this
//! node. So the next writer continues where the last one ended, a node that others overtook notices, and what only a
//! former primary had is left beside. A state is read in a short view each second with changes; a log segment takes
//! those of some seconds. A new base is made from the same view as the log segment that ends there.
//!
//! Where nothing fits (the log does not reach back, or a log segment of another history has the name of the next one)
//! the archive begins anew with a base: what was before stays, and there is a hole between.
//!
//! Three steps, so that no database is held open while a slow folder is written to: [`Archive::look`] reads the
//! folder, [`Archive::read`] the database, and [`Archive::write`] writes. A store may take long for that: meanwhile
//! [`Beside`] reads on, so that no second is missing afterwards, and a new base is read and written beside the log
//! segments.

mod audit;
mod capture;
mod chain;
mod doubts;
mod find;
mod foresight;
mod lookout;
mod making;
mod overtaking;
mod repair;
mod rotation;
mod states;
mod tip;
mod visit;
mod work;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use tidegate_engine::Seq;
pub use tidegate_node::config::backup::Pace;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::State;
use tidegate_replica::archive::line::Place;
use tidegate_replica::history::Standing;

use super::base::Maker;
use super::destination::Destination;
use super::distrust::{self, Sweep};
use super::folder::{BASES, Folder};
use super::heads::Heads;
use super::renewal::Doubts;
use super::retention::Retention;
use super::turn::{OVERLAP, Part, Turn};
use super::verification::Verifier;
use crate::Error;
use audit::Auditor;
use capture::Capture;
use chain::{Step, follow};
use lookout::Lookout;
use making::{Making, make};
use repair::Repair;
use work::Work;

pub use tip::Tip;
pub use work::Beside;

/// See the module's head.
pub struct Archive {
    folder: Folder,
    maker: Maker,
    pace: Pace,
    course: Course,
    turn: Turn,
    /// Until then the node before this one goes first.
    held: Option<Instant>,
    looked: Option<Instant>,
    proof_due: Option<Instant>,
    /// There was an archive since this process was started.
    was_there: bool,
    /// No other node writes.
    is_alone: bool,
    /// This process may write there.
    is_prepared: bool,
    making: Making,
    retention: Retention,
    examiner: Verifier,
    auditor: Auditor,
    repair: Repair,
    /// What was written last was written. A base costs too much to be read for a folder that takes nothing.
    is_well: bool,
    /// The database, for threads that read a base.
    shared: Option<EngineSlot>,
    /// Where the archive was last seen to end although it could not be continued from there yet.
    loose_end: Option<u64>,
    /// An operator waits for a new base backup of a named database.
    is_renewing: bool,
    /// Why this node's copy gives no base backup.
    copy_damage: Option<String>,
    /// Why damage has kept the newest state from being read.
    unreadable: Option<String>,
    /// The changes up to here are archived, or were readable beside the damage.
    foreseen: Seq,
    /// The nodes that were seen diverged since the last look.
    distrusted: BTreeSet<String>,
    doubts: Doubts,
    sweep: Sweep,
    lookout: Lookout,
    /// How many of this node's convergence passes are known to have found a difference.
    diverged_passes: u64,
    /// This primary has moved past archived commits that it lacked.
    has_overtaken: bool,
}

/// What is to be done next.
enum Course {
    /// To look where the archive ends.
    Look,
    /// To make a base, once its state was read: there is none that leads to where this node is.
    Begin(Option<Box<Capture>>),
    /// To wait: the archive is further than this node.
    Wait(Box<Tip>),
    /// To go on.
    GoOn(Box<Work>),
}

impl Archive {
    /// Of this node's cluster. `is_alone`: no other node writes, whatever happens. `scratch`: a directory with space
    /// for the whole database.
    pub fn new(
        destination: &Destination,
        maker: Maker,
        pace: Pace,
        is_alone: bool,
        scratch: &Path,
    ) -> Self {
        let distrusted = distrust::remembered(scratch, &maker.cluster);
        Self {
            folder: Folder::new(destination, &maker.cluster),
            maker,
            pace,
            course: Course::Look,
            turn: Turn::default(),
            held: None,
            looked: None,
            proof_due: None,
            was_there: false,
            is_alone,
            is_prepared: false,
            making: Making::default(),
            retention: Retention::new(pace.keep),
            examiner: Verifier::new(pace.exam_every, scratch),
            auditor: Auditor::default(),
            repair: Repair::default(),
            is_well: false,
            shared: None,
            loose_end: None,
            is_renewing: false,
            copy_damage: None,
            unreadable: None,
            foreseen: Seq::ZERO,
            sweep: Sweep::new(scratch, distrusted.clone()),
            lookout: Lookout::default(),
            distrusted,
            doubts: Doubts::default(),
            diverged_passes: 0,
            has_overtaken: false,
        }
    }

    /// Lets it read each base on a thread of its own, so that [`Self::read`] does not wait for the pages.
    pub(super) fn reading_bases_from(self, engine: EngineSlot) -> Self {
        Self {
            shared: Some(engine),
            ..self
        }
    }

    /// The cluster's id.
    pub fn cluster(&self) -> &str {
        &self.maker.cluster
    }

    /// The newest state that the archive has on this node's history, as far as it is known.
    pub fn tip(&self) -> Option<&Tip> {
        match &self.course {
            Course::GoOn(work) => Some(&work.tip),
            Course::Wait(tip) => Some(tip),
            Course::Look | Course::Begin(_) => None,
        }
    }

    /// Returns the newest archived position, also if the change log no longer reaches back to it. The log must be
    /// retained again after such a base backup, or a busy database would outrun the next one too.
    pub fn end(&self) -> Option<u64> {
        self.tip().map(|tip| tip.mark.at.get()).or(self.loose_end)
    }

    /// It is time for the next log segment, or to see whether another node has written one.
    pub fn is_due(&self, now: Instant) -> bool {
        let since = self
            .looked
            .map(|looked| now.saturating_duration_since(looked));
        since.is_none_or(|since| since >= self.pace.every)
            && self.held.is_none_or(|held| now >= held)
    }

    /// What this node does in this second, which moves what [is due](Self::is_due).
    pub(super) fn take_part(&mut self, is_ours: bool, state: State, now: Instant) -> Part {
        let (part, goes_on) = (self.turn.part(is_ours, state, now), self.tip().is_some());
        self.held = None;
        match part {
            Part::Comes(since) if goes_on && !self.is_alone => {
                self.held = Some(since + OVERLAP.min(self.pace.every))
            }
            Part::Comes(_) => return Part::Writes,
            // At once, and no base.
            Part::Leaves { .. } if goes_on => (self.looked, self.is_well) = (None, false),
            _ => {}
        }
        part
    }

    /// For a node that may end at any moment, and is relied on for its last commits: they are written at once, and
    /// its first base if that is missing.
    pub(super) fn take_last_part(&mut self) -> Part {
        (self.looked, self.held, self.is_well) = (None, None, false);
        match self.tip() {
            Some(_) => Part::Leaves { reads: true },
            None => Part::Writes,
        }
    }

    /// What was read of the database in that directory is written next, whether or not more can be read.
    pub(super) fn make_ready(&mut self, dir: &Path) -> Result<(), String> {
        match &mut self.course {
            Course::GoOn(work) => work.make_ready(dir).map_err(|error| error.to_string()),
            _ => Ok(()),
        }
    }

    /// Finds out where the archive ends for a node that stands there, whose log is complete from `floor` on. After an
    /// error everything is as it was, and it is due again when a log segment would be.
    pub fn look(&mut self, own: &Standing, floor: Seq, now: Instant) -> Result<(), String> {
        let looked = self.look_now(own, floor, now);
        if looked.is_err() {
            self.looked = Some(now);
        }
        Ok(looked?)
    }

    fn look_now(&mut self, own: &Standing, floor: Seq, now: Instant) -> Result<(), Error> {
        let mut tip = match &self.course {
            Course::GoOn(work) => work.tip.clone(),
            Course::Wait(tip) => (**tip).clone(),
            Course::Begin(_) => return Ok(()),
            Course::Look if self.is_held() => return Ok(()),
            Course::Look => return self.find((own, floor), None, now),
        };
        let step = match tip.mark.place(tip.opening, own) {
            Place::Ahead => Step::Further,
            Place::Apart => return self.find((own, floor), None, now),
            Place::Here => {
                if let Some(why) = self.lost_end(&tip)? {
                    return self.find((own, floor), Some(why), now);
                }
                follow(Heads::new(&self.folder, BTreeSet::new()), &mut tip, own)?
            }
        };
        let present = std::mem::replace(&mut self.course, Course::Look);
        self.course = match (step, present) {
            (Step::Free(0), Course::GoOn(work)) => Course::GoOn(work),
            (Step::Free(_), Course::GoOn(mut work)) => {
                work.overtaken(tip);
                Course::GoOn(work)
            }
            (Step::Free(_), _) => Course::GoOn(Box::new(Work::from(tip))),
            (Step::Further, _) => Course::Wait(Box::new(tip)),
            (Step::Taken(why), _) => self.begin_anew(&why),
            (Step::Damaged(why), _) => self.begin_behind_damage(why, &tip),
        };
        Ok(())
    }

    /// What was written last may have been removed.
    fn lost_end(&self, tip: &Tip) -> Result<Option<String>, Error> {
        let name = match tip.link {
            Some(mark) => self.folder.link_name(mark),
            None => self.folder.base_name(BASES, tip.base.mark()),
        };
        let is_there = self.folder.is_there(&name)?;
        Ok((!is_there).then(|| Error::missing(self.folder.site(), &name).into()))
    }

    /// Makes sure that the place takes what this node will write.
    pub fn prepare(&mut self) -> Result<(), String> {
        // The whole database is read for a first base: not in vain, if that can be known.
        if !self.is_prepared || matches!(self.course, Course::Begin(None)) {
            self.folder.prepare(self.is_alone)?;
            self.is_prepared = true;
        }
        Ok(())
    }

    /// Writes a log segment of what was read, and begins a base if one was read with it.
    pub fn write(&mut self, now: Instant) -> Result<(), String> {
        if !self.is_due(now) {
            return Ok(());
        }
        self.looked = Some(now);
        if let Course::Begin(begun @ Some(_)) = &mut self.course {
            let made = begun
                .as_mut()
                .map(|first| make(&self.folder, &self.maker, first, ""));
            begun.take_if(|first| !first.can_be_written());
            self.is_renewing = false;
            self.loose_end = made.transpose()?.map(|base| base.position);
            (self.course, self.looked) = (Course::Look, None);
            return Ok(());
        }
        let made = self.making.done(now);
        self.is_renewing &= matches!(made, Ok(None));
        if let (Ok(Some(base)), Course::GoOn(work)) = (&made, &mut self.course) {
            self.repair.made(&base.seal, now);
            work.tip.adopt(base.clone());
        }
        self.write_segment(now)?;
        Ok(made.map(drop)?)
    }

    fn write_segment(&mut self, now: Instant) -> Result<(), Error> {
        let was_well = std::mem::replace(&mut self.is_well, false);
        let may_expire = !self.ends_elsewhere() && !self.repair.is_needed();
        let Course::GoOn(work) = &mut self.course else {
            return Ok(());
        };
        let Some((segment, batches)) = work.link(&self.maker) else {
            self.is_well = was_well;
            return Ok(());
        };
        let written = self.folder.write_segment(segment, batches);
        if matches!(written, Err(Error::Failed(_))) {
            // The local disk has lost what was read.
            **work = Work::from(work.tip.clone());
        }
        let Some(segment) = written? else {
            // Another node was faster: the next turn sees how far it went.
            self.looked = None;
            return Ok(());
        };
        self.is_well = true;
        if self.examiner.problem().is_none() && may_expire {
            // What is before may be needed yet.
            self.retention.go_on(&self.folder, now);
        }
        if let Some(last) = work.written(&segment).filter(Capture::can_be_written) {
            work.tip.since_base = 0;
            let way = &work.tip.way;
            self.making
                .begin(&self.folder, &self.maker, last, way, self.doubts.clone());
        }
        Ok(())
    }

    /// Has the archive examined now and then, if this node `writes` it, and sees when that was last.
    pub fn examine(&mut self, now: Instant, writes: bool) -> Result<(), String> {
        let writes = writes && !self.ends_elsewhere();
        self.examiner.go_on(&self.folder, now, writes)
    }

    /// The results of restore verification.
    pub fn examiner(&self) -> &Verifier {
        &self.examiner
    }

    /// For readers that continue while this one writes.
    pub fn beside(&self) -> Option<Beside> {
        match &self.course {
            Course::GoOn(work) => Some(work.beside()),
            _ => None,
        }
    }

    /// Why the last base backup failed, while log segments go on from an earlier one.
    pub fn base_problem(&self) -> Option<String> {
        let why = self.copy_damage.as_deref().or(self.making.problem())?;
        Some(format!(
            "base_backup_failed: {why}; log segments continue from the previous one"
        ))
    }

    /// A base is being written.
    pub fn is_making(&self) -> bool {
        self.making.is_busy()
    }

    /// A base backup, a check or retention is under way beside the archiving.
    pub fn is_busy(&self) -> bool {
        self.is_making() || self.auditor.is_busy() || self.retention.is_busy()
    }

    /// Nothing is read any more: another node writes.
    pub fn rest(&mut self, now: Instant) {
        if self.is_due(now) {
            self.looked = Some(now);
        }
        self.making.forget_problem();
        (self.copy_damage, self.unreadable) = (None, None);
        match &mut self.course {
            Course::Begin(_) => self.course = Course::Look,
            Course::GoOn(work) if !work.is_empty() => {
                **work = Work::from(work.tip.clone());
            }
            _ => {}
        }
    }

    /// No log segment can be added behind one that cannot be read.
    fn begin_behind_damage(&mut self, why: String, tip: &Tip) -> Course {
        let course = self.begin_anew(&why);
        self.note_at(why, Some(tip));
        course
    }

    fn begin_anew(&self, why: &str) -> Course {
        tracing::warn!(
            folder = self.folder.site().place(""),
            why,
            "the archive restarts from a new base backup"
        );
        Course::Begin(None)
    }
}
