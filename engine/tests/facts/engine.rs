//! The engine as a library: its version and its caches.

use std::time::Duration;

use tidegate_engine::adapter::Database;
use turso_core as tc;

use crate::bed::{Bed, run, run_all};

/// Fact 57: the adapter is written against this very version.
#[test]
fn the_engine_is_pinned() {
    let lock = concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.lock");
    let lock = std::fs::read_to_string(lock).expect("the workspace's lock file");
    for package in ["turso_core", "turso_ext", "turso_parser"] {
        let pinned = format!("name = \"{package}\"\nversion = \"0.9.0-pre.2\"");
        assert!(
            lock.contains(&pinned),
            "{package}: read docs/engine.md first"
        );
    }
}

/// Fact 50.
#[test]
fn a_connection_runs_one_writing_statement_at_a_time() {
    let bed = Bed::new();
    let mut c = bed.plain();
    run_all(
        &mut c,
        &["CREATE TABLE t(x)", "INSERT INTO t VALUES (1), (2), (3)"],
    );
    drop(c);
    let connection = raw(&bed);
    connection.execute("BEGIN IMMEDIATE").expect("begins");
    let mut first = connection
        .prepare("UPDATE t SET x = x + 1 RETURNING x")
        .expect("prepares");
    let mut second = connection
        .prepare("INSERT INTO t VALUES (9)")
        .expect("prepares");
    assert!(matches!(first.step(), Ok(tc::StepResult::Row)));
    let outcome = second.step();
    assert!(
        matches!(
            outcome,
            Err(tc::LimboError::Busy | tc::LimboError::StatementsInProgress(_))
        ) || matches!(outcome, Ok(tc::StepResult::Busy)),
        "a second writer got through"
    );
}

/// Fact 71.
#[test]
fn a_column_is_dropped_beside_a_prepared_statement_that_uses_an_index_of_the_table() {
    let bed = Bed::new();
    let connection = raw(&bed);
    for sql in [
        "CREATE TABLE t(a UNIQUE)",
        "BEGIN IMMEDIATE",
        "ALTER TABLE t ADD COLUMN b",
    ] {
        connection.execute(sql).expect("runs");
    }
    let held = connection.prepare("UPDATE t SET a = 1").expect("prepares");
    connection
        .execute("ALTER TABLE t DROP COLUMN b")
        .expect("drops it");
    drop(held);
}

/// Fact 71, what the adapter does about it.
#[test]
fn the_adapter_forgets_prepared_statements_before_a_table_is_altered() {
    let bed = Bed::new();
    let mut c = bed.capturing();
    run_all(
        &mut c,
        &[
            "CREATE TABLE t(a UNIQUE)",
            "BEGIN IMMEDIATE",
            "ALTER TABLE t ADD COLUMN b",
            "UPDATE t SET a = 1",
            "/* first */ ALTER TABLE t DROP COLUMN b",
            "COMMIT",
        ],
    );
}

/// Fact 45.
#[test]
fn an_explicit_cache_size_bounds_what_a_connection_keeps() {
    let bed = Bed::new();
    let path = bed.dir().join("big.db");
    // Written by C SQLite, whose small cache leaves this process without free memory that
    // would hide what the engine takes.
    let filler = rusqlite::Connection::open(&path).expect("opens");
    filler
        .execute_batch(
            "PRAGMA journal_mode = wal; PRAGMA cache_size = 10; \
             CREATE TABLE t(id INTEGER PRIMARY KEY, v); \
             INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n \
             WHERE i < 6000) SELECT i, zeroblob(3000) FROM n;",
        )
        .expect("filled");
    filler.close().expect("closed");
    let database = Database::open(&path).expect("opens");
    let kept = |pragma: Option<&str>| {
        let before = resident_kib();
        let connections: Vec<_> = (0..4)
            .map(|_| {
                let mut c = database.connect().expect("connects");
                if let Some(pragma) = pragma {
                    run(&mut c, pragma);
                }
                run(&mut c, "SELECT sum(length(v)) FROM t");
                c
            })
            .collect();
        (resident_kib().saturating_sub(before), connections)
    };
    // Those that stay open leave no free memory to the next ones.
    let (default, _open) = kept(None);
    let (bounded, _) = kept(Some("PRAGMA cache_size = -2000"));
    assert!(
        default > 2 * bounded,
        "default {default} KiB, bounded {bounded} KiB"
    );
}

/// Not an engine fact but the adapter's promise: a query can be interrupted and limited.
#[test]
fn a_query_can_be_interrupted_and_limited_in_time() {
    let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) \
                   SELECT count(*) FROM n";
    let bed = Bed::new();
    let mut c = bed.plain();
    c.set_query_timeout(Duration::from_millis(30));
    let limited = c.execute(endless, &[]);
    assert!(
        matches!(limited, Err(tidegate_engine::Error::Interrupted)),
        "{limited:?}"
    );
    c.set_query_timeout(Duration::ZERO);
    let handle = c.interrupt_handle();
    let done = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !done.load(std::sync::atomic::Ordering::Relaxed) {
                handle.interrupt();
                std::thread::yield_now();
            }
        });
        let stopped = c.execute(endless, &[]);
        done.store(true, std::sync::atomic::Ordering::Relaxed);
        assert!(
            matches!(stopped, Err(tidegate_engine::Error::Interrupted)),
            "{stopped:?}"
        );
    });
}

/// Fact 100.
#[test]
fn an_interrupted_write_of_one_row_keeps_its_transaction_from_committing() {
    let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) \
                   SELECT count(*) FROM n";
    let bed = Bed::new();
    let mut c = bed.capturing();
    run(&mut c, "CREATE TABLE t (id INTEGER PRIMARY KEY, v)");
    run(&mut c, "INSERT INTO t VALUES (1, 0)");
    for (rows, commits) in [("id = 1", false), ("id > 0", true)] {
        run_all(&mut c, &["BEGIN IMMEDIATE", "SAVEPOINT s"]);
        c.set_query_timeout(Duration::from_millis(30));
        let update = format!("UPDATE t SET v = ({endless}) WHERE {rows}");
        c.execute(&update, &[]).expect_err("interrupted");
        c.set_query_timeout(Duration::ZERO);
        run(&mut c, "ROLLBACK TO s");
        assert_eq!(c.execute("COMMIT", &[]).is_ok(), commits, "{rows}");
    }
}

/// The core's own connection, for what the adapter does not let through.
fn raw(bed: &Bed) -> std::sync::Arc<tc::Connection> {
    let io = std::sync::Arc::new(tc::UnixIO::new().expect("an I/O layer"));
    tc::Database::open_file_with_flags(
        io,
        bed.path().to_str().expect("UTF-8"),
        tc::OpenFlags::default(),
        tc::DatabaseOpts::new(),
        None,
        std::sync::Arc::new(tc::SqliteDialect),
    )
    .expect("opens")
    .connect(tc::ConnectOpts::new())
    .expect("connects")
}

/// Without the pages of the program, which come and go.
pub fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux");
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("RssAnon:"))
        .expect("an RssAnon line");
    line.trim()
        .trim_end_matches(" kB")
        .parse()
        .expect("a number of KiB")
}
