//! WITHOUT ROWID tables are visited in the order of their key.

use tidegate_engine::{Params, Value};

use super::Twins;

const SLOTS: &str = "
    CREATE TABLE slot(pos INT PRIMARY KEY, item) WITHOUT ROWID;
    INSERT INTO slot VALUES (3, 'c'), (5, 'e'), (2, 'b'), (1, 'a');
    CREATE TABLE p(a TEXT, b INT, c TEXT, n INT, PRIMARY KEY (a COLLATE NOCASE, b DESC)) WITHOUT ROWID;
    CREATE UNIQUE INDEX p_n ON p(n);
    INSERT INTO p VALUES ('B', 1, 'z', 3), ('a', 1, 'y', 2), ('a', 2, 'x', 1);
    CREATE TABLE log(x); CREATE TABLE signal(n);";
const TRIGGERS: &str = "
    CREATE TRIGGER moved AFTER UPDATE ON slot BEGIN INSERT INTO log VALUES (old.item || new.pos); END;
    CREATE TRIGGER gone BEFORE DELETE ON slot BEGIN INSERT INTO log VALUES (old.item); END;";

#[test]
fn a_write_changes_the_rows_in_key_order() {
    let mut twins = Twins::with(SLOTS);
    for triggers in ["", TRIGGERS] {
        twins.run(triggers);
        for write in [
            "UPDATE slot SET pos = pos - 1",
            "UPDATE slot SET pos = pos + 1",
            "UPDATE slot SET pos = 10 + pos % 4",
            "UPDATE OR REPLACE slot SET pos = pos - 1",
            "UPDATE OR REPLACE slot SET pos = pos + 1",
            "UPDATE OR IGNORE slot SET pos = 9 WHERE item > 'a'",
            "UPDATE OR FAIL slot SET pos = 10 + pos % 4",
            "UPDATE OR FAIL p SET n = 10 + n % 2",
            "UPDATE slot AS s SET (pos, item) = (s.pos - (SELECT min(pos) FROM slot), 'x')",
            "UPDATE slot SET item = (SELECT group_concat(item) FROM slot s WHERE s.pos = slot.pos - 1)",
            "WITH d AS (SELECT 1 n UNION ALL SELECT 1) UPDATE slot SET pos = pos - n FROM d",
            "UPDATE slot SET pos = pos - 1 + 0 * last_insert_rowid()",
            "UPDATE p SET n = n - 1, b = b + 1 RETURNING c, n+1",
            "DELETE FROM slot WHERE pos IN (SELECT n FROM p) RETURNING item",
            "INSERT INTO log SELECT c FROM p WHERE b = 1",
        ] {
            twins.same(&format!(
                "BEGIN
                 /* as with ORDER BY */ {write}
                 SELECT *, changes() FROM slot
                 SELECT * FROM p
                 SELECT * FROM log ORDER BY rowid
                 ROLLBACK"
            ));
        }
    }
    let (sql, values) = (
        "UPDATE slot SET pos = pos - ? WHERE pos < :end",
        [1, 5].map(Value::Integer),
    );
    assert_eq!(
        twins.difference(sql, Params::positional(values.clone()), &values),
        None
    );
    twins.same("SELECT *, changes() FROM slot");
}

#[test]
fn foreign_keys_are_judged_after_the_last_row() {
    Twins::with(SLOTS).same(
        "CREATE TABLE child(pos INT REFERENCES slot)
         INSERT INTO child VALUES (1), (2)
         UPDATE slot SET pos = pos - 1
         UPDATE slot SET pos = pos - 1
         UPDATE OR ROLLBACK slot SET pos = 9
         SELECT * FROM slot",
    );
}

