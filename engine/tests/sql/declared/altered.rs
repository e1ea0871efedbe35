//! ALTER COLUMN, and the objects that depend on what an ALTER TABLE changes.

use crate::inspected::Bench;

const LIBRARY: [&str; 12] = [
    "CREATE TABLE Author(id integer primary key autoincrement, name text, code text unique, age text, up AS (upper(name)))",
    "CREATE TABLE book(author int REFERENCES Author ON DELETE CASCADE, code text REFERENCES Author(code), editor int)",
    "CREATE TABLE log(what)",
    "CREATE VIEW names AS SELECT name FROM Author",
    "CREATE UNIQUE INDEX byName ON Author(name) WHERE Author.id > 0",
    "CREATE TRIGGER z AFTER INSERT ON Author BEGIN INSERT INTO log VALUES ('z'); END",
    "CREATE TRIGGER a AFTER INSERT ON Author BEGIN INSERT INTO log VALUES ('a'); END",
    "CREATE TRIGGER gone AFTER DELETE ON Author BEGIN INSERT INTO log VALUES ('gone'); END",
    "INSERT INTO Author VALUES (1, 'Ann', '007', '030'), (2, 'Bob', 'b', NULL), (9, 'Eve', 'e', NULL)",
    "DELETE FROM Author WHERE id = 9",
    "INSERT INTO book(rowid, author, code, editor) VALUES (5, 1, '007', 77), (8, 2, NULL, NULL)",
    "CREATE TABLE tag(id int, PRIMARY KEY (id))",
];

async fn bench_of(script: &[&str]) -> Bench {
    let mut bench = Bench::new().await;
    for sql in script {
        bench.run(sql).await;
    }
    bench
}

async fn same_rows(bench: &mut Bench) {
    for table in ["Author", "book", "log"] {
        bench
            .same(&format!("SELECT rowid, * FROM {table} ORDER BY 1"))
            .await;
    }
    bench.same("PRAGMA integrity_check").await;
}

#[tokio::test]
async fn alter_column_keeps_rows_children_indexes_triggers_and_the_sequence() {
    let mut bench = bench_of(&LIBRARY).await;
    for (table, column, definition) in [
        (
            "Author",
            "name",
            "\"name\" VARCHAR( 20 ) NOT NULL DEFAULT 'x'",
        ),
        ("Author", "code", "code text UNIQUE check (code <> '')"),
        (
            "Author",
            "id",
            "id integer not null primary key autoincrement",
        ),
        ("Author", "up", "up AS (lower(name))"),
        (
            "book",
            "editor",
            "editor int REFERENCES Author(id) ON DELETE set null",
        ),
        ("book", "code", "code text"),
    ] {
        bench
            .alter_column(table, column, definition)
            .await
            .expect(definition);
        bench.as_declared(definition).await;
        same_rows(&mut bench).await;
    }
    bench.run("INSERT INTO Author DEFAULT VALUES").await;
    bench.fails_alike("INSERT INTO Author DEFAULT VALUES").await;
    bench.fails_alike("UPDATE Author SET name = NULL").await;
    bench.fails_alike("UPDATE book SET editor = 78").await;
    bench.promote_replica();
    bench.run("DELETE FROM Author WHERE id = 1").await;
    same_rows(&mut bench).await;
}

