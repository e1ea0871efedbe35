//! Who passes a suspended transaction, who waits for it, and how waits end.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::locking::{Isolation, LockCommand, LockMode, OnLocked};
use tidegate_engine::{Options, Result, ResultSet, Session, Value};
use tokio::task::{JoinHandle, JoinSet};

use crate::support::{Node, Sql, code, eventually, integer, locking_read, ok, promptly, run};

pub(crate) const LONG: Duration = Duration::from_secs(600);

/// With tables `t` and `other`, and no time limit that could stand in for a lock.
pub(crate) async fn node_with(change: impl FnOnce(&mut Options)) -> Node {
    let node = Node::start_with(change);
    let script = "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, name TEXT COLLATE NOCASE UNIQUE); \
                  CREATE TABLE other(a); INSERT INTO t(n) VALUES (0), (0), (0)";
    node.session().execute_script(script).await.unwrap();
    node
}

pub(crate) async fn node() -> Node {
    node_with(|_| {}).await
}

pub(crate) async fn begun(node: &Node, isolation: Isolation, sql: &(impl Sql + ?Sized)) -> Session {
    let mut session = node.session();
    let begin = session.execute(isolation.begin_sql(), isolation.begin_params(), false);
    begin.await.unwrap();
    promptly(sql.text(), ok(&mut session, sql)).await;
    session
}

pub(crate) async fn concurrent(node: &Node, sql: &(impl Sql + ?Sized)) -> Session {
    begun(node, Isolation::ReadCommitted, sql).await
}

/// Sends a statement and returns once it waits for a lock.
async fn waiting(
    node: &Node,
    mut session: Session,
    sql: &str,
) -> JoinHandle<(Result<ResultSet>, Session)> {
    let (owner, text) = (session.lock_owner(), sql.to_owned());
    let task = tokio::spawn(async move { (run(&mut session, &text).await, session) });
    eventually(sql, || {
        node.engine
            .lock_waits()
            .iter()
            .any(|wait| wait.waiter == owner)
    })
    .await;
    task
}

pub(crate) async fn passes(node: &Node, sql: &str) -> ResultSet {
    promptly(sql, ok(&mut node.session(), sql)).await
}

pub(crate) async fn is_blocked(node: &Node, sql: &str) -> bool {
    let mut session = node.session();
    session.set_lock_timeout(Some(Duration::ZERO));
    let outcome = promptly(sql, run(&mut session, sql)).await;
    outcome
        .inspect_err(|error| assert_eq!(error.code(), ErrorCode::LockTimeout, "{error}"))
        .is_err()
}

pub(crate) async fn command(session: &mut Session, command: LockCommand) -> Result<Option<i64>> {
    let (sql, params) = command.to_statement();
    let result = session.execute(sql, params, true).await?;
    Ok(result.single().and_then(Value::as_integer))
}

fn get(name: &str, timeout: Duration) -> LockCommand {
    LockCommand::Get {
        name: name.into(),
        timeout,
    }
}

#[tokio::test]
async fn a_single_write_passes_a_serial_transaction_only_where_it_cannot_change_it() {
    let node = node().await;
    let script = "CREATE TABLE child(t REFERENCES t(id)); CREATE TABLE source(a); CREATE TABLE seen(a); \
                  CREATE TRIGGER g AFTER INSERT ON source BEGIN DELETE FROM seen; END";
    node.session().execute_script(script).await.unwrap();
    let mut serial = begun(&node, Isolation::Serial, "DELETE FROM t WHERE id = 1").await;
    ok(&mut serial, "SELECT * FROM seen").await;
    passes(&node, "INSERT INTO other VALUES (1)").await;
    for sql in [
        "UPDATE t SET n = 1 WHERE id = 2",
        "INSERT INTO child VALUES (1)",
        "INSERT INTO source VALUES (1)",
        "DELETE FROM seen",
        "CREATE TABLE new(a)",
        "PRAGMA user_version = 1",
        "BEGIN IMMEDIATE",
    ] {
        assert!(is_blocked(&node, sql).await, "{sql}");
    }
    let late = waiting(&node, node.session(), "UPDATE t SET n = n + 1").await;
    assert_eq!(node.engine.lock_waits()[0].holders, [serial.lock_owner()]);
    assert_eq!(integer(&mut serial, "SELECT count(*) FROM other").await, 1);
    ok(&mut serial, "COMMIT").await;
    assert_eq!(late.await.unwrap().0.unwrap().changes, 2);
    let stats = node.engine.transaction_stats();
    assert_eq!((stats.locks, stats.suspended, stats.waiting), (0, 0, 0));
}

