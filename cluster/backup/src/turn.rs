//! Which node writes the archive. Pure: each node decides by what it knows of the others.
//!
//! The ready replica that is first by name, so that the primary pays for nothing but some log; the primary when none
//! is ready. Two nodes that know different things may both write for a while, which does no harm.
//!
//! A second can only be read while it is the newest, and only the node that has read it can write it. So turns overlap:
//! the one that leaves writes each second for a while, and the one that comes lets it go first, and looks each second
//! how far it is.

use std::time::{Duration, Instant};

use tidegate_engine::exits::Purpose;
use tidegate_node::exits;
use tidegate_node::status::{NodeStatus, Reason, Role, State};

/// Longer than nodes take to hear of each other.
pub(super) const OVERLAP: Duration = Duration::from_secs(5);

/// What a node does for the archive in one second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Rests,
    /// Its turn began then.
    Comes(Instant),
    Writes,
    /// It reads on only while its rows are above doubt.
    Leaves {
        reads: bool,
    },
}

/// Whether it is this node's, and since when that is so. Nothing before its first one.
#[derive(Default)]
pub(super) struct Turn(Option<(bool, Instant)>);

impl Turn {
    pub(super) fn part(&mut self, is_ours: bool, state: State, now: Instant) -> Part {
        if state == State::Diverged {
            self.0 = None;
        } else if is_ours != self.0.is_some_and(|(was_ours, _)| was_ours) {
            self.0 = Some((is_ours, now));
        }
        let reads = exits::permits(state, Purpose::Archive);
        match self.0 {
            Some((true, since)) if now - since < 3 * OVERLAP => Part::Comes(since),
            Some((true, _)) => Part::Writes,
            Some((false, since)) if now - since < OVERLAP => Part::Leaves { reads },
            _ => Part::Rests,
        }
    }
}

/// True when it is this one. `only`: the node that may write, if that was said.
pub fn is_ours(status: &NodeStatus, only: Option<&str>) -> bool {
    // A drained primary goes on committing.
    let is_ready = status.state == State::Ready || is_drained_primary(status);
    if let Some(only) = only {
        return is_ready && status.node == only && status.role != Role::Witness;
    }
    let peers = status.peers.iter().filter(|peer| {
        let state = peer.state.as_deref() == Some(State::Ready.as_str());
        peer.reachable && peer.problem.is_none() && state
    });
    let mut replicas = peers.filter(|peer| peer.role.as_deref() == Some(Role::Replica.as_str()));
    match status.role {
        Role::Primary => {
            // It knows those that do not say who they are, too.
            is_ready && replicas.next().is_none() && !status.replicas.iter().any(|r| r.ready)
        }
        Role::Replica => {
            let own = status.node.as_str();
            is_ready && replicas.all(|peer| peer.node.as_deref().is_none_or(|name| name > own))
        }
        _ => false,
    }
}

/// What a node that stops does for the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Farewell {
    /// It writes what it has read. Another node holds the rest, and goes on.
    HandsOver,
    /// It archives every commit that it holds, or says that it could not.
    Finishes,
    /// Nobody goes on, and this node may not write: it says what is missing.
    Warns,
}

/// `holds_all`: whether a replica is attached, and has applied this node's last commit.
pub(super) fn farewell(
    status: &NodeStatus,
    only: Option<&str>,
    holds_all: impl Fn(&str) -> bool,
) -> Farewell {
    let may_write = |node: &str| only.is_none_or(|only| only == node);
    if status.role != Role::Primary {
        // Its primary may be gone, or count on it.
        let writes = status
            .backup
            .as_ref()
            .is_some_and(|backup| backup.writes && backup.position > 0);
        return if writes {
            Farewell::Finishes
        } else {
            Farewell::HandsOver
        };
    }
    let mut ready = status.replicas.iter().filter(|replica| replica.ready);
    if !is_drained_primary(status)
        || ready.any(|replica| may_write(&replica.node) && holds_all(&replica.node))
    {
        return Farewell::HandsOver;
    }
    if may_write(&status.node) {
        Farewell::Finishes
    } else {
        Farewell::Warns
    }
}

/// Also one that stops, unless it was replaced or its history is in doubt.
fn is_drained_primary(status: &NodeStatus) -> bool {
    status.role == Role::Primary
        && status.state == State::Draining
        && status.reason != Reason::History
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_node::status::PeerStatus;

    fn node(name: &str, role: Role, state: State) -> NodeStatus {
        let mut status = NodeStatus::starting(name, "shop");
        (status.role, status.state) = (role, state);
        status
    }

    fn peer(node: &NodeStatus) -> PeerStatus {
        PeerStatus {
            node: Some(node.node.clone()),
            url: format!("http://{}:9070", node.node),
            reachable: true,
            role: Some(node.role.as_str().to_owned()),
            state: Some(node.state.as_str().to_owned()),
            epoch: 1,
            head_seq: 1,
            problem: None,
            also_leads: false,
            asks_clients: None,
        }
    }

    /// Who writes, when everybody knows everybody.
    fn writers(mut nodes: Vec<NodeStatus>) -> Vec<String> {
        let peers: Vec<PeerStatus> = nodes.iter().map(peer).collect();
        for node in &mut nodes {
            let others = peers
                .iter()
                .filter(|peer| peer.node.as_deref() != Some(&node.node));
            node.peers = others.cloned().collect();
        }
        let writers = nodes.into_iter().filter(|node| is_ours(node, None));
        writers.map(|node| node.node).collect()
    }

    #[test]
    fn turns_overlap_but_not_with_rows_that_are_in_doubt() {
        let (start, mut turn) = (Instant::now(), Turn::default());
        let at = |second| start + Duration::from_secs(second);
        for (second, is_ours, state, part) in [
            (0, false, State::Ready, Part::Rests),
            (1, true, State::Ready, Part::Comes(at(1))),
            (20, true, State::Ready, Part::Writes),
            (60, false, State::CatchingUp, Part::Leaves { reads: false }),
            (64, false, State::Ready, Part::Leaves { reads: true }),
            (65, false, State::Ready, Part::Rests),
            (66, true, State::Ready, Part::Comes(at(66))),
            (67, false, State::Diverged, Part::Rests),
            (68, false, State::Draining, Part::Rests),
        ] {
            assert_eq!(turn.part(is_ours, state, at(second)), part, "at {second}");
        }
    }

    #[test]
    fn the_first_ready_replica_writes_and_without_one_the_primary() {
        use Role::{Primary, Replica, Witness};
        let all = |second, third| {
            vec![
                node("n1", Primary, State::Ready),
                node("n2", Replica, second),
                node("n3", Replica, third),
                node("a", Witness, State::Ready),
            ]
        };
        assert_eq!(writers(all(State::Ready, State::Ready)), ["n2"]);
        assert_eq!(writers(all(State::CatchingUp, State::Ready)), ["n3"]);
        assert_eq!(writers(all(State::CatchingUp, State::Diverged)), ["n1"]);
        assert_eq!(writers(vec![node("n1", Primary, State::Ready)]), ["n1"]);
        assert_eq!(writers(vec![node("n1", Primary, State::Fenced)]), [""; 0]);
        let named = |node| is_ours(&node, Some("n3"));
        assert!(named(node("n3", Replica, State::Ready)));
        assert!(!named(node("n2", Replica, State::Ready)));
        assert!(!named(node("n3", Replica, State::CatchingUp)));
    }
}
