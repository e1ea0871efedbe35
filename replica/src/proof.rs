//! A follower's proof that its rows equal its source's.
//!
//! The follower believes a pass only if it saw all of it: the schema and the final values
//! equal at the beginning and at the end, and for every table that it has itself at the end,
//! ranges compared from the lowest to the highest rowid without a hole. Everything else that
//! goes wrong (an error, silence, a stream that ends, a number left out) makes the pass
//! **inconclusive**, and inconclusive is not a proof.
//!
//! Why that proves equality at every later common position: each row is in exactly one
//! range, at that range's position both sides were equal, and from there on both follow the
//! same log. It assumes that capture and apply are right, so a proof has a maximum age.
//!
//! A proof lives in memory. It is void when the process starts, after a snapshot, a repair or
//! an error of the engine. It survives a restart of the primary, and the promotion of another node
//! if that node held a proof itself. It is void too when the source is a replica that loses its own.
//! **Diverged** is sticky: a later equal pass does
//! not lift it; a snapshot or a repair does, followed by a new pass.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tidegate_engine::Seq;
use tidegate_engine::checks::digest::KeyRange;
use tidegate_engine::schema::declared::Names;
use tokio::sync::watch;

use crate::error::{Error, Result};
use crate::history::History;
use crate::proof::check::{Difference, Outcome, RowDifference, UnequalRange};
use crate::proof::counts::Passes;
use crate::proof::coverage::Coverage;
use crate::proof::tables::Tables;

pub(crate) mod asking;
pub mod check;
pub mod comparing;
pub mod counts;
pub(crate) mod coverage;
pub mod figures;
pub mod objects;
pub(crate) mod pass;
pub mod repair;
pub mod tables;
pub mod trust;

/// Ranges and rows that a verdict names, each. Every table that differs is named besides.
const NAMED_MAX: usize = 64;
/// Why there is no proof.
const SOURCE_IN_DOUBT: &str = "its source is a replica that is not proven itself";

/// How a pass ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// Everything was compared and equal.
    Equal,
    /// Something was compared and differed.
    Diverged,
    /// Not everything was compared.
    Inconclusive,
}

/// What a finished pass found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PassReport {
    /// Its verdict.
    pub verdict: Verdict,
    /// Position at its end.
    pub at_seq: Seq,
    /// When it ended.
    pub ended: Instant,
    /// How long it took.
    pub took: Duration,
    /// Rows compared.
    pub rows: u64,
    /// Tables compared completely.
    pub tables: u64,
    /// What was not compared, and why; empty if everything was.
    pub why: String,
    /// What differed.
    pub unequal: Vec<UnequalRange>,
    /// Rows that differ, as far as named.
    pub differences: Vec<Difference>,
}

/// Where a pass is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PassProgress {
    /// Rows compared so far.
    pub rows: u64,
    /// Checks answered so far.
    pub checks: u64,
}

/// A proof, or its absence, as others see it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Proof {
    /// The newest pass that was equal, unless it was voided.
    pub equal: Option<PassReport>,
    /// The newest pass that ended, whatever its verdict.
    pub last: Option<PassReport>,
    /// The pass that found a difference which nothing has repaired since.
    pub diverged: Option<PassReport>,
    /// A pass under way.
    pub running: Option<PassProgress>,
    /// Why the proof before is void, if it is.
    pub void: Option<String>,
    /// Passes that ended.
    pub passes: Passes,
}

impl Proof {
    /// `Ok` while the proof counts, else the reason why not.
    pub fn check(&self, now: Instant, age_max: Duration) -> Result<&PassReport, String> {
        if let Some(diverged) = &self.diverged {
            return Err(format!("diverged: {}", diverged.summary()));
        }
        let Some(equal) = &self.equal else {
            return Err(self.why_unproven());
        };
        let age = now.saturating_duration_since(equal.ended);
        if age > age_max {
            return Err(format!("the proof is {} s old", age.as_secs()));
        }
        Ok(equal)
    }

    fn why_unproven(&self) -> String {
        let running = match &self.running {
            Some(progress) => format!("; a consistency check has compared {} rows", progress.rows),
            None => String::new(),
        };
        match (&self.last, &self.void) {
            (_, Some(void)) => format!("not proven since {void}{running}"),
            (Some(last), None) => format!("{}{running}", last.summary()),
            (None, None) => format!("not proven yet{running}"),
        }
    }
}