#[tokio::test]
async fn a_write_that_has_waited_runs_once_and_under_the_schema_of_that_moment() {
    let node = node().await;
    let mut serial = begun(&node, Isolation::Serial, "UPDATE t SET n = 1").await;
    let mut outdated = node.session();
    outdated.expect_schema(Some(node.engine.head().borrow().seq.get()));
    let outdated = waiting(&node, outdated, "DELETE FROM t").await;
    let mut keyed = Vec::new();
    for _ in 0..2 {
        let mut session = node.session();
        session.set_key(Some("k".into()));
        keyed.push(waiting(&node, session, "UPDATE t SET n = n + 1").await);
    }
    ok(&mut serial, "ALTER TABLE t ADD b").await;
    ok(&mut serial, "COMMIT").await;
    assert_eq!(code(&outdated.await.unwrap().0), ErrorCode::SchemaChanged);
    for write in keyed {
        assert_eq!(write.await.unwrap().0.unwrap().changes, 3);
    }
    assert_eq!(integer(&mut serial, "SELECT sum(n) FROM t").await, 6);
}

#[tokio::test]
async fn a_suspended_transaction_keeps_its_savepoint_and_its_deferred_keys() {
    let node = node().await;
    passes(
        &node,
        "CREATE TABLE c(t REFERENCES t(id) DEFERRABLE INITIALLY DEFERRED)",
    )
    .await;
    let mut session = node.session();
    for (sql, succeeds) in [
        ("SAVEPOINT outer", true),
        ("INSERT INTO c VALUES (9)", true),
        ("RELEASE outer", false),
        ("INSERT INTO t(id) VALUES (9)", true),
        ("RELEASE outer", true),
    ] {
        assert_eq!(run(&mut session, sql).await.is_ok(), succeeds, "{sql}");
        passes(&node, "INSERT INTO other VALUES (1)").await;
    }
    assert!(session.is_autocommit());
    assert_eq!(integer(&mut session, "SELECT count(*) FROM c").await, 1);
    assert_eq!(node.engine.transaction_stats().events["resume"], 3);
    // A COMMIT that was refused is not tried again behind the client's back.
    let mut session = concurrent(&node, "INSERT INTO c VALUES (10)").await;
    assert_eq!(
        code(&run(&mut session, "COMMIT").await),
        ErrorCode::ForeignKey
    );
    passes(&node, "INSERT INTO t(id) VALUES (10)").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM c").await, 2);
    ok(&mut session, "ROLLBACK").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM c").await, 1);
}

#[tokio::test]
async fn a_transaction_that_is_alone_is_never_suspended() {
    let node = node().await;
    for isolation in [Isolation::Serial, Isolation::ReadCommitted] {
        let mut session = begun(&node, isolation, "INSERT INTO other VALUES (1)").await;
        ok(&mut session, "UPDATE t SET n = n + 1").await;
        ok(&mut session, "COMMIT").await;
    }
    assert!(node.engine.transaction_stats().events.is_empty());
}

#[tokio::test]
async fn what_cannot_be_replayed_keeps_the_write_lock_and_is_counted() {
    for (sql, reason) in [
        ("INSERT INTO t(name) VALUES (uuid4_str())", "volatile"),
        ("INSERT INTO stamped DEFAULT VALUES", "volatile"),
        (
            "UPDATE t SET n = length(randomblob(2000000)) WHERE id = 1",
            "volatile",
        ),
        ("CREATE TABLE new(a)", "schema"),
        ("PRAGMA defer_foreign_keys = ON", "schema"),
        (
            "UPDATE t SET n = (SELECT count(*) FROM sqlite_sequence)",
            "catalog",
        ),
        (
            "INSERT INTO t(n) SELECT 1 FROM generate_series(1, 10001)",
            "size",
        ),
    ] {
        let node = node().await;
        let script = "CREATE TABLE stamped(id INTEGER PRIMARY KEY AUTOINCREMENT); \
                      CREATE TRIGGER g AFTER INSERT ON stamped BEGIN UPDATE t SET n = time_now(); END";
        node.session().execute_script(script).await.unwrap();
        for (before, isolation) in [(0, Isolation::Serial), (1, Isolation::ReadCommitted)] {
            let mut pinned = begun(&node, isolation, sql).await;
            let mut other = node.session();
            let late =
                tokio::spawn(async move { ok(&mut other, "INSERT INTO other VALUES (1)").await });
            // On a busy machine it may be too slow before it is anything else.
            let count = || {
                let pinned = node.engine.transaction_stats().pinned;
                pinned.get(reason).unwrap_or(&0) + pinned.get("time").unwrap_or(&0)
            };
            eventually(sql, || {
                count() > before && node.engine.stats().write_queue_depth == 1
            })
            .await;
            assert_eq!(
                integer(&mut pinned, "SELECT count(*) FROM other").await,
                before as i64
            );
            ok(&mut pinned, "ROLLBACK").await;
            late.await.unwrap();
        }
    }
}

