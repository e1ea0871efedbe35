//! A writing transaction whose statements run on its session's thread.

use std::time::Duration;

use tidegate_engine::activity::{Activity, Client, Scope};
use tidegate_engine::{Cause, Params, Result, ResultSet, Session, Value};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{Node, code, eventually, integer, ok, promptly, run};

/// Its parameter decides how long it takes.
const COUNT: &str =
    "UPDATE t SET a = a + (SELECT min(1, count(*)) FROM generate_series(1, ?)) WHERE id = 1";
const ENDLESS: i64 = i64::MAX;

async fn count(session: &mut Session, rows: i64) -> Result<ResultSet> {
    let params = Params::positional([Value::from(rows)]);
    session.execute(COUNT, params, false).await
}

fn on_loan(node: &Node) -> u64 {
    let stats = node.engine.transaction_stats();
    stats.events.get("statement_on_loan").copied().unwrap_or(0)
}

async fn filled(node: &Node) -> Session {
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(id INTEGER PRIMARY KEY, a)").await;
    ok(&mut session, "CREATE TABLE other(a)").await;
    ok(&mut session, "INSERT INTO t VALUES (1, 0), (2, 0)").await;
    session
}

/// Begins a transaction whose next run of [`COUNT`] is on loan. A busy machine can make any single run too slow for
/// that, so this is tried until `then` has run there. Returns the number of runs before, and the outcome.
async fn lent<T>(
    node: &Node,
    session: &mut Session,
    mut then: impl AsyncFnMut(&mut Session) -> T,
) -> (i64, T) {
    loop {
        ok(session, "BEGIN").await;
        for _ in 0..5 {
            count(session, 1).await.unwrap();
        }
        let before = on_loan(node);
        let outcome = then(session).await;
        if on_loan(node) > before {
            return (5, outcome);
        }
        run(session, "ROLLBACK").await.ok();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn statements_on_loan_are_replayed_after_a_suspension_and_replicated() {
    let node = Node::start();
    let mut session = filled(&node).await;
    let mut copies = node.copies();
    let once_more = async |it: &mut Session| count(it, 1).await.unwrap();
    let (runs, _) = promptly("a loan", lent(&node, &mut session, once_more)).await;
    let mut other = node.session();
    promptly("a write", ok(&mut other, "INSERT INTO other VALUES (1)")).await;
    count(&mut session, 1).await.unwrap();
    ok(&mut session, "COMMIT").await;
    assert_eq!(
        integer(&mut other, "SELECT a FROM t WHERE id = 1").await,
        runs + 2
    );
    assert!(node.engine.transaction_stats().events["resume"] > 0);
    copies.check(node.engine.store()).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_on_loan_that_ends_its_transaction_says_so_and_frees_the_write_lock() {
    const MOVE: &str = "UPDATE OR ROLLBACK t SET id = ? WHERE id = 2";
    let node = Node::start();
    let mut session = filled(&node).await;
    let mut collide = async |it: &mut Session| {
        let mut to = async |id: i64| {
            it.execute(MOVE, Params::positional([Value::from(id)]), false)
                .await
        };
        for _ in 0..3 {
            to(2).await.unwrap();
        }
        let before = on_loan(&node);
        (to(1).await, on_loan(&node) > before)
    };
    let failed = promptly("a loan", async {
        loop {
            if let (_, (failed, true)) = lent(&node, &mut session, &mut collide).await {
                break failed;
            }
        }
    });
    assert!(code(&failed.await).is_constraint());
    assert!(session.is_autocommit());
    let mut other = node.session();
    promptly("a write", count(&mut other, 1)).await.unwrap();
    assert_eq!(integer(&mut other, "SELECT a FROM t WHERE id = 1").await, 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_on_loan_keeps_its_time_limit() {
    let node = Node::start_with(|it| it.statement_time_max = Duration::from_millis(300));
    let mut session = filled(&node).await;
    session.set_activity(Activity::new(Client::default()));
    let endless = async |it: &mut Session| count(it, ENDLESS).await;
    let (_, stopped) = promptly("the limit", lent(&node, &mut session, endless)).await;
    assert_eq!(
        session.failure(stopped.clone().unwrap_err()).cause,
        Some(Cause::TimeLimit),
        "{stopped:?}"
    );
    run(&mut session, "ROLLBACK").await.ok();
    assert_eq!(integer(&mut session, "SELECT sum(a) FROM t").await, 0);
}

/// The statement is started by a socket, so its thread is the one that has watched all of them.
#[test]
fn an_endless_statement_on_loan_holds_up_no_socket_and_is_killed() {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    let runtime = builder.worker_threads(2).enable_all().build().unwrap();
    let node = std::sync::Arc::new(Node::start());
    let mut session = runtime.block_on(filled(&node));
    let activity = Activity::new(Client::default());
    session.set_activity(activity.clone());
    let own = activity.clone();
    let pair = || {
        let _inside = runtime.enter();
        let (ours, theirs) = std::os::unix::net::UnixStream::pair().unwrap();
        theirs.set_nonblocking(true).unwrap();
        ours.set_read_timeout(Some(Duration::from_secs(60)))
            .unwrap();
        (ours, tokio::net::UnixStream::from_std(theirs).unwrap())
    };
    let ((mut starter, mut start), (mut asker, mut asked)) = (pair(), pair());
    runtime.spawn(async move {
        while let Ok(byte) = asked.read_u8().await {
            asked.write_u8(byte).await.unwrap();
        }
    });
    let (sender, outcomes) = std::sync::mpsc::channel();
    runtime.spawn(async move {
        loop {
            ok(&mut session, "BEGIN").await;
            for _ in 0..5 {
                count(&mut session, 1).await.unwrap();
            }
            start.write_u8(0).await.unwrap();
            if start.read_u8().await.is_err() {
                return;
            }
            let running = own.begin(COUNT, &|_| false);
            let stopped = count(&mut session, ENDLESS).await;
            let cause = session.failure(stopped.clone().unwrap_err()).cause;
            drop(running);
            run(&mut session, "ROLLBACK").await.ok();
            sender.send(cause).unwrap();
        }
    });
    for round in 0.. {
        use std::io::{Read, Write};
        assert!(round < 50, "no statement has run on loan");
        starter.read_exact(&mut [0]).unwrap();
        let before = on_loan(&node);
        // The other thread goes to sleep meanwhile.
        std::thread::sleep(Duration::from_millis(20));
        starter.write_all(&[0]).unwrap();
        std::thread::sleep(Duration::from_millis(20));
        asker.write_all(&[7]).unwrap();
        asker
            .read_exact(&mut [0])
            .expect("the other socket is served");
        let mut cause = None;
        runtime.block_on(eventually("the kill", || {
            activity.kill(Scope::Statement, None, "a test");
            cause = outcomes.try_recv().ok();
            cause.is_some()
        }));
        assert_eq!(cause, Some(Some(Cause::Killed)));
        if on_loan(&node) > before {
            break;
        }
    }
}
