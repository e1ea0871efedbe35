//! Detects a split brain, a replaced primary or lost data, from what peers report. No I/O.
//!
//! Static mode has no quorum: nothing prevents two primaries while they cannot reach each other. This module detects
//! that when they reconnect, and stops writes before the histories diverge further. It relies only on epoch records
//! (see `tidegate_replica::history`), each written once, by one node, with a random nonce.
//!
//! | a peer of this cluster has | then this node |
//! |---|---|
//! | seen a later epoch | is **fenced**: it was replaced, and becomes a replica when told to |
//! | a different record for this epoch | is in **conflict** (split brain): neither may write until an operator decides |
//! | everything of this node, and more in this epoch | was **rolled back**: it lost data that others hold, and must not overwrite it |
//!
//! A verdict is sticky, because either side may become unreachable again.
//!
//! A peer of another cluster is reported and otherwise ignored, since its address may be a mistake, unless it is a
//! primary. Then two nodes that were meant to form one cluster have each started their own, and the one with the
//! lower epoch stops, or both if the epochs are equal. So a wiped node that is configured as the primary does not
//! stop its former cluster. A copy of this cluster's own data is handled in [`crate::roles::copies`].

use tidegate_engine::Seq;
use tidegate_replica::history::{History, Opening, Standing};
use tidegate_replica::ids::{ClusterId, Epoch, NodeId};
use tidegate_replica::source::service::DAMAGED;
use tidegate_replica::wire::Description;

use crate::roles::copies::{self, Kin};
use tidegate_node::seen::{Sighting, Sightings};

pub use tidegate_node::seen::{Objection, Own, leads};

/// Whether this node may lead.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Verdict {
    /// Nothing that was seen speaks against it.
    #[default]
    Free,
    /// A later epoch was opened: this node was replaced.
    Fenced(Objection),
    /// Split brain: two primaries in one epoch.
    Conflict(Objection),
    /// Others hold what this node has lost.
    RolledBack(Objection),
}

/// The node to follow.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leader {
    /// Its name.
    pub node: NodeId,
    /// Where it is dialled.
    pub url: String,
    /// The epoch in which it leads.
    pub epoch: Epoch,
    /// It is listed under another name.
    pub is_misnamed: bool,
}

/// Everything that follows from what was seen.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Findings {
    /// Whether this node may lead.
    pub verdict: Verdict,
    /// Whom to follow, if a node leads.
    pub leader: Option<Leader>,
    /// What is wrong with a peer, by address.
    pub problems: Vec<(String, String)>,
    /// Addresses of nodes that take writes of this cluster beside this primary.
    pub rivals: Vec<String>,
    /// A peer that holds data, in words: an empty node must not begin a cluster beside it.
    pub data_elsewhere: Option<String>,
}

/// Judges all that was seen.
pub fn judge(own: &Own, seen: &Sightings) -> Findings {
    let mut findings = Findings::default();
    for sighting in seen.peers.values() {
        let rival = rival(own, sighting);
        if let Some(problem) = problem_of(own, sighting).or_else(|| rival.clone()) {
            findings.problems.push((sighting.url.clone(), problem));
        }
        if rival.is_some() {
            findings.rivals.push(sighting.url.clone());
        }
        look_at(own, sighting, &mut findings);
    }
    if let Some(met) = &seen.met {
        let verdict = compare(own, met.node.as_str(), &met.standing);
        findings.verdict = graver(std::mem::take(&mut findings.verdict), verdict);
    }
    findings
}

/// What is wrong with a peer itself.
fn problem_of(own: &Own, sighting: &Sighting) -> Option<String> {
    let peer = sighting.described.as_ref()?;
    let url = &sighting.url;
    if peer.boot == Some(own.boot) {
        return Some(format!(
            "{url} is this node itself: cluster.peers lists the other nodes only"
        ));
    }
    if peer.node == own.node {
        return Some(format!(
            "{url} is another node that is also named {}: give each node its own node.id",
            own.node
        ));
    }
    if let Some(name) = sighting
        .name
        .as_deref()
        .filter(|n| *n != peer.node.as_str())
    {
        return Some(format!(
            "{url} has the node.id {}, not {name} as in cluster.peers: correct one or the other",
            peer.node
        ));
    }
    if let Some(problem) = copies::problem(own, sighting, peer) {
        return Some(problem);
    }
    match (own.standing.cluster, peer.cluster) {
        (Some(ours), Some(theirs)) if ours != theirs => Some(format!(
            "{} at {url} belongs to another cluster ({theirs}, this node to {ours}): nothing is replicated to or \
             from it. Correct cluster.peers, or start the wrong node with an empty data directory",
            peer.node
        )),
        _ => None,
    }
}

