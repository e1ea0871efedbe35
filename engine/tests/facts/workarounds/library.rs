//! The faults of the bare engine that SQL alone cannot show. `cases.sql` refers to these tests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use turso_core as tc;

use super::runners::{bare, directory, sqlite};
use crate::engine::resident_kib;

#[test]
fn a_result_column_loses_its_declared_type() {
    let dir = directory(&["CREATE TABLE t (a VARCHAR(10)); CREATE VIEW v AS SELECT a FROM t"]);
    let c = bare(dir.path()).unwrap();
    let kind = |sql| c.prepare(sql).unwrap().get_column_decltype(0).unwrap();
    assert_eq!(
        ["SELECT a FROM t", "SELECT a FROM v"].map(kind),
        ["VARCHAR", "TEXT"]
    );
}

#[test]
fn an_action_and_a_trigger_are_compiled_once_for_each_way_to_them() {
    let table = |n| {
        format!(
            "CREATE TABLE t{n} (id INTEGER PRIMARY KEY, a {0}, b {0})",
            format!("REFERENCES t{} ON DELETE CASCADE", n - 1)
        )
    };
    let trigger =
        |n| format!("CREATE TRIGGER g{n} AFTER UPDATE ON t0 BEGIN UPDATE t0 SET v = 0; END");
    let mut schema = vec!["CREATE TABLE t0 (id INTEGER PRIMARY KEY, v)".to_owned()];
    schema.extend((1..=4).flat_map(|n| [table(n), trigger(n)]));
    let dir = directory(&[&schema.join(";")]);
    let c = bare(dir.path()).unwrap();
    c.execute("PRAGMA foreign_keys = ON").unwrap();
    let programs = |sql| {
        let printed = format!("{:?}", c.prepare(sql).unwrap().get_program().insns);
        printed.matches("param_registers").count()
    };
    assert_eq!(programs("DELETE FROM t0 WHERE id = 1"), 2 + 4 + 8 + 16);
    assert_eq!(programs("UPDATE t0 SET v = 1"), 4 + 12 + 24 + 24);
}

#[test]
fn statistics_outlast_their_table() {
    let dir = directory(&["CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1)"]);
    let c = bare(dir.path()).unwrap();
    c.execute("ANALYZE").unwrap();
    c.execute("DROP TABLE sqlite_stat1").unwrap();
    assert!(!c.current_schema().analyze_stats.tables.is_empty());
}

#[test]
fn a_pragma_acts_when_it_is_prepared() {
    let dir = directory(&[]);
    let c = bare(dir.path()).unwrap();
    c.prepare("PRAGMA cache_size = 777").unwrap();
    assert_eq!(c.get_cache_size(), 777);
}

#[test]
fn a_statement_that_has_run_keeps_its_old_progress_interval() {
    let dir = directory(&[]);
    let c = bare(dir.path()).unwrap();
    let calls = |statement: &mut tc::Statement, interval| {
        let count = Arc::new(AtomicU64::new(0));
        let counted = count.clone();
        let handler = move || {
            counted.fetch_add(1, Ordering::Relaxed);
            false
        };
        c.set_progress_handler(interval, Some(Box::new(handler)));
        statement.run_collect_rows().unwrap();
        statement.reset().unwrap();
        count.load(Ordering::Relaxed)
    };
    let [mut used, mut new] = [(); 2].map(|()| c.prepare("SELECT 1, 2, 3").unwrap());
    calls(&mut used, 32);
    assert!(calls(&mut used, 1) < calls(&mut new, 1));
}

#[test]
fn the_time_limit_does_not_reach_into_a_trigger() {
    let long = "SELECT sum(a.a + f.a) FROM t a, t b, t c, t d, t e, t f";
    let dir = directory(&[
        "CREATE TABLE t (a); INSERT INTO t SELECT value FROM json_each('[0,1,2,3,4,5,6,7,8,9]')",
        &format!(
            "CREATE TRIGGER g BEFORE INSERT ON t BEGIN {long}; SELECT RAISE(ABORT, 'end'); END"
        ),
    ]);
    let c = bare(dir.path()).unwrap();
    c.set_query_timeout(Duration::from_millis(1));
    let run = |sql| c.prepare(sql).unwrap().run_collect_rows();
    run(long).unwrap_err();
    // On a busy machine, the time can be over before the trigger begins.
    assert!((0..100).any(|_| matches!(
        run("INSERT INTO t VALUES (1)"),
        Err(tc::LimboError::Raise(..))
    )));
}

#[test]
fn the_statement_journal_is_held_in_memory() {
    let dir = directory(&[
        "CREATE TABLE t (a, b); INSERT INTO t WITH RECURSIVE n(i) AS \
        (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 6000) SELECT i, zeroblob(3000) FROM n",
    ]);
    let c = bare(dir.path()).unwrap();
    c.execute("PRAGMA cache_size = 200").unwrap();
    c.execute("BEGIN").unwrap();
    let before = resident_kib();
    c.execute("ALTER TABLE t DROP COLUMN a").unwrap();
    assert!(resident_kib() > before + 12_000, "half of the table");
}

#[test]
fn the_index_of_the_log_is_held_in_memory() {
    let dir = directory(&[
        "PRAGMA journal_mode = DELETE; PRAGMA page_size = 512; VACUUM",
        "CREATE TABLE t (a)",
    ]);
    let c = bare(dir.path()).unwrap();
    c.execute("PRAGMA cache_size = 200").unwrap();
    c.execute("BEGIN").unwrap();
    let add_pages = |thousands| {
        for _ in 0..thousands * 10 {
            c.execute("INSERT INTO t VALUES (zeroblob(50800))").unwrap();
        }
    };
    add_pages(10);
    let before = resident_kib();
    add_pages(100);
    assert!(resident_kib() > before + 5_000, "50 bytes for each page");
}

#[test]
fn a_page_count_that_the_header_marks_as_invalid_is_believed() {
    let dir = directory(&["CREATE TABLE t (a); CREATE TABLE u (a)"]);
    let mut file = std::fs::read(dir.path().join("db")).unwrap();
    // The count at offset 28 is valid only while the numbers at offsets 24 and 92 are equal.
    file[31] = 2;
    file[95] ^= 1;
    std::fs::write(dir.path().join("db"), file).unwrap();
    let sql = "PRAGMA page_count";
    assert_eq!(
        sqlite(dir.path()).query_row(sql, [], |row| row.get(0)),
        Ok(3)
    );
    let rows = bare(dir.path())
        .unwrap()
        .prepare(sql)
        .unwrap()
        .run_collect_rows();
    assert_eq!(rows.unwrap(), [[tc::Value::from_i64(2)]]);
}
