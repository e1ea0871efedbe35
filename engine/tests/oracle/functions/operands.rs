//! Operands and arguments that generated calls rarely have.

use super::cases::{agree, told};
use super::chains::Given;
use super::pair::Pair;

#[test]
fn joined_blobs_keep_their_bytes() {
    agree(
        &mut Pair::new(),
        "CREATE TABLE t (id INTEGER PRIMARY KEY, a BLOB, b, s TEXT)
        INSERT INTO t VALUES (1, x'c3', x'a9', 'x'), (2, x'61', x'62', 'y'), (3, 1.0, 2, 'z'), (4, NULL, x'', '')
        CREATE VIEW shown AS SELECT hex(s || b) FROM t
        SELECT * FROM shown
        WITH t AS (SELECT 1) SELECT count(*) FROM shown, t
        SELECT CAST(b || a AS BLOB), CAST(a || s || x'ff00' AS BLOB), hex(s || b) FROM t
        CREATE TABLE joined (v, u BINARY(2) DEFAULT x'ff80')
        CREATE TRIGGER kept AFTER UPDATE ON t BEGIN INSERT INTO joined (v) VALUES (old.a || old.b); END
        UPDATE t SET a = CAST(a || b AS BLOB) RETURNING a
        UPDATE joined SET v = x'01' || x'02' || u WHERE v = x'61' || x'62' RETURNING hex(v)
        UPDATE t SET a = a || x'ff'
        INSERT INTO t (id, a) VALUES (2, x'fe') ON CONFLICT DO UPDATE SET a = a || excluded.a
        SELECT hex(a) FROM t",
    );
}

#[test]
fn the_schema_reads_computed_operands_as_sqlite_does() {
    let mut pair = Pair::new();
    agree(
        &mut pair,
        "CREATE TABLE t (doc, step, copied, computed AS (doc -> step))
        CREATE INDEX found ON t (doc ->> step)
        CREATE TRIGGER fill AFTER INSERT ON t BEGIN UPDATE t SET copied = doc ->> step; END
        ALTER TABLE t RENAME step TO operand
        CREATE TABLE checked (doc TEXT, step TEXT, CHECK (doc ->> step IS NOT NULL)) STRICT
        INSERT INTO checked VALUES ('[7]', '[0]')
        INSERT INTO checked VALUES ('[7]', '[1]')",
    );
    let steps = r#"1 -1 4294967295 1.0 NULL x'5b315d' '[1]' '[4294967295]' '$[4294967295]' 'a"."b' '$.4294967295' 'a' '1'"#;
    for step in steps.split(' ') {
        let object = r#"{"1.0":1,"1":2,"a":{"b":3},"4294967295":4}"#;
        agree(
            &mut pair,
            &format!("INSERT INTO t (doc, operand) VALUES ('[7,8]', {step}), ('{object}', {step})"),
        );
    }
    agree(
        &mut pair,
        "SELECT * FROM t\nPRAGMA integrity_check\nSELECT sql FROM sqlite_schema WHERE tbl_name = 't' AND type <> 'trigger' ORDER BY name",
    );
}

#[test]
fn a_unique_index_holds_whatever_computes_the_operand() {
    let mut pair = Pair::new();
    for (key, may_refuse) in [
        ("c0 ->> c1", false),
        ("c0 ->> iif(c2 GLOB '$*', c1, 0)", false),
        ("iif(c2 GLOB '$*', c0, 0) -> c1", false),
        ("c0 ->> iif(c2 GLOB '[[]?*]', 0, c1)", true),
        ("c0 -> c2 ->> c1", true),
        ("c0 ->> (json_quote(c1) ->> c2)", true),
    ] {
        for (step, is_rare) in [("1", false), ("'[1]'", true), ("'$[4294967295]'", true)] {
            let insert =
                |doc| format!("INSERT INTO items (c0, c1, c2) VALUES ('{doc}', {step}, '$')");
            let upsert = |doc| format!("{} ON CONFLICT ({key}) DO NOTHING", insert(doc));
            let index = format!("BEGIN\nCREATE UNIQUE INDEX found ON items ({key})");
            agree(&mut pair, &index);
            if let Err(error) = pair.ours(&insert("[5,6]"), &[]) {
                assert!(
                    may_refuse && is_rare && error.contains("use json_extract()"),
                    "{key}, {step}: {error}"
                );
            } else {
                pair.theirs(&insert("[5,6]"), &[]).unwrap();
                let trigger = format!(
                    "CREATE TRIGGER more AFTER INSERT ON args BEGIN {}; END",
                    upsert("[8,6]")
                );
                let fire = "INSERT INTO args (id) VALUES (1)\nSELECT c0 FROM items ORDER BY id";
                agree(&mut pair, &[&upsert("[7,6]"), &trigger, fire].join("\n"));
            }
            pair.ours("ROLLBACK", &[]).ok();
            pair.theirs("ROLLBACK", &[]).unwrap();
        }
    }
}

