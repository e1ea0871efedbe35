//! Publishes this node's role and the state of its peers in the status.

use std::time::Instant;

use tidegate_node::status::{NodeStatus, PeerStatus, Reason, State};

use super::RoleKeeper;
use super::damage::{Concern, REFUSAL};
use crate::roles::peer_conflicts::{Findings, Verdict};
use crate::roles::peers::Sightings;

/// True for a silent address of a member that is dialled at another one. `cluster.peers` may still list it.
fn is_former_address(peer: &PeerStatus, status: &NodeStatus) -> bool {
    let members = || status.control.iter().flat_map(|control| &control.members);
    !peer.reachable
        && members().any(|it| peer.node.as_ref() == Some(&it.node))
        && members().all(|it| it.url != peer.url)
}

impl RoleKeeper {
    /// State, reason and detail of a node that is or would be the primary; a follower tells its
    /// own.
    pub(super) fn show(&self) {
        let warning = self.concern.warning();
        let (state, detail) = match &self.verdict {
            Verdict::Free if self.concern.refuses_writes => (State::IoError, REFUSAL),
            Verdict::Free => (State::Ready, warning.as_deref().unwrap_or("takes writes")),
            Verdict::Fenced(objection) => (State::Fenced, &*objection.text),
            Verdict::Conflict(objection) | Verdict::RolledBack(objection) => {
                (State::ConfigConflict, &*objection.text)
            }
        };
        self.parts.status.send_modify(|status| {
            // A node that must not write says so even while it is drained.
            if !status.draining || state != State::Ready {
                status.state = state;
            }
            status.reason = match &self.verdict {
                Verdict::Free if self.concern != Concern::default() => Reason::Disk,
                Verdict::Free => Reason::None,
                _ => Reason::History,
            };
            detail.clone_into(&mut status.detail);
            status.primary = match &self.verdict {
                Verdict::Free => Some(status.node.clone()),
                Verdict::Fenced(objection) => Some(objection.leader.clone()),
                Verdict::Conflict(_) | Verdict::RolledBack(_) => None,
            };
        });
    }

    /// Puts the other nodes into the status, and tells what is wrong with one once.
    pub(super) fn tell_peers(&self, seen: &Sightings, findings: &Findings) {
        let now = Instant::now();
        let mut peers: Vec<PeerStatus> = seen
            .peers
            .values()
            .map(|sighting| {
                let problem = findings
                    .problems
                    .iter()
                    .find(|(url, _)| *url == sighting.url);
                let peer = sighting.described.as_ref();
                PeerStatus {
                    node: peer
                        .map(|p| p.node.to_string())
                        .or_else(|| sighting.name.clone()),
                    url: sighting.url.clone(),
                    reachable: sighting.is_reachable(now),
                    role: peer.map(|p| p.role.clone()),
                    state: peer.map(|p| p.state.clone()),
                    epoch: peer.map_or(0, |p| p.history.epoch().get()),
                    head_seq: peer.map_or(0, |p| p.head.get()),
                    asks_clients: peer.map(|p| p.asks_clients),
                    also_leads: findings.rivals.contains(&sighting.url),
                    problem: problem
                        .map(|(_, text)| text.clone())
                        .or_else(|| sighting.refusal())
                        .or_else(|| sighting.error.clone()),
                }
            })
            .collect();
        self.parts.status.send_if_modified(|status| {
            for (url, problem) in &findings.problems {
                let known = status
                    .peers
                    .iter()
                    .any(|p| p.problem.as_ref() == Some(problem));
                if !known {
                    tracing::error!(url, "{problem}");
                }
            }
            peers.retain(|peer| !is_former_address(peer, status));
            let moved = status.peers != peers;
            status.peers = peers;
            moved
        });
    }
}
