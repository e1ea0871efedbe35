//! Stopping a statement that was killed, or whose answer nobody waits for any more.
//!
//! A statement has one [`Cancel`], shared by the session that waits and the thread that
//! runs it. The thread tells when the engine starts and ends; an interrupt is only sent
//! between the two, under the same lock, so it can never hit the statement that comes next
//! on that connection (a COMMIT, say).
//!
//! The memory reserved for the statement's result passes from the thread to the session here too,
//! so it is released with whichever of them lets go last.

use std::ops::Deref;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::{Poll, Waker};
use std::time::Instant;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::activity::{Activity, LockWait, Phase, WriteLockHold};
use crate::adapter::InterruptHandle;
use crate::error::{Error, Result};
use crate::locking::table::Claim;
use crate::memory::Reservation;
use crate::result::Params;
use crate::statement_gate::SessionValues;
use crate::supervision::Cancellation;

/// Why a statement was stopped from outside.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    /// Its client went away.
    ClientGone,
    /// It kept the write-ahead log from being checkpointed.
    Checkpoint,
    /// The node closes.
    Closing,
    /// It was killed, or has passed the time limit that its client set.
    Killed,
}

/// See the module's head.
#[derive(Default)]
pub(crate) struct Cancel {
    /// The database of the statement has a size limit.
    pub(crate) has_size_limit: AtomicBool,
    /// See [`SessionState::drops_cascade`](crate::session::SessionState::drops_cascade).
    pub(crate) drops_cascade: AtomicBool,
    state: Mutex<State>,
    /// Of its session.
    pub(super) activity: Option<Activity>,
    /// The end of the time limit that its client set.
    deadline: Option<Instant>,
    /// A MySQL listener has translated it, here or on a replica.
    pub(crate) is_translated: bool,
    pub(crate) remarks: OnceLock<Arc<Remarks>>,
    /// The rule for strings in double quotes. It is set only for a statement that a client has written in SQLite's dialect.
    pub(crate) quotes: OnceLock<crate::quotes::Rule>,
}

/// What the thread that runs a statement tells the session beside the answer.
#[derive(Default)]
pub(crate) struct Remarks {
    /// The statement has visited so many rows.
    pub scanned: AtomicU64,
    /// Its result was too large, or found no memory.
    pub result_not_held: AtomicBool,
    /// It was too large to be undone alone, so its failure has ended the transaction.
    pub lacked_undo: AtomicBool,
}

impl Remarks {
    /// A new statement begins.
    pub(crate) fn forget_causes(&self) {
        self.result_not_held.store(false, Ordering::Relaxed);
        self.lacked_undo.store(false, Ordering::Relaxed);
    }
}

#[derive(Default)]
struct State {
    running: Option<InterruptHandle>,
    reason: Option<Reason>,
    memory: Reservation,
    /// What the result of the last run needed and did not find.
    lacking: Option<usize>,
    phase: Phase,
    /// What it waits for, unless that is the write lock.
    lock_wait: Option<Box<LockWait>>,
    /// The lock that it was undone for, and its parameters for the next try.
    blocked: Option<Box<(Claim, Params)>>,
    /// See [`Cancel::note_values`].
    values: Option<(SessionValues, bool)>,
    /// A thread has taken it on, so only that thread knows what became of it.
    is_claimed: bool,
    /// Of the session that waits for the answer.
    waker: Option<Waker>,
}

/// Cancels when dropped, unless told that the answer has arrived.
pub(crate) struct CancelOnDrop {
    cancel: Arc<Cancel>,
    armed: bool,
}

impl Cancel {
    /// For a statement of a session that operators can see.
    pub(crate) fn of(activity: Activity, deadline: Option<Instant>, is_translated: bool) -> Self {
        Self {
            has_size_limit: AtomicBool::new(false),
            drops_cascade: AtomicBool::new(false),
            state: Mutex::default(),
            activity: Some(activity),
            deadline,
            is_translated,
            remarks: OnceLock::new(),
            quotes: OnceLock::new(),
        }
    }