impl PassReport {
    /// Of a pass of which no more than the verdict is known.
    pub fn of(verdict: Verdict, ended: Instant) -> Self {
        Self {
            verdict,
            at_seq: Seq::ZERO,
            ended,
            took: Duration::ZERO,
            rows: 0,
            tables: 0,
            why: String::new(),
            unequal: Vec::new(),
            differences: Vec::new(),
        }
    }

    /// With the tables' names as they were declared.
    pub fn spelled(mut self, declared: &Names) -> Self {
        for range in &mut self.unequal {
            let name = declared.table(&range.table).to_owned();
            if let Some(rest) = range.text.strip_prefix(&format!("table {}:", range.table)) {
                range.text = format!("table {name}:{rest}");
            }
            range.table = name;
        }
        for difference in &mut self.differences {
            difference.table = declared.table(&difference.table).to_owned();
        }
        self
    }

    /// One line for people: the verdict, and what it rests on.
    pub fn summary(&self) -> String {
        match self.verdict {
            Verdict::Equal => format!("equal at {}: {} rows compared", self.at_seq, self.rows),
            Verdict::Inconclusive => format!("inconclusive: {}", self.why),
            Verdict::Diverged => match (self.differences.first(), self.unequal.first()) {
                (Some(first), _) => format!(
                    "table {} row {} is {} here ({} rows named)",
                    first.table,
                    first.row.rowid,
                    first.row.kind.word(),
                    self.differences.len()
                ),
                (None, Some(range)) if range.table.is_empty() => range.text.clone(),
                (None, Some(range)) => format!("table {} at {}", range.table, range.seq),
                (None, None) if self.why.is_empty() => "no detail".into(),
                (None, None) => self.why.clone(),
            },
        }
    }
}

/// One range as the follower compared it.
#[derive(Debug, Clone)]
pub struct Compared {
    /// Number of the pass and of the check.
    pub pass: u64,
    /// Number of the check in the pass.
    pub number: u64,
    /// The table.
    pub table: String,
    /// What was covered of the table before is void.
    pub restart: bool,
    /// The range.
    pub range: KeyRange,
    /// Position.
    pub seq: Seq,
    /// The check looks for rows and covers nothing.
    pub bisecting: bool,
    /// The verdict on the range.
    pub outcome: Outcome,
    /// Rows on the source's side, and on this one.
    pub rows: (u64, u64),
    /// What failed.
    pub text: String,
    /// Differing rows, if they were listed.
    pub differences: Vec<RowDifference>,
}

/// What the end of a pass brings.
#[derive(Debug, Clone)]
pub struct PassClosing {
    /// Number of the pass.
    pub pass: u64,
    /// Position.
    pub seq: Seq,
    /// Checks that the source says it sent.
    pub checks: u64,
    /// Why the source gave up; empty if it did not.
    pub aborted: String,
    /// Schema and final values compared.
    pub outcome: Outcome,
    /// What differs, or failed.
    pub text: String,
    /// The tables this node has at `seq`.
    pub tables: Vec<String>,
    /// How people know them.
    pub declared: Names,
}

/// Keeps the book of passes and of the proof.
#[derive(Debug, Default)]
pub struct Prover {
    run: Option<Run>,
    proof: Proof,
    /// The source is a replica that is not proven itself; `None` until this stream has told.
    source_in_doubt: Option<bool>,
    /// Apart from the proof, which is copied whole after every check.
    tables: watch::Sender<Tables>,
    trusts: trust::Trusts,
    /// The divergence that an operator's word has set aside.
    overruled: Option<PassReport>,
}

#[derive(Debug)]
struct Run {
    pass: u64,
    begun: Instant,
    checks: u64,
    rows: u64,
    coverage: BTreeMap<String, Coverage>,
    unequal: Vec<UnequalRange>,
    differences: Vec<Difference>,
    diverged: bool,
    failed: Option<String>,
    declared: Names,
}

impl Prover {
    /// Nothing is proven.
    pub fn new() -> Self {
        Self::default()
    }

    /// Goes on from what this process knew of the same files when it closed them.
    pub(crate) fn resume(&mut self, proof: Proof) {
        self.proof = proof;
    }

    /// The proof as it stands.
    pub fn proof(&self) -> &Proof {
        &self.proof
    }

    /// How far the pass under way, or the last one, has come in each table.
    pub fn tables(&self) -> watch::Receiver<Tables> {
        self.tables.subscribe()
    }

