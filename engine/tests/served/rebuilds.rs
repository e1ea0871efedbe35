//! Tables rebuilt as migration tools do it, within one transaction.

use tidegate_engine::ErrorCode;
use tidegate_engine::{Error, Session};

use crate::support::{Node, integer, run};

const SCHEMA: &str = "
    CREATE TABLE \"Users\" (id INTEGER PRIMARY KEY, name TEXT);
    CREATE TABLE posts (id INTEGER PRIMARY KEY, user_id INTEGER REFERENCES \"Users\"(id) ON DELETE CASCADE);
    INSERT INTO \"Users\" VALUES (1, 'ann'), (2, 'bob');
    INSERT INTO posts VALUES (10, 1), (11, 2), (12, 2)";

async fn prepared() -> (Node, Session) {
    let node = Node::start();
    let mut session = node.session();
    script(&mut session, SCHEMA).await;
    (node, session)
}

async fn script(session: &mut Session, text: &str) {
    let ran = session.execute_script(text).await;
    ran.unwrap_or_else(|error| panic!("{text}\n  fails: {error}"));
}

#[tokio::test]
async fn rails_rebuilds_a_table_through_a_temporary_one() {
    let (_node, mut session) = prepared().await;
    script(&mut session, "BEGIN;
         PRAGMA defer_foreign_keys = ON;
         PRAGMA foreign_keys = OFF;
         CREATE TEMPORARY TABLE \"aUsers\" (\"id\" INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, \"name\" TEXT);
         INSERT INTO \"aUsers\" (\"id\",\"name\") SELECT \"id\",\"name\" FROM \"Users\";
         DROP TABLE \"Users\";
         CREATE TABLE \"Users\" (\"id\" INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, \"name\" VARCHAR(40) DEFAULT 'x' NOT NULL);
         INSERT INTO \"Users\" (\"id\",\"name\") SELECT \"id\",\"name\" FROM \"aUsers\";
         DROP TABLE \"aUsers\";
         PRAGMA defer_foreign_keys = 0;
         PRAGMA foreign_keys = 1;
         COMMIT").await;
    assert_eq!(
        integer(
            &mut session,
            "SELECT count(*) FROM posts JOIN \"Users\" u ON u.id = user_id"
        )
        .await,
        3
    );
    assert_eq!(
        integer(
            &mut session,
            "SELECT count(*) FROM sqlite_master WHERE name = 'aUsers'"
        )
        .await,
        0
    );
    // Checks and actions are as before.
    assert!(
        run(&mut session, "INSERT INTO posts VALUES (13, 99)")
            .await
            .is_err()
    );
    script(&mut session, "DELETE FROM \"Users\" WHERE id = 2").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM posts").await, 1);
}

#[tokio::test]
async fn keys_checked_at_commit_let_no_new_orphan_in() {
    let (_node, mut session) = prepared().await;
    script(
        &mut session,
        "PRAGMA foreign_keys = OFF; INSERT INTO posts VALUES (20, 77); PRAGMA foreign_keys = ON;
         BEGIN; PRAGMA defer_foreign_keys = ON",
    )
    .await;
    assert_eq!(integer(&mut session, "PRAGMA defer_foreign_keys").await, 1);
    script(&mut session, "INSERT INTO posts VALUES (21, 78)").await;
    let refused = run(&mut session, "COMMIT").await.unwrap_err();
    assert_eq!(refused.code(), ErrorCode::ForeignKey, "{refused}");
    // It is still open and can be fixed; the orphan from before is nobody's concern.
    script(
        &mut session,
        "INSERT INTO \"Users\" VALUES (78, 'eve'); COMMIT",
    )
    .await;
    assert_eq!(
        integer(
            &mut session,
            "SELECT count(*) FROM posts WHERE user_id > 70"
        )
        .await,
        2
    );
    assert_eq!(integer(&mut session, "PRAGMA defer_foreign_keys").await, 0);
    script(&mut session, "BEGIN; INSERT INTO \"Users\" VALUES (5, 'x')").await;
    assert!(
        run(&mut session, "INSERT INTO posts VALUES (30, 99)")
            .await
            .is_err()
    );
    script(&mut session, "ROLLBACK").await;
}

#[tokio::test]
async fn a_temporary_table_does_not_outlive_its_transaction() {
    let (_node, mut session) = prepared().await;
    let outside = run(&mut session, "CREATE TEMP TABLE t (a)")
        .await
        .unwrap_err();
    assert!(
        matches!(outside, Error::Refused { reason: "temp", .. }),
        "{outside}"
    );
    script(
        &mut session,
        "BEGIN; CREATE TEMP TABLE t AS SELECT id FROM \"Users\"",
    )
    .await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 2);
    let left = run(&mut session, "COMMIT").await.unwrap_err();
    assert!(
        matches!(left, Error::Refused { reason: "temp", .. }),
        "{left}"
    );
    script(&mut session, "DROP TABLE t; COMMIT").await;
    script(
        &mut session,
        "BEGIN; CREATE TEMP TABLE t (a); ROLLBACK; BEGIN; INSERT INTO posts VALUES (40, 1); COMMIT",
    )
    .await;
}

#[tokio::test]
async fn a_temporary_table_takes_no_other_ones_place() {
    let (_node, mut session) = prepared().await;
    script(
        &mut session,
        "CREATE VIEW names AS SELECT name FROM \"Users\"; BEGIN",
    )
    .await;
    for sql in [
        "CREATE TEMP TABLE IF NOT EXISTS users (id)",
        "CREATE TEMP TABLE \"Users\" (id)",
        "CREATE TEMP TABLE IF NOT EXISTS names (id)",
    ] {
        assert!(run(&mut session, sql).await.is_err(), "{sql}");
    }
    script(&mut session, "CREATE TEMP TABLE IF NOT EXISTS t (a); CREATE TEMP TABLE IF NOT EXISTS T (a); DROP TABLE t; COMMIT").await;
    assert_eq!(
        integer(&mut session, "SELECT count(*) FROM \"Users\"").await,
        2
    );
}

#[tokio::test]
async fn many_rebuilds_in_a_row_are_no_fault_of_the_engine() {
    let (node, mut session) = prepared().await;
    for id in 100..110 {
        script(
            &mut session,
            &format!(
                "BEGIN; PRAGMA defer_foreign_keys = ON; INSERT INTO posts VALUES ({id}, {id});
             INSERT INTO \"Users\" VALUES ({id}, 'x'); COMMIT"
            ),
        )
        .await;
    }
    assert_eq!(*node.engine.fatal().borrow(), None);
    assert_eq!(
        integer(&mut session, "SELECT count(*) FROM posts").await,
        13
    );
}

#[tokio::test]
async fn a_statement_too_deep_for_the_parser_is_refused_in_a_transaction_too() {
    let (_node, mut session) = prepared().await;
    let depth = 100_000;
    let deep = format!(
        "CREATE TEMP TABLE t AS SELECT {}1{}",
        "(SELECT ".repeat(depth),
        ")".repeat(depth)
    );
    script(&mut session, "BEGIN").await;
    assert!(run(&mut session, &deep).await.is_err());
    script(&mut session, "ROLLBACK").await;
}

#[tokio::test]
async fn keys_hold_however_a_table_is_spelled() {
    let (_node, mut session) = prepared().await;
    script(
        &mut session,
        "CREATE TABLE \"Org\" (id INTEGER PRIMARY KEY);
         CREATE TABLE team (org REFERENCES \"Org\"(id) DEFERRABLE INITIALLY DEFERRED);
         BEGIN; INSERT INTO team VALUES (1); INSERT INTO \"Org\" VALUES (1); COMMIT",
    )
    .await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM team").await, 1);
    let dropped = run(&mut session, "DROP TABLE \"Org\"").await;
    assert!(dropped.is_err(), "a team refers to it");
}
