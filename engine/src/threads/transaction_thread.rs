//! The life of one interactive transaction on a thread: one of the pool, or the writer after a suspension.
//!
//! The thread waits for the session's next statement no longer than the limits allow, runs it
//! (see `suspendable`), and answers. When another writer waits, the transaction is suspended and
//! leaves the thread. Whatever else ends the wait rolls back at once: a limit, a session that is
//! gone, a checkpoint that must not wait any longer, the node's shutdown. A transaction that ended
//! on its own accord leaves word, so that the session's next statement is told why and does not
//! run outside by mistake.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::stats::Family;
use crate::streaming;
use crate::threads::jobs::WriterJob;
use crate::threads::lasting::Term;
use crate::threads::outlet::{Ask, Outlet};
use crate::threads::shared::{Shared, UNLIMITED};
use crate::threads::statement::Reply;
use crate::threads::step::{RunStep, Step, StepReply};
use crate::threads::suspendable::Suspendable;
use crate::threads::transaction::Transaction;
use crate::threads::transaction_link::{Inbox, Start};
use crate::threads::writer;

/// Why a snapshot is ended although it was to last.
const OUTGROWN: &str = "its snapshot blocked a checkpoint of the write-ahead log beyond sql.streaming_wal_max, \
                        sql.dump_timeout, or half of the free disk space";

/// Serves a transaction until it has ended or is suspended, and gives the connection back.
pub(crate) fn serve(
    shared: &Arc<Shared>,
    connection: Connection,
    mut start: Box<Start>,
) -> Connection {
    let Start {
        inbox,
        journal,
        next,
        steps_served,
    } = &mut *start;
    let transaction = Transaction::new(shared, connection, inbox.holder.id, inbox.foreign_keys);
    let mut life = Life {
        shared,
        inbox,
        since: Instant::now(),
        steps_served: *steps_served,
        dump: None,
        unsent: None,
        transaction: Suspendable::new(shared, inbox.holder, transaction, journal),
    };
    let mut goes_on = next.take().is_none_or(|step| life.serve(step));
    while goes_on && !life.transaction.journal().is_suspended {
        goes_on = life.serve_one();
    }
    *steps_served = life.steps_served;
    let connection = life.transaction.into_connection();
    if goes_on {
        shared.park(start);
    }
    connection
}

struct Life<'s, 'a> {
    shared: &'s Arc<Shared>,
    inbox: &'a Inbox,
    /// When it came to this thread.
    since: Instant,
    steps_served: u64,
    /// While it reads the snapshot of a dump.
    dump: Option<Term<'s>>,
    /// The answer to a statement of a writing transaction. It waits for the loan, which the next statement then finds.
    unsent: Option<(oneshot::Sender<StepReply>, StepReply)>,
    transaction: Suspendable<'a>,
}

impl Life<'_, '_> {
    /// Waits for one step and serves it, or suspends the transaction. False when it has ended.
    fn serve_one(&mut self) -> bool {
        let mut waits = Instant::now();
        loop {
            let idle_left = self.idle_limit().saturating_sub(waits.elapsed());
            let mut limit = idle_left.min(self.time_left());
            let is_wanted = self.is_write_lock_wanted();
            if is_wanted {
                self.send_unsent();
                match (self.transaction.journal()).grace(self.since.elapsed(), waits.elapsed()) {
                    Some(Duration::ZERO) => return self.suspend(),
                    grace => limit = limit.min(grace.unwrap_or(writer::EXPIRE_EVERY)),
                }
                writer::expire(self.shared);
                writer::answer_probes(self.shared);
            }
            let loan = &self.inbox.link.loan;
            let lends = !is_wanted && self.may_lend_writing();
            if lends {
                self.transaction.lend_writing(loan, self.steps_served);
            }
            self.send_unsent();
            let received = self.inbox.steps.recv_timeout(limit);
            if lends {
                let (last_run, unsettled) = self.transaction.take_back_writing(loan);
                waits = last_run.unwrap_or(waits);
                if let Some((outcome, respond)) = unsettled {
                    let open = self.transaction.is_open();
                    return self.reply(respond, outcome, open)
                        && received.ok().is_none_or(|step| self.serve(step));
                }
            }
            if let Some(lent) = &*loan.lock() {
                waits = lent.last_read;
            }
            match received {
                Ok(Step::Wanted) => self.steps_served += 1,
                Ok(step) => return self.serve(step),
                Err(RecvTimeoutError::Disconnected) => return self.give_up(Error::Closed),
                // The time for all of it is extended while nobody waits for it.
                Err(_) if waits.elapsed() < self.idle_limit() && !self.time_left().is_zero() => {}
                // From now on those who wait for its locks look after its limits.
                Err(_) if self.transaction.suspend() => return true,
                Err(_) => return self.give_up(self.timed_out()),
            }
        }
    }

