//! Applying batches: making this copy exactly what its source was at a batch's end, in one transaction.
//!
//! What is done inside of it is in `steps`. Anything unexpected is [`Error::Diverging`]: the transaction is
//! rolled back and the position stays. Nothing is ever skipped.

mod offered;
mod steps;

use std::sync::Arc;

use parking_lot::Mutex;

use crate::adapter::{Connection, Database};
use crate::batch::BatchReader;
use crate::batch::cache_budget::{CacheBudget, Need};
use crate::batch::deferred::Deferred;
use crate::batch::page_limit;
use crate::batch::spool::Spool;
use crate::bulk::{self, Excess};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::tail;
use crate::log::view::read_head;
use crate::memory;
use crate::reserve::Claim;
use crate::schema::objects::Objects;
use crate::schema::triggers;
use crate::store::Store;
use steps::{Apply, check_open};

/// Applies batches to one copy, in order.
pub struct Applier {
    connection: Connection,
    database: Database,
    position: Seq,
    turn: Arc<Mutex<()>>,
    bytes_max: u64,
    cache_budget: CacheBudget,
    /// What the batches need that share the open transaction, if there is one.
    shared: Option<Need>,
    deferred: Option<Deferred>,
}

/// What was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Applied {
    /// The position before.
    pub from: Seq,
    /// The position now.
    pub to: Seq,
    /// Rows put.
    pub rows: u64,
    /// The source's time of the batch, in milliseconds since 1970.
    pub committed_ms: i64,
}

impl Applier {
    /// Begins to follow: whatever trigger is awake in this copy is put to sleep first.
    pub fn open(store: &Store) -> Result<Self> {
        let mut connection = store.applying()?;
        in_transaction(&mut connection, Seq::ZERO, (u64::MAX, 0), |connection| {
            triggers::put_to_sleep(connection)?;
            Ok(())
        })?;
        let position = read_head(&mut connection)?;
        Ok(Self {
            cache_budget: CacheBudget::of(&connection),
            connection,
            database: store.database().clone(),
            position,
            turn: store.turn().clone(),
            bytes_max: u64::MAX,
            shared: None,
            deferred: None,
        })
    }

    /// With a bound: see [`Options::transaction_bytes_max`](crate::Options). A batch beyond it is
    /// [`Error::SnapshotRequired`], because a snapshot comes in pieces.
    pub fn with_bytes_max(self, bytes_max: u64) -> Self {
        Self { bytes_max, ..self }.with_room(memory::held_pages_max(bytes_max) / 2)
    }

    /// With up to so many bytes of pages in memory while a transaction needs them: see `batch::cache_budget`.
    pub fn with_room(mut self, bytes_max: u64) -> Self {
        self.cache_budget.bytes_max = bytes_max;
        self
    }

    /// Goes on without the indexes. The copy must be thrown away after an error.
    pub fn defer_indexes(&mut self) -> Result<()> {
        self.deferred = Some(self.connection.in_transaction(Deferred::begin)?);
        Ok(())
    }

    /// Returns the indexes that the copy lacks since [`Self::defer_indexes`].
    pub fn deferred(&mut self) -> Option<&mut Deferred> {
        self.deferred.as_mut()
    }

    /// The position of this copy.
    pub fn position(&self) -> Seq {
        self.position
    }

    /// Applies one batch, durably and wholly, or not at all.
    pub fn apply(&mut self, batch: &mut Spool) -> Result<Applied> {
        Ok(self.apply_run(&[batch])?[0])
    }

    /// Applies the first of these batches, and in the same transaction as many small ones as follow it and succeed.
    /// After an error none is applied.
    pub fn apply_run(&mut self, batches: &[&Spool]) -> Result<Vec<Applied>> {
        self.database.check_log()?;
        self.commit()?;
        let small = self.cache_budget.count_small(&self.connection, batches);
        if small == 0
            && let Some(first) = batches.first()
            && let Some(need) = self.fitting(first)?
        {
            self.cache_budget.make(&mut self.connection, need);
        }
        let applied = self.run(&batches[..small.max(1).min(batches.len())]);
        self.cache_budget.give_back(&mut self.connection);
        applied
    }

    /// Applies one batch like [`Self::apply`], in one transaction with as many others as fit: a page that
    /// each of them changes is written once. The last ones wait for [`Self::commit`]. For a copy that nobody serves,
    /// and that is thrown away after an error.
    pub fn apply_shared(&mut self, batch: &mut Spool) -> Result<Applied> {
        let Some(mut need) = self.fitting(batch)? else {
            self.commit()?;
            return Ok(self.run(&[batch])?[0]);
        };
        let all = self.shared.map(|before| before.and(need));
        if let Some(all) = all.filter(|all| self.cache_budget.fits(*all)) {
            need = all;
        } else {
            self.commit()?;
            Objects::of(&mut self.connection)?;
            self.connection.execute("BEGIN IMMEDIATE", &[])?;
        }
        self.shared = Some(need);
        self.cache_budget.make(&mut self.connection, need);
        let begun = self.connection.watermark()?;
        let applied = self.run(&[batch])?[0];
        // It needed more than it seemed to. COMMIT reads back what has left the memory.
        if self.connection.watermark()? != begun {
            self.commit()?;
        }
        Ok(applied)
    }

