//! What runs in other words than it was sent in.

use tidegate_gate::{
    BeginKind, DdlInfo, HeaderField, Inspected, Kind, SessionValues, bind_session_values,
};

use crate::{complaint, kind, pass, pass_with, reason, schema};

#[test]
fn the_text_that_runs_is_the_statement_without_its_surroundings() {
    assert_eq!(pass("  -- hello\n SELECT 1 ; -- bye").sql, "SELECT 1");
    assert_eq!(pass("SELECT ';' ;;").sql, "SELECT ';'");
    assert_eq!(pass(" ; /* nothing */ ").kind, Kind::Empty);
    assert_eq!(pass("").kind, Kind::Empty);
    assert!(complaint("SELECT 1; SELECT 2").contains("more than one statement"));
}

#[test]
fn every_form_of_begin_becomes_one_that_the_engine_takes() {
    let begin = |sql: &str| match pass(sql) {
        Inspected {
            kind: Kind::Begin(kind),
            sql,
            ..
        } => (kind, sql),
        other => panic!("{sql}: {other:?}"),
    };
    let deferred = (BeginKind::Deferred, "BEGIN".to_owned());
    let immediate = (BeginKind::Immediate, "BEGIN IMMEDIATE".to_owned());
    let read_only = (BeginKind::ReadOnly, "BEGIN".to_owned());
    assert_eq!(begin("BEGIN"), deferred);
    assert_eq!(begin("begin transaction"), deferred);
    assert_eq!(begin("BEGIN DEFERRED TRANSACTION"), deferred);
    assert_eq!(begin("BEGIN IMMEDIATE"), immediate);
    assert_eq!(begin("BEGIN EXCLUSIVE TRANSACTION"), immediate);
    assert_eq!(begin("BEGIN CONCURRENT"), immediate);
    assert_eq!(begin("BEGIN READONLY"), read_only);
    assert_eq!(begin("begin Transaction ReadOnly;"), read_only);
}

#[test]
fn session_functions_become_values() {
    let inspected = pass("SELECT last_insert_rowid(), changes() + 1");
    assert!(inspected.uses_session_values);
    let values = SessionValues {
        last_insert_rowid: -7,
        changes: 2,
        total_changes: i64::MIN,
    };
    assert_eq!(
        bind_session_values("SELECT last_insert_rowid(), changes() + 1 FROM t", &values).unwrap(),
        "SELECT (- 7) AS \"last_insert_rowid()\", 2 + 1 AS \"changes() + 1\" FROM t"
    );
    assert_eq!(
        bind_session_values("INSERT INTO t VALUES (?, total_changes(), ?)", &values).unwrap(),
        "INSERT INTO t VALUES (?1, (- 9223372036854775807 - 1), ?2)"
    );
    for sql in [
        "CREATE VIEW v AS SELECT changes()",
        "CREATE TABLE t(a DEFAULT (last_insert_rowid()))",
    ] {
        assert_eq!(reason(sql), "session_value_in_schema", "{sql}");
    }
}

#[test]
fn a_statement_that_reaches_a_trigger_with_session_functions_says_so() {
    let facts = schema(&[
        "CREATE TABLE a(x)",
        "CREATE TABLE b(y)",
        "CREATE TRIGGER r AFTER INSERT ON a BEGIN DELETE FROM b; END",
        "CREATE TRIGGER s AFTER DELETE ON b BEGIN INSERT INTO c VALUES (changes()); END",
    ]);
    assert!(pass_with(&facts, "INSERT INTO a VALUES (1)").touches_session_triggers);
    assert!(!pass_with(&facts, "INSERT INTO b VALUES (1)").touches_session_triggers);
}

#[test]
fn listings_stand_in_for_the_tables_and_pragmas_that_know_too_much() {
    for (sql, expected) in [
        (
            "SELECT name FROM sqlite_master WHERE type = 'table'",
            "SELECT name FROM _tidegate_list_schema AS sqlite_master WHERE type = 'table'",
        ),
        (
            "SELECT * FROM main.sqlite_schema AS s, t",
            "SELECT * FROM _tidegate_list_schema AS s, t",
        ),
        (
            "SELECT * FROM t LEFT JOIN sqlite_schema ON name = a",
            "SELECT * FROM t LEFT OUTER JOIN _tidegate_list_schema AS sqlite_schema ON name = a",
        ),
        (
            "SELECT i.name FROM sqlite_master m, pragma_index_list(m.name) i",
            "SELECT i.name FROM _tidegate_list_schema AS m, _tidegate_list_indexes (m.name) AS i",
        ),
        (
            "PRAGMA index_list(\"Post\")",
            "SELECT * FROM _tidegate_list_indexes('Post')",
        ),
        ("PRAGMA table_list", "SELECT * FROM _tidegate_list_tables"),
    ] {
        assert_eq!(pass(sql).sql, expected);
    }
    for sql in [
        "SELECT * FROM (t JOIN sqlite_master)",
        "SELECT (SELECT count(*) FROM sqlite_master)",
        "SELECT * FROM pragma_table_list",
        "SELECT * FROM pragma_table_list()",
        "SELECT * FROM sqlite_sequence",
    ] {
        assert!(pass(sql).sql.contains("_tidegate_list_"), "{sql}");
    }
    let temp = pass("SELECT name FROM sqlite_temp_master").sql;
    assert!(temp.contains("WHERE 0"), "{temp}");
    assert_eq!(reason("DELETE FROM sqlite_master"), "schema_table_write");
    assert_eq!(
        reason("CREATE VIEW v AS SELECT * FROM sqlite_master"),
        "schema_table_in_schema"
    );
}

