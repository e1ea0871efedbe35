//! The default of an added column is one value, whichever node reads it: the primary, a replica that is sent
//! the row, and SQLite from the file. ADD COLUMN writes no row, so each of them puts it in by itself.

use std::path::Path;
use std::sync::Arc;

use rusqlite::types::ValueRef;
use tidegate_engine::snapshot::adopt;
use tidegate_engine::testing::patient_options;
use tidegate_engine::testing::{Primary, Replica, differences};
use tidegate_engine::{Engine, Params, Store, Value};

/// Declarations, and what their columns store.
fn added() -> [(&'static str, Value); 9] {
    [
        ("DECIMAL(10,2) NOT NULL DEFAULT 0.0", Value::Integer(0)),
        ("DECIMAL(10,2) DEFAULT '0.00'", Value::Integer(0)),
        ("NUMERIC DEFAULT -2.0", Value::Integer(-2)),
        ("INTEGER DEFAULT 1e3", Value::Integer(1000)),
        ("NUMERIC DEFAULT '1.50'", Value::Real(1.5)),
        ("BOOLEAN NOT NULL DEFAULT FALSE", Value::Integer(0)),
        ("REAL DEFAULT 1", Value::Real(1.0)),
        ("VARCHAR(5) DEFAULT 7", "7".into()),
        ("TEXT DEFAULT '007'", "007".into()),
    ]
}

/// A table with two rows, which are older than all its columns but the first. A trigger would tell if
/// they were written for clients.
fn statements() -> Vec<String> {
    let mut statements = vec![
        "CREATE TABLE t(id INTEGER PRIMARY KEY)".to_owned(),
        "INSERT INTO t VALUES (1), (2)".to_owned(),
        "CREATE TABLE fired(x)".to_owned(),
        "CREATE TRIGGER tells AFTER UPDATE ON t BEGIN INSERT INTO fired VALUES (1); END".to_owned(),
    ];
    for (at, (declaration, _)) in added().iter().enumerate() {
        statements.push(format!("ALTER TABLE t ADD COLUMN c{at} {declaration}"));
    }
    statements
}

fn expected(ids: &[i64]) -> Vec<Vec<Value>> {
    let row = |id: &i64| {
        let values = added().into_iter().map(|(_, value)| value);
        std::iter::once(Value::Integer(*id)).chain(values).collect()
    };
    ids.iter().map(row).collect()
}

fn start(dir: &Path) -> Arc<Engine> {
    let engine = Engine::open(patient_options(dir)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    engine
}

/// Runs a statement as a client does.
fn run(engine: &Arc<Engine>, sql: &str) -> Vec<Vec<Value>> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let mut session = engine.session();
    let ran = runtime.block_on(session.execute(sql, Params::default(), true));
    ran.unwrap_or_else(|error| panic!("{sql}: {error}")).rows
}

/// Old and new rows hold the same, here and for SQLite.
fn is_stored(engine: Arc<Engine>, dir: &Path) {
    run(&engine, "INSERT INTO t(id) VALUES (3)");
    assert_eq!(
        run(&engine, "SELECT * FROM t ORDER BY id"),
        expected(&[1, 2, 3])
    );
    assert!(run(&engine, "SELECT * FROM fired").is_empty());
    run(&engine, "UPDATE t SET id = 4 WHERE id = 3");
    assert_eq!(run(&engine, "SELECT * FROM fired").len(), 1);
    engine.shutdown();
    drop(engine);
    let store = Store::open(dir).unwrap();
    let file = store.database_path();
    store.close().unwrap();
    assert_eq!(in_sqlite(&file), expected(&[1, 2, 4]));
}

fn in_sqlite(file: &Path) -> Vec<Vec<Value>> {
    let sqlite = rusqlite::Connection::open(file).unwrap();
    let mut statement = sqlite.prepare("SELECT * FROM t ORDER BY id").unwrap();
    let columns = statement.column_count();
    let mut rows = statement.query([]).unwrap();
    let mut found = Vec::new();
    while let Some(row) = rows.next().unwrap() {
        let value = |at| match row.get_ref(at).unwrap() {
            ValueRef::Integer(number) => Value::Integer(number),
            ValueRef::Real(number) => Value::Real(number),
            ValueRef::Text(text) => Value::Text(String::from_utf8(text.to_vec()).unwrap()),
            other => panic!("{other:?}"),
        };
        found.push((0..columns).map(value).collect());
    }
    found
}

#[test]
fn an_added_column_reads_the_same_on_the_primary_a_new_replica_and_in_sqlite() {
    let dir = tempfile::tempdir().unwrap();
    let engine = start(&dir.path().join("n1"));
    for statement in statements() {
        run(&engine, &statement);
    }
    let mut replica = Replica::open(&dir.path().join("n2")).unwrap();
    replica.follow(engine.store()).unwrap();
    assert_eq!(
        differences(engine.store(), &replica.store).unwrap(),
        Vec::<String>::new()
    );
    drop(replica);
    is_stored(engine, &dir.path().join("n1"));
}

#[test]
fn rows_that_an_earlier_version_left_short_are_written_at_the_next_start() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("n1");
    // Without the gate, as that version ran them.
    let mut earlier = Primary::open(&path, "n1", true).unwrap();
    for statement in statements() {
        earlier.run(&statement).unwrap();
    }
    drop(earlier);
    let engine = start(&path);
    let mut replica = Replica::open(&dir.path().join("n2")).unwrap();
    replica.follow(engine.store()).unwrap();
    assert_eq!(
        differences(engine.store(), &replica.store).unwrap(),
        Vec::<String>::new()
    );
    drop(replica);
    is_stored(engine, &path);
}

#[test]
fn short_rows_of_an_imported_file_are_written_at_the_first_start() {
    let dir = tempfile::tempdir().unwrap();
    let (file, path) = (dir.path().join("mine.db"), dir.path().join("n1"));
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    sqlite.execute_batch(&statements().join(";")).unwrap();
    drop(sqlite);
    assert!(adopt::import(&file, &path).unwrap().is_acceptable());
    is_stored(start(&path), &path);
}
