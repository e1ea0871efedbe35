//! This module has the seeds and sizes of `tidegate-testing`, and reads the switches for debugging.

pub use tidegate_testing::sizes::*;

/// Returns the number in a switch for debugging, or `default` if the variable is not set.
///
/// # Panics
/// If it is no number, because the test would run something else than was asked for.
pub fn number(variable: &str, default: u64) -> u64 {
    match std::env::var(variable) {
        Ok(text) => text
            .parse()
            .unwrap_or_else(|_| panic!("{variable} is not a number")),
        Err(_) => default,
    }
}
