//! Whatever a file is like, all of it arrives, and works as if it had been made here.

use std::path::Path;

use rusqlite::Connection;
use tidegate_engine::Store;
use tidegate_engine::snapshot::adopt;
use tidegate_engine::testing::{self, Primary};

use super::{file, inspect, reasons};

const TWO_THOUSAND: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE);
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
    INSERT INTO t SELECT i, 'value ' || i FROM n";

/// The closed database, as C SQLite reads it.
fn with_sqlite(data_dir: &Path, sql: &str) -> String {
    let sqlite = Connection::open(data_dir.join("tidegate.db")).unwrap();
    let check = sqlite.query_row("PRAGMA integrity_check", [], |row| row.get::<_, String>(0));
    assert_eq!(check.unwrap(), "ok");
    let row = sqlite.query_row(sql, [], |row| row.get::<_, rusqlite::types::Value>(0));
    format!("{:?}", row.unwrap())
}

/// Writers before SQLite 3.7.0 leave it so. The engine took the last pages for free.
#[test]
fn a_file_whose_header_has_a_stale_number_of_pages_keeps_all_its_rows() {
    let dir = tempfile::tempdir().unwrap();
    let path = file(dir.path(), TWO_THOUSAND);
    let mut bytes = std::fs::read(&path).unwrap();
    let pages = u32::from_be_bytes(bytes[28..32].try_into().unwrap());
    bytes[28..32].copy_from_slice(&(pages - 5).to_be_bytes());
    bytes[92..96].copy_from_slice(&1u32.to_be_bytes());
    std::fs::write(&path, bytes).unwrap();
    let data_dir = dir.path().join("data");
    let report = adopt::import(&path, &data_dir).unwrap();
    assert!(report.is_acceptable(), "{report:?}");
    assert_eq!(report.rows(), 2000);
    assert_eq!(
        with_sqlite(&data_dir, "SELECT count(*) FROM t"),
        "Integer(2000)"
    );
}

/// The SQLite of macOS leaves 12 bytes at the end of each page.
#[test]
fn pages_that_end_in_reserved_bytes_are_taken_and_written() {
    for reserved in [4, 12, 32] {
        let dir = tempfile::tempdir().unwrap();
        let path = file(dir.path(), "PRAGMA user_version = 1");
        let mut bytes = std::fs::read(&path).unwrap();
        bytes[20] = reserved;
        bytes[105..107].copy_from_slice(&(4096 - u16::from(reserved)).to_be_bytes());
        std::fs::write(&path, bytes).unwrap();
        Connection::open(&path)
            .unwrap()
            .execute_batch(TWO_THOUSAND)
            .unwrap();
        let data_dir = dir.path().join("data");
        let report = adopt::import(&path, &data_dir).unwrap();
        assert!(report.is_acceptable(), "{report:?}");
        let store = Store::open(&data_dir).unwrap();
        let mut writer = store.capturing(true).unwrap();
        let sql = "INSERT INTO t (v) SELECT v || zeroblob(id * 9) FROM t WHERE id < 999";
        writer.execute(sql, &[]).unwrap();
        drop(writer);
        store.close().unwrap();
        assert_eq!(
            with_sqlite(&data_dir, "SELECT count(*) FROM t"),
            "Integer(2998)"
        );
    }
}

#[test]
fn a_file_that_was_cut_off_is_told_so() {
    let dir = tempfile::tempdir().unwrap();
    let path = file(dir.path(), TWO_THOUSAND);
    let bytes = std::fs::read(&path).unwrap();
    std::fs::write(&path, &bytes[..bytes.len() - 4096 * 3]).unwrap();
    let error = adopt::inspect(&path).unwrap_err().to_string();
    assert!(error.contains("truncated"), "{error}");
}

/// What migration tools do: a new table, the rows, the old one dropped, the new one renamed.
#[test]
fn a_table_with_capitals_is_rebuilt_like_one_that_was_made_here() {
    let dir = tempfile::tempdir().unwrap();
    let path = file(
        dir.path(),
        "CREATE TABLE \"Post\" (id INTEGER PRIMARY KEY AUTOINCREMENT, \"Title\" TEXT UNIQUE);
         CREATE INDEX \"Post_Idx\" ON \"Post\" (\"Title\", id);
         CREATE TRIGGER \"postTouched\" AFTER UPDATE ON \"Post\" BEGIN DELETE FROM \"Tag\"; END;
         CREATE TABLE \"Tag\" (a); CREATE VIEW \"Titles\" AS SELECT \"Title\" FROM \"Post\";
         INSERT INTO \"Post\" VALUES (1, 'a'), (2, 'b'), (9, 'c'); DELETE FROM \"Post\" WHERE id = 9",
    );
    let data_dir = dir.path().join("data");
    adopt::import(&path, &data_dir).unwrap();
    for round in 0..3 {
        let mut primary = Primary::open(&data_dir, "n1", true).unwrap();
        for sql in [
            "CREATE TABLE \"new_Post\" (id INTEGER PRIMARY KEY AUTOINCREMENT, \"Title\" TEXT UNIQUE)",
            "INSERT INTO \"new_Post\" SELECT * FROM \"Post\"",
            "DROP VIEW \"Titles\"",
            "DROP TABLE \"Post\"",
            "ALTER TABLE \"new_Post\" RENAME TO \"Post\"",
            "CREATE INDEX \"Post_Idx\" ON \"Post\" (\"Title\", id)",
            "CREATE VIEW \"Titles\" AS SELECT \"Title\" FROM \"Post\"",
            "INSERT INTO \"Post\" (\"Title\") VALUES (random())",
        ] {
            primary
                .run(sql)
                .unwrap_or_else(|error| panic!("{sql}: {error}"));
        }
        let found = primary.rows("SELECT count(*) FROM \"Titles\"").unwrap();
        assert_eq!(found, [[tidegate_engine::Value::Integer(3 + round)]]);
        drop(primary);
        Store::open(&data_dir).unwrap().close().unwrap();
        assert_eq!(
            with_sqlite(
                &data_dir,
                "SELECT count(*) FROM sqlite_schema WHERE tbl_name LIKE 'post'"
            ),
            "Integer(3)"
        );
    }
}

