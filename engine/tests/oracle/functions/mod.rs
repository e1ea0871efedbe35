//! Every function that a node lists, and the operators, called through a session and in C SQLite.
//!
//! `signatures` says which kinds of `arguments` a function takes, `places` puts a call into statements, and `pair` runs
//! and compares them. A function that SQLite lacks, or that has no fixed result, must only not panic. A run goes on
//! after a difference, and ends with a tally by function. `TIDEGATE_TEST_ORACLE_FUNCTIONS="round ->>"` calls only these.

mod aggregates;
mod arguments;
mod cases;
#[allow(dead_code, reason = "the tests of the JSON crate use the rest")]
#[path = "../../../json/tests/oracle/generator.rs"]
mod chains;
mod documents;
mod exceptions;
mod operands;
mod pair;
mod places;
mod signatures;
mod upgrades;

use chains::Chain;
use pair::Pair;
use signatures::Role;
use tidegate_testing::sizes::{seeds, sized};

/// Calls of a function for one seed, if its results are compared. Others get one.
const CALLS: usize = 4;
/// More calls are made of a function until one has run, up to this number.
const ATTEMPTS_MAX: usize = 200;

#[test]
fn every_listed_function_gives_sqlites_answer() {
    let (mut pair, sqlite) = (Pair::new(), pair::sqlite());
    let mut functions = signatures::all(&mut pair);
    functions.retain(|function| is_chosen(&function.name));
    for seed in seeds(0, sized(3, 3, 60)) {
        pair.seed = seed;
        let mut chain = Chain::new(&sqlite, seed);
        for function in &functions {
            if function.is_compared
                && function.role == Role::Scalar
                && !function.name.starts_with("json")
            {
                let (sql, trials) = places::batch(function, &mut chain);
                pair.run_batch(&sql, &trials);
            }
            let calls = if function.is_compared { CALLS } else { 1 };
            for attempt in 0..ATTEMPTS_MAX {
                if attempt >= calls && pair.has_run(&function.name) {
                    break;
                }
                pair.run(&match function.role {
                    Role::Scalar => places::of_scalar(function, &mut chain),
                    Role::Table => places::of_table(function, &mut chain),
                    Role::Aggregate | Role::Window => aggregates::trial(function, &mut chain),
                });
            }
        }
    }
    let names = functions.iter().map(|function| &function.name);
    let missed: Vec<_> = names.filter(|name| !pair.has_run(name)).collect();
    let differences = pair.report();
    assert!(missed.is_empty(), "never ran: {missed:?}");
    assert_eq!(differences, 0, "the statements are above");
    bound(&pair, 25, 3);
}

#[test]
fn chains_of_json_calls_give_sqlites_answers() {
    let (mut pair, sqlite) = (Pair::new(), pair::sqlite());
    for seed in seeds(0, sized(30, 30, 1_500)) {
        pair.seed = seed;
        let mut chain = Chain::new(&sqlite, seed);
        for _ in 0..25 {
            let trial = documents::trial(&mut chain);
            if is_chosen(&trial.name) {
                pair.run(&trial);
            }
        }
    }
    assert_eq!(pair.report(), 0, "the statements are above");
    bound(&pair, 0, 3);
}

/// The bounds hold for all functions together, and not for a few chosen ones.
fn bound(pair: &Pair, skipped_percent_max: u32, excused_percent_max: u32) {
    if std::env::var_os("TIDEGATE_TEST_ORACLE_FUNCTIONS").is_none() {
        pair.cases.require(skipped_percent_max, excused_percent_max);
    }
}

fn is_chosen(name: &str) -> bool {
    let chosen = std::env::var("TIDEGATE_TEST_ORACLE_FUNCTIONS").ok();
    chosen.is_none_or(|names| names.split(' ').any(|chosen| chosen == name))
}
