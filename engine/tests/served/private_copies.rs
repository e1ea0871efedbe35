//! Concurrent transactions on private copies: each statement runs once, and sees what it would see on the database itself.

use std::collections::BTreeMap;
use std::time::Duration;

use tidegate_engine::locking::{Isolation, LockMode, OnLocked};
use tidegate_engine::statement_options::Repeatable;
use tidegate_engine::{ErrorCode, Params, ResultSet, Session, StatementOptions};
use tidegate_testing::sizes::{seeds, sized};

use crate::interleavings::Choices;
use crate::locks::{begun, concurrent, is_blocked, node, node_with, passes};
use crate::replays::count;
use crate::support::{Node, WithOptions, code, integer, locking_read, ok, run};

fn repeatable(sql: &str) -> WithOptions {
    let options = StatementOptions {
        repeatable: Some(Repeatable::Now),
        ..StatementOptions::default()
    };
    WithOptions(sql.to_owned(), options)
}

fn integers(result: &ResultSet) -> Vec<i64> {
    let values = result.rows.iter().flatten();
    values.map(|it| it.as_integer().unwrap()).collect()
}

/// Returns a transaction that has written and is on a copy.
async fn on_copy(node: &Node, isolation: Isolation) -> Session {
    let mut session = begun(node, isolation, "INSERT INTO other VALUES (1)").await;
    passes(node, "UPDATE t SET n = n WHERE id = 0").await;
    let before = count(node, "statement_on_copy");
    ok(&mut session, "INSERT INTO other VALUES (2)").await;
    assert_eq!(count(node, "statement_on_copy"), before + 1);
    session
}

#[tokio::test(flavor = "multi_thread")]
async fn interleaved_transactions_are_not_replayed_between_their_statements() {
    let node = node_with(|options| options.wal_checkpoint_bytes = 16 << 10).await;
    passes(
        &node,
        "INSERT INTO t(id, n) SELECT value, 0 FROM generate_series(4, 300)",
    )
    .await;
    let mut sessions = [
        on_copy(&node, Isolation::ReadCommitted).await,
        on_copy(&node, Isolation::Serializable).await,
    ];
    let resumed = count(&node, "resume");
    for turn in 1..=40 {
        for (at, session) in (0..).zip(&mut sessions) {
            let id = at * 100 + turn;
            ok(session, &format!("UPDATE t SET n = n + 1 WHERE id = {id}")).await;
            ok(
                session,
                &format!("INSERT INTO t(n, name) VALUES (1, 'n{id}')"),
            )
            .await;
            assert_eq!(
                integer(session, &format!("SELECT n FROM t WHERE id = {id}")).await,
                1
            );
        }
        passes(
            &node,
            &format!("UPDATE t SET n = 1 WHERE id = 200 + {turn}"),
        )
        .await;
        passes(&node, "INSERT INTO t(n) VALUES (1)").await;
    }
    assert_eq!(count(&node, "resume"), resumed);
    assert!(node.engine.stats().checkpoints_complete > 2);
    for session in &mut sessions {
        ok(session, "COMMIT").await;
    }
    assert_eq!(
        integer(&mut node.session(), "SELECT sum(n) FROM t").await,
        240
    );
}

