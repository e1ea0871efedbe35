//! Runs the quick statements of a writing transaction on the calling thread.
//!
//! While its thread waits for the next statement, a transaction that holds the write lock lies in its [`Loan`]. Its
//! session runs a statement there as the thread would, if the same text was quick before and nobody else waits or holds a
//! lock. A write cannot simply begin again, so it is not stopped when it turns out to be slow: the runtime's other threads
//! then take over this one's sockets. The thread keeps all else: limits between statements, COMMIT, and whatever follows a
//! statement that has ended or suspended the transaction.

use std::cell::Cell;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::oneshot;

use crate::adapter::{at_disk, hand_over_sockets};
use crate::error::Result;
use crate::locking::manager::Holder;
use crate::statement_gate::Kind;
use crate::threads::inline_reads;
use crate::threads::journal::Journal;
use crate::threads::loan::Loan;
use crate::threads::shared::Shared;
use crate::threads::statement::Reply;
use crate::threads::step::{Request, RunStep, StepReply};
use crate::threads::suspendable::Suspendable;
use crate::threads::transaction::Transaction;
use crate::threads::transaction::state::Detached;
use crate::threads::transaction_pool::pace_of_long_statements;
use crate::{memory, supervision};

/// A statement with larger parameters may wait for memory before it is first supervised.
const PARAMETER_BYTES_MAX: usize = 64 << 10;

/// A writing transaction that is lent.
pub(crate) struct LentWriting {
    pub(super) holder: Holder,
    pub(super) transaction: Detached,
    pub(super) journal: Journal,
    /// No statement may overtake a step that was sent beyond these.
    pub(super) steps_served: u64,
    /// When its latest statement on loan has ended.
    pub(super) last_run: Option<Instant>,
    pub(super) unsettled: Option<Unsettled>,
}

/// The outcome of a statement after which its transaction no longer holds the write lock. The thread answers with it.
pub(crate) type Unsettled = (Result<Reply>, oneshot::Sender<StepReply>);

/// What has become of a step that was offered to a loan.
pub(crate) enum Offered {
    /// It must be sent to the thread.
    Declined(RunStep),
    /// It has its answer, and has taken so long.
    Answered(Duration),
    /// The thread must be woken to answer it.
    Unsettled,
}

impl Loan {
    /// For the thread.
    pub(super) fn put_writing(&self, lent: LentWriting) {
        *self.writing.lock() = Some(Box::new(lent));
    }

    /// For the thread. Waits for a statement that is running.
    pub(super) fn take_writing(&self) -> LentWriting {
        let mut slot = self.writing.lock();
        let lent = slot.take().and_then(|it| it.downcast().ok());
        *lent.expect("a statement has panicked on loan")
    }

    /// Runs a statement, if the transaction is lent and the statement may run here.
    pub(crate) fn offer(&self, shared: &Arc<Shared>, step: RunStep) -> Offered {
        let Some(mut slot) = self.writing.try_lock() else {
            return Offered::Declined(step);
        };
        let may_run = |it: &LentWriting| {
            it.steps_served == self.steps_sent() && it.may_run(shared, &step.request)
        };
        let lent = slot.take_if(|it| it.downcast_ref().is_some_and(may_run));
        let Some(lent) = lent.and_then(|it| it.downcast::<LentWriting>().ok()) else {
            return Offered::Declined(step);
        };
        shared.locks.count("statement_on_loan");
        let started = Instant::now();
        let (mut lent, outcome, is_writing) = at_disk(shared.options.reads_here, || {
            on_this_thread(shared, || lent.run(shared, step.request))
        });
        let ended = *lent.last_run.insert(Instant::now());
        if !is_writing {
            lent.unsettled = Some((outcome, step.respond));
            *slot = Some(Box::new(lent));
            return Offered::Unsettled;
        }
        *slot = Some(Box::new(lent));
        let reply = StepReply {
            outcome,
            open: true,
            committed: None,
        };
        step.respond.send(reply).ok();
        Offered::Answered(ended - started)
    }
}

impl LentWriting {
    fn may_run(&self, shared: &Shared, request: &Request) -> bool {
        let is_quick = || {
            let known = self
                .transaction
                .facts()
                .remembered(&request.sql, &request.options.plan);
            known.is_some_and(|it| matches!(it.kind, Kind::Read | Kind::Write(_)) && it.was_quick())
        };
        self.unsettled.is_none()
            && may_run_here(&self.journal, request)
            && shared.writes.len() == 0
            && is_quick()
            && !(shared.locks).with_table(|table| table.is_contended(self.holder.owner))
    }

    /// Also returns whether the transaction still holds the write lock.
    fn run(mut self, shared: &Arc<Shared>, request: Request) -> (Self, Result<Reply>, bool) {
        let options = &shared.options;
        // The time of a transaction is extended while nobody waits for it.
        let left = (options.transaction_time_max).saturating_sub(self.journal.began.elapsed());
        let left = if left.is_zero() {
            options.transaction_time_max
        } else {
            left
        };
        let transaction = Transaction::of(shared, self.transaction);
        let mut running = Suspendable::new(shared, self.holder, transaction, &mut self.journal);
        (shared.transactions).set_running(self.holder.id, Some(request.cancel.clone()));
        let outcome = running.run(request, left.max(options.statement_time_max));
        shared.transactions.set_running(self.holder.id, None);
        let is_writing = running.is_open() && running.is_writing();
        self.transaction = running.detach();
        (self, outcome, is_writing)
    }
}

/// Returns whether the calling thread can keep the limits of a statement.
pub(super) fn may_run_here(journal: &Journal, request: &Request) -> bool {
    let has_threads = |it: Handle| it.runtime_flavor() == RuntimeFlavor::MultiThread;
    !(journal.is_untimed || request.options.is_untimed || request.cancel.has_deadline())
        && request.params.size_bytes() <= PARAMETER_BYTES_MAX
        && Handle::try_current().is_ok_and(has_threads)
}

/// Runs a statement with the accounts and the pace of a transaction's thread.
pub(super) fn on_this_thread<T>(shared: &Shared, run: impl FnOnce() -> T) -> T {
    struct Ends;
    impl Drop for Ends {
        fn drop(&mut self) {
            supervision::set_time_slice(None);
            memory::count_thread_out();
        }
    }
    let (_span, _ends) = (shared.adopt_thread(), Ends);
    let (mut pace, mut has_sockets) = (pace_of_long_statements(shared), true);
    supervision::set_time_slice(Some(Box::new(move |cpu, elapsed| {
        if std::mem::take(&mut has_sockets) {
            hand_over_sockets(&Handle::current());
        }
        pace.as_mut().is_none_or(|goes_on| goes_on(cpu, elapsed))
    })));
    run()
}

/// Lets the runtime look at its sockets and its other tasks, each time that statements on loan have kept this thread busy
/// for a while. A stored program sends them without waiting for a client.
pub(crate) async fn make_way(took: Duration) {
    thread_local! {
        static BUSY: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    }
    BUSY.set(BUSY.get() + took);
    if BUSY.get() >= inline_reads::TIME_MAX {
        BUSY.take();
        tokio::task::yield_now().await;
    }
}
