//! Parents that are dropped or rebuilt while foreign keys are on, as by a client that has lost its `PRAGMA foreign_keys = OFF`.

use tidegate_engine::ErrorCode;
use tidegate_engine::locking::Isolation;
use tidegate_engine::{Result, Session, Value};

use crate::support::{Node, code, integer, ok, run};

const OFF: &str = "PRAGMA foreign_keys = OFF";
const ON: &str = "PRAGMA foreign_keys = ON";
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
            assert_eq!(orphan.unwrap_err().code(), ErrorCode::ForeignKey);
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
        "DROP TABLE author; CREATE TABLE author (id TEXT PRIMARY KEY)",
        // The client copies each table itself.
        "DROP TABLE page; DROP TABLE author; SELECT * FROM book; DROP TABLE book; CREATE TABLE book (id, author)",
        &format!("{AUTHOR}; ALTER TABLE book RENAME author TO writer"),
        &format!(
            "DROP TABLE author; {OFF}; {}",
            BOOK.replace("REFERENCES author ON DELETE CASCADE", "")
        ),
    ];
    for (action, first) in ACTIONS.iter().flat_map(|it| [(it, "SELECT 1"), (it, ON)]) {
        let (_node, mut session) = prepared(action).await;
        ok(&mut session, first).await;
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
    for action in ACTIONS {
        for rebuild in ["DROP TABLE author", AUTHOR, THROUGH_COPY, RENAME_FIRST] {
            let (_node, mut session) = prepared(action).await;
            let error = send(&mut session, rebuild).await.expect_err(rebuild);
            assert_eq!(error.code(), ErrorCode::ForeignKey);
            assert!(error.to_string().contains(OFF), "{error}");
            assert_eq!(children(&mut session).await, ALL, "{action}: {rebuild}");
        }
    }
}

#[tokio::test]
async fn a_transaction_whose_drop_changes_a_surviving_table_does_not_commit() {
    for action in ACTIONS {
        let (_node, mut session) = prepared(action).await;
        for script in [
            "DROP TABLE author",
            &format!("{ON}; DROP TABLE author"),
            &format!("{OFF}; DROP TABLE author"),
            "DROP TABLE author; DROP TABLE page",
            "DROP TABLE author; ALTER TABLE book RENAME TO work",
            "DROP TABLE author; DROP TABLE page; SAVEPOINT s; DROP TABLE book; ROLLBACK TO s",
            "DROP TABLE page; DROP TABLE author; CREATE TABLE work AS SELECT * FROM book; DROP TABLE book",
            "CREATE VIEW v AS SELECT id FROM book; DROP TABLE page; DROP TABLE author;
             INSERT INTO other SELECT * FROM v; DROP VIEW v; DROP TABLE book",
        ] {
            let begun = format!("BEGIN; {script}");
            send(&mut session, &begun).await.expect(script);
            let error = run(&mut session, "COMMIT").await.expect_err(script);
            assert!(error.to_string().contains(ON), "{script}: {error}");
            assert!(session.is_autocommit());
            assert_eq!(children(&mut session).await, ALL, "{action}: {script}");
        }
    }
}

#[tokio::test]
async fn a_search_index_that_a_trigger_of_a_child_changes_survives_too() {
    let (_node, mut session) = prepared("CASCADE").await;
    let index = "CREATE VIRTUAL TABLE words USING fts5(author); INSERT INTO words (rowid, author) SELECT * FROM book;
        CREATE TRIGGER gone AFTER DELETE ON book BEGIN DELETE FROM words WHERE rowid = old.id; END";
    session.execute_script(index).await.unwrap();
    let drops = "BEGIN; DROP TABLE author; DROP TABLE page; DROP TABLE book";
    let refused = send(&mut session, &format!("{drops}; COMMIT")).await;
    let error = refused.unwrap_err().to_string();
    assert!(error.contains("rows of words"), "{error}");
    assert_eq!(integer(&mut session, "SELECT count(*) FROM words").await, 3);
    let all = format!("{drops}; DROP TABLE words; COMMIT");
    send(&mut session, &all).await.unwrap();
}

