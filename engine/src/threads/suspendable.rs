//! A transaction that can give up the write lock between two statements.
//!
//! To **suspend** it is to roll it back in the engine and keep its `journal` and its locks. To **resume** it is to
//! replay the journal; it goes on only if nothing differs. So what commits is one real execution under the write lock.
//! A transaction that cannot be replayed is **pinned**: it keeps the write lock and never waits for another lock.
//!
//! A statement that needs a lock which another transaction holds is undone, by suspending the transaction without it.
//! It is answered with [`Error::Busy`], and its session waits for the lock and sends it again.
//!
//! A concurrent transaction that has company is resumed on a `private` copy, where it stays between its statements. It is
//! never pinned or committed there.
//!
//! This file has what all kinds share; `serial`, `concurrent` and `locking_reads` say which locks each kind takes, and
//! `claims` how it gets them. `plain_reads` and `first_snapshot` keep the reads of REPEATABLE READ at one moment, and
//! `on_copy` finds out when a copy lacks a commit that matters.

mod claims;
mod concurrent;
mod first_snapshot;
mod locking_reads;
mod on_copy;
mod plain_reads;
mod serial;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use crate::adapter::recording::Recording;
use crate::adapter::{Connection, Description};
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::locking::manager::{Holder, LOCK_BYTES};
use crate::locking::table::{Claim, Resource, Scope, TURN, YieldsTo};
use crate::locking::{Isolation, OnLocked};
use crate::result::ResultSet;
use crate::statement_gate::Kind;
use crate::statement_options::Repeatable;
use crate::threads::access::Pin;
use crate::threads::cancel::Cancel;
use crate::threads::journal::{Effect, Entry, Journal, Recorded, Written, digest_of};
use crate::threads::known::Known;
use crate::threads::loan::Loan;
use crate::threads::outlet::Outlet;
use crate::threads::private::changes::Base;
use crate::threads::replay::Replay;
use crate::threads::shared::Shared;
use crate::threads::statement::Reply;
use crate::threads::step::Request;
use crate::threads::transaction::Transaction;
use crate::threads::transaction::state::Detached;
use crate::threads::writing_loan::{LentWriting, Unsettled};
pub(crate) use on_copy::OnCopy;

/// A transaction whose replay would take longer is pinned.
const REPLAY_TIME_MAX: Duration = Duration::from_secs(5);

/// See the module's head.
pub(crate) struct Suspendable<'a> {
    shared: &'a Arc<Shared>,
    holder: Holder,
    transaction: Transaction<'a>,
    journal: &'a mut Journal,
    /// It is set while the statement runs on a private copy.
    base: Option<Base>,
    /// The present statement has said NOWAIT or SKIP LOCKED.
    is_impatient: bool,
}

/// Why a statement has no result.
enum Stop {
    /// It must wait for this lock.
    Blocked(Claim),
    /// Its private copy lacks a commit that concerns it.
    Behind,
    /// It cannot run on a private copy.
    Unfit,
    Failed(Error),
}

/// A statement that has just run.
struct Ran {
    outcome: Result<Reply>,
    recording: Recording,
    took: Duration,
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Failed(error)
    }
}

impl<'a> Suspendable<'a> {
    pub(crate) fn new(
        shared: &'a Arc<Shared>,
        holder: Holder,
        transaction: Transaction<'a>,
        journal: &'a mut Journal,
    ) -> Self {
        Self {
            shared,
            holder,
            transaction,
            journal,
            base: None,
            is_impatient: false,
        }
    }

    /// True from its beginning to its end, as the client sees it.
    pub(crate) fn is_open(&self) -> bool {
        self.journal.is_suspended || self.transaction.is_open()
    }

    /// True while it holds the write lock.
    pub(crate) fn is_writing(&self) -> bool {
        self.transaction.is_writing()
    }

    pub(crate) fn journal(&self) -> &Journal {
        self.journal
    }

    /// Where its writes were committed, once they are.
    pub(crate) fn committed(&self) -> Option<Seq> {
        self.transaction.committed()
    }

    /// Tells a statement's columns and parameters under the transaction's schema.
    pub(crate) fn describe(&mut self, sql: &str) -> Result<(Description, Arc<Known>)> {
        self.transaction.describe(sql)
    }