    /// For work of the same session that nothing may stop.
    pub(crate) fn detached(&self) -> Arc<Self> {
        Arc::new(Self {
            is_translated: self.is_translated,
            ..Self::default()
        })
    }

    pub(crate) fn drops_cascade(&self) -> bool {
        self.drops_cascade.load(Ordering::Relaxed)
    }

    /// Replaces the count, so that a statement which is run again counts once.
    pub(crate) fn note_scanned(&self, rows: u64) {
        self.remark(|it| it.scanned.store(rows, Ordering::Relaxed));
    }

    pub(crate) fn note_result_not_held(&self) {
        self.remark(|it| it.result_not_held.store(true, Ordering::Relaxed));
    }

    pub(crate) fn note_lacked_undo(&self) {
        self.remark(|it| it.lacked_undo.store(true, Ordering::Relaxed));
    }

    fn remark(&self, note: impl FnOnce(&Remarks)) {
        if let Some(remarks) = self.remarks.get() {
            note(remarks);
        }
    }

    pub(crate) fn rows_scanned(&self) -> u64 {
        (self.remarks.get()).map_or(0, |it| it.scanned.load(Ordering::Relaxed))
    }

    /// Waits for the answer; `None` when the thread gave none. A killed statement that no thread has
    /// [claimed](Self::claim) fails at once.
    pub(crate) async fn answer<T>(&self, mut answer: oneshot::Receiver<T>) -> Result<Option<T>> {
        let sleep = |deadline: Instant| Box::pin(tokio::time::sleep_until(deadline.into()));
        let mut timer = self.deadline.map(sleep);
        std::future::poll_fn(|context| {
            let answered = Pin::new(&mut answer).poll(context);
            if let Poll::Ready(Ok(answer)) = answered {
                return Poll::Ready(Ok(Some(answer)));
            }
            if (timer.take_if(|timer| timer.as_mut().poll(context).is_ready())).is_some() {
                self.cancel(Reason::Killed);
            }
            let mut state = self.state.lock();
            if state.reason == Some(Reason::Killed) && !state.is_claimed {
                return Poll::Ready(Err(Error::Interrupted));
            }
            if self.activity.is_some() {
                state.waker = Some(context.waker().clone());
            }
            answered.map(|_| Ok(None))
        })
        .await
    }

    /// Before anything is done that may be committed. False when the statement was cancelled: its client may have
    /// been told so already, and it must not run.
    pub(crate) fn claim(&self) -> bool {
        let mut state = self.state.lock();
        (state.is_claimed, state.phase) = (true, Phase::Running);
        state.reason.is_none()
    }

    /// Says what the statement is doing now.
    pub(crate) fn note(&self, phase: Phase) {
        self.state.lock().phase = phase;
    }

    /// The statement waits for another lock than the write lock.
    pub(crate) fn note_lock_wait(&self, wait: LockWait) {
        let mut state = self.state.lock();
        (state.phase, state.lock_wait) = (Phase::WaitingForLock, Some(Box::new(wait)));
    }

    /// See [`Self::note_lock_wait`].
    pub(crate) fn lock_wait(&self) -> Option<LockWait> {
        self.state.lock().lock_wait.as_deref().cloned()
    }

    /// See [`Self::note`].
    pub(crate) fn phase(&self) -> Phase {
        self.state.lock().phase
    }

    /// Its session is listed as the holder of the write lock until this is dropped.
    pub(crate) fn hold_write_lock(&self) -> Option<WriteLockHold> {
        self.activity.as_ref().map(WriteLockHold::new)
    }

    /// True when its client has set a time limit, which only [`Self::answer`] enforces.
    pub(crate) fn has_deadline(&self) -> bool {
        self.deadline.is_some()
    }

    /// True once it was killed.
    pub(crate) fn is_killed(&self) -> bool {
        self.state.lock().reason == Some(Reason::Killed)
    }

    /// The engine is about to run the statement. False when it was cancelled before.
    pub(crate) fn start(&self, handle: InterruptHandle) -> bool {
        let mut state = self.state.lock();
        state.running = Some(handle);
        state.lacking = None;
        state.phase = Phase::Running;
        state.reason.is_none()
    }

