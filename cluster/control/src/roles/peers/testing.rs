//! Nodes as others see them, for the tests of what follows from it.

use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::Seq;
use tidegate_replica::history::{History, Opening, Standing};
use tidegate_replica::ids::{BootId, ClusterId, Epoch, NodeId, Nonce};
use tidegate_replica::wire::Description;

use super::{Sighting, Sightings};
use tidegate_node::seen::Own;

/// The cluster that all belong to who have any data.
pub const CLUSTER: [u8; 16] = [1; 16];

/// Openings as (epoch, nonce, first position, node).
pub type Openings<'a> = [(u64, u8, u64, &'a str)];

pub fn standing(openings: &Openings<'_>, seq: u64) -> Standing {
    let opening = |&(epoch, nonce, first, node): &(u64, u8, u64, &str)| Opening {
        epoch: Epoch::new(epoch),
        nonce: Nonce::new([nonce; 16]),
        first_seq: Seq::new(first),
        node: node.to_owned(),
        opened_ms: 0,
        why: "start".to_owned(),
    };
    Standing {
        cluster: (!openings.is_empty()).then(|| ClusterId::from_bytes(CLUSTER)),
        history: History::new(openings.iter().map(opening).collect()).unwrap(),
        seq: Seq::new(seq),
    }
}

/// A node that knows this of itself, and does not lead.
pub fn own(node: &str, openings: &Openings<'_>, seq: u64) -> Own {
    Own {
        node: NodeId::new(node).unwrap(),
        boot: BootId::new([1; 16]),
        standing: standing(openings, seq),
        restored_from: None,
        leads_since: None,
    }
}

pub fn peer(node: &str, role: &str, state: &str, at: Standing) -> Description {
    Description {
        protocol: tidegate_engine::protocol::Protocol::CURRENT,
        version: String::new(),
        cluster: at.cluster,
        node: NodeId::new(node).unwrap(),
        boot: Some(BootId::new([9; 16])),
        is_open: true,
        role: role.to_owned(),
        state: state.to_owned(),
        reason: "none".to_owned(),
        detail: String::new(),
        history: at.history,
        head: at.seq,
        floor: Seq::ZERO,
        followers: Vec::new(),
        source: None,
        proof: None,
        clock_ms: 0,
        restored_from: None,
        asks_clients: false,
        ack: 0,
    }
}

/// Peers with whether they answer.
pub fn seen(peers: Vec<(Description, bool)>) -> Sightings {
    let mut seen = Sightings::default();
    for (peer, answers) in peers {
        let url = format!("http://{}:9070", peer.node);
        let sighting = Sighting {
            url: url.clone(),
            name: Some(peer.node.to_string()),
            described: Some(Arc::new(peer)),
            heard: Some(Instant::now()),
            asked: Some(Instant::now()),
            error: (!answers).then(|| "no answer".to_owned()),
        };
        seen.peers.insert(url, sighting);
    }
    seen
}