    /// Rolls back what is left of it, and gives back the write lock.
    pub(crate) fn end(&mut self) {
        self.journal.is_suspended = false;
        self.transaction.roll_back();
        self.transaction.let_go();
    }

    /// Lends its snapshot to its session, if it may. Nothing can run or end it before [`Self::take_back`].
    pub(crate) fn lend(&mut self, loan: &Loan, steps_served: u64) {
        let until = (self.journal.began).checked_add(self.shared.options.transaction_time_max);
        *loan.lock() = self.transaction.lend(steps_served, until);
    }

    pub(crate) fn take_back(&mut self, loan: &Loan) {
        if let Some(lent) = loan.lock().take() {
            self.transaction.take_back(lent);
        }
    }

    /// Lends all of a writing transaction to its session. Nothing may be asked of it before [`Self::take_back_writing`].
    pub(crate) fn lend_writing(&mut self, loan: &Loan, steps_served: u64) {
        let empty = Journal::new(self.journal.isolation, false, self.shared.locks.charge());
        loan.put_writing(LentWriting {
            holder: self.holder,
            transaction: self.transaction.detach(),
            journal: std::mem::replace(self.journal, empty),
            steps_served,
            last_run: None,
            unsettled: None,
        });
    }

    /// Ends that loan. Returns when its last statement ended, and that one's outcome if it is still to be answered.
    pub(crate) fn take_back_writing(
        &mut self,
        loan: &Loan,
    ) -> (Option<Instant>, Option<Unsettled>) {
        let lent = loan.take_writing();
        self.transaction = Transaction::of(self.shared, lent.transaction);
        *self.journal = lent.journal;
        (lent.last_run, lent.unsettled)
    }

    pub(crate) fn detach(mut self) -> Detached {
        self.transaction.detach()
    }

    pub(crate) fn into_connection(self) -> Connection {
        self.transaction.into_connection()
    }

    /// Runs a statement, which must not take longer than `time_left`. A suspended transaction must be on the writer.
    pub(crate) fn run(&mut self, mut request: Request, time_left: Duration) -> Result<Reply> {
        let outcome = self.attempt(&mut request, time_left);
        self.conclude(outcome, request)
    }

    fn conclude(&mut self, outcome: Result<Reply, Stop>, request: Request) -> Result<Reply> {
        match outcome {
            Ok(reply) => Ok(reply),
            Err(Stop::Behind | Stop::Unfit) => unreachable!("these concern a copy"),
            Err(Stop::Failed(error)) if self.is_open() => Err(error),
            Err(Stop::Failed(error)) => Err(self.transaction.explain(error, &request.cancel)),
            Err(Stop::Blocked(claim)) => {
                if self.is_writing() {
                    self.set_aside();
                }
                request.cancel.note_blocked(claim, request.params);
                Err(Error::Busy)
            }
        }
    }

    /// True for a plain read that no writer would have to wait for.
    pub(crate) fn can_stream(&mut self, request: &Request) -> bool {
        !(self.is_writing() || self.journal.is_suspended || request.options.locks.is_some())
            && (self.transaction.known(request)).is_ok_and(|known| known.kind == Kind::Read)
    }

    /// Runs such a read. No replay could compare its rows.
    pub(crate) fn stream(&mut self, request: &Request, outlet: &Outlet<'_>) -> Result<Reply> {
        if !self.transaction.is_read_only() {
            self.pin(Pin::Size);
        }
        self.transaction.stream(request, outlet)
    }

    /// Gives up the write lock. False when it has to keep it, or has ended on an error.
    pub(crate) fn suspend(&mut self) -> bool {
        let may_yield = self.journal.may_yield && self.journal.pin.is_none() && self.is_writing();
        if may_yield && self.journal.isolation == Isolation::Serial && self.seal().is_err() {
            self.pin(Pin::Error);
        }
        let suspends = may_yield && self.journal.pin.is_none();
        if suspends {
            self.set_aside();
        }
        suspends
    }

