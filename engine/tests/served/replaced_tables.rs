//! Parents that are rebuilt while foreign keys are on, as by a client that has lost its `PRAGMA foreign_keys = OFF`.

use tidegate_engine::locking::Isolation;
use tidegate_engine::{Result, Session, Value};

use crate::support::{Node, code, integer, ok, run};

const VIOLATION: &str = "SQLITE_CONSTRAINT_FOREIGNKEY";
const OFF: &str = "PRAGMA foreign_keys = OFF";
const ACTIONS: [&str; 3] = ["CASCADE", "SET NULL", "SET DEFAULT"];
const AUTHOR: &str =
    "CREATE TABLE fresh (id TEXT PRIMARY KEY, name); INSERT INTO fresh SELECT id, 1 FROM author;
    DROP TABLE author; ALTER TABLE fresh RENAME TO Author";
const THROUGH_COPY: &str = "CREATE TABLE copy AS SELECT * FROM author; DROP TABLE author;
    CREATE TABLE author (id TEXT PRIMARY KEY); INSERT INTO author SELECT * FROM copy; DROP TABLE copy";
const RENAME_FIRST: &str =
    "ALTER TABLE author RENAME TO old; CREATE TABLE author (id TEXT PRIMARY KEY);
    INSERT INTO author SELECT * FROM old; DROP TABLE old";
const BOOK: &str =
    "CREATE TABLE next (id INTEGER PRIMARY KEY, author TEXT REFERENCES author ON DELETE CASCADE);
    INSERT INTO next SELECT * FROM book; DROP TABLE book; ALTER TABLE next RENAME TO book";
const CHILDREN: &str = "SELECT printf('%s/%s', (SELECT group_concat(id || quote(author)) FROM book), (SELECT count(*) FROM page))";
const ALL: &str = "1'a',2'b',3NULL/1";

fn schema(action: &str) -> String {
    format!(
        "CREATE TABLE Author (id TEXT PRIMARY KEY); CREATE TABLE other (n);
         CREATE TABLE book (id INTEGER PRIMARY KEY, author TEXT REFERENCES author ON DELETE {action});
         CREATE TABLE page (book INTEGER REFERENCES book ON DELETE CASCADE);
         INSERT INTO author VALUES ('a'), ('b'); INSERT INTO book VALUES (1, 'a'), (2, 'b'), (3, NULL); INSERT INTO page VALUES (1)"
    )
}

async fn prepared(action: &str) -> (Node, Session) {
    let node = Node::start();
    let mut session = node.session();
    session.execute_script(&schema(action)).await.unwrap();
    (node, session)
}

/// Describes each statement before it runs, as libSQL's native client does.
async fn send(session: &mut Session, script: &str) -> Result<()> {
    for sql in script.split(';') {
        session.describe(sql).await?;
        run(session, sql).await?;
    }
    Ok(())
}

async fn children(session: &mut Session) -> String {
    let found = ok(session, CHILDREN).await;
    found.single().and_then(Value::as_text).unwrap().to_owned()
}

#[tokio::test]
async fn the_pragma_inside_a_transaction_spares_the_children_of_a_replaced_table() {
    // Drizzle switches the keys on again after the first of its tables.
    let two = format!("{BOOK}; PRAGMA foreign_keys = ON; {AUTHOR}");
    for action in ACTIONS.into_iter().chain(["NO ACTION"]) {
        let (_node, mut session) = prepared(action).await;
        for rebuild in [THROUGH_COPY, AUTHOR, &two] {
            send(&mut session, &format!("BEGIN; {OFF}; {rebuild}; COMMIT"))
                .await
                .unwrap();
            assert_eq!(children(&mut session).await, ALL, "{action}: {rebuild}");
            let orphan = send(&mut session, "BEGIN; INSERT INTO book VALUES (9, 'z')").await;
            assert_eq!(orphan.unwrap_err().code(), VIOLATION);
            ok(&mut session, "ROLLBACK").await;
        }
    }
    let (_node, mut session) = prepared("CASCADE").await;
    send(
        &mut session,
        &format!("BEGIN; {OFF}; {RENAME_FIRST}; COMMIT"),
    )
    .await
    .unwrap();
    assert_eq!(children(&mut session).await, ALL);
}

