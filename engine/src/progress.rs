//! How far a database on its way is: a few numbers that the task that moves it counts up, and whatever
//! shows it reads at any time.

use std::fmt;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// What happens to a database on its way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Step {
    /// Another thread makes it ready.
    #[default]
    Preparing,
    /// Its pages are copied.
    Copying,
    /// What was copied is brought to the disk.
    Syncing,
    /// Its pages, rows and indexes are read.
    Checking,
}

/// See the module's head. The numbers are for people: they may be read half changed.
#[derive(Debug)]
pub struct Progress {
    begun: Instant,
    step: AtomicU8,
    since_ms: AtomicU64,
    bytes: AtomicU64,
    expected: AtomicU64,
}

/// How far it was at one moment.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Moment {
    /// Bytes done in this step.
    pub bytes: u64,
    /// Bytes expected; zero when that is not known.
    pub expected: u64,
    /// What is being done.
    pub step: Step,
    /// For so long.
    pub took: Duration,
}

impl Step {
    const ALL: [Self; 4] = [
        Self::Preparing,
        Self::Copying,
        Self::Syncing,
        Self::Checking,
    ];

    /// One word for people and programs.
    pub fn word(self) -> &'static str {
        match self {
            Self::Preparing => "preparing",
            Self::Copying => "copying",
            Self::Syncing => "syncing",
            Self::Checking => "checking",
        }
    }
}

impl Progress {
    /// The next step, of so many bytes.
    pub fn begin(&self, step: Step, expected: u64) {
        self.bytes.store(0, Ordering::Relaxed);
        self.expected.store(expected, Ordering::Relaxed);
        self.since_ms.store(self.age_ms(), Ordering::Relaxed);
        self.step.store(step as u8, Ordering::Relaxed);
    }

    /// So many bytes more are done.
    pub fn add(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Bytes done in this step.
    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }

    /// How far it is.
    pub fn now(&self) -> Moment {
        let number = |of: &AtomicU64| of.load(Ordering::Relaxed);
        let took_ms = self.age_ms().saturating_sub(number(&self.since_ms));
        Moment {
            bytes: number(&self.bytes),
            expected: number(&self.expected),
            step: Step::ALL[usize::from(self.step.load(Ordering::Relaxed))],
            took: Duration::from_millis(took_ms),
        }
    }

    fn age_ms(&self) -> u64 {
        u64::try_from(self.begun.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

impl Default for Progress {
    fn default() -> Self {
        Self {
            begun: Instant::now(),
            step: AtomicU8::default(),
            since_ms: AtomicU64::default(),
            bytes: AtomicU64::default(),
            expected: AtomicU64::default(),
        }
    }
}

impl Moment {
    /// Bytes in a second, and seconds until this step is done; `None` while that cannot be told.
    pub fn rate(&self) -> Option<(f64, f64)> {
        let rate = self.bytes as f64 / self.took.as_secs_f64();
        let left = self.expected.saturating_sub(self.bytes) as f64 / rate;
        (rate.is_finite() && left.is_finite()).then_some((rate, left))
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.step.word())?;
        if self.expected > 0 {
            let (done, all) = (self.bytes as f64 / 1e6, self.expected as f64 / 1e6);
            write!(f, " {done:.0} of {all:.0} MB")?;
        }
        match self.rate() {
            Some((rate, left)) => write!(f, ", {:.0} MB/s, {left:.0} s left", rate / 1e6),
            None => write!(f, ", for {:.0} s", self.took.as_secs_f64()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_are_told_the_step_its_bytes_its_rate_and_the_time_left() {
        let mut moment = Moment {
            bytes: 250_000_000,
            expected: 1_000_000_000,
            step: Step::Copying,
            took: Duration::from_secs(2),
        };
        let told = "copying 250 of 1000 MB, 125 MB/s, 6 s left";
        assert_eq!(moment.to_string(), told);
        moment.bytes = 0;
        assert_eq!(moment.to_string(), "copying 0 of 1000 MB, for 2 s");
        let unknown = Moment::default().to_string();
        assert_eq!(unknown, "preparing, for 0 s");
    }
}
