//! What a database's row says of its moves.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_control::control::recovery::{GENERATION, generation};
use tidegate_node::bodies::Object;

use super::ledger::Mark;
use super::name::Name;

/// The moves of a database between shards. One that has never moved has none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Travel {
    /// Of a live one: the shard that an operator wants it on.
    pub to: Option<Name>,
    /// Of an incoming one: the shard that has its files.
    pub from: Option<Name>,
    /// Of an incoming or moved one: where its history on the source ends.
    #[schemars(with = "Option<Object>")]
    pub end: Option<Mark>,
    /// When it ceased to be this shard's, in milliseconds since 1970.
    pub left_ms: Option<i64>,
    /// The number of its name until then, if it was live. Of several kept copies, the one with the highest is the latest.
    pub number: Option<u64>,
    /// How its epochs follow this shard's.
    #[schemars(with = "Option<Object>")]
    pub anchor: Option<Anchor>,
}

/// A database's epochs must rise, and those of two shards are unrelated. So one that has moved counts on from its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    /// The shard's epoch at its arrival, or at [`Travel::renewed`].
    pub shard: u64,
    /// Its own in that one.
    pub database: u64,
}

impl Travel {
    /// The database's epoch in one of its shard.
    pub fn epoch(&self, of_shard: u64) -> u64 {
        match self.anchor {
            None => of_shard,
            Some(anchor) if generation(of_shard) <= anchor.shard => {
                anchor.database + of_shard.saturating_sub(anchor.shard)
            }
            // Generations follow the clock. Adding them up would soon pass what JSON's numbers hold.
            Some(anchor) => {
                generation(of_shard).max(anchor.database + GENERATION) + of_shard % GENERATION
            }
        }
    }

    /// What must replace this after a recovery whose clock was behind the database's epochs. All such generations map to
    /// the same epochs, so the next one has to count on from this one.
    pub(crate) fn renewed(&self, of_shard: u64) -> Option<Self> {
        let database = self.epoch(of_shard);
        (generation(of_shard) > self.anchor?.shard && database != of_shard).then(|| Self {
            anchor: Some(Anchor {
                shard: of_shard,
                database,
            }),
            ..self.clone()
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epochs_rise_through_recoveries_with_a_clock_far_behind() {
        let now = 1_800_000_000;
        let mut last = now * GENERATION + 7;
        let mut travel = Travel {
            anchor: Some(Anchor {
                shard: 5,
                database: last,
            }),
            ..Travel::default()
        };
        for second in [1, 2, 900, now, now + 1, now + 99] {
            for of_shard in [0, 1, 5000].map(|it| second * GENERATION + it) {
                let epoch = travel.epoch(of_shard);
                assert!(epoch > last, "{epoch} after {last}");
                travel = travel.renewed(of_shard).unwrap_or(travel);
                assert_eq!(
                    (travel.epoch(of_shard), travel.renewed(of_shard)),
                    (epoch, None)
                );
                last = epoch;
            }
        }
        assert_eq!(generation(last), (now + 99) * GENERATION);
    }

    #[test]
    fn epochs_rise_through_recoveries_and_stay_exact_in_json() {
        let now = 1_800_000_000 * GENERATION;
        for database in [3, 900, now - GENERATION, now + 7] {
            let travel = Travel {
                anchor: Some(Anchor { shard: 5, database }),
                ..Travel::default()
            };
            let epochs = [5, 6, 999, now, now + 1, now + 9 * GENERATION].map(|it| travel.epoch(it));
            assert_eq!(epochs[0], database);
            assert!(epochs.is_sorted_by(|a, b| a < b), "{epochs:?}");
            assert_eq!(epochs[5], now + 9 * GENERATION);
        }
    }
}
