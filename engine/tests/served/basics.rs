//! One client, and many: what is acknowledged is there.

use tidegate_engine::ErrorCode;
use tidegate_engine::testing::patient_options;
use tidegate_engine::{Engine, Error, Params, Value};

use crate::support::{Node, code, eventually, integer, ok, run};

#[tokio::test]
async fn a_write_is_read_back_at_its_position() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)").await;
    let wrote = session
        .execute(
            "INSERT INTO t(v) VALUES (?)",
            Params::positional([Value::from("x")]),
            true,
        )
        .await
        .unwrap();
    assert_eq!((wrote.changes, wrote.last_insert_rowid), (1, Some(1)));
    let read = ok(&mut session, "SELECT id, v FROM t").await;
    assert_eq!(read.rows, vec![vec![Value::from(1), Value::from("x")]]);
    assert_eq!(read.columns[1].name, "v");
    assert_eq!(read.position, wrote.position);
    assert_eq!(node.engine.head().borrow().seq, wrote.position.unwrap());
}

#[tokio::test]
async fn a_counter_that_a_trigger_moves_reaches_the_copies_although_no_row_changes() {
    let node = Node::start();
    let mut session = node.session();
    let count = "INSERT OR IGNORE INTO a(x) VALUES (1)";
    for sql in [
        "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT, x UNIQUE)",
        "CREATE TABLE t(v UNIQUE)",
        "CREATE TABLE audited(v)",
        "CREATE VIEW w AS SELECT * FROM t",
        "INSERT INTO t VALUES (1), (2)",
        count,
        &format!("CREATE TRIGGER d BEFORE DELETE ON t BEGIN {count}; SELECT RAISE(IGNORE); END"),
        &format!("CREATE TRIGGER u BEFORE UPDATE ON t BEGIN {count}; END"),
        &format!("CREATE TRIGGER i INSTEAD OF DELETE ON w BEGIN {count}; END"),
        &format!("CREATE TRIGGER l AFTER UPDATE ON audited BEGIN {count}; END"),
    ] {
        ok(&mut session, sql).await;
    }
    let (mut copies, counter) = (node.copies(), "SELECT seq FROM sqlite_sequence");
    copies.check(node.engine.store()).unwrap();
    for (begin, end) in [("SELECT 1", "SELECT 1"), ("BEGIN", "COMMIT")] {
        for sql in [
            "DELETE FROM t",
            "UPDATE OR IGNORE t SET v = 2 WHERE v = 1",
            "DELETE FROM w",
        ] {
            let before = integer(&mut session, counter).await;
            for sql in [begin, sql, end] {
                ok(&mut session, sql).await;
            }
            assert!(integer(&mut session, counter).await > before, "{sql}");
            copies.check(node.engine.store()).expect(sql);
        }
    }
    // A statement that cannot have moved a counter still commits nothing.
    let head = node.engine.head().borrow().seq;
    ok(&mut session, "UPDATE audited SET v = 1").await;
    assert_eq!(node.engine.head().borrow().seq, head);
}

/// A client that goes on elsewhere asks for this position, so it must cover what was read.
#[tokio::test]
async fn a_read_tells_the_newest_position_before_and_after_a_checkpoint() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    for round in 0..4 {
        let wrote = ok(&mut session, "INSERT INTO t VALUES (1)").await;
        if round % 2 == 1 {
            eventually("the log is emptied", || node.engine.stats().wal_bytes == 0).await;
        }
        // More than there are readers.
        for _ in 0..8 {
            let read = ok(&mut session, "SELECT count(*) FROM t").await;
            assert_eq!(read.position, wrote.position, "round {round}");
        }
    }
}

