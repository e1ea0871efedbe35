//! Tables that are cleared at once, and writes that outgrow the page cache.

use tidegate_engine::ErrorCode;
use tidegate_engine::log::view::{ReadView, read_head};
use tidegate_engine::snapshot::quarantine;
use tidegate_engine::testing::{Replica, differences};
use tidegate_engine::{Error, Params, Seq, Session, Value};

use crate::locks::{concurrent, is_blocked, node};
use crate::support::{Node, code, integer, ok, run};

const PLAIN: &str = "CREATE TABLE Big(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE)";
const FILL: &str = "INSERT INTO big(a, b) SELECT value, 'w' || value FROM generate_series(1, 1000)";
const DELETE: &str = "DELETE FROM big";
const COUNT: &str = "SELECT count(*) FROM big";

async fn filled(schema: &str) -> (Node, Session) {
    let node = node().await;
    let mut session = node.session();
    ok(&mut session, "PRAGMA foreign_keys = ON").await;
    session.execute_script(schema).await.expect(schema);
    ok(&mut session, FILL).await;
    (node, session)
}

fn head(node: &Node) -> Seq {
    read_head(&mut node.engine.store().reader().unwrap()).unwrap()
}

/// Runs a script that empties `big`. True if it has left one record, and that of its commit.
async fn clears(node: &Node, session: &mut Session, script: &str) -> bool {
    let before = head(node);
    session.execute_script(script).await.expect(script);
    assert_eq!(integer(session, COUNT).await, 0, "{script}");
    head(node).get() - before.get() == 2
}

fn assert_follows(replica: &mut Replica, node: &Node) {
    replica.follow(node.engine.store()).unwrap();
    assert_eq!(
        differences(node.engine.store(), &replica.store).unwrap(),
        [""; 0]
    );
}

#[tokio::test]
async fn a_table_is_cleared_with_one_record_unless_something_depends_on_its_rows() {
    let with = |more: &str| format!("{PLAIN}; {more}");
    let table = |rest: &str| format!("CREATE TABLE big{rest}");
    for (is_cleared, schema) in [
        (true, with("CREATE INDEX i ON big(upper(b)) WHERE a > 5")),
        (true, table("(a, b PRIMARY KEY) WITHOUT ROWID")),
        (
            true,
            table("(a, b, c AS (a + 1) UNIQUE, d DEFAULT (zeroblob(5000)))"),
        ),
        (
            true,
            table("(a, b, e F32_BLOB(2)); CREATE INDEX i ON big(libsql_vector_idx(e))"),
        ),
        (
            false,
            with("CREATE TRIGGER g AFTER DELETE ON big BEGIN INSERT INTO other VALUES (1); END"),
        ),
        (
            false,
            with("CREATE TABLE child(a REFERENCES big ON DELETE CASCADE)"),
        ),
        (
            false,
            with("CREATE TABLE child(a REFERENCES big DEFERRABLE INITIALLY DEFERRED)"),
        ),
        (false, table("(a, b, c DEFAULT 1 REFERENCES t)")),
        (
            false,
            "CREATE VIRTUAL TABLE big USING fts5(a, b)".to_owned(),
        ),
    ] {
        let (node, mut session) = filled(&schema).await;
        let dir = tempfile::tempdir().unwrap();
        let mut replica = Replica::open(dir.path()).unwrap();
        replica.follow(node.engine.store()).unwrap();
        ok(&mut session, "UPDATE big SET b = 'changed' WHERE a = 7").await;
        assert_eq!(
            clears(&node, &mut session, DELETE).await,
            is_cleared,
            "{schema}"
        );
        assert_eq!(integer(&mut session, "SELECT changes()").await, 1000);
        ok(&mut session, "INSERT INTO big(a, b) VALUES (3, 'w9')").await;
        assert_follows(&mut replica, &node);
        // The text that has just run without capture is captured again.
        ok(&mut session, "DELETE FROM \"big\"").await;
        assert_follows(&mut replica, &node);
    }
}

#[tokio::test]
async fn other_deletes_log_their_rows() {
    let (node, mut session) = filled(PLAIN).await;
    for script in [
        "DELETE FROM big RETURNING a",
        "BEGIN; DELETE FROM big; COMMIT",
        "DELETE FROM big WHERE true",
    ] {
        assert!(!clears(&node, &mut session, script).await, "{script}");
        ok(&mut session, FILL).await;
    }
    ok(&mut session, "DELETE FROM big WHERE a = 1").await;
    assert!(!clears(&node, &mut session, DELETE).await);
}

