//! No index or generated column lets a primary commit what its copies cannot reproduce.

use tidegate_engine::testing::{Copies, Primary};

use crate::support::{Node, run};

/// Runs a script on a database in which `earlier` has run without any guard. A statement must fail if `--` and words of
/// its error follow it.
async fn play(earlier: &str, script: &str) {
    let node = Node::start_with(|options| {
        let mut unguarded = Primary::open(&options.data_dir, "n1", true).unwrap();
        unguarded.script(earlier).unwrap();
    });
    let (mut session, store) = (node.session(), node.engine.store());
    let mut copies: Option<Copies> = earlier.is_empty().then(|| node.copies());
    for line in script.lines() {
        match (run(&mut session, line).await, line.split_once("-- ")) {
            (Ok(_), None) => {}
            (Err(error), Some((_, words))) if error.to_string().contains(words) => {}
            (outcome, _) => panic!("{line}: {outcome:?}"),
        }
        if let Some(copies) = &mut copies {
            copies.feed(store).expect(line);
        }
    }
    copies
        .unwrap_or_else(|| node.copies())
        .check(store)
        .unwrap();
}

#[tokio::test]
async fn a_stored_expression_reads_neither_the_clock_nor_the_time_zone() {
    let script = "CREATE TABLE t (id INTEGER PRIMARY KEY, a, b DEFAULT '+1 day')
        INSERT INTO t (a) VALUES ('now'), ('2024-01-01')
        CREATE INDEX i ON t (julianday(a, b)) -- non-deterministic use of julianday() in an index
        CREATE INDEX skips ON t (CASE WHEN a GLOB '2*' THEN date(a) END)
        CREATE INDEX part ON t (date(a)) WHERE a GLOB '2*'
        UPDATE t SET a = 'subsec' WHERE id = 1
        ALTER TABLE t ADD g AS (time(a)) -- non-deterministic use of time() in a generated column
        DELETE FROM t WHERE id = 1
        CREATE INDEX i ON t (julianday(a, b))
        BEGIN
        INSERT INTO t (a) VALUES ('2024-01-02'), ('NOW') -- non-deterministic
        INSERT OR IGNORE INTO t (a) VALUES (x'6e6f7700ff') -- non-deterministic
        INSERT INTO t (id) VALUES (2) ON CONFLICT DO UPDATE SET a = 'subsecond' -- non-deterministic
        UPDATE t SET b = 'localtime' WHERE julianday(a, b) > 0 -- non-deterministic
        UPDATE t SET b = 'subsec'
        CREATE INDEX j ON t (a) WHERE a > CURRENT_DATE -- non-deterministic functions prohibited
        COMMIT
        CREATE TABLE p (k PRIMARY KEY)
        CREATE TABLE c (k REFERENCES p ON UPDATE CASCADE, g AS (strftime('%f', k)))
        INSERT INTO p VALUES (1)
        INSERT INTO c VALUES (1)
        UPDATE p SET k = 'subsec' -- non-deterministic
        CREATE TRIGGER copy AFTER INSERT ON p BEGIN INSERT INTO t (a) VALUES (new.k); END
        INSERT INTO p VALUES ('now') -- non-deterministic
        CREATE TABLE d (doc)
        CREATE INDEX member ON d (doc ->> 0)
        CREATE INDEX day ON d (date(doc ->> 0))
        INSERT INTO d VALUES ('[1]')
        UPDATE d SET doc = '[\"now\"]' WHERE doc ->> 0 = 1 -- non-deterministic";
    play("", script).await;
}