    /// The engine is done with the statement. Tells why it was stopped, if it was.
    pub(crate) fn finish(&self) -> Option<Reason> {
        let mut state = self.state.lock();
        state.running = None;
        state.reason
    }

    /// A run has ended with an interrupt. `stopped` is what [`Self::finish`] has returned.
    pub(crate) fn note_interrupted(&self, stopped: Option<Reason>) {
        if let Some(activity) = &self.activity {
            activity.note_cancelled(stopped);
        }
    }

    /// Stops the statement, now or before it starts. Who only wanted it out of the way of a
    /// checkpoint gives way to one who wants it gone.
    pub(crate) fn cancel(&self, reason: Reason) {
        let mut state = self.state.lock();
        if matches!(state.reason, None | Some(Reason::Checkpoint)) {
            state.reason = Some(reason);
        }
        if let Some(handle) = &state.running {
            handle.interrupt();
        }
        if let Some(waker) = state.waker.take() {
            waker.wake();
        }
    }

    /// Lets a statement that was only in the way of a checkpoint run once more. False when
    /// it was stopped for another reason, or not at all.
    pub(crate) fn pardon(&self) -> bool {
        let mut state = self.state.lock();
        let pardoned = state.reason == Some(Reason::Checkpoint);
        if pardoned {
            state.reason = None;
        }
        pardoned
    }

    /// True once it was cancelled.
    pub(crate) fn is_cancelled(&self) -> bool {
        self.state.lock().reason.is_some()
    }

    /// Keeps the memory of the statement's result.
    pub(crate) fn hold_memory(&self, memory: Reservation) {
        if memory.bytes() > 0 {
            self.state.lock().memory = memory;
        }
    }

    /// Gives that memory away.
    pub(crate) fn take_memory(&self) -> Reservation {
        std::mem::take(&mut self.state.lock().memory)
    }

    /// The read ran to its end, but there was no memory for its result of this size.
    pub(crate) fn note_lacking(&self, bytes: usize) {
        self.note_result_not_held();
        self.state.lock().lacking = Some(bytes);
    }

    /// The statement has left nothing behind, and may be sent again when it has this lock.
    pub(crate) fn note_blocked(&self, claim: Claim, params: Params) {
        self.state.lock().blocked = Some(Box::new((claim, params)));
    }

    /// That lock and the parameters, if this outcome says that the statement was blocked.
    pub(crate) fn take_blocked<T>(&self, outcome: &Result<T>) -> Option<(Claim, Params)> {
        let blocked = matches!(outcome, Err(Error::Busy)).then(|| self.state.lock().blocked.take());
        blocked.flatten().map(|blocked| *blocked)
    }

    /// A write that fails changes its session's values too. A final error stands for no refusal.
    pub(crate) fn note_values(&self, values: SessionValues, is_error_final: bool) {
        self.state.lock().values = Some((values, is_error_final));
    }

    /// See [`Self::note_values`].
    pub(crate) fn take_values(&self) -> Option<(SessionValues, bool)> {
        self.state.lock().values.take()
    }

    /// The size that was lacking, once.
    pub(crate) fn take_lacking(&self) -> Option<usize> {
        self.state.lock().lacking.take()
    }
}

impl Cancellation for Cancel {
    fn has_size_limit(&self) -> bool {
        self.has_size_limit.load(Ordering::Relaxed)
    }

    fn is_cancelled(&self) -> bool {
        self.is_cancelled()
    }

    fn is_killed(&self) -> bool {
        self.is_killed()
    }
}

impl CancelOnDrop {
    /// Guards a wait for the statement's answer.
    pub(crate) fn new(cancel: Arc<Cancel>) -> Self {
        Self {
            cancel,
            armed: true,
        }
    }

    /// The answer has arrived. Gives the memory of its result.
    pub(crate) fn disarm(mut self) -> Reservation {
        self.armed = false;
        self.cancel.take_memory()
    }
}

impl Deref for CancelOnDrop {
    type Target = Cancel;

    fn deref(&self) -> &Cancel {
        &self.cancel
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        if self.armed {
            self.cancel.cancel(Reason::ClientGone);
        }
    }
}
