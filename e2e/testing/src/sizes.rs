//! `TIDEGATE_SEED` gives the first seed of every generator, and `TIDEGATE_SIZE` gives the size of every test.
//!
//! An invalid value causes a panic, because the test would otherwise run something else than was asked for.

use std::ops::Range;

use crate::{append, variable};

const SEED_END: u64 = 1 << 31;

/// Returns the value for the size that `TIDEGATE_SIZE` names.
pub fn sized<T>(small: T, usual: T, large: T) -> T {
    match variable("TIDEGATE_SIZE").as_deref() {
        Some("small") => small,
        Some("usual") | None => usual,
        Some("large") => large,
        Some(other) => panic!("TIDEGATE_SIZE must be small, usual or large, not `{other}`"),
    }
}

/// Returns `TIDEGATE_SEED`, if it is set.
pub fn given_seed() -> Option<u64> {
    let text = variable("TIDEGATE_SEED")?;
    match text.parse() {
        Ok(seed) if seed < SEED_END => Some(seed),
        _ => panic!("TIDEGATE_SEED must be a number below {SEED_END}, not `{text}`"),
    }
}

/// Returns `TIDEGATE_SEED`, or `default` if it is not set. The output of a test that fails shows the result.
pub fn first_seed(default: u64) -> u64 {
    let seed = given_seed().unwrap_or(default);
    eprintln!("beginning with {}", repeat(seed));
    seed
}

/// Returns `count` consecutive seeds, which begin with `TIDEGATE_SEED`, or with `default` if it is not set.
pub fn seeds(default: u64, count: u64) -> Seeds {
    let first = given_seed().unwrap_or(default);
    Seeds {
        left: first..first + count,
        running: None,
    }
}

/// Tells whether a generator must have produced each of its rare cases. A few new seeds can miss one by chance.
pub fn expects_rare_cases() -> bool {
    given_seed().is_none() || sized(false, false, true)
}

/// Names a seed and says how to repeat it.
pub fn repeat(seed: u64) -> String {
    let size = sized("small", "usual", "large");
    format!("seed {seed} (repeat it with TIDEGATE_SEED={seed} TIDEGATE_SIZE={size})")
}

/// Adds to a count in the runner's record.
pub fn count(name: &str, number: u64) {
    append("counts", &format!("{number} {name}\n"));
}

/// This iterator names the running seed if a panic or an error ends the loop over it.
#[derive(Debug)]
pub struct Seeds {
    left: Range<u64>,
    running: Option<u64>,
}

impl Iterator for Seeds {
    type Item = u64;

    fn next(&mut self) -> Option<u64> {
        self.running = self.left.next();
        self.running
    }
}

impl Drop for Seeds {
    fn drop(&mut self) {
        if let Some(seed) = self.running {
            eprintln!("stopped at {}", repeat(seed));
        }
    }
}
