//! What a follower decides about one stream: what becomes of what arrives, when to ask for a
//! pass, and what a finished comparison means. Pure; [`sink`](crate::follower::sink) does what this
//! decides.
//!
//! A comparison is taken only between batches, so that it is queued right behind the batch that
//! leads to its position. Only ranges may come before the previous comparison is answered. A result
//! is entered into the book of the proof before the source hears of it.

use std::time::{Duration, Instant};

use tidegate_engine::{Error as EngineError, Seq};

use crate::error::{Error, Result};
use crate::intake::{Intake, PartHead, Verdict as Judged};
use crate::proof::check::Outcome;
use crate::proof::comparing::{Compared, Comparison};
use crate::proof::pass::{Answer, OUTSTANDING_MAX};
use crate::proof::{self, PassClosing, Proof, Prover, Verdict};
use crate::settings::Settings;

/// A pass that was asked for and did not begin within this time is asked for again.
const PASS_BEGINS_WITHIN: Duration = Duration::from_secs(30);

/// So many comparisons in a row may meet a changed schema while nothing is applied. More of them
/// mean that the file was changed behind the engine's back.
const SCHEMA_RETRIES_MAX: u32 = 20;

/// One stream, as its follower sees it.
pub struct Following {
    pub(super) intake: Intake,
    /// Comparisons that are not answered yet.
    comparing: usize,
    /// The pass and number of a range that was spoiled. Those behind it do not count until it is asked again.
    asked_again: Option<(u64, u64)>,
    /// Comparisons that met a changed schema since something was applied.
    spoiled: u32,
    pass_asked: Option<Instant>,
    /// A pass of this stream has ended with a proof. A source knows only the passes that it has run itself, and it may
    /// be another node or process than the one that an earlier proof was made with.
    has_proven: bool,
    /// The source leads a later epoch than this node knew.
    is_source_new: bool,
    /// The head at the handshake: what must be applied before the node has caught up.
    goal: Seq,
    applied: Seq,
}

impl Following {
    /// Of a stream that was accepted at `applied`, when the source was at `goal`.
    pub fn new(applied: Seq, goal: Seq, batch_bytes_max: u64) -> Self {
        Self {
            intake: Intake::new(applied, batch_bytes_max),
            comparing: 0,
            asked_again: None,
            spoiled: 0,
            pass_asked: None,
            has_proven: false,
            is_source_new: false,
            goal,
            applied,
        }
    }

    /// The source has taken over from another node, and counts no replica as ready until it has run a pass.
    pub fn note_new_source(&mut self) {
        self.is_source_new = true;
    }

    /// The proof was made with this source and the same files, so the stream needs no pass of its own.
    pub(super) fn note_proven(&mut self) {
        self.has_proven = true;
    }

    /// Position after the newest batch that is wholly here.
    pub fn received(&self) -> Seq {
        self.intake.received()
    }

    /// Position that is durably applied.
    pub fn applied(&self) -> Seq {
        self.applied
    }

    /// True once everything is applied that was there when the stream began.
    pub fn has_caught_up(&self) -> bool {
        self.applied >= self.goal
    }

    /// Judges a part; see [`Intake::part`].
    pub fn part(&mut self, head: &PartHead, data: &[u8]) -> Result<Judged> {
        self.intake.part(head, data)
    }

    /// A comparison arrived; when this is `Ok` it is to be queued behind its batch.
    pub fn compare(&mut self, comparison: &Comparison) -> Result<()> {
        let is_range = matches!(comparison, Comparison::Range(_));
        if self.comparing >= if is_range { OUTSTANDING_MAX } else { 1 } {
            return Err(Error::protocol(
                "a comparison was requested before the previous one was answered",
            ));
        }
        self.intake.check(comparison.seq())?;
        if matches!(comparison, Comparison::Begin(_)) {
            self.pass_asked = None;
        }
        self.comparing += 1;
        Ok(())
    }

    /// A batch is durable here.
    pub fn note_applied(&mut self, to: Seq) {
        self.applied = to;
        self.spoiled = 0;
    }

