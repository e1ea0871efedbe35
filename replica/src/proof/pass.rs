//! A convergence pass as its source plans it: which table, which range, in which order.
//!
//! A pass cuts every table into ranges of rowids, open at both ends, and asks the follower
//! about each. The source computes its side in the very read transaction of a
//! batch, so both sides speak of one position; writes never stop for it.
//!
//! Each table begins with its tail: its highest rowid is fixed, and what lies behind is
//! compared first, so a table that grows while the pass runs cannot make it endless. (A
//! small table is compared whole, in one step.) A table that is created, dropped or renamed
//! in the meantime is started again, because what was compared under its name may have been
//! another table.
//!
//! A range that differs is halved until its rows can be listed, and the pass then goes on:
//! it names what differs, up to [`DIFFERENCES_MAX`] rows, and is not shortened by it. What
//! vanishes while it is halved stays reported as a range.
//!
//! Over a slow link, ranges are asked without waiting for the answers, as many as take one round trip to compare
//! ([`Pass::pipeline`]). Halving, the beginning and the end wait for all answers.
//!
//! The plan reads nothing and sends nothing. Its owner asks [`Pass::next`] what the next
//! view should carry, computes it, tells [`Pass::asked`], and later [`Pass::answered`].

mod pace;
mod step;

pub use step::{Answer, Asked, PassLimits, Step, StepLimits, TableMoves, Ticket};

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use tidegate_engine::checks::digest::KeyRange;

use crate::error::{Error, Result};
use crate::proof::check::{Difference, Outcome, RowDifference, UnequalRange};
use pace::Pace;

/// Differing rows that a pass names; afterwards it only counts ranges.
pub const DIFFERENCES_MAX: usize = 64;
/// Rows of a range that are listed one by one instead of halving further.
pub const LISTED_ROWS_MAX: u64 = 512;
/// Steps whose answers may be due at once.
pub const OUTSTANDING_MAX: usize = 128;
/// Checks that halving may take in one pass.
const BISECTING_MAX: u64 = 1_000;
const RANGE_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// A pass under way.
#[derive(Debug)]
pub struct Pass {
    number: u64,
    limits: PassLimits,
    phase: Phase,
    walks: Vec<Walk>,
    suspects: Vec<Suspect>,
    outstanding: VecDeque<Outstanding>,
    /// Steps that the follower could not compare, to be taken back when no answer is due any more.
    spoiled: Vec<Outstanding>,
    /// The shortest that was seen, if steps are pipelined.
    round_trip: Option<Duration>,
    steps: u64,
    bisecting: u64,
    pace: Pace,
    rows: u64,
    unequal: Vec<UnequalRange>,
    differences: Vec<Difference>,
    failed: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    Begin,
    Tables,
    End,
    Over,
}

#[derive(Debug, Clone)]
struct Walk {
    table: String,
    state: WalkState,
    restart: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WalkState {
    Waiting,
    Walking { after: Option<i64>, last: i64 },
    Done,
}

#[derive(Debug, Clone)]
struct Suspect {
    table: String,
    range: KeyRange,
    rows: u64,
}

#[derive(Debug)]
struct Outstanding {
    number: u64,
    step: Step,
    asked: Asked,
    since: Instant,
    /// The walk as it was before the step.
    before: Option<Walk>,
}

impl Pass {
    /// Plans a pass over `tables`. Numbers start at 1 in each stream.
    pub fn new(number: u64, tables: Vec<String>, limits: PassLimits) -> Self {
        let walk = |table| Walk {
            table,
            state: WalkState::Waiting,
            restart: false,
        };
        Self {
            number,
            limits,
            phase: Phase::Begin,
            walks: tables.into_iter().map(walk).collect(),
            suspects: Vec::new(),
            outstanding: VecDeque::new(),
            spoiled: Vec::new(),
            round_trip: None,
            steps: 0,
            bisecting: 0,
            pace: Pace::new(limits.duty_percent),
            rows: 0,
            unequal: Vec::new(),
            differences: Vec::new(),
            failed: None,
        }
    }

    /// The follower takes a range before it has answered the previous one. Call it before the first step.
    pub fn pipeline(&mut self) {
        self.round_trip = Some(Duration::MAX);
    }

    /// Goes on at full speed.
    pub fn hurry(&mut self) {
        self.pace.hurry();
    }

