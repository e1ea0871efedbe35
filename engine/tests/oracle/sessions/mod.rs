//! Two sessions take turns beside two connections of SQLite, and all that a client sees is compared: rows, column names,
//! counts, last row ids, error codes, and the tables after each statement.

mod cases;
mod clauses;
mod schema;
mod statements;
mod twins;
mod unchecked;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use crate::generator::Rng;
use crate::{SHRINK_MAX, number, unused_seed};
use twins::{Difference, Twins};

const SEEDS: Range<u64> = 0..12;
const STATEMENTS: usize = 60;

#[test]
fn two_sessions_see_what_two_connections_of_sqlite_see() {
    if let Some(path) = std::env::var_os("TIDEGATE_ORACLE_SCRIPT") {
        let scripts = std::fs::read_to_string(path).expect("a file of SQL");
        return cases::same(&scripts);
    }
    let until = number("TIDEGATE_ORACLE_SECONDS").map(|s| Instant::now() + Duration::from_secs(s));
    let seeds = match (number("TIDEGATE_ORACLE_SEED"), until) {
        (Some(seed), None) => seed..seed + 1,
        (seed, Some(_)) => seed.unwrap_or_else(unused_seed)..u64::MAX,
        (None, None) => SEEDS.start..number("TIDEGATE_ORACLE_SEEDS").unwrap_or(SEEDS.end),
    };
    println!("seeds from {}", seeds.start);
    let (mut tally, mut differences) = (BTreeMap::new(), 0);
    for seed in seeds.take_while(|_| until.is_none_or(|until| Instant::now() < until)) {
        let mut rng = Rng::new(seed);
        let mut script = schema::script(&mut rng);
        script.extend((0..STATEMENTS).map(|_| statements::turn(&mut rng)));
        if let Err(found) = Twins::new().play(&script, &mut tally) {
            differences += 1;
            let (script, found) = shrink(script, found);
            println!("-- seed {seed}\n{}\n{found}\n", script.join("\n"));
        }
    }
    println!("{tally:#?}");
    assert_eq!(differences, 0, "the scripts are above");
}

/// Leaves out ever shorter runs of lines, while the same kind of difference remains.
fn shrink(mut script: Vec<String>, mut found: Difference) -> (Vec<String>, Difference) {
    let started = Instant::now();
    script.truncate(found.line + 1);
    let mut length = script.len();
    while length > 1 {
        length = length.div_ceil(3);
        let mut end = script.len() - 1;
        while end > 0 && started.elapsed() < SHRINK_MAX {
            let start = end.saturating_sub(length);
            let shorter = [&script[..start], &script[end..]].concat();
            if Twins::is_valid(&shorter)
                && let Err(again) = Twins::new().play(&shorter, &mut BTreeMap::new())
                && (again.kind(), again.line + 1) == (found.kind(), shorter.len())
            {
                (script, found) = (shorter, again);
            }
            end = start;
        }
    }
    (script, found)
}