#[test]
fn an_operator_stays_where_an_index_has_it() {
    let mut pair = Pair::new();
    agree(
        &mut pair,
        "CREATE UNIQUE INDEX found ON items (c0 ->> 0) WHERE c1 || c2 = 'ab'
        CREATE VIEW shown AS SELECT c0 AS doc, c1, c2 FROM items
        INSERT INTO items (c0, c1, c2) VALUES ('[1]', 'a', 'b'), ('[1,2]', 'a', 'b') \
            ON CONFLICT (c0 ->> 0) WHERE c1 || c2 = 'ab' DO UPDATE SET part = excluded.c0 ->> 1
        SELECT * FROM items",
    );
    for sql in [
        "SELECT c0 AS doc FROM items WHERE doc ->> 0 = 1 AND c1 || c2 = 'ab'",
        "SELECT * FROM shown WHERE doc ->> 0 = 1 AND c1 || c2 = 'ab'",
        "UPDATE items AS i SET part = 1 WHERE i.C0 ->> 0 = 1 AND c1 || c2 = 'ab'",
        "DELETE FROM items WHERE c0 ->> 0 = 1 AND c1 || c2 = 'ab'",
    ] {
        let plan = told(&mut pair, &format!("EXPLAIN QUERY PLAN {sql}"));
        assert!(plan.contains("INDEX found"), "{sql}: {plan}");
    }
}

#[test]
fn a_series_takes_the_integers_that_its_arguments_begin_with() {
    let sql = "SELECT group_concat(value) FROM (SELECT '5.0' AS last), generate_series(' 1', last, x'32')";
    assert_eq!(told(&mut Pair::new(), sql), "'1,3,5'");
}

#[test]
fn what_the_engine_cannot_run_is_told_in_our_words() {
    let mut pair = Pair::new();
    for (query, expected) in [
        ("SELECT sum((SELECT 1)) OVER ()", "window_subquery"),
        ("SELECT lag(1 IN (SELECT 1)) OVER ()", "window_subquery"),
        (
            "SELECT 1 FROM items WHERE c0 MATCH 'a'",
            "needs an FTS5 table",
        ),
        ("SELECT bm25(items) FROM items", "needs an FTS5 table"),
    ] {
        for start in ["", "CREATE VIEW v AS "] {
            let answer = told(&mut pair, &format!("{start}{query}"));
            assert!(answer.contains(expected), "{start}{query}: {answer}");
        }
    }
    agree(
        &mut pair,
        "SELECT sum(EXISTS (SELECT (SELECT 1))) OVER (ORDER BY (SELECT 1))
        SELECT sum(count(*) FILTER (WHERE id IN (SELECT 1))) OVER () FROM items
        CREATE VIEW early AS SELECT bm25(f) FROM f WHERE f MATCH 'a'
        CREATE TRIGGER sweep AFTER INSERT ON items BEGIN DELETE FROM f WHERE f MATCH 'a'; END",
    );
}