    /// What the next view should carry. `None` while an answer must be waited for, during a pause, and
    /// when the pass is over.
    pub fn next(&self, now: Instant) -> Option<Step> {
        if !self.outstanding.is_empty() {
            return self.pipelined();
        }
        if self.pace.resume_at().is_some_and(|at| now < at) {
            return None;
        }
        match self.phase {
            Phase::Begin => Some(Step::Begin),
            Phase::Tables => Some(self.suspect_step().unwrap_or_else(|| self.walk_step())),
            Phase::End => Some(Step::End),
            Phase::Over => None,
        }
    }

    /// The next range, if the follower would otherwise be idle before it comes.
    fn pipelined(&self) -> Option<Step> {
        let is_walking =
            self.phase == Phase::Tables && self.suspects.is_empty() && self.spoiled.is_empty();
        let is_range = |step: &Step| matches!(step, Step::Tail { .. } | Step::Range { .. });
        let work = self.outstanding.iter().map(|due| due.asked.took).sum();
        let has_time = self.pace.with_pauses(work) < self.round_trip?;
        let has_room = self.outstanding.len() < OUTSTANDING_MAX
            && self.outstanding.iter().all(|due| is_range(&due.step));
        (is_walking && has_time && has_room)
            .then(|| self.walk_step())
            .filter(is_range)
    }

    /// The range that comes next unless the answer that is due changes the plan. Not while clients write,
    /// nor in a pass that takes its time.
    pub fn ahead(&self) -> Option<Step> {
        let is_due = self.phase == Phase::Tables && self.outstanding.len() == 1;
        if !is_due || !self.suspects.is_empty() || self.pace.resume_at().is_some() {
            return None;
        }
        Some(self.walk_step()).filter(|step| matches!(step, Step::Range { .. }))
    }

    /// The step was computed and is about to be sent.
    ///
    /// # Panics
    ///
    /// If an answer is still due, and steps are not pipelined.
    pub fn asked(&mut self, step: Step, asked: Asked, now: Instant) -> Ticket {
        assert!(
            self.outstanding.is_empty() || self.round_trip.is_some(),
            "one step is outstanding at most"
        );
        let bisecting = matches!(step, Step::Half { .. } | Step::Rows { .. });
        let number = self.steps;
        self.steps += 1;
        let before = self.walk_of(&step).cloned();
        let restart = self.advance(&step, &asked);
        if bisecting {
            self.bisecting += 1;
            self.suspects.pop();
        } else {
            self.rows += asked.digest.rows;
        }
        self.outstanding.push_back(Outstanding {
            number,
            step,
            asked,
            since: now,
            before,
        });
        Ticket {
            pass: self.number,
            number,
            restart,
            bisecting,
        }
    }

    /// The follower answered. An answer to nothing that was asked ends the stream.
    pub fn answered(&mut self, answer: Answer, now: Instant) -> Result<()> {
        let due = self.outstanding.pop_front();
        let due = due
            .filter(|due| (answer.pass, answer.number) == (self.number, due.number))
            .ok_or_else(|| {
                Error::protocol(format!(
                    "unrequested answer to step {} of consistency check {}",
                    answer.number, answer.pass
                ))
            })?;
        if let Some(shortest) = &mut self.round_trip {
            *shortest = (*shortest).min(now.duration_since(due.since).saturating_sub(answer.took));
        }
        // The follower counts none of the steps behind a spoiled one either.
        if answer.outcome == Outcome::Again || !self.spoiled.is_empty() {
            self.spoiled.push(due);
            while let Some(due) = self.spoiled.pop_if(|_| self.outstanding.is_empty()) {
                self.take_back(due);
            }
            return Ok(());
        }
        if due.step == Step::Begin {
            self.phase = Phase::Tables;
        }
        self.judge(&due, &answer);
        let took = due.asked.took.max(answer.took);
        // Of the ranges that were asked with the same limits, only one may change them.
        if matches!(due.step, Step::Range { limits, .. } if self.outstanding.is_empty() || limits == self.step_limits())
        {
            self.pace.adapt_rows(took);
        }
        self.pace.pause(due.asked.seq, took, now);
        self.finish_tables();
        if due.step == Step::End {
            self.phase = Phase::Over;
        }
        Ok(())
    }

