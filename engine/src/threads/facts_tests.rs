//! The facts after a schema statement: what they are, and what it takes to read them.

use super::facts::Facts;
use crate::adapter::{Connection, ROWS_READ};
use crate::engine::Engine;
use crate::log::logged::run_ddl;
use crate::options::Options;
use crate::schema::key_indexes;

/// Runs a statement about a table, and gives the rows that were read for it.
fn follow(connection: &mut Connection, facts: &mut Facts, table: &str, sql: &str) -> u64 {
    let before = ROWS_READ.get();
    connection.begin_schema_steps(facts.version());
    run_ddl(connection, sql).unwrap();
    if connection.knows_table(table) {
        key_indexes::changes(connection, table).unwrap();
    }
    *facts = facts.after_statement(connection).expect(sql);
    ROWS_READ.get() - before
}

fn assert_as_if_read_whole(connection: &mut Connection, facts: &Facts) {
    let whole = facts.read_again(connection).unwrap();
    let changed = whole.of_gate().tables_changed_since(facts.of_gate());
    assert_eq!(changed, Some([].into()));
    let fresh = Facts::read(connection).unwrap();
    for name in ["Counted", "counted_child", "added", "moved", "a", "b"] {
        assert_eq!(facts.has_name(name), fresh.has_name(name), "{name}");
    }
}

fn rows_read_beside(tables: usize) -> Vec<u64> {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(Options::new(dir.path())).unwrap();
    engine.start_primary("node", "test").unwrap();
    let connection = &mut engine.store().capturing(false).unwrap();
    connection.execute("BEGIN IMMEDIATE", &[]).unwrap();
    let facts = &mut Facts::read(connection).unwrap();
    follow(
        connection,
        facts,
        "counted",
        "CREATE TABLE Counted (a UNIQUE, b)",
    );
    for number in 0..tables {
        let name = format!("beside{number}");
        follow(
            connection,
            facts,
            &name,
            &format!("CREATE TABLE {name} (a UNIQUE)"),
        );
    }
    let mut run = |sql: &str| {
        let rows = follow(connection, facts, "counted", sql);
        assert_as_if_read_whole(connection, facts);
        rows
    };
    let counts = [
        "CREATE INDEX i ON counted (b)",
        "ALTER TABLE counted ADD COLUMN added",
        "ALTER TABLE counted DROP COLUMN added",
        "DROP INDEX i",
        "DROP TABLE counted",
        "CREATE TABLE Counted (a UNIQUE, b)",
    ]
    .map(&mut run);
    // A new name is sought in all texts.
    run("CREATE TABLE counted_child (a REFERENCES counted (a))");
    run("ALTER TABLE counted RENAME COLUMN a TO added");
    run("ALTER TABLE counted RENAME TO Moved");
    connection.execute("ROLLBACK", &[]).unwrap();
    counts.into()
}

#[test]
fn a_schema_statement_reads_no_more_rows_beside_more_tables() {
    assert_eq!(rows_read_beside(5), rows_read_beside(50));
}
