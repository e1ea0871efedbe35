//! Tests wait for conditions, and every wait has the same deadline.
//!
//! The runner takes the words `missed deadline` as a sign that the machine may have starved the test. A wait for rows
//! never uses those words, because rows that do not arrive may be lost.

use std::fmt::{self, Debug, Display};
use std::time::{Duration, Instant};

/// A wait or a request reaches this limit only when something is broken.
pub const DEADLINE: Duration = Duration::from_secs(120);
const PAUSE_MIN: Duration = Duration::from_millis(1);
const PAUSE_MAX: Duration = Duration::from_millis(20);

/// A loop that waits for a condition calls [`Wait::pause`] after each attempt.
#[derive(Debug)]
pub struct Wait {
    what: String,
    began: Instant,
    limit: Duration,
    verdict: &'static str,
}

/// This error says which wait has expired.
pub struct Expired(String);

impl Wait {
    /// Begins to wait for something, until the deadline.
    pub fn new(what: impl Display) -> Self {
        Self {
            what: what.to_string(),
            began: Instant::now(),
            limit: DEADLINE,
            verdict: "missed deadline",
        }
    }

    /// Begins to wait for rows that must arrive, or for a check that may concern rows.
    pub fn for_rows(what: impl Display) -> Self {
        Self {
            verdict: "wrong or missing result",
            ..Self::new(what)
        }
    }

    /// Sets another limit, for a guarantee that states a time or for work that grows with the test's size.
    pub fn within(self, limit: Duration) -> Self {
        Self { limit, ..self }
    }

    /// Fails if the limit has passed.
    pub fn check(&self) -> Result<(), Expired> {
        if self.began.elapsed() < self.limit {
            return Ok(());
        }
        Err(self.expired())
    }

    /// Waits until the condition holds.
    pub async fn until(self, mut holds: impl AsyncFnMut() -> bool) -> Result<(), Expired> {
        while !holds().await {
            self.pause().await?;
        }
        Ok(())
    }

    /// Pauses before the next attempt, or fails if the limit has passed.
    pub async fn pause(&self) -> Result<(), Expired> {
        tokio::time::sleep(self.next_pause()?).await;
        Ok(())
    }

    /// Does the same as [`Self::pause`] outside a runtime.
    pub fn pause_thread(&self) -> Result<(), Expired> {
        self.next_pause().map(std::thread::sleep)
    }

    fn next_pause(&self) -> Result<Duration, Expired> {
        self.check()?;
        Ok((self.began.elapsed() / 4).clamp(PAUSE_MIN, PAUSE_MAX))
    }

    fn expired(&self) -> Expired {
        Expired(format!(
            "{}: waited {:?} for {}",
            self.verdict, self.limit, self.what
        ))
    }
}

/// Waits until the future is complete.
pub async fn in_time<T>(what: &str, future: impl Future<Output = T>) -> Result<T, Expired> {
    let outcome = tokio::time::timeout(DEADLINE, future).await;
    outcome.map_err(|_| Wait::new(what).expired())
}

impl Display for Expired {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl Debug for Expired {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl std::error::Error for Expired {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_that_never_arrive_are_no_missed_deadline() {
        let words = |wait: Wait| wait.within(Duration::ZERO).pause_thread().unwrap_err().0;
        assert!(words(Wait::new("a node")).contains("missed deadline"));
        assert!(!words(Wait::for_rows("a row")).contains("missed deadline"));
    }
}
