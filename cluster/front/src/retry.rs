//! Whether a request that no primary has answered is sent again, and after what pause.
//!
//! The policy does no I/O and reads no clock. Its one rule protects data: a request that may change something is
//! repeated only after an attempt that has certainly not run.

use tidegate_engine::ErrorCode;

use std::time::{Duration, Instant};

/// A pause is half of the time since the first failure, up to this. A stale route thus costs no wait at all.
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// When a request may be repeated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeat {
    /// The request may change something, so it must not run twice.
    IfNotRun,
    /// The request changes nothing.
    Freely,
}

/// What is known of a failed attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setback {
    /// No primary has taken the request.
    NotRun,
    /// A change of primary explains the failure, but the request may have run, in part or as a whole.
    MayHaveRun,
    /// The failure is the request's answer.
    Final,
}

/// The attempts of one request.
#[derive(Debug, Clone)]
pub struct Retry {
    limit: Duration,
    repeat: Repeat,
    began: Option<Instant>,
    first_failure: Option<Instant>,
}

impl Setback {
    /// What an error's code says of the attempt.
    pub fn of(code: ErrorCode) -> Self {
        match code {
            ErrorCode::NotReady => Self::NotRun,
            // The last three refuse one statement, which need not be the first of its request.
            ErrorCode::Indeterminate
            | ErrorCode::Fenced
            | ErrorCode::ReadOnly
            | ErrorCode::NotEnoughReplicas => Self::MayHaveRun,
            _ => Self::Final,
        }
    }
}

impl Retry {
    /// A failure that comes later than `limit` after the first one is final.
    pub fn new(limit: Duration, repeat: Repeat) -> Self {
        Self {
            limit,
            repeat,
            began: None,
            first_failure: None,
        }
    }

    /// Counts the limit from `began` instead of the first failure.
    #[must_use]
    pub fn counted_from(self, began: Instant) -> Self {
        Self {
            began: Some(began),
            ..self
        }
    }

    /// The pause before the next attempt, or `None` if the caller must report the failure.
    pub fn after(&mut self, setback: Setback, now: Instant) -> Option<Duration> {
        let may_repeat = match setback {
            Setback::NotRun => true,
            Setback::MayHaveRun => self.repeat == Repeat::Freely,
            Setback::Final => false,
        };
        let first = *self.first_failure.get_or_insert(now);
        let has_time = now.duration_since(self.began.unwrap_or(first)) <= self.limit;
        (may_repeat && has_time).then(|| (now.duration_since(first) / 2).min(PAUSE_MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(5);

    #[test]
    fn a_write_is_repeated_only_if_it_has_not_run() {
        let repeated = |repeat| {
            let codes = ErrorCode::ALL.iter().copied();
            let pause = |code| Retry::new(LIMIT, repeat).after(Setback::of(code), Instant::now());
            Vec::from_iter(codes.filter(|code| pause(*code).is_some()))
        };
        assert_eq!(repeated(Repeat::IfNotRun), [ErrorCode::NotReady]);
        assert!(repeated(Repeat::Freely).contains(&ErrorCode::Indeterminate));
        assert!(!repeated(Repeat::Freely).contains(&ErrorCode::Refused));
    }

    #[test]
    fn pauses_grow_to_their_bound_and_end_at_the_deadline() {
        let (start, retry) = (Instant::now(), Retry::new(LIMIT, Repeat::IfNotRun));
        let pauses = |mut retry: Retry| {
            [1_000, 1_040, 5_000, 6_000, 6_001].map(|ms| {
                let pause = retry.after(Setback::NotRun, start + Duration::from_millis(ms));
                pause.map(|pause| pause.as_millis())
            })
        };
        assert_eq!(
            pauses(retry.clone()),
            [Some(0), Some(20), Some(100), Some(100), None]
        );
        assert_eq!(
            pauses(retry.counted_from(start)),
            [Some(0), Some(20), Some(100), None, None]
        );
    }
}
