//! Rare values in stored expressions: SQLite's result, or an error.

use tidegate_engine::Params;

use super::Twins;

const REFUSED: &str = "the schema cannot compute";

/// An expression, a value for which the engine is right, and one for which it is not.
const FORMS: [(&str, &str, &str); 6] = [
    ("d -> 0", r#"'["\n", "\v"]'"#, r#"'["\v"]'"#),
    ("d -> 0 ->> 0", "'[[0x10]]'", r#"'[["a\ud800b"]]'"#),
    ("trim(d) ->> 0", "'[1]'", "'[0xffffffffffffffff]'"),
    ("d -> 'a'", r#"'{a:"\n"}'"#, r#"jsonb('{a:"\v"}')"#),
    ("CAST(d AS NUMERIC)", "'12'", "printf('%.400c', '7')"),
    (
        "timediff('2000-03-01', d)",
        "'2000-01-31'",
        "'2000-01-31 24:00'",
    ),
];

#[test]
fn no_write_gets_a_misread_value_into_an_index_or_a_generated_column() {
    for (form, good, bad) in FORMS {
        let definitions = [
            format!("CREATE INDEX i ON t({form})"),
            format!("ALTER TABLE t ADD COLUMN g NUMERIC AS ({form})"),
        ];
        for definition in &definitions {
            let mut twins = Twins::with(&format!(
                "CREATE TABLE t(k INTEGER PRIMARY KEY, d); CREATE TABLE go(d); INSERT INTO t VALUES (1, {bad});
                 CREATE TRIGGER g AFTER INSERT ON go BEGIN INSERT INTO t(d) VALUES (new.d); END"
            ));
            twins.fail_with(REFUSED, definition);
            twins.run(&format!("UPDATE t SET d = {good}; {definition}"));
            for step in ["BEGIN", "COMMIT"] {
                twins.run(&format!("{step}; INSERT INTO go VALUES ({good}), (NULL)"));
                let writes = format!(
                    "INSERT INTO t(d) VALUES ({good}), ({bad})
                     INSERT OR IGNORE INTO go VALUES ({good}), ({bad})
                     REPLACE INTO t(k, d) VALUES (1, {bad})
                     UPDATE t SET d = {bad} WHERE {form} > -1
                     INSERT INTO t(k) VALUES (1) ON CONFLICT DO UPDATE SET d = {bad}"
                );
                twins.fail_with(REFUSED, &writes);
                twins.same(&format!(
                    "SELECT *, {form} FROM t\nUPDATE t SET d = NULL WHERE {form} > -1\nSELECT * FROM go\nPRAGMA integrity_check"
                ));
            }
        }
    }
}

#[test]
fn a_guard_fails_for_nothing_else() {
    let mut twins = Twins::with(
        "CREATE TABLE t(k PRIMARY KEY, d, c CHECK (json_valid(c, 2)) CHECK (c -> 0 NOT LIKE '_\\u000b_')) WITHOUT ROWID;
         CREATE INDEX i ON t(d -> 0 ->> 0, trim(d) ->> 1) WHERE json_valid(d)",
    );
    twins.same(
        r#"INSERT INTO t VALUES (1, 'no \ json', '["a\v"]'), (2, '[["\n"]]', NULL)
           !INSERT INTO t VALUES (3, 1, '\')
           UPDATE t AS x SET k = k + 10, d = x.d || ' ' WHERE k = 2
           ALTER TABLE t RENAME COLUMN d TO e
           ALTER TABLE t RENAME TO u
           INSERT INTO u VALUES (4, '[["\t"]]', NULL)
           SELECT * FROM u"#,
    );
    twins.fail_with(
        REFUSED,
        r#"INSERT OR IGNORE INTO u VALUES (5, 1, '["\v"]')"#,
    );
}

#[test]
fn only_the_indexed_expression_keeps_its_form() {
    let mut twins = Twins::with(
        "CREATE TABLE t(d, n); CREATE UNIQUE INDEX found ON t(d ->> 0); CREATE TABLE go(d);
         CREATE VIEW v AS SELECT d -> 1 AS x FROM t WHERE d ->> 0 = 1;
         CREATE TRIGGER g AFTER INSERT ON go BEGIN INSERT INTO t(d) VALUES (new.d) ON CONFLICT (d ->> 0) DO UPDATE SET n = d -> 1; END",
    );
    twins.same(
        r#"INSERT INTO go VALUES ('[1, "\v"]'), ('[1]')
           INSERT INTO t(d) VALUES ('[1]') ON CONFLICT (d ->> 0) DO UPDATE SET n = n || (d -> 1)
           SELECT n, d -> 1, x FROM t, v"#,
    );
    for source in ["v", "t a WHERE (a.D ->> 0) = 1"] {
        let plan = twins.ask(
            &format!("EXPLAIN QUERY PLAN SELECT * FROM {source}"),
            Params::default(),
        );
        assert!(format!("{plan:?}").contains("INDEX found"), "{plan:?}");
    }
}

#[test]
fn views_triggers_and_defaults_read_rare_values() {
    Twins::with(
        r#"CREATE TABLE t(d JSONB, s, e DEFAULT ('["\v"]' -> 0)); CREATE TABLE log(a, b);
           CREATE VIEW v AS SELECT d -> 0, CAST(s AS NUMERIC) AS n FROM t; CREATE VIEW w(a, b) AS SELECT * FROM v;
           CREATE VIEW whole AS SELECT json_group_array(d) AS a FROM t;
           CREATE TRIGGER g AFTER INSERT ON t WHEN new.d -> 0 LIKE '%b_' BEGIN
             INSERT INTO log SELECT * FROM w; INSERT INTO log SELECT a, CAST(new.s AS NUMERIC) FROM whole; END;
           CREATE TRIGGER h INSTEAD OF UPDATE ON w BEGIN INSERT INTO log VALUES (old.a, new.b); END"#,
    )
    .same(
        r#"INSERT INTO t(d, s) VALUES (jsonb('["\v"]'), printf('%.400c', '7'))
           UPDATE w SET b = 1
           SELECT * FROM log
           SELECT * FROM v, w, whole
           SELECT main.v.n FROM main.v
           INSERT INTO log SELECT main.v.n, 1 FROM main.v
           SELECT e, json_group_array(d) FROM t"#,
    );
}

#[test]
fn a_query_cannot_insert_a_reserved_sequence() {
    let mut twins = Twins::with("CREATE TABLE e(id INTEGER PRIMARY KEY AUTOINCREMENT)");
    twins.fail_with(
        "NULL or reserved",
        "INSERT INTO sqlite_sequence SELECT 'e', 1 UNION ALL SELECT 'Turso_cdc', 1\nINSERT INTO sqlite_sequence SELECT NULL, 1",
    );
    twins.same("SELECT * FROM sqlite_sequence");
}