#[tokio::test]
async fn a_rebuild_that_would_lose_children_is_refused() {
    let rebuilds = [
        AUTHOR,
        THROUGH_COPY,
        RENAME_FIRST,
        &format!("{AUTHOR}; ALTER TABLE book RENAME TO work; ALTER TABLE author RENAME TO writer"),
        &format!(
            "{AUTHOR}; INSERT INTO book VALUES (7, 'a'), (8, 'b'); INSERT INTO page VALUES (7)"
        ),
        &format!("{AUTHOR}; SAVEPOINT s; DROP TABLE book; ROLLBACK TO s"),
        &format!("{AUTHOR}; {OFF}; {BOOK}"),
        &format!(
            "DROP TABLE author; {OFF}; {}",
            BOOK.replace("REFERENCES author ON DELETE CASCADE", "")
        ),
    ];
    for action in ACTIONS {
        let (_node, mut session) = prepared(action).await;
        let ends = [("BEGIN", "COMMIT"), ("SAVEPOINT whole", "RELEASE whole")];
        for (rebuild, (begin, end)) in rebuilds.iter().zip(ends.iter().cycle()) {
            send(&mut session, &format!("{begin}; {rebuild}"))
                .await
                .unwrap();
            let error = run(&mut session, end).await.expect_err(rebuild);
            assert!(error.to_string().contains(OFF), "{rebuild}: {error}");
            assert!(session.is_autocommit());
            assert_eq!(children(&mut session).await, ALL, "{action}: {rebuild}");
        }
    }
}

