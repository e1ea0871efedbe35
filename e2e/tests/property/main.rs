//! The property: whatever clients do, every copy that followed the log ends equal.
//!
//! One round is one seed: random schemas, statements, transactions, rollbacks, mistakes and
//! schema changes on a primary that serves; one replica fed from it, at random moments; one
//! fed from that replica, from whose log it gets packed key lists; one that joins at the end
//! from position 0, and one that does so from the replica. Then the replica is promoted,
//! takes writes itself, and the others follow it; the former primary, which went on for a while
//! by itself, gives that up and follows too. All must be equal, and C SQLite runs
//! the same statements as an oracle.
//!
//! The same statements are archived, too: whatever second comes back is what was live in it.
//!
//! With `TIDEGATE_TEST_TRACE=1`, a round compares with the oracle after each statement, and shows what differs.

mod archived;
mod generator;
mod oracle;
mod round;

use oracle::Tally;
use tidegate_e2e::sizes::{count, expects_rare_cases, first_seed, repeat, seeds, sized};

/// Rounds of an ordinary run.
const ROUNDS_DEFAULT: u64 = 40;
/// Statements of which the oracle has to have run at least this share.
const ORACLE_SHARE_MIN: f64 = 0.8;
/// Comparisons with the oracle that may find other rows; see `oracle` for why any may.
const ORACLE_DIFFERING_MAX: f64 = 0.02;

/// Archives of an ordinary run.
const ARCHIVES_DEFAULT: u64 = 4;

#[test]
fn every_second_of_an_archive_is_what_was_live_in_it() {
    let rounds = sized(2, ARCHIVES_DEFAULT, 40);
    let mut all = archived::Tally::default();
    for seed in seeds(1, rounds) {
        let tally = archived::run(seed).unwrap();
        all.restored += tally.restored;
        all.proven += tally.proven;
        all.failovers += tally.failovers;
        all.killed += tally.killed;
    }
    println!(
        "{rounds} archives, {} failovers, {} times the archiving node was killed: {} seconds restored, {} proven",
        all.failovers, all.killed, all.restored, all.proven
    );
    assert!(all.restored > 0 && all.proven > 0);
    assert!(
        rounds < ARCHIVES_DEFAULT || !expects_rare_cases() || all.failovers > 0 && all.killed > 0
    );
}

#[test]
fn two_first_base_backups_hide_no_state_of_each_other() {
    archived::racing::run(first_seed(1)).unwrap();
}

#[test]
fn whatever_is_damaged_in_an_archive_is_named_and_nothing_comes_back_that_was_not_live() {
    let tried = archived::damaged::run(2).expect("each damage is named");
    println!("{tried} damages");
    assert!(tried > 50);
}

#[test]
fn heads_that_were_changed_or_forged_are_refused_in_a_sentence() {
    // Without a fixed threshold, glibc keeps a freed head in the arena of each thread that has read it. The peak of
    // memory then depends on the scheduler.
    const THRESHOLD: &str = "MALLOC_MMAP_THRESHOLD_";
    if std::env::var_os(THRESHOLD).is_none() {
        let mut again = std::process::Command::new(std::env::current_exe().unwrap());
        again.args([
            "--exact",
            "heads_that_were_changed_or_forged_are_refused_in_a_sentence",
            "--nocapture",
        ]);
        let output = again.env(THRESHOLD, "131072").output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout);
        println!("{printed}{}", String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success() && printed.contains("heads refused"));
        return;
    }
    let (refused, good) = archived::forged::run(first_seed(1)).unwrap();
    println!("{refused} heads refused, {good} as good as before");
    assert!(refused > good);
}

#[test]
fn every_copy_ends_equal_whatever_was_run() {
    let rounds = sized(2, ROUNDS_DEFAULT, 150);
    let mut tally = Tally::default();
    let mut failed = Vec::new();
    for seed in seeds(1, rounds) {
        match round::run(seed) {
            Ok(of_round) => tally.add(of_round),
            Err(error) => {
                println!("{error:#}");
                failed.push(repeat(seed));
            }
        }
    }
    println!(
        "{rounds} rounds, {} statements, the oracle ran {:.1} %, {} of {} comparisons with it differ, \
         {} former primaries rejoined, {} tables were cleared",
        tally.asked,
        tally.share() * 100.0,
        tally.differing,
        tally.comparisons,
        tally.rejoined,
        tally.cleared
    );
    for (reason, count) in &tally.left_out {
        println!("  {count:6}  {reason}");
    }
    assert!(failed.is_empty(), "{failed:#?}");
    count("compared", tally.ran);
    count("skipped", tally.asked - tally.ran);
    count("excused", tally.differing);
    assert!(
        rounds < ROUNDS_DEFAULT || tally.rejoined > 0,
        "none rejoined"
    );
    assert!(rounds < ROUNDS_DEFAULT || tally.cleared > 0, "none cleared");
    assert!(
        tally.share() >= ORACLE_SHARE_MIN,
        "too little reached the oracle"
    );
    let differing = tally.differing as f64 / tally.comparisons.max(1) as f64;
    assert!(differing <= ORACLE_DIFFERING_MAX, "{differing}");
}
