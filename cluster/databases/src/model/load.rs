//! The recent load of each database, sampled from what its engine counts anyway. No I/O.

use std::collections::HashMap;
use std::time::Instant;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::name::Id;

/// Work loses a factor e of its weight in so many seconds, so the last minute makes up 95 % of a rate.
const FADING_SECONDS: f64 = 20.0;
/// A closed database with lower rates is forgotten.
const RATE_MIN: f64 = 0.005;

/// Recent rates, per second. They cover about the last minute on one node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Load {
    /// Reads and writes.
    pub statements: f64,
    /// Entries of the change log.
    pub changes: f64,
}

/// The statements and the position of an engine.
pub(crate) type Counts = [u64; 2];

/// Of the databases that are open, or were used lately.
#[derive(Default)]
pub(crate) struct Meters(HashMap<Id, Meter>);

struct Meter {
    at: Instant,
    rates: [f64; 2],
    /// `None` while it is closed.
    counts: Option<Counts>,
}

impl Meter {
    fn weight(&self, now: Instant) -> f64 {
        (-(now - self.at).as_secs_f64() / FADING_SECONDS).exp()
    }
}

impl Meters {
    /// The first sample of an opening adds nothing.
    pub fn sample(&mut self, id: Id, counts: Counts, stays_open: bool, now: Instant) {
        let meter = self.0.entry(id).or_insert(Meter {
            at: now,
            rates: [0.0; 2],
            counts: None,
        });
        let (weight, before) = (meter.weight(now), meter.counts.unwrap_or(counts));
        for ((rate, count), before) in meter.rates.iter_mut().zip(counts).zip(before) {
            // On average, the work was done halfway between the samples.
            *rate = *rate * weight
                + count.saturating_sub(before) as f64 * weight.sqrt() / FADING_SECONDS;
        }
        (meter.at, meter.counts) = (now, stays_open.then_some(counts));
    }

    pub fn forget_idle(&mut self, now: Instant) {
        self.0.retain(|_, it| {
            it.counts.is_some()
                || it
                    .rates
                    .iter()
                    .any(|rate| rate * it.weight(now) >= RATE_MIN)
        });
    }

    /// Of one database, or of all together.
    pub fn load(&self, only: Option<Id>, now: Instant) -> Load {
        let [statements, changes] = [0, 1].map(|kind| {
            let rate = |it: &Meter| it.rates[kind] * it.weight(now);
            let sum = match only {
                Some(id) => self.0.get(&id).map_or(0.0, rate),
                None => self.0.values().fold(0.0, |sum, it| sum + rate(it)),
            };
            (sum * 100.0).round() / 100.0
        });
        Load {
            statements,
            changes,
        }
    }
}
