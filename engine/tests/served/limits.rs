//! Every bound is answered promptly, with its reason, and harms nobody else.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{Activity, Client};
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Cause, Error, Params, Result, ResultSet, Value};
use tokio::task::JoinSet;

use crate::support::{Node, code, eventually, integer, ok, promptly, run};

pub const ENDLESS: &str =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";

#[tokio::test]
async fn an_endless_read_is_stopped_at_its_time_limit() {
    let node = Node::start_with(|options| {
        options.statement_time_max = Duration::from_millis(100);
    });
    let mut session = node.session();
    session.set_activity(Activity::new(Client::default()));
    let stopped = promptly("the limit", run(&mut session, ENDLESS)).await;
    assert_eq!(code(&stopped), ErrorCode::Interrupt);
    assert_eq!(
        session.failure(stopped.clone().unwrap_err()).cause,
        Some(Cause::TimeLimit)
    );
    assert!(stopped.unwrap_err().to_string().contains("time limit"));
    assert_eq!(integer(&mut session, "SELECT 1").await, 1);
}

#[tokio::test]
async fn an_endless_write_is_stopped_and_its_neighbours_are_not() {
    let node = Node::start_with(|options| {
        options.write_time_max = Duration::from_millis(100);
    });
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    let endless = format!("INSERT INTO t {ENDLESS}");
    let good = "INSERT INTO t VALUES (1)";
    let outcomes = node.run_together(&[good, &endless, good]).await;
    assert!(outcomes[0].is_ok() && outcomes[2].is_ok(), "{outcomes:?}");
    assert_eq!(code(&outcomes[1]), ErrorCode::Interrupt);
    assert_eq!(integer(&mut session, "SELECT sum(a) FROM t").await, 2);
}

#[tokio::test]
async fn a_write_is_stopped_at_its_time_limit_inside_a_trigger() {
    let node = Node::start_with(|options| options.write_time_max = Duration::from_secs(1));
    let mut session = node.session();
    for sql in [
        "CREATE TABLE t(a)",
        "INSERT INTO t SELECT value FROM generate_series(1, 1000)",
        "CREATE TABLE u(a)",
        "CREATE TRIGGER g AFTER INSERT ON u BEGIN SELECT sum(w.a + z.a) FROM t w, t x, t y, t z; END",
    ] {
        ok(&mut session, sql).await;
    }
    let stopped = promptly("the limit", run(&mut session, "INSERT INTO u VALUES (1)")).await;
    assert!(stopped.unwrap_err().to_string().contains("time limit"));
    assert_eq!(integer(&mut session, "SELECT count(*) FROM u").await, 0);
}

#[tokio::test]
async fn a_result_that_is_too_large_is_an_error_and_its_write_is_undone() {
    let node = Node::start_with(|options| options.result_bytes_max = 10_000);
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    let series = "SELECT randomblob(1000) FROM generate_series(1, 100)";
    let refused = run(&mut session, series).await;
    assert_eq!(code(&refused), ErrorCode::TooLarge);
    let returning = format!("INSERT INTO t {series} RETURNING a");
    let refused = run(&mut session, &returning).await;
    assert_eq!(code(&refused), ErrorCode::TooLarge);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    ok(&mut session, "BEGIN").await;
    let refused = run(&mut session, &returning).await;
    assert_eq!(code(&refused), ErrorCode::TooLarge);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    ok(&mut session, "COMMIT").await;
    // Rows that nobody wants cost nothing.
    let wrote = session
        .execute(series, Params::default(), false)
        .await
        .unwrap();
    assert_eq!((wrote.rows_read, wrote.rows.len()), (100, 0));
}

