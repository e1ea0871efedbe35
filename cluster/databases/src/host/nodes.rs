//! These methods give the peer addresses of this cluster's nodes.

use tidegate_node::status::Role;

use super::Host;
use crate::model::error::{Result, not_ready};

impl Host {
    pub(crate) fn primary_url(&self) -> Result<String> {
        let status = self.parts().frontend.status.borrow().clone();
        let url = match (status.role, status.control) {
            (Role::Witness, Some(control)) => control
                .members
                .into_iter()
                .find(|it| it.leads)
                .map(|it| it.url),
            _ => self.parts().primary.borrow().clone(),
        };
        Ok(url.ok_or_else(|| not_ready("no primary is known to this node at the moment"))?)
    }

    /// Returns the names and peer addresses of the other nodes. In a static cluster these are all listed peers, even one
    /// whose name the status does not know yet, because it may hold copies. Its address then stands for its name.
    pub(crate) fn other_nodes(&self) -> Vec<(String, String)> {
        let members = {
            let status = self.parts().frontend.status.borrow();
            status.control.is_some().then(|| status.members())
        };
        let mut all = members.unwrap_or_else(|| {
            let sightings = self.parts().sightings.borrow();
            let peers = sightings.peers.values();
            peers
                .map(|it| (it.name.as_ref().unwrap_or(&it.url).clone(), it.url.clone()))
                .collect()
        });
        all.retain(|(node, _)| node != self.parts().node.as_str());
        all
    }

    /// Returns whether another node may have copies of this primary's databases.
    pub(crate) fn has_replicas(&self) -> bool {
        !self.other_nodes().is_empty() || !self.parts().followers.status().borrow().is_empty()
    }

    /// The names and peer addresses of this cluster's nodes that hold data.
    pub(crate) fn own_nodes(&self) -> Vec<(String, String)> {
        let members = self
            .parts()
            .frontend
            .status
            .borrow()
            .control
            .clone()
            .map(|it| it.members);
        let mut nodes: Vec<_> = members
            .into_iter()
            .flatten()
            .filter(|it| !it.is_witness)
            .map(|it| (it.node, it.url))
            .collect();
        nodes.sort();
        nodes
    }
}
