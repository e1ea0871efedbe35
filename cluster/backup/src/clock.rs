//! Commit times come from clocks, and clocks are sometimes wrong.
//!
//! Along an archive time does not fall: a primary whose clock is behind dates its commits like the last one before
//! them. The exception is a commit dated in the future, which would pass its date on to everything after it. There time
//! falls back, and a new base backup is taken, from which later times can be reached.

use tidegate_engine::clock::now_ms;
use time::UtcDateTime;

/// Clocks of two machines may differ by so much.
const SKEW_MS_MAX: i64 = 60_000;

/// True when this machine's clock says that the time has not come yet.
pub(super) fn is_future(ms: i64) -> bool {
    falls(ms, now_ms())
}

/// True when the second time is earlier than the first by more than clocks differ.
pub(super) fn falls(before_ms: i64, after_ms: i64) -> bool {
    before_ms.saturating_sub(after_ms) > SKEW_MS_MAX
}

/// The time that the archive records for a commit.
pub(super) fn recorded(before_ms: i64, committed_ms: i64) -> i64 {
    match falls(before_ms, committed_ms) && is_future(before_ms) {
        true => committed_ms,
        false => committed_ms.max(before_ms),
    }
}

/// Takes the times of base backups in the order of their positions, and tells those that were dated by a clock that
/// was behind: they look older than they are.
#[derive(Default)]
pub(super) struct TimeOrder {
    latest_ms: Option<i64>,
}

impl TimeOrder {
    /// False when an earlier base backup has a later time that can be believed.
    pub(super) fn admits(&mut self, ms: i64) -> bool {
        let is_behind = self.latest_ms.is_some_and(|latest| falls(latest, ms));
        if !is_future(ms) {
            self.latest_ms = self.latest_ms.max(Some(ms));
        }
        !is_behind
    }
}

/// `2026-01-31 23:59:59` of milliseconds since 1970. A time beyond the year 9999 stays a number.
pub fn utc(ms: i64) -> String {
    let Ok(at) = UtcDateTime::from_unix_timestamp(ms.div_euclid(1000)) else {
        return format!("{ms} ms since 1970");
    };
    let (hour, minute, second) = at.as_hms();
    format!("{} {hour:02}:{minute:02}:{second:02}", at.date())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_as_the_calendar_has_them() {
        assert_eq!(utc(0), "1970-01-01 00:00:00");
        assert_eq!(utc(951_782_400_000), "2000-02-29 00:00:00");
        assert_eq!(utc(1_798_761_599_999), "2026-12-31 23:59:59");
        assert_eq!(utc(-1), "1969-12-31 23:59:59");
        assert_eq!(utc(i64::MAX), "9223372036854775807 ms since 1970");
    }
}
