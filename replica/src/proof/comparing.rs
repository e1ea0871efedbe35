//! The follower's side of a pass: the same figures, at exactly the same position.
//!
//! The applying thread admits a comparison: when it comes to a comparison it has applied exactly
//! up to its position, asks the comparing thread to begin a read view, and waits until that
//! view stands. Then it goes on applying, while the other computes in its view. So the
//! comparison sees the one state it speaks of, and applying waits for a BEGIN only.

use std::sync::Arc;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::time::{Duration, Instant};

use tidegate_engine::adapter::Connection;
use tidegate_engine::checks::digest::RangeDigest;
use tidegate_engine::exits::Purpose;
use tidegate_engine::pool::Running;
use tidegate_engine::schema::declared::Names;
use tidegate_engine::{Engine, ReadView, STACK_BYTES, Seq};
use tokio::sync::mpsc;

use crate::error::Result;
use crate::proof::check::{
    Check, DifferenceKind, NamedDigest, Outcome, PassBegin, PassEnd, RowDifference,
};
use crate::proof::figures::Figures;
use crate::proof::objects::{name_differences, named_digests, table_names};
use crate::proof::pass::DIFFERENCES_MAX;

/// Rows that this side reads of a range whose rows the source has listed.
const ROWS_READ_MAX: usize = 4_096;

/// What is to be compared.
#[derive(Debug, Clone)]
pub enum Comparison {
    /// Schema and final values at the beginning.
    Begin(PassBegin),
    /// A range.
    Range(Check),
    /// Schema and final values at the end.
    End(PassEnd),
}

/// What came of it.
#[derive(Debug)]
pub struct Compared {
    /// What was compared.
    pub comparison: Comparison,
    /// How it compared.
    pub outcome: Outcome,
    /// Rows on this side.
    pub rows: u64,
    /// What differs or failed.
    pub text: String,
    /// Differing rows, if the source listed its own.
    pub differences: Vec<RowDifference>,
    /// The tables of this side, at the end of a pass.
    pub tables: Vec<String>,
    /// How people know them.
    pub declared: Names,
    /// Time it took.
    pub took: Duration,
}

/// The comparing thread.
pub struct Comparer {
    jobs: mpsc::UnboundedSender<Job>,
    thread: Running,
}

struct Job {
    comparison: Comparison,
    stands: SyncSender<()>,
    done: Box<dyn FnOnce(Compared) + Send>,
}

impl Comparison {
    /// Position it speaks of.
    pub fn seq(&self) -> Seq {
        match self {
            Self::Begin(begin) => begin.seq,
            Self::Range(check) => check.seq,
            Self::End(end) => end.seq,
        }
    }

    /// Number of the pass, and of the step in it.
    pub fn number(&self) -> (u64, u64) {
        match self {
            Self::Begin(begin) => (begin.pass, 0),
            Self::Range(check) => (check.pass, check.number),
            Self::End(end) => (end.pass, end.checks + 1),
        }
    }
}

impl Comparer {
    /// Starts the thread.
    pub fn start(engine: Arc<Engine>) -> Result<Self> {
        // Each caller waits until its job has begun, which bounds the queue.
        let (jobs, receiver) = mpsc::unbounded_channel();
        let thread = std::thread::Builder::new()
            .name("compare".into())
            .stack_size(STACK_BYTES);
        let work = Box::pin(run(engine.clone(), receiver));
        let thread =
            Running::start(engine.tenant(), thread, work).map_err(crate::Error::network)?;
        Ok(Self { jobs, thread })
    }

    /// Begins a comparison. Returns when its view stands; `done` is called from the thread.
    pub fn begin(&self, comparison: Comparison, done: impl FnOnce(Compared) + Send + 'static) {
        let (stands, standing) = sync_channel(1);
        let job = Job {
            comparison,
            stands,
            done: Box::new(done),
        };
        if self.jobs.send(job).is_ok() {
            standing.recv().ok();
        }
    }

    /// Finishes what runs and ends the thread.
    pub fn stop(self) {
        drop(self.jobs);
        if !self.thread.join() {
            tracing::error!("the comparing thread had panicked");
        }
    }
}

