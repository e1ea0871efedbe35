//! What a source decides about one follower: whether a view is worth opening, what goes into
//! it, and what becomes of what the follower says. Pure; [`source`](crate::source) does what
//! this decides.
//!
//! The order matters and is kept here. A batch counts as sent when its last part is about to
//! leave, so that no acknowledgement can overtake it. A step of a pass is computed only in a
//! view whose head is exactly the position that the follower will have reached before it.
//!
//! A pass whose answer is overdue is over here, but not at the follower, which may be busy with a
//! large batch and has yet to come to the comparison. When its answer does come it is told that
//! the pass is over; until then nothing else is asked.

use std::time::Instant;

use tidegate_engine::schema::declared::Names;
use tidegate_engine::{Batch, Seq};
use tidegate_proto::PART_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;

use crate::error::{Error, Result};
use crate::intake::{BatchEnd, PartHead};
use crate::proof::asking::{self, Question};
use crate::proof::check::Outcome;
use crate::proof::check::PassEnd;
use crate::proof::figures::Figures;
use crate::proof::pass::{Pass, PassLimits, Step};
use crate::proof::{PassProgress, PassReport, Verdict};
use crate::settings::Settings;
use crate::source::followers::FollowerStatus;
use crate::source::progress::Progress;
use crate::source::window::Window;
use crate::wire::{CheckReply, FromFollower};

/// A follower that owes an answer for so many deadlines is not waited for any longer.
const LATE_DEADLINES_MAX: u32 = 10;

/// One follower, as its source sees it.
pub struct Feeding {
    settings: Settings,
    progress: Progress,
    window: Window,
    pass: Option<Running>,
    late: Option<Late>,
    wanted: Option<Wanted>,
    passes: u64,
    heard_last: Instant,
    pipelines: bool,
    /// The follower sends no heartbeats, so its silence means nothing.
    pub(super) is_quiet: bool,
}

/// What the next view is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ViewDue {
    /// A step of a pass, beside whatever is new.
    pub step: bool,
}

/// A pass under way.
struct Running {
    pass: Pass,
    /// How people know its tables.
    declared: Names,
    begun: Instant,
    /// Schema statements up to here are known to the plan.
    schema_seen: Seq,
    /// Computed while the follower was busy with the range before.
    ahead: Option<Question>,
}

/// A pass that is over here because an answer was overdue.
struct Late {
    pass: u64,
    checks: u64,
    /// The step whose answer is overdue.
    step: Step,
    since: Instant,
    told: Told,
    /// Number of the answer that is awaited; none while the follower is to be told.
    awaited: Option<u64>,
}

/// Whether the follower knows that a pass is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Told {
    /// Its answer is awaited still.
    NotYet,
    /// It has answered, and is told next.
    Due,
    /// It was told, and answers to that too.
    Yes,
}

/// A pass that an operator asked for.
struct Wanted {
    background: bool,
}

/// Why a pass ends whose answer did not come.
const OVERDUE: &str = "the replica did not answer in time";

impl Late {
    /// The follower has answered at last. What is left to do, if anything is.
    fn after(mut self, outcome: Outcome) -> Option<Self> {
        let its_pass_is_open = match (&self.step, outcome) {
            (Step::Begin, Outcome::Again) => false,
            (Step::End, Outcome::Again) => true,
            (Step::End, _) => false,
            _ => true,
        };
        let goes_on = self.told == Told::NotYet && its_pass_is_open;
        (self.told, self.awaited) = (Told::Due, None);
        goes_on.then_some(self)
    }
}

impl Feeding {
    /// Of a follower that was accepted at `applied`.
    pub fn new(settings: Settings, applied: Seq, now: Instant) -> Self {
        Self {
            settings,
            progress: Progress::new(applied),
            window: Window::new(settings.window),
            pass: None,
            late: None,
            wanted: None,
            passes: 0,
            heard_last: now,
            pipelines: false,
            is_quiet: false,
        }
    }

    /// The follower takes ranges before it has answered the previous ones, which released versions do not.
    pub fn pipeline(&mut self) {
        self.pipelines = true;
    }

