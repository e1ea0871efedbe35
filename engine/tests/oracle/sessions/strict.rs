//! STRICT tables beside triggers.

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