/// These answer from what the connection knows of the schema, without looking at the file.
#[tokio::test]
async fn what_a_table_looks_like_is_told_anew_after_it_was_altered() {
    let node = Node::start();
    let mut session = node.session();
    let info = "PRAGMA table_info(t)";
    ok(&mut session, "CREATE TABLE t(a)").await;
    for columns in 1..5 {
        // More than there are readers.
        for _ in 0..8 {
            assert_eq!(ok(&mut session, info).await.rows.len(), columns);
            let described = session.describe("SELECT * FROM t").await.unwrap();
            assert_eq!(described.columns.len(), columns);
            let position = ok(&mut session, "SELECT last_insert_rowid()")
                .await
                .position;
            assert_eq!(position, Some(node.engine.head().borrow().seq));
        }
        ok(&mut session, &format!("ALTER TABLE t ADD c{columns}")).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn sixteen_clients_insert_and_every_acknowledged_row_is_there() {
    let node = Node::start();
    ok(
        &mut node.session(),
        "CREATE TABLE t(id INTEGER PRIMARY KEY, c, n)",
    )
    .await;
    let mut clients = tokio::task::JoinSet::new();
    for client in 0..16_i64 {
        let mut session = node.session();
        clients.spawn(async move {
            for n in 0..100_i64 {
                let params = Params::positional([client.into(), n.into()]);
                let sql = "INSERT INTO t(c, n) VALUES (?, ?)";
                session.execute(sql, params, false).await.unwrap();
            }
        });
    }
    while let Some(client) = clients.join_next().await {
        client.unwrap();
    }
    let mut session = node.session();
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1_600);
    let distinct = "SELECT count(*) FROM (SELECT DISTINCT c, n FROM t)";
    assert_eq!(integer(&mut session, distinct).await, 1_600);
    let stats = node.engine.stats();
    assert_eq!(stats.uncaptured_writes, 0);
    assert!(
        stats.group_commit_size.count() < 1_600,
        "commits were shared"
    );
}

#[tokio::test]
async fn an_interactive_transaction_commits_and_another_rolls_back() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, v)").await;
    ok(&mut session, "BEGIN").await;
    assert!(!session.is_autocommit());
    ok(&mut session, "INSERT INTO t VALUES (1, 'a')").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
    assert_eq!(
        integer(&mut node.session(), "SELECT count(*) FROM t").await,
        0
    );
    ok(&mut session, "COMMIT").await;
    assert!(session.is_autocommit());
    assert_eq!(
        integer(&mut node.session(), "SELECT count(*) FROM t").await,
        1
    );
    ok(&mut session, "BEGIN IMMEDIATE").await;
    ok(&mut session, "INSERT INTO t VALUES (2, 'b')").await;
    ok(&mut session, "ROLLBACK").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_duplicate_has_the_code_of_its_kind_of_key() {
    let node = Node::start();
    let mut session = node.session();
    for (at, (table, columns, kind)) in [
        ("(Id INTEGER PRIMARY KEY, v)", "id, v", "PRIMARYKEY"),
        ("(a, b, PRIMARY KEY (b, a))", "a, b", "PRIMARYKEY"),
        ("(a PRIMARY KEY, b) WITHOUT ROWID", "a, b", "PRIMARYKEY"),
        ("(id INTEGER PRIMARY KEY, a UNIQUE, b)", "a, b", "UNIQUE"),
        ("(a, b)", "rowid, b", "ROWID"),
    ]
    .into_iter()
    .enumerate()
    {
        ok(&mut session, &format!("CREATE TABLE T{at} {table}")).await;
        let twice = format!("INSERT INTO t{at} ({columns}) VALUES (1, 1), (1, 1)");
        let expected = format!("SQLITE_CONSTRAINT_{kind}");
        assert_eq!(
            code(&run(&mut session, &twice).await).as_str(),
            expected,
            "{table}"
        );
    }
}

#[tokio::test]
async fn a_failing_statement_fails_alone() {
    let node = Node::start();
    let mut session = node.session();
    ok(
        &mut session,
        "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE)",
    )
    .await;
    ok(&mut session, "INSERT INTO t VALUES (1, 'a')").await;
    let error = run(&mut session, "INSERT INTO t VALUES (2, 'a')")
        .await
        .unwrap_err();
    assert_eq!(error.code(), ErrorCode::Unique);
    assert!(matches!(
        run(&mut session, "INSERT INTO nowhere VALUES (1)").await,
        Err(Error::Sql { .. })
    ));
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 1);
}

#[tokio::test]
async fn a_node_without_a_role_reads_but_does_not_write() {
    let dir = tempfile::tempdir().unwrap();
    let engine = Engine::open(patient_options(dir.path())).unwrap();
    let mut session = engine.session();
    assert_eq!(integer(&mut session, "SELECT 1").await, 1);
    assert!(matches!(
        run(&mut session, "CREATE TABLE t(a)").await,
        Err(Error::ReadOnly(_))
    ));
    eventually("no read is left open", || engine.stats().open_reads == 0).await;
}

/// The engine compiles a statement against the newest schema; a read whose snapshot is older
/// fails then, and must start over without its client's knowing.
#[tokio::test(flavor = "multi_thread")]
async fn reads_do_not_fail_while_the_schema_changes() {
    let node = Node::start();
    ok(
        &mut node.session(),
        "CREATE TABLE t(id INTEGER PRIMARY KEY, c)",
    )
    .await;
    let mut readers = tokio::task::JoinSet::new();
    for reader in 0..4 {
        let mut session = node.session();
        readers.spawn(async move {
            for n in 0..500 {
                // Never the same text, so that each is compiled again.
                ok(
                    &mut session,
                    &format!("SELECT count(*), {reader}, {n} FROM t"),
                )
                .await;
            }
        });
    }
    let mut writer = node.session();
    let mut changes = 0;
    while !readers.is_empty() {
        ok(&mut writer, &format!("CREATE TABLE side_{changes}(a, b)")).await;
        ok(&mut writer, &format!("DROP TABLE side_{changes}")).await;
        changes += 1;
        while let Some(reader) = readers.try_join_next() {
            reader.unwrap();
        }
    }
    assert!(changes > 0);
}

/// What the engine cannot even plan has touched nothing, and a page may ask it as often as it is opened.
#[tokio::test]
async fn a_question_that_cannot_be_planned_is_an_error_however_often_it_is_asked() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id)").await;
    let question = "WITH c AS (SELECT 1 a, 2 b UNION ALL SELECT 3, 4)
        SELECT c.a FROM c JOIN (SELECT t.id FROM c d JOIN t JOIN json_each('[]') j WHERE c.b <> t.id)";
    for _ in 0..8 {
        let error = run(&mut session, question).await.unwrap_err();
        assert!(matches!(error, Error::Panicked(_)), "{error}");
    }
    assert_eq!(node.engine.stats().engine_panics, 8);
    ok(&mut session, "INSERT INTO t VALUES (1)").await;
}
