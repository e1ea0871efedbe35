//! Files of other people's making, taken over and compared with what they were.

use std::path::Path;

use rusqlite::Connection;
use tidegate_e2e::dump::compare;
use tidegate_e2e::test_data;
use tidegate_engine::snapshot::adopt;

fn import(path: &Path) -> (adopt::Report, tempfile::TempDir) {
    let dir = tidegate_e2e::scratch().unwrap();
    let report = adopt::import(path, &dir.path().join("data")).unwrap();
    assert!(report.is_acceptable(), "{:?}", report.objections);
    let found = compare(path, &dir.path().join("data/tidegate.db")).unwrap();
    assert!(found.is_equal(), "{:?}", found.named);
    assert!(found.integrity.is_empty(), "{:?}", found.integrity);
    assert_eq!(found.rows, report.rows());
    (report, dir)
}

#[test]
fn the_chinook_database_arrives_row_for_row() {
    let Some(path) = test_data("chinook.sqlite") else {
        return;
    };
    let before = std::fs::read(&path).unwrap();
    let modified = std::fs::metadata(&path).unwrap().modified().unwrap();
    let (report, _dir) = import(&path);
    assert_eq!((report.tables.len(), report.rows()), (11, 15_607));
    assert!(report.broken_references.is_empty());
    assert_eq!(std::fs::read(&path).unwrap(), before);
    assert_eq!(
        std::fs::metadata(&path).unwrap().modified().unwrap(),
        modified
    );
}

/// What SQLite stores in ways of its own: integers in REAL columns, constants of no bytes,
/// short records of columns added later, long values on overflow pages.
#[test]
fn values_stored_in_unusual_ways_are_read_as_sqlite_reads_them() {
    let dir = tidegate_e2e::scratch().unwrap();
    let path = dir.path().join("odd.db");
    let sqlite = Connection::open(&path).unwrap();
    sqlite
        .execute_batch(
            "PRAGMA page_size = 1024;
             CREATE TABLE v (id INTEGER PRIMARY KEY, r REAL, n NUMERIC, t TEXT, b BLOB, x);
             INSERT INTO v VALUES (-9223372036854775808, 5, '7.0', 7, '7', x''),
               (0, 1e300, 9223372036854775807, '', NULL, 9e999),
               (1, -1e-300, 9223372036854775808, 'a' || char(0) || 'b', zeroblob(5000), -9e999),
               (2, 0, 1, 2.5, 3, 4), (3, 16777217, -1, 'ü', 'ü', 72057594037927936),
               (9223372036854775807, '12abc', '12abc', x'00', 'x', 0.1);
             ALTER TABLE v ADD COLUMN late INTEGER DEFAULT 42;
             ALTER TABLE v ADD COLUMN later REAL DEFAULT 1;
             INSERT INTO v (id) VALUES (50);
             INSERT INTO v (id) VALUES (51)",
        )
        .unwrap();
    sqlite
        .execute_batch(
            "CREATE TABLE k (a TEXT COLLATE NOCASE, b ANY, PRIMARY KEY (a, b DESC)) STRICT;
             INSERT INTO k VALUES ('A', 1), ('a', 1.5), ('b', x'61'), ('B', '61');
             CREATE INDEX k_b ON k (b DESC, a COLLATE RTRIM) WHERE b > 0;
             CREATE TABLE d (id INTEGER PRIMARY KEY DESC, w); INSERT INTO d VALUES (8, 1), (7, 2);
             CREATE TABLE \"we\"\"ird [name]\" (\"a b\", [rowid], `c``d`);
             INSERT INTO \"we\"\"ird [name]\" VALUES (1, 2, 3);
             CREATE VIEW big AS SELECT a FROM k WHERE b > 1;
             CREATE TRIGGER log AFTER INSERT ON d BEGIN INSERT INTO k VALUES (new.w, 1); END;
             PRAGMA user_version = -5; PRAGMA application_id = 1196444487; ANALYZE",
        )
        .unwrap();
    drop(sqlite);
    import(&path);
}

/// A kind of file: its name, whether it is hot, what makes it, and why it is refused, if it is.
type Kind = (&'static str, bool, String, Option<&'static str>);

fn kinds() -> [Kind; 10] {
    let rows = "CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT); CREATE INDEX t_v ON t (v);
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000)
        INSERT INTO t SELECT i, 'value ' || i FROM n;";
    let wal = "PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0;";
    [
        ("rollback journal", false, rows.to_owned(), None),
        ("WAL, closed", false, format!("{wal} {rows}"), None),
        ("hot WAL", true, format!("{wal} {rows}"), None),
        (
            "pages of 512 bytes",
            false,
            format!("PRAGMA page_size = 512; {rows}"),
            None,
        ),
        (
            "pages of 64 KiB",
            false,
            format!("PRAGMA page_size = 65536; {rows}"),
            None,
        ),
        (
            "hot rollback journal",
            true,
            format!("PRAGMA cache_size = 2; {rows} BEGIN; UPDATE t SET v = v || 'x'"),
            Some("hot_journal"),
        ),
        (
            "text that is not UTF-8",
            false,
            format!("{rows} UPDATE t SET v = CAST(x'e9' AS TEXT) WHERE id = 77"),
            Some("text_not_utf8"),
        ),
        (
            "full text search",
            false,
            format!("{rows} CREATE VIRTUAL TABLE f USING fts4 (body)"),
            Some("virtual_table"),
        ),
        (
            "UTF-16",
            false,
            format!("PRAGMA encoding = 'UTF-16'; {rows}"),
            Some("encoding"),
        ),
        (
            "auto_vacuum",
            false,
            format!("PRAGMA auto_vacuum = FULL; {rows}"),
            None,
        ),
    ]
}