#[tokio::test]
async fn a_statement_on_a_copy_sees_each_commit_that_concerns_it() {
    let schema = "CREATE TABLE child(t REFERENCES t(id)); CREATE TABLE tree(id INTEGER PRIMARY KEY, up REFERENCES tree); \
                  INSERT INTO tree VALUES (1, NULL); UPDATE t SET name = 'a' WHERE id = 1";
    // Each case has the commit of another, a statement, and its first value or else its count of changes.
    let cases = [
        (
            "UPDATE t SET n = 5 WHERE id = 1",
            "UPDATE t SET n = n + 1 WHERE id = 1 RETURNING n",
            Ok(6),
        ),
        (
            "UPDATE t SET n = 5 WHERE id = 1",
            "SELECT n FROM t WHERE name = 'A'",
            Ok(5),
        ),
        (
            "UPDATE t SET n = 5 WHERE id = 1",
            "SELECT sum(n) FROM t",
            Ok(5),
        ),
        (
            "UPDATE t SET n = 5 WHERE id = 1",
            "DELETE FROM t WHERE id = 1 AND n = 5",
            Ok(1),
        ),
        (
            "UPDATE t SET n = 5 WHERE id = 1",
            "UPDATE t SET n = (SELECT sum(n) FROM t) WHERE id = 2 RETURNING n",
            Ok(5),
        ),
        (
            "DELETE FROM t WHERE id = 1",
            "UPDATE t SET n = 1 WHERE id = 1",
            Ok(0),
        ),
        (
            "DELETE FROM t WHERE id = 1",
            "INSERT INTO t(name) VALUES ('A')",
            Ok(1),
        ),
        (
            "DELETE FROM t WHERE id = 1",
            "INSERT OR IGNORE INTO t(name) VALUES ('A')",
            Ok(1),
        ),
        (
            "DELETE FROM t WHERE id = 1",
            "INSERT INTO child VALUES (1)",
            Err(ErrorCode::ForeignKey),
        ),
        (
            "DELETE FROM t",
            "SELECT count(*) FROM t WHERE id = 1",
            Ok(0),
        ),
        (
            "INSERT INTO t VALUES (9, 7, 'b')",
            "SELECT count(*) FROM t WHERE id = '9'",
            Ok(1),
        ),
        (
            "INSERT INTO t VALUES (9, 7, 'b')",
            "INSERT INTO t(n) VALUES (1) RETURNING id",
            Ok(10),
        ),
        (
            "INSERT INTO t VALUES (9, 7, 'b')",
            "INSERT INTO child VALUES (9)",
            Ok(1),
        ),
        (
            "INSERT INTO t VALUES (9, 7, 'b')",
            "INSERT INTO t(name) VALUES ('B')",
            Err(ErrorCode::Unique),
        ),
        (
            "INSERT INTO t VALUES (9, 7, 'b')",
            "UPDATE t SET name = 'B' WHERE id = 2",
            Err(ErrorCode::Unique),
        ),
        (
            "INSERT INTO child VALUES (2)",
            "DELETE FROM t WHERE id = 2",
            Err(ErrorCode::ForeignKey),
        ),
        (
            "INSERT INTO tree VALUES (2, 1)",
            "DELETE FROM tree WHERE id = 1",
            Err(ErrorCode::ForeignKey),
        ),
        (
            "ALTER TABLE t ADD more DEFAULT 8",
            "SELECT more FROM t WHERE id = 1",
            Ok(8),
        ),
        (
            "BEGIN; PRAGMA user_version = 4; INSERT INTO tree VALUES (2, 1); COMMIT",
            "PRAGMA user_version",
            Ok(4),
        ),
        (
            "DELETE FROM tree WHERE id = 1",
            "INSERT INTO tree VALUES (2, 1)",
            Err(ErrorCode::ForeignKey),
        ),
        ("CREATE TABLE new(a)", "INSERT INTO new VALUES (1)", Ok(1)),
    ];
    for isolation in [
        Isolation::Serializable,
        Isolation::ReadCommitted,
        Isolation::RowsOnly,
    ] {
        for (commit, statement, expected) in cases {
            let node = node_with(|options| options.foreign_keys = true).await;
            node.session().execute_script(schema).await.unwrap();
            let mut session = on_copy(&node, isolation).await;
            // The transaction has written to the table, so no read of it can run elsewhere.
            if !commit.starts_with("ALTER") && commit != "DELETE FROM t" {
                ok(&mut session, "UPDATE t SET n = 0 WHERE id = 3").await;
            }
            node.session().execute_script(commit).await.unwrap();
            let outcome = run(&mut session, statement).await;
            let value = |it: ResultSet| integers(&it).first().copied().unwrap_or(it.changes as i64);
            let found = outcome.map(value).map_err(|error| error.code());
            assert_eq!(found, expected, "{isolation:?}: {commit}; {statement}");
            ok(&mut session, "COMMIT").await;
        }
    }
}

#[tokio::test]
async fn a_transaction_that_outgrows_its_copy_goes_on_without_one() {
    let node = node().await;
    let mut session = on_copy(&node, Isolation::ReadCommitted).await;
    for _ in 0..4 {
        let rows = "INSERT INTO other SELECT zeroblob(3000) FROM generate_series(1, 300)";
        assert_eq!(ok(&mut session, rows).await.changes, 300);
        passes(&node, "UPDATE t SET n = n + 1 WHERE id = 1").await;
    }
    ok(&mut session, "COMMIT").await;
    assert_eq!(
        integer(&mut session, "SELECT count(*) FROM other").await,
        1_202
    );
    assert_eq!(node.engine.stats().engine_panics, 0);
}

