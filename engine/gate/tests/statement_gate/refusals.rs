//! What is refused, and for which reason.

use crate::{complaint, is_write, pass, pass_with, reason, reason_with, schema};

#[test]
fn what_evicts_rows_uncaptured_is_refused() {
    let facts = schema(&[
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, c, d, free, g AS (free))",
        "CREATE UNIQUE INDEX u ON T(lower(\"C\")) WHERE d > 0",
        "CREATE TABLE far(x)",
        "CREATE TRIGGER r AFTER INSERT ON far BEGIN UPDATE t SET c = 1; END",
        "CREATE TABLE own(a UNIQUE ON CONFLICT REPLACE, b)",
        "CREATE TRIGGER s BEFORE UPDATE ON own BEGIN UPDATE own SET b = 1; END",
    ]);
    for sql in [
        "UPDATE OR REPLACE t SET (free, C) = (1, 2)",
        "UPDATE OR REPLACE t SET d = 1",
        "REPLACE INTO far VALUES (1)",
        "UPDATE own SET a = 1",
    ] {
        assert_eq!(reason_with(&facts, sql), "update_or_replace", "{sql}");
    }
    assert!(is_write("UPDATE OR IGNORE t SET a = 1"));
    for sql in [
        "UPDATE OR REPLACE t SET a = 1",
        "UPDATE t SET c = 1",
        "UPDATE own SET b = 2",
    ] {
        pass_with(&facts, sql);
    }
}

#[test]
fn a_table_is_watched_where_an_update_within_reach_can_evict() {
    let facts = schema(&[
        "CREATE TABLE p(id INTEGER PRIMARY KEY, free)",
        "CREATE TABLE c(p REFERENCES p ON DELETE CASCADE)",
        "CREATE TABLE log(n UNIQUE, free)",
        "CREATE TRIGGER r AFTER DELETE ON c BEGIN UPDATE log SET n = 1; END",
        "CREATE TABLE g(a, b, c AS (a + 1), d AS (c * 2) UNIQUE ON CONFLICT REPLACE)",
    ]);
    let cases: [(&str, &[&str]); 7] = [
        ("REPLACE INTO p VALUES (1, 1)", &["log"]),
        ("UPDATE OR REPLACE p SET rowid = 1", &["log", "p"]),
        ("UPDATE OR REPLACE p SET free = 1", &[]),
        ("DELETE FROM p", &[]),
        ("REPLACE INTO log VALUES (1, 1)", &[]),
        ("UPDATE g SET a = 1", &["g"]),
        ("UPDATE g SET b = 1", &[]),
    ];
    for (sql, tables) in cases {
        let watched = tidegate_gate::Watched::of(&pass_with(&facts, sql), &facts);
        assert_eq!(watched.evicting, tables, "{sql}");
    }
}

#[test]
fn internal_tables_cannot_be_named_anywhere() {
    for sql in [
        "SELECT * FROM turso_cdc",
        "SELECT * FROM TURSO_CDC AS x",
        "SELECT * FROM t WHERE a IN (SELECT 1 FROM _tidegate_meta)",
        "SELECT a IN _tidegate_ddl FROM t",
        "SELECT (SELECT max(id) FROM main.turso_cdc_version)",
        "SELECT * FROM t JOIN (SELECT * FROM __turso_internal_seq_x) y",
        "WITH x AS (SELECT * FROM turso_cdc) SELECT * FROM x",
        "WITH turso_cdc AS (SELECT 1) SELECT * FROM turso_cdc",
        "INSERT INTO turso_cdc VALUES (1)",
        "INSERT INTO t SELECT * FROM turso_cdc",
        "UPDATE turso_cdc SET id = 1",
        "UPDATE t SET a = 1 FROM turso_cdc",
        "DELETE FROM \"turso_cdc\"",
        "DELETE FROM [turso_cdc]",
        "DROP TABLE turso_cdc",
        "ALTER TABLE turso_cdc RENAME TO x",
        "ALTER TABLE t RENAME TO _tidegate_x",
        "CREATE TABLE _tidegate_x(a)",
        "CREATE TABLE t(a REFERENCES turso_cdc)",
        "CREATE TABLE t(a, FOREIGN KEY(a) REFERENCES turso_cdc(id))",
        "CREATE INDEX i ON turso_cdc(id)",
        "CREATE INDEX _tidegate_i ON t(a)",
        "CREATE VIEW v AS SELECT * FROM turso_cdc",
        "CREATE TRIGGER r AFTER INSERT ON turso_cdc BEGIN SELECT 1; END",
        "CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM turso_cdc; END",
        "CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT * FROM turso_cdc; END",
        "CREATE TABLE t AS SELECT * FROM turso_cdc",
        "PRAGMA table_info(turso_cdc)",
        "PRAGMA index_list('_tidegate_meta')",
        "SELECT * FROM pragma_table_info('turso_cdc')",
    ] {
        assert_eq!(reason(sql), "internal_table", "{sql}");
    }
    pass("SELECT 'turso_cdc', turso FROM tidegate");
}

