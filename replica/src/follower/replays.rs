//! Records when a follower replays schema statements whose time grows with a table.
//!
//! All replicas replay such a statement at once, so its lag is no reason to prefer one of them to another. Only
//! readiness uses this record. The lag that is reported stays true.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::batch::{BatchReader, Record};
use tidegate_engine::change::LogItem;
use tidegate_engine::ddl::DdlEffect;
use tidegate_engine::{Spool, names};

/// A replay explains this much lag, and a second for each [`BYTES_PER_SECOND_MIN`] of the database. A slower one may hang.
const LAG_MIN: Duration = Duration::from_secs(60);
const BYTES_PER_SECOND_MIN: u64 = 4 << 20;

/// The replays of one follower. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct Replays(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    running_since: Option<Instant>,
    /// The writes that have piled up get as much time as the replay took.
    catches_up_until: Option<Instant>,
    lag_max: Duration,
}

impl Replays {
    /// Tells whether a replay accounts for this lag.
    pub fn explain(&self, lag: Duration, now: Instant) -> bool {
        let state = self.0.lock();
        lag <= state.lag_max
            && (state.running_since.is_some() || Some(now) < state.catches_up_until)
    }

    pub(super) fn begin(&self, database_bytes: u64, now: Instant) {
        let mut state = self.0.lock();
        state.running_since = Some(now);
        state.lag_max = LAG_MIN + Duration::from_secs(database_bytes / BYTES_PER_SECOND_MIN);
    }

    pub(super) fn end(&self, now: Instant) {
        let mut state = self.0.lock();
        let until = state.running_since.take().map(|since| now + (now - since));
        state.catches_up_until = state.catches_up_until.max(until);
    }
}

/// Reads only the log, which precedes the rows. A batch that cannot be read is left for the applier to reject.
pub(super) fn has_migration(batch: &Spool) -> bool {
    let Ok((mut reader, _)) = BatchReader::open(batch) else {
        return false;
    };
    while let Ok(Record::Item(item)) = reader.read() {
        if matches!(item, LogItem::Ddl(ddl) if is_migration(&ddl.sql)) {
            return true;
        }
    }
    false
}

/// Cleared and temporary tables are logged as statements too, but they are part of an application's ordinary load.
fn is_migration(sql: &str) -> bool {
    !sql.starts_with("DELETE")
        && !sql.contains(names::TEMPORARY)
        && !sql.contains(names::MYSQL_TEMPORARY)
        && matches!(
            DdlEffect::of(sql),
            Ok(DdlEffect::Other | DdlEffect::DropTable(_))
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replay_explains_lag_until_it_could_have_caught_up_or_seems_to_hang() {
        let (replays, start, seconds) = (Replays::default(), Instant::now(), Duration::from_secs);
        let explains = |lag, at| replays.explain(seconds(lag), start + seconds(at));
        assert!(!explains(9, 0));
        replays.begin(400 << 20, start);
        assert!(explains(160, 160) && !explains(161, 161));
        replays.end(start + seconds(20));
        replays.begin(400 << 20, start + seconds(21));
        replays.end(start + seconds(22));
        assert!(explains(9, 39) && !explains(9, 40));
    }

    #[test]
    fn ordinary_load_is_no_migration() {
        let long = [
            "create unique index i on t (v)",
            "ALTER TABLE t DROP v",
            "DROP TABLE t",
        ];
        assert!(long.into_iter().all(is_migration));
        let usual = [
            "DELETE FROM t",
            "CREATE TABLE t (v)",
            "DROP TABLE tidegate_temp_1",
        ];
        assert!(!usual.into_iter().any(is_migration));
    }
}