#[test]
fn a_condition_that_no_index_answers_keeps_the_order() {
    Twins::with(SLOTS).same(
        "SELECT c FROM p WHERE b = 1 LIMIT 1
         SELECT c FROM p WHERE c > 'a' AND n <> 7 LIMIT 1
         SELECT item FROM slot WHERE pos > 0 LIMIT 1
         SELECT item FROM slot WHERE pos IN (3, 1) LIMIT 1
         SELECT item FROM slot WHERE pos BETWEEN 0 AND 9 LIMIT 1
         SELECT item FROM slot WHERE pos % 2 OR pos = 2 LIMIT 1
         SELECT (SELECT group_concat(c) FROM p WHERE b < 9), * FROM (SELECT item FROM slot WHERE item < 'x' LIMIT 1)
         CREATE TRIGGER g AFTER INSERT ON signal BEGIN INSERT INTO log SELECT c FROM p WHERE b = new.n; INSERT INTO log SELECT group_concat(item) FROM slot; END
         ALTER TABLE p RENAME TO q
         ALTER TABLE slot RENAME COLUMN item TO thing
         ALTER TABLE slot RENAME COLUMN pos TO place
         INSERT INTO signal VALUES (1)
         SELECT * FROM log ORDER BY rowid",
    );
}

#[test]
fn a_trigger_is_refused_where_the_order_decides_a_conflict() {
    let mut twins = Twins::with(SLOTS);
    twins.same(
        "CREATE TRIGGER g AFTER INSERT ON signal BEGIN UPDATE OR REPLACE slot SET pos = pos - new.n; END
         INSERT INTO signal VALUES (10), (0), (-10)
         ALTER TABLE slot RENAME COLUMN pos TO place
         ALTER TABLE slot RENAME TO list
         SELECT sql FROM sqlite_schema WHERE name = 'g'
         SELECT * FROM list",
    );
    twins.fail_with("key_order", "INSERT INTO signal VALUES (1)");
    twins.run("CREATE TRIGGER h AFTER INSERT ON log BEGIN UPDATE OR IGNORE p SET n = new.x; END");
    twins.fail_with("key_order", "INSERT INTO log VALUES (9)");
    twins.same("INSERT INTO log VALUES (NULL)");
}

#[test]
fn a_key_that_fails_keeps_the_earlier_rows() {
    Twins::with("CREATE TABLE t(k PRIMARY KEY ON CONFLICT FAIL, v CHECK (v < 9)) WITHOUT ROWID")
        .same(
            "INSERT INTO t VALUES (3, 3), (2, 2), (1, 1)
         UPDATE t SET k = -k, v = v * 3
         UPDATE t SET k = 10 + k % 2
         SELECT * FROM t",
        );
}

#[test]
fn a_trigger_closes_the_gap_in_a_list() {
    Twins::with(&format!("{SLOTS}{TRIGGERS}")).same(
        "CREATE TRIGGER gap AFTER DELETE ON slot BEGIN UPDATE slot SET pos = pos - 1 WHERE pos > old.pos; END
         DELETE FROM slot WHERE pos = 1
         SELECT *, changes(), total_changes(), last_insert_rowid() FROM slot
         INSERT INTO slot VALUES (5, 'f'), (7, 'h'), (6, 'g')
         DELETE FROM slot WHERE item IN ('e', 'f')
         SELECT * FROM slot
         SELECT * FROM log ORDER BY rowid
         CREATE TABLE bare(k PRIMARY KEY) WITHOUT ROWID
         INSERT INTO bare VALUES (3), (2), (1)
         CREATE TRIGGER shift AFTER INSERT ON signal BEGIN UPDATE bare SET k = k + new.n WHERE k < 50; END
         INSERT INTO signal VALUES (-1), (10), (-2)
         INSERT INTO signal VALUES (1)
         SELECT * FROM bare",
    );
}

#[test]
fn what_sqlite_computes_once_is_not_computed_for_each_key() {
    let mut twins = Twins::with(
        "CREATE TABLE w (k PRIMARY KEY, v) WITHOUT ROWID; INSERT INTO w VALUES (2, 1), (1, 1), (3, 1)",
    );
    twins.same(
        "WITH x AS MATERIALIZED (SELECT sum(v) s FROM w) UPDATE w SET v = (SELECT s + w.v FROM x)
         SELECT * FROM w
         WITH x AS MATERIALIZED (SELECT sum(v) s FROM w) UPDATE w SET k = k + 9, v = (SELECT s + w.v FROM x)
         SELECT * FROM w
         UPDATE w SET v = (SELECT 1) + (SELECT total(v) FROM w x WHERE x.k < w.k) WHERE k > 0
         SELECT * FROM w",
    );
}