#[tokio::test]
async fn a_full_write_queue_refuses_at_once_and_keeps_its_promises() {
    let node = Node::start_with(|options| options.write_queue_max = 3);
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    ok(&mut session, "BEGIN IMMEDIATE").await;
    let mut waiting = Vec::new();
    for n in 0..3_i64 {
        let mut client = node.session();
        waiting.push(tokio::spawn(async move {
            let params = Params::positional([Value::from(n)]);
            client
                .execute("INSERT INTO t VALUES (?)", params, false)
                .await
        }));
    }
    eventually("the queue is full", || {
        node.engine.stats().write_queue_depth == 3
    })
    .await;
    let refused = promptly("a refusal", run(&mut node.session(), "DELETE FROM t")).await;
    assert_eq!(code(&refused), ErrorCode::Overloaded);
    assert!(refused.unwrap_err().is_retryable());
    ok(&mut session, "COMMIT").await;
    for client in waiting {
        client.await.unwrap().unwrap();
    }
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 3);
    assert_eq!(node.engine.stats().admission_rejected["write_queue"], 1);
}

#[tokio::test]
async fn a_write_that_waits_too_long_is_told_so_and_not_executed() {
    let node = Node::start_with(|options| {
        options.permit_wait_max = Duration::from_millis(500);
    });
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    ok(&mut session, "BEGIN IMMEDIATE").await;
    let mut other = node.session();
    let late = promptly("an answer", run(&mut other, "INSERT INTO t VALUES (1)")).await;
    assert_eq!(code(&late), ErrorCode::Overloaded);
    let late = promptly("an answer", run(&mut other, "BEGIN IMMEDIATE")).await;
    assert_eq!(code(&late), ErrorCode::Overloaded);
    ok(&mut session, "COMMIT").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
}

#[tokio::test]
async fn a_full_read_queue_refuses_at_once() {
    let node = Node::start_with(|options| {
        options.readers = 1;
        options.read_queue_max = 1;
    });
    let mut clients = endless_reads(&node, 4);
    let refused = promptly("a refusal", clients.join_next()).await;
    let refused = refused.unwrap().unwrap();
    assert_eq!(code(&refused), ErrorCode::Overloaded);
    assert!(node.engine.stats().admission_rejected["read_queue"] > 0);
    clients.shutdown().await;
    eventually("the reads are stopped", || {
        let stats = node.engine.stats();
        stats.open_reads + stats.read_queue_depth == 0
    })
    .await;
    ok(&mut node.session(), "SELECT 1").await;
}

/// Clients that each run a read without end, and no two with the same text.
pub fn endless_reads(node: &Node, count: usize) -> JoinSet<Result<ResultSet>> {
    let mut clients = JoinSet::new();
    for n in 0..count {
        let (mut session, sql) = (node.session(), format!("{ENDLESS} WHERE i > {n}"));
        clients.spawn(async move { run(&mut session, &sql).await });
    }
    clients
}

#[tokio::test]
async fn a_read_is_refused_when_its_wait_is_over_and_not_when_a_reader_is_free() {
    let node = Node::start_with(|options| {
        options.readers = 1;
        options.read_wait_max = Duration::from_millis(500);
    });
    let mut clients = endless_reads(&node, 4);
    for _ in 0..3 {
        let refused = promptly("a refusal", clients.join_next()).await;
        assert_eq!(code(&refused.unwrap().unwrap()), ErrorCode::Overloaded);
    }
    assert_eq!(node.engine.stats().admission_rejected["read_wait"], 3);
}

#[tokio::test]
async fn a_read_whose_client_is_gone_is_stopped() {
    let node = Node::start();
    let mut session = node.session();
    let read = tokio::spawn(async move { run(&mut session, ENDLESS).await });
    eventually("it runs", || node.engine.stats().open_reads == 1).await;
    read.abort();
    eventually("it is stopped", || node.engine.stats().open_reads == 0).await;
}