    /// How far it is.
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// True while another batch may be read.
    pub fn has_room(&self) -> bool {
        self.window.has_room()
    }

    /// How many more small batches may be sent.
    pub(super) fn room(&self) -> usize {
        self.window.room()
    }

    /// Writes down what others may know. The log is held from where the follower durably is.
    pub fn show(&self, status: &mut FollowerStatus) {
        status.heard = self.heard_last;
        status.sent = self.progress.sent();
        status.received = self.progress.received();
        status.applied = self.progress.applied();
        if let Some(slot) = &mut status.slot {
            slot.from = self.progress.applied();
        }
        status.bytes_under_way = self.window.bytes();
        status.pass = self.pass.as_ref().map(|running| PassProgress {
            rows: running.pass.rows(),
            checks: running.pass.checks(),
        });
    }

    /// When [`Self::view_due`] and [`Self::look_at_clock`] are worth asking again, if nothing
    /// else happens.
    pub fn wake_at(&self) -> Option<Instant> {
        self.pass.as_ref()?.pass.wake_at()
    }

    /// Returns whether a pass is wanted, under way or overdue.
    pub(super) fn has_pass(&self) -> bool {
        self.pass.is_some() || self.late.is_some() || self.wanted.is_some()
    }

    /// An operator wants a pass. One at full speed is not slowed down by a later wish, and an operator who is in a
    /// hurry does not wait for one that is not.
    pub fn want_pass(&mut self, background: bool) {
        let wanted = self.wanted.take();
        let background = background && wanted.is_none_or(|wanted| wanted.background);
        if let (false, Some(running)) = (background, &mut self.pass) {
            running.pass.hurry();
        }
        self.wanted = Some(Wanted { background });
    }

    /// True if the next step begins a pass.
    pub(super) fn is_between_passes(&self) -> bool {
        self.pass.is_none()
    }

    /// Whether to open a view while the log is at `head`.
    pub fn view_due(&self, head: Seq, now: Instant) -> Option<ViewDue> {
        if !self.window.has_room() {
            return None;
        }
        let step = match (&self.pass, &self.late) {
            (_, Some(_)) => false,
            (Some(running), None) => running.pass.next(now).is_some(),
            (None, None) => self.wanted.is_some(),
        };
        (head > self.progress.sent() || step).then_some(ViewDue { step })
    }

    /// The part of `batch` at `offset`; `None` behind its end. With the last one the batch
    /// counts as sent.
    pub fn next_part(
        &mut self,
        batch: &Batch,
        offset: u64,
        committed_ms: u64,
    ) -> Result<Option<(PartHead, Vec<u8>)>> {
        let part_bytes = self.settings.batch_part_bytes;
        let part = cut_part(batch, offset, part_bytes, committed_ms)?;
        if let Some((PartHead { end: Some(end), .. }, _)) = &part {
            self.progress.send(batch.from, batch.to);
            self.window.sent(batch.to, end.total_bytes);
        }
        Ok(part)
    }

    /// The next step of the pass, computed in the view, if the follower will have reached just
    /// its position: `reached` is where the batch of this view ends. An error here spoils the
    /// pass, not the stream.
    pub fn question(
        &mut self,
        view: &mut impl Figures,
        reached: Seq,
        now: Instant,
    ) -> Option<Question> {
        if reached != view.head() {
            return None;
        }
        if let Err(error) = self.prepare_pass(view, now) {
            return self.give_up(view, &error);
        }
        let running = self.pass.as_mut()?;
        let step = running.pass.next(now)?;
        if step == Step::End && running.pass.failed().is_some() {
            return Some(Question::give_up(view));
        }
        let ahead = running.ahead.take();
        if let Some(ahead) = ahead.filter(|ahead| ahead.answers(&step, view.head())) {
            return Some(ahead);
        }
        match Question::compute(view, step) {
            Ok(question) => Some(question),
            Err(error) => self.give_up(view, &error),
        }
    }