#[tokio::test]
async fn an_idle_transaction_is_rolled_back_only_by_one_who_waits_for_it() {
    let node =
        node_with(|options| options.transaction_permit_idle_max = Duration::from_millis(300)).await;
    let suspended = || node.engine.transaction_stats().suspended == 1;
    let mut session = node.session();
    session
        .execute_script("BEGIN; UPDATE t SET n = 1")
        .await
        .unwrap();
    eventually("it is past its limit", suspended).await;
    ok(&mut session, "COMMIT").await;
    // One that has only read loses its turn, and goes on if its answers are still true.
    for (write, is_still_true) in [
        ("UPDATE t SET n = 2 WHERE id = 2", true),
        ("UPDATE t SET n = 2", false),
    ] {
        let mut reader = begun(&node, Isolation::Serial, "SELECT n FROM t WHERE id = 1").await;
        passes(&node, write).await;
        let outcome = run(&mut reader, "INSERT INTO other VALUES (1)").await;
        assert_eq!(
            outcome.err().map(|error| error.code()),
            (!is_still_true).then_some(ErrorCode::BusySnapshot)
        );
        ok(&mut reader, "ROLLBACK").await;
    }
    let mut writer = begun(&node, Isolation::Serial, "UPDATE t SET n = 7").await;
    passes(&node, "UPDATE t SET n = n + 1").await;
    assert_eq!(
        code(&run(&mut writer, "COMMIT").await),
        ErrorCode::TransactionTimeout
    );
    assert_eq!(integer(&mut writer, "SELECT sum(n) FROM t").await, 9);
}

#[tokio::test]
async fn concurrent_transactions_wait_only_for_rows_and_unique_values_that_they_share() {
    let node = node().await;
    let mut first = concurrent(&node, "UPDATE t SET n = n + 1, name = 'ann' WHERE id = 1").await;
    let second = concurrent(&node, "UPDATE t SET n = n + 1 WHERE id = 2").await;
    passes(&node, "UPDATE t SET n = n + 1 WHERE id = 3").await;
    passes(&node, "CREATE TABLE new(a)").await;
    for sql in [
        "UPDATE t SET n = 9",
        "INSERT INTO t(name) VALUES ('ANN')",
        "DROP TABLE t",
    ] {
        assert!(is_blocked(&node, sql).await, "{sql}");
    }
    let second = waiting(&node, second, "UPDATE t SET n = n + 10 WHERE id = 1").await;
    let twice = waiting(&node, node.session(), "INSERT INTO t(name) VALUES ('Ann')").await;
    ok(&mut first, "COMMIT").await;
    let (updated, mut second) = second.await.unwrap();
    assert_eq!(updated.unwrap().changes, 1);
    assert!(code(&twice.await.unwrap().0).is_constraint());
    ok(&mut second, "COMMIT").await;
    assert_eq!(integer(&mut first, "SELECT sum(n) FROM t").await, 13);
}

#[tokio::test]
async fn an_id_that_was_answered_is_the_id_that_commits() {
    let node = node().await;
    let insert = "INSERT INTO t(n) VALUES (5)";
    let (mut first, mut second) = (
        concurrent(&node, insert).await,
        concurrent(&node, insert).await,
    );
    assert_eq!(
        (first.last_insert_rowid(), second.last_insert_rowid()),
        (4, 5)
    );
    assert_eq!(passes(&node, insert).await.last_insert_rowid, Some(6));
    let copy = "INSERT INTO t(n) SELECT -id FROM t WHERE id < 3 ORDER BY id DESC";
    assert_eq!(passes(&node, copy).await.last_insert_rowid, Some(8));
    assert!(is_blocked(&node, "INSERT INTO t(id) VALUES (4)").await);
    ok(&mut second, "ROLLBACK").await;
    ok(&mut first, "INSERT INTO t(n) VALUES (last_insert_rowid())").await;
    ok(&mut first, "COMMIT").await;
    let rows = ok(
        &mut first,
        "SELECT group_concat(id || ':' || n) FROM t WHERE id > 3",
    )
    .await;
    assert_eq!(rows.single(), Some(&"4:5,6:5,7:-2,8:-1,9:4".into()));
}