/// The engine itself drops an interrupt until the statement runs.
#[tokio::test]
async fn a_read_whose_client_leaves_while_it_is_prepared_is_stopped() {
    let node = Node::start();
    let mut session = node.session();
    let slow_to_prepare = format!("{ENDLESS} WHERE 1 IN ({}1)", "random(), ".repeat(20_000));
    let read = tokio::spawn(async move { run(&mut session, &slow_to_prepare).await });
    eventually("it runs", || node.engine.stats().open_reads == 1).await;
    read.abort();
    eventually("it is stopped", || node.engine.stats().open_reads == 0).await;
}

#[tokio::test]
async fn a_transaction_whose_client_is_gone_in_mid_statement_is_rolled_back() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    let busy = tokio::spawn(async move {
        ok(&mut session, "BEGIN IMMEDIATE").await;
        run(&mut session, &format!("INSERT INTO t {ENDLESS}")).await
    });
    eventually("it is open", || node.engine.stats().open_transactions == 1).await;
    busy.abort();
    let mut other = node.session();
    promptly(
        "the write lock is back",
        ok(&mut other, "INSERT INTO t VALUES (1)"),
    )
    .await;
    assert_eq!(integer(&mut other, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_transaction_too_large_for_the_memory_is_undone_and_its_neighbours_are_not() {
    let node = Node::start_with(|options| options.transaction_bytes_max = 4 << 20);
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    let large = "INSERT INTO t SELECT zeroblob(1000000) FROM generate_series(1, 10)";
    let good = "INSERT INTO t VALUES (1)";
    let outcomes = node.run_together(&[good, large, good]).await;
    assert!(outcomes[0].is_ok() && outcomes[2].is_ok(), "{outcomes:?}");
    assert_eq!(code(&outcomes[1]), ErrorCode::TooLarge);
    ok(&mut session, "BEGIN").await;
    run(&mut session, large).await.ok();
    run(&mut session, good).await.ok();
    let refused = run(&mut session, "COMMIT").await;
    assert_eq!(code(&refused), ErrorCode::TooLarge);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 2);
}

#[tokio::test]
async fn a_schema_change_may_be_larger_than_a_transaction() {
    let node = Node::start_with(|options| options.transaction_bytes_max = 2 << 20);
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a, b, c)").await;
    for _ in 0..24 {
        let rows =
            "INSERT INTO t SELECT hex(randomblob(350)), value, 7 FROM generate_series(1, 1000)";
        ok(&mut session, rows).await;
    }
    let indexed = "SELECT count(*) FROM t INDEXED BY i WHERE a > ''";
    ok(&mut session, "CREATE INDEX i ON t(a)").await;
    assert_eq!(integer(&mut session, indexed).await, 24_000);

    // These errors leave the transaction open.
    ok(&mut session, "BEGIN").await;
    ok(&mut session, "CREATE TABLE small AS SELECT '{' AS v").await;
    ok(&mut session, "INSERT INTO t VALUES ('x', 0, 7)").await;
    for wrong in [
        "ALTER TABLE t DROP COLUMN a",
        "CREATE UNIQUE INDEX u ON t(b)",
        "CREATE INDEX small ON t(b)",
        "CREATE INDEX u ON small(json(v))",
        "CREATE INDEX u ON t(json(a))",
        "CREATE INDEX u ON absent(v)",
    ] {
        assert!(run(&mut session, wrong).await.is_err(), "{wrong}");
    }
    ok(&mut session, "ALTER TABLE t DROP COLUMN b").await;
    ok(&mut session, "COMMIT").await;
    assert_eq!(integer(&mut session, indexed).await, 24_001);

    ok(&mut session, "BEGIN").await;
    ok(&mut session, "ALTER TABLE t DROP COLUMN c").await;
    ok(&mut session, "ROLLBACK").await;
    let sum = integer(&mut session, "SELECT sum(c) FROM t").await;
    assert_eq!(sum, 7 * 24_001);
}