impl Compared {
    /// Compares with what a view holds, which must be at exactly the position spoken of.
    pub fn in_view(view: &mut impl Figures, comparison: Comparison, begun: Instant) -> Self {
        let sides = if view.head() == comparison.seq() {
            evaluate(view, &comparison)
        } else {
            Err(crate::Error::protocol(format!(
                "the view is at {} instead of {}",
                view.head(),
                comparison.seq()
            )))
        };
        match sides {
            Ok(sides) => Self {
                comparison,
                outcome: sides.outcome,
                rows: sides.rows,
                text: sides.text,
                differences: sides.differences,
                tables: sides.tables,
                declared: sides.declared,
                took: begun.elapsed(),
            },
            Err(error) => Self::of_error(comparison, &error),
        }
    }

    /// A changed schema spoils the view and nothing else: it is asked again.
    fn of_error(comparison: Comparison, error: &crate::Error) -> Self {
        let mut failed = Self::failed(comparison, error.to_string());
        if error.is_schema_change() {
            failed.outcome = Outcome::Again;
        }
        failed
    }

    /// Could not be compared.
    pub fn failed(comparison: Comparison, why: impl Into<String>) -> Self {
        Self {
            comparison,
            outcome: Outcome::Failed,
            rows: 0,
            text: why.into(),
            differences: Vec::new(),
            tables: Vec::new(),
            declared: Names::default(),
            took: Duration::ZERO,
        }
    }
}

async fn run(engine: Arc<Engine>, mut jobs: mpsc::UnboundedReceiver<Job>) {
    let mut connection = None;
    while let Some(job) = jobs.recv().await {
        if matches!(job.comparison, Comparison::Begin(_)) {
            // Without writes it keeps its cached pages, and a pass has to read the file.
            connection = None;
        }
        let compared = compare(&engine, &mut connection, job.comparison, &job.stands);
        if compared.outcome == Outcome::Failed || matches!(compared.comparison, Comparison::End(_))
        {
            // It may be broken, or is not needed until the next pass.
            connection = None;
        }
        (job.done)(compared);
    }
}

fn compare(
    engine: &Engine,
    connection: &mut Option<Connection>,
    comparison: Comparison,
    stands: &SyncSender<()>,
) -> Compared {
    let begun = Instant::now();
    let connection = match connection {
        Some(connection) => connection,
        none => match engine.store().reader_for(Purpose::Local) {
            Ok(new) => none.insert(new),
            Err(error) => return Compared::failed(comparison, error.to_string()),
        },
    };
    let view = ReadView::begin(connection, engine.store().gate());
    stands.send(()).ok();
    match view {
        Ok(mut view) => Compared::in_view(&mut view, comparison, begun),
        Err(error) => Compared::of_error(comparison, &error.into()),
    }
}

/// This side, beside the other.
struct Sides {
    outcome: Outcome,
    rows: u64,
    text: String,
    differences: Vec<RowDifference>,
    tables: Vec<String>,
    declared: Names,
}

fn evaluate(view: &mut impl Figures, comparison: &Comparison) -> Result<Sides> {
    match comparison {
        Comparison::Begin(begin) => {
            let theirs = (begin.schema_hash, begin.finals_hash);
            compare_whole(view, theirs, &begin.objects)
        }
        Comparison::End(end) if !end.aborted.is_empty() => Ok(given_up(&end.aborted)),
        Comparison::End(end) => compare_whole(view, (end.schema_hash, end.finals_hash), &[]),
        Comparison::Range(check) => match &check.rows {
            Some(theirs) => compare_rows(view, check, theirs),
            None => compare_range(view, check),
        },
    }
}

/// The source gave the pass up: it has no figures to compare with.
fn given_up(why: &str) -> Sides {
    Sides {
        outcome: Outcome::Failed,
        rows: 0,
        text: format!("the source aborted the check: {why}"),
        differences: Vec::new(),
        tables: Vec::new(),
        declared: Names::default(),
    }
}

