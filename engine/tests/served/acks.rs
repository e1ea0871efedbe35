//! Writes that wait for replicas: refused before, answered after, or in doubt.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::{Engine, Error, Params, Result, ResultSet, Seq};

use crate::support::{Node, code, eventually, integer, ok, promptly, run};

/// A node whose writes wait for one replica, and a table.
async fn node(wait_max: Duration) -> Node {
    let node = Node::start_with(|options| {
        options.ack = 1;
        options.ack_wait_max = wait_max;
    });
    attach(&node.engine, Seq::new(u64::MAX - 1));
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)").await;
    node
}

/// A node that waits for a replica that holds nothing new.
async fn waiting_node(wait_max: Duration) -> Node {
    let node = Node::start_with(|options| {
        options.ack = 1;
        options.ack_wait_max = wait_max;
    });
    attach(&node.engine, Seq::ZERO);
    let created = begin(&node, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)");
    until_waiting(&node.engine, 1).await;
    attach(&node.engine, node.engine.head().borrow().seq);
    created.await.unwrap().unwrap();
    node
}

fn attach(engine: &Engine, applied: Seq) {
    engine.note_replicas(vec![applied]);
}

fn begin(node: &Node, sql: &'static str) -> tokio::task::JoinHandle<Result<ResultSet>> {
    let mut session = node.session();
    tokio::spawn(async move { session.execute(sql, Params::default(), true).await })
}

async fn until_waiting(engine: &Arc<Engine>, count: u64) {
    eventually("answers wait", || engine.stats().ack_waiting == count).await;
}

#[tokio::test]
async fn a_write_is_refused_before_it_runs_while_too_few_replicas_are_attached() {
    let node = node(Duration::from_secs(60)).await;
    let mut session = node.session();
    node.engine.note_replicas(Vec::new());
    let head = node.engine.head().borrow().seq;
    for sql in [
        "INSERT INTO t VALUES (1, 1)",
        "CREATE TABLE u(a)",
        "PRAGMA user_version = 4",
        "BEGIN IMMEDIATE",
    ] {
        let outcome = run(&mut session, sql).await;
        assert_eq!(code(&outcome), ErrorCode::NotEnoughReplicas, "{sql}");
        assert!(outcome.unwrap_err().is_retryable());
        assert!(session.is_autocommit());
    }
    ok(&mut session, "BEGIN").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    let outcome = run(&mut session, "INSERT INTO t VALUES (2, 2)").await;
    assert_eq!(code(&outcome), ErrorCode::NotEnoughReplicas);
    ok(&mut session, "ROLLBACK").await;
    assert_eq!(node.engine.head().borrow().seq, head, "nothing ran");
    attach(&node.engine, Seq::new(u64::MAX - 1));
    ok(&mut session, "INSERT INTO t VALUES (3, 3)").await;
}

#[tokio::test]
async fn a_transaction_whose_replicas_left_is_rolled_back_at_its_commit() {
    let node = node(Duration::from_secs(60)).await;
    let mut session = node.session();
    ok(&mut session, "BEGIN").await;
    ok(&mut session, "INSERT INTO t VALUES (1, 1)").await;
    node.engine.note_replicas(Vec::new());
    let outcome = run(&mut session, "COMMIT").await;
    assert_eq!(code(&outcome), ErrorCode::NotEnoughReplicas);
    assert!(session.is_autocommit());
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
}

#[tokio::test]
async fn an_answer_leaves_when_the_replica_holds_its_commit_and_not_before() {
    let node = waiting_node(Duration::from_secs(60)).await;
    let before = node.engine.head().borrow().seq;
    let write = begin(&node, "INSERT INTO t VALUES (1, 1)");
    until_waiting(&node.engine, 1).await;
    let mut other = node.session();
    let mut committed = node.engine.head();
    committed.wait_for(|head| head.seq > before).await.unwrap();
    // The commit is there for readers, and neither they nor the writer thread wait.
    assert_eq!(integer(&mut other, "SELECT count(*) FROM t").await, 1);
    let transaction = {
        let mut session = node.session();
        tokio::spawn(async move {
            ok(&mut session, "BEGIN IMMEDIATE").await;
            ok(&mut session, "INSERT INTO t VALUES (2, 2)").await;
            run(&mut session, "COMMIT").await
        })
    };
    let schema = begin(&node, "CREATE INDEX i ON t(v)");
    until_waiting(&node.engine, 3).await;
    attach(&node.engine, before);
    assert_eq!(
        node.engine.stats().ack_waiting,
        3,
        "what is old wakes nobody"
    );
    attach(&node.engine, node.engine.head().borrow().seq);
    for waiting in [write, transaction, schema] {
        promptly("an answer", waiting).await.unwrap().unwrap();
    }
    assert_eq!(node.engine.stats().ack_wait_seconds.count(), 4);
}

#[tokio::test]
async fn a_wait_that_ends_without_the_replica_is_indeterminate() {
    let node = waiting_node(Duration::from_millis(20)).await;
    let mut session = node.session();
    let outcome = run(&mut session, "INSERT INTO t VALUES (1, 1)").await;
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
    ok(&mut session, "BEGIN").await;
    ok(&mut session, "INSERT INTO t VALUES (2, 2)").await;
    let outcome = run(&mut session, "COMMIT").await;
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
    assert!(session.is_autocommit());
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 2);
    assert_eq!(integer(&mut session, "SELECT last_insert_rowid()").await, 2);
    // It tells of a row that no replica has for certain.
    let outcome = run(&mut session, "INSERT INTO t VALUES (1, 1)").await;
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
    attach(&node.engine, node.engine.head().borrow().seq);
    let outcome = run(&mut session, "INSERT INTO t VALUES (1, 1)").await;
    assert!(code(&outcome).is_constraint());
}

#[tokio::test]
async fn reads_and_what_changes_nothing_wait_for_nobody() {
    let node = node(Duration::from_secs(60)).await;
    node.engine.note_replicas(Vec::new());
    let mut session = node.session();
    ok(&mut session, "BEGIN").await;
    integer(&mut session, "SELECT count(*) FROM t").await;
    promptly("the end of a read transaction", ok(&mut session, "COMMIT")).await;
    assert!(run(&mut session, "COMMIT").await.is_err());
    // The node's own work is what lets replicas in.
    let engine = node.engine.clone();
    let own = tokio::task::spawn_blocking(move || engine.with_permit(|_| Ok(())));
    own.await.unwrap().unwrap();
}

#[tokio::test]
async fn the_end_of_the_process_leaves_nobody_waiting() {
    let node = waiting_node(Duration::from_secs(600)).await;
    let write = begin(&node, "INSERT INTO t VALUES (1, 1)");
    until_waiting(&node.engine, 1).await;
    node.engine.stop_waiting();
    let outcome = promptly("an answer", write).await.unwrap();
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
}
