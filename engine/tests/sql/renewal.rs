//! Triggers that were stored in words which the engine answers wrongly.

use std::sync::Arc;

use tidegate_engine::snapshot::adopt;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Params, Value};

const FILE: &str = "
    CREATE TABLE c (id INTEGER PRIMARY KEY, done); CREATE TABLE p (id, done); CREATE TABLE log (what);
    CREATE TABLE other (a);
    INSERT INTO p VALUES (4, 0), (7, NULL), (7, 1);
    CREATE TRIGGER first AFTER INSERT ON c BEGIN INSERT INTO log VALUES ('first'); END;
    CREATE TRIGGER \"Sweeps\" AFTER INSERT ON c BEGIN
        INSERT INTO log VALUES ('sweeps'); DELETE FROM p WHERE (done, id) NOT IN (SELECT done, id FROM c); END;
    CREATE TRIGGER last AFTER INSERT ON c WHEN NEW.id IN (SELECT '7') BEGIN INSERT INTO log VALUES ('last'); END;
    CREATE TABLE person (id INTEGER PRIMARY KEY, email); CREATE INDEX lower_email ON person (lower(email));
    CREATE TRIGGER joins AFTER UPDATE ON person BEGIN
        INSERT INTO log SELECT p.id FROM person p JOIN c ON c.done = lower(p.email) WHERE c.id > 0; END;
    CREATE TABLE job (id INTEGER PRIMARY KEY); INSERT INTO job VALUES (1), (2), (3), (4);
    CREATE VIEW next AS SELECT id FROM job WHERE id IN (SELECT id FROM job EXCEPT SELECT 0 LIMIT 1);
    CREATE TRIGGER takes AFTER INSERT ON log WHEN NEW.what = 'first' BEGIN
        DELETE FROM job WHERE id IN (SELECT id FROM job UNION SELECT 9 LIMIT 1); END;
    CREATE TRIGGER takes_next AFTER DELETE ON job WHEN OLD.id = 1 BEGIN
        DELETE FROM job WHERE id IN (SELECT id FROM next); END;
    CREATE TRIGGER refused AFTER INSERT ON other BEGIN
        INSERT INTO log SELECT id FROM (SELECT max(done), id FROM p); END;";

#[test]
fn an_imported_trigger_does_what_it_did_in_sqlite() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("mine.db");
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    sqlite.execute_batch(FILE).unwrap();
    drop(sqlite);
    let data = dir.path().join("data");
    assert!(adopt::import(&file, &data).unwrap().is_acceptable());
    let engine = Engine::open(patient_options(&data)).unwrap();
    engine.start_primary("n1", "test").unwrap();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let renew = |engine: &Arc<Engine>| runtime.block_on(engine.renew_triggers()).unwrap();
    assert_eq!(
        renew(&engine),
        ["Sweeps", "last", "joins", "takes", "takes_next"]
    );
    assert_eq!(renew(&engine), [""; 0], "once is enough");
    let mut session = engine.session();
    let sqlite = rusqlite::Connection::open(&file).unwrap();
    let insert = "INSERT INTO c VALUES (7, 1)";
    sqlite.execute_batch(insert).unwrap();
    runtime.block_on(session.execute_script(insert)).unwrap();
    for sql in [
        "SELECT id || ' ' || ifnull(done, '-') FROM p",
        "SELECT what FROM log",
        "SELECT 'job ' || id FROM job UNION ALL SELECT 'next ' || id FROM next",
    ] {
        let asked = runtime.block_on(session.execute(sql, Params::default(), true));
        let ours: Vec<String> = asked
            .unwrap()
            .rows
            .iter()
            .map(|row| {
                row.first()
                    .and_then(Value::as_text)
                    .unwrap_or_default()
                    .to_owned()
            })
            .collect();
        let mut statement = sqlite.prepare(sql).unwrap();
        let theirs = statement.query_map([], |row| row.get(0)).unwrap();
        let theirs: Vec<String> = theirs.map(Result::unwrap).collect();
        assert_eq!(ours, theirs, "{sql}");
    }
    engine.shutdown();
}
