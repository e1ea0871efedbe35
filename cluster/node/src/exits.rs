//! The conditions that follow from a node's status. The [engine's table](Condition::ruling) says what each one permits.

use tidegate_engine::Engine;
use tidegate_engine::exits::{Condition, Purpose, Ruling};

use crate::status::{NodeStatus, Role, State, Verdict};

/// Returns the first condition of this node that has this ruling for the purpose.
pub fn condition(status: &NodeStatus, purpose: Purpose, ruling: Ruling) -> Option<Condition> {
    let of_proof = match (status.role, status.proof.as_ref().map(|it| it.verdict)) {
        (Role::Witness, _) => Some(Condition::Empty),
        (Role::Unknown, _) => Some(Condition::Unplaced),
        (Role::Primary, _) | (Role::Replica, Some(Verdict::Equal)) => None,
        (Role::Replica, Some(Verdict::Diverged)) => Some(Condition::Diverged),
        (Role::Replica, Some(Verdict::Inconclusive | Verdict::Running) | None) => {
            Some(Condition::Unverified)
        }
    };
    let is_unready = status.state != State::Ready;
    let is_empty = is_unready && of_proof.is_some() && status.cluster_id.is_empty();
    let all = [
        of_state(status.state),
        of_proof,
        is_empty.then_some(Condition::Empty),
        (is_unready && status.stalled.is_some()).then_some(Condition::Stalled),
    ];
    let mut all = all.into_iter().flatten();
    all.find(|it| it.ruling(purpose) == ruling)
}

/// Returns true if this state by itself does not forbid the purpose.
pub fn permits(state: State, purpose: Purpose) -> bool {
    of_state(state).is_none_or(|it| it.ruling(purpose) != Ruling::No)
}

/// Returns true if an edit of the file forbids the purpose.
pub fn hides_edit(status: &NodeStatus, engine: &Engine, purpose: Purpose) -> bool {
    // A managed primary starts as a replica, and its edit is judged only by its first consistency check.
    let awaits_verdict = engine.tenant().is_none()
        && match status.state {
            State::Recovering => true,
            State::CatchingUp | State::Verifying => status.control.is_some(),
            _ => false,
        };
    let is_unjudged = awaits_verdict && engine.edit().is_some();
    let known = engine.store().condition(purpose, Ruling::No);
    matches!(known, Some(Condition::Edited | Condition::Distrusted))
        || (is_unjudged && Condition::Unjudged.ruling(purpose) == Ruling::No)
}

fn of_state(state: State) -> Option<Condition> {
    Some(match state {
        State::Ready => return None,
        State::Starting | State::Recovering | State::Fenced | State::ConfigConflict => {
            Condition::Unplaced
        }
        State::IoError => Condition::Failed,
        State::Diverged => Condition::Diverged,
        State::Stalled | State::Snapshotting => Condition::Stalled,
        State::CatchingUp
        | State::Verifying
        | State::Lagging
        | State::Disconnected
        | State::NoSpace => Condition::Behind,
        State::Draining => Condition::Draining,
    })
}