#[tokio::test]
async fn a_rebuild_by_separate_statements_stops_before_its_drop() {
    for (action, copy) in ACTIONS
        .into_iter()
        .zip(["__new_author", "Author_2", "fresh"])
    {
        let (_node, mut session) = prepared(action).await;
        let start = format!(
            "ALTER TABLE author ADD name; CREATE TABLE {copy} (n INTEGER PRIMARY KEY AUTOINCREMENT, id TEXT UNIQUE, name);
             INSERT INTO {copy} SELECT NULL, * FROM author"
        );
        send(&mut session, &start).await.unwrap();
        let error = run(&mut session, "DROP TABLE author")
            .await
            .expect_err(copy);
        assert!(error.to_string().contains(OFF), "{error}");
        assert_eq!(children(&mut session).await, ALL, "{action}");
        send(&mut session, "DELETE FROM author; DROP TABLE author")
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn the_name_of_a_replacement_shows_a_rebuild_that_also_changes_rows() {
    for rebuild in [
        "CREATE TABLE author_new (id TEXT PRIMARY KEY, boss REFERENCES author);
         INSERT INTO author_new VALUES ('A', NULL); CREATE TABLE later (n); DROP TABLE author",
        &THROUGH_COPY.replace("copy", "__temp__author"),
        &RENAME_FIRST.replace("old", "_author_old"),
    ] {
        let (_node, mut session) = prepared("CASCADE").await;
        let error = send(&mut session, rebuild).await.expect_err(rebuild);
        assert!(error.to_string().contains(OFF), "{error}");
        assert_eq!(children(&mut session).await, ALL, "{rebuild}");
    }
}

#[tokio::test]
async fn a_parent_is_dropped_beside_a_table_that_does_not_replace_it() {
    for other in [
        "CREATE TABLE author_backup AS SELECT * FROM author",
        "CREATE TABLE author_templates AS SELECT * FROM author",
        "CREATE TABLE new_author (id TEXT PRIMARY KEY)",
        "CREATE TABLE author_kind (id TEXT PRIMARY KEY); INSERT INTO author_kind VALUES (1), (2)",
        "CREATE TABLE tag (id TEXT PRIMARY KEY); INSERT INTO tag SELECT * FROM author",
        "CREATE TABLE author_bio (id TEXT PRIMARY KEY REFERENCES author ON DELETE CASCADE); INSERT INTO author_bio SELECT * FROM author",
    ] {
        let (_node, mut session) = prepared("CASCADE").await;
        send(&mut session, &format!("{other}; DROP TABLE author"))
            .await
            .expect(other);
        assert_eq!(children(&mut session).await, "3NULL/0", "{other}");
    }
}

#[tokio::test]
async fn other_transactions_that_drop_a_parent_end_as_in_sqlite() {
    for action in ACTIONS {
        for script in [
            "DROP TABLE author".to_owned(),
            format!("{OFF}; DROP TABLE author"),
            format!("{OFF}; DELETE FROM author WHERE id = 'a'"),
            format!("{OFF}; DROP TABLE author; SAVEPOINT s; CREATE TABLE author (id); ROLLBACK TO s"),
            format!("SAVEPOINT s; {AUTHOR}; ROLLBACK TO s; DELETE FROM book WHERE id = 1"),
            format!("DELETE FROM author; {AUTHOR}"),
            format!("DROP TABLE author; DROP TABLE page; DROP TABLE book; DROP TABLE other; {}; DELETE FROM book;
                 INSERT INTO book SELECT rowid, id FROM author", schema(action)),
            format!(
                "CREATE TABLE b AS SELECT * FROM book; CREATE TABLE p AS SELECT * FROM page; {AUTHOR};
                 DELETE FROM book; INSERT INTO book SELECT * FROM b; INSERT INTO page SELECT * FROM p"
            ),
        ] {
            let (_node, mut session) = prepared(action).await;
            let script = format!("BEGIN; {script}; COMMIT");
            send(&mut session, &script).await.expect(&script);
            let sqlite = rusqlite::Connection::open_in_memory().unwrap();
            sqlite.execute_batch(&format!("PRAGMA foreign_keys = ON; {}; {script}", schema(action))).unwrap();
            let expected: String = sqlite.query_row(CHILDREN, [], |row| row.get(0)).unwrap();
            assert_eq!(children(&mut session).await, expected, "{action}: {script}");
        }
    }
}

#[tokio::test]
async fn a_spared_rebuild_keeps_old_orphans_and_makes_no_new_ones() {
    let (_node, mut session) = prepared("CASCADE").await;
    let script = format!(
        "{OFF}; INSERT INTO book VALUES (4, 'z'); PRAGMA foreign_keys = ON; BEGIN; {OFF}; {BOOK}; COMMIT"
    );
    send(&mut session, &script).await.unwrap();
    for rebuild in [
        &AUTHOR.replace("FROM author", "FROM author LIMIT 1"),
        "DROP TABLE author",
    ] {
        send(&mut session, &format!("BEGIN; {OFF}; {rebuild}"))
            .await
            .unwrap();
        assert_eq!(code(&run(&mut session, "COMMIT").await), VIOLATION);
        assert!(session.is_autocommit());
    }
    assert_eq!(integer(&mut session, "SELECT count(*) FROM book").await, 4);
}

#[tokio::test]
async fn the_pragma_outlasts_a_suspension() {
    for isolation in [
        Isolation::Serial,
        Isolation::Serializable,
        Isolation::ReadCommitted,
    ] {
        let (node, mut session) = prepared("CASCADE").await;
        ok(&mut session, isolation.begin_sql()).await;
        send(&mut session, &format!("{OFF}; UPDATE page SET book = 2"))
            .await
            .unwrap();
        ok(&mut node.session(), "INSERT INTO other VALUES (1)").await;
        send(&mut session, &format!("{AUTHOR}; COMMIT"))
            .await
            .unwrap();
        assert!(node.engine.transaction_stats().events["resume"] > 0);
        assert_eq!(children(&mut session).await, ALL, "{isolation:?}");
    }
}

#[tokio::test]
async fn what_can_be_run_can_be_described_and_that_changes_nothing() {
    let (node, mut session) = prepared("CASCADE").await;
    let statements = [
        "PRAGMA foreign_keys",
        "PRAGMA defer_foreign_keys",
        "PRAGMA defer_foreign_keys = ON",
        "PRAGMA user_version = 3",
        "PRAGMA cache_size = 10",
        "ANALYZE",
        "-- nothing",
        "ALTER TABLE book DROP author",
        OFF,
    ];
    for sql in statements {
        let outside = session.describe(sql).await.expect(sql);
        ok(&mut session, "BEGIN IMMEDIATE").await;
        let inside = session.describe(sql).await.expect(sql);
        assert_eq!(
            code(&run(&mut session, "INSERT INTO page VALUES (9)").await),
            VIOLATION,
            "{sql}"
        );
        let columns = ok(&mut session, sql).await.columns.len();
        assert_eq!(
            [outside.columns.len(), inside.columns.len()],
            [columns; 2],
            "{sql}"
        );
        ok(&mut session, "ROLLBACK").await;
        let orphan = send(&mut node.session(), "BEGIN; INSERT INTO page VALUES (9)").await;
        assert_eq!(orphan.expect_err(sql).code(), VIOLATION);
    }
}
