//! Judges whether an archive keeps up with its database, for `default` and named databases alike. It does no I/O.
//!
//! An archive is **level** while it has every commit. One that lacks commits and does not advance is **stalled** after
//! the patience of whoever raises the alarm, and is **given up** after `cluster.log_keep_age`. The change log is then
//! no longer retained for it, so it may have to restart from a new base backup. It counts again as soon as it advances.

use std::time::{Duration, Instant};

use tidegate_engine::Seq;

/// Where an archive ends, and since when. The default stands for an archive of which nothing is known yet.
#[derive(Debug, Clone, Copy, Default)]
pub struct ArchiveEnd {
    /// The newest archived position.
    pub position: u64,
    /// Since then the archive has lacked commits without advancing. It is `None` for a level archive.
    pub still_since: Option<Instant>,
}

impl ArchiveEnd {
    /// Returns the progress after a look at the archive, which has found its `end` unless it failed.
    #[must_use]
    pub fn after(self, end: Option<u64>, is_level: bool, now: Instant) -> Self {
        let position = end.unwrap_or(self.position);
        let since = self.still_since.filter(|_| position <= self.position);
        Self {
            position,
            still_since: (!is_level).then(|| since.unwrap_or(now)),
        }
    }

    /// Returns for how long the archive has stood still, if that is longer than `patience`.
    pub fn stalled(self, patience: Duration, now: Instant) -> Option<Duration> {
        let still = now.saturating_duration_since(self.still_since?);
        (still > patience).then_some(still)
    }

    /// Returns the position after which the change log is retained. Nothing is retained for an archive that is given up.
    pub fn retains_after(self, keep_age: Duration, now: Instant) -> Seq {
        Seq::new(
            self.stalled(keep_age, now)
                .map_or(self.position, |_| u64::MAX),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_archive_that_lacks_commits_and_stands_still_is_given_up() {
        let (start, keep_age) = (Instant::now(), Duration::from_secs(10));
        let mut progress = ArchiveEnd::default();
        for (second, end, is_level, retained) in [
            (0, None, false, 0),
            (1, Some(5), true, 5),
            (100, Some(5), false, 5),
            (109, Some(6), false, 6),
            (119, None, false, 6),
            (120, None, false, u64::MAX),
            (121, Some(6), false, u64::MAX),
            (122, Some(90), false, 90),
            (200, Some(90), true, 90),
        ] {
            let now = start + Duration::from_secs(second);
            progress = progress.after(end, is_level, now);
            assert_eq!(
                progress.retains_after(keep_age, now).get(),
                retained,
                "at {second} s"
            );
        }
    }
}
