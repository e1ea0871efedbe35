//! The schema is restored however the holder of the guard ends.

use std::panic::{AssertUnwindSafe, catch_unwind};

use tidegate_sql::ErrorCode;

use super::*;
use crate::adapter::Database;
use crate::adapter::watch::parse_trigger;

const ORPHAN: &str = "INSERT INTO c VALUES (7)";

fn open() -> (tempfile::TempDir, Database, Connection) {
    let dir = tempfile::tempdir().unwrap();
    let database = Database::open(&dir.path().join("db")).unwrap();
    let mut connection = database.connect().unwrap();
    for sql in [
        "PRAGMA foreign_keys = ON",
        "CREATE TABLE p (id INTEGER PRIMARY KEY, a CHECK (a > 0))",
        "CREATE TABLE c (p REFERENCES p)",
        "CREATE UNIQUE INDEX i ON p (a) WHERE a > 1",
        "CREATE VIEW v AS SELECT 1",
        "CREATE VIEW w AS SELECT 2",
        "CREATE TRIGGER one AFTER INSERT ON p BEGIN SELECT 1; END",
        "CREATE TRIGGER two AFTER INSERT ON p BEGIN SELECT 2; END",
    ] {
        connection.execute(sql, &[]).unwrap();
    }
    (dir, database, connection)
}

/// Prints each part of the schema that [`all_edits`] changes.
fn picture(connection: &Connection) -> [String; 7] {
    let schema = connection.inner.current_schema();
    let table = |name| schema.get_btree_table(ROOT, name).unwrap();
    let index = schema.get_indices(ROOT, "p").next().unwrap();
    let triggers = |table| {
        schema
            .get_triggers_for_table(ROOT, table)
            .map(|it| it.sql.as_str())
            .collect()
    };
    [
        format!(
            "{:?}",
            (
                table("p").check_constraints.len(),
                table("p").columns().len()
            )
        ),
        table("c").foreign_keys.len().to_string(),
        schema.get_view(ROOT, "v").unwrap().select_stmt.to_string(),
        index.unique.to_string(),
        index.where_clause.is_some().to_string(),
        triggers("p"),
        triggers("c"),
    ]
}

fn trigger(name: &str, table: &str) -> Edit {
    let sql = format!("CREATE TRIGGER {name} AFTER INSERT ON {table} BEGIN SELECT 3; END");
    Edit::add_trigger(parse_trigger(&sql).unwrap())
}

/// Returns the edits under which a schema statement may run.
fn partial_edits(connection: &Connection) -> Vec<Edit> {
    let child = connection.inner.current_schema().get_btree_table(ROOT, "c");
    let keys = Edit::Keys {
        table: "c".into(),
        old: child.unwrap().foreign_keys.clone(),
        new: Vec::new(),
    };
    vec![keys, Edit::Unique("i".into(), false), trigger("added", "c")]
}

fn all_edits(connection: &Connection) -> Vec<Edit> {
    let schema = connection.inner.current_schema();
    let mut table = BTreeTable::clone(&schema.get_btree_table(ROOT, "p").unwrap());
    table.check_constraints.clear();
    let mut index = Index::clone(schema.get_indices(ROOT, "p").next().unwrap());
    index.where_clause = None;
    let mut edits = vec![
        Edit::table("p", table),
        Edit::View("v".into(), schema.get_view(ROOT, "w").unwrap()),
        Edit::Index(Arc::new(index)),
        Edit::Triggers("p".into(), Vec::new()),
        trigger("one", "p"),
    ];
    edits.extend(partial_edits(connection));
    edits
}

#[test]
fn the_schema_is_restored_after_success_an_error_an_early_return_and_a_panic() {
    for ending in ["success", "error", "rollback", "return", "panic"] {
        let (_dir, database, mut connection) = open();
        // A transaction that has changed the schema hands it to the other connections.
        connection.execute("BEGIN", &[]).unwrap();
        connection.execute("CREATE TABLE other (a)", &[]).unwrap();
        connection.execute("SAVEPOINT s", &[]).unwrap();
        let (before, edits) = (picture(&connection), all_edits(&connection));
        let mut during = before.clone();
        let mut run = |connection: &mut Connection| {
            connection.prepare(ORPHAN)?;
            during = picture(connection);
            match ending {
                "success" => Ok(0),
                "rollback" => connection.execute("ROLLBACK TO s", &[]),
                "panic" => panic!("on purpose"),
                _ => connection.execute("SELECT missing", &[]),
            }
        };
        let outcome = catch_unwind(AssertUnwindSafe(|| match ending {
            "return" => run(&mut *connection.edit_schema(edits)?),
            _ => connection.run_apart_under(edits, run),
        }));
        assert_eq!(outcome.is_err(), ending == "panic");
        assert!(
            before.iter().zip(&during).all(|(a, b)| a != b),
            "{during:?}"
        );
        assert_eq!(picture(&connection), before, "{ending}");
        let refusal = connection.execute(ORPHAN, &[]).unwrap_err();
        assert_eq!(refusal.code(), ErrorCode::ForeignKey, "{ending}");
        connection.execute("COMMIT", &[]).unwrap();
        assert_eq!(picture(&database.connect().unwrap()), before, "{ending}");
    }
}

#[test]
fn old_objects_are_not_put_back_into_a_newer_schema() {
    let (_dir, database, mut connection) = open();
    let mut other = database.connect().unwrap();
    let outcome = connection.run_strictly_under(all_edits(&connection), |connection| {
        other.execute("ALTER TABLE p ADD COLUMN b", &[])?;
        other.execute("DROP TRIGGER two", &[])?;
        connection.prepare("SELECT b FROM p")
    });
    assert!(matches!(outcome, Err(Error::Corrupt(_))), "{outcome:?}");
    assert_eq!(picture(&connection), picture(&other));
}

#[test]
fn nested_edits_are_undone_around_a_schema_statement() {
    let (_dir, _database, mut connection) = open();
    let before = picture(&connection);
    connection.execute("BEGIN", &[]).unwrap();
    let outcome = connection.run_strictly_under(partial_edits(&connection), |connection| {
        let outer = picture(connection);
        connection.prepare_under(all_edits(connection), ORPHAN)?;
        assert_eq!(picture(connection), outer);
        connection.execute("DROP VIEW w", &[])
    });
    outcome.unwrap();
    assert_eq!(picture(&connection), before);
    assert!(connection.prepare("SELECT * FROM w").is_err());
}
