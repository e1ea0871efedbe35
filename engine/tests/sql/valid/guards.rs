//! Rare values in stored expressions: SQLite's result, or an error.

use tidegate_engine::Params;

use super::Twins;

const REFUSED: &str = "the schema cannot compute";

/// An expression, a value for which the engine is right, and one for which it is not.
const FORMS: [(&str, &str, &str); 9] = [
    ("date(d, '+4 months')", "'2023-02-31'", "'00:00+02:00'"),
    (
        "strftime(upper('%f'), d, 'sub' || 'sec', 4 || ' MONTH')",
        "2460000.5",
        "'01:00 +02:00'",
    ),
    ("d -> 0", r#"'["\n", "\v"]'"#, r#"'["\v"]'"#),
    ("d -> 0 ->> 0", "'[[0x10]]'", r#"'[["a\ud800b"]]'"#),
    ("trim(d) ->> 0", "'[1]'", "'[0xffffffffffffffff]'"),
    ("d -> 'a'", r#"'{a:"\n"}'"#, r#"jsonb('{a:"\v"}')"#),
    ("d ->> 'a'", "'{a:[1]}'", r#"'{"a\ud800":1,"a":[2]}'"#),
    ("d -> -1", "'[true]'", r#"'[1,["é\v"]]'"#),
    ("CAST(d AS NUMERIC)", "'12'", "printf('%.400c', '7')"),
];

/// SQLite is wrong for this value too, by its manual.
const END_OF_DAY: (&str, &str, &str) = (
    "timediff('2000-03-01', d)",
    "'2000-01-31'",
    "'2000-01-31 24:00'",
);

#[test]
fn no_write_gets_a_misread_value_into_an_index() {
    for (form, good, bad) in FORMS.into_iter().chain([END_OF_DAY]) {
        let mut twins = Twins::with(&format!(
                "CREATE TABLE t(k INTEGER PRIMARY KEY, d); CREATE TABLE go(d); INSERT INTO t VALUES (1, {good});
                 CREATE TRIGGER g AFTER INSERT ON go BEGIN INSERT INTO t(d) VALUES (new.d); END"
            ));
        twins.run(&format!("CREATE INDEX i ON t({form})"));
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

impl Twins {
    fn assert_uses(&mut self, index: &str, query: &str) {
        let plan = self.ask(&format!("EXPLAIN QUERY PLAN {query}"), Params::default());
        assert!(
            format!("{plan:?}").contains(&format!("INDEX {index} (")),
            "{query}: {plan:?}"
        );
    }
}

#[test]
fn a_dump_with_rare_values_loads() {
    for (form, good, bad) in FORMS {
        let mut twins = Twins::with(&format!(
            "BEGIN; CREATE TABLE go(d PRIMARY KEY);
             CREATE TABLE t(d, n, r REFERENCES go, g AS ({form}) UNIQUE, h NUMERIC AS ({form}), CHECK (({form}) IS g));
             INSERT INTO t(d) VALUES ({good}), ({bad}), (NULL);
             CREATE UNIQUE INDEX i ON t({form}); CREATE INDEX j ON t(h);
             CREATE TRIGGER g AFTER INSERT ON go BEGIN INSERT INTO t(d) VALUES (new.d) ON CONFLICT ({form}) DO UPDATE SET n = 2; END;
             COMMIT"
        ));
        let found = format!(
            "SELECT *, json_array({form}) FROM t WHERE {form} = (SELECT g FROM t WHERE rowid = 2)"
        );
        twins.assert_uses("i", &found);
        twins.same(&format!(
            "{found}
             INSERT INTO t(d) VALUES ({bad}) ON CONFLICT ({form}) DO UPDATE SET n = 1
             INSERT INTO go VALUES ({good})
             ALTER TABLE t DROP COLUMN r
             {found}
             SELECT *, {form} FROM t
             SELECT sql FROM sqlite_schema WHERE name = 'i'
             PRAGMA integrity_check"
        ));
    }
}

#[test]
fn a_dump_with_the_end_of_a_day_loads() {
    let (form, _, bad) = END_OF_DAY;
    let mut twins = Twins::with(&format!(
        "CREATE TABLE t(d, g AS ({form})); INSERT INTO t VALUES ({bad}); CREATE INDEX i ON t({form})"
    ));
    let month = "'+0000-01-00 00:00:00.000'";
    let found = format!("SELECT 1 FROM t WHERE {form} = {month} AND g = {month}");
    twins.assert_uses("i", &found);
    assert_eq!(twins.ask(&found, Params::default()).unwrap().rows.len(), 1);
}

#[test]
fn an_altered_table_computes_rare_values() {
    for (form, good, bad) in FORMS {
        Twins::with(&format!(
            "CREATE TABLE T(d, x); INSERT INTO t(d) VALUES ({good});
             ALTER TABLE t ADD COLUMN g AS ({form}) CHECK (({form}) IS g); INSERT INTO t(d) VALUES ({bad});
             ALTER TABLE t ADD COLUMN h TEXT AS ({form})"
        ))
        .same(&format!(
            "CREATE INDEX i ON t(g)
             SELECT * FROM t
             ALTER TABLE t RENAME COLUMN d TO e
             ALTER TABLE t RENAME TO U
             ALTER TABLE u DROP COLUMN x
             UPDATE u SET e = {bad}
             SELECT * FROM u
             PRAGMA integrity_check"
        ));
    }
}

#[test]
fn what_looks_like_an_indexed_expression_reads_rare_values() {
    let mut twins = Twins::with(
        r#"CREATE TABLE t(d, n); CREATE TABLE other(d, e); CREATE TABLE log(x);
           CREATE INDEX i ON t(d -> 0); CREATE INDEX j ON t(trim(d) -> 1) WHERE n; CREATE INDEX k ON t(replace(d, 'v', 'n') -> 2);
           CREATE TRIGGER g AFTER INSERT ON other BEGIN
             INSERT INTO log SELECT d -> 0 FROM other WHERE EXISTS (SELECT 1 FROM t WHERE d -> 0 = '1'); END"#,
    );
    twins.same(
        r#"INSERT INTO t VALUES ('[1, "\v", "\v"]', 0)
           INSERT INTO other VALUES ('["\v"]', '["\v"]') RETURNING d -> 0
           SELECT trim(d) -> 1, replace(d, 'n', 'v') -> 2 FROM t
           SELECT e AS x FROM other WHERE x -> 0 LIKE '%b_'
           SELECT *, 12 ->> 12, x -> x FROM log"#,
    );
    twins.assert_uses("j", "SELECT * FROM t WHERE n AND trim(d) -> 1 = '1'");
}

#[test]
fn an_update_computes_no_key_outside_a_partial_index() {
    let mut twins = Twins::with(
        r#"CREATE TABLE t(k INTEGER PRIMARY KEY, d); CREATE TABLE go(d);
           CREATE UNIQUE INDEX i ON t(d ->> 'a') WHERE json_valid(d);
           CREATE INDEX j ON t(json_extract(d, '$.b'), k) WHERE json_valid(d);
           CREATE TRIGGER g AFTER INSERT ON go BEGIN UPDATE t SET d = new.d WHERE k = 2; END;
           INSERT INTO t VALUES (1, 'x'), (2, '{"a":2}'), (3, '{"a":3}')"#,
    );
    twins.same(
        r#"UPDATE t SET d = d || ' '
           CREATE TABLE later(a)
           UPDATE t SET d = d || ' '
           INSERT INTO go VALUES ('y')
           UPDATE t SET k = k + 10
           !UPDATE t SET d = '{"a":3}' WHERE k = 11
           UPDATE t SET d = '{"a":1}' WHERE k = 11
           UPDATE t SET d = '{"a":4}' WHERE json_valid(d) AND d ->> 'a' = 1
           UPDATE t NOT INDEXED SET d = 'z' WHERE json_valid(d) AND d ->> 'a' = 3
           SELECT * FROM t
           PRAGMA integrity_check"#,
    );
    twins.assert_uses(
        "i",
        "UPDATE t SET d = 1 WHERE json_valid(d) AND d ->> 'a' = 1",
    );
}

#[test]
fn printf_calls_mysql_functions_only_in_the_conditions_of_the_listener() {
    let mut twins = Twins::with(
        "CREATE TABLE t(a CHECK (printf(NULL, 'mysql_upper', a) ISNULL), g AS (printf(NULL, 'mysql_upper', a)));
         CREATE UNIQUE INDEX i ON t(printf((NULL), 'mysql_upper', a));
         CREATE UNIQUE INDEX j ON t(CASE WHEN printf(NULL, 'mysql_exact_rules') THEN 1 END);
         CREATE TABLE m(a, d, g AS (d -> 0),
           CHECK (CASE WHEN printf(NULL, 'mysql_exact_rules') THEN printf(NULL, 'mysql_upper', a) <> 'É' ELSE 1 END))",
    );
    twins
        .same("INSERT INTO t VALUES ('a'), ('A')\nSELECT *, printf(NULL, 'mysql_upper', a) FROM t");
    twins.fail_with("CHECK", "INSERT INTO m(a) VALUES ('é')");
    twins.run("ALTER TABLE m RENAME a TO b; ALTER TABLE m RENAME TO n; ALTER TABLE n ADD c; INSERT INTO n(b) VALUES ('e')");
    twins.fail_with("CHECK", "UPDATE n SET b = 'é'");
    twins.fail_with(
        "_tidegate_rule",
        "SELECT _tidegate_rule(NULL, 'mysql_upper', 'a')",
    );
    let leaked = "SELECT name FROM sqlite_schema WHERE instr(_tidegate_stored, '_tidegate_')";
    assert!(
        twins
            .ask(leaked, Params::default())
            .unwrap()
            .rows
            .is_empty()
    );
}

#[test]
fn a_guard_fails_for_nothing_else() {
    let mut twins = Twins::with(
        "CREATE TABLE t(k PRIMARY KEY, d, c CHECK (json_valid(c, 2)) CHECK (c -> 0 NOT LIKE '_\\u000b_')) WITHOUT ROWID;
         CREATE INDEX i ON t(d -> 0 ->> 0) WHERE json_valid(d); CREATE INDEX j ON t(trim(d) ->> 1) WHERE json_valid(d)",
    );
    twins.same(
        r#"INSERT INTO t VALUES (1, 'no \ json', '["a\v"]'), (2, '[["\n"]]', NULL)
           !INSERT INTO t VALUES (3, 1, '\')
           UPDATE t AS x SET k = k + 10, d = x.d || ' ' WHERE k = 2
           ALTER TABLE t RENAME COLUMN d TO e
           ALTER TABLE t RENAME TO u
           INSERT INTO u VALUES (4, '[["\t"]]', NULL)
           INSERT OR IGNORE INTO u VALUES (5, 1, '["\v"]')
           SELECT * FROM u"#,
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
        twins.assert_uses("found", &format!("SELECT * FROM {source}"));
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
