//! Batches that change more pages than a connection's cache holds, alone and in shared transactions.

use tidegate_engine::{Error, ReadView};

use crate::Bench;

/// Some 25 MB, two rows in a page.
const LARGE: &str = "INSERT INTO t SELECT value, randomblob(1900) FROM generate_series(1, 12000)";

fn with_budget(bytes_max: u64) -> Bench {
    let mut bench = Bench::with("CREATE TABLE t (id INTEGER PRIMARY KEY, v)");
    bench.pair.replica.applier = bench.pair.replica.applier.with_bytes_max(bytes_max);
    bench
}

#[test]
fn a_large_batch_logs_each_page_once_within_the_cache_budget() {
    let logged = |bytes_max| {
        let mut bench = with_budget(bytes_max);
        bench.run(LARGE);
        bench.equal();
        bench.pair.replica.store.log_bytes() / 1_000_000
    };
    assert!(logged(200 << 20) <= 26);
    assert!(logged(40 << 20) >= 35, "the estimate does not fit");
}

#[test]
fn a_batch_beyond_the_bound_still_asks_for_a_snapshot() {
    let mut bench = with_budget(8 << 20);
    bench.run(LARGE);
    assert!(matches!(bench.pair.ship(), Err(Error::SnapshotRequired(_))));
}

#[test]
fn a_batch_far_beyond_the_bound_is_given_up_before_its_end() {
    let mut bench = with_budget(2 << 20);
    bench.run("INSERT INTO t SELECT value, zeroblob(900) FROM generate_series(1, 50000)");
    let Err(Error::SnapshotRequired(why)) = bench.pair.ship() else {
        panic!("the batch was not refused");
    };
    let mebibytes = why.split(' ').find_map(|word| word.parse::<u32>().ok());
    assert!(mebibytes.unwrap() < 20, "{why}");
}

#[test]
fn batches_share_a_transaction_until_the_cache_budget_is_used_or_the_schema_changes() {
    let mut bench = with_budget(2 << 20);
    let row = "INSERT INTO t (v) VALUES (randomblob(400000))";
    let mut reached = vec![bench.pair.replica.applier.position()];
    for (sql, committed) in [
        ("INSERT INTO t VALUES (1, 1)", 0),
        ("UPDATE t SET v = 2", 0),
        ("ALTER TABLE t ADD COLUMN w", 3),
        (row, 3),
        (row, 4),
    ] {
        bench.run(sql);
        let replica = &mut bench.pair.replica;
        let mut batch = replica.fetch(&bench.pair.primary.store).unwrap().unwrap();
        reached.push(replica.applier.apply_shared(&mut batch.spool).unwrap().to);
        let mut reader = replica.store.reader().unwrap();
        let view = ReadView::begin(&mut reader, replica.store.gate()).unwrap();
        assert_eq!(view.head(), reached[committed], "{sql}");
    }
    bench.pair.replica.applier.commit().unwrap();
    bench.equal();
}
