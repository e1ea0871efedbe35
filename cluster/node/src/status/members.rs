//! The names and peer addresses of the nodes that a status knows.

use super::NodeStatus;

impl NodeStatus {
    /// Lists the members of this cluster. A managed one may have removed a node of `cluster.peers`.
    pub fn members(&self) -> Vec<(String, String)> {
        match &self.control {
            Some(control) => Vec::from_iter(
                control
                    .members
                    .iter()
                    .map(|it| (it.node.clone(), it.url.clone())),
            ),
            None => self.named_peers().collect(),
        }
    }

    /// Lists the members, and then the peers, of which some may not be members yet or any more.
    pub fn known_nodes(&self) -> impl Iterator<Item = (String, String)> {
        self.members().into_iter().chain(self.named_peers())
    }

    fn named_peers(&self) -> impl Iterator<Item = (String, String)> {
        (self.peers.iter()).filter_map(|it| Some((it.node.clone()?, it.url.clone())))
    }
}
