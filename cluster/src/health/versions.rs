//! Adds the version of each peer to `/status`.

use serde_json::{Value, json};
use tidegate_control::roles::peers::Sightings;
use tidegate_replica::source::service::DAMAGED;
use tokio::sync::watch;

/// A request extension of the routes that serve `/status`.
#[derive(Clone)]
pub(crate) struct PeerVersions(pub(crate) watch::Receiver<Sightings>);

impl PeerVersions {
    /// Sets `version` in each of `peers`: what it last reported, or null if it has never answered. A peer that
    /// has reported damage also gets `damaged`.
    pub(crate) fn add_to(&self, peers: &mut Value) {
        let seen = self.0.borrow();
        for peer in peers.as_array_mut().into_iter().flatten() {
            let sighting = peer["url"].as_str().and_then(|url| seen.peer(url));
            let described = sighting.and_then(|sighting| sighting.described.as_ref());
            peer["version"] = json!(described.map(|described| &described.version));
            if described.is_some_and(|it| it.reason == DAMAGED) {
                peer["damaged"] = json!(true);
            }
        }
    }
}