#[tokio::test]
async fn what_is_refused_is_counted_by_its_reason() {
    let node = Node::start();
    let mut session = node.session();
    let refused = run(&mut session, "ATTACH 'x' AS y").await;
    assert!(matches!(refused, Err(Error::Refused { .. })), "{refused:?}");
    assert_eq!(
        node.engine.stats().statements_refused.values().sum::<u64>(),
        1
    );
}

#[tokio::test]
async fn shutting_down_stops_everything_and_answers_everybody() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    ok(&mut session, "BEGIN IMMEDIATE").await;
    ok(&mut session, "INSERT INTO t VALUES (1)").await;
    let mut reader = node.session();
    let read = tokio::spawn(async move { run(&mut reader, ENDLESS).await });
    eventually("a read runs", || node.engine.stats().open_reads == 1).await;
    let engine = node.engine.clone();
    let down = tokio::task::spawn_blocking(move || engine.shutdown());
    promptly("the shutdown", down).await.unwrap();
    assert!(matches!(read.await.unwrap(), Err(Error::Closed)));
    assert!(run(&mut session, "COMMIT").await.is_err());
    assert!(matches!(
        run(&mut node.session(), "INSERT INTO t VALUES (2)").await,
        Err(Error::Closed)
    ));
    assert_eq!(node.engine.stats().wal_bytes, 0);
}

#[tokio::test]
async fn functions_whose_size_is_checked_answer_as_the_engines_own() {
    let node = Node::start();
    let mut session = node.session();
    for (call, expected) in [
        ("repeat('ab', '2')", "'abab'"),
        ("repeat(1.5, 2.9)", "'1.51.5'"),
        ("repeat('a', -1)", "''"),
        ("repeat('a', x'32')", "NULL"),
        ("lpad('é', 4, 'äb')", "'äbäé'"),
        ("lpad('abc', 2, NULL)", "'ab'"),
        ("lpad('a', 2, NULL)", "NULL"),
        ("rpad(7, 3)", "'7  '"),
        ("rpad('a', 3, '')", "'a'"),
        ("rpad(NULL, 1e15)", "NULL"),
        ("format('%*d|%.1f', 3, 7, 2)", "'  7|2.0'"),
        ("concat_ws('-', 1, NULL, 'b')", "'1-b'"),
        ("replace('aba', 'a', 'xyz')", "'xyzbxyz'"),
    ] {
        let answer = ok(&mut session, &format!("SELECT quote({call})")).await;
        assert_eq!(answer.single(), Some(&Value::from(expected)), "{call}");
    }
    let distinct = "SELECT count(DISTINCT randomblob(16)) FROM generate_series(1, 10)";
    assert_eq!(integer(&mut session, distinct).await, 10);
    for huge in ["repeat('x', 1e15)", "lpad('x', 1e15)"] {
        let refused = run(&mut session, &format!("SELECT {huge}")).await;
        assert_eq!(code(&refused), ErrorCode::TooLarge);
    }
}

#[test]
fn a_node_compacts_one_database_at_a_time() {
    use tidegate_engine::Engine;
    use tidegate_engine::compaction::{Limits, Step};
    use tidegate_engine::log::meta::ClusterId;
    use tidegate_engine::tenant::Tenant;

    let dir = tempfile::tempdir().expect("a directory");
    let default = Engine::open(patient_options(dir.path())).expect("default opens");
    let id = ClusterId::from_bytes([7; 16]);
    let options = patient_options(dir.path().join(format!("databases/{id}")));
    let named = Engine::open_for(options, Some(Tenant::new(id, dir.path().to_owned()).into()))
        .expect("it opens");
    for engine in [&default, &named] {
        engine.start_primary("n1", "test").expect("it leads");
    }
    for (one, other) in [(&default, &named), (&named, &default)] {
        let done = one.compact(Limits::default(), &|report| {
            if report.step != Step::Done {
                let refused = other
                    .compact(Limits::default(), &|_| ())
                    .expect_err("refused");
                assert!(refused.to_string().contains("another database"));
            }
        });
        done.expect("compacted");
    }
}