    /// A pass begins. One that was under way is inconclusive.
    pub fn begin(&mut self, pass: u64, seq: Seq, outcome: Outcome, text: &str, now: Instant) {
        self.interrupt("another consistency check began", seq, now);
        let mut run = Run {
            pass,
            begun: now,
            checks: 0,
            rows: 0,
            coverage: BTreeMap::new(),
            unequal: Vec::new(),
            differences: Vec::new(),
            diverged: false,
            failed: None,
            declared: Names::default(),
        };
        run.whole(seq, outcome, text);
        if self.source_in_doubt == Some(true) {
            run.failed = Some(SOURCE_IN_DOUBT.to_owned());
        }
        self.run = Some(run);
        self.tables.send_modify(Tables::clear);
        self.show_progress();
    }

    /// A range was compared. A number left out, or a check outside a pass, ends the stream.
    pub fn compared(&mut self, compared: Compared) -> Result<()> {
        let expected = self.run.as_ref().map(|run| (run.pass, run.checks + 1));
        let Some(run) = self
            .run
            .as_mut()
            .filter(|_| expected == Some((compared.pass, compared.number)))
        else {
            return Err(Error::protocol(format!(
                "range {} of consistency check {} arrived where {expected:?} was expected",
                compared.number, compared.pass
            )));
        };
        run.checks += 1;
        self.tables.send_modify(|tables| run.note(compared, tables));
        self.show_progress();
        Ok(())
    }

    /// A pass ends. Gives its verdict.
    pub fn end(&mut self, closing: &PassClosing, now: Instant) -> Result<Verdict> {
        let run = self.run.take().filter(|run| run.pass == closing.pass);
        let Some(mut run) = run else {
            return Err(Error::protocol(format!(
                "consistency check {} ended but was not running",
                closing.pass
            )));
        };
        // A source that gave up has no figures of the whole: they would look like a difference.
        if closing.aborted.is_empty() {
            run.whole(closing.seq, closing.outcome, &closing.text);
        }
        run.close(closing);
        run.declared = closing.declared.clone();
        Ok(self.keep(run, closing.seq, closing.tables.len() as u64, now))
    }

    /// The stream ended, or the pass cannot go on: what is under way is inconclusive.
    pub fn interrupt(&mut self, why: &str, seq: Seq, now: Instant) {
        if let Some(mut run) = self.run.take() {
            run.failed.get_or_insert_with(|| why.to_owned());
            self.keep(run, seq, 0, now);
        }
    }

    /// A replica may feed another one. While it is not proven itself nothing is proven by being equal to
    /// it. When it has just lost its proof, the one that rests on it may be the same mistake; a proof
    /// from before this stream stands.
    pub fn doubt_source(&mut self, in_doubt: bool) {
        let before = self.source_in_doubt.replace(in_doubt);
        if !in_doubt {
            return;
        }
        if before == Some(false) {
            self.void(SOURCE_IN_DOUBT);
        }
        if let Some(run) = &mut self.run {
            run.failed.get_or_insert_with(|| SOURCE_IN_DOUBT.to_owned());
        }
    }

    /// The proof does not count any more. A divergence stays.
    pub fn void(&mut self, why: &str) {
        if self.proof.equal.take().is_some() {
            self.proof.void = Some(why.to_owned());
        }
    }

    /// The data was replaced or repaired: nothing is known any more, a divergence neither.
    pub fn forget(&mut self, why: &str) {
        if self.run.take().is_some() {
            self.proof.passes.note_broken_off();
        }
        self.tables.send_modify(Tables::clear);
        self.proof.running = None;
        self.proof.equal = None;
        self.proof.diverged = None;
        self.overruled = None;
        // Nothing to wait for: the next pass is about other data.
        self.proof.last = None;
        self.proof.void = Some(why.to_owned());
    }

    /// A stream begins: decides whether the proof survives what happened meanwhile. Within one
    /// epoch the primary was started again at most, and its rows are the same.
    pub fn accepted(&mut self, ours: &History, theirs: &History, source_is_proven: bool) {
        self.source_in_doubt = None;
        if ours.epoch() != theirs.epoch() {
            self.history_moved(source_is_proven);
        }
    }

    /// The history went on under another node: the proof survives only if that node held
    /// one itself.
    pub fn history_moved(&mut self, source_is_proven: bool) {
        if !source_is_proven {
            self.void("the history advanced while this node had no proof");
        }
    }