/// Files as they lie about in the world. Each is taken and then equal to what it was,
/// or refused with a reason; which of the two is part of the test. Tables that are stored in another form after
/// an import are compared in `table_kinds`.
#[test]
fn files_of_many_kinds_are_taken_or_refused_with_the_reason() {
    for (kind, hot, sql, expected) in kinds() {
        let dir = made_by_sqlite(&sql, hot);
        let path = dir.path().join("file.db");
        let target = dir.path().join("data");
        let found = match adopt::import(&path, &target) {
            Ok(report) => report.objections.first().map(|o| o.reason),
            Err(tidegate_engine::Error::Refused { reason, .. }) => Some(reason),
            Err(other) => panic!("{kind}: {other}"),
        };
        println!(
            "{kind:24} {}",
            found.map_or("taken".to_owned(), |r| format!("refused: {r}"))
        );
        assert_eq!(found, expected, "{kind}");
        if found.is_none() {
            let compared = compare(&path, &target.join("tidegate.db")).unwrap();
            assert!(compared.is_equal(), "{kind}: {:?}", compared.named);
            assert_eq!(compared.rows, 2000, "{kind}");
        }
    }
}

/// A file as its program left it, or, when hot, as a crash of that program left it.
fn made_by_sqlite(sql: &str, hot: bool) -> tempfile::TempDir {
    let live = tidegate_e2e::scratch().unwrap();
    let sqlite = Connection::open(live.path().join("file.db")).unwrap();
    sqlite.execute_batch(sql).unwrap();
    if !hot {
        drop(sqlite);
        return live;
    }
    let left = tidegate_e2e::scratch().unwrap();
    for entry in std::fs::read_dir(live.path()).unwrap() {
        let entry = entry.unwrap();
        std::fs::copy(entry.path(), left.path().join(entry.file_name())).unwrap();
    }
    left
}

#[test]
fn the_update_that_is_advised_for_a_broken_constraint_makes_the_file_acceptable() {
    let dir = tidegate_e2e::scratch().unwrap();
    let path = dir.path().join("broken.db");
    let run = |sql: &str| Connection::open(&path).unwrap().execute_batch(sql).unwrap();
    run(
        r#"CREATE TABLE "A.b" ("c.d", n); INSERT INTO "A.b" VALUES (NULL, 1), (NULL, 1), (5, -1);
           PRAGMA writable_schema = ON;
           UPDATE sqlite_schema SET sql = 'CREATE TABLE "A.b" ("c.d" NOT NULL, n CHECK (n > 0))'"#,
    );
    let objections = adopt::inspect(&path).unwrap().objections;
    assert_eq!(objections.len(), 2, "{objections:?}");
    for objection in objections {
        let at = objection.message.find("UPDATE").expect(&objection.message);
        let update = objection.message[at..].replace("VALUE", "1");
        run(&update.replace("COLUMN", "n").replace("CONDITION", "n > 0"));
    }
    assert_eq!(import(&path).0.rows(), 3);
}

#[test]
fn an_export_of_an_earlier_release_is_imported_with_its_counters() {
    let dir = tidegate_e2e::scratch().unwrap();
    let (path, data) = (dir.path().join("export.db"), dir.path().join("data"));
    let sql = "CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (1), (7);
               DELETE FROM t WHERE id = 7;
               CREATE TABLE __turso_internal_seq___turso_internal_autoincrement_t
                 (value INTEGER PRIMARY KEY, is_called, start, inc, min, max, cycle);
               INSERT INTO __turso_internal_seq___turso_internal_autoincrement_t VALUES (1, 0, 1, 1, 1, 9, 0)";
    Connection::open(&path).unwrap().execute_batch(sql).unwrap();
    let report = adopt::import(&path, &data).unwrap();
    assert!(report.is_acceptable() && report.rows() == 1, "{report:?}");
    let imported = Connection::open(data.join("tidegate.db")).unwrap();
    let one = |sql: &str| -> String { imported.query_row(sql, [], |row| row.get(0)).unwrap() };
    assert_eq!(one("PRAGMA integrity_check"), "ok");
    assert_eq!(
        one("SELECT '' || seq FROM sqlite_sequence WHERE name = 't'"),
        "7"
    );
}
