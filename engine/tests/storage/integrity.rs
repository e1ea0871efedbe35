//! The digest proves tables, the integrity check proves indexes.

use tidegate_engine::checks::digest::{self, KeyRange};
use tidegate_engine::checks::integrity;
use tidegate_engine::{ReadView, Store};

/// A table whose index has lost all its entries: its root page was given to another index.
fn store_with_a_hollow_index(dir: &std::path::Path) -> Store {
    drop(Store::open(dir).unwrap());
    let sqlite = rusqlite::Connection::open(dir.join("tidegate.db")).unwrap();
    sqlite
        .execute_batch(
            "CREATE TABLE t (v); INSERT INTO t VALUES (1), (2), (3);
             CREATE INDEX i ON t (v);
             CREATE TABLE empty (v); CREATE INDEX e ON empty (v);
             PRAGMA writable_schema = 1;
             UPDATE sqlite_schema SET rootpage =
               (SELECT rootpage FROM sqlite_schema WHERE name = 'e') WHERE name = 'i';
             DELETE FROM sqlite_schema WHERE name IN ('e', 'empty');",
        )
        .unwrap();
    drop(sqlite);
    Store::open(dir).unwrap()
}

#[test]
fn an_index_that_lost_its_entries_is_found_by_the_check_and_hides_no_row_from_the_digest() {
    let dir = tempfile::tempdir().unwrap();
    let store = store_with_a_hollow_index(&dir.path().join("data"));
    let mut reader = store.reader().unwrap();
    let mut view = ReadView::begin(&mut reader, store.gate()).unwrap();
    let through_index = view.query_all("SELECT v FROM t INDEXED BY i WHERE v > 0", &[]);
    assert_eq!(through_index.unwrap().len(), 0, "the index is hollow");
    let whole = digest::digest_range(&mut view, "t", KeyRange::ALL).unwrap();
    assert_eq!(whole.rows, 3);
    let found = integrity::check(&mut view).unwrap();
    let missing = |p: &String| p.contains("missing from index i");
    assert!(found.problems.iter().any(missing), "{found:?}");
}

#[test]
fn a_healthy_file_has_no_problems() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(&dir.path().join("data")).unwrap();
    let found = integrity::check(&mut store.reader().unwrap()).unwrap();
    assert_eq!(found.summary(), "ok");
}

#[test]
fn an_index_from_a_machine_that_rounds_differently_is_rebuilt() {
    let dir = tempfile::tempdir().unwrap();
    let behind_its_back = |sql: &str| {
        let sqlite = rusqlite::Connection::open(dir.path().join("tidegate.db")).unwrap();
        sqlite.execute_batch(sql).unwrap();
    };
    let opens_sound = || {
        let store = Store::open(dir.path()).unwrap();
        integrity::check(&mut store.reader().unwrap())
            .unwrap()
            .is_ok()
    };
    assert!(opens_sound());
    behind_its_back(
        "CREATE TABLE t (v); INSERT INTO t VALUES (1), (2), (3); CREATE INDEX i ON t (sin(v))",
    );
    assert!(opens_sound());
    behind_its_back(
        "DROP INDEX i; CREATE INDEX i ON t (sin(v) + 2e-16);
         PRAGMA writable_schema = 1;
         UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON t (sin(v))' WHERE name = 'i'",
    );
    assert!(
        !opens_sound(),
        "on the same machine, a start reads no table"
    );
    behind_its_back(
        "UPDATE _tidegate_meta SET value = substr(value, 1, instr(value, ' ')) || '0' WHERE key = 'indexes_checked'",
    );
    assert!(opens_sound());
}

#[test]
fn a_vector_index_is_the_same_on_every_machine() {
    let dir = tempfile::tempdir().unwrap();
    let notes_machine_after = |sql: &str| {
        let store = Store::open(dir.path()).unwrap();
        store.internal().unwrap().execute(sql, &[]).unwrap();
        drop(store);
        let store = Store::open(dir.path()).unwrap();
        let note =
            "SELECT 1 FROM _tidegate_meta WHERE key = 'indexes_checked' AND value LIKE '% %'";
        !store
            .reader()
            .unwrap()
            .query_all(note, &[])
            .unwrap()
            .is_empty()
    };
    assert!(!notes_machine_after("CREATE TABLE t (e F32_BLOB(3))"));
    assert!(!notes_machine_after(
        "CREATE INDEX i ON t (e) WHERE
         CASE WHEN e IS NOT NULL THEN vector_distance_cos(e, vector32(zeroblob(12))) IS 'vector index' END"
    ));
    assert!(notes_machine_after(
        "CREATE INDEX j ON t (vector_distance_cos(e, vector32('[1, 2, 3]')))"
    ));
    assert!(!notes_machine_after("DROP INDEX j"));
}