    fn keep(&mut self, run: Run, seq: Seq, tables: u64, now: Instant) -> Verdict {
        let report = self.overrule(run.report(seq, tables, now));
        let verdict = report.verdict;
        self.proof.running = None;
        self.proof.passes.note(&report);
        match verdict {
            Verdict::Equal => {
                self.proof.equal = Some(report.clone());
                self.proof.void = None;
            }
            Verdict::Diverged => {
                self.proof.equal = None;
                self.proof.diverged = Some(report.clone());
            }
            Verdict::Inconclusive => {}
        }
        self.proof.last = Some(report);
        verdict
    }

    fn show_progress(&mut self) {
        self.proof.running = self.run.as_ref().map(|run| PassProgress {
            rows: run.rows,
            checks: run.checks,
        });
    }
}

impl Run {
    /// Schema and final values, at the beginning or the end.
    fn whole(&mut self, seq: Seq, outcome: Outcome, text: &str) {
        match outcome {
            Outcome::Equal => {}
            Outcome::Unequal => self.differs(UnequalRange {
                table: String::new(),
                range: KeyRange::ALL,
                seq,
                rows: (0, 0),
                text: text.to_owned(),
            }),
            Outcome::Failed | Outcome::Again => {
                self.failed.get_or_insert_with(|| text.to_owned());
            }
        }
    }

    fn note(&mut self, compared: Compared, tables: &mut Tables) {
        if compared.restart {
            self.coverage.remove(&compared.table);
            tables.remove(&compared.table);
        }
        if compared.bisecting {
            self.name_rows(&compared);
            return;
        }
        if let Outcome::Equal | Outcome::Unequal = compared.outcome {
            let coverage = self.coverage.entry(compared.table.clone()).or_default();
            coverage.add(compared.range);
            let table = tables.entry(compared.table.clone()).or_default();
            table.rows += compared.rows.1;
            table.is_complete = coverage.is_complete();
            table.differs |= compared.outcome == Outcome::Unequal;
        }
        match compared.outcome {
            Outcome::Equal => self.rows += compared.rows.1,
            Outcome::Unequal => self.differs(UnequalRange {
                text: format!(
                    "table {}: {} rows at the source, {} here, or other content",
                    compared.table, compared.rows.0, compared.rows.1
                ),
                table: compared.table,
                range: compared.range,
                seq: compared.seq,
                rows: compared.rows,
            }),
            Outcome::Failed | Outcome::Again => {
                self.failed.get_or_insert(compared.text);
            }
        }
    }

    fn differs(&mut self, range: UnequalRange) {
        self.diverged = true;
        let is_named = self.unequal.iter().any(|named| named.table == range.table);
        if !is_named || self.unequal.len() < NAMED_MAX {
            self.unequal.push(range);
        }
    }

    fn name_rows(&mut self, compared: &Compared) {
        let most = NAMED_MAX - self.differences.len();
        let named = compared.differences.iter().take(most);
        self.differences.extend(named.map(|row| Difference {
            table: compared.table.clone(),
            row: *row,
        }));
    }

    fn close(&mut self, closing: &PassClosing) {
        let mut fail = |why: String| {
            self.failed.get_or_insert(why);
        };
        if !closing.aborted.is_empty() {
            fail(format!("the source aborted the check: {}", closing.aborted));
        }
        if closing.checks != self.checks {
            fail(format!(
                "the source sent {} checks, {} arrived",
                closing.checks, self.checks
            ));
        }
        for table in &closing.tables {
            let complete = self.coverage.get(table).is_some_and(Coverage::is_complete);
            if !complete {
                fail(format!("table {table} was not compared completely"));
            }
        }
    }

    fn report(self, at_seq: Seq, tables: u64, now: Instant) -> PassReport {
        let verdict = match (self.diverged, &self.failed) {
            (true, _) => Verdict::Diverged,
            (false, Some(_)) => Verdict::Inconclusive,
            (false, None) => Verdict::Equal,
        };
        PassReport {
            verdict,
            at_seq,
            ended: now,
            took: now.saturating_duration_since(self.begun),
            rows: self.rows,
            tables,
            why: self.failed.unwrap_or_default(),
            unequal: self.unequal,
            differences: self.differences,
        }
        .spelled(&self.declared)
    }
}

#[cfg(test)]
#[path = "proof_tests.rs"]
mod tests;
