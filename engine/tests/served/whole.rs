//! Transactions that arrive whole.

use std::time::Duration;

use tidegate_engine::{Params, Result, ResultSet, StatementOptions};
use tokio::task::JoinHandle;

use crate::support::{Node, eventually, integer, ok};

/// Returns when the transaction waits.
async fn send(node: &Node, body: &str) -> JoinHandle<Vec<Result<ResultSet>>> {
    let (mut session, script) = (node.session(), format!("BEGIN IMMEDIATE;{body};COMMIT"));
    let waiting = node.engine.stats().write_queue_depth;
    let task = tokio::spawn(async move {
        let none = Params::default();
        let steps = Vec::from_iter(
            script
                .split(';')
                .map(|sql| (sql, StatementOptions::NONE, &none, true)),
        );
        session.execute_whole(&steps).await
    });
    eventually("it waits", || {
        node.engine.stats().write_queue_depth > waiting
    })
    .await;
    task
}

fn start() -> Node {
    let long = Duration::from_secs(60);
    Node::start_with(|it| (it.group_time_max, it.transaction_permit_idle_max) = (long, long))
}

#[tokio::test]
async fn whole_transactions_share_a_commit_and_one_that_fails_leaves_nothing() {
    for failure in [
        "INSERT INTO t VALUES (1)",
        "INSERT OR FAIL INTO t VALUES (500), (1)",
        "INSERT OR ROLLBACK INTO t VALUES (1)",
        "SELECT json('{')",
        "SELECT abs(-9223372036854775808)",
    ] {
        let node = start();
        let mut holder = node.session();
        holder
            .execute_script("CREATE TABLE t (v UNIQUE); BEGIN IMMEDIATE")
            .await
            .unwrap();
        let first = send(&node, "INSERT INTO t VALUES (1)").await;
        let failing = send(&node, &format!("INSERT INTO t VALUES (100);{failure}")).await;
        let last = send(&node, "INSERT INTO t VALUES (3);INSERT INTO t VALUES (10 * last_insert_rowid());SELECT sum(v) FROM t").await;
        ok(&mut holder, "ROLLBACK").await;
        assert!(failing.await.unwrap().is_empty(), "{failure}");
        let [first, last] = [first.await, last.await]
            .map(|it| Vec::from_iter(it.unwrap().into_iter().map(Result::unwrap)));
        assert_eq!(
            last[3].single().unwrap().as_integer(),
            Some(24),
            "{failure}"
        );
        assert_eq!(first[2].position.unwrap(), last[4].position.unwrap());
        assert_eq!(integer(&mut holder, "SELECT sum(v) FROM t").await, 24);
    }
}

#[tokio::test]
async fn a_whole_transaction_waits_for_a_serial_one_on_other_tables() {
    let node = start();
    let mut holder = node.session();
    let script =
        "CREATE TABLE t (v); CREATE TABLE u (v); BEGIN IMMEDIATE; INSERT INTO u VALUES (1)";
    holder.execute_script(script).await.unwrap();
    let whole = send(&node, "INSERT INTO t VALUES (1)").await;
    eventually("it waits for the turn", || {
        !node.engine.lock_waits().is_empty()
    })
    .await;
    assert_eq!(integer(&mut holder, "SELECT count(*) FROM t").await, 0);
    ok(&mut holder, "COMMIT").await;
    assert_eq!(whole.await.unwrap().iter().flatten().count(), 3);
}