    fn may_lend_writing(&self) -> bool {
        self.shared.options.reads_here > 0 && self.transaction.is_writing()
    }

    fn send_unsent(&mut self) {
        if let Some((respond, reply)) = self.unsent.take() {
            respond.send(reply).ok();
        }
    }

    /// True when it holds the write lock and another writer waits. One that comes later sends [`Step::Wanted`].
    fn is_write_lock_wanted(&self) -> bool {
        if !self.transaction.is_writing() {
            return false;
        }
        self.shared.transactions.note_writing(&self.inbox.link);
        self.shared.writes.len() > 0
    }

    /// Suspends it, unless it turns out to be pinned. False when it has ended.
    fn suspend(&mut self) -> bool {
        self.transaction.suspend();
        self.transaction.is_open()
            || self.give_up(Error::TransactionTimeout(
                "it could not be suspended".into(),
            ))
    }

    fn serve(&mut self, step: Step) -> bool {
        self.transaction.take_back(&self.inbox.link.loan);
        self.steps_served += 1;
        let has_no_snapshot =
            self.transaction.is_writing() || self.transaction.journal().is_suspended;
        match step {
            Step::Run(step) => self.answer(step),
            Step::Stream(step, asks) => self.stream(step, asks),
            Step::Describe { sql, respond } => {
                respond.send(self.transaction.describe(&sql)).ok();
                true
            }
            Step::Wanted => true,
            // The write lock was taken since: no snapshot stands in the way any more.
            Step::Evict if has_no_snapshot => true,
            Step::Evict if self.dump.is_some() => self.give_up(self.ended("checkpoint", OUTGROWN)),
            Step::Evict => {
                let message = "its snapshot blocked a checkpoint of the write-ahead log";
                self.give_up(self.ended("checkpoint", message))
            }
            Step::Kill(why) => self.give_up(Error::TransactionTimeout(why)),
            Step::Close => self.give_up(Error::Closed),
        }
    }

    /// Runs a statement and answers it. False when the transaction has ended.
    fn answer(&mut self, step: RunStep) -> bool {
        let RunStep {
            request, respond, ..
        } = step;
        let (transactions, id) = (&self.shared.transactions, self.inbox.holder.id);
        if request.options.is_lasting && self.dump.is_none() {
            self.dump =
                (self.shared.lasting).begin(id, self.shared.options.streaming.snapshot_time_max);
        }
        transactions.set_running(id, Some(request.cancel.clone()));
        let mut outcome = self.transaction.run(request, self.time_for_statement());
        transactions.set_running(id, None);
        let mut open = self.transaction.is_open();
        if open && self.time_left().is_zero() {
            (outcome, open) = (Err(self.timed_out()), false);
        }
        self.reply(respond, outcome, open)
    }