#[test]
fn only_the_main_schema_exists() {
    pass("SELECT main.t.a FROM main.t");
    assert_eq!(reason("SELECT * FROM temp.t"), "other_schema");
    assert_eq!(reason("INSERT INTO aux.t VALUES (1)"), "other_schema");
    assert_eq!(reason("CREATE TABLE other.t(a)"), "other_schema");
    assert_eq!(reason("DROP INDEX temp.i"), "other_schema");
    assert_eq!(reason("CREATE TEMP TABLE t(a)"), "temp");
    assert_eq!(reason("CREATE TABLE temp.t(a)"), "temp");
    assert_eq!(reason("CREATE TEMPORARY VIEW v AS SELECT 1"), "temp");
    assert_eq!(
        reason("CREATE TEMP TRIGGER r AFTER INSERT ON t BEGIN SELECT 1; END"),
        "temp"
    );
}

#[test]
fn what_the_engine_does_not_replicate_is_refused_with_its_reason() {
    for (sql, expected) in [
        ("ATTACH 'x' AS y", "attach"),
        ("DETACH y", "attach"),
        ("VACUUM aux", "other_schema"),
        ("VACUUM INTO '/tmp/x'", "vacuum"),
        ("DELETE FROM sqlite_stat1", "analyze"),
        ("ANALYZE turso_cdc", "internal_table"),
        ("CREATE TABLE t(a, b AS (nextval(a)))", "function"),
        ("CREATE VIRTUAL TABLE t USING fts4(a)", "virtual_table"),
        (
            "CREATE MATERIALIZED VIEW v AS SELECT 1",
            "materialized_view",
        ),
        ("CREATE SEQUENCE s", "sequence"),
        ("CREATE TYPE y BASE text", "custom_type"),
        ("SELECT array[1, 2]", "custom_type"),
        ("SELECT a[1] FROM t", "custom_type"),
        ("CREATE INDEX i ON t USING fts (a)", "index_method"),
        ("CREATE TABLE t(rowid, oid, _rowid_)", "rowid_shadowed"),
        ("ALTER TABLE t ALTER COLUMN a TO b", "alter_column"),
    ] {
        assert_eq!(reason(sql), expected, "{sql}");
    }
    pass("CREATE TABLE t(rowid, oid, x)");
    let instead = "CREATE TRIGGER r INSTEAD OF INSERT ON v BEGIN SELECT 1; END";
    pass_with(
        &schema(&["CREATE TABLE t(a)", "CREATE VIEW v AS SELECT * FROM t"]),
        instead,
    );
}