    fn attempt(&mut self, request: &mut Request, time_left: Duration) -> Result<Reply, Stop> {
        self.is_impatient = request.options.on_locked() != OnLocked::Wait;
        self.journal.is_untimed |= request.options.is_untimed;
        if let Some(Repeatable::Earlier { position, digest }) = request.options.repeatable {
            self.note_earlier_read(request, Seq::new(position), digest);
            let (result, values) = (ResultSet::default(), request.values);
            return Ok(Reply { result, values });
        }
        if self.journal.is_suspended {
            let limits = &self.shared.options.limits;
            let known =
                self.shared
                    .facts
                    .get()
                    .inspect_with(&request.sql, &request.options.plan, limits);
            let kind = known.as_ref().map(|known| &known.kind);
            if let Ok(Kind::RollbackTo(name)) = kind
                && self.undo_to(name)
            {
                let (result, values) = (ResultSet::default(), request.values);
                return Ok(Reply { result, values });
            }
            let settles = kind.is_ok_and(is_settling);
            let cancel = match settles {
                true => request.cancel.detached(),
                false => request.cancel.clone(),
            };
            let replay = Replay {
                cancel: &cancel,
                time_left,
                from: None,
                checks_reads: false,
            };
            self.resume(replay, &request.cancel, settles)?;
        }
        match self.journal.isolation {
            Isolation::Serial => self.run_serial(request, time_left),
            _ => self.run_concurrent(request, time_left),
        }
    }

    /// Rolls back in the engine. All that the journal does not hold is undone.
    fn set_aside(&mut self) {
        self.journal.opened_by_savepoint = self.transaction.is_opened_by_savepoint();
        // The next holder of the write lock must already find it suspended.
        self.stay_suspended();
        self.end();
        self.journal.is_suspended = true;
        self.shared.locks.count("suspend");
    }

    fn stay_suspended(&mut self) {
        self.journal.is_suspended = true;
        let has_written = self.journal.has_written;
        self.shared.locks.note_suspended(self.holder, has_written);
    }

    /// `cancel` is that of the new statement, and `settles` is [`is_settling`] for it.
    fn resume(&mut self, replay: Replay<'_>, cancel: &Cancel, settles: bool) -> Result<(), Stop> {
        let locks = &self.shared.locks;
        self.journal.is_suspended = false;
        if locks.resume(self.holder)? {
            (self.journal.locked, self.journal.began) = (0, Instant::now());
        }
        if self.journal.isolation == Isolation::Serial
            && let Err(claim) = locks.acquire(self.holder, &[TURN], YieldsTo::All)
        {
            self.stay_suspended();
            return Err(Stop::Blocked(claim));
        }
        if !self.journal.entries.is_empty() {
            locks.count("resume");
        }
        (self.journal.suspects).merge(locks.take_suspects(self.holder.owner));
        loop {
            let begun = (self.transaction).resume(cancel, self.journal.opened_by_savepoint);
            match begun.and_then(|()| self.journal.replay(&mut self.transaction, replay)) {
                Ok(true) => return Ok(()),
                _ if self.has_copy_failed() => {
                    self.journal.has_fallen_back = false;
                    return Err(Stop::Unfit);
                }
                _ if std::mem::take(&mut self.journal.has_fallen_back) => self.end(),
                Ok(false) => return Err(self.conflict().into()),
                Err(error) => return Err(self.replay_failed(error, settles).into()),
            }
        }
    }

    /// See [`Journal::undo_to`].
    fn undo_to(&mut self, savepoint: &str) -> bool {
        let Some(undone) = self.journal.undo_to(savepoint) else {
            return false;
        };
        let (undone, owner): (HashSet<Resource>, _) =
            (HashSet::from_iter(undone), self.holder.owner);
        if !undone.is_empty() {
            self.shared.locks.with_table(|table| {
                table.release_where(owner, Scope::Transaction, |held| undone.contains(held));
            });
        }
        true
    }

    fn replay_failed(&mut self, error: Error, settles: bool) -> Error {
        self.end();
        let is_interrupt = error.code() == ErrorCode::Interrupt;
        let is_transient = is_interrupt || matches!(error, Error::Overloaded(_));
        match error {
            _ if settles && is_transient => {
                Error::TransactionTimeout(format!("it could not be resumed: {error}"))
            }
            // These say nothing about the data: the new statement has not run, and the transaction stands.
            Error::Overloaded(_) => {
                self.stay_suspended();
                error
            }
            _ if is_interrupt => {
                self.stay_suspended();
                Error::Interrupted
            }
            Error::Closed => error,
            Error::Io(_) | Error::Panicked(_) | Error::NoSpace(_) | Error::Corrupt(_) => {
                Error::TransactionTimeout(format!("it could not be resumed: {error}"))
            }
            _ => self.conflict(),
        }
    }