#[tokio::test]
async fn an_id_that_was_rolled_back_stays_spent_until_its_table_is_dropped() {
    let node = node().await;
    let create = "CREATE TABLE ticket (id INTEGER PRIMARY KEY AUTOINCREMENT, n)";
    ok(&mut node.session(), create).await;
    for (id, change) in [
        (1, "CREATE TABLE reply (ticket_id INT)"),
        (2, "CREATE INDEX by_n ON ticket (n)"),
        (3, &format!("DROP TABLE Ticket; {create}")),
        (1, "DROP TABLE reply"),
    ] {
        let mut session = concurrent(&node, "INSERT INTO ticket (n) VALUES (5)").await;
        assert_eq!(session.last_insert_rowid(), id);
        ok(&mut session, "ROLLBACK").await;
        session.execute_script(change).await.unwrap();
    }
}

#[tokio::test]
async fn a_deadlock_ends_the_younger_transaction_and_the_rest_of_it_is_refused() {
    let node = node().await;
    let mut older = concurrent(&node, "UPDATE t SET n = 1 WHERE id = 1").await;
    let younger = concurrent(&node, "UPDATE t SET n = 2 WHERE id = 2").await;
    let younger = waiting(&node, younger, "UPDATE t SET n = 2 WHERE id = 1").await;
    promptly(
        "it wins",
        ok(&mut older, "UPDATE t SET n = n + 1 WHERE id = 2"),
    )
    .await;
    let (lost, mut younger) = younger.await.unwrap();
    assert_eq!(code(&lost), ErrorCode::Deadlock);
    assert_eq!(
        code(&run(&mut younger, "DELETE FROM other").await),
        ErrorCode::Deadlock
    );
    ok(&mut younger, "ROLLBACK").await;
    ok(&mut older, "COMMIT").await;
    assert_eq!(integer(&mut younger, "SELECT sum(n) FROM t").await, 2);
}

#[tokio::test]
async fn locking_reads_wait_fail_or_skip() {
    let node = node().await;
    let next = |on_locked| {
        locking_read(
            "SELECT id FROM t WHERE n = 0 ORDER BY id LIMIT 1",
            LockMode::Exclusive,
            on_locked,
        )
    };
    let mut first = concurrent(&node, &next(OnLocked::Wait)).await;
    let mut second = concurrent(&node, "INSERT INTO other VALUES (1)").await;
    assert_eq!(
        code(&run(&mut second, &next(OnLocked::Fail)).await),
        ErrorCode::LockNowait
    );
    second.set_lock_timeout(Some(Duration::from_millis(20)));
    assert_eq!(
        code(&run(&mut second, &next(OnLocked::Wait)).await),
        ErrorCode::LockTimeout
    );
    let skipped = ok(&mut second, &next(OnLocked::Skip)).await;
    assert_eq!(
        (skipped.columns.len(), skipped.rows),
        (1, vec![vec![2.into()]])
    );
    // That row 1 is free again does not make the answer wrong.
    ok(&mut first, "ROLLBACK").await;
    assert!(is_blocked(&node, "DELETE FROM t WHERE id = 2").await);
    ok(&mut second, "COMMIT").await;
    assert_eq!(integer(&mut first, "SELECT count(*) FROM other").await, 1);
    let count = |on_locked| locking_read("SELECT count(*) FROM t", LockMode::Shared, on_locked);
    let (mut one, _two) = (
        concurrent(&node, &count(OnLocked::Wait)).await,
        concurrent(&node, &count(OnLocked::Wait)).await,
    );
    assert!(is_blocked(&node, "INSERT INTO t(n) VALUES (1)").await);
    assert_eq!(
        code(&run(&mut one, &count(OnLocked::Skip)).await),
        ErrorCode::Refused
    );
}

