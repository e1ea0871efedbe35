//! The journal of a transaction: what it asked, and what it was answered. Its `replay` must give the same.
//!
//! Rows are compared as well as answers: `UPDATE job SET owner = 7 WHERE owner IS NULL LIMIT 1` answers "1 row" for
//! another row too.

use std::sync::Arc;
use std::time::{Duration, Instant};

use xxhash_rust::xxh3::Xxh3;

use tidegate_sql::ErrorCode;

use crate::adapter::recording::Recording;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::Isolation;
use crate::locking::manager::Charge;
use crate::locking::phantoms::Suspects;
use crate::locking::table::{Name, Resource};
use crate::names;
use crate::statement_gate::Kind;
use crate::threads::access::{Access, Pin, add};
use crate::threads::images::Images;
use crate::threads::ranges::Range;
use crate::threads::snapshot_reads::SnapshotReads;
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::touched::Touched;
use crate::value::ValueRef;

/// A transaction whose replay is no dearer than this is suspended as soon as another writer waits, even without a
/// private copy to go on with.
pub(crate) const CHEAP_REPLAY: Duration = Duration::from_millis(1);
/// A transaction gets no further copy once its rebases have taken so many times its replay, and at least [`HELD_MIN`].
const REBASES_MAX: u32 = 4;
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
    /// One of its statements has freed it from the time limits.
    pub(crate) is_untimed: bool,
    /// The replays on its private copies have taken this long.
    pub(crate) rebasing: Duration,
    /// Its changed pages have not fitted into a copy.
    pub(crate) has_outgrown_copy: bool,
    /// There was no memory for a copy when it last needed one.
    pub(crate) lacks_copy: bool,
    pub(crate) opened_by_savepoint: bool,
    /// The changed rows up to this position are in the digest of some entry.
    pub(crate) mark: Option<Seq>,
    /// The open savepoints, each with the number of entries up to it.
    savepoints: Vec<(String, usize)>,
    /// Until the next whole replay has looked for them.
    pub(crate) suspects: Suspects,
    /// The last replay has failed at a write that the next one takes from its images.
    pub(crate) has_fallen_back: bool,
    pub(crate) reads: SnapshotReads,
    /// The ranges that it has locked. They end with it.
    pub(crate) ranges: Vec<Arc<Range>>,
}

/// One step of a replay.
pub(crate) enum Entry {
    Statement(Box<Recorded>),
    Rows(Box<LockedRows>),
    /// A text that could not be compiled.
    Refused(String),
}

/// A locking read that stands for its rows, since it could find others if it ran again.
pub(crate) struct LockedRows {
    pub(crate) rows: Touched,
    pub(crate) digest: u128,
    /// Unless it skips locked rows: the query and its tables, to look for suspects.
    pub(crate) query: Option<(Request, Recording, Vec<Name>)>,
}

/// What a write of a concurrent transaction has done.
pub(crate) struct Written {
    pub(crate) access: Arc<Access>,
    pub(crate) images: Option<Images>,
    /// Its text has found other rows in a replay, so its images take its place.
    pub(crate) uses_images: bool,
    /// Its locks of new rows and values, which a ROLLBACK TO releases.
    pub(crate) new_locks: Vec<Resource>,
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
    pub(crate) effect: Effect,
    /// How long its last run took.
    pub(crate) took: Duration,
}

/// What a statement of a concurrent transaction leaves for later ones to see.
pub(crate) enum Effect {
    /// A read.
    Nothing,
    /// Rows of the tables that it writes, which depend on those that it reads.
    Write(Written),
    /// A savepoint, or a write of a serial transaction.
    Control,
}