#[tokio::test]
async fn clearing_keeps_counters_snapshots_and_idempotency_keys() {
    let (node, mut session) = filled(PLAIN).await;
    let mut reader = node.session();
    ok(&mut reader, "BEGIN").await;
    ok(&mut reader, "SELECT * FROM t").await;
    for is_again in [false, true] {
        session.set_key(Some("key".to_owned()));
        let result = ok(&mut session, DELETE).await;
        assert_eq!((result.changes, result.replayed), (1000, is_again));
        assert_eq!(result.last_insert_rowid, Some(1000));
        if !is_again {
            assert_eq!(integer(&mut session, "SELECT total_changes()").await, 2000);
            ok(&mut session, "INSERT INTO big(b) VALUES (1)").await;
        }
        assert_eq!(integer(&mut session, "SELECT a FROM big").await, 1001);
    }
    assert_eq!(integer(&mut reader, COUNT).await, 1000);
}

#[tokio::test]
async fn clearing_waits_for_the_locks_of_its_table_only() {
    let (node, mut session) = filled(PLAIN).await;
    let mut holder = concurrent(&node, "UPDATE big SET b = 0 WHERE a = 1").await;
    assert!(is_blocked(&node, DELETE).await);
    ok(&mut holder, "COMMIT").await;
    let mut holder = concurrent(&node, "UPDATE t SET n = 1").await;
    assert!(clears(&node, &mut session, DELETE).await);
    ok(&mut holder, "COMMIT").await;
}

#[tokio::test]
async fn clearing_shares_a_group_with_statements_that_fail() {
    let (node, mut session) = filled(PLAIN).await;
    let surplus = Params::positional([Value::Null]);
    assert_eq!(
        code(&session.execute(DELETE, surplus, true).await),
        ErrorCode::Range
    );
    let dir = tempfile::tempdir().unwrap();
    let mut replica = Replica::open(dir.path()).unwrap();
    assert_follows(&mut replica, &node);
    let (insert, failing) = (
        "INSERT INTO big(b) VALUES (1)",
        "UPDATE t SET n = json('{' || id)",
    );
    let outcomes = node.run_together(&[insert, DELETE, failing, insert]).await;
    let changes = Vec::from_iter(outcomes.into_iter().map(|it| Some(it.ok()?.changes)));
    assert_eq!(changes, [Some(1), Some(1001), None, Some(1)]);
    assert_follows(&mut replica, &node);
}

#[tokio::test]
async fn an_unreplicated_clearing_is_quarantined_and_needs_a_snapshot() {
    let (node, mut session) = filled(PLAIN).await;
    let (fork, store) = (head(&node), node.engine.store());
    ok(&mut session, DELETE).await;
    let mut reader = store.reader().unwrap();
    let mut view = ReadView::begin(&mut reader, store.gate()).unwrap();
    let file = quarantine::write(&mut view, store.dir(), fork, &[]).unwrap();
    let text = std::fs::read_to_string(file.unwrap().path).unwrap();
    assert!(text.contains("DELETE FROM \"big\";"), "{text}");
    let tail = tidegate_engine::batch::rejoin::tail(&mut view, fork);
    assert!(matches!(tail, Err(Error::SnapshotRequired(_))));
}

#[tokio::test]
async fn a_write_that_spills_borrows_cache_within_the_limit_of_a_transaction() {
    let node = Node::start_with(|options| {
        options.cache_kib = 1024;
        options.transaction_bytes_max = 16 << 20;
    });
    let (mut session, store) = (node.session(), node.engine.store());
    ok(&mut session, "CREATE TABLE big(a)").await;
    let insert = |mib: u64| {
        format!("INSERT INTO big SELECT zeroblob(4000) FROM generate_series(1, {mib} * 256)")
    };
    // No checkpoint empties the log meanwhile.
    let mut reader = store.reader().unwrap();
    let view = ReadView::begin(&mut reader, store.gate()).unwrap();
    let before = store.log_bytes();
    ok(&mut session, &insert(6)).await;
    // Without the loan, each page is written twice.
    assert_eq!((store.log_bytes() - before) >> 20, 7);
    drop(view);
    assert_eq!(
        code(&run(&mut session, &insert(19)).await),
        ErrorCode::TooLarge
    );
    ok(&mut session, &insert(15)).await;
    assert_eq!(integer(&mut session, COUNT).await, 21 * 256);
    let verdict = ok(&mut session, "PRAGMA integrity_check").await;
    assert_eq!(verdict.rows, [[Value::from("ok")]]);
}
