//! Results that leave in pieces.

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::statement_options::Piece;
use tidegate_engine::{Lease, Session, StatementOptions};

use crate::support::{Node, WithOptions, code, eventually, integer, ok, run};

fn asking(sql: &str, piece: Piece) -> WithOptions {
    let options = StatementOptions {
        piece: Some(piece),
        ..StatementOptions::default()
    };
    WithOptions(sql.into(), options)
}

fn endless() -> WithOptions {
    asking(
        "SELECT zeroblob(100000) FROM generate_series(1, 1000000000)",
        Piece::First,
    )
}

fn next() -> WithOptions {
    asking("", Piece::Next)
}

async fn streaming(node: &Node) -> Session {
    let mut session = node.session();
    ok(&mut session, "BEGIN READONLY").await;
    assert!(!ok(&mut session, &endless()).await.rows.is_empty());
    session
}

#[tokio::test]
async fn no_piece_of_a_result_leaves_after_the_lease() {
    let lease = Lease::over();
    lease.set(Instant::now() + Duration::from_secs(600));
    let node = Node::start_with(|options| options.lease = lease.clone());
    let mut session = streaming(&node).await;
    assert!(!ok(&mut session, &next()).await.rows.is_empty());
    lease.end();
    for _ in 0..2 {
        assert_eq!(code(&run(&mut session, &next()).await), ErrorCode::Fenced);
    }
}

#[tokio::test]
async fn an_abandoned_result_leaves_its_snapshot_and_never_ends_well() {
    let node = Node::start();
    ok(&mut node.session(), "CREATE TABLE t(a)").await;
    let mut session = streaming(&node).await;
    ok(&mut node.session(), "INSERT INTO t VALUES (1)").await;
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    assert_eq!(code(&run(&mut session, &next()).await), ErrorCode::Refused);
}

#[tokio::test]
async fn the_holder_of_the_write_lock_does_not_stream() {
    let node = Node::start();
    let mut session = node.session();
    ok(&mut session, "BEGIN IMMEDIATE").await;
    let refused = run(&mut session, &endless()).await;
    assert_eq!(code(&refused), ErrorCode::Refused);
    ok(&mut session, "COMMIT").await;
}

#[tokio::test]
async fn streamed_results_leave_transactions_to_others_and_end_with_their_sessions() {
    let node = Node::start_with(|options| options.transactions_max = 2);
    let (first, mut second) = (streaming(&node).await, node.session());
    ok(&mut second, "BEGIN READONLY").await;
    let refused = run(&mut second, &endless()).await;
    assert_eq!(code(&refused), ErrorCode::Overloaded);
    drop(first);
    let gate = node.engine.store().gate();
    eventually("the snapshot ends", || gate.inside() == 0).await;
    ok(&mut second, &endless()).await;
}
