//! Adds the version of each peer to `/status`.

use tidegate_control::roles::peers::Sightings;
use tidegate_node::bodies::status::Peer;
use tidegate_replica::source::service::DAMAGED;
use tokio::sync::watch;

/// A request extension of the routes that serve `/status`.
#[derive(Clone)]
pub(crate) struct PeerVersions(pub(crate) watch::Receiver<Sightings>);

impl PeerVersions {
    /// Sets `version` in each of `peers`: what it last reported, or null if it has never answered. A peer that
    /// has reported damage also gets `damaged`.
    pub(crate) fn add_to(&self, peers: &mut [Peer]) {
        let seen = self.0.borrow();
        for peer in peers {
            let described = seen.peer(&peer.url).and_then(|it| it.described.as_ref());
            peer.version = Some(described.map(|it| it.version.clone()));
            peer.damaged = described.is_some_and(|it| it.reason == DAMAGED);
        }
    }
}
