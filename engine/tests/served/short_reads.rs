//! Short reads: they see what others see, hold nobody up, and pass long ones.

use std::time::Duration;

use tidegate_engine::{Error, Params, Session, Value};

use crate::limits::endless_reads;
use crate::support::{Node, eventually, integer, ok, promptly, run};

const BY_KEY: &str = "SELECT a FROM t WHERE id = 7";
const ALL: &str = "SELECT a FROM t WHERE a = -1";

async fn node_with_rows(rows: usize) -> Node {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)").await;
    // In parts, which a busy machine finishes within a statement's time limit.
    for before in (0..rows).step_by(30_000) {
        let last = rows.min(before + 30_000);
        let fill =
            format!("INSERT INTO t SELECT value, value FROM generate_series({before} + 1, {last})");
        ok(&mut session, &fill).await;
    }
    node
}

#[tokio::test]
async fn a_short_read_sees_each_commit_that_was_answered_before_it() {
    let node = node_with_rows(10).await;
    let (mut writer, mut reader) = (node.session(), node.session());
    // On a busy machine, a read that was interrupted leaves its next runs to the readers.
    let has_enough = || node.engine.stats().short_reads >= 200;
    for n in (0..20_000_i64).take_while(|_| !has_enough()) {
        let params = Params::positional([Value::from(n)]);
        let update = "UPDATE t SET a = ? WHERE id = 7";
        let written = writer.execute(update, params, false).await.unwrap();
        let read = ok(&mut reader, BY_KEY).await;
        assert_eq!(read.single().unwrap().as_integer(), Some(n));
        assert!(read.position >= written.position);
        if n == 100 {
            ok(&mut writer, "ALTER TABLE t ADD COLUMN b").await;
        }
    }
    assert!(has_enough());
}

#[tokio::test]
async fn a_read_that_turns_out_long_is_left_to_the_readers() {
    let node = node_with_rows(300_000).await;
    let mut session = node.session();
    for _ in 0..10 {
        assert_eq!(ok(&mut session, ALL).await.rows.len(), 0);
    }
    assert_eq!(node.engine.stats().short_reads, 0);
    ok(&mut session, BY_KEY).await;
    ok(&mut session, BY_KEY).await;
    assert_eq!(node.engine.stats().short_reads, 1);
}

#[tokio::test]
async fn a_short_read_waits_for_a_closed_gate_without_holding_up_its_thread() {
    let node = node_with_rows(10).await;
    let mut session = node.session();
    ok(&mut session, BY_KEY).await;
    let gate = node.engine.store().gate().clone();
    let drained = gate.drain(Duration::from_secs(60)).expect("nobody reads");
    // One thread serves both here: were it held up, this test would stand still.
    let read = tokio::spawn(async move { integer(&mut session, BY_KEY).await });
    tokio::task::yield_now().await;
    assert!(!read.is_finished());
    drop(drained);
    assert_eq!(promptly("the read", read).await.unwrap(), 7);
}

#[tokio::test]
async fn short_reads_pass_a_thousand_long_ones() {
    let node = Node::start_with(|options| {
        options.readers = 1;
    });
    let mut long = endless_reads(&node, 1_000);
    eventually("they wait", || node.engine.stats().read_queue_depth > 990).await;
    let mut session = node.session();
    for n in 0..20 {
        let sql = format!("SELECT abs(-{n})");
        assert_eq!(promptly(&sql, integer(&mut session, &sql)).await, n);
    }
    promptly("a description", session.describe("SELECT 1"))
        .await
        .unwrap();
    assert!(long.try_join_next().is_none(), "a long one has ended");
}

#[tokio::test]
async fn reads_that_are_stopped_to_wait_their_turn_all_get_their_answers() {
    let node = Node::start_with(|options| {
        options.readers = 1;
    });
    let mut clients = tokio::task::JoinSet::new();
    for n in 500_000..500_008_i64 {
        let mut session = node.session();
        let sql = format!("SELECT sum(value) FROM generate_series(1, {n})");
        clients.spawn(async move { (integer(&mut session, &sql).await, n * (n + 1) / 2) });
    }
    for (sum, expected) in promptly("all", clients.join_all()).await {
        assert_eq!(sum, expected);
    }
}

