//! Log lines for slow and stopped statements, under the target `slow_query`.
//!
//! A line has the statement's shape, never its text or its error message: both may hold values.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::shape::{self, Dialect, Words};
use super::statistics::Entry;
use super::{Activity, Outcome, Scope, millis};

/// Behind a held lock every write is slow. Further lines are counted in the next one's `suppressed`.
const LINES_PER_SECOND_MAX: u32 = 50;

static SLOW: AtomicU64 = AtomicU64::new(0);
static KILLED: AtomicU64 = AtomicU64::new(0);
static TIMED_OUT: AtomicU64 = AtomicU64::new(0);
static THROTTLE: Mutex<Throttle> = Mutex::new(Throttle::new());

/// Statements since the process started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Counts {
    /// That took as long as the threshold, or longer.
    pub slow: u64,
    /// That were killed.
    pub killed: u64,
    /// That were stopped at a time limit.
    pub timed_out: u64,
}

struct Throttle {
    second_began: Option<Instant>,
    lines: u32,
    suppressed: u64,
}

impl Throttle {
    const fn new() -> Self {
        Self {
            second_began: None,
            lines: 0,
            suppressed: 0,
        }
    }

    /// `None` when no line may be written now; otherwise the lines that were left out before it.
    fn admit(&mut self, now: Instant) -> Option<u64> {
        let is_over = |began: Instant| now.saturating_duration_since(began).as_secs() >= 1;
        if self.second_began.is_none_or(is_over) {
            (self.second_began, self.lines) = (Some(now), 0);
        }
        if self.lines >= LINES_PER_SECOND_MAX {
            self.suppressed += 1;
            return None;
        }
        self.lines += 1;
        Some(std::mem::take(&mut self.suppressed))
    }
}

/// For metrics.
pub fn counts() -> Counts {
    Counts {
        slow: SLOW.load(Ordering::Relaxed),
        killed: KILLED.load(Ordering::Relaxed),
        timed_out: TIMED_OUT.load(Ordering::Relaxed),
    }
}

pub(super) fn statement(
    activity: &Activity,
    entry: &Entry,
    took: Duration,
    outcome: Outcome,
    is_slow: bool,
) {
    let is_timed_out = outcome == Outcome::TimeLimit;
    for (counter, counts) in [
        (&SLOW, is_slow),
        (&KILLED, outcome == Outcome::Killed),
        (&TIMED_OUT, is_timed_out),
    ] {
        if counts {
            counter.fetch_add(1, Ordering::Relaxed);
        }
    }
    if is_timed_out {
        let message = "statement stopped at its time limit";
        write(activity, Some(entry), took, Some(outcome), message);
    } else if is_slow {
        write(activity, Some(entry), took, Some(outcome), "slow statement");
    }
}

/// A single write is logged as a statement; a transaction may hold the lock between quick ones.
pub(super) fn write_lock(activity: &Activity, held: Duration) {
    let state = activity.lock();
    let (is_transaction, last) = (state.transaction_since.is_some(), state.shape.clone());
    let is_slow = state.slow_from.is_some_and(|threshold| held >= threshold);
    drop(state);
    if is_transaction && is_slow {
        let message = "transaction held the write lock";
        write(activity, last.as_deref(), held, None, message);
    }
}

/// Reports a statement that has used a string in double quotes. The string may be a value, so only the shape is shown.
pub(crate) fn quoted_string(activity: &Activity, sql: &str) {
    static LINES: Mutex<Throttle> = Mutex::new(Throttle::new());
    let Some(suppressed) = LINES.lock().admit(Instant::now()) else {
        return;
    };
    let (client, mut text) = (activity.client(), String::new());
    shape::write(&mut text, (sql, Dialect::Sqlite), Words::All, &|_| false);
    let text = shape::shortened(text);
    tracing::warn!(
        target: "quoted_string",
        database = activity.database_name(),
        client = client.address.map(display),
        token = client.token.as_deref(),
        shape = text.as_str(),
        suppressed = (suppressed > 0).then_some(suppressed),
        "a word in double quotes names no column, and was taken as a string; write strings in single quotes, so that sql.strict_quotes can be on"
    );
}

pub(super) fn kill(activity: &Activity, scope: Scope, by: &str) {
    let client = activity.client();
    let scope = match scope {
        Scope::Statement => "statement",
        Scope::Session => "session",
    };
    tracing::info!(
        target: "audit",
        who = by,
        scope,
        session = activity.id(),
        database = activity.database_name(),
        token = client.token.as_deref(),
        client = client.address.map(display),
        "kill"
    );
}

fn write(
    activity: &Activity,
    entry: Option<&Entry>,
    took: Duration,
    outcome: Option<Outcome>,
    message: &str,
) {
    let Some(suppressed) = THROTTLE.lock().admit(Instant::now()) else {
        return;
    };
    let client = activity.client();
    tracing::warn!(
        target: "slow_query",
        duration_ms = millis(took),
        outcome = outcome.map(Outcome::as_str),
        rows = outcome.and_then(Outcome::rows),
        session = activity.id(),
        database = activity.database_name(),
        protocol = client.protocol.as_str(),
        client = client.address.map(display),
        token = client.token.as_deref(),
        via = client.origin.as_ref().map(|origin| &*origin.node),
        shape = entry.map(Entry::shape),
        shape_id = entry.map(|entry| display(format!("{:016x}", entry.id()))),
        suppressed = (suppressed > 0).then_some(suppressed),
        "{message}"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_beyond_the_limit_are_counted_in_the_next_one() {
        let (mut throttle, now) = (Throttle::new(), Instant::now());
        for _ in 0..LINES_PER_SECOND_MAX {
            assert_eq!(throttle.admit(now), Some(0));
        }
        assert_eq!((throttle.admit(now), throttle.admit(now)), (None, None));
        let later = now + Duration::from_secs(1);
        assert_eq!(throttle.admit(later), Some(2));
        assert_eq!(throttle.admit(later), Some(0));
    }
}