fn compare_whole(
    view: &mut impl Figures,
    theirs: (u128, u128),
    objects: &[NamedDigest],
) -> Result<Sides> {
    let catalogue = view.catalogue()?;
    let equal = (catalogue.schema_hash, catalogue.finals_hash) == theirs;
    let text = match equal {
        true => String::new(),
        false => name_differences(&named_digests(&catalogue), objects),
    };
    Ok(Sides {
        outcome: outcome(equal),
        rows: 0,
        text,
        differences: Vec::new(),
        tables: table_names(&catalogue),
        declared: catalogue.declared,
    })
}

fn compare_range(view: &mut impl Figures, check: &Check) -> Result<Sides> {
    let ours = view.digest_range(&check.table, check.range)?;
    Ok(Sides {
        outcome: outcome(ours == check.digest),
        rows: ours.rows,
        text: String::new(),
        differences: Vec::new(),
        tables: Vec::new(),
        declared: Names::default(),
    })
}

fn compare_rows(view: &mut impl Figures, check: &Check, theirs: &[(i64, u128)]) -> Result<Sides> {
    let ours = view.digest_rows(&check.table, check.range, ROWS_READ_MAX)?;
    let differences = differing_rows(theirs, &ours, ours.len() == ROWS_READ_MAX);
    let sum = ours.iter().fold(RangeDigest::default(), |sum, (_, hash)| {
        sum.plus(RangeDigest {
            rows: 1,
            hash: *hash,
        })
    });
    Ok(Sides {
        outcome: outcome(sum == check.digest),
        rows: sum.rows,
        text: String::new(),
        differences,
        tables: Vec::new(),
        declared: Names::default(),
    })
}

/// Merges two lists in order of rowid. When this side was cut off, what lies behind its last
/// row is unknown and not called missing.
fn differing_rows(
    theirs: &[(i64, u128)],
    ours: &[(i64, u128)],
    is_cut_off: bool,
) -> Vec<RowDifference> {
    let known_up_to = match ours.last() {
        Some((last, _)) if is_cut_off => *last,
        _ => i64::MAX,
    };
    let mut theirs = theirs
        .iter()
        .filter(|(id, _)| *id <= known_up_to)
        .peekable();
    let mut ours = ours.iter().peekable();
    let mut found = Vec::new();
    while found.len() < DIFFERENCES_MAX {
        let (rowid, kind) = match (theirs.peek(), ours.peek()) {
            (None, None) => break,
            (Some((there, a)), Some((here, b))) if there == here => {
                let same = a == b;
                theirs.next();
                ours.next();
                if same {
                    continue;
                }
                (*there, DifferenceKind::Changed)
            }
            (Some((there, _)), here) if here.is_none_or(|(here, _)| there < here) => {
                theirs.next();
                (*there, DifferenceKind::Missing)
            }
            (_, Some((here, _))) => {
                ours.next();
                (*here, DifferenceKind::Extra)
            }
            (Some(_), None) => unreachable!("the arm before takes it"),
        };
        found.push(RowDifference { rowid, kind });
    }
    found
}

fn outcome(equal: bool) -> Outcome {
    match equal {
        true => Outcome::Equal,
        false => Outcome::Unequal,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_that_differ_are_named_from_this_side() {
        let theirs = [(1, 10), (2, 20), (4, 40), (9, 90)];
        let ours = [(1, 10), (2, 21), (3, 30), (9, 90), (12, 1)];
        let found: Vec<_> = differing_rows(&theirs, &ours, false)
            .iter()
            .map(|row| (row.rowid, row.kind.word()))
            .collect();
        let expected = [(2, "changed"), (3, "extra"), (4, "missing"), (12, "extra")];
        assert_eq!(found, expected);
    }

    #[test]
    fn what_lies_behind_a_cut_is_not_called_missing() {
        let theirs = [(1, 10), (5, 50)];
        let ours = [(0, 0), (1, 10)];
        assert_eq!(differing_rows(&theirs, &ours, true).len(), 1);
        assert_eq!(differing_rows(&theirs, &ours, false).len(), 2);
        assert!(differing_rows(&[], &[], false).is_empty());
    }
}