/// A node that takes writes although this one leads: it was replaced and has not heard of it, or it is a
/// copy. What was asked before this node led says nothing.
fn rival(own: &Own, sighting: &Sighting) -> Option<String> {
    let peer = sighting.described.as_ref()?;
    let is_new = sighting.error.is_none() && sighting.asked > Some(own.leads_since?);
    let is_other = peer.boot != Some(own.boot) && peer.cluster == own.standing.cluster;
    let epochs = (peer.history.epoch(), own.standing.history.epoch());
    let takes_writes = leads(&peer.role, &peer.state) && epochs.0 <= epochs.1;
    (is_new && is_other && takes_writes).then(|| {
        format!(
            "split brain: {} at {} also accepts writes, in epoch {}, although {} is the primary in epoch {}. Stop \
             it, and restart it with {} among its peers (--peer)",
            peer.node, sighting.url, epochs.0, own.node, epochs.1, own.node
        )
    })
}

fn look_at(own: &Own, sighting: &Sighting, findings: &mut Findings) {
    let Some(peer) = &sighting.described else {
        return;
    };
    if peer.boot == Some(own.boot) || !peer.is_open {
        return;
    }
    match copies::kin(own, sighting, peer) {
        Some(Kin::Apart) => return,
        Some(Kin::Original) => {
            let verdict = Verdict::Conflict(copies::objection(own, sighting, peer));
            findings.verdict = graver(std::mem::take(&mut findings.verdict), verdict);
            return;
        }
        None => {}
    }
    if let Some(cluster) = peer.cluster {
        let found = format!(
            "{} at {} holds data of cluster {cluster}",
            peer.node, sighting.url
        );
        findings.data_elsewhere.get_or_insert(found);
    }
    if peer.cluster.is_none() {
        return;
    }
    if is_of_another(own.standing.cluster, peer.cluster) {
        let verdict = of_stranger(own, sighting, peer);
        findings.verdict = graver(std::mem::take(&mut findings.verdict), verdict);
        return;
    }
    let standing = Standing {
        cluster: peer.cluster,
        history: peer.history.clone(),
        seq: peer.head,
    };
    let verdict = compare(own, peer.node.as_str(), &standing);
    findings.verdict = graver(std::mem::take(&mut findings.verdict), verdict);
    // A primary that refuses writes because of damage still feeds its replicas.
    let feeds = peer.role == "primary" && peer.state == "io_error" && peer.reason == DAMAGED;
    if (leads(&peer.role, &peer.state) || feeds) && peer.node != own.node {
        let candidate = Leader {
            node: peer.node.clone(),
            url: sighting.url.clone(),
            epoch: peer.history.epoch(),
            is_misnamed: sighting
                .name
                .as_deref()
                .is_some_and(|n| n != peer.node.as_str()),
        };
        findings.leader = best(
            findings.leader.take(),
            candidate,
            own.standing.history.epoch(),
        );
    }
}

/// Of two that lead the one in the later epoch; of one epoch the one that is where it is listed, because
/// the other may be a copy. A primary of an earlier epoch than this node has seen was replaced and does not
/// know.
fn best(present: Option<Leader>, candidate: Leader, seen: Epoch) -> Option<Leader> {
    let rank = |leader: &Leader| (leader.epoch, !leader.is_misnamed);
    match present {
        _ if candidate.epoch < seen => present,
        Some(present) if rank(&present) >= rank(&candidate) => Some(present),
        _ => Some(candidate),
    }
}

/// What a node of another cluster, listed as one of this cluster's, says about this node.
fn of_stranger(own: &Own, sighting: &Sighting, peer: &Description) -> Verdict {
    let ours = own.standing.history.epoch();
    if !leads(&peer.role, &peer.state) || peer.history.epoch() < ours {
        return Verdict::Free;
    }
    Verdict::Conflict(Objection {
        epoch: ours,
        leader: peer.node.to_string(),
        text: two_clusters(own, sighting, peer),
    })
}

fn is_of_another(ours: Option<ClusterId>, theirs: Option<ClusterId>) -> bool {
    matches!((ours, theirs), (Some(ours), Some(theirs)) if ours != theirs)
}

/// True when a node that would lead has heard all it should hear before it does.
///
/// Of two empty nodes that are both told to lead, and start together, the one whose name
/// comes first does not wait for the other to decide; so the other finds a cluster to join.
pub fn knows_enough(own: &Own, seen: &Sightings) -> bool {
    let is_empty = own.standing.history.last().is_none();
    seen.peers.values().all(|sighting| {
        let Some(peer) = sighting.described.as_ref().filter(|peer| peer.is_open) else {
            return false;
        };
        let is_undecided = peer.role == "unknown" && peer.cluster.is_none();
        !(is_empty && is_undecided && peer.node < own.node)
    })
}