#[tokio::test]
async fn the_first_snapshot_has_the_rows_of_triggers_once() {
    let node = node().await;
    let trigger = "CREATE TRIGGER noted AFTER UPDATE ON t WHEN new.id = 1 BEGIN INSERT INTO other VALUES (new.n); END";
    passes(&node, trigger).await;
    let read = repeatable("SELECT n FROM t UNION ALL SELECT a FROM other");
    let mut session = concurrent(&node, &read).await;
    passes(&node, "UPDATE t SET n = 5 WHERE id > 1").await;
    ok(&mut session, "UPDATE t SET n = n + 1 WHERE id < 3").await;
    assert_eq!(integers(&ok(&mut session, &read).await), [1, 6, 0, 1]);
    ok(&mut session, "COMMIT").await;
}

#[tokio::test]
async fn a_row_that_an_update_leaves_as_it_was_is_no_own_change() {
    // The snapshot has 0, and another transaction commits 5. Each case has the own values, and what is read after them.
    let cases: [(&[i64], _); 4] = [
        (&[5], Some(0)),
        (&[6], Some(6)),
        (&[5, 6], Some(6)),
        (&[6, 5], None),
    ];
    for read in ["SELECT n FROM t WHERE id = 1", "SELECT sum(n) FROM t"].map(repeatable) {
        for (values, expected) in cases {
            let node = node().await;
            let mut session = concurrent(&node, &read).await;
            passes(&node, "UPDATE t SET n = 5 WHERE id = 1").await;
            for n in values {
                ok(&mut session, &format!("UPDATE t SET n = {n} WHERE id = 1")).await;
            }
            let outcome = run(&mut session, &read).await;
            match expected {
                Some(n) => assert_eq!(integers(&outcome.unwrap()), [n], "{values:?}"),
                None => assert_eq!(code(&outcome), ErrorCode::BusySnapshot),
            }
        }
    }
}

#[tokio::test]
async fn the_first_snapshot_outlasts_schema_changes_of_other_tables() {
    let node = node().await;
    passes(&node, "CREATE TABLE altered AS SELECT 1 AS a").await;
    let read = repeatable("SELECT sum(n) FROM t");
    let mut session = concurrent(&node, &read).await;
    let script = "UPDATE t SET n = 5; CREATE TABLE new(a); ALTER TABLE altered ADD b DEFAULT 2";
    node.session().execute_script(script).await.unwrap();
    let script = "UPDATE t SET n = n + 1 WHERE id = 1; INSERT INTO new VALUES (1); CREATE TABLE own AS SELECT 1";
    session.execute_script(script).await.unwrap();
    assert_eq!(integers(&ok(&mut session, &read).await), [6]);
    let altered = run(&mut session, &repeatable("SELECT * FROM altered")).await;
    assert_eq!(code(&altered), ErrorCode::BusySnapshot);
}

#[tokio::test]
async fn a_first_snapshot_that_cannot_hold_an_own_row_is_a_conflict() {
    let node = node().await;
    passes(&node, "UPDATE t SET name = 'a' WHERE id = 1").await;
    let read = repeatable("SELECT count(*) FROM t WHERE name = 'a' OR n > 0");
    let mut session = concurrent(&node, &read).await;
    passes(&node, "DELETE FROM t WHERE id = 1").await;
    ok(&mut session, "UPDATE t SET name = 'a' WHERE id = 2").await;
    assert_eq!(
        code(&run(&mut session, &read).await),
        ErrorCode::BusySnapshot
    );
}