/// Indexes of every kind; none of them may need the engine's slow check.
const INDEXED: &str = "CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT COLLATE NOCASE, b REAL, c, d NUMERIC, UNIQUE (a, id));
    INSERT INTO t VALUES (-5, 'Ab', 5, x'00ff', '7.0'), (0, 'aB', -0.0, NULL, 9007199254740993),
      (1, 'b ', 1e300, 'ü', -9223372036854775808), (2, 'B', 2.5, 'u', NULL), (3, NULL, NULL, 3, 1e17),
      (4, '', 9007199254740994, '', 0.1), (5, NULL, 16777217, 3.0, '12abc');
    WITH RECURSIVE n (i) AS (SELECT 10 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
    INSERT INTO t SELECT i, 'Name ' || (i * 7919 % 1000), i / 4.0, zeroblob(i * 3), i % 17 FROM n;
    ALTER TABLE t ADD COLUMN late INTEGER DEFAULT 4; INSERT INTO t (id, late) VALUES (2000, 5);
    CREATE INDEX i_a ON t (a DESC, b); CREATE INDEX i_b ON t (b); CREATE INDEX i_c ON t (c, d DESC);
    CREATE INDEX i_d ON t (d, a COLLATE BINARY); CREATE INDEX i_trim ON t (a COLLATE RTRIM);
    CREATE INDEX i_late ON t (late); CREATE UNIQUE INDEX i_part ON t (a, b) WHERE b > 100;
    CREATE INDEX i_expr ON t (lower(a), d + 1); CREATE INDEX i_null ON t (c) WHERE c IS NOT NULL";

#[test]
fn sound_indexes_are_known_by_reading_them_once() {
    for page_bytes in [512, 4096] {
        let dir = tempfile::tempdir().unwrap();
        let path = file(
            dir.path(),
            &format!("PRAGMA page_size = {page_bytes}; {INDEXED}"),
        );
        let data_dir = dir.path().join("data");
        let report = adopt::import(&path, &data_dir).unwrap();
        assert!(report.is_acceptable(), "{report:?}");
        assert_eq!(testing::index_in_doubt(&data_dir).unwrap(), None);
    }
}

#[test]
fn an_index_that_does_not_fit_its_table_is_an_objection() {
    for wrong in ["t (b)", "t (a DESC)"] {
        let report = inspect(&format!(
            "CREATE TABLE t (a, b); INSERT INTO t VALUES (1, 5), (2, 4), (3, 3); CREATE INDEX i ON t (a);
             PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON {wrong}'
             WHERE name = 'i'"
        ));
        assert!(!report.is_acceptable(), "{wrong}");
        assert!(
            reasons(&report)
                .iter()
                .all(|(_, reason)| *reason == "corrupt")
        );
        assert!(report.objections[0].message.contains('i'), "{report:?}");
    }
}

/// The engine believes such rules, and leaves out rows that break them.
#[test]
fn rows_that_break_a_rule_of_their_table_are_an_objection() {
    for (table, row, said) in [
        ("t (a, b NOT NULL)", "1, NULL", "NULL"),
        ("t (a, b CHECK (b > 0))", "1, -1", "CHECK"),
        ("t (a INT, b INT) STRICT", "1, 2", ""),
    ] {
        let sql = format!(
            "CREATE TABLE {table}; PRAGMA ignore_check_constraints = ON; PRAGMA writable_schema = ON;
             UPDATE sqlite_schema SET sql = 'CREATE TABLE t (a, b)'"
        );
        let dir = tempfile::tempdir().unwrap();
        let path = file(dir.path(), &sql);
        let sqlite = Connection::open(&path).unwrap();
        let repair = format!(
            "INSERT INTO t VALUES ({row}); PRAGMA writable_schema = ON;
             UPDATE sqlite_schema SET sql = 'CREATE TABLE {table}'"
        );
        sqlite.execute_batch(&repair).unwrap();
        drop(sqlite);
        let report = adopt::inspect(&path).unwrap();
        let messages: Vec<&str> = report
            .objections
            .iter()
            .map(|o| o.message.as_str())
            .collect();
        let is_told = messages.iter().any(|message| message.contains(said));
        assert_eq!(is_told, !said.is_empty(), "{table}: {messages:?}");
    }
}
