//! The way from a session to its transaction, wherever that is.
//!
//! A transaction is on a thread, on its way to one, or suspended. In the first two cases a step goes into its
//! channel. A suspended one lies in the [`Link`], and its next step takes it along to the writer.

use std::sync::{Arc, mpsc};

use parking_lot::{Mutex, MutexGuard};

use tidegate_sql::ErrorCode;

use crate::activity::LocalTransaction;
use crate::error::{Error, Result};
use crate::locking::manager::Holder;
use crate::threads::journal::Journal;
use crate::threads::loan::Loan;
use crate::threads::step::Step;

/// A session's end of its transaction. Dropping it rolls back.
pub(crate) struct OpenTransaction {
    link: Arc<Link>,
}

/// For others than its session to end a transaction.
pub(crate) struct TransactionHandle {
    link: Arc<Link>,
}

/// What the session, the register and the thread of a transaction share.
pub(crate) struct Link {
    steps: mpsc::Sender<Step>,
    /// Locked while a step is sent, so that none is left in the channel of a transaction without a thread.
    suspended: Mutex<Option<Box<Start>>>,
    /// Why it ended without having been asked to, if it did.
    ended: Mutex<Option<Error>>,
    pub(crate) loan: Loan,
}

/// A transaction that is not on a thread. Dropping it ends the transaction.
pub(crate) struct Start {
    pub(crate) inbox: Inbox,
    pub(crate) journal: Journal,
    /// To be served before the steps in the channel.
    pub(crate) next: Option<Step>,
    /// The steps that it has served or passed over, on all of its threads.
    pub(crate) steps_served: u64,
}

/// The transaction's end of the link.
pub(crate) struct Inbox {
    pub(crate) holder: Holder,
    /// Whether its session enforces foreign keys.
    pub(crate) foreign_keys: bool,
    pub(crate) link: Arc<Link>,
    pub(crate) steps: mpsc::Receiver<Step>,
    /// Releases its locks and strikes it off the register.
    finish: Box<dyn Fn() + Send>,
}

/// Both ends of a new transaction.
pub(crate) fn pair(
    holder: Holder,
    foreign_keys: bool,
    journal: Journal,
    finish: impl Fn() + Send + 'static,
) -> (OpenTransaction, Box<Start>) {
    let (sender, steps) = mpsc::channel();
    let link = Arc::new(Link {
        steps: sender,
        suspended: Mutex::new(None),
        ended: Mutex::new(None),
        loan: Loan::default(),
    });
    let inbox = Inbox {
        holder,
        foreign_keys,
        link: link.clone(),
        steps,
        finish: Box::new(finish),
    };
    let start = Start {
        inbox,
        journal,
        next: None,
        steps_served: 0,
    };
    (OpenTransaction { link }, Box::new(start))
}

impl OpenTransaction {
    /// Dropping the handle does nothing.
    pub(crate) fn handle(&self) -> TransactionHandle {
        TransactionHandle {
            link: self.link.clone(),
        }
    }

    /// Sends a step, or gives the suspended transaction with it, for the writer. When it has ended, tells why.
    pub(crate) fn send(&self, step: Step) -> Result<Option<Box<Start>>> {
        let mut suspended = self.link.lock_suspended();
        self.link.loan.note_step();
        let Some(mut start) = suspended.take() else {
            let sent = self.link.steps.send(step);
            return sent.map(|()| None).map_err(|_| self.why_ended());
        };
        start.next = Some(step);
        Ok(Some(start))
    }

    /// Its snapshot, while its thread lends that.
    pub(crate) fn loan(&self) -> &Loan {
        &self.link.loan
    }

    /// Has its thread look at that loan.
    pub(crate) fn wake(&self) {
        self.link.tell(Step::Wanted);
    }

    /// Looks at its journal, if it is suspended.
    pub(crate) fn when_suspended<T>(&self, look: impl FnOnce(&mut Journal) -> T) -> Option<T> {
        self.link
            .lock_suspended()
            .as_mut()
            .map(|start| look(&mut start.journal))
    }

    /// Why the transaction is no longer there.
    pub(crate) fn why_ended(&self) -> Error {
        let ended = self.link.lock_ended().clone();
        ended.unwrap_or_else(|| Error::TransactionGone {
            code: ErrorCode::Abort,
            message: "the transaction has ended".into(),
        })
    }
}

impl Drop for OpenTransaction {
    fn drop(&mut self) {
        self.link.end(Step::Close, Error::Closed);
    }
}

impl LocalTransaction for TransactionHandle {
    fn kill(&self, why: String) {
        self.link.kill(why);
    }

    fn was_rolled_back(&self) -> bool {
        self.link.lock_ended().is_some()
    }
}

impl Link {
    /// Ends a suspended transaction for this reason, and sends the step to any other.
    pub(crate) fn end(&self, step: Step, why: Error) {
        let mut suspended = self.lock_suspended();
        let Some(start) = suspended.take() else {
            self.tell(step);
            return;
        };
        self.note_end(why);
        // Under the lock: no step may be accepted for it in between.
        drop(start);
    }

    /// Has it rolled back for this reason.
    pub(crate) fn kill(&self, why: String) {
        self.end(Step::Kill(why.clone()), Error::TransactionTimeout(why));
    }

    /// Sends a step that means nothing to a suspended transaction.
    pub(crate) fn tell(&self, step: Step) {
        self.loan.note_step();
        self.steps.send(step).ok();
    }

    /// Leaves word why the transaction ended without having been asked to.
    pub(crate) fn note_end(&self, error: Error) {
        self.lock_ended().get_or_insert(error);
    }

    fn lock_suspended(&self) -> MutexGuard<'_, Option<Box<Start>>> {
        self.suspended.lock()
    }

    fn lock_ended(&self) -> MutexGuard<'_, Option<Error>> {
        self.ended.lock()
    }
}

impl Start {
    /// The transaction is suspended: it lies in its link, or is given back for the writer if its next step has come.
    pub(crate) fn leave_thread(mut self: Box<Self>) -> Option<Box<Self>> {
        let link = self.inbox.link.clone();
        let mut suspended = link.lock_suspended();
        let matters = |step: &Step| !matches!(step, Step::Wanted | Step::Evict);
        let steps = self.inbox.steps.try_iter();
        let mut steps = steps.inspect(|step| self.steps_served += u64::from(!matters(step)));
        self.next = steps.find(matters);
        if self.next.is_some() {
            return Some(self);
        }
        *suspended = Some(self);
        None
    }

    /// Ends the transaction for this reason.
    pub(crate) fn refuse(&self, error: Error) {
        self.inbox.link.note_end(match error {
            Error::Fenced(_) | Error::Closed | Error::Fatal(_) => error,
            other => Error::TransactionTimeout(format!("it could not be resumed: {other}")),
        });
    }
}

impl Inbox {
    /// Releases the transaction's locks and strikes it off the register.
    pub(crate) fn finish(&self) {
        (self.finish)();
    }
}

impl Drop for Inbox {
    fn drop(&mut self) {
        self.finish();
    }
}