    /// The range to compute while the follower compares the last one, so that both sides are busy.
    pub fn ahead(&self) -> Option<Step> {
        let running = self
            .pass
            .as_ref()
            .filter(|running| running.ahead.is_none())?;
        running.pass.ahead()
    }

    /// Computes it. What fails here fails again when its turn has come.
    pub fn look_ahead(&mut self, view: &mut impl Figures, step: Step) {
        if let Some(running) = &mut self.pass {
            running.ahead = Question::compute(view, step).ok();
        }
    }

    /// A step could not be computed. When only the view was spoiled the step is still due, and
    /// the next view can answer it. A pass of which the follower knows nothing is forgotten.
    fn give_up(&mut self, view: &impl Figures, error: &Error) -> Option<Question> {
        if error.is_schema_change() {
            return None;
        }
        tracing::warn!(%error, "a consistency check cannot continue");
        let running = self.pass.as_mut()?;
        if !running.pass.has_begun() {
            self.pass = None;
            return None;
        }
        running.pass.fail(error.to_string());
        // The end waits for the answers that are due.
        running
            .pass
            .step_due()
            .is_none()
            .then(|| Question::give_up(view))
    }

    /// The step is about to be sent, behind the batch of its view: the message.
    pub fn ask(&mut self, question: Question, now: Instant) -> Option<pb::SourceMessage> {
        let running = self.pass.as_mut()?;
        Some(question.ask(&mut running.pass, now))
    }

    /// A pass was given up, and the follower has come to where it can be told: the message. It
    /// is sent between batches.
    pub fn farewell(&mut self) -> Option<pb::SourceMessage> {
        let late = self.late.as_mut().filter(|late| late.told == Told::Due)?;
        late.told = Told::Yes;
        late.awaited = Some(late.checks + 1);
        let end = PassEnd {
            pass: late.pass,
            seq: self.progress.sent(),
            schema_hash: 0,
            finals_hash: 0,
            checks: late.checks,
            aborted: OVERDUE.to_owned(),
        };
        Some(end.encode())
    }

    /// The follower said something. Gives the report of a pass that ended with it.
    pub fn heard(&mut self, heard: FromFollower, now: Instant) -> Result<Option<PassReport>> {
        self.heard_last = now;
        match heard {
            FromFollower::Hello(_) => return Err(Error::protocol("a second Hello")),
            FromFollower::Progress {
                received, applied, ..
            } => {
                self.progress.heard(received, applied)?;
                self.window.applied(applied);
            }
            FromFollower::CheckReply(reply) => return self.answered(reply, now),
            FromFollower::PassRequest { background } => self.want_pass(background),
        }
        Ok(None)
    }

    /// What only time can tell: silence ends the stream, an overdue answer the pass.
    pub fn look_at_clock(&mut self, now: Instant) -> Result<Option<PassReport>> {
        let silence = now.duration_since(self.heard_last);
        if !self.is_quiet && silence > self.settings.silence_max() {
            return Err(Error::network(format!(
                "the replica has been silent for {} ms",
                silence.as_millis()
            )));
        }
        let patience = self.settings.answer_deadline * LATE_DEADLINES_MAX;
        if let Some(late) = &self.late
            && now.duration_since(late.since) > patience
        {
            return Err(Error::network(OVERDUE));
        }
        let Some(running) = &mut self.pass else {
            return Ok(None);
        };
        let due = running.pass.step_due();
        let due = due.map(|(number, step)| (number, step.clone()));
        if !running.pass.expire(now) {
            return Ok(None);
        }
        self.late = due.map(|(number, step)| Late {
            pass: running.pass.number(),
            checks: running.pass.checks(),
            step,
            since: now,
            told: Told::NotYet,
            awaited: Some(number),
        });
        Ok(self.close_pass(Verdict::Inconclusive, OVERDUE, now))
    }

