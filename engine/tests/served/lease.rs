//! A primary whose time is over answers nothing: neither what it did, nor what it reads.

use std::time::{Duration, Instant};

use tidegate_engine::ErrorCode;
use tidegate_engine::{Lease, Role, Seq};

use crate::support::{Node, code, eventually, integer, ok, run};

fn soon() -> Instant {
    Instant::now() + Duration::from_secs(600)
}

/// A node that leads for as long as this lease lasts.
fn node(ack: usize) -> (Node, Lease) {
    let lease = Lease::over();
    lease.set(soon());
    let given = lease.clone();
    let node = Node::start_with(|options| {
        options.lease = given;
        options.ack = ack;
    });
    (node, lease)
}

#[tokio::test]
async fn without_a_lease_nothing_is_written_and_no_read_is_answered() {
    let (node, lease) = node(0);
    let mut session = node.session();
    ok(&mut session, "CREATE TABLE t(a)").await;
    let mut open = node.session();
    ok(&mut open, "BEGIN").await;
    ok(&mut open, "INSERT INTO t VALUES (1)").await;
    lease.end();
    let head = node.engine.head().borrow().seq;
    for sql in [
        "INSERT INTO t VALUES (2)",
        "SELECT count(*) FROM t",
        "BEGIN IMMEDIATE",
    ] {
        assert_eq!(code(&run(&mut session, sql).await), ErrorCode::Fenced);
    }
    assert_eq!(code(&run(&mut open, "COMMIT").await), ErrorCode::Fenced);
    assert_eq!(node.engine.head().borrow().seq, head);
    // Nobody took its place: it goes on.
    lease.set(soon());
    assert_eq!(integer(&mut session, "SELECT count(*) FROM t").await, 0);
    ok(&mut session, "INSERT INTO t VALUES (3)").await;
}

#[tokio::test]
async fn a_write_that_waits_for_its_replica_when_the_lease_ends_is_indeterminate() {
    let (node, lease) = node(1);
    node.engine.note_replicas(vec![Seq::ZERO]);
    let mut session = node.session();
    let creating = tokio::spawn(async move { run(&mut session, "CREATE TABLE t(a)").await });
    let engine = node.engine.clone();
    eventually("the answer waits", || engine.stats().ack_waiting == 1).await;
    lease.end();
    let head = node.engine.head().borrow().seq;
    node.engine.note_replicas(vec![head]);
    let outcome = creating.await.unwrap();
    assert_eq!(code(&outcome), ErrorCode::Indeterminate);
}

#[tokio::test]
async fn a_read_that_runs_while_a_former_primary_closes_is_not_answered() {
    let lease = Lease::over();
    lease.set(soon());
    let given = lease.clone();
    let node = Node::start_with(|options| {
        options.lease = given;
    });
    let gate = node.engine.store().gate().clone();
    let drained = gate.drain(Duration::from_secs(60)).expect("nobody reads");
    let mut session = node.session();
    let queued = tokio::spawn(async move { run(&mut session, "SELECT 1").await });
    // One thread runs both: after this the read has been handed to the readers.
    tokio::task::yield_now().await;
    lease.end();
    let engine = node.engine.clone();
    let closing = tokio::task::spawn_blocking(move || engine.shutdown());
    eventually("it closes", || node.engine.role() == Role::Closed).await;
    drop(drained);
    closing.await.unwrap();
    // Or the shutdown has stopped it, if it began in that very moment.
    let refused = code(&queued.await.unwrap());
    assert!([ErrorCode::Fenced, ErrorCode::NotReady].contains(&refused));
}
