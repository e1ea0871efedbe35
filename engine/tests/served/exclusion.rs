//! A lock that was granted excludes others, and a snapshot lasts: beside pinned transactions and schema changes too.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::Session;
use tidegate_engine::locking::{Isolation, LockCommand, LockMode, OnLocked};

use crate::locks::{begun, command, concurrent, is_blocked, node, passes};
use crate::support::{Sql, WithOptions, integer, locking_read, ok, run};

const PINS: &str = "INSERT INTO other VALUES (uuid4_str())";

fn for_update(select: &str, on_locked: OnLocked) -> WithOptions {
    locking_read(select, LockMode::Exclusive, on_locked)
}

async fn failure(session: &mut Session, sql: &(impl Sql + ?Sized)) -> ErrorCode {
    run(session, sql).await.unwrap_err().code()
}

#[tokio::test]
async fn a_pinned_transaction_ends_the_holders_of_its_rows_and_no_others() {
    let node = node().await;
    let lock =
        |id: i64, on_locked| for_update(&format!("SELECT n FROM t WHERE id = {id}"), on_locked);
    for (isolation, meets) in [
        (Isolation::ReadCommitted, lock(1, OnLocked::Wait)),
        (
            Isolation::Serializable,
            "UPDATE t SET n = n WHERE id < 2".into(),
        ),
        (Isolation::Serial, "UPDATE t SET n = n WHERE id < 2".into()),
    ] {
        let mut holder = concurrent(&node, &lock(1, OnLocked::Wait)).await;
        let mut other = concurrent(&node, &lock(2, OnLocked::Wait)).await;
        let mut pinned = begun(&node, isolation, PINS).await;
        if isolation != Isolation::Serial {
            assert_eq!(
                failure(&mut pinned, &lock(1, OnLocked::Fail)).await,
                ErrorCode::LockNowait
            );
        }
        ok(&mut pinned, &meets).await;
        ok(&mut pinned, "COMMIT").await;
        assert_eq!(
            failure(&mut holder, "COMMIT").await,
            ErrorCode::Deadlock,
            "{isolation:?}"
        );
        ok(&mut other, "COMMIT").await;
    }
}

#[tokio::test]
async fn an_ignored_insert_is_not_excused_by_the_row_that_has_taken_its_id() {
    let node = node().await;
    passes(&node, "UPDATE t SET name = 'a' WHERE id = 1").await;
    let ignored = "INSERT OR IGNORE INTO t(name) VALUES ('a')";
    let mut session = begun(&node, Isolation::Serializable, ignored).await;
    passes(&node, "INSERT INTO t(name) VALUES ('b')").await;
    ok(&mut session, "INSERT INTO other VALUES (1)").await;
    passes(&node, "DELETE FROM t WHERE name = 'a'").await;
    assert_eq!(
        failure(&mut session, "COMMIT").await,
        ErrorCode::BusySnapshot
    );
}

#[tokio::test]
async fn under_the_lock_of_all_writes_nothing_is_committed() {
    let node = node().await;
    let mut open = Vec::new();
    for (isolation, sql) in [
        (Isolation::ReadCommitted, "UPDATE t SET n = 1"),
        (Isolation::Serial, "INSERT INTO other VALUES (1)"),
    ] {
        open.push(begun(&node, isolation, sql).await);
    }
    let mut dump = node.session();
    command(&mut dump, LockCommand::LockWrites).await.unwrap();
    for session in &mut open {
        session.set_lock_timeout(Some(Duration::ZERO));
        assert_eq!(failure(session, "COMMIT").await, ErrorCode::LockTimeout);
    }
    command(&mut dump, LockCommand::UnlockTables).await.unwrap();
    for session in &mut open {
        ok(session, "COMMIT").await;
    }
    command(&mut dump, LockCommand::LockWrites).await.unwrap();
    for sql in ["INSERT INTO other VALUES (2)", "CREATE TABLE new(a)"] {
        assert!(is_blocked(&node, sql).await, "{sql}");
    }
    drop(dump);
    passes(&node, "CREATE TABLE new(a)").await;
}

