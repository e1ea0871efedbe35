//! A rate limit for log lines.
//!
//! Unauthenticated clients can cause these lines, so they are bounded: the same line is logged once a minute, and
//! only a few different lines per second.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The same about the same one is said again after this time.
const SILENT_FOR: Duration = Duration::from_secs(60);
/// So many are told apart; then all are forgotten.
const KEPT_MAX: usize = 256;
/// So many are said in a second; others are not.
const PER_SECOND_MAX: u32 = 10;

/// When what was last said, and of whom.
#[derive(Debug)]
pub struct LogThrottle(Mutex<Told>);

#[derive(Debug)]
struct Told {
    last: BTreeMap<(Option<IpAddr>, String), Instant>,
    /// The second that runs, and what was said in it.
    second: (Option<Instant>, u32),
}

impl Default for LogThrottle {
    fn default() -> Self {
        Self::new()
    }
}

impl LogThrottle {
    /// Nothing was said yet.
    pub const fn new() -> Self {
        Self(Mutex::new(Told {
            last: BTreeMap::new(),
            second: (None, 0),
        }))
    }

    /// True when this has not been said lately.
    pub fn is(&self, who: Option<IpAddr>, what: &str) -> bool {
        self.is_at(Instant::now(), who, what)
    }

    fn is_at(&self, now: Instant, who: Option<IpAddr>, what: &str) -> bool {
        let mut told = self.0.lock();
        let key = (who, what.to_owned());
        let last = told.last.get(&key);
        if last.is_some_and(|at| now.duration_since(*at) < SILENT_FOR) {
            return false;
        }
        match &mut told.second {
            (Some(began), count) if now.duration_since(*began) < Duration::from_secs(1) => {
                if *count >= PER_SECOND_MAX {
                    return false;
                }
                *count += 1;
            }
            second => *second = (Some(now), 1),
        }
        if told.last.len() >= KEPT_MAX {
            told.last.clear();
        }
        told.last.insert(key, now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_is_said_once_a_minute_and_a_flood_of_news_is_cut() {
        let (throttle, now) = (LogThrottle::new(), Instant::now());
        assert!(throttle.is_at(now, None, "a") && !throttle.is_at(now, None, "a"));
        assert!(throttle.is_at(now, Some([10, 0, 0, 1].into()), "a"));
        let said = (0..1_000).filter(|n| throttle.is_at(now, None, &n.to_string()));
        assert_eq!(said.count(), 8);
        assert!(!throttle.is_at(now + Duration::from_secs(59), None, "a"));
        assert!(throttle.is_at(now + SILENT_FOR, None, "a"));
    }
}