    /// Tables were created, dropped or renamed since the last view: those start again.
    pub fn tables_moved(&mut self, moves: &TableMoves) {
        let has_moved = |table: &str| moves.moved.contains(&table.to_ascii_lowercase());
        let mut walks = Vec::with_capacity(moves.tables.len());
        for table in &moves.tables {
            let known = self.walks.iter().find(|walk| walk.table == *table);
            walks.push(match known {
                Some(walk) if !has_moved(table) => walk.clone(),
                _ => Walk {
                    table: table.clone(),
                    state: WalkState::Waiting,
                    restart: true,
                },
            });
        }
        self.walks = walks;
        self.suspects
            .retain(|suspect| !has_moved(&suspect.table) && moves.tables.contains(&suspect.table));
        if self.phase == Phase::End {
            self.phase = Phase::Tables;
            self.finish_tables();
        }
    }

    /// A step could not be computed: the pass ends without a verdict of equality.
    pub fn fail(&mut self, why: impl Into<String>) {
        self.failed.get_or_insert(why.into());
        self.phase = Phase::End;
        self.suspects.clear();
        self.pace.resume();
    }

    /// Ends a pass whose answer is overdue. True if it just did.
    pub fn expire(&mut self, now: Instant) -> bool {
        let overdue = self
            .outstanding
            .front()
            .is_some_and(|due| now.duration_since(due.since) > self.limits.answer_deadline);
        if overdue {
            self.failed
                .get_or_insert("the replica did not answer in time".into());
            self.phase = Phase::Over;
            self.outstanding.clear();
        }
        overdue
    }

    /// The last step whose answer is due, with its number.
    pub fn step_due(&self) -> Option<(u64, &Step)> {
        self.outstanding.back().map(|due| (due.number, &due.step))
    }

    /// When [`Self::next`] is worth asking again, if nothing else happens.
    pub fn wake_at(&self) -> Option<Instant> {
        match self.outstanding.front() {
            Some(due) => Some(due.since + self.limits.answer_deadline),
            None => self.pace.resume_at(),
        }
    }

    /// True when nothing is left to do.
    pub fn is_over(&self) -> bool {
        self.phase == Phase::Over
    }

    /// True from the first step on.
    pub fn has_begun(&self) -> bool {
        self.steps > 0
    }

    /// Number of this pass.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Checks sent: steps without the beginning and the end.
    pub fn checks(&self) -> u64 {
        self.steps.saturating_sub(1)
    }

    /// Rows compared so far.
    pub fn rows(&self) -> u64 {
        self.rows
    }

    /// Tables done, and tables in all.
    pub fn tables(&self) -> (usize, usize) {
        let done = self.walks.iter().filter(|w| w.state == WalkState::Done);
        (done.count(), self.walks.len())
    }

    /// Ranges that differed.
    pub fn unequal(&self) -> &[UnequalRange] {
        &self.unequal
    }

    /// Rows that differ, as far as named.
    pub fn differences(&self) -> &[Difference] {
        &self.differences
    }

    /// Why the pass proves nothing, if so.
    pub fn failed(&self) -> Option<&str> {
        self.failed.as_deref()
    }

    fn step_limits(&self) -> StepLimits {
        StepLimits {
            rows_max: self.pace.rows,
            bytes_max: RANGE_BYTES_MAX,
        }
    }

    fn suspect_step(&self) -> Option<Step> {
        let suspect = self.suspects.last()?;
        let (table, range) = (suspect.table.clone(), suspect.range);
        Some(if suspect.rows <= LISTED_ROWS_MAX {
            Step::Rows { table, range }
        } else {
            Step::Half {
                table,
                range,
                rows: suspect.rows / 2,
            }
        })
    }

    fn walk_step(&self) -> Step {
        let limits = self.step_limits();
        let walk = self.walks.iter().find(|w| w.state != WalkState::Done);
        let Some(walk) = walk else {
            return Step::End;
        };
        let table = walk.table.clone();
        match walk.state {
            WalkState::Walking { after, last } => Step::Range {
                table,
                after,
                last,
                limits,
            },
            _ => Step::Tail { table, limits },
        }
    }

