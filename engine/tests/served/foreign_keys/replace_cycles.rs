//! REPLACE in a table to which the actions of the replaced row lead back.

use super::{Twins, as_sqlite};
use crate::support::run;

const TAKES_PARENTS_KEY: &str = "UPDATE OR REPLACE t SET a = 1 WHERE id = 2";

/// Row 2 is a child of row 1.
fn tree(action: &str, more: &str) -> String {
    format!(
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, n, p INT REFERENCES t ON DELETE {action})
         INSERT INTO t VALUES (1, 1, 1, NULL), (2, 2, 1, 1), (3, 3, 3, NULL), (4, 4, 4, NULL)
         CREATE TABLE link(id INTEGER PRIMARY KEY, t INT REFERENCES t ON DELETE CASCADE)
         INSERT INTO link VALUES (1, 3)
         {more}"
    )
}

fn on_unlink(body: &str) -> String {
    format!("CREATE TRIGGER r AFTER DELETE ON link BEGIN {body}; END")
}

/// The statement is refused and leaves no trace, in autocommit and in a transaction that goes on.
async fn refused(reason: &str, setup: &str, sql: &str) {
    let mut twins = Twins::new();
    twins.script(setup.trim()).await;
    twins.replica_is_equal();
    for next in ["BEGIN\nCREATE TABLE kept(a)", "COMMIT"] {
        let outcome = format!("{:?}", run(&mut twins.session, sql).await.err());
        assert!(
            outcome.contains("Refused") && outcome.contains(reason),
            "{setup}\n{sql}: {outcome}"
        );
        twins.script(next).await;
    }
    twins.same("PRAGMA integrity_check").await;
    twins.replica_is_equal();
}

#[tokio::test]
async fn a_replace_whose_actions_reach_the_updated_row_is_refused() {
    let unlinks = "UPDATE OR REPLACE t SET a = 3 WHERE id = 4";
    let indirect = "ALTER TABLE t ADD l INT REFERENCES link ON DELETE CASCADE\nUPDATE t SET l = 1 WHERE id = 4";
    let counts = on_unlink("UPDATE t SET n = n + 1") + "\nCREATE INDEX i ON t(n)";
    let declared = tree("CASCADE", "").replace("UNIQUE", "UNIQUE ON CONFLICT REPLACE");
    let upserted = format!("CREATE TRIGGER r AFTER INSERT ON link BEGIN {TAKES_PARENTS_KEY}; END");
    for (setup, sql) in [
        (tree("CASCADE", ""), TAKES_PARENTS_KEY),
        (
            tree("SET NULL", "CREATE INDEX i ON t(p)"),
            TAKES_PARENTS_KEY,
        ),
        (tree("CASCADE", indirect), unlinks),
        (
            tree("NO ACTION", &on_unlink("DELETE FROM t WHERE id = 4")),
            unlinks,
        ),
        (tree("NO ACTION", &counts), unlinks),
        (declared, "UPDATE t SET a = 1"),
        (
            tree("CASCADE", &upserted),
            "INSERT INTO link VALUES (2, 4) ON CONFLICT DO UPDATE SET t = 4",
        ),
    ] {
        refused("replace_cycle", &setup, sql).await;
    }
}

#[tokio::test]
async fn a_replace_whose_set_null_duplicates_a_key_is_refused() {
    let roots = tree("SET NULL", "CREATE UNIQUE INDEX i ON t(n) WHERE p IS NULL");
    let siblings = tree("SET NULL", "CREATE UNIQUE INDEX i ON t(coalesce(p, 0), n)");
    for (setup, sql) in [
        (&roots, "REPLACE INTO t VALUES (5, 5, 1, NULL)"),
        (&roots, "UPDATE OR REPLACE t SET n = 1 WHERE id = 4"),
        (&siblings, "REPLACE INTO t VALUES (5, 5, 1, NULL)"),
    ] {
        refused("replace_cycle", setup, sql).await;
    }
}

#[tokio::test]
async fn a_replace_whose_actions_spare_the_indexes_runs() {
    for (setup, sql) in [
        (
            tree("CASCADE", ""),
            "UPDATE OR REPLACE t SET a = 1 WHERE id > 2",
        ),
        (
            tree("CASCADE", ""),
            "UPDATE OR REPLACE t SET id = 1 WHERE id = 2",
        ),
        (
            tree("SET NULL", "CREATE INDEX i ON t(p)"),
            "UPDATE OR REPLACE t SET a = 1, p = NULL WHERE id = 2",
        ),
        (
            tree("NO ACTION", &on_unlink("UPDATE t SET n = n + 1")),
            "UPDATE OR REPLACE t SET a = 3 WHERE id = 4",
        ),
        (
            tree("SET NULL", "CREATE UNIQUE INDEX i ON t(n) WHERE p IS NULL"),
            "REPLACE INTO t VALUES (5, 1, 5, NULL), (6, 6, 1, 5)",
        ),
    ] {
        as_sqlite(setup.trim(), &format!("{sql}\nPRAGMA integrity_check")).await;
    }
}

#[tokio::test]
async fn a_row_that_takes_the_id_of_a_parent_leaves_no_orphan() {
    as_sqlite(
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a INT UNIQUE, p INT REFERENCES t(a))
         INSERT INTO t VALUES (1, 1, 3), (2, 2, 2), (3, 3, 2), (4, 4, 2)",
        "!UPDATE OR REPLACE t SET id = 3 WHERE id = 2
         UPDATE OR REPLACE t SET id = 4 WHERE id = 1",
    )
    .await;
}

#[tokio::test]
async fn an_upsert_of_a_replacing_key_beside_an_index_is_refused() {
    refused(
        "on_conflict_replace",
        "CREATE TABLE t(a UNIQUE ON CONFLICT REPLACE, b)\nCREATE INDEX i ON t(b)",
        "INSERT INTO t VALUES (1, 1) ON CONFLICT (a) DO UPDATE SET b = 2",
    )
    .await;
}
