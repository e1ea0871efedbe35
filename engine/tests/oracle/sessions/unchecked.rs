//! What a BEFORE trigger sees of values of another type.

use super::cases::same;

#[test]
fn a_before_trigger_sees_a_checked_and_converted_row() {
    let values = [
        "2.0",
        "2.5",
        "'3'",
        "' 1e2 '",
        "7",
        "'x'",
        "''",
        "x'31'",
        "NULL",
        "1e19",
        "'9223372036854775807'",
    ];
    let body = "BEGIN INSERT INTO log SELECT v, NEW.g, NEW.v = 'X', NEW.v = '7' FROM (SELECT NEW.v); \
                SELECT RAISE(IGNORE) WHERE NEW.id = 2; END";
    for kind in ["INT", "REAL", "TEXT", "TEXT COLLATE NOCASE", "BLOB", "ANY"] {
        let mut script = format!(
            "CREATE TABLE s (id INTEGER PRIMARY KEY, v {kind}, g ANY AS (v / 2 || (v = '7'))) STRICT
             CREATE TABLE log (v, g, is_x, is_text)
             INSERT INTO s VALUES (1, NULL), (2, NULL)
             CREATE TRIGGER i BEFORE INSERT ON s {body}
             CREATE TRIGGER u BEFORE UPDATE ON s WHEN NEW.v IS NOT 3 {body}"
        );
        for value in values {
            for id in [1, 2] {
                script += &format!(
                    "\nREPLACE INTO s VALUES ({id}, {value})\nUPDATE s SET v = {value} WHERE id = {id}"
                );
            }
        }
        same(&script);
    }
}

#[test]
fn a_before_trigger_sees_a_checked_and_converted_row_id() {
    let body = "BEGIN INSERT INTO log VALUES (NEW.rowid, NEW.id, NEW.id = '3'); SELECT RAISE(FAIL, 'no'); END";
    for key in ["PRIMARY KEY", ""] {
        let mut script = format!(
            "CREATE TABLE t (id INTEGER {key})
             CREATE TABLE log (a, b, c)
             INSERT INTO t VALUES (1)
             CREATE TRIGGER i BEFORE INSERT ON t {body}
             CREATE TRIGGER u BEFORE UPDATE ON t {body}"
        );
        for value in [
            "2.0",
            "2.5",
            "'3'",
            "'x'",
            "x'31'",
            "NULL",
            "9223372036854775807",
        ] {
            for column in ["id", "rowid"] {
                script += &format!(
                    "\nINSERT INTO t ({column}) VALUES ({value})\nUPDATE t SET {column} = {value}"
                );
            }
        }
        same(&script);
    }
    same(
        "CREATE TABLE t (id TEXT PRIMARY KEY, rowid TEXT, n INT) STRICT, WITHOUT ROWID
         CREATE TABLE log (a, b, c)
         CREATE TRIGGER i BEFORE INSERT ON t BEGIN INSERT INTO log VALUES (NEW.id, NEW.rowid, NEW.n); END
         INSERT INTO t VALUES ('x', 'y', '3')

         CREATE TABLE t (id INTEGER PRIMARY KEY, oid) WITHOUT ROWID
         CREATE TABLE d (id INTEGER PRIMARY KEY DESC, rowid)
         CREATE TABLE log (a, b)
         CREATE TRIGGER i BEFORE INSERT ON t BEGIN INSERT INTO d (id, rowid) VALUES (NEW.id, NEW.oid); END
         CREATE TRIGGER j BEFORE INSERT ON d BEGIN INSERT INTO log VALUES (NEW.id, NEW.rowid); END
         INSERT INTO t (id, oid) VALUES ('x', 'y')",
    );
}

#[test]
fn a_converted_row_keeps_json_and_collations() {
    same(
        "CREATE TABLE t (v TEXT, g TEXT COLLATE NOCASE AS (lower(v))) STRICT
         CREATE TABLE log (a, b, c)
         CREATE TRIGGER i BEFORE INSERT ON t BEGIN INSERT INTO log VALUES (json_array((NEW.v)), NEW.v = NEW.g, NEW.g = NEW.v); END
         INSERT INTO t VALUES (json('[1]'))
         INSERT INTO t VALUES ('A'), (1)",
    );
}

#[test]
fn a_table_stays_strict_where_its_trigger_does_not_fire() {
    for event in ["INSERT", "UPDATE OF k"] {
        let mut script = format!(
            "CREATE TABLE t (k TEXT PRIMARY KEY, v INT, a ANY, g INT AS (a), h ANY AS (v / 2)) STRICT
             CREATE INDEX t_h ON t (h)
             CREATE TRIGGER b BEFORE {event} ON t BEGIN SELECT 1; END
             INSERT INTO t VALUES ('a', 1, '1')"
        );
        for value in ["'x'", "NULL", "3.0", "2.5", "x'00'"] {
            for set in ["k = k, v", "k = k, a", "k"] {
                script += &format!(
                    "\nINSERT INTO t SELECT k, 1, 1 FROM t LIMIT 1 ON CONFLICT DO UPDATE SET {set} = {value} RETURNING h"
                );
            }
            script += &format!(
                "\nINSERT INTO t VALUES ({value}, {value}, 1) ON CONFLICT DO UPDATE SET k = k\nPRAGMA integrity_check"
            );
        }
        same(&script);
    }
}

#[test]
fn the_id_of_an_earlier_row_outlasts_a_failed_check() {
    same(
        "CREATE TABLE t (id INTEGER PRIMARY KEY, v INT) STRICT
         CREATE TABLE log (v)
         CREATE TRIGGER b BEFORE INSERT ON t BEGIN INSERT INTO log VALUES (NEW.v); END
         INSERT INTO t VALUES (7, 1), ('x', 1)
         INSERT INTO t VALUES (8, 1), (9, 'x')
         REPLACE INTO t VALUES (5, 1), ('x', 1) RETURNING last_insert_rowid()",
    );
}
