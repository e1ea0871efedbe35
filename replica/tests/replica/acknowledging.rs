//! What a stream acknowledges is what commits wait for.

use tidegate_engine::{Error, Params, Result, ResultSet};
use tidegate_replica::proof::Verdict;
use tidegate_testing::waiting::DEADLINE;
use tidegate_testing::waiting::Wait;

use crate::common::{Primary, Replica};

async fn write(primary: &Primary, sql: &str) -> Result<ResultSet> {
    let mut session = primary.engine.session();
    session.execute(sql, Params::default(), false).await
}

async fn until_in_sync(primary: &Primary, count: u64) {
    let wait = Wait::new(format!("{count} replicas in sync"));
    while primary.engine.stats().in_sync_replicas != count {
        wait.pause().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answered_write_is_on_the_replica_and_without_one_it_is_refused() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start_waiting(&dir.path().join("n1"), DEADLINE).await;
    let create = "CREATE TABLE t (id INTEGER PRIMARY KEY, v)";
    let alone = write(&primary, create).await;
    assert!(
        matches!(alone, Err(Error::NotEnoughReplicas(_))),
        "{alone:?}"
    );

    let replica = Replica::start(&dir.path().join("n2"), &primary.url());
    until_in_sync(&primary, 1).await;
    write(&primary, create).await.unwrap();
    for _ in 0..50 {
        let answer = write(&primary, "INSERT INTO t (v) VALUES (1)")
            .await
            .unwrap();
        let applied = replica.engine().head().borrow().seq;
        assert!(applied >= answer.position.unwrap(), "answered too early");
    }

    replica.stop().await;
    until_in_sync(&primary, 0).await;
    let alone = write(&primary, "INSERT INTO t (v) VALUES (2)").await;
    assert!(
        matches!(alone, Err(Error::NotEnoughReplicas(_))),
        "{alone:?}"
    );
    primary.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_diverged_holds_nothing_for_anybody() {
    let dir = tidegate_testing::scratch().unwrap();
    let primary = Primary::start_waiting(&dir.path().join("n1"), DEADLINE).await;
    let replica = Replica::start(&dir.path().join("n2"), &primary.url());
    until_in_sync(&primary, 1).await;
    write(&primary, "CREATE TABLE t (v)").await.unwrap();
    write(&primary, "INSERT INTO t VALUES (1)").await.unwrap();
    replica.until_level(&primary).await;
    // The pass that a new replica begins by itself may have read the rows already, and would be taken for the next one.
    replica
        .until("its first pass", |state| state.proof.passes.ended() > 0)
        .await;
    replica.plant(&["UPDATE t SET v = 2"]);
    assert_eq!(replica.pass().await.verdict, Verdict::Diverged);
    until_in_sync(&primary, 0).await;
    let refused = write(&primary, "INSERT INTO t VALUES (3)").await;
    assert!(
        matches!(refused, Err(Error::NotEnoughReplicas(_))),
        "{refused:?}"
    );
    replica.stop().await;
    primary.stop().await;
}
