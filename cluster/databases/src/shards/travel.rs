//! What a database's row says of its moves.

use serde::{Deserialize, Serialize};
use tidegate_control::control::recovery::{GENERATION, generation};

use crate::ledger::Mark;
use crate::name::Name;

/// Empty for a database that has never moved.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Travel {
    /// Of a live one: the shard that an operator wants it on.
    pub to: Option<Name>,
    /// Of an incoming one: the shard that has its files.
    pub from: Option<Name>,
    /// Of an incoming or moved one: where its history on the source ends.
    pub end: Option<Mark>,
    /// When it ceased to be this shard's, in milliseconds since 1970.
    pub left_ms: Option<i64>,
    /// The number of its name until then, if it was live. Of several kept copies, the one with the highest is the latest.
    pub number: Option<u64>,
    /// How its epochs follow this shard's.
    pub anchor: Option<Anchor>,
}

/// A database's epochs must rise, and those of two shards are unrelated. So one that has moved counts on from its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Anchor {
    /// The shard's epoch at its arrival.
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

    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