#[tokio::test]
async fn an_own_row_stands_for_the_row_of_the_snapshot_that_has_its_key() {
    // Each case has a key, the commit of another, an own write, and the rows that are read then.
    let cases = [
        (
            "PRIMARY KEY",
            "DELETE FROM k WHERE id = 3",
            "INSERT INTO k VALUES (9)",
            &[1, 2, 3, 9][..],
        ),
        (
            "",
            "DELETE FROM k WHERE id = 3",
            "INSERT INTO k VALUES (9)",
            &[1, 2, 3, 9],
        ),
        (
            "PRIMARY KEY",
            "REPLACE INTO k VALUES (1)",
            "DELETE FROM k WHERE id = 1",
            &[2, 3],
        ),
        (
            "PRIMARY KEY",
            "UPDATE k SET id = 7 WHERE id = 1",
            "UPDATE k SET id = 8 WHERE id = 7",
            &[1, 2, 3, 8],
        ),
        (
            "PRIMARY KEY",
            "DELETE FROM k WHERE id = 1",
            "UPDATE k SET id = 1 WHERE id = 2",
            &[1, 3],
        ),
    ];
    let more: [(_, _, _, &[i64]); 4] = [
        (
            "NOT NULL UNIQUE",
            "REPLACE INTO k VALUES (1)",
            "DELETE FROM k WHERE id = 1",
            &[2, 3],
        ),
        (
            "PRIMARY KEY",
            "DELETE FROM k WHERE id = 1",
            "INSERT INTO k VALUES (1); DELETE FROM k WHERE id = 1",
            &[2, 3],
        ),
        (
            "PRIMARY KEY",
            "DELETE FROM k WHERE id = 1",
            "UPDATE k SET id = 1 WHERE id = 2; UPDATE k SET id = 5 WHERE id = 1",
            &[3, 5],
        ),
        (
            "PRIMARY KEY",
            "DELETE FROM k WHERE id = 1",
            "SAVEPOINT s; INSERT INTO k VALUES (1); ROLLBACK TO s; INSERT INTO k VALUES (9)",
            &[1, 2, 3, 9],
        ),
    ];
    for (key, commit, write, expected) in cases.into_iter().chain(more) {
        let node = node().await;
        let schema = format!("CREATE TABLE k(id INT {key}); INSERT INTO k VALUES (1), (2), (3)");
        node.session().execute_script(&schema).await.unwrap();
        let read = repeatable("SELECT id FROM k ORDER BY id");
        let mut session = concurrent(&node, &read).await;
        passes(&node, commit).await;
        session.execute_script(write).await.unwrap();
        assert_eq!(
            integers(&ok(&mut session, &read).await),
            expected,
            "{commit}; {write}"
        );
    }
}