#[tokio::test]
async fn a_named_lock_has_one_holder_until_it_is_released_as_often_or_its_session_ends() {
    let node = node().await;
    let (mut first, mut second) = (node.session(), node.session());
    let release = || LockCommand::Release { name: "a".into() };
    assert_eq!(command(&mut first, release()).await.unwrap(), None);
    for _ in 0..2 {
        assert_eq!(
            command(&mut first, get("a", Duration::ZERO)).await.unwrap(),
            Some(1)
        );
    }
    assert_eq!(command(&mut second, release()).await.unwrap(), Some(0));
    assert_eq!(command(&mut first, release()).await.unwrap(), Some(1));
    assert_eq!(
        command(&mut second, get("a", Duration::ZERO))
            .await
            .unwrap(),
        Some(0)
    );
    let holder = command(&mut second, LockCommand::Holder { name: "a".into() }).await;
    assert_eq!(holder.unwrap(), Some(first.lock_owner() as i64));
    assert!(command(&mut second, get("", LONG)).await.is_err());
    command(&mut second, get("b", LONG)).await.unwrap();
    let second = tokio::spawn(async move { command(&mut second, get("a", Duration::MAX)).await });
    eventually("it waits", || node.engine.lock_waits().len() == 1).await;
    let mut third = node.session();
    command(&mut third, get("c", LONG)).await.unwrap();
    let third = tokio::spawn(async move { command(&mut third, get("b", LONG)).await });
    eventually("both wait", || node.engine.lock_waits().len() == 2).await;
    // The youngest session loses, and with it goes its lock.
    assert_eq!(command(&mut first, get("c", LONG)).await.unwrap(), Some(1));
    assert_eq!(
        third.await.unwrap().unwrap_err().code(),
        ErrorCode::Deadlock
    );
    drop(first);
    assert_eq!(second.await.unwrap().unwrap(), Some(1));
}

#[tokio::test]
async fn a_table_lock_waits_for_transactions_and_its_writes_commit_one_by_one() {
    let node = node().await;
    let mut serial = begun(&node, Isolation::Serial, "UPDATE t SET n = 1").await;
    let mut locker = node.session();
    let locker = tokio::spawn(async move {
        let tables = vec![("T".into(), LockMode::Exclusive)];
        command(
            &mut locker,
            LockCommand::LockTables {
                tables,
                serial: false,
            },
        )
        .await
        .unwrap();
        locker
    });
    eventually("it waits", || node.engine.lock_waits().len() == 1).await;
    ok(&mut serial, "COMMIT").await;
    let mut locker = locker.await.unwrap();
    ok(&mut locker, "UPDATE t SET n = n + 1").await;
    assert_eq!(integer(&mut serial, "SELECT sum(n) FROM t").await, 6);
    assert!(is_blocked(&node, "DELETE FROM t").await && locker.holds_session_locks());
    let mut pinned = concurrent(&node, "CREATE TABLE new(a)").await;
    assert_eq!(
        code(&run(&mut pinned, "DELETE FROM t").await),
        ErrorCode::LockTimeout
    );
    ok(&mut pinned, "COMMIT").await;
    command(&mut locker, LockCommand::UnlockTables)
        .await
        .unwrap();
    passes(&node, "DELETE FROM t").await;
}

#[tokio::test]
async fn an_idle_session_loses_its_table_locks_to_a_waiter_and_cannot_go_on_without_them() {
    for serial in [true, false] {
        let node = node_with(|options| match serial {
            true => options.transaction_permit_idle_max = Duration::from_millis(1),
            false => {
                options.transaction_idle_max = Duration::from_millis(1);
                options.ends_idle_holders = true;
            }
        })
        .await;
        let mut locker = node.session();
        let tables = vec![("t".into(), LockMode::Exclusive)];
        let lock = LockCommand::LockTables { tables, serial };
        command(&mut locker, lock).await.unwrap();
        command(&mut locker, get("kept", LONG)).await.unwrap();
        tokio::time::sleep(Duration::from_millis(5)).await;
        ok(&mut locker, "UPDATE t SET n = 1").await;
        passes(&node, "UPDATE t SET n = n + 1").await;
        for sql in ["UPDATE t SET n = 0", "SELECT 1", "BEGIN"] {
            assert_eq!(code(&run(&mut locker, sql).await), ErrorCode::LockTimeout);
        }
        let taken = command(&mut node.session(), get("kept", Duration::from_millis(60))).await;
        assert_eq!(taken.unwrap(), Some(0));
        let unlocked = command(&mut locker, LockCommand::UnlockTables).await;
        assert_eq!(unlocked.unwrap(), None);
        assert_eq!(integer(&mut locker, "SELECT sum(n) FROM t").await, 6);
    }
}