    /// Begins the pass that is wanted, or tells the one under way what became of the tables.
    fn prepare_pass(&mut self, view: &mut impl Figures, now: Instant) -> Result<()> {
        if let Some(running) = &mut self.pass {
            if let Some(moves) = asking::table_moves(view, running.schema_seen)? {
                running.pass.tables_moved(&moves);
            }
            running.schema_seen = view.head();
            return Ok(());
        }
        if self.wanted.is_none() {
            return Ok(());
        }
        // Still wanted if this fails.
        let (tables, declared) = asking::tables(view)?;
        let Some(wanted) = self.wanted.take() else {
            return Ok(());
        };
        self.passes += 1;
        let limits = PassLimits {
            answer_deadline: self.settings.answer_deadline,
            duty_percent: match wanted.background {
                true => self.settings.background_duty_percent,
                false => 100,
            },
        };
        let mut pass = Pass::new(self.passes, tables, limits);
        if self.pipelines {
            pass.pipeline();
        }
        self.pass = Some(Running {
            pass,
            declared,
            begun: now,
            schema_seen: view.head(),
            ahead: None,
        });
        Ok(())
    }

    fn answered(&mut self, reply: CheckReply, now: Instant) -> Result<Option<PassReport>> {
        let heard = (reply.answer.pass, Some(reply.answer.number));
        if let Some(late) = self.late.take_if(|late| (late.pass, late.awaited) == heard) {
            self.late = late.after(reply.answer.outcome);
            // The pass is over here and counts as inconclusive. A difference does not.
            let differs = reply.verdict == Some(Verdict::Diverged);
            return Ok(differs.then(|| self.late_difference(reply.answer.text, now)));
        }
        if (self.late.as_ref()).is_some_and(|late| late.pass == heard.0 && heard.1 < late.awaited) {
            return Ok(None);
        }
        let Some(running) = &mut self.pass else {
            return Err(Error::protocol("an unrequested answer"));
        };
        let text = reply.answer.text.clone();
        running.pass.answered(reply.answer, now)?;
        if !running.pass.is_over() {
            return Ok(None);
        }
        let verdict = reply.verdict.unwrap_or(Verdict::Inconclusive);
        Ok(self.close_pass(verdict, &text, now))
    }

    fn late_difference(&self, text: String, now: Instant) -> PassReport {
        PassReport {
            at_seq: self.progress.applied(),
            took: self.settings.answer_deadline,
            why: text,
            ..PassReport::of(Verdict::Diverged, now)
        }
    }

    fn close_pass(&mut self, verdict: Verdict, text: &str, now: Instant) -> Option<PassReport> {
        let running = self.pass.take()?;
        let Running { pass, begun, .. } = &running;
        let why = match verdict {
            Verdict::Inconclusive => pass.failed().unwrap_or(text),
            Verdict::Equal | Verdict::Diverged => pass.failed().unwrap_or_default(),
        };
        let report = PassReport {
            verdict,
            at_seq: self.progress.applied(),
            ended: now,
            took: now.duration_since(*begun),
            rows: pass.rows(),
            tables: pass.tables().0 as u64,
            why: why.to_owned(),
            unequal: pass.unequal().to_vec(),
            differences: pass.differences().to_vec(),
        };
        Some(report.spelled(&running.declared))
    }
}

/// The part of a batch at `offset`; `None` behind its end.
pub(crate) fn cut_part(
    batch: &Batch,
    offset: u64,
    part_bytes: usize,
    committed_ms: u64,
) -> Result<Option<(PartHead, Vec<u8>)>> {
    let total_bytes = batch.spool.len();
    let part_bytes = part_bytes.min(PART_BYTES_MAX);
    let Some(part) = batch.spool.part(offset, part_bytes)? else {
        return Ok(None);
    };
    let is_last = offset + part.bytes.len() as u64 == total_bytes;
    let head = PartHead {
        from: batch.from,
        to: batch.to,
        offset: part.offset,
        crc32c: part.crc32c,
        end: is_last.then(|| BatchEnd {
            total_bytes,
            hash: batch.spool.hash(),
            committed_ms,
        }),
    };
    Ok(Some((head, part.bytes)))
}

#[cfg(test)]
#[path = "feeding_tests.rs"]
mod tests;