#[tokio::test]
async fn a_range_that_is_too_costly_to_test_covers_its_table() {
    for (rows, is_covered) in [(100, false), (120_000, true)] {
        let node = node().await;
        passes(
            &node,
            &format!("INSERT INTO other SELECT 0 FROM generate_series(1, {rows})"),
        )
        .await;
        let search = "DELETE FROM t WHERE n + (SELECT sum(a) FROM other) = 7";
        let _holder = concurrent(&node, search).await;
        passes(&node, "INSERT INTO t(n) VALUES (1)").await;
        assert_eq!(
            is_blocked(&node, "INSERT INTO t(n) VALUES (1)").await,
            is_covered
        );
        assert!(is_blocked(&node, "INSERT INTO t(n) VALUES (7)").await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn parallel_statements_lose_no_update_and_share_no_id() {
    let node = node_with(|options| options.wal_checkpoint_bytes = 256 << 10).await;
    let mut workers = tokio::task::JoinSet::new();
    for worker in 0..6 {
        let mut session = node.session();
        workers.spawn(async move {
            let sum = repeatable("SELECT (SELECT sum(n) FROM t) - count(*) FROM other");
            for turn in 0..60 {
                let id = 1 + (worker + turn) % 3;
                ok(&mut session, Isolation::ReadCommitted.begin_sql()).await;
                ok(&mut session, "INSERT INTO other VALUES (1)").await;
                assert_eq!(integers(&ok(&mut session, &sum).await), [-1]);
                let read = format!("SELECT n FROM t WHERE id = {id}");
                let read = locking_read(&read, LockMode::Exclusive, OnLocked::Wait);
                let next = integers(&ok(&mut session, &read).await)[0] + 1;
                let write = "UPDATE t SET n = ? WHERE id = ?";
                let values = Params::positional([next.into(), id.into()]);
                session.execute(write, values, false).await.unwrap();
                ok(&mut session, "COMMIT").await;
            }
        });
    }
    workers.join_all().await;
    let sums = "SELECT (SELECT sum(n) FROM t) + count(*) FROM other";
    assert_eq!(integer(&mut node.session(), sums).await, 720);
    assert!(count(&node, "statement_on_copy") > 360);
}

type Rows = BTreeMap<i64, i64>;

/// What InnoDB keeps of a transaction.
#[derive(Default)]
struct Model {
    snapshot: Option<Rows>,
    own: BTreeMap<i64, Option<i64>>,
    at_savepoint: Option<BTreeMap<i64, Option<i64>>>,
}

impl Model {
    fn over(&self, rows: &Rows) -> Rows {
        let mut rows = rows.clone();
        for (id, value) in &self.own {
            match value {
                Some(value) => rows.insert(*id, *value),
                None => rows.remove(id),
            };
        }
        rows
    }
}

/// No statement waits: one that meets a lock fails, and its transaction goes on.
#[tokio::test(flavor = "multi_thread")]
async fn repeatable_reads_and_writes_by_key_agree_with_a_model_of_versions() {
    for seed in seeds(0, sized(1, 4, 60)) {
        let node = node_with(|options| options.wal_checkpoint_bytes = 24 << 10).await;
        // In every other seed the key is not the row id, and the ids of deleted rows are given again.
        let key = ["INT", "INTEGER"][seed as usize % 2];
        let rows = format!(
            "DROP TABLE t; CREATE TABLE t(id {key} PRIMARY KEY, n, pad); \
             INSERT INTO t SELECT value, 0, zeroblob(800) FROM generate_series(1, 40)"
        );
        node.session().execute_script(&rows).await.unwrap();
        let mut committed = Rows::from_iter((1..=40).map(|id| (id, 0)));
        let mut choices = Choices(seed);
        let mut sessions = Vec::from_iter((0..5).map(|_| (node.session(), None::<Model>)));
        for step in 0..1_200 {
            let at = choices.below(sessions.len());
            let (session, open) = &mut sessions[at];
            session.set_lock_timeout(Some(Duration::ZERO));
            // The first session writes outside transactions.
            if open.is_none() && at > 0 {
                ok(session, Isolation::ReadCommitted.begin_sql()).await;
            }
            let (id, model) = (1 + choices.below(48) as i64, open.get_or_insert_default());
            let (newest, place) = (model.over(&committed), format!("seed {seed}, step {step}"));
            let (found, kind) = (
                newest.get(&id).copied(),
                choices.below(if at > 0 { 14 } else { 6 }),
            );
            let write = match (kind, found) {
                (0..=3, _) => Some((
                    format!("UPDATE t SET n = n + {step} + 1 WHERE id = {id}"),
                    found.map(|n| n + step + 1),
                )),
                (4 | 5, Some(_)) => Some((format!("DELETE FROM t WHERE id = {id}"), None)),
                (4 | 5, None) => Some((
                    format!("INSERT INTO t(id, n) VALUES ({id}, {step})"),
                    Some(step),
                )),
                _ => None,
            };
            let mut ends = at == 0;
            match (write, kind) {
                (Some((sql, value)), _) => match run(session, &sql).await {
                    Ok(result) => {
                        assert_eq!(result.changes, u64::from(value != found), "{place}: {sql}");
                        model.own.extend((value != found).then_some((id, value)));
                    }
                    Err(error) => {
                        assert_eq!(error.code(), ErrorCode::LockTimeout, "{place}: {error}")
                    }
                },
                (_, 6) => {
                    let sql = format!("SELECT n FROM t WHERE id = {id}");
                    match run(
                        session,
                        &locking_read(&sql, LockMode::Exclusive, OnLocked::Wait),
                    )
                    .await
                    {
                        Ok(result) => assert_eq!(integers(&result), found.as_slice(), "{place}"),
                        Err(error) => {
                            assert_eq!(error.code(), ErrorCode::LockTimeout, "{place}: {error}")
                        }
                    }
                }
                (_, 7..=10) => {
                    let snapshot = model
                        .snapshot
                        .get_or_insert_with(|| committed.clone())
                        .clone();
                    let (mut seen, mut sql) =
                        (model.over(&snapshot), "SELECT id, n FROM t".to_owned());
                    if kind > 8 {
                        seen.retain(|it, _| *it == id);
                        sql += &format!(" WHERE id = {id}");
                    }
                    sql += " ORDER BY id";
                    let expected = Vec::from_iter(seen.into_iter().flat_map(<[i64; 2]>::from));
                    assert_eq!(
                        integers(&ok(session, &repeatable(&sql)).await),
                        expected,
                        "{place}: {sql}"
                    );
                }
                (_, 11) => match &model.at_savepoint {
                    Some(own) => {
                        ok(session, "ROLLBACK TO s").await;
                        model.own = own.clone();
                    }
                    None => {
                        ok(session, "SAVEPOINT s").await;
                        model.at_savepoint = Some(model.own.clone());
                    }
                },
                _ => {
                    let keeps = choices.below(4) > 0;
                    ok(session, if keeps { "COMMIT" } else { "ROLLBACK" }).await;
                    model.own.retain(|_, _| keeps);
                    ends = true;
                }
            }
            if ends {
                committed = model.over(&committed);
                *open = None;
            }
        }
        let stats = node.engine.stats();
        assert!(stats.checkpoints_complete > 10 && stats.engine_panics == 0);
        assert!(
            count(&node, "read_of_first_snapshot") > 20 && count(&node, "statement_on_copy") > 200
        );
    }
}