impl Entry {
    fn effect(&self) -> &Effect {
        match self {
            Self::Statement(recorded) => &recorded.effect,
            Self::Rows(_) | Self::Refused(_) => &Effect::Nothing,
        }
    }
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
            is_untimed: false,
            rebasing: Duration::ZERO,
            has_outgrown_copy: false,
            lacks_copy: false,
            opened_by_savepoint: false,
            mark: None,
            savepoints: Vec::new(),
            suspects: Suspects::default(),
            has_fallen_back: false,
            reads: SnapshotReads::default(),
            ranges: Vec::new(),
        }
    }

    /// Its last entry is a statement of this kind that has succeeded.
    pub(crate) fn note_savepoint(&mut self, kind: &Kind) {
        match kind {
            Kind::Savepoint(name) => self.savepoints.push((name.clone(), self.entries.len())),
            Kind::Release(name) => self.savepoints.truncate(self.savepoint(name).unwrap_or(0)),
            Kind::RollbackTo(name) => self
                .savepoints
                .truncate(self.savepoint(name).map_or(0, |at| at + 1)),
            _ => {}
        }
    }

    /// Forgets the writes behind a savepoint, and gives the locks that go with them. `None` where they have to stay,
    /// because a read that may have seen them must be repeated.
    pub(crate) fn undo_to(&mut self, name: &str) -> Option<Vec<Resource>> {
        let at = self.savepoint(name)?;
        let start = self.savepoints[at].1;
        self.reads.shown = None;
        for keys in self.reads.given_keys.values_mut() {
            keys.retain(|(place, _)| *place < start);
        }
        if !self.isolation.reads_committed() || self.pin.is_some() {
            return None;
        }
        let is_write = |entry: &&Entry| matches!(entry.effect(), Effect::Write(_));
        let mut written = self.entries[start..]
            .iter()
            .skip_while(|entry| !is_write(entry));
        if written.any(|entry| matches!(entry.effect(), Effect::Nothing)) {
            return None;
        }
        self.savepoints.truncate(at + 1);
        let undone = self.entries[start..]
            .iter()
            .filter_map(|entry| match entry.effect() {
                Effect::Write(written) => Some(&*written.access),
                _ => None,
            });
        self.reads.forget_behind(start, undone);
        let mut locks = Vec::new();
        for entry in self.entries.split_off(start) {
            match entry {
                Entry::Statement(recorded) if !matches!(recorded.effect, Effect::Nothing) => {
                    self.cost = self.cost.saturating_sub(recorded.took);
                    if let Effect::Write(written) = recorded.effect {
                        locks.extend(written.new_locks);
                    }
                }
                read => self.entries.push(read),
            }
        }
        Some(locks)
    }

    fn savepoint(&self, name: &str) -> Option<usize> {
        (self.savepoints.iter()).rposition(|(open, _)| names::same(open, name))
    }

    /// How much longer it keeps the write lock although another writer waits, after it has had the lock for `held`
    /// and has been idle for `idle`. `None` for one that keeps it to its end.
    pub(crate) fn grace(&self, held: Duration, idle: Duration) -> Option<Duration> {
        if self.pin.is_some() || !self.may_yield {
            return None;
        }
        let cheap = match self.suits_copy() && !self.lacks_copy {
            true => HELD_MIN,
            false => CHEAP_REPLAY,
        };
        let is_due = self.cost <= cheap || held >= HELD_MIN.max(self.cost * HELD_PER_REPLAY);
        Some(if is_due {
            Duration::ZERO
        } else {
            self.cost.saturating_sub(idle)
        })
    }

    /// Returns whether a private copy would save it replays.
    pub(crate) fn suits_copy(&self) -> bool {
        self.isolation != Isolation::Serial
            && !self.has_outgrown_copy
            && self.rebasing <= HELD_MIN.max(self.cost * REBASES_MAX)
    }

    /// True when a read with this reach can see nothing of what the transaction has written.
    pub(crate) fn is_invisible_to(&self, access: &Access) -> bool {
        let is_seen = |entry: &Entry| match entry.effect() {
            Effect::Write(write) => access.tables().any(|t| write.access.written.contains(t)),
            _ => false,
        };
        access.is_complete() && !self.entries.iter().any(is_seen)
    }
}

/// Of what a client is told. The id of an inserted row is in the digest of the rows.
pub(crate) fn digest_of(outcome: &Result<Reply>) -> u128 {
    let mut digest = Xxh3::new();
    match outcome {
        Ok(Reply { result, .. }) => {
            for count in [result.changes, result.rows_read] {
                add(&mut digest, ValueRef::Integer(count as i64));
            }
            for value in result.rows.iter().flatten() {
                add(&mut digest, value.as_ref());
            }
        }
        Err(error) => {
            add(
                &mut digest,
                ValueRef::Text(error.code().as_str().as_bytes()),
            );
            add(&mut digest, ValueRef::Text(error.to_string().as_bytes()));
        }
    }
    digest.digest128()
}

/// True for an error that follows from the statement and the data, and not from time, memory or the disk.
pub(crate) fn is_repeatable(error: &Error) -> bool {
    let code = error.code();
    code.is_constraint()
        || matches!(
            code,
            ErrorCode::Error | ErrorCode::Mismatch | ErrorCode::Range
        )
}