/// A process has one time zone, so the test starts itself again.
#[test]
fn utc_is_right_around_a_change_of_the_clocks() {
    const ZONES: [&str; 3] = [
        "EST5EDT,M3.5.0,M10.5.0",
        "GMT0BST,M3.5.0/1,M10.5.0",
        "AEST-10AEDT,M10.5.0,M3.5.0/3",
    ];
    if !std::env::var("TZ").is_ok_and(|zone| ZONES.contains(&&*zone)) {
        for zone in ZONES {
            let mut test = std::process::Command::new(std::env::current_exe().unwrap());
            let output = test
                .arg("utc_is_right_around")
                .env("TZ", zone)
                .output()
                .unwrap();
            let said = String::from_utf8_lossy(&output.stdout);
            assert!(said.contains(" 1 passed"), "{zone}: {said}");
        }
        return;
    }
    let mut pair = Pair::new();
    agree(
        &mut pair,
        "CREATE TRIGGER fill AFTER INSERT ON items BEGIN UPDATE items SET c1 = datetime(c0, 'utc') WHERE id = NEW.id; END
        WITH RECURSIVE n(i) AS (SELECT -26 UNION ALL SELECT i + 1 FROM n WHERE i < 26) INSERT INTO items (c0) \
            SELECT datetime(column1, (i * 30) || ' minutes') FROM n, (VALUES ('2024-03-31'), ('2024-10-27'), ('no')) ORDER BY 1
        CREATE VIEW shown AS SELECT strftime('%d %H %f', c0, '+0.25 seconds', 'UTC', '+1 day') FROM items
        SELECT * FROM shown
        CREATE TRIGGER zone AFTER UPDATE OF c2 ON items BEGIN UPDATE items SET part = time(c0, NEW.c2) WHERE id = NEW.id; END
        UPDATE items SET c2 = iif(id % 5, 'UTC', '+1 hour')
        CREATE VIEW zoned AS SELECT part, datetime(c0, c2), time(c0, c2, trim('+1 hour')), time(c0, 'utc', 'localtime', 'utc') FROM items
        SELECT * FROM zoned
        SELECT datetime((SELECT max(c0) FROM items b WHERE b.id = a.id), c2), time(c0, (SELECT max(c2) FROM items b WHERE b.id = a.id)) FROM items a
        SELECT datetime(max(c0), c2), time(datetime(datetime(min(c0), c2), c2), c2) FROM items GROUP BY c2 ORDER BY c2
        SELECT time(lag(c0) OVER (ORDER BY id), c2) FROM items ORDER BY id
        SELECT time(iif(random() NOTNULL, c0, 0), 'utc'), time(c0, iif(random() NOTNULL, c2, 0)), time(c0, c2, 'localtime', c2) FROM items WHERE id IN (17, 29, 36)
        CREATE TABLE seen (a, b)
        CREATE VIEW computed AS SELECT c0, datetime(c0, c2) AS at FROM items WHERE id IN (17, 29, 36)
        CREATE TRIGGER see AFTER INSERT ON args BEGIN INSERT INTO seen SELECT at, time(iif(random() NOTNULL, c0, 0), 'utc') FROM computed; END
        INSERT INTO args (id) VALUES (7)
        SELECT * FROM seen
        CREATE TABLE due (a DEFAULT (datetime('2024-03-31 04:00', 'utc')), b DEFAULT (time('2024-03-30 20:00', 'utc')))
        INSERT INTO due DEFAULT VALUES RETURNING *
        SELECT c1, unixepoch(c0 || 'Z', 'utc'), time(c0, 'localtime', 'utc'), time(c0, 'utc', 'localtime') FROM items",
    );
    let checked = "CREATE TABLE checked (a, b, CHECK (datetime(a, 'utc') = b))";
    pair.ours(checked, &[]).unwrap();
    let error = pair
        .ours("INSERT INTO checked SELECT c0, c1 FROM items", &[])
        .err();
    assert_eq!(error, None);
    for modifier in ["utc", "localtime"] {
        let sql = "SELECT datetime(c0, ?, ?), ? FROM items";
        let params = ["+1 hour", modifier, "last"].map(|it| Given::Text(it.to_owned()));
        assert_eq!(pair.ours(sql, &params), pair.theirs(sql, &params));
    }
}