#[tokio::test]
async fn a_transaction_that_has_long_been_suspended_does_not_hold_up_a_handover() {
    let node = node().await;
    let _idle = concurrent(&node, "UPDATE t SET n = 1").await;
    passes(&node, "INSERT INTO other VALUES (1)").await;
    eventually("no work", || !node.engine.has_work_under_way()).await;
    assert_eq!(node.engine.stats().open_transactions, 1);
}

#[tokio::test]
async fn a_thousand_transactions_are_open_at_once_and_end_with_the_node() {
    let node = node().await;
    let mut open = Vec::new();
    for _ in 0..1_000 {
        open.push(concurrent(&node, "INSERT INTO other VALUES (1)").await);
    }
    assert!(node.engine.transaction_stats().memory_bytes < 4 << 20);
    ok(&mut open[500], "COMMIT").await;
    assert_eq!(
        integer(&mut open[500], "SELECT rowid FROM other").await,
        501
    );
    let late = waiting(&node, node.session(), "INSERT INTO other(rowid) VALUES (1)").await;
    node.engine.shutdown();
    assert!(late.await.unwrap().0.is_err() && run(&mut open[0], "COMMIT").await.is_err());
    let stats = node.engine.transaction_stats();
    assert_eq!(
        (
            stats.memory_bytes,
            stats.locks,
            node.engine.stats().open_transactions
        ),
        (0, 0, 0)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn transfers_of_all_kinds_at_once_keep_the_sum_and_lose_no_update() {
    let node = node().await;
    let mut clients = JoinSet::new();
    for client in 0..12_usize {
        let mut session = node.session();
        let kinds = [
            Isolation::ReadCommitted,
            Isolation::Serializable,
            Isolation::ReadCommitted,
            Isolation::Serial,
        ];
        clients.spawn(async move {
            for round in 0..10 {
                let (from, to) = (
                    1 + (client + round) % 3,
                    1 + (client + round + 1 + client % 2) % 3,
                );
                while let Err(error) = transfer(&mut session, kinds[client % 4], from, to).await {
                    assert!(
                        error.code() == ErrorCode::Deadlock && client % 4 != 3,
                        "{error}"
                    );
                    ok(&mut session, "ROLLBACK").await;
                }
                ok(&mut session, "INSERT INTO other VALUES (0)").await;
                assert_eq!(integer(&mut session, "SELECT sum(n) FROM t").await, 0);
            }
        });
    }
    promptly("all are done", clients.join_all()).await;
    let counts = passes(&node, "SELECT count(*), sum(a) FROM other")
        .await
        .rows;
    assert_eq!(counts, [[240.into(), 120.into()]]);
}

async fn transfer(
    session: &mut Session,
    isolation: Isolation,
    from: usize,
    to: usize,
) -> Result<()> {
    run(session, isolation.begin_sql()).await?;
    for (id, amount) in [(from, -7), (to, 7)] {
        let select = format!("SELECT n FROM t WHERE id = {id}");
        let found = run(
            session,
            &locking_read(&select, LockMode::Exclusive, OnLocked::Wait),
        )
        .await?;
        let n = found.single().and_then(Value::as_integer).unwrap() + amount;
        run(session, &format!("UPDATE t SET n = {n} WHERE id = {id}")).await?;
    }
    run(session, "INSERT INTO other VALUES (1)").await?;
    run(session, "COMMIT").await.map(drop)
}

#[tokio::test]
async fn the_unique_value_of_a_generated_column_is_locked() {
    let node = node().await;
    let create =
        "CREATE TABLE g(folded AS (lower(name)) STORED UNIQUE, id INTEGER PRIMARY KEY, name)";
    passes(&node, create).await;
    let mut holder = concurrent(&node, "INSERT INTO g(name) VALUES ('Ada')").await;
    assert!(is_blocked(&node, "INSERT INTO g(name) VALUES ('ADA')").await);
    assert!(!is_blocked(&node, "INSERT INTO g VALUES (NULL, 'Bob')").await);
    ok(&mut holder, "COMMIT").await;
    assert_eq!(integer(&mut holder, "SELECT count(folded) FROM g").await, 2);
}
