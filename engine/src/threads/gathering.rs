//! Lets the COMMITs of concurrent transactions gather where syncs are slow.
//!
//! Each statement of such a transaction needs the writer, and would wait for the sync of every COMMIT in front of it. So a
//! COMMIT lets these statements pass for a while, and then shares its sync with the transactions that have caught up. Only
//! the order of unanswered jobs changes.

use std::time::{Duration, Instant};

use crate::locking::Isolation;
use crate::statement_gate::Kind;
use crate::threads::commit_group;
use crate::threads::jobs::WriterJob;
use crate::threads::shared::Shared;
use crate::threads::step::{RunStep, Step};
use crate::threads::transaction_link::Start;

/// A quicker sync costs no more than the changes of threads that would avoid it.
const SLOW_SYNC: Duration = Duration::from_millis(1);
/// A COMMIT waits for the time of so many syncs, and never longer than [`WAIT_MAX`].
const SYNCS_MAX: u32 = 2;
const WAIT_MAX: Duration = Duration::from_millis(500);

/// Returns the time of a sync, if it is worth avoiding.
pub(super) fn slow_sync(shared: &Shared) -> Option<Duration> {
    Some(shared.store.database().sync_time()).filter(|time| *time >= SLOW_SYNC)
}

/// Runs a job, and before it those that may pass it.
pub(super) fn serve(shared: &Shared, job: WriterJob, mut run: impl FnMut(WriterJob)) {
    let sync = match &job {
        WriterJob::Resume(start) => {
            slow_sync(shared).filter(|_| commit_group::may_join(shared, start))
        }
        _ => None,
    };
    let Some(sync) = sync else {
        return run(job);
    };
    // A transaction leaves the writer only while it sees another job in the queue.
    shared.writes.put_back(job);
    let end = Instant::now() + (sync * SYNCS_MAX).min(WAIT_MAX);
    while let Some(left) = end.checked_duration_since(Instant::now()) {
        // A transaction that has been silent for half a sync counts as idle.
        let waits = shared.locks.busy_writers(sync / 2) > shared.writes.count(is_commit)
            && !shared
                .writes
                .has(|job| job.is_awaited() && !is_commit(job) && !may_pass(shared, job));
        let wait = if waits {
            left.min(sync / 4)
        } else {
            Duration::ZERO
        };
        match shared.writes.take_first(wait, |job| may_pass(shared, job)) {
            Some(statement) => run(statement),
            None if waits => {}
            None => break,
        }
    }
    if let Some(commit) = shared.writes.take_first(Duration::ZERO, is_commit) {
        run(commit);
    }
}

/// True for a read or write that is cheap to resume, and is not known to keep the write lock.
fn may_pass(shared: &Shared, job: &WriterJob) -> bool {
    let Some((start, step)) = concurrent_step(job) else {
        return false;
    };
    start.journal.cost <= shared.options.group_time_max
        && (shared
            .facts
            .get()
            .remembered(&step.request.sql, &step.request.options.plan))
        .is_some_and(|known| {
            let access = known.access[usize::from(start.inbox.foreign_keys)].get();
            matches!(known.kind, Kind::Read | Kind::Write(_))
                && access.is_none_or(|it| it.pin.is_none())
        })
}

fn is_commit(job: &WriterJob) -> bool {
    concurrent_step(job).is_some_and(|(_, step)| step.may_join)
}

fn concurrent_step(job: &WriterJob) -> Option<(&Start, &RunStep)> {
    let WriterJob::Resume(start) = job else {
        return None;
    };
    match &start.next {
        Some(Step::Run(step)) if start.journal.isolation != Isolation::Serial => {
            Some((start, step))
        }
        _ => None,
    }
}
