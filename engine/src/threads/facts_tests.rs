//! The facts after a schema statement: what they are, and what it takes to read them.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::facts::Facts;
use crate::adapter::{Connection, ROWS_READ};
use crate::error::Result;
use crate::schema::{rows, trigger_names};
use crate::statement_gate::alike::Alike;
use crate::statement_gate::{SchemaFacts, SchemaSource, StoredSchema};
use crate::testing::Pair;

const TABLES: [&str; 6] = ["a", "A", "a_b", "Bc", "\"d e\"", "key"];

/// `$` is a table, and `#` a digit.
const STATEMENTS: [&str; 25] = [
    "CREATE TABLE $ (id INTEGER PRIMARY KEY AUTOINCREMENT, c0 UNIQUE, c1)",
    "CREATE TABLE $ (id TEXT PRIMARY KEY, c0 INT UNIQUE, c1 TEXT REFERENCES $ (c0))",
    "CREATE TABLE $ (id, c0 UNIQUE ON CONFLICT REPLACE, c1 REFERENCES $ DEFERRABLE INITIALLY DEFERRED)",
    "CREATE TABLE $ AS SELECT 1 AS id, 2 AS c0",
    "DROP TABLE $",
    "ALTER TABLE $ RENAME TO $",
    "ALTER TABLE $ RENAME TO $",
    "ALTER TABLE $ RENAME COLUMN c# TO c#",
    "ALTER TABLE $ ADD COLUMN c# REFERENCES $ (c#)",
    "ALTER TABLE $ DROP COLUMN c#",
    "CREATE INDEX I# ON $ (c#)",
    "CREATE UNIQUE INDEX i# ON $ (abs(c#))",
    "DROP INDEX i#",
    "CREATE VIEW V# AS SELECT c0 FROM $",
    "DROP VIEW v#",
    "DROP VIEW v#",
    "CREATE TRIGGER G# AFTER INSERT ON $ BEGIN UPDATE $ SET c0 = new.id; END",
    "CREATE TRIGGER $ AFTER DELETE ON $ BEGIN SELECT 1; END",
    "DROP TRIGGER $",
    "DROP TRIGGER g#",
    "BEGIN",
    "ROLLBACK TO s",
    "ROLLBACK",
    "COMMIT",
    "COMMIT",
];

/// Reads nothing from memory.
struct File<'c>(&'c mut Connection);

impl SchemaSource for File<'_> {
    fn stored_schema(&mut self) -> Result<StoredSchema> {
        self.0.stored_schema()
    }
}

fn follow_and_compare(connection: &mut Connection, facts: &mut Facts, script: &str) {
    let [kept, stored] = [connection.schema_rows(), rows::scan(connection)].map(Result::unwrap);
    assert!(kept.backwards().eq(stored.backwards()), "{script}");
    assert!(!trigger_names::need_repair(connection).unwrap(), "{script}");
    *facts = facts.read_again(connection).unwrap();
    let fresh = SchemaFacts::read(&mut File(connection)).unwrap();
    assert_eq!(facts.of_gate().printed(), fresh.printed(), "{script}");
    // The three connections, and later steps, meet the same texts under other spellings.
    static ALIKE: Alike = Alike::new();
    assert_eq!(
        ALIKE.read(connection).unwrap().printed(),
        fresh.printed(),
        "{script}"
    );
    let fresh = Facts::read(connection).unwrap();
    for name in TABLES.into_iter().chain(["c0", "c1", "c2"]) {
        assert_eq!(facts.has_name(name), fresh.has_name(name), "{script}");
    }
}

fn run_sequence(seed: u64) {
    let mut draws = 0_u64;
    let mut below = |count: usize| {
        draws += 1;
        xxh3_64_with_seed(&draws.to_le_bytes(), seed) as usize % count
    };
    let dir = tempfile::tempdir().unwrap();
    let mut pair = Pair::new(dir.path()).unwrap();
    let [mut reader, mut replica] =
        [&pair.primary.store, &pair.replica.store].map(|it| it.reader().unwrap());
    let mut facts =
        [pair.primary.connection(), &mut reader, &mut replica].map(|it| Facts::read(it).unwrap());
    let (mut script, mut successes) = (String::new(), 0);
    for _ in 0..150 {
        let sql = String::from_iter(STATEMENTS[below(STATEMENTS.len())].chars().map(
            |it| match it {
                '$' => TABLES[below(TABLES.len())].to_owned(),
                '#' => below(3).to_string(),
                _ => it.to_string(),
            },
        ));
        let outcome = pair.run(&sql);
        if sql == "BEGIN" {
            pair.run("SAVEPOINT s").unwrap();
        }
        successes += usize::from(outcome.is_ok());
        script = format!("{script}\n{sql}; -- {outcome:?}");
        if below(3) == 0 {
            pair.ship().expect(&script);
        }
        // Each also skips versions, and so meets a number that a rollback has given again.
        for (connection, facts) in [pair.primary.connection(), &mut reader, &mut replica]
            .into_iter()
            .zip(&mut facts)
        {
            if below(2) == 0 {
                follow_and_compare(connection, facts, &script);
            }
        }
    }
    assert!(successes > 10, "{script}");
}

#[test]
fn facts_that_follow_schema_statements_are_those_of_the_file() {
    (0..8).for_each(run_sequence);
}

/// For each statement, on both nodes together.
fn rows_read_beside(tables: usize) -> Vec<u64> {
    let dir = tempfile::tempdir().unwrap();
    let mut pair = Pair::new(dir.path()).unwrap();
    let mut nodes = [&pair.primary.store, &pair.replica.store].map(|store| {
        let mut reader = store.reader().unwrap();
        (Facts::read(&mut reader).unwrap(), reader)
    });
    let mut run = |sql: &str| {
        let before = ROWS_READ.get();
        pair.run(sql).unwrap();
        pair.ship().unwrap();
        for (facts, reader) in &mut nodes {
            *facts = facts.read_again(reader).unwrap();
        }
        ROWS_READ.get() - before
    };
    run("CREATE TABLE Counted (a UNIQUE, b)");
    for number in 0..tables {
        run(&format!("CREATE TABLE Beside{number} (a UNIQUE)"));
    }
    let statements = [
        "CREATE VIEW v AS SELECT b FROM counted",
        "CREATE TRIGGER g AFTER INSERT ON counted BEGIN SELECT 1; END",
        "CREATE INDEX I ON counted (b)",
        "ALTER TABLE counted ADD COLUMN added",
        "ALTER TABLE counted DROP COLUMN added",
        "DROP INDEX i",
        "CREATE TABLE child (a REFERENCES counted (a))",
        "ALTER TABLE counted RENAME COLUMN a TO added",
        "ALTER TABLE counted RENAME TO Moved",
        "DROP TABLE child",
    ];
    statements.map(run).into()
}

#[test]
fn a_schema_statement_reads_no_more_rows_beside_more_tables() {
    assert_eq!(rows_read_beside(5), rows_read_beside(50));
}
