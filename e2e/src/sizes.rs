//! Sizes and seeds that the tiers of `e2e/test` set (`e2e/tiers`).

pub use tidegate_testing::sizes::*;

/// The number in an environment variable, or `default` without one.
///
/// # Panics
/// If it is no number, because the test would run at another size than was asked for.
pub fn number(variable: &str, default: u64) -> u64 {
    match std::env::var(variable) {
        Ok(text) => text
            .parse()
            .unwrap_or_else(|_| panic!("{variable} is not a number")),
        Err(_) => default,
    }
}
