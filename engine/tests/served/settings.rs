//! What drivers send when they connect, maintenance statements, and the statistics of an imported file.

use tidegate_engine::snapshot::adopt;
use tidegate_engine::store::Synchronous;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Session, Value};

use crate::support::{Node, integer, ok, run};

#[tokio::test]
async fn storage_settings_are_accepted_and_answer_with_the_value_in_force() {
    for (level, number) in [(Synchronous::Full, 2), (Synchronous::Normal, 1)] {
        let node = Node::start_with(|options| options.synchronous = level);
        let mut session = node.session();
        for (name, wanted, in_force) in [
            ("synchronous", "OFF", Value::Integer(number)),
            ("journal_mode", "DELETE", "wal".into()),
            ("page_size", "8192", 4096.into()),
            ("auto_vacuum", "FULL", 0.into()),
            ("wal_autocheckpoint", "1000", 0.into()),
            ("journal_size_limit", "67108864", (-1).into()),
        ] {
            let set = ok(&mut session, &format!("PRAGMA {name} = {wanted}")).await;
            assert!(set.rows.iter().all(|row| row[0] == in_force), "{set:?}");
            for read in [
                format!("PRAGMA {name}"),
                format!("SELECT {name} FROM pragma_{name}"),
            ] {
                let found = ok(&mut session, &read).await;
                assert_eq!(found.rows, [[in_force.clone()]], "{read}");
            }
        }
    }
}

#[tokio::test]
async fn compile_options_agree_with_each_other() {
    let node = Node::start();
    let mut session = node.session();
    let unused = "SELECT count(*) FROM pragma_compile_options \
                  WHERE NOT sqlite_compileoption_used(compile_options)";
    assert_eq!(integer(&mut session, unused).await, 0);
    let sql = "SELECT sqlite_compileoption_used('sqlite_threadsafe'), \
               sqlite_compileoption_used('ENABLE_FTS4'), sqlite_compileoption_used('ENABLE'), \
               sqlite_compileoption_used(NULL), sqlite_compileoption_get(0), sqlite_compileoption_get(99)";
    let math = "ENABLE_MATH_FUNCTIONS".into();
    let expected = [1.into(), 0.into(), 0.into(), Value::Null, math, Value::Null];
    assert_eq!(ok(&mut session, sql).await.rows, [expected]);
    let stored = "CREATE VIEW v AS SELECT sqlite_compileoption_get(0)";
    assert!(run(&mut session, stored).await.is_err());
}

#[tokio::test]
async fn maintenance_succeeds_and_writes_nothing() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t (a)").await;
    ok(&mut session, "CREATE INDEX i ON t (a)").await;
    let head = node.engine.head().borrow().seq;
    for sql in [
        "VACUUM",
        "VACUUM main",
        "ANALYZE",
        "ANALYZE main.t",
        "ANALYZE i",
    ] {
        ok(&mut session, sql).await;
    }
    let checkpoint = ok(&mut session, "PRAGMA wal_checkpoint(TRUNCATE)").await;
    assert_eq!(checkpoint.rows[0][0], 0.into(), "not busy");
    assert_eq!(node.engine.head().borrow().seq, head);
    let missing = run(&mut session, "ANALYZE u").await.unwrap_err();
    assert!(missing.to_string().contains("no such table: u"));
}

/// Statistics that make the index on `b` look useless or perfect decide which one is used.
async fn uses_index_on(session: &mut Session) -> char {
    let sql = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1 AND b > 1";
    let plan = format!("{:?}", ok(session, sql).await.rows);
    if plan.contains("t_a") { 'a' } else { 'b' }
}

#[tokio::test]
async fn imported_statistics_can_be_read_and_stop_counting_when_they_are_dropped() {
    let dir = tempfile::tempdir().unwrap();
    let (file, data) = (dir.path().join("file.db"), dir.path().join("data"));
    let sql = "CREATE TABLE t (a, b, c); CREATE INDEX t_a ON t (a); CREATE INDEX t_b ON t (b);
               ANALYZE; DELETE FROM sqlite_stat1;
               INSERT INTO sqlite_stat1 VALUES ('t', 't_a', '1000000 1000000'), ('t', 't_b', '1000000 1')";
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    sqlite.execute_batch(sql).unwrap();
    drop(sqlite);
    assert!(adopt::import(&file, &data).unwrap().is_acceptable());
    let mut options = patient_options(data);
    // They count only where the engine chooses the index.
    options.limits.query_rewrites = false;
    let engine = Engine::open(options).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let mut session = engine.session();
    let count = "SELECT count(*) FROM sqlite_stat1";
    assert_eq!(integer(&mut session, count).await, 2);
    for sql in ["BEGIN", "DROP TABLE sqlite_stat1", "ROLLBACK"] {
        ok(&mut session, sql).await;
    }
    assert_eq!(uses_index_on(&mut session).await, 'b');
    ok(&mut session, "DROP TABLE sqlite_stat1").await;
    assert!(run(&mut session, count).await.is_err());
    assert_eq!(uses_index_on(&mut session).await, 'a');
    ok(&mut session, "DROP TABLE IF EXISTS sqlite_stat1").await;
}
