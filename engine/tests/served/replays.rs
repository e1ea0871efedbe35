//! Replays that share a commit, and replays that are left out.

use tidegate_engine::ErrorCode;
use tidegate_engine::locking::Isolation;
use tidegate_engine::{Result, ResultSet, Session};

use crate::locks::{LONG, begun, concurrent, node, node_with, passes};
use crate::support::{Node, code, eventually, integer, ok, promptly, run};

/// Queues the COMMITs in this order behind a holder of the write lock.
async fn commit_together(node: &Node, sessions: Vec<Session>) -> Vec<Result<ResultSet>> {
    let mut holder = node.session();
    ok(&mut holder, "BEGIN IMMEDIATE").await;
    let mut commits = Vec::new();
    for mut session in sessions {
        commits.push(tokio::spawn(
            async move { run(&mut session, "COMMIT").await },
        ));
        let is_queued = || node.engine.stats().write_queue_depth == commits.len() as u64;
        eventually("the COMMIT waits", is_queued).await;
    }
    ok(&mut holder, "ROLLBACK").await;
    let mut outcomes = Vec::new();
    for commit in commits {
        outcomes.push(promptly("COMMIT", commit).await.unwrap());
    }
    outcomes
}

pub(crate) fn count(node: &Node, event: &str) -> u64 {
    let stats = node.engine.transaction_stats();
    stats.events.get(event).copied().unwrap_or(0)
}

#[tokio::test]
async fn waiting_commits_share_one_and_keep_their_savepoints_apart() {
    let node = node_with(|options| options.group_time_max = LONG).await;
    let mut sessions = Vec::new();
    for id in 1..=3 {
        let mut session =
            concurrent(&node, &format!("UPDATE t SET n = {id} WHERE id = {id}")).await;
        let script = "SAVEPOINT s; INSERT INTO other VALUES (100); ROLLBACK TO s; INSERT INTO other VALUES (1)";
        session.execute_script(script).await.unwrap();
        sessions.push(session);
    }
    for outcome in commit_together(&node, sessions).await {
        assert_eq!(
            outcome.unwrap().position,
            Some(node.engine.head().borrow().seq)
        );
    }
    assert_eq!(count(&node, "group_commit"), 3);
    let sums = "SELECT (SELECT sum(n) FROM t) * 1000 + sum(a) FROM other";
    assert_eq!(integer(&mut node.session(), sums).await, 6_003);
    assert_eq!(node.engine.transaction_stats().locks, 0);
}

#[tokio::test]
async fn a_member_whose_replay_differs_fails_alone() {
    let node = node_with(|options| options.group_time_max = LONG).await;
    let mut reader = begun(
        &node,
        Isolation::Serializable,
        "SELECT n FROM t WHERE id = 1",
    )
    .await;
    ok(&mut reader, "UPDATE t SET n = 20 WHERE id = 2").await;
    let first = concurrent(&node, "UPDATE t SET n = n + 1 WHERE id = 1").await;
    let last = concurrent(&node, "UPDATE t SET n = n + 300 WHERE id = 3").await;
    let outcomes = commit_together(&node, vec![first, reader, last]).await;
    assert!(outcomes[0].is_ok() && outcomes[2].is_ok());
    assert_eq!(code(&outcomes[1]), ErrorCode::BusySnapshot);
    assert_eq!(
        integer(&mut node.session(), "SELECT sum(n) FROM t").await,
        301
    );
}

#[tokio::test]
async fn a_deferred_orphan_is_not_excused_by_the_parent_of_a_later_commit() {
    let node = node_with(|options| options.group_time_max = LONG).await;
    passes(
        &node,
        "CREATE TABLE child(t REFERENCES t(id) DEFERRABLE INITIALLY DEFERRED)",
    )
    .await;
    let orphan = concurrent(&node, "INSERT INTO child VALUES (9)").await;
    let parent = concurrent(&node, "INSERT INTO t(id) VALUES (9)").await;
    let outcomes = commit_together(&node, vec![orphan, parent]).await;
    assert_eq!(code(&outcomes[0]), ErrorCode::ForeignKey);
    assert!(outcomes[1].is_ok());
}

#[tokio::test]
async fn a_transaction_that_is_pinned_on_a_private_copy_keeps_all_its_writes() {
    for pins in [
        "INSERT INTO t(n) VALUES (length(randomblob(2000000)) * 0 + 1)",
        "INSERT INTO t(n) SELECT value = 1 FROM generate_series(1, 10001)",
        "INSERT INTO t(n, name) VALUES (1, uuid4_str())",
    ] {
        let node = node().await;
        let mut session = concurrent(&node, "INSERT INTO other VALUES (10)").await;
        let _another = concurrent(&node, "INSERT INTO other VALUES (0)").await;
        ok(&mut session, pins).await;
        assert_eq!(node.engine.transaction_stats().pinned.len(), 1, "{pins}");
        ok(&mut session, "COMMIT").await;
        let sums = "SELECT (SELECT sum(n) FROM t) + total(a) = 11 FROM other";
        assert_eq!(integer(&mut session, sums).await, 1, "{pins}");
    }
}

#[tokio::test]
async fn a_read_sees_its_own_writes_and_needs_no_replay_for_other_tables() {
    let node = node().await;
    let schema = "CREATE TABLE log(a); CREATE VIEW logged AS SELECT sum(a) FROM log; \
                  CREATE TRIGGER copy AFTER UPDATE ON t BEGIN INSERT INTO log SELECT sum(a) FROM other; END";
    node.session().execute_script(schema).await.unwrap();
    let mut session = concurrent(&node, "INSERT INTO other VALUES (7)").await;
    let _another = concurrent(&node, "INSERT INTO other VALUES (100)").await;
    let unwritten = "SELECT count(*) FROM t";
    assert_eq!(integer(&mut session, unwritten).await, 3);
    // Behind this write the writer has let go of the transaction.
    passes(&node, "DELETE FROM t WHERE id = 9").await;
    let resumed = count(&node, "resume");
    assert_eq!(integer(&mut session, unwritten).await, 3);
    assert_eq!(count(&node, "resume"), resumed);
    ok(&mut session, "UPDATE t SET n = 1 WHERE id = 1").await;
    for _ in 0..2 {
        passes(&node, "DELETE FROM t WHERE id = 9").await;
        assert_eq!(integer(&mut session, "SELECT * FROM logged").await, 7);
    }
}

#[tokio::test]
async fn a_subquery_in_do_update_and_a_write_by_keys_are_replayed() {
    let node = node().await;
    passes(
        &node,
        "CREATE TABLE slot(pos INT PRIMARY KEY) WITHOUT ROWID",
    )
    .await;
    passes(&node, "INSERT INTO slot VALUES (3), (2), (1)").await;
    let mut session = concurrent(&node, "UPDATE OR REPLACE slot SET pos = pos - 1").await;
    for sql in [
        "INSERT INTO t(id) VALUES (1) ON CONFLICT DO UPDATE SET n = (SELECT sum(pos) FROM slot)",
        "COMMIT",
    ] {
        passes(&node, "INSERT INTO other VALUES (1)").await;
        ok(&mut session, sql).await;
    }
    assert_eq!(
        integer(&mut session, "SELECT n FROM t WHERE id = 1").await,
        3
    );
}
