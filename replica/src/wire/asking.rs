//! Who asks what a node is, and what it knows itself.
//!
//! A primary that was replaced while it was down may list nobody whom it could ask. But the node that took its
//! place goes on asking for it, and tells it with the question.

use std::net::{IpAddr, SocketAddr};

use tidegate_proto::peer::v1 as pb;

use super::{cluster, opening, put_cluster, put_opening};
use crate::error::Result;
use crate::history::Opening;
use crate::ids::ClusterId;

/// See the module's head.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Asking {
    /// The name of the node that asks; may be empty.
    pub node: String,
    /// Its cluster.
    pub cluster: Option<ClusterId>,
    /// The newest opening that it has seen.
    pub newest: Option<Opening>,
    /// Its own peer address, if it leads.
    pub address: Option<SocketAddr>,
}

impl Asking {
    /// A peer that says no more than its name.
    pub fn named(node: &str) -> Self {
        Self {
            node: node.to_owned(),
            ..Self::default()
        }
    }

    /// Checks a question that came from `caller`. Who listens on all addresses is found where the
    /// question came from.
    pub fn decode(request: pb::DescribeRequest, caller: Option<IpAddr>) -> Result<Self> {
        let told: Option<SocketAddr> = request.peer_address.parse().ok();
        let address = told.and_then(|told| match told.ip().is_unspecified() {
            false => Some(told),
            true => Some(SocketAddr::new(caller?.to_canonical(), told.port())),
        });
        Ok(Self {
            node: request.node_id,
            cluster: cluster(&request.cluster_id)?,
            newest: request.newest.map(opening).transpose()?,
            address,
        })
    }

    /// As a message.
    pub fn encode(&self) -> pb::DescribeRequest {
        let address = self.address.map(|address| address.to_string());
        pb::DescribeRequest {
            node_id: self.node.clone(),
            cluster_id: put_cluster(self.cluster),
            newest: self.newest.as_ref().map(put_opening),
            peer_address: address.unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_engine::Seq;

    use super::*;
    use crate::ids::{Epoch, Nonce};

    #[test]
    fn a_request_carries_what_its_sender_knows_and_its_address() {
        let asking = Asking {
            node: "n2".to_owned(),
            cluster: Some(ClusterId::from_bytes([7; 16])),
            newest: Some(Opening {
                epoch: Epoch::new(2),
                nonce: Nonce::new([3; 16]),
                first_seq: Seq::new(9),
                node: "n2".to_owned(),
                opened_ms: 5,
                why: "promotion".to_owned(),
            }),
            address: "10.0.0.2:9070".parse().ok(),
        };
        let caller: IpAddr = "::ffff:10.0.0.9".parse().expect("an address");
        let heard = Asking::decode(asking.encode(), Some(caller)).expect("valid");
        assert_eq!(heard, asking);
        for everywhere in ["0.0.0.0:9070", "[::]:9070"] {
            let address = everywhere.parse().ok();
            let asking = Asking {
                address,
                ..asking.clone()
            };
            let heard = Asking::decode(asking.encode(), Some(caller)).expect("valid");
            assert_eq!(heard.address, "10.0.0.9:9070".parse().ok());
        }
        let earlier = Asking::decode(Asking::named("n2").encode(), None).expect("valid");
        assert_eq!(earlier, Asking::named("n2"));
    }
}
