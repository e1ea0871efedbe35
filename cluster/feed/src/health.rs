//! Whether this node may send events, and why its streams end.

use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::exits::{Purpose, Ruling};
use tidegate_engine::{Engine, Role as EngineRole};
use tidegate_front::error::WireError;
use tidegate_node::exits;
use tidegate_node::status::{NodeStatus, Role, State, Verdict};

use crate::named::Named;
use crate::parts::Parts;

/// The node's state is looked at this often while it has subscribers.
const PERIOD: Duration = Duration::from_millis(100);

/// The same for the node of a named database.
const NAMED_PERIOD: Duration = Duration::from_secs(1);
/// A replica is given so long to verify a named database that is new.
const VERIFY_MAX: Duration = Duration::from_secs(5);

/// Why the streams of this node end.
#[derive(Debug, Clone)]
pub(crate) struct Ending {
    pub(crate) error: WireError,
    /// What they carried may be wrong.
    pub(crate) has_diverged: bool,
}

/// An error unless this node's rows are the primary's, or were verified against them.
pub(crate) fn check(status: &NodeStatus) -> Result<(), WireError> {
    let Some(condition) = exits::condition(status, Purpose::Feed, Ruling::No) else {
        return Ok(());
    };
    let why = match status.role {
        Role::Witness => "is a witness and has no data".to_owned(),
        _ => format!("{} ({})", condition.words(), status.state.as_str()),
    };
    Err(not_ready(&why))
}

/// An error when this node learns of no new changes, so that silence would be misleading.
pub(crate) fn check_current(status: &NodeStatus) -> Result<(), WireError> {
    match status.role == Role::Replica && status.state != State::Ready && !is_attached(status) {
        true => Err(not_ready("does not replicate from a primary")),
        false => Ok(()),
    }
}

/// An error on a primary that may have been replaced.
pub(crate) fn check_lease(engine: &Engine) -> Result<(), WireError> {
    match engine.role() == EngineRole::Primary && !engine.options().lease.is_valid() {
        true => Err(not_ready("has lost its lease")),
        false => Ok(()),
    }
}

pub(crate) fn is_caught_up(status: &NodeStatus) -> bool {
    let lag = status.lag.map(|lag| Duration::from_secs_f64(lag.seconds));
    is_attached(status) && lag.is_some_and(|lag| lag < Duration::from_secs(1))
}

/// Waits until the streams of the open database must end.
pub(crate) async fn ending(parts: &Parts) -> Ending {
    let (mut slot, stopping) = (parts.engine.clone(), parts.tasks.stopping());
    let error = tokio::select! {
        biased;
        () = stopping.cancelled() => not_ready("is shutting down"),
        () = slot.closed() => not_ready("is changing its role or replacing its database"),
        error = unfit(parts) => error,
    };
    Ending {
        error,
        has_diverged: has_diverged(&parts.status.borrow()),
    }
}

/// Waits until a stream of a named database must end, whether or not that is open.
pub(crate) async fn named_ending(parts: &Parts, named: &dyn Named) -> WireError {
    let (node, stopping) = (named.node(), parts.tasks.stopping());
    let mut was_draining = node.status.borrow().draining;
    let mut look = || {
        named.check()?;
        node.engine
            .get()
            .map_or(Ok(()), |engine| check_lease(&engine))?;
        let status = node.status.borrow();
        if !std::mem::replace(&mut was_draining, status.draining) && status.draining {
            return Err(not_ready("is being drained"));
        }
        check(&status).and(check_current(&status))
    };
    while tokio::time::timeout(NAMED_PERIOD, stopping.cancelled())
        .await
        .is_err()
    {
        if let Err(error) = look() {
            return error;
        }
    }
    not_ready("is shutting down")
}

/// Gives a named database that was just opened time to pass [`check`].
pub(crate) async fn settled(parts: &Parts) {
    let mut status = parts.status.clone();
    let settled =
        status.wait_for(|it| check(it).and(check_current(it)).is_ok() || has_diverged(it));
    tokio::time::timeout(VERIFY_MAX, settled).await.ok();
}

pub(crate) fn has_diverged(status: &NodeStatus) -> bool {
    verdict(status) == Some(Verdict::Diverged)
}

/// A drain ends the open streams once, so that they move to other nodes. The node keeps serving new ones.
async fn unfit(parts: &Parts) -> WireError {
    let mut was_draining = parts.status.borrow().draining;
    loop {
        tokio::time::sleep(PERIOD).await;
        let status = parts.status.borrow();
        if let Err(error) = check(&status) {
            return error;
        }
        if status.draining && !was_draining {
            return not_ready("is being drained");
        }
        was_draining = status.draining;
    }
}

fn verdict(status: &NodeStatus) -> Option<Verdict> {
    status.proof.as_ref().map(|proof| proof.verdict)
}

fn is_attached(status: &NodeStatus) -> bool {
    status.link.as_ref().is_some_and(|link| link.attached)
}

fn not_ready(why: &str) -> WireError {
    let message = format!("this node {why}; try again, or use another node");
    WireError::new(ErrorCode::NotReady, message)
}
