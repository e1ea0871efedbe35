//! When to warn that a certificate or a token expires.

use time::UtcDateTime;

/// Warnings begin this many days ahead, as does the alert that `deploy/monitoring` ships.
pub const WARNING_DAYS: i64 = 14;

/// True when the Unix time `ends` is past, or near enough for a warning.
pub fn is_near(ends: i64, now: i64) -> bool {
    ends.saturating_sub(now) < WARNING_DAYS * 86_400
}

/// A Unix time as `2027-03-19 18:00 UTC`.
pub fn utc(seconds: i64) -> String {
    match UtcDateTime::from_unix_timestamp(seconds) {
        Ok(at) => format!("{} {:02}:{:02} UTC", at.date(), at.hour(), at.minute()),
        Err(_) => format!("{seconds} s since 1970"),
    }
}