    /// Commits what shares a transaction, if there is something.
    pub fn commit(&mut self) -> Result<()> {
        if self.shared.take().is_some() {
            match self.cache_budget.bytes() {
                0 => self.connection.execute("COMMIT", &[]).map(drop)?,
                // Now the pages go to the file from memory; later they would be read from the log.
                _ => self.database.commit_to_file(&mut self.connection)?,
            }
            self.cache_budget.give_back(&mut self.connection);
        }
        Ok(())
    }

    /// The connection, for what belongs to the same node and must not run beside an apply.
    pub fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    /// What a batch needs, if the budget allows it.
    fn fitting(&mut self, batch: &Spool) -> Result<Option<Need>> {
        let need = Need::of(&mut self.connection, batch)?;
        Ok(need.filter(|need| self.cache_budget.fits(*need)))
    }

    fn run(&mut self, batches: &[&Spool]) -> Result<Vec<Applied>> {
        let mut applied = Vec::with_capacity(batches.len());
        match self.run_together(batches, &mut applied) {
            Ok(()) => Ok(applied),
            Err(error @ (Error::Io(_) | Error::Fatal(_) | Error::Panicked(_))) => Err(error),
            // A later batch is at fault. It is reported when it comes first.
            Err(_) if (1..batches.len()).contains(&applied.len()) => {
                self.run(&batches[..applied.len()])
            }
            Err(error) => Err(error),
        }
    }

    /// After an error, `applied` has those that were rolled back without being at fault.
    fn run_together(&mut self, batches: &[&Spool], applied: &mut Vec<Applied>) -> Result<()> {
        let position = self.position;
        let _turn = self.turn.lock();
        if !self.connection.remembers_schema() {
            // Outside of the transaction, where they are kept for the next batch.
            Objects::of(&mut self.connection)?;
        }
        let mut work = |connection: &mut Connection| {
            let (is_in_place, mut at) = (read_head(connection)? == position, position);
            for batch in batches {
                let (mut reader, header) = BatchReader::open(batch)?;
                if header.from != at || !is_in_place {
                    return Err(Error::Diverging(format!(
                        "the batch starts at {} but this copy is at {at}",
                        header.from
                    )));
                }
                let mut apply = Apply::new(connection, header, self.bytes_max)?;
                apply.deferred = self.deferred.as_mut();
                let counts = apply.run(&mut reader)?;
                let is_deletion = |_: &mut Connection| Ok(counts.is_deletion());
                (self.database).admit(
                    connection,
                    Claim::Batch,
                    batch.filed_bytes(),
                    is_deletion,
                )?;
                applied.push(Applied {
                    from: at,
                    to: header.to,
                    rows: counts.rows,
                    committed_ms: header.committed_ms,
                });
                at = header.to;
            }
            Ok(at)
        };
        let to = match self.shared {
            Some(_) => work(&mut self.connection)?,
            None => in_transaction(
                &mut self.connection,
                position,
                (self.bytes_max, self.cache_budget.bytes()),
                work,
            )?,
        };
        let head = read_head(&mut self.connection)?;
        if head != to {
            return Err(Error::Fatal(format!(
                "after applying up to {to} the log ends at {head}"
            )));
        }
        self.position = to;
        Ok(())
    }
}

/// Takes the copy's log back to `fork` and applies a batch that starts there, wholly or not at
/// all: see [`rejoin`](crate::batch::rejoin).
pub(crate) fn exchange_tail(
    connection: &mut Connection,
    batch: &Spool,
    fork: Seq,
    bytes_max: u64,
) -> Result<Applied> {
    let (mut reader, header) = BatchReader::open(batch)?;
    if header.from != fork {
        return Err(Error::Diverging(format!(
            "the batch starts at {} but the histories fork at {fork}",
            header.from
        )));
    }
    let rows = in_transaction(connection, fork, (bytes_max, 0), |connection| {
        triggers::put_to_sleep(connection)?;
        let head = read_head(connection)?;
        let own = tail::read(connection, fork, head)?;
        tail::cut_log(connection, fork)?;
        let mut apply = Apply::new(connection, header, bytes_max)?;
        apply.tail = Some(own);
        let rows = apply.run(&mut reader)?.rows;
        let head = read_head(connection)?;
        if head != header.to {
            return Err(Error::Diverging(format!(
                "after a batch up to {} the log ends at {head}",
                header.to
            )));
        }
        Ok(rows)
    })?;
    Ok(Applied {
        from: fork,
        to: header.to,
        rows,
        committed_ms: header.committed_ms,
    })
}

/// Runs `work` in a transaction; rolls back when it fails, or has changed too much. This much of it fits in memory.
fn in_transaction<T>(
    connection: &mut Connection,
    from: Seq,
    (bytes_max, cache_budget): (u64, u64),
    work: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    connection.in_transaction(|connection| {
        let begun = connection.watermark()?;
        let done = work(connection)?;
        check_open(connection)?;
        // Too many rows are no reason to refuse it now: their keys have been in memory already.
        if let Some(Excess::Bytes(bytes)) =
            bulk::fit_commit(connection, (begun, from), (bytes_max, cache_budget))?
        {
            return Err(page_limit::exceeded(bytes, bytes_max));
        }
        Ok(done)
    })
}
