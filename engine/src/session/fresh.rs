//! What a primary checks around a statement that asks for a [`Freshness`].
//!
//! Before a read or a BEGIN it makes sure that it still leads: by its lease, or for a linearizable one by a new round of
//! its voters. Behind a linearizable read it waits until the replicas hold all that the read may have seen.

use std::time::{Duration, Instant};

use crate::change::Seq;
use crate::error::{Error, Result};
use crate::freshness::Freshness;
use crate::threads::shared::{Role, Shared};

/// A read that waits for the voters looks this often whether the node still leads.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// An error unless no other node can have acknowledged a write before this call.
pub(super) async fn confirm_leadership(shared: &Shared, level: Freshness) -> Result<()> {
    check_leads(shared)?;
    if level != Freshness::Linearizable {
        return Ok(());
    }
    let (options, since) = (&shared.options, Instant::now());
    if options.lease.left(since).is_none() || options.ack + options.ack_missing == 0 {
        let message = "linearizable reads need cluster.mode = managed and cluster.ack of 1 or more: ask for an age such \
                       as `0ms` instead";
        return Err(Error::refused("freshness", message));
    }
    if options.ack == 0 {
        return Err(unacknowledged());
    }
    options.lease.ask_for_round();
    while tokio::time::timeout(CHECK_EVERY, options.lease.confirmed_since(since))
        .await
        .is_err()
    {
        check_leads(shared)?;
    }
    check_leads(shared)
}

/// Waits until no failover can take back what a read has seen. One that failed, or ran in a transaction, has no position.
pub(super) async fn await_acknowledged(shared: &Shared, position: Option<Seq>) -> Result<()> {
    let committing = || *shared.committing.lock();
    // A commit is visible a moment before the head moves.
    let running = committing().filter(|_| position.is_none());
    while running.is_some() && committing() == running {
        tokio::time::sleep(Duration::from_millis(1)).await;
        shared.check_current()?;
    }
    let position = position.unwrap_or_else(|| shared.head.borrow().seq);
    shared
        .acks
        .wait(position)
        .await
        .map_err(|_| unacknowledged())?;
    shared.check_current()
}

fn check_leads(shared: &Shared) -> Result<()> {
    shared.admit()?;
    shared.check_fence()?;
    match shared.role() {
        Role::Primary => Ok(()),
        Role::Starting | Role::Replica | Role::Closed => Err(Error::Closed),
    }
}

fn unacknowledged() -> Error {
    Error::NotEnoughReplicas(
        "a linearizable read returns only what enough replicas hold (cluster.ack), and they have not confirmed the newest \
         changes. Try again when they are back"
            .to_owned(),
    )
}
