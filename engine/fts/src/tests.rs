//! Comparisons with C SQLite, on the shadow tables of real FTS5 tables.
//!
//! `TIDEGATE_FTS_SEEDS` sets how many generated tables the seeded tests use.

mod damage;
mod generate;
mod searches;
mod speed;
mod syntax;
mod table;
mod tokens;
mod writes;

fn seeds(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("TIDEGATE_FTS_SEEDS").map_or(default, |count| count.parse().unwrap())
}