/// Repeats a read until it has run inline: a busy machine can make any single run too slow for that.
async fn read_inline(node: &Node, session: &mut Session, sql: &str, params: Params) -> Value {
    let before = node.engine.stats().short_reads;
    let repeated = async {
        loop {
            let read = session.execute(sql, params.clone(), true).await.unwrap();
            if node.engine.stats().short_reads > before {
                return read.rows[0][0].clone();
            }
        }
    };
    promptly("an inline read", repeated).await
}

async fn lent_snapshot(node: &Node) -> Session {
    let mut session = node.session();
    ok(&mut session, "BEGIN READONLY").await;
    read_inline(node, &mut session, "SELECT 1", Params::default()).await;
    session
}

#[tokio::test]
async fn a_snapshot_is_read_inline_and_outlasts_a_read_that_turns_out_long() {
    let node = node_with_rows(30_000).await;
    let (mut writer, mut reader) = (node.session(), lent_snapshot(&node).await);
    ok(&mut writer, "UPDATE t SET a = -1 WHERE id = 7").await;
    ok(&mut writer, "CREATE TABLE other(a)").await;
    for _ in 0..3 {
        let seven = Params::positional([Value::from(7_i64)]);
        let scan = reader
            .execute("SELECT id FROM t WHERE a = ?", seven, true)
            .await;
        assert_eq!(scan.unwrap().rows, [[Value::Integer(7)]]);
        let seen = read_inline(&node, &mut reader, BY_KEY, Params::default()).await;
        assert_eq!(seen, Value::Integer(7));
    }
    ok(&mut reader, "COMMIT").await;
    assert_eq!(integer(&mut reader, BY_KEY).await, -1);
}

#[tokio::test]
async fn an_inline_read_in_a_snapshot_fails_as_on_its_thread() {
    let node = Node::start_with(|options| options.result_bytes_max = 1_000);
    for (sql, bad) in [
        ("SELECT ? -> '$'", "{bad".to_owned()),
        ("SELECT ?", "x".repeat(2_000)),
    ] {
        let text = |text: &str| Params::positional([Value::from(text)]);
        let mut ends = Vec::new();
        for is_known in [false, true] {
            let mut reader = lent_snapshot(&node).await;
            if is_known {
                read_inline(&node, &mut reader, sql, text("1")).await;
            }
            let error = reader.execute(sql, text(&bad), true).await.unwrap_err();
            ends.push((error.to_string(), reader.is_autocommit()));
        }
        assert_eq!(ends[0], ends[1]);
    }
}

#[tokio::test]
async fn a_checkpoint_ends_a_snapshot_that_is_read_inline_without_a_pause() {
    let node = Node::start_with(|options| {
        options.wal_checkpoint_bytes = 1 << 20;
        options.wal_bytes_max = 2 << 20;
        options.checkpoint_drain_max = Duration::from_millis(20);
    });
    let mut writer = node.session();
    ok(&mut writer, "CREATE TABLE t(a)").await;
    let mut reader = lent_snapshot(&node).await;
    let reading = tokio::spawn(async move {
        loop {
            match run(&mut reader, "SELECT a FROM t").await {
                Ok(read) => assert!(read.rows.is_empty()),
                Err(error) => return error,
            }
        }
    });
    ok(&mut writer, "INSERT INTO t VALUES (zeroblob(3000000))").await;
    let error = promptly("its end", reading).await.unwrap();
    assert!(error.to_string().contains("checkpoint"), "{error}");
    eventually("the log is emptied", || node.engine.stats().wal_bytes == 0).await;
}

#[tokio::test]
async fn a_lent_snapshot_ends_when_it_is_idle_and_not_while_it_is_read() {
    const IDLE_MAX: Duration = Duration::from_secs(2);
    let node = Node::start_with(|options| options.transaction_idle_max = IDLE_MAX);
    let (mut busy, mut idle) = (lent_snapshot(&node).await, lent_snapshot(&node).await);
    promptly("the end of the idle one", async {
        while node.engine.stats().open_reads > 1 {
            ok(&mut busy, "SELECT 1").await;
            tokio::time::sleep(IDLE_MAX / 100).await;
        }
    })
    .await;
    ok(&mut busy, "COMMIT").await;
    let gone = run(&mut idle, "SELECT 1").await;
    assert!(
        matches!(gone, Err(Error::TransactionTimeout(_))),
        "{gone:?}"
    );
}
