//! What is refused, and for which reason.

use crate::{complaint, is_write, pass, pass_with, reason, reason_with, schema};

#[test]
fn what_evicts_rows_uncaptured_is_refused() {
    assert_eq!(reason("UPDATE OR REPLACE t SET a = 1"), "update_or_replace");
    assert!(is_write("UPDATE OR IGNORE t SET a = 1"));
    for table in [
        "CREATE TABLE t(a UNIQUE ON CONFLICT REPLACE)",
        "CREATE TABLE t(a INTEGER PRIMARY KEY ON CONFLICT REPLACE)",
        "CREATE TABLE t(a, b, UNIQUE(a, b) ON CONFLICT REPLACE)",
        "CREATE TABLE t(a, PRIMARY KEY(a) ON CONFLICT REPLACE)",
    ] {
        assert_eq!(reason(table), "on_conflict_replace", "{table}");
    }
    pass("CREATE TABLE t(a NOT NULL ON CONFLICT REPLACE DEFAULT 1)");
    pass("CREATE TABLE t(a UNIQUE ON CONFLICT IGNORE)");
    let trigger = "CREATE TRIGGER r AFTER INSERT ON t BEGIN UPDATE OR REPLACE u SET a = new.a; END";
    assert_eq!(reason(trigger), "update_or_replace");
}

#[test]
fn update_or_replace_passes_only_where_it_cannot_evict() {
    let objects = [
        "CREATE TABLE t(id INTEGER PRIMARY KEY, a UNIQUE, b, c, d, e, free, UNIQUE (b COLLATE NOCASE, a))",
        "CREATE UNIQUE INDEX u ON T(lower(\"C\")) WHERE d > 0",
        "CREATE INDEX plain ON t(e)",
        "CREATE TABLE log(n UNIQUE)",
    ];
    let facts = schema(&objects);
    let harmless = "UPDATE OR REPLACE t SET free = a, (e) = (1) WHERE id = 1";
    pass_with(&facts, harmless);
    for column in ["id", "rowid", "_rowid_", "A", "b", "c", "d"] {
        let sql = format!("UPDATE OR REPLACE t SET (free, {column}) = (1, 2)");
        assert_eq!(reason_with(&facts, &sql), "update_or_replace", "{sql}");
    }
    let updating = "CREATE TRIGGER r AFTER UPDATE ON t BEGIN UPDATE log SET n = 1; END";
    let facts = schema(&[&objects[..], &[updating]].concat());
    assert_eq!(reason_with(&facts, harmless), "replace_fires_update");
}

#[test]
fn replace_is_refused_where_a_trigger_within_reach_updates() {
    let tables = [
        "CREATE TABLE a(x)",
        "CREATE TABLE b(y UNIQUE)",
        "CREATE TABLE c(z)",
    ];
    let direct = "CREATE TRIGGER r AFTER INSERT ON a BEGIN UPDATE b SET y = new.x; END";
    let ignoring = "CREATE TRIGGER r BEFORE INSERT ON a BEGIN UPDATE OR IGNORE b SET y = 1; END";
    for trigger in [direct, ignoring] {
        let facts = schema(&[&tables[..], &[trigger]].concat());
        assert_eq!(
            reason_with(&facts, "REPLACE INTO a VALUES (1)"),
            "replace_fires_update"
        );
        pass_with(&facts, "INSERT INTO a VALUES (1)");
        pass_with(
            &facts,
            "INSERT INTO a VALUES (1) ON CONFLICT(x) DO UPDATE SET x = 2",
        );
        pass_with(&facts, "INSERT OR REPLACE INTO b VALUES (1)");
    }
    let nested = schema(
        &[
            &tables[..],
            &[
                "CREATE TRIGGER r1 AFTER INSERT ON a BEGIN INSERT INTO c VALUES (new.x); END",
                "CREATE TRIGGER r2 AFTER INSERT ON c BEGIN UPDATE b SET y = new.z; END",
            ],
        ]
        .concat(),
    );
    assert_eq!(
        reason_with(&nested, "INSERT OR REPLACE INTO a VALUES (1)"),
        "replace_fires_update"
    );
}

#[test]
fn replace_is_refused_where_a_cascade_reaches_a_trigger_that_updates() {
    let facts = schema(&[
        "CREATE TABLE p(id INTEGER PRIMARY KEY)",
        "CREATE TABLE c(id INTEGER PRIMARY KEY, p REFERENCES p ON DELETE CASCADE)",
        "CREATE TABLE log(n UNIQUE)",
        "CREATE TRIGGER r AFTER DELETE ON c BEGIN UPDATE log SET n = 1; END",
    ]);
    assert_eq!(
        reason_with(&facts, "REPLACE INTO p VALUES (1)"),
        "replace_fires_update"
    );
    pass_with(&facts, "DELETE FROM p");
}

#[test]
fn a_trigger_or_rename_that_makes_a_body_unsafe_is_refused() {
    let tables = [
        "CREATE TABLE a(x)",
        "CREATE TABLE b(y UNIQUE)",
        "CREATE TABLE c(z)",
    ];
    let replacing = "CREATE TRIGGER r1 AFTER INSERT ON a BEGIN REPLACE INTO c VALUES (1); END";
    let updating = "CREATE TRIGGER r2 AFTER INSERT ON c BEGIN UPDATE b SET y = 1; END";
    let facts = schema(&[&tables[..], &[replacing]].concat());
    assert_eq!(reason_with(&facts, updating), "replace_fires_update");
    let facts = schema(&[&tables[..], &[updating]].concat());
    assert_eq!(reason_with(&facts, replacing), "replace_fires_update");
    let elsewhere = "CREATE TRIGGER r1 AFTER INSERT ON a BEGIN REPLACE INTO d VALUES (1); END";
    let facts = schema(&[&tables[..], &[updating, elsewhere]].concat());
    assert_eq!(
        reason_with(&facts, "ALTER TABLE c RENAME TO d"),
        "replace_fires_update"
    );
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
        (
            "CREATE TABLE t(a PRIMARY KEY) WITHOUT ROWID",
            "without_rowid",
        ),
        ("CREATE TABLE t(a, b AS (a + 1))", "generated_column"),
        (
            "CREATE TABLE t(a, b GENERATED ALWAYS AS (a) STORED)",
            "generated_column",
        ),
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
    let view = schema(&["CREATE TABLE t(a)", "CREATE VIEW v AS SELECT * FROM t"]);
    let instead = "CREATE TRIGGER r INSTEAD OF INSERT ON v BEGIN SELECT 1; END";
    assert_eq!(reason_with(&view, instead), "instead_of_trigger");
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
        "CREATE TABLE a(x PRIMARY KEY) WITHOUT ROWID",
        "CREATE TABLE b(y UNIQUE ON CONFLICT REPLACE)",
        "CREATE TABLE c(z)",
        "CREATE VIEW v AS SELECT setval('s', 1)",
        "CREATE TRIGGER r AFTER INSERT ON c BEGIN UPDATE OR REPLACE c SET z = 1; END",
        "CREATE nonsense",
    ]);
    let reasons: Vec<_> = facts.objections().iter().map(|o| o.reason).collect();
    assert_eq!(
        reasons,
        [
            "without_rowid",
            "on_conflict_replace",
            "function",
            "update_or_replace",
            "unreadable"
        ]
    );
}