    fn conflict(&mut self) -> Error {
        self.end();
        self.shared.locks.count("conflict");
        Error::TransactionGone {
            code: ErrorCode::BusySnapshot,
            message: "another transaction has changed what this one read or wrote: run it again"
                .into(),
        }
    }

    fn pin(&mut self, reason: Pin) {
        assert!(self.base.is_none(), "pinned on a private copy");
        if self.journal.pin.is_none() {
            self.journal.pin = Some(reason);
            (self.journal.entries, self.journal.locked) = (Vec::new(), 0);
            (self.shared.locks).note_pinned(self.holder.owner, reason.word());
        }
    }

    fn execute(&mut self, request: &Request, mut recording: Recording, time_left: Duration) -> Ran {
        let started = Instant::now();
        let outcome = recording.play(|| self.transaction.run(request, time_left));
        Ran {
            outcome,
            recording,
            took: started.elapsed(),
        }
    }

    /// Counts the memory for a statement and its locks. Tells why it cannot be in the journal, if that is so.
    fn charge(&mut self, request: &Request, ran: &Ran, locks: usize) -> Result<usize, Pin> {
        let bytes = 2 * size_of::<Recorded>()
            + request.size_bytes()
            + ran.recording.size_bytes()
            + locks * LOCK_BYTES;
        if !self.transaction.is_replayable() {
            Err(Pin::Schema)
        } else if ran.recording.is_incomplete() {
            Err(Pin::Volatile)
        } else if self.journal.cost + ran.took > REPLAY_TIME_MAX {
            Err(Pin::Time)
        } else {
            self.journal
                .charge
                .grow(bytes)
                .then_some(bytes)
                .ok_or(Pin::Size)
        }
    }

    /// Adds a statement to the journal, and gives its outcome. A concurrent write brings the digest of its rows.
    fn record(
        &mut self,
        request: &mut Request,
        kind: &Kind,
        ran: Ran,
        written: Option<(Written, u128)>,
    ) -> Result<Reply> {
        // A COMMIT that was refused has changed nothing, and in a replay it might succeed.
        if ran.outcome.is_err() && matches!(kind, Kind::Commit | Kind::Release(_)) {
            return ran.outcome;
        }
        let undoes = matches!(kind, Kind::RollbackTo(_));
        let (effect, rows) = match written {
            Some((written, rows)) => (Effect::Write(written), Some(rows)),
            None if *kind == Kind::Read => (Effect::Nothing, None),
            None => (Effect::Control, None),
        };
        let is_forgotten =
            matches!(kind, Kind::RollbackTo(name) if ran.outcome.is_ok() && self.undo_to(name));
        if !is_forgotten {
            self.journal.cost += ran.took;
            self.journal.has_written |= is_write(kind);
            let recorded = Recorded {
                request: request.take(),
                recording: ran.recording,
                answer: digest_of(&ran.outcome),
                rows,
                undoes,
                effect,
                took: ran.took,
            };
            self.journal
                .entries
                .push(Entry::Statement(Box::new(recorded)));
        }
        if ran.outcome.is_ok() {
            self.journal.note_savepoint(kind);
        }
        if undoes && self.journal.note_undone(&mut self.transaction).is_err() {
            self.end();
            return Err(Error::TransactionTimeout(
                "its change log cannot be read".into(),
            ));
        }
        ran.outcome
    }
}

/// True for a statement that keeps or undoes earlier ones. A kill does not stop its replay, and a replay that fails
/// ends the transaction: a client does not expect to find it as it was.
fn is_settling(kind: &Kind) -> bool {
    matches!(
        kind,
        Kind::Commit | Kind::Rollback | Kind::Release(_) | Kind::RollbackTo(_)
    )
}

fn is_write(kind: &Kind) -> bool {
    matches!(
        kind,
        Kind::Write(_) | Kind::Ddl(_) | Kind::HeaderPragma { .. }
    )
}
