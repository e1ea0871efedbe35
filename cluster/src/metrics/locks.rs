//! Metrics of suspended transactions and of locks.

use tidegate_engine::locking::TransactionStats;

use super::out::Out;

pub(super) fn write(out: &mut Out<'_>, stats: &TransactionStats) -> Result<(), std::fmt::Error> {
    for (name, help, value) in [
        (
            "suspended_transactions",
            "Open transactions that have given up the write lock",
            stats.suspended,
        ),
        (
            "lock_waiters",
            "Sessions that wait for a lock",
            stats.waiting,
        ),
        (
            "locks_held",
            "Row, table and named locks that are held",
            stats.locks,
        ),
        (
            "lock_memory_bytes",
            "Memory of locks and of transaction journals",
            stats.memory_bytes,
        ),
    ] {
        out.gauge(name, help, value as f64)?;
    }
    let events = stats.events.iter();
    out.counters(
        "transaction_events",
        "Suspensions, resumptions, shared commits, conflicts, deadlocks, lock waits, lock timeouts, statements on loan and uses of private copies",
        events.map(|(event, count)| (vec![("event", *event)], *count)),
    )?;
    let pinned = stats.pinned.iter();
    out.counters(
        "transactions_pinned",
        "Transactions that could not be suspended and kept the write lock",
        pinned.map(|(reason, count)| (vec![("reason", *reason)], *count)),
    )
}