#[tokio::test]
async fn an_index_does_not_depend_on_whether_a_text_was_written_as_json() {
    let script = "CREATE TABLE t (a, b, g AS (json_array(coalesce(a, 1))), h AS (length(g)))
        CREATE INDEX edited ON t (json_set(a, '$[0]', 2))
        INSERT INTO t (a) VALUES (json_array(1))
        CREATE INDEX i ON t (h)
        CREATE INDEX j ON t (json_quote(b))
        INSERT INTO t (a) VALUES (json_array(1)) -- append || ''
        UPDATE t SET b = json_array(1) -- append || ''
        INSERT INTO t VALUES (json_array(1) || '', '[1]')
        CREATE TABLE required (a, g AS (json_object('k', a) ->> '$.k.x') NOT NULL)
        INSERT INTO required VALUES (json_object('x', 1)) -- append || ''
        CREATE TABLE typed (a TEXT, g INT AS (json_array(a) ->> '$[0].x'), h INT AS (iif(g, 1, 'x'))) STRICT
        INSERT INTO typed VALUES (json_object('x', 1)) -- append || ''
        CREATE TABLE failing (a, g AS (json(coalesce(json_array(a) ->> '$[0].x', 'bad'))))
        INSERT INTO failing VALUES (json_object('x', 1)) -- malformed JSON";
    play("", script).await;
}

#[tokio::test]
async fn a_definition_under_which_replicas_could_not_write_is_refused() {
    let script = "CREATE TABLE t (a, b REFERENCES missing)
        CREATE TRIGGER idle AFTER DELETE ON t BEGIN DELETE FROM missing; END
        CREATE INDEX i ON t (a) WHERE rowid > 1 -- replicas could not apply
        BEGIN
        CREATE INDEX i ON t (a) WHERE oid > 1 -- replicas could not apply
        CREATE INDEX i ON t (a) WHERE a > 1
        COMMIT
        CREATE TABLE missing (id INTEGER PRIMARY KEY)
        INSERT INTO t VALUES (2, 2) -- FOREIGN KEY
        INSERT INTO t VALUES (2, NULL)
        CREATE TABLE s (a TEXT) STRICT
        INSERT INTO s VALUES ('1.5'), ('2'), (NULL)
        BEGIN
        ALTER TABLE s ADD g INT AS (a) -- cannot store REAL value in INT column s.g
        ALTER TABLE s ADD g REAL AS (a)
        COMMIT
        CREATE TRIGGER early BEFORE UPDATE ON s BEGIN SELECT 1; END
        CREATE TRIGGER first BEFORE INSERT ON s BEGIN SELECT 1; END
        UPDATE s SET a = 'x' -- cannot store
        INSERT OR IGNORE INTO s VALUES ('x') -- cannot store";
    play("", script).await;
}

#[tokio::test]
async fn a_database_that_has_such_an_index_refuses_the_harmful_writes_until_it_is_dropped() {
    let earlier = "CREATE TABLE t (a, b)
        INSERT INTO t VALUES (1, 1), (2, 2)
        CREATE INDEX by_id ON t (a) WHERE rowid > 1
        CREATE TABLE u (a, b)
        CREATE INDEX by_day ON u (julianday(a))
        INSERT INTO u VALUES ('now', 1), (2, 2)
        CREATE TABLE v (a)
        CREATE INDEX due ON v (a) WHERE a > CURRENT_TIMESTAMP";
    let script = "UPDATE t SET b = 5 -- replicas could not apply
        CREATE INDEX IF NOT EXISTS by_id ON t (a) WHERE rowid > 1
        DELETE FROM t WHERE b = 2
        UPDATE u SET b = 5 WHERE b = 1 -- non-deterministic
        UPDATE u SET b = 5 WHERE b = 2
        DELETE FROM v -- index due reads the clock
        DROP INDEX by_id
        DROP INDEX by_day
        DROP TABLE v
        UPDATE t SET b = 5
        UPDATE u SET a = NULL WHERE a = 'now'
        CREATE INDEX by_day ON u (julianday(a))";
    play(earlier, script).await;
}

#[tokio::test]
async fn a_replica_updates_a_parent_whose_index_is_missing_or_has_another_order() {
    let script = "CREATE TABLE c (a, b, FOREIGN KEY (a, b) REFERENCES p (a, b))
        CREATE TABLE p (a, b, n)
        INSERT INTO p SELECT value, value, 0 FROM generate_series(1, 100)
        UPDATE p SET n = 1
        CREATE UNIQUE INDEX reversed ON p (b, a)
        UPDATE p SET n = 2";
    play("", script).await;
}
