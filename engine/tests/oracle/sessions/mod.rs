//! Two sessions take turns beside two connections of SQLite, and all that a client sees is compared: rows, column names,
//! counts, last row ids, error codes, and the tables after each statement.

mod cases;
mod clauses;
mod schema;
mod statements;
mod twins;
mod unchecked;

use std::collections::BTreeMap;
use std::time::Instant;

use crate::SHRINK_MAX;
use crate::generator::Rng;
use tidegate_testing::cases::Cases;
use tidegate_testing::sizes::{repeat, seeds, sized};
use twins::{Difference, EQUAL, NOT_ITS_TURN, SAME_ERROR, Twins};

const STATEMENTS: usize = 60;

#[test]
fn two_sessions_see_what_two_connections_of_sqlite_see() {
    if let Some(path) = std::env::var_os("TIDEGATE_TEST_ORACLE_SCRIPT") {
        let scripts = std::fs::read_to_string(path).expect("a file of SQL");
        return cases::same(&scripts);
    }
    let (mut tally, mut statements, mut differences) = (BTreeMap::new(), 0, 0);
    for seed in seeds(0, sized(2, 12, 200)) {
        let mut rng = Rng::new(seed);
        let mut script = schema::script(&mut rng);
        script.extend((0..STATEMENTS).map(|_| statements::turn(&mut rng)));
        statements += script.len() as u64;
        if let Err(found) = Twins::for_generator().play(&script, &mut tally) {
            differences += 1;
            let (script, found) = shrink(script, found);
            println!("-- {}\n{}\n{found}\n", repeat(seed), script.join("\n"));
        }
    }
    println!("{tally:#?}");
    assert_eq!(differences, 0, "the scripts are above");
    count_cases(&tally, statements).require(sized(80, 45, 30), sized(35, 15, 10));
}

/// An excused statement can end its script. The remaining statements then count as skipped, so their share varies much.
fn count_cases(tally: &BTreeMap<&'static str, u64>, statements: u64) -> Cases {
    let count = |ending: &str| tally.get(ending).copied().unwrap_or(0);
    let compared = count(EQUAL) + count(SAME_ERROR);
    let excused = tally.values().sum::<u64>() - compared - count(NOT_ITS_TURN);
    Cases {
        compared,
        skipped: statements - compared - excused,
        excused,
    }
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
                && let Err(again) = Twins::for_generator().play(&shorter, &mut BTreeMap::new())
                && (again.kind(), again.line + 1) == (found.kind(), shorter.len())
            {
                (script, found) = (shorter, again);
            }
            end = start;
        }
    }
    (script, found)
}
