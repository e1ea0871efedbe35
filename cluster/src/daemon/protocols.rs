//! Keeps what the engines of a node know of its members' protocols up to date (ADR 225).

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::Duration;

use tidegate_engine::SlotState;
use tidegate_engine::protocol::Protocol;
use tidegate_node::seen::Sightings;
use tidegate_replica::ids::NodeId;
use tidegate_replica::source::followers::FollowerStatus;

use super::Node;

/// Replicas and the member list change with every write, so they are read at this interval instead.
const PERIOD: Duration = Duration::from_millis(250);

impl Node {
    /// Starts the task that enters the protocols, and that logs each member whose release is too old.
    pub(super) fn watch_protocols(&self) {
        let members = self.mount.options().members.clone();
        let (mut sightings, followers) = (self.sightings.subscribe(), self.followers.status());
        let (status, stopping) = (self.status.subscribe(), self.tasks.stopping());
        let own = self.id.to_string();
        self.tasks.spawn("protocols", async move {
            while !stopping.is_cancelled() {
                let listed = (status.borrow().control.as_ref())
                    .map(|it| Vec::from_iter(it.members.iter().map(|it| it.node.clone())));
                let seen = sightings.borrow_and_update().clone();
                let mut all = protocols(&seen, &followers.borrow(), listed);
                all.remove(&own);
                for (node, protocol) in &all {
                    if let (Some(why), None) = (protocol.refusal(node), members.refusal(node)) {
                        tracing::error!("{why}");
                    }
                }
                members.set(all);
                let news = tokio::time::timeout(PERIOD, sightings.changed());
                if let Some(Ok(Err(_))) = stopping.run_until_cancelled(news).await {
                    stopping.cancelled().await;
                }
            }
            Ok::<_, Infallible>(())
        });
    }
}

/// Returns the members with their protocols. A member that has not answered this process counts as one of the floor.
///
/// The members are the replicas with an active slot, and those that a managed cluster has `listed`, or else the peers.
fn protocols(
    seen: &Sightings,
    followers: &BTreeMap<NodeId, FollowerStatus>,
    listed: Option<Vec<String>>,
) -> BTreeMap<String, Protocol> {
    let mut all = BTreeMap::new();
    for peer in seen.peers.values() {
        match &peer.described {
            Some(it) => _ = all.insert(it.node.to_string(), it.protocol),
            None => {
                let name = peer.name.as_ref().unwrap_or(&peer.url);
                all.entry(name.clone()).or_insert(Protocol::FLOOR);
            }
        }
    }
    if let Some(listed) = listed.filter(|it| !it.is_empty()) {
        all.retain(|node, _| listed.contains(node));
        for node in listed {
            all.entry(node).or_insert(Protocol::FLOOR);
        }
    }
    for (node, follower) in followers {
        if (follower.slot.as_ref()).is_some_and(|it| it.state == SlotState::Active) {
            let known = all.entry(node.to_string()).or_insert(follower.protocol);
            // An open stream may be newer than the description.
            if follower.connected {
                *known = follower.protocol.min(*known);
            }
        }
    }
    all
}
