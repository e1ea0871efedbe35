//! What a database of an earlier release has computed with the engine's functions and arrows.

use std::path::Path;
use std::sync::Arc;

use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params, Store};

/// The engine drops the empty string, so that this is `n1` for it, and `n2` for SQLite.
const WORD: &str = "'n' || json_array_length(json_insert(doc, '$[#]', ''))";
const CHECK: &str = "INSERT INTO f (f, rank) VALUES ('integrity-check', 1)";

fn start(dir: &Path) -> Arc<Engine> {
    let engine = Engine::open(patient_options(dir)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    engine
}

/// Runs each line, and gives the texts in the first column, and the codes of errors.
fn told(engine: &Arc<Engine>, script: &str) -> String {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let (mut session, mut texts) = (engine.session(), Vec::new());
    for sql in script.lines() {
        match runtime.block_on(session.execute(sql, Params::default(), true)) {
            Ok(result) => texts.extend(
                result
                    .rows
                    .iter()
                    .map(|row| row[0].as_text().unwrap_or("-").to_owned()),
            ),
            Err(tidegate_engine::Error::Sql { code, .. }) => texts.push(code.to_string()),
            Err(error) => panic!("{sql}: {error}"),
        }
    }
    texts.join(" ")
}

#[test]
fn a_search_index_follows_the_functions_that_compute_its_content() {
    let search = "CREATE VIRTUAL TABLE f USING fts5(word, content = Shown, content_rowid = id)";
    let views = format!(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, doc)
        CREATE VIEW Below AS SELECT id, (SELECT {WORD}) AS word FROM t
        CREATE VIEW shown AS SELECT * FROM BELOW"
    );
    let column = format!("CREATE TABLE shown (id INTEGER PRIMARY KEY, doc, word AS ({WORD}))");
    for (table, first, second) in [
        ("t", &*views, search),
        ("t", search, &views),
        ("shown", &column, search),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let engine = start(dir.path());
        let rows = format!("INSERT INTO {table} VALUES (1, '[1]'), (2, '[2]')");
        assert_eq!(
            told(
                &engine,
                &[first, second, &rows, "SELECT word FROM f"].join("\n")
            ),
            "n2 n2"
        );
        engine.shutdown();
        drop(engine);
        let store = Store::open(dir.path()).unwrap();
        (store
            .internal()
            .unwrap()
            .execute("DROP TABLE _tidegate_aux_functions_2", &[]))
        .unwrap();
        drop(store);

        let engine = start(dir.path());
        let add =
            |id| format!("INSERT INTO f (rowid, word) SELECT id, word FROM shown WHERE id = {id}");
        let found = "SELECT rowid || highlight(f, 0, '<', '>') FROM f('n1')
            SELECT rowid || highlight(f, 0, '[', ']') FROM f('n2')";
        assert_eq!(told(&engine, &[&add(1), found].join("\n")), "1<n1>");
        assert_eq!(engine.correct_functions().unwrap().rebuilt, ["f"]);
        assert_eq!(told(&engine, found), "1[n2]", "row 2 stays left out");
        let script = [
            "BEGIN",
            &add(2),
            found,
            "COMMIT",
            CHECK,
            "DELETE FROM f WHERE f MATCH 'n2'",
            found,
        ];
        assert_eq!(told(&engine, &script.join("\n")), "1[n2] 2[n2]");
        engine.shutdown();
    }
}

#[test]
fn a_table_with_a_misread_arrow_is_made_again_unless_its_rows_object() {
    const TABLE: &str = "CREATE TABLE Pairs (id INTEGER PRIMARY KEY AUTOINCREMENT, doc CHECK (doc ->> '[0]' > 0), word AS (doc ->> '[1]'))";
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path()).unwrap();
    for sql in [TABLE, "CREATE TABLE broken (doc CHECK (doc ->> '[0]' > 0))"] {
        store.internal().unwrap().execute(sql, &[]).unwrap();
    }
    drop(store);
    let engine = start(dir.path());
    let others = "CREATE TABLE child (id REFERENCES pairs ON DELETE CASCADE)
        CREATE UNIQUE INDEX words ON pairs (word, doc)
        CREATE VIRTUAL TABLE f USING fts5(word, content = pairs, content_rowid = id)
        CREATE TRIGGER fill AFTER INSERT ON pairs BEGIN INSERT INTO f (rowid, word) VALUES (NEW.id, NEW.word); END";
    assert_eq!(told(&engine, others), "");
    let before = r#"INSERT INTO pairs VALUES (5, '[1,"red"]')
        INSERT INTO child VALUES (5)
        INSERT INTO broken VALUES ('[0]')
        SELECT word FROM pairs"#;
    assert_eq!(told(&engine, before), "-");
    assert_eq!(engine.renew_tables().unwrap(), ["pairs"]);
    assert!(engine.renew_tables().unwrap().is_empty());
    let after = format!(
        r#"INSERT INTO pairs (doc) VALUES ('[2,"red"]')
        INSERT INTO pairs (doc) VALUES ('[0]')
        SELECT rowid || word FROM f('red')
        SELECT id || doc FROM child, broken
        {CHECK}
        PRAGMA integrity_check
        SELECT sql FROM sqlite_schema WHERE name = 'Pairs'"#
    );
    assert_eq!(
        told(&engine, &after),
        format!("SQLITE_CONSTRAINT_CHECK 5red 6red 5[0] ok {TABLE}")
    );
    engine.shutdown();
}

#[test]
fn an_old_index_with_a_computed_operand_takes_upserts_before_and_after_its_rebuild() {
    const KEY: &str = "d ->> iif(k GLOB 'a*', '[1]', 0)";
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path()).unwrap();
    let old = format!(
        "CREATE TABLE t (d, k)
        CREATE UNIQUE INDEX found ON t ({KEY})
        INSERT INTO t VALUES ('[5,6]', 'a'), ('[1]', 'b')"
    );
    for sql in old.lines() {
        store.internal().unwrap().execute(sql, &[]).unwrap();
    }
    drop(store);
    let engine = start(dir.path());
    let upsert = |row| {
        format!("INSERT INTO t VALUES ({row}) ON CONFLICT ({KEY}) DO NOTHING\nSELECT d FROM t")
    };
    assert_eq!(told(&engine, &upsert("'[1,2]', 'b'")), "[5,6] [1]");
    assert_eq!(engine.correct_functions().unwrap().rebuilt, ["found"]);
    assert_eq!(told(&engine, &upsert("'[7,6]', 'a'")), "[5,6] [1]");
    engine.shutdown();
}

#[test]
fn old_rows_with_rare_values_become_right() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path()).unwrap();
    let old = r#"CREATE TABLE t (d, g AS (d -> 0))
        CREATE INDEX of_column ON t (g)
        CREATE INDEX rare ON t (d -> 0)
        CREATE INDEX usual ON t (d -> 1)
        INSERT INTO t VALUES ('["\v", 1]')"#;
    for sql in old.lines() {
        store.internal().unwrap().execute(sql, &[]).unwrap();
    }
    drop(store);
    let engine = start(dir.path());
    let read = "SELECT g FROM t\nSELECT d -> 0 FROM t INDEXED BY rare WHERE d -> 0 > ''\nPRAGMA integrity_check";
    assert_eq!(told(&engine, read), r#""\u0009" "\u0009" ok"#);
    assert_eq!(
        engine.correct_functions().unwrap().rebuilt,
        ["of_column", "rare"]
    );
    assert_eq!(told(&engine, "UPDATE t SET d = d || ' '"), "");
    assert_eq!(told(&engine, read), r#""\u000b" "\u000b" ok"#);
    engine.shutdown();
}