#[test]
fn functions_are_allowed_by_name() {
    pass("SELECT abs(1), random(), datetime('now'), json_extract(a, '$.b'), count(*) FROM t");
    pass("SELECT row_number() OVER (PARTITION BY a ORDER BY b) FROM t");
    for name in [
        "load_extension('x')",
        "setval('s', 1)",
        "nextval('s')",
        "conn_txn_id(1)",
    ] {
        for sql in [
            format!("SELECT {name}"),
            format!("SELECT * FROM t WHERE a = (SELECT {name})"),
            format!("INSERT INTO t VALUES ({name})"),
            format!("INSERT INTO t VALUES (1) ON CONFLICT DO UPDATE SET a = {name}"),
            format!("DELETE FROM t RETURNING {name}"),
            format!("SELECT a FROM t ORDER BY {name}"),
            format!("SELECT sum(a) FILTER (WHERE {name}) FROM t"),
            format!("SELECT sum(a) OVER (ORDER BY {name}) FROM t"),
            format!("SELECT 1 LIMIT {name}"),
            format!("CREATE VIEW v AS SELECT {name}"),
            format!("CREATE TABLE t(a DEFAULT ({name}))"),
            format!("CREATE TABLE t(a CHECK ({name}))"),
            format!("CREATE TABLE t(a, CHECK ({name}))"),
            format!("CREATE INDEX i ON t({name})"),
            format!("CREATE INDEX i ON t(a) WHERE {name}"),
            format!("CREATE TRIGGER r AFTER INSERT ON t WHEN {name} BEGIN SELECT 1; END"),
            format!("CREATE TRIGGER r AFTER INSERT ON t BEGIN SELECT {name}; END"),
            format!("CREATE TABLE t AS SELECT {name}"),
        ] {
            assert_eq!(reason(&sql), "function", "{sql}");
        }
    }
    assert_eq!(complaint("SELECT nosuch(1)"), "no such function: nosuch");
    assert_eq!(
        reason("SELECT * FROM pragma_journal_mode('delete')"),
        "table_function"
    );
    assert_eq!(reason("SELECT * FROM sqlite_dbpage()"), "table_function");
    pass("SELECT * FROM json_each('[1]'), generate_series(1, 3)");
}

#[test]
fn an_existing_schema_is_judged_object_by_object() {
    let facts = schema(&[
        "CREATE TABLE a(rowid, oid, _rowid_)",
        "CREATE TABLE b(x, y AS (x) REFERENCES c(z))",
        "CREATE TABLE c(z)",
        "CREATE VIEW v AS SELECT setval('s', 1)",
        "CREATE TRIGGER r AFTER INSERT ON c BEGIN UPDATE OR REPLACE c SET z = 1; END",
        "CREATE nonsense",
    ]);
    let reasons: Vec<_> = facts.objections().iter().map(|o| o.reason).collect();
    assert_eq!(
        reasons,
        [
            "rowid_shadowed",
            "function",
            "unreadable",
            "generated_column"
        ]
    );
}

#[test]
fn what_the_stored_form_of_an_fts5_table_would_falsify_is_an_error() {
    use tidegate_gate::search::SearchTable;
    use tidegate_gate::{Limits, SchemaFacts, inspect};

    let stand_in = SearchTable::stand_in("CREATE VIRTUAL TABLE f USING fts5(v, content = docs)");
    let facts = SchemaFacts::from_texts([
        ("docs".to_owned(), "CREATE TABLE docs (v)".to_owned()),
        ("f".to_owned(), stand_in.unwrap()),
    ]);
    let error = |sql: &str| {
        inspect(sql, &facts, &Limits::default())
            .err()
            .map(|e| e.to_string())
    };
    for sql in [
        "WITH Docs (v) AS (SELECT 1) SELECT * FROM f",
        "WITH docs (v) AS (SELECT 1) DELETE FROM f WHERE rowid = 1",
        "WITH a AS (SELECT v FROM f), docs (v) AS (SELECT 1) SELECT * FROM a",
    ] {
        assert!(
            error(sql).is_some_and(|said| said.contains("hides the content table")),
            "{sql}"
        );
    }
    assert_eq!(
        error("WITH docs (v) AS (SELECT 1) SELECT * FROM f('x')"),
        None
    );

    let trigger = |body: String| {
        error(&format!(
            "CREATE TRIGGER t AFTER INSERT ON docs BEGIN {body} END"
        ))
    };
    let (write, ask) = (
        "INSERT INTO f (rowid, v) VALUES (last_insert_rowid(), new.v);",
        "SELECT last_insert_rowid();",
    );
    assert!(
        trigger(format!("{write} {ask}")).is_some_and(|said| said.contains("last_insert_rowid()"))
    );
    assert_eq!(trigger(format!("{ask} {write}")), None);
}
