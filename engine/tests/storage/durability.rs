//! A disk that reports a failed fsync: nothing is acknowledged any more, and the next start
//! finds everything that was.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tidegate_engine::store::{DATABASE_FILE, Store};
use tidegate_engine::testing::patient_options;
use tidegate_engine::testing::{Primary, Replica};
use tidegate_engine::{Engine, Error, Params, Result, ResultSet, Session};
use tidegate_testing::waiting::in_time;

use crate::faulty_disk::Disk;

async fn run(session: &mut Session, sql: &str) -> Result<ResultSet> {
    session.execute(sql, Params::default(), true).await
}

fn start(dir: &Path) -> Arc<Engine> {
    let engine = Engine::open(patient_options(dir)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    engine
}

/// Commits a row, lets the disk fail under `last`, heals it, and gives what became of that
/// statement. Whatever the disk does later, nothing is acknowledged any more.
async fn fail_under(before: &[&str], last: &str) -> Result<ResultSet> {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let disk = Arc::new(Disk::default());
    let held = disk.open(&dir.join(DATABASE_FILE));
    let engine = start(dir);
    let mut session = engine.session();
    for sql in ["CREATE TABLE t(v)", "INSERT INTO t VALUES (1)"] {
        run(&mut session, sql).await.unwrap();
    }
    assert!(disk.syncs.load(Ordering::SeqCst) > 0, "it is on this disk");
    for sql in before {
        run(&mut session, sql).await.unwrap();
    }
    disk.fail_sync.store(true, Ordering::SeqCst);
    let outcome = run(&mut session, last).await;
    disk.fail_sync.store(false, Ordering::SeqCst);
    assert!(engine.fatal().borrow().is_some(), "the process must exit");
    let mut later = engine.session();
    for sql in [
        "INSERT INTO t VALUES (3)",
        "CREATE TABLE u(v)",
        "BEGIN IMMEDIATE",
    ] {
        let refused = run(&mut later, sql).await;
        assert!(
            matches!(refused, Err(Error::Fatal(_))),
            "{sql}: {refused:?}"
        );
    }
    drop((session, later));
    drop(Arc::try_unwrap(engine).ok().expect("nobody holds it"));
    drop(held);
    // The next start.
    let engine = start(dir);
    let mut session = engine.session();
    let kept = run(&mut session, "SELECT v FROM t WHERE v <> 2").await;
    assert_eq!(kept.unwrap().rows, [[1.into()]]);
    let intact = run(&mut session, "PRAGMA integrity_check").await.unwrap();
    assert_eq!(intact.single().unwrap().as_text(), Some("ok"));
    run(&mut session, "INSERT INTO t VALUES (4)").await.unwrap();
    outcome
}

#[tokio::test]
async fn a_write_whose_fsync_failed_is_indeterminate_and_none_after_it_is_answered() {
    let outcome = fail_under(&[], "INSERT INTO t VALUES (2)").await;
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn a_transaction_whose_fsync_failed_is_indeterminate_and_none_after_it_is_answered() {
    let before = ["BEGIN", "INSERT INTO t VALUES (2)"];
    let outcome = fail_under(&before, "COMMIT").await;
    assert!(
        matches!(outcome, Err(Error::Indeterminate(_))),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn a_checkpoint_whose_fsync_failed_ends_the_node_and_keeps_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let disk = Arc::new(Disk::default());
    let held = disk.open(&dir.join(DATABASE_FILE));
    let engine = start(dir);
    let mut session = engine.session();
    run(&mut session, "CREATE TABLE t(v)").await.unwrap();
    disk.fail_sync_of_database.store(true, Ordering::SeqCst);
    run(&mut session, "INSERT INTO t VALUES (1)").await.unwrap();
    // A node that rests empties its log.
    let mut fatal = engine.fatal();
    let ended = fatal.wait_for(Option::is_some);
    let ended = in_time("the engine to end", ended).await;
    ended.expect("it must notice").unwrap();
    // The system reports an error once, and takes what it did not write for written.
    disk.fail_sync_of_database.store(false, Ordering::SeqCst);
    drop(session);
    drop(Arc::try_unwrap(engine).ok().expect("nobody holds it"));
    drop(held);
    let log = std::fs::metadata(dir.join(format!("{DATABASE_FILE}-wal"))).unwrap();
    assert!(log.len() > 0, "the only durable copy is gone");
}

#[test]
fn a_replica_holds_a_batch_only_when_it_is_synced() {
    let dir = tempfile::tempdir().unwrap();
    let mut primary = Primary::open(&dir.path().join("primary"), "n1", true).unwrap();
    let copy = dir.path().join("replica");
    std::fs::create_dir(&copy).unwrap();
    let disk = Arc::new(Disk::default());
    let _held = disk.open(&copy.join(DATABASE_FILE));
    let mut replica = Replica::of_store(Store::open(&copy).unwrap()).unwrap();
    primary.run("CREATE TABLE t(v)").unwrap();
    replica.follow(&primary.store).unwrap();
    let before = disk.syncs.load(Ordering::SeqCst);
    primary.run("INSERT INTO t VALUES (1)").unwrap();
    assert!(replica.follow(&primary.store).unwrap().is_some());
    assert!(disk.syncs.load(Ordering::SeqCst) > before);
    disk.fail_sync.store(true, Ordering::SeqCst);
    primary.run("INSERT INTO t VALUES (2)").unwrap();
    let applied = replica.follow(&primary.store);
    assert!(applied.is_err(), "it must not say that it holds it");
}