    /// The step was spoiled: as if it had not been asked. A table that was restarted in the
    /// meantime begins again in any case.
    fn take_back(&mut self, due: Outstanding) {
        self.steps -= 1;
        match (&due.step, due.before) {
            (Step::Half { table, range, rows }, _) => self.suspect(table, *range, rows * 2),
            (Step::Rows { table, range }, _) => {
                self.suspect(table, *range, due.asked.digest.rows);
            }
            (_, Some(before)) => {
                let walks = self.walks.iter_mut();
                for walk in walks.filter(|walk| walk.table == before.table && !walk.restart) {
                    *walk = before.clone();
                }
            }
            (_, None) => {}
        }
    }

    fn walk_of(&self, step: &Step) -> Option<&Walk> {
        match step {
            Step::Tail { table, .. } | Step::Range { table, .. } => {
                self.walks.iter().find(|walk| walk.table == *table)
            }
            _ => None,
        }
    }

    /// Moves the walk behind the range that is being asked about. Gives the restart mark.
    fn advance(&mut self, step: &Step, asked: &Asked) -> bool {
        let (Step::Tail { table, .. } | Step::Range { table, .. }) = step else {
            return false;
        };
        let walk = self.walks.iter_mut().find(|w| w.table == *table);
        let Some(walk) = walk else {
            return false;
        };
        walk.state = match (step, asked.last) {
            (Step::Tail { .. }, Some(last)) if asked.range != KeyRange::ALL => {
                WalkState::Walking { after: None, last }
            }
            (Step::Range { last, .. }, _) if asked.range.up_to != Some(*last) => {
                WalkState::Walking {
                    after: asked.range.up_to,
                    last: *last,
                }
            }
            _ => WalkState::Done,
        };
        std::mem::take(&mut walk.restart)
    }

    fn judge(&mut self, due: &Outstanding, answer: &Answer) {
        match (&due.step, answer.outcome) {
            (_, Outcome::Failed | Outcome::Again) => {
                self.failed.get_or_insert_with(|| answer.text.clone());
            }
            (Step::Begin | Step::End, Outcome::Unequal) => {
                self.note_unequal("", due, answer);
            }
            (Step::Begin | Step::End, Outcome::Equal) => {}
            (Step::Tail { table, .. } | Step::Range { table, .. }, Outcome::Unequal) => {
                self.note_unequal(table, due, answer);
                self.suspect(table, due.asked.range, due.asked.digest.rows);
            }
            (Step::Tail { .. } | Step::Range { .. }, Outcome::Equal) => {}
            (Step::Half { table, range, rows }, outcome) => {
                let half = due.asked.range;
                if half.up_to != range.up_to {
                    let rest = KeyRange {
                        after: half.up_to,
                        up_to: range.up_to,
                    };
                    self.suspect(table, rest, *rows);
                }
                if outcome == Outcome::Unequal {
                    self.suspect(table, half, (*rows).min(due.asked.digest.rows));
                }
            }
            (Step::Rows { table, .. }, _) => self.note_rows(table, &answer.differences),
        }
    }

    fn note_unequal(&mut self, table: &str, due: &Outstanding, answer: &Answer) {
        self.unequal.push(UnequalRange {
            table: table.to_owned(),
            range: due.asked.range,
            seq: due.asked.seq,
            rows: (due.asked.digest.rows, answer.rows),
            text: answer.text.clone(),
        });
    }

    fn suspect(&mut self, table: &str, range: KeyRange, rows: u64) {
        let enough = self.differences.len() >= DIFFERENCES_MAX || self.bisecting >= BISECTING_MAX;
        // The table may be gone since the step was asked.
        let exists = self.walks.iter().any(|walk| walk.table == table);
        if exists && !enough {
            self.suspects.push(Suspect {
                table: table.to_owned(),
                range,
                rows,
            });
        }
    }

    fn note_rows(&mut self, table: &str, rows: &[RowDifference]) {
        let most = DIFFERENCES_MAX - self.differences.len().min(DIFFERENCES_MAX);
        let named = rows.iter().take(most).map(|row| Difference {
            table: table.to_owned(),
            row: *row,
        });
        self.differences.extend(named);
        if self.differences.len() >= DIFFERENCES_MAX {
            self.suspects.clear();
        }
    }

    fn finish_tables(&mut self) {
        let all_done = self.walks.iter().all(|w| w.state == WalkState::Done);
        if self.phase == Phase::Tables
            && all_done
            && self.suspects.is_empty()
            && self.outstanding.is_empty()
        {
            self.phase = Phase::End;
        }
    }
}

#[cfg(test)]
#[path = "pass_tests.rs"]
mod tests;
