//! Undoing writes that have outgrown the page cache, or the memory for their journal.

use tidegate_engine::ErrorCode;
use tidegate_engine::{Error, Session, Value, memory};
use tidegate_testing::sizes::{expects_rare_cases, first_seed, sized};

use crate::support::{Node, code, integer, ok, run};

const SCHEMA: &str =
    "CREATE TABLE t(id INTEGER PRIMARY KEY, n NOT NULL, pad); CREATE INDEX i ON t(n);
    CREATE TABLE copy(n NOT NULL, pad)";
const DIGEST: &str = "SELECT (SELECT coalesce(sum(id * (n + 1) + length(pad)), 0) FROM t) \
                      + (SELECT coalesce(sum(rowid * (n + 1)), 0) FROM copy)";

/// Adds 500 rows of one page each.
const FILL: &str = "WITH RECURSIVE s(v) AS (SELECT 1 UNION ALL SELECT v + 1 FROM s WHERE v < 500) \
                    INSERT INTO t(n, pad) SELECT 0, zeroblob(3000) FROM s";

async fn filled(bytes_max: u64, rows: u32) -> (Node, Session) {
    let node = Node::start_with(|options| {
        (options.cache_kib, options.transaction_bytes_max) = (1024, bytes_max);
    });
    let mut session = node.session();
    session.execute_script(SCHEMA).await.unwrap();
    for _ in 0..rows / 500 {
        ok(&mut session, FILL).await;
    }
    (node, session)
}

fn statement(draw: &mut impl FnMut(u64) -> u64) -> String {
    let first = draw(800);
    let last = first + draw(1200);
    let (range, name) = (format!("id BETWEEN {first} AND {last}"), draw(2));
    let value = match draw(2) {
        0 => format!("CASE WHEN id < {last} THEN n + 1 END"),
        _ => "n + 1".to_owned(),
    };
    let clause = ["", "", "OR FAIL", "OR IGNORE"][draw(4) as usize];
    match draw(12) {
        0..=3 => format!("UPDATE {clause} t SET n = {value} WHERE {range}"),
        4 => format!("UPDATE t SET n = {value} WHERE {range} RETURNING id + 1"),
        5 => format!("INSERT {clause} INTO copy SELECT {value}, pad FROM t WHERE {range}"),
        6 => "DELETE FROM copy WHERE rowid > 10".to_owned(),
        7 | 8 => format!("SAVEPOINT s{name}"),
        9 | 10 => format!("ROLLBACK TO S{name}"),
        _ => format!("RELEASE s{name}"),
    }
}

#[tokio::test]
async fn a_large_write_is_undone_as_in_sqlite_or_ends_its_transaction() {
    let (seed, rounds) = (first_seed(7), sized(8, 8, 100));
    // A schema statement lifts the limit of a transaction, but not that of its journal.
    for bytes_max in [1 << 30, 3 << 20] {
        let (node, mut session) = filled(bytes_max, 2000).await;
        let sqlite = rusqlite::Connection::open_in_memory().unwrap();
        sqlite
            .execute_batch(&[SCHEMA, FILL, FILL, FILL, FILL].join(";"))
            .unwrap();
        let expect = |sql: &str| -> rusqlite::Result<()> {
            sqlite.prepare(sql)?.query_map([], |_| Ok(()))?.collect()
        };
        let (mut state, mut ended) = (seed, 0);
        let mut draw = |below: u64| {
            state = state
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (state >> 33) % below
        };
        for round in 0..rounds {
            let mut script = vec!["BEGIN".to_owned(), format!("CREATE TABLE r{round}(a)")];
            script.extend((0..10).map(|_| statement(&mut draw)));
            script.push("COMMIT".to_owned());
            for sql in &script {
                let outcome = run(&mut session, sql).await;
                let is_gone = matches!(outcome, Err(Error::TransactionGone { .. }));
                match is_gone {
                    true => expect("ROLLBACK").unwrap(),
                    false => assert_eq!(
                        outcome.is_ok(),
                        expect(sql).is_ok(),
                        "{sql}: {:?}",
                        outcome.err()
                    ),
                }
                if is_gone {
                    ended += 1;
                    run(&mut session, "DELETE FROM t WHERE id = 1")
                        .await
                        .unwrap_err();
                    ok(&mut session, "ROLLBACK").await;
                }
                // A read between the statements spills the pages that an undo has restored.
                if is_gone || sql == "COMMIT" || draw(3) == 0 {
                    let expected: i64 = sqlite.query_row(DIGEST, [], |row| row.get(0)).unwrap();
                    assert_eq!(
                        integer(&mut session, DIGEST).await,
                        expected,
                        "{sql} in {script:#?}"
                    );
                }
                if is_gone {
                    break;
                }
            }
        }
        if bytes_max == 1 << 30 {
            assert_eq!(ended, 0, "transactions were ended");
        } else if expects_rare_cases() {
            assert!(
                0 < ended && ended < rounds,
                "{ended} transactions were ended"
            );
        }
        assert_sound(&node, &mut session).await;
    }
}

async fn assert_sound(node: &Node, session: &mut Session) {
    assert_eq!(
        ok(session, "PRAGMA integrity_check").await.rows,
        [[Value::from("ok")]]
    );
    node.copies().check(node.engine.store()).unwrap();
}

#[tokio::test]
async fn a_backfill_may_be_larger_than_the_memory() {
    memory::set_limit(160 << 20);
    let (_node, mut session) = filled(250 << 20, 45_000).await;
    let failing = "UPDATE t SET n = CASE WHEN id < 45000 THEN 5 END";
    assert_eq!(code(&run(&mut session, failing).await), ErrorCode::NotNull);
    ok(&mut session, "UPDATE t SET n = n + 1").await;
    let endless = "INSERT INTO copy SELECT a.n, a.pad FROM t a, t b";
    let refusal = run(&mut session, endless).await.unwrap_err().to_string();
    assert!(
        refusal.contains("250 MiB") && refusal.contains("tidegate backfill"),
        "{refusal}"
    );
    let sum = "SELECT sum(n) + (SELECT count(*) FROM copy) FROM t";
    assert_eq!(integer(&mut session, sum).await, 45_000);
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))
        .unwrap();
    assert!(
        peak.trim_end_matches("kB").trim().parse::<u64>().unwrap() < 160 << 10,
        "{peak}"
    );
}
