//! FTS5 indexes that do not fit their content.

use tidegate_engine::snapshot::adopt;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params};

/// Imports what C SQLite makes of a script, and gives the first column of each statement's rows.
fn imported(script: &str, statements: &[&str]) -> Vec<String> {
    let dir = tempfile::tempdir().unwrap();
    let (file, data) = (dir.path().join("mine.db"), dir.path().join("data"));
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    sqlite.execute_batch(script).unwrap();
    drop(sqlite);
    let report = adopt::import(&file, &data).unwrap();
    assert!(report.is_acceptable(), "{:?}", report.objections);
    let engine = Engine::open(patient_options(&data)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (mut session, mut texts) = (engine.session(), Vec::new());
    for sql in statements {
        let result = runtime.block_on(session.execute(sql, Params::default(), true));
        let rows = result.expect(sql).rows;
        texts.extend(rows.iter().map(|row| row[0].as_text().unwrap().to_owned()));
    }
    engine.shutdown();
    texts
}

#[test]
fn the_integrity_pragmas_read_search_indexes_as_sqlite_does() {
    let script = "CREATE VIRTUAL TABLE Bad USING fts5(a); CREATE VIRTUAL TABLE good USING fts5(a);
        CREATE TABLE d (a); CREATE VIRTUAL TABLE outside USING fts5(a, content = d); INSERT INTO d VALUES ('left out');
        CREATE TABLE t (a); CREATE TRIGGER t AFTER INSERT ON t BEGIN INSERT INTO good VALUES (NEW.a); END;
        CREATE INDEX corrected ON d (json_insert(json_array(a), '$[#]', NULL), json_array(a) ->> '[0]');
        INSERT INTO bad VALUES ('red'); INSERT INTO good VALUES ('red'); UPDATE bad_content SET c0 = 'blue'";
    let statements = [
        "PRAGMA integrity_check",
        "PRAGMA quick_check(1)",
        "SELECT integrity_check FROM pragma_integrity_check",
        "PRAGMA integrity_check(good)",
        "INSERT INTO bad (bad) VALUES ('rebuild')",
        "BEGIN",
        "INSERT INTO t VALUES ('not yet committed')",
        "PRAGMA integrity_check",
        "COMMIT",
    ];
    let damaged = "malformed inverted index for FTS5 table main.Bad";
    assert_eq!(
        imported(script, &statements),
        [damaged, damaged, damaged, "ok", "ok"]
    );
}

#[test]
fn an_import_indexes_reals_by_the_words_that_they_have_here() {
    // The index that SQLite 3.53 makes of 0.1 + 0.2.
    let script = "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('0.30000000000000004'), ('other');
        UPDATE f_content SET c0 = 0.1 + 0.2 WHERE id = 1";
    let statements = [
        "DELETE FROM f WHERE rowid = 1",
        "SELECT 'found ' || count(*) FROM f('30000000000000004')",
        "PRAGMA integrity_check",
    ];
    assert_eq!(imported(script, &statements), ["found 0", "ok"]);
}

#[test]
fn a_rank_is_stored_in_numbers_that_sqlite_reads() {
    let statements = [
        "INSERT INTO f (f, rank) VALUES ('rank', 'bm25(1e2, 2., x''33'')')",
        "SELECT v FROM f_config WHERE k = 'rank'",
    ];
    let stored = imported("CREATE VIRTUAL TABLE f USING fts5(a, b, c)", &statements);
    assert_eq!(stored, ["bm25(100, 2, x'33')"]);
}