#[tokio::test]
async fn a_snapshot_outlasts_the_schema_changes_of_others() {
    let node = node().await;
    let mut session = node.session();
    // Each round meets a connection that has compiled these texts under an earlier schema.
    for round in 0..8 {
        ok(&mut session, "BEGIN READONLY").await;
        assert_eq!(
            integer(&mut session, "SELECT count(*) FROM other").await,
            round
        );
        passes(&node, &format!("ALTER TABLE t ADD COLUMN c{round}")).await;
        passes(&node, "UPDATE t SET n = n + 1").await;
        passes(&node, "INSERT INTO other VALUES (1)").await;
        let row = ok(&mut session, "SELECT * FROM t").await.rows.remove(0);
        assert_eq!((row.len() as i64, &row[1]), (3 + round, &round.into()));
        run(&mut session, "ROLLBACK").await.unwrap();
    }
}

#[tokio::test]
async fn a_locking_read_behind_an_undone_write_still_prevents_write_skew() {
    // No range is locked at the second level, and none keeps out a row that only takes a result away.
    for (isolation, condition) in [
        (
            Isolation::ReadCommitted,
            "id = ID AND 7 NOT IN (SELECT n FROM t)",
        ),
        (Isolation::RowsOnly, "n = 7"),
    ] {
        let node = node().await;
        let mut sessions = Vec::new();
        for id in ["1", "2"] {
            let mut session = begun(&node, isolation, "SAVEPOINT s").await;
            ok(&mut session, "INSERT INTO other VALUES (1)").await;
            let read = format!("SELECT id FROM t WHERE {}", condition.replace("ID", id));
            ok(&mut session, &for_update(&read, OnLocked::Wait)).await;
            ok(&mut session, "ROLLBACK TO s").await;
            ok(&mut session, "INSERT INTO t(n) VALUES (7)").await;
            sessions.push(session);
        }
        ok(&mut sessions[0], "COMMIT").await;
        assert_eq!(
            failure(&mut sessions[1], "COMMIT").await,
            ErrorCode::BusySnapshot
        );
    }
}

#[tokio::test]
async fn a_write_stands_for_its_rows_unless_a_trigger_has_done_more() {
    let node = node().await;
    let script = "CREATE VIRTUAL TABLE f USING fts5(body, content=''); INSERT INTO other VALUES ('old'); \
                  CREATE TRIGGER indexed AFTER INSERT ON other BEGIN INSERT INTO f VALUES (new.a); END";
    node.session().execute_script(script).await.unwrap();
    let mut session = begun(&node, Isolation::RowsOnly, "UPDATE t SET n = n + 1").await;
    ok(
        &mut session,
        "REPLACE INTO other(rowid, a) VALUES (1, 'harbour')",
    )
    .await;
    passes(&node, "INSERT INTO t(n) VALUES (10)").await;
    ok(&mut session, "COMMIT").await;
    assert_eq!(integer(&mut session, "SELECT sum(n) FROM t").await, 13);
    assert_eq!(
        integer(&mut session, "SELECT count(*) FROM f('harbour')").await,
        1
    );
}

#[tokio::test]
async fn the_values_of_partial_and_expression_indexes_are_locked() {
    let node = node().await;
    let script = "CREATE TABLE old(a, b, c); CREATE UNIQUE INDEX folded ON old(lower(a)); \
                  CREATE UNIQUE INDEX part ON old(b) WHERE b > 0; \
                  CREATE UNIQUE INDEX named ON old(c) WHERE old.c > 0; ALTER TABLE old RENAME TO e";
    node.session().execute_script(script).await.unwrap();
    let _open = concurrent(&node, "INSERT INTO e VALUES ('A', 1, 1), ('B', 0, 2)").await;
    assert!(is_blocked(&node, "INSERT INTO e(a) VALUES ('a')").await);
    assert!(is_blocked(&node, "INSERT INTO e(b) VALUES (1)").await);
    passes(&node, "INSERT INTO e(b) VALUES (0)").await;
}