/// What one other node's history says about this node's.
pub fn compare(own: &Own, name: &str, theirs: &Standing) -> Verdict {
    let (Some(ours), Some(their_last)) = (own.standing.history.last(), theirs.history.last())
    else {
        return Verdict::Free;
    };
    if is_of_another(own.standing.cluster, theirs.cluster) {
        return Verdict::Free;
    }
    if their_last.epoch > ours.epoch {
        return Verdict::Fenced(fenced(own, their_last));
    }
    if their_last.epoch < ours.epoch {
        return Verdict::Free;
    }
    let knows = |history: &History, opening: &Opening| {
        history.openings().iter().any(|o| o.nonce == opening.nonce)
    };
    if their_last.nonce == ours.nonce {
        return match theirs.seq > own.standing.seq {
            true => Verdict::RolledBack(rolled_back(own, name, theirs.seq)),
            false => Verdict::Free,
        };
    }
    if knows(&theirs.history, ours) {
        return Verdict::RolledBack(rolled_back(own, name, theirs.seq));
    }
    let oldest = own.standing.history.openings().first();
    let pruned = oldest.is_some_and(|oldest| their_last.first_seq < oldest.first_seq);
    if pruned || knows(&own.standing.history, their_last) {
        return Verdict::Free;
    }
    match their_last.node == ours.node {
        // One node opened twice from one point: a backup of it was put in its place.
        true => Verdict::RolledBack(rolled_back(own, name, theirs.seq)),
        false => Verdict::Conflict(conflict(own, ours, their_last)),
    }
}

fn fenced(own: &Own, theirs: &Opening) -> Objection {
    Objection {
        epoch: theirs.epoch,
        leader: theirs.node.clone(),
        text: format!(
            "{} was replaced: {} is the primary in epoch {}, and this node's history ends in epoch {}. Send writes \
             to {}; restart this node to make it a replica",
            own.node,
            theirs.node,
            theirs.epoch,
            own.standing.history.epoch(),
            theirs.node,
        ),
    }
}

fn conflict(own: &Own, ours: &Opening, theirs: &Opening) -> Objection {
    // The same words on both sides.
    let mut sides = [ours, theirs];
    sides.sort_by_key(|opening| opening.nonce);
    let [a, b] = sides;
    Objection {
        epoch: ours.epoch,
        leader: theirs.node.clone(),
        text: format!(
            "split brain: {} (at {}) and {} (at {}) both opened epoch {}, so both refuse writes. Decide which \
             node's data to keep; stop the other, move its data directory away and start it empty, as a replica; \
             then restart the first one (this is {})",
            a.node, a.first_seq, b.node, b.first_seq, ours.epoch, own.node,
        ),
    }
}

fn two_clusters(own: &Own, sighting: &Sighting, peer: &Description) -> String {
    let cluster = |id: Option<ClusterId>| id.map_or_else(String::new, |id| id.to_string());
    format!(
        "two nodes that list each other are the primaries of two clusters: {} cluster {}, {} at {} cluster {}. If \
         {} does not belong here, correct cluster.peers and restart this node. Otherwise decide which node's data \
         to keep; stop the other, move its data directory away and start it empty, as a replica; then restart the \
         first one",
        own.node,
        cluster(own.standing.cluster),
        peer.node,
        sighting.url,
        cluster(peer.cluster),
        peer.node,
    )
}

fn rolled_back(own: &Own, name: &str, seq: Seq) -> Objection {
    Objection {
        epoch: own.standing.history.epoch(),
        leader: name.to_owned(),
        text: format!(
            "{name} holds position {seq} of epoch {}, this node only {}: its data was rolled back (an old backup, \
             a lost disk). The data on {name} is not overwritten. Promote {name}, put the newer data back in place, \
             or start {name} empty to accept the loss; then restart this node",
            own.standing.history.epoch(),
            own.standing.seq,
        ),
    }
}

/// A later epoch settles who leads, so it outweighs a conflict in the one before.
fn graver(a: Verdict, b: Verdict) -> Verdict {
    if b.outweighs(&a) { b } else { a }
}

impl Verdict {
    /// True when this one is to be told instead of the other.
    pub fn outweighs(&self, other: &Self) -> bool {
        self.weight() > other.weight()
    }

    fn weight(&self) -> (u8, Epoch) {
        match self {
            Self::Free => (0, Epoch::default()),
            Self::RolledBack(objection) => (1, objection.epoch),
            Self::Conflict(objection) => (2, objection.epoch),
            Self::Fenced(objection) => (3, objection.epoch),
        }
    }

    /// What stands against this node's leading.
    pub fn objection(&self) -> Option<&Objection> {
        match self {
            Self::Free => None,
            Self::Fenced(objection) | Self::Conflict(objection) | Self::RolledBack(objection) => {
                Some(objection)
            }
        }
    }
}

#[cfg(test)]
#[path = "peer_conflicts_tests.rs"]
mod tests;