    /// A comparison is done: it is entered into the book. Gives the answer to send, or the
    /// engine's error if the database must be opened again.
    pub fn compared(
        &mut self,
        prover: &mut Prover,
        mut compared: Compared,
        now: Instant,
    ) -> Result<(Answer, Option<Verdict>)> {
        self.comparing = self.comparing.saturating_sub(1);
        let (pass, number) = compared.comparison.number();
        let is_range = matches!(compared.comparison, Comparison::Range(_));
        if is_range
            && self
                .asked_again
                .is_some_and(|(its, spoiled)| its == pass && spoiled < number)
        {
            compared.outcome = Outcome::Again;
            return Ok((answer(compared, pass, number), None));
        }
        self.asked_again = (compared.outcome == Outcome::Again).then_some((pass, number));
        if compared.outcome == Outcome::Again {
            // It does not count: nothing is entered, and the source asks again.
            self.spoiled += 1;
            return match self.spoiled > SCHEMA_RETRIES_MAX {
                true => Err(schema_behind_the_back(&compared.text)),
                false => Ok((answer(compared, pass, number), None)),
            };
        }
        let mut verdict = None;
        match &compared.comparison {
            Comparison::Begin(begin) => {
                prover.begin(pass, begin.seq, compared.outcome, &compared.text, now);
            }
            Comparison::Range(check) => prover.compared(proof::Compared {
                pass,
                number,
                table: check.table.clone(),
                restart: check.restart,
                range: check.range,
                seq: check.seq,
                bisecting: check.bisecting,
                outcome: compared.outcome,
                rows: (check.digest.rows, compared.rows),
                text: compared.text.clone(),
                differences: compared.differences.clone(),
            })?,
            Comparison::End(end) => {
                let closing = PassClosing {
                    pass,
                    seq: end.seq,
                    checks: end.checks,
                    aborted: end.aborted.clone(),
                    outcome: compared.outcome,
                    text: compared.text.clone(),
                    tables: compared.tables.clone(),
                    declared: compared.declared.clone(),
                };
                verdict = Some(prover.end(&closing, now)?);
                self.has_proven |= verdict == Some(Verdict::Equal);
            }
        }
        Ok((answer(compared, pass, number), verdict))
    }

    /// A pass to ask the source for: why, and whether it may take its time. None before the
    /// node has caught up, and none while the last wish is fresh.
    pub fn pass_to_ask(
        &self,
        proof: &Proof,
        settings: &Settings,
        now: Instant,
    ) -> Option<(&'static str, bool)> {
        let asked_lately = self
            .pass_asked
            .is_some_and(|asked| now.duration_since(asked) <= PASS_BEGINS_WITHIN);
        // The proof knows of a pass only once its beginning is compared.
        if asked_lately || self.comparing > 0 || !self.has_caught_up() {
            return None;
        }
        let for_source = || {
            let failed_lately = proof.last.as_ref().is_some_and(|last| {
                last.verdict != Verdict::Equal
                    && now.duration_since(last.ended) < settings.pass_retry
            });
            let is_idle = proof.running.is_none() && proof.diverged.is_none();
            (!self.has_proven && is_idle && !failed_lately)
                .then_some(("new stream", !self.is_source_new))
        };
        pass_due(proof, settings, now).or_else(for_source)
    }

    /// Returns a time before which [`Self::pass_to_ask`] has no pass unless the proof changes, or `None` for never.
    pub(super) fn next_pass(
        &self,
        proof: &Proof,
        settings: &Settings,
        now: Instant,
    ) -> Option<Instant> {
        match &proof.equal {
            _ if proof.diverged.is_some() => None,
            Some(equal) if self.has_proven => equal.ended.checked_add(settings.proof_renewed_after),
            _ => Some(now),
        }
    }

    /// The source is asked for a pass.
    pub fn note_asked(&mut self, now: Instant) {
        self.pass_asked = Some(now);
    }
}

/// A pass that is due by what is proven.
fn pass_due(proof: &Proof, settings: &Settings, now: Instant) -> Option<(&'static str, bool)> {
    if proof.running.is_some() || proof.diverged.is_some() {
        return None;
    }
    let since_last = proof
        .last
        .as_ref()
        .map(|last| now.duration_since(last.ended));
    match &proof.equal {
        Some(equal) if now.duration_since(equal.ended) < settings.proof_renewed_after => None,
        Some(_) => Some(("renewal", true)),
        None if since_last.is_some_and(|since| since < settings.pass_retry) => None,
        None => Some(("start", false)),
    }
}

/// The engine knows another schema than the file has, and says so for ever.
fn schema_behind_the_back(text: &str) -> Error {
    Error::Engine(EngineError::Io(format!(
        "the schema in the file changed since it was opened ({text}): another program modified the file. It is \
         reopened and compared"
    )))
}

fn answer(compared: Compared, pass: u64, number: u64) -> Answer {
    Answer {
        pass,
        number,
        outcome: compared.outcome,
        rows: compared.rows,
        text: compared.text,
        differences: compared.differences,
        took: compared.took,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proof::check::PassBegin;

    #[test]
    fn no_second_pass_is_asked_for_while_the_first_begins() {
        let (proof, settings, now) = (Proof::default(), Settings::default(), Instant::now());
        let mut following = Following::new(Seq::ZERO, Seq::ZERO, 1);
        assert!(following.pass_to_ask(&proof, &settings, now).is_some());
        following.note_asked(now);
        let begin = PassBegin {
            pass: 1,
            seq: Seq::ZERO,
            schema_hash: 0,
            finals_hash: 0,
            tables: 0,
            objects: Vec::new(),
        };
        following.compare(&Comparison::Begin(begin)).unwrap();
        assert_eq!(following.pass_to_ask(&proof, &settings, now), None);
    }
}
