//! The journal of a transaction: what it asked, what it was answered, and the replay that must give the same.
//!
//! Rows are compared as well as answers: `UPDATE job SET owner = 7 WHERE owner IS NULL LIMIT 1` answers "1 row" for
//! another row too.

use std::sync::Arc;
use std::time::{Duration, Instant};

use xxhash_rust::xxh3::Xxh3;

use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::Isolation;
use crate::locking::manager::Charge;
use crate::log::logged;
use crate::threads::access::Pin;
use crate::threads::cancel::Cancel;
use crate::threads::jobs::Request;
use crate::threads::statement::Reply;
use crate::threads::touched::{self, Touched};
use crate::threads::transaction::Transaction;
use crate::value::ValueRef;

/// A transaction whose replay is no dearer than this is suspended as soon as another writer waits.
const CHEAP_REPLAY: Duration = Duration::from_millis(1);
/// A busy transaction keeps other writers waiting for so many times the cost of its replay ...
const HELD_PER_REPLAY: u32 = 10;
/// ... or for this time, if that is more.
const HELD_MIN: Duration = Duration::from_millis(50);

/// All that is kept of a transaction while it is suspended.
pub(crate) struct Journal {
    pub(crate) isolation: Isolation,
    pub(crate) began: Instant,
    pub(crate) entries: Vec<Entry>,
    /// So many entries have their tables locked. A serial transaction that is alone puts that off.
    pub(crate) locked: usize,
    /// About how long a replay takes.
    pub(crate) cost: Duration,
    pub(crate) charge: Charge,
    pub(crate) pin: Option<Pin>,
    /// False after a bare BEGIN IMMEDIATE, which asks for the write lock and nothing else.
    pub(crate) may_yield: bool,
    pub(crate) is_suspended: bool,
    pub(crate) has_written: bool,
    pub(crate) opened_by_savepoint: bool,
    /// The changed rows up to this position are in the digest of some entry.
    pub(crate) mark: Option<Seq>,
}

/// One step of a replay.
pub(crate) enum Entry {
    Statement(Box<Recorded>),
    /// The rows of a locking read that could choose others if it ran again, and their digest.
    Rows(Touched, u128),
}

/// A statement that has run.
pub(crate) struct Recorded {
    pub(crate) request: Request,
    pub(crate) recording: Recording,
    pub(crate) answer: u128,
    /// The digest of the rows that were changed since the last entry that has one.
    pub(crate) rows: Option<u128>,
    /// It is a ROLLBACK TO.
    pub(crate) undoes: bool,
}

impl Journal {
    /// A concurrent transaction begins suspended.
    pub(crate) fn new(isolation: Isolation, may_yield: bool, charge: Charge) -> Self {
        Self {
            isolation,
            began: Instant::now(),
            entries: Vec::new(),
            locked: 0,
            cost: Duration::ZERO,
            charge,
            pin: None,
            may_yield,
            is_suspended: isolation != Isolation::Serial,
            has_written: false,
            opened_by_savepoint: false,
            mark: None,
        }
    }

    /// How much longer it keeps the write lock although another writer waits, after it has had the lock for `held`
    /// and has been idle for `idle`. `None` for one that keeps it to its end.
    pub(crate) fn grace(&self, held: Duration, idle: Duration) -> Option<Duration> {
        if self.pin.is_some() || !self.may_yield {
            return None;
        }
        let is_due = self.cost <= CHEAP_REPLAY || held >= HELD_MIN.max(self.cost * HELD_PER_REPLAY);
        Some(if is_due {
            Duration::ZERO
        } else {
            self.cost.saturating_sub(idle)
        })
    }

    /// The rows that were changed since this was last asked; `None` when they are too many.
    pub(crate) fn touched(&mut self, transaction: &mut Transaction<'_>) -> Result<Option<Touched>> {
        let before = transaction.head_before().ok_or(Error::Closed)?;
        Touched::since(transaction.parts().0, self.mark.get_or_insert(before))
    }

    /// After a ROLLBACK TO the log gives its positions again.
    pub(crate) fn note_undone(&mut self, transaction: &mut Transaction<'_>) -> Result<()> {
        if let Some(mark) = &mut self.mark {
            *mark = logged::head(transaction.parts().0)?.min(*mark);
        }
        Ok(())
    }

    /// Runs all entries in a transaction that has just begun. False when something differs.
    pub(crate) fn replay(
        &mut self,
        transaction: &mut Transaction<'_>,
        cancel: &Arc<Cancel>,
        time_left: Duration,
    ) -> Result<bool> {
        let started = Instant::now();
        self.mark = None;
        let mut entries = std::mem::take(&mut self.entries);
        let mut outcomes = entries.iter_mut().map(|entry| match entry {
            Entry::Statement(recorded) => {
                recorded.request.cancel = cancel.clone();
                self.repeat(recorded, transaction, time_left)
            }
            Entry::Rows(rows, digest) => {
                let (connection, facts) = transaction.parts();
                Ok(rows.digest(connection, facts)? == *digest)
            }
        });
        let stopped = outcomes.find(|same| !matches!(same, Ok(true)));
        self.entries = entries;
        if stopped.is_none() {
            self.cost = started.elapsed();
        }
        stopped.unwrap_or(Ok(true))
    }

    fn repeat(
        &mut self,
        recorded: &mut Recorded,
        transaction: &mut Transaction<'_>,
        time_left: Duration,
    ) -> Result<bool> {
        let run = || transaction.run(&recorded.request, time_left);
        let outcome = recorded.recording.play(run);
        if digest_of(&outcome) != recorded.answer
            || !transaction.is_writing()
            || !transaction.is_open()
        {
            return outcome.map(|_| false);
        }
        if recorded.undoes {
            self.note_undone(transaction)?;
        }
        let Some(digest) = recorded.rows else {
            return Ok(true);
        };
        let Some(rows) = self.touched(transaction)? else {
            return Ok(false);
        };
        let (connection, facts) = transaction.parts();
        Ok(rows.digest(connection, facts)? == digest)
    }
}

/// Of what a client is told. The id of an inserted row is in the digest of the rows.
pub(crate) fn digest_of(outcome: &Result<Reply>) -> u128 {
    let mut digest = Xxh3::new();
    match outcome {
        Ok(Reply { result, .. }) => {
            for count in [result.changes, result.rows_read] {
                touched::add(&mut digest, ValueRef::Integer(count as i64));
            }
            for value in result.rows.iter().flatten() {
                touched::add(&mut digest, value.as_ref());
            }
        }
        Err(error) => {
            touched::add(&mut digest, ValueRef::Text(error.code().as_bytes()));
            touched::add(&mut digest, ValueRef::Text(error.to_string().as_bytes()));
        }
    }
    digest.digest128()
}

/// True for an error that follows from the statement and the data, and not from time, memory or the disk.
pub(crate) fn is_repeatable(error: &Error) -> bool {
    let code = error.code();
    code.starts_with("SQLITE_CONSTRAINT")
        || matches!(code, "SQLITE_ERROR" | "SQLITE_MISMATCH" | "SQLITE_RANGE")
}
