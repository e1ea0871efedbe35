//! Writes with a key happen once, however often they are sent.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::{Params, Result, ResultSet, Seq, Session, Value};

use crate::support::{Node, code, integer, ok, run};

async fn keyed(session: &mut Session, key: &str, sql: &str, value: i64) -> Result<ResultSet> {
    session.set_key(Some(key.to_owned()));
    let params = Params::positional([Value::Integer(value)]);
    session.execute(sql, params, true).await
}

const INSERT: &str = "INSERT INTO t(v) VALUES (?) RETURNING id, v";

async fn node() -> (Node, Session) {
    let node = Node::start();
    let mut session = node.session();
    ok(
        &mut session,
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)",
    )
    .await;
    (node, session)
}

#[tokio::test]
async fn a_write_sent_again_is_answered_as_before_and_not_run() {
    let (node, mut session) = node().await;
    let first = keyed(&mut session, "a", INSERT, 7).await.unwrap();
    assert!(!first.replayed);
    ok(&mut session, "DELETE FROM t").await;
    let mut other = node.session();
    let again = keyed(&mut other, "a", INSERT, 7).await.unwrap();
    assert!(again.replayed);
    assert_eq!((&again.rows, again.changes), (&first.rows, first.changes));
    assert_eq!(again.columns, first.columns);
    assert_eq!(again.last_insert_rowid, Some(1));
    assert_eq!(integer(&mut other, "SELECT last_insert_rowid()").await, 1);
    assert!(again.position <= first.position && again.position > Some(Seq::ZERO));
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    // The key held for one statement.
    ok(&mut session, "INSERT INTO t(v) VALUES (7)").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_key_is_refused_for_another_request_and_inside_transactions() {
    let (_node, mut session) = node().await;
    keyed(&mut session, "a", INSERT, 7).await.unwrap();
    let other = keyed(&mut session, "a", INSERT, 8).await;
    assert_eq!(code(&other), ErrorCode::Refused);
    assert!(
        other
            .unwrap_err()
            .to_string()
            .contains("was used for another")
    );
    session.set_key(Some("b".into()));
    assert_eq!(code(&run(&mut session, "BEGIN").await), ErrorCode::Refused);
    ok(&mut session, "BEGIN").await;
    let inside = keyed(&mut session, "b", INSERT, 9).await;
    assert_eq!(code(&inside), ErrorCode::Refused);
    ok(&mut session, "COMMIT").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_write_that_failed_left_nothing_and_may_succeed_under_its_key() {
    let (node, mut session) = node().await;
    ok(&mut session, "INSERT INTO t(v) VALUES (2)").await;
    // OR FAIL would keep the first row.
    let both = "INSERT OR FAIL INTO t(v) VALUES (1), (?)";
    let failed = keyed(&mut session, "a", both, 2).await;
    assert_eq!(code(&failed), ErrorCode::Unique);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
    ok(&mut session, "DELETE FROM t").await;
    assert!(!keyed(&mut session, "a", both, 2).await.unwrap().replayed);
    let large = "INSERT INTO t(v) VALUES (?) RETURNING zeroblob(70000)";
    let refused = keyed(&mut session, "b", large, 5).await;
    assert_eq!(code(&refused), ErrorCode::TooLarge);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 2);
    assert_eq!(node.engine.stats().uncaptured_writes, 0);
}

#[tokio::test]
async fn a_write_in_doubt_is_answered_when_replicas_hold_it() {
    let node = Node::start_with(|options| {
        options.ack = 1;
        options.ack_wait_max = Duration::from_millis(50);
    });
    // Attached, and behind.
    node.engine.note_replicas(vec![Seq::ZERO]);
    let mut session = node.session();
    let created = run(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)").await;
    assert_eq!(code(&created), ErrorCode::Indeterminate);
    for _ in 0..2 {
        let doubt = keyed(&mut session, "a", INSERT, 1).await;
        assert_eq!(code(&doubt), ErrorCode::Indeterminate);
    }
    node.engine
        .note_replicas(vec![node.engine.head().borrow().seq]);
    assert!(keyed(&mut session, "a", INSERT, 1).await.unwrap().replayed);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn writes_under_one_key_at_the_same_time_are_one() {
    let (node, mut session) = node().await;
    let mut tasks = Vec::new();
    for n in 0..40 {
        let mut session = node.session();
        let sql = "INSERT INTO t(v) VALUES (?)";
        let write = async move { keyed(&mut session, &format!("k{}", n % 4), sql, n % 4).await };
        tasks.push(tokio::spawn(write));
    }
    let mut ran = 0;
    for task in tasks {
        ran += u32::from(!task.await.unwrap().unwrap().replayed);
    }
    assert_eq!(ran, 4);
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 4);
}