#[tokio::test]
async fn an_alter_column_that_fails_changes_nothing() {
    let mut bench = bench_of(&LIBRARY).await;
    bench
        .run("CREATE TABLE mysql_schema (name, definition)")
        .await;
    bench
        .run("INSERT INTO mysql_schema VALUES ('log', 'CREATE TABLE log (what INT)')")
        .await;
    for is_in_transaction in [false, true] {
        if is_in_transaction {
            bench.run("BEGIN").await;
        }
        for (table, column, definition, why) in [
            ("Author", "age", "age text NOT NULL", "Update them first"),
            (
                "Author",
                "name",
                "name CHECK (name > 'B')",
                "Update them first",
            ),
            (
                "book",
                "code",
                "code int REFERENCES Author(code)",
                "FOREIGN KEY",
            ),
            ("Author", "name", "title text", "RENAME COLUMN"),
            ("Author", "name", "name text UNIQUE", "CREATE UNIQUE INDEX"),
            ("Author", "code", "code text", "repeat those parts"),
            ("Author", "code", "code text UNIQUE, more", "UNIQUE"),
            ("Author", "id", "id integer", "repeat those parts"),
            ("Author", "name", "name AS (1)", "generated"),
            ("log", "what", "what text", "MODIFY COLUMN"),
            ("tag", "id", "id integer", "the row id"),
            (
                "Author",
                "name",
                "name CHECK (absent > 0)",
                "no such column",
            ),
            ("Author", "absent", "absent", "no such column"),
            ("names", "name", "name", "no such table"),
        ] {
            let error = bench
                .alter_column(table, column, definition)
                .await
                .expect_err(definition);
            assert!(error.contains(why), "{definition}: {error}");
        }
    }
    bench.run("COMMIT").await;
    bench.as_declared("the failures").await;
    same_rows(&mut bench).await;
}

#[tokio::test]
async fn values_take_the_new_type_and_a_search_follows() {
    let mut bench = bench_of(&LIBRARY).await;
    bench
        .run("CREATE VIRTUAL TABLE ages USING fts5(age, content = Author)")
        .await;
    bench.run("INSERT INTO ages(ages) VALUES ('rebuild')").await;
    bench
        .alter_column("Author", "age", "age integer")
        .await
        .unwrap();
    assert_eq!(
        bench.answer("SELECT age FROM Author ORDER BY id").await,
        ["30", "NULL"]
    );
    assert_eq!(bench.answer("SELECT rowid FROM ages('30')").await, ["1"]);
}

const JOBS: [&str; 5] = [
    "CREATE TABLE job(name TEXT, done INT, tries INT CHECK (tries <= most), most INT)",
    "CREATE UNIQUE INDEX Open ON job(name) WHERE \"job\".\"done\" = 0",
    "CREATE INDEX closed ON job(name) WHERE main.job.done = 1",
    "INSERT INTO job(name, done) VALUES ('a', 0), ('a', 1), ('b', 0)",
    "CREATE VIEW states AS SELECT main.job.done AS state FROM job",
];

#[tokio::test]
async fn qualified_names_in_indexes_and_views_follow_a_rename() {
    let mut bench = bench_of(&JOBS).await;
    bench.run("ALTER TABLE job RENAME TO task").await;
    bench.run("ALTER TABLE task RENAME done TO finished").await;
    bench.as_declared("the rename").await;
    bench.fails_alike("UPDATE task SET name = 'a'").await;
    bench.run("DELETE FROM task WHERE name = 'b'").await;
    bench.same("SELECT * FROM task ORDER BY rowid").await;
    bench.same("PRAGMA integrity_check").await;
    bench.same("SELECT * FROM states ORDER BY 1").await;
}

#[tokio::test]
async fn a_column_that_the_check_of_another_reads_is_not_dropped() {
    let mut bench = bench_of(&JOBS).await;
    bench.fails_alike("ALTER TABLE job DROP most").await;
    bench.run("ALTER TABLE job DROP tries").await;
    bench.run("ALTER TABLE job DROP most").await;
    bench.as_declared("the drops").await;
}

#[tokio::test]
async fn a_primary_repairs_an_index_that_an_earlier_release_has_broken() {
    let mut bench = bench_of(&JOBS[..4]).await;
    bench.run_unrecorded("ALTER TABLE job RENAME TO task");
    bench.renew_tables();
    assert_eq!(bench.answer("PRAGMA integrity_check").await, ["'ok'"]);
    let indexes = "SELECT count(*) FROM sqlite_schema WHERE sql LIKE '%WHERE%task%done%'";
    assert_eq!(bench.answer(indexes).await, ["2"]);
}
