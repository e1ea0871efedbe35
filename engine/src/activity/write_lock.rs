//! The session that holds the write lock.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{Activity, registry, slow_log};
use crate::log::meta::ClusterId;

/// A shorter hold is never the reason why a write timed out.
const REMEMBERED_FROM: Duration = Duration::from_millis(100);

/// Long holds are remembered for so many databases.
const REMEMBERED_MAX: usize = 256;

/// Each database's last long hold. Writes that wait behind a statement are refused only when it has ended.
static LAST_LONG: Mutex<Vec<Past>> = Mutex::new(Vec::new());

struct Past {
    database: Option<ClusterId>,
    holder: String,
    held: Duration,
    ended: Instant,
}

/// Marks a session as the holder until it is dropped.
pub(crate) struct WriteLockHold(Activity);

impl WriteLockHold {
    pub(crate) fn new(activity: &Activity) -> Self {
        activity.lock().write_lock_since = Some(Instant::now());
        Self(activity.clone())
    }
}

impl Drop for WriteLockHold {
    fn drop(&mut self) {
        let since = self.0.lock().write_lock_since.take();
        let held = since.map(|since| since.elapsed()).unwrap_or_default();
        if held < REMEMBERED_FROM {
            return;
        }
        let (holder, ended) = (self.0.describe(), Instant::now());
        let database = self.0.lock().database_id();
        let mut all = LAST_LONG.lock();
        all.retain(|past| past.database != database);
        all.insert(
            0,
            Past {
                database,
                holder,
                held,
                ended,
            },
        );
        all.truncate(REMEMBERED_MAX);
        drop(all);
        slow_log::write_lock(&self.0, held);
    }
}

/// The session that holds the write lock of `default`, and for how long it has. The node's own work is no session.
pub fn write_lock_holder() -> Option<(Activity, Duration)> {
    write_lock_holder_in(None)
}

/// The same in any database.
pub fn write_lock_holder_in(database: Option<ClusterId>) -> Option<(Activity, Duration)> {
    let holds = |one: Activity| {
        let state = one.lock();
        let since = state
            .write_lock_since
            .filter(|_| state.database_id() == database)?;
        drop(state);
        Some((one, since.elapsed()))
    };
    let holders = registry::all().into_iter().filter_map(holds);
    holders.max_by_key(|(_, held)| *held)
}

/// For the error of a write that has waited for so long: who held the lock longest meanwhile.
pub(crate) fn describe_write_lock_holder(
    database: Option<ClusterId>,
    waited: Duration,
) -> Option<String> {
    let now =
        write_lock_holder_in(database).map(|(holder, held)| (held, holder.describe(), "has held"));
    let past = LAST_LONG.lock();
    let past = past
        .iter()
        .find(|past| past.database == database && past.ended.elapsed() < waited);
    let past = past.map(|past| (past.held, past.holder.clone(), "held"));
    let (held, holder, verb) = now
        .max(past)
        .filter(|(held, ..)| *held >= REMEMBERED_FROM)?;
    let seconds = held.as_secs_f64();
    Some(format!(
        "{holder} on the primary {verb} the write lock for {seconds:.1} s"
    ))
}