#[test]
fn a_trigger_merges_rows_whose_order_decides_nothing() {
    let mut twins = Twins::with(
        "CREATE TABLE u (a, b, PRIMARY KEY (a, b)) WITHOUT ROWID; INSERT INTO u VALUES (2, 1), (1, 1); CREATE TABLE t (n)",
    );
    twins.same(
        "CREATE TRIGGER i AFTER INSERT ON t BEGIN UPDATE OR IGNORE u SET a = 1 WHERE a IN (1, 2); END
         CREATE TRIGGER d AFTER DELETE ON t BEGIN UPDATE OR REPLACE u SET a = 3; END
         INSERT INTO t VALUES (1)
         SELECT * FROM u
         DELETE FROM t
         SELECT * FROM u",
    );
}

#[test]
fn a_correlated_subquery_sees_earlier_rows_beside_one_that_is_computed_once() {
    for rows in [
        "(1, 1, 1), (2, 2, 1), (3, 3, 1)",
        "(3, 3, 1), (1, 1, 1), (2, 2, 1)",
    ] {
        Twins::with(&format!(
            "CREATE TABLE w (k PRIMARY KEY, u UNIQUE, g) WITHOUT ROWID; INSERT INTO w VALUES {rows}"
        ))
        .same(
            "UPDATE OR REPLACE w SET u = (SELECT max(u) FROM w z WHERE z.g = w.g) + (SELECT 10)
             SELECT * FROM w
             UPDATE w SET u = (SELECT max(u) FROM w z WHERE z.g = w.g) + (SELECT min(u) FROM w)
             SELECT * FROM w
             UPDATE OR REPLACE w SET u = (SELECT max(u) + (SELECT 10) FROM w z WHERE z.g = w.g)
             SELECT u FROM w",
        );
    }
}

#[test]
fn an_update_follows_the_index_that_it_searches() {
    for index in ["at", "at DESC", "n, at", "total, at"] {
        Twins::with(&format!(
            "CREATE TABLE e (id TEXT PRIMARY KEY, at INT, n INT, total INT, u UNIQUE) WITHOUT ROWID;
             CREATE INDEX e_at ON e ({index});
             INSERT INTO e VALUES ('y', 2, 10, 0, 2), ('z', 1, 10, 0, 1), ('x', 3, 10, 0, 3)"
        ))
        .same(
            "UPDATE e SET total = n + coalesce((SELECT total FROM e q WHERE q.at = e.at - 1), 0) WHERE at > 0 AND n = 10 AND total = 0
             SELECT * FROM e
             UPDATE OR IGNORE e SET u = u - 1 WHERE at > 0 AND n = 10 AND total > 0
             SELECT * FROM e
             UPDATE OR IGNORE e SET u = u - 1 WHERE at > 0 AND n = 10 AND total > 0 RETURNING id
             SELECT * FROM e",
        );
    }
}

#[test]
fn the_hidden_row_id_does_not_take_the_place_of_an_outer_one() {
    let mut twins = Twins::with(SLOTS);
    twins.fail_with(
        "no such column: _rowid_",
        "SELECT (SELECT _rowid_ FROM slot) FROM log
         DELETE FROM log WHERE _rowid_ IN (SELECT _rowid_ FROM slot)",
    );
    twins.fail_with(
        "no such column: rowid",
        "CREATE VIEW v AS SELECT (SELECT rowid FROM slot) FROM log
         CREATE TRIGGER g AFTER INSERT ON signal BEGIN DELETE FROM log WHERE EXISTS (SELECT 1 FROM slot WHERE rowid = 1); END",
    );
    twins.same("SELECT (SELECT log._rowid_ FROM slot) FROM log");
    let copied = twins.ask(
        "INSERT INTO log SELECT _rowid_ FROM slot",
        Default::default(),
    );
    assert_eq!(copied.unwrap().changes, 4);
}