#[tokio::test]
async fn a_drop_that_changes_no_other_table_runs_whatever_the_tables_look_like() {
    for script in [
        "DELETE FROM author; DROP TABLE author",
        "DROP TABLE page; DROP TABLE book; DROP TABLE author",
        "BEGIN; DROP TABLE author; SELECT count(*) FROM book; DROP TABLE book; DROP TABLE page; COMMIT",
        "CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE new_p (id INTEGER PRIMARY KEY);
         INSERT INTO p VALUES (1); INSERT INTO new_p SELECT * FROM p;
         CREATE TABLE c (p REFERENCES p ON DELETE CASCADE); INSERT INTO c VALUES (NULL); DROP TABLE p",
    ] {
        let (_node, mut session) = prepared("CASCADE").await;
        send(&mut session, script).await.expect(script);
    }
    // No action reaches an old orphan.
    let (node, mut session) = prepared("CASCADE").await;
    let orphans = format!("{OFF}; UPDATE book SET author = 'z'");
    send(&mut node.session(), &orphans).await.unwrap();
    ok(&mut session, "DROP TABLE author").await;
    assert_eq!(children(&mut session).await, "1'z',2'z',3'z'/1");
}

#[tokio::test]
async fn a_drop_may_clear_a_column_that_its_transaction_drops() {
    let (_node, mut session) = prepared("SET NULL").await;
    let script = "BEGIN; DROP TABLE author; ALTER TABLE book DROP author; COMMIT";
    send(&mut session, script).await.unwrap();
    assert_eq!(integer(&mut session, "SELECT sum(id) FROM book").await, 6);
}

#[tokio::test]
async fn a_session_that_has_asked_for_foreign_keys_gets_the_cascade_beside_any_table() {
    for other in [
        "CREATE TABLE author_backup AS SELECT * FROM author",
        "CREATE TABLE new_author (id TEXT PRIMARY KEY); INSERT INTO new_author SELECT * FROM author",
        "CREATE TABLE bio (id TEXT PRIMARY KEY REFERENCES author ON DELETE CASCADE); INSERT INTO bio SELECT * FROM author",
    ] {
        let (_node, mut session) = prepared("CASCADE").await;
        send(&mut session, &format!("{ON}; {other}; DROP TABLE author"))
            .await
            .expect(other);
        assert_eq!(children(&mut session).await, "3NULL/0", "{other}");
    }
}

#[tokio::test]
async fn other_transactions_that_drop_a_parent_end_as_in_sqlite() {
    for action in ACTIONS {
        let asked = [
            "DROP TABLE author".to_owned(),
            format!("{OFF}; DROP TABLE author"),
            format!(
                "{OFF}; DROP TABLE author; SAVEPOINT s; CREATE TABLE author (id); ROLLBACK TO s"
            ),
        ];
        let unasked = [
            format!("{OFF}; DELETE FROM author WHERE id = 'a'"),
            format!("SAVEPOINT s; {AUTHOR}; ROLLBACK TO s; DELETE FROM book WHERE id = 1"),
            format!("DELETE FROM author; {AUTHOR}"),
            format!("DROP TABLE author; DROP TABLE page; DROP TABLE book; DROP TABLE other; {}; DELETE FROM book;
                 INSERT INTO book SELECT rowid, id FROM author", schema(action)),
            format!(
                "CREATE TABLE b AS SELECT * FROM book; CREATE TABLE p AS SELECT * FROM page; {AUTHOR};
                 DELETE FROM book; INSERT INTO book SELECT * FROM b; INSERT INTO page SELECT * FROM p"
            ),
        ];
        let asked = asked.map(|it| format!("{ON}; BEGIN; {it}; COMMIT"));
        for script in asked
            .into_iter()
            .chain(unasked.map(|it| format!("BEGIN; {it}; COMMIT")))
        {
            let (_node, mut session) = prepared(action).await;
            send(&mut session, &script).await.expect(&script);
            let sqlite = rusqlite::Connection::open_in_memory().unwrap();
            sqlite
                .execute_batch(&format!("{ON}; {}; {script}", schema(action)))
                .unwrap();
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
        assert_eq!(
            code(&run(&mut session, "COMMIT").await),
            ErrorCode::ForeignKey
        );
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
            ErrorCode::ForeignKey,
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
        assert_eq!(orphan.expect_err(sql).code(), ErrorCode::ForeignKey);
    }
}