#[test]
fn sqlite_sequence_can_be_written_where_its_own_row_is_safe() {
    let deleted = pass("DELETE FROM sqlite_sequence").sql;
    assert!(deleted.contains("turso_cdc"), "{deleted}");
    assert!(
        pass("UPDATE sqlite_sequence SET seq = 0")
            .sql
            .contains("turso_cdc")
    );
    let counted = pass("INSERT INTO sqlite_sequence VALUES ('Post', 5)").sql;
    assert!(counted.contains("'post'"), "{counted}");
    pass("INSERT INTO sqlite_sequence(seq, name) VALUES (5, 't')");
    assert_eq!(
        reason("INSERT INTO sqlite_sequence VALUES ('turso_cdc', 5)"),
        "internal_table"
    );
    for sql in [
        "INSERT INTO sqlite_sequence(seq) VALUES (5)",
        "INSERT INTO sqlite_sequence(name, rowid) SELECT name, 1 FROM t",
        "UPDATE sqlite_sequence SET name = 't'",
    ] {
        assert_eq!(reason(sql), "sequence_table_write", "{sql}");
    }
}

#[test]
fn pragmas_read_or_are_refused() {
    for sql in [
        "PRAGMA table_info(t)",
        "PRAGMA main.table_xinfo('t')",
        "PRAGMA index_list(t)",
        "PRAGMA foreign_key_list(t)",
        "PRAGMA user_version",
        "PRAGMA integrity_check",
        "PRAGMA database_list",
        "PRAGMA journal_mode",
        "PRAGMA journal_mode = WAL",
    ] {
        assert_eq!(kind(sql), Kind::Read, "{sql}");
    }
    for sql in [
        "PRAGMA optimize",
        "PRAGMA busy_timeout = 5000",
        "PRAGMA cache_size = -1",
    ] {
        assert_eq!(kind(sql), Kind::Empty, "{sql}");
    }
    for (sql, expected) in [
        ("PRAGMA journal_mode = 'mvcc'", "pragma_setting"),
        ("PRAGMA secure_delete = on", "pragma_setting"),
        ("PRAGMA capture_data_changes_conn('off')", "pragma_setting"),
        ("PRAGMA query_only = 1", "pragma_setting"),
        ("PRAGMA locking_mode = exclusive", "pragma_setting"),
        ("PRAGMA writable_schema = 1", "pragma_semantics"),
        ("PRAGMA ignore_check_constraints = ON", "pragma_semantics"),
        ("PRAGMA nosuch", "pragma_unknown"),
        ("PRAGMA temp.user_version", "other_schema"),
    ] {
        assert_eq!(reason(sql), expected, "{sql}");
    }
    let header = Kind::HeaderPragma {
        field: HeaderField::UserVersion,
        value: -3,
    };
    assert_eq!(kind("PRAGMA user_version = -3"), header);
    assert_eq!(kind("PRAGMA main.user_version(-3)"), header);
    assert_eq!(kind("PRAGMA foreign_keys"), Kind::ForeignKeys(None));
    assert_eq!(
        kind("PRAGMA foreign_keys = ON"),
        Kind::ForeignKeys(Some(true))
    );
    assert_eq!(
        kind("PRAGMA foreign_keys(0)"),
        Kind::ForeignKeys(Some(false))
    );
}

#[test]
fn create_table_as_becomes_two_statements() {
    let Kind::Ddl(DdlInfo::CreateTableAs {
        table,
        if_not_exists,
        create_empty,
        insert,
    }) = kind("CREATE TABLE IF NOT EXISTS n AS SELECT a+1, b FROM t UNION ALL SELECT 1,2 LIMIT 5")
    else {
        panic!("CREATE TABLE AS");
    };
    assert_eq!((table.as_str(), if_not_exists), ("n", true));
    let select =
        "SELECT a + 1 AS \"a+1\", b FROM t UNION ALL SELECT 1 AS \"1\", 2 AS \"2\" LIMIT 5";
    assert_eq!(
        create_empty,
        format!("CREATE TABLE \"n\" AS SELECT * FROM ({select}) LIMIT 0")
    );
    assert_eq!(insert, format!("INSERT INTO \"n\" {select}"));
    let copied = pass("CREATE TABLE n AS SELECT name, changes() FROM sqlite_master");
    assert!(copied.sql.contains("_tidegate_list_") && copied.uses_session_values);
}
