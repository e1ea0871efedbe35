//! What a runtime worker tells the control thread about the databases.

use std::time::{Duration, Instant};

use tidegate_engine::watchdog::{CALL_MAX, RUNNABLE_FACTOR};

use super::floor::Floor;
use super::preference::Candidacy;

/// The state of the databases at one moment.
#[derive(Default)]
pub(super) struct Report {
    pub candidacy: Candidacy,
    /// When the next report was first requested.
    pub next_wanted: Option<Instant>,
    /// The epoch in which this member led. The fields below hold only for that one.
    pub epoch: Option<u64>,
    pub floor: Option<Floor>,
    pub cannot_write: Option<String>,
}

impl Report {
    /// A member whose next report is overdue is not ready.
    pub fn candidacy_at(&self, now: Instant) -> Candidacy {
        Candidacy {
            is_ready: self.candidacy.is_ready && self.delay(now) <= CALL_MAX,
            ..self.candidacy
        }
    }

    /// Returns whether the next report is later than any load excuses.
    pub fn has_expired(&self, now: Instant) -> bool {
        self.delay(now) > CALL_MAX * RUNNABLE_FACTOR
    }

    fn delay(&self, now: Instant) -> Duration {
        now.saturating_duration_since(self.next_wanted.unwrap_or(now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_ages_from_the_request_for_the_next() {
        let (mut report, start) = (Report::default(), Instant::now());
        report.candidacy.is_ready = true;
        let after = |report: &Report, seconds| {
            let now = start + Duration::from_secs(seconds);
            (report.candidacy_at(now).is_ready, report.has_expired(now))
        };
        assert_eq!(after(&report, 99), (true, false));
        report.next_wanted = Some(start);
        assert_eq!(after(&report, 10), (true, false));
        assert_eq!(after(&report, 11), (false, false));
        assert_eq!(after(&report, 61), (false, true));
    }
}