    /// The same for a read whose rows leave in pieces.
    fn stream(&mut self, step: RunStep, asks: Receiver<Ask>) -> bool {
        let RunStep {
            request, respond, ..
        } = step;
        let (shared, inbox) = (self.shared, self.inbox);
        let (outlet, id) = (
            Outlet::new(asks, &inbox.link.loan, self.shared.options.streaming),
            inbox.holder.id,
        );
        if !self.transaction.can_stream(&request) {
            return self.reply(
                respond,
                Err(streaming::impossible()),
                self.transaction.is_open(),
            );
        }
        let Some(term) = shared.lasting.begin(id, shared.options.streaming.time_max) else {
            let message = "too many large results are being sent (sql.transactions_max); try again in a moment";
            return self.reply(
                respond,
                Err(shared.overloaded("transactions", message)),
                true,
            );
        };
        shared
            .transactions
            .set_running(id, Some(request.cancel.clone()));
        let outcome = self.transaction.stream(&request, &outlet);
        shared.transactions.set_running(id, None);
        drop(term);
        let open = self.transaction.is_open();
        // The step that has stopped the read knows the reason.
        match outcome.is_err().then(|| inbox.steps.try_recv()) {
            Some(Ok(Step::Evict)) => self.give_up(self.ended("checkpoint", OUTGROWN)),
            Some(Ok(step)) if open => self.serve(step),
            _ => self.reply(respond, outcome, open),
        }
    }

    fn reply(
        &mut self,
        respond: oneshot::Sender<StepReply>,
        outcome: Result<Reply>,
        open: bool,
    ) -> bool {
        if !open || self.transaction.is_writing() {
            self.dump = None;
        }
        let committed = self.transaction.committed();
        if !open {
            // The locks are free, and the register right, before the client hears of it.
            self.transaction.end();
            self.inbox.finish();
        } else if self.shared.options.reads_here > 0 {
            (self.transaction).lend(&self.inbox.link.loan, self.steps_served);
        }
        let reply = StepReply {
            outcome,
            open,
            committed,
        };
        self.unsent = Some((respond, reply));
        if !(open && self.may_lend_writing()) {
            self.send_unsent();
        }
        open
    }

    /// Rolls back without having been asked to, and leaves word why.
    fn give_up(&mut self, why: Error) -> bool {
        self.transaction.take_back(&self.inbox.link.loan);
        self.transaction.end();
        self.inbox.link.note_end(why);
        false
    }

    /// A transaction may go on for as long as nobody waits for it.
    fn time_left(&self) -> Duration {
        if self.transaction.journal().is_untimed {
            return UNLIMITED;
        }
        let all = self.shared.options.transaction_time_max;
        let left = all.saturating_sub(self.transaction.journal().began.elapsed());
        if left.is_zero() && !self.is_awaited() {
            all
        } else {
            left
        }
    }

    /// So may a statement that begins just before the limit.
    fn time_for_statement(&self) -> Duration {
        let (left, own) = (self.time_left(), self.shared.options.statement_time_max);
        if left < own && !self.is_awaited() {
            own
        } else {
            left
        }
    }

    fn is_awaited(&self) -> bool {
        let (journal, owner) = (self.transaction.journal(), self.inbox.holder.owner);
        let keeps_write_lock =
            self.transaction.is_writing() && (journal.pin.is_some() || !journal.may_yield);
        let keeps_locks = journal.isolation.locks_named_rows()
            && journal.pin.is_none()
            && !self.shared.options.ends_old_holders;
        (keeps_write_lock && self.shared.writes.has(WriterJob::is_awaited))
            || (!keeps_locks && (self.shared.locks).with_table(|table| table.is_awaited(owner)))
    }

    fn idle_limit(&self) -> Duration {
        if self.transaction.is_writing() {
            self.shared.options.transaction_permit_idle_max
        } else {
            let dump = self.dump.as_ref().and_then(Term::time);
            let dump = dump.filter(|_| !self.shared.options.streaming.limits_idle_snapshots);
            (self.shared.options.transaction_idle_max).max(dump.unwrap_or_default())
        }
    }

    fn timed_out(&self) -> Error {
        let options = &self.shared.options;
        if self.time_left().is_zero() {
            let limit = options.transaction_time_max;
            self.ended("total", &format!("it was open for longer than {limit:?}"))
        } else if self.transaction.is_writing() {
            let limit = options.transaction_permit_idle_max;
            let message = format!("it was idle for {limit:?} while holding the write lock");
            self.ended("permit_idle", &message)
        } else {
            let limit = options.transaction_idle_max;
            self.ended("idle", &format!("it was idle for longer than {limit:?}"))
        }
    }

    fn ended(&self, word: &'static str, message: &str) -> Error {
        self.shared.counters.count(Family::TransactionEnded, word);
        Error::TransactionTimeout(message.to_owned())
    }
}
