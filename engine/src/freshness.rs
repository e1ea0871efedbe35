//! How old the state may be that a read sees.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The longest bound: a day.
const BOUND_MS_MAX: u32 = 24 * 60 * 60 * 1000;

/// A level of freshness. Stricter levels are smaller, so the `min` of two satisfies both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Freshness {
    /// Every write that was acknowledged before the read began, and none that a failover could take back.
    Linearizable,
    /// Every write that was acknowledged so many milliseconds before the read began.
    WithinMs(u32),
    /// What the node holds.
    Any,
    /// The client has named no level. A voter then gives every acknowledged write, and another node what it holds.
    #[default]
    Auto,
}

impl Freshness {
    /// Returns whether a primary meets this level with whatever it holds.
    pub fn is_any(&self) -> bool {
        *self >= Self::Any
    }

    /// Returns whether the client has named no level.
    pub fn is_auto(&self) -> bool {
        *self == Self::Auto
    }
}

impl FromStr for Freshness {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let word = text.trim().to_ascii_lowercase();
        let bound = |(unit, ms): (&str, u32)| {
            word.strip_suffix(unit)?
                .trim_end()
                .parse::<u32>()
                .ok()?
                .checked_mul(ms)
        };
        match (
            word.as_str(),
            [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000)]
                .into_iter()
                .find_map(bound),
        ) {
            ("auto", _) => Ok(Self::Auto),
            ("any", _) => Ok(Self::Any),
            ("linearizable", _) => Ok(Self::Linearizable),
            (_, Some(ms @ ..=BOUND_MS_MAX)) => Ok(Self::WithinMs(ms)),
            _ => Err(format!(
                "`{text:.40}` is not a level of freshness: use `auto`, `any`, `linearizable`, or an age such as `500ms` or `5s`, \
                 up to `24h`"
            )),
        }
    }
}

impl fmt::Display for Freshness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Linearizable => f.write_str("linearizable"),
            Self::WithinMs(ms) => write!(f, "{ms}ms"),
            Self::Any => f.write_str("any"),
            Self::Auto => f.write_str("auto"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_are_read_as_written_and_ordered_by_strictness() {
        let levels = ["Linearizable", "0ms", "500 ms", " 5s", "2m", "24h", "ANY"]
            .map(|text| text.parse::<Freshness>().unwrap());
        assert!(levels.is_sorted_by(|a, b| a < b));
        assert!(
            levels
                .iter()
                .all(|level| level.to_string().parse() == Ok(*level))
        );
        for wrong in ["", "5", "-1s", "1.5s", "25h", "4294968s", "strong"] {
            assert!(wrong.parse::<Freshness>().is_err(), "{wrong}");
        }
    }
}
