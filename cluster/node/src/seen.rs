//! What a node knows of itself and of others when it judges who may lead. Data; `roles::peers` collects
//! it, and `roles::meeting` says what it means.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_replica::history::Standing;
use tidegate_replica::ids::{BootId, ClusterId, Epoch, NodeId};
use tidegate_replica::source::service::Met;
use tidegate_replica::wire::Description;

/// How long an answer counts. A dead machine answers nothing, and dialling it takes its time.
pub const REACHABLE_FOR: Duration = Duration::from_secs(8);

/// The advice to a client that is refused only until another node leads.
pub const IN_A_MOMENT: &str = "try again in a moment";

/// Where this node stands.
#[derive(Debug, Clone)]
pub struct Own {
    /// Its name.
    pub node: NodeId,
    /// This run of the process.
    pub boot: BootId,
    /// Cluster, openings, head.
    pub standing: Standing,
    /// The cluster from which its data was restored as one of its own.
    pub restored_from: Option<ClusterId>,
    /// Since when it leads, if it does.
    pub leads_since: Option<Instant>,
}

/// Everything seen of other nodes.
#[derive(Debug, Clone, Default)]
pub struct Sightings {
    /// By address.
    pub peers: BTreeMap<String, Sighting>,
    /// A peer that came to this node, and whose history says something about this one's.
    pub met: Option<Met>,
}

/// What is known of one peer.
#[derive(Debug, Clone)]
pub struct Sighting {
    /// Its address.
    pub url: String,
    /// Its name in the configuration; `None` for an address without one.
    pub name: Option<String>,
    /// What it last said of itself. Kept while it is silent.
    pub described: Option<Arc<Description>>,
    /// When it said that.
    pub heard: Option<Instant>,
    /// When the newest question that came to an end was asked.
    pub asked: Option<Instant>,
    /// Why it was not reached at the last try; `None` after an answer, or before the first try.
    pub error: Option<String>,
}

/// What stands against this node's leading.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Objection {
    /// The epoch in question.
    pub epoch: Epoch,
    /// Who opened it.
    pub leader: String,
    /// What happened and what to do, for people.
    pub text: String,
}

impl Sighting {
    /// A peer that has not answered yet.
    pub fn new(url: String, name: Option<String>) -> Self {
        Self {
            url,
            name,
            described: None,
            heard: None,
            asked: None,
            error: None,
        }
    }

    /// It answered at the last try, and not long ago.
    pub fn is_reachable(&self, now: Instant) -> bool {
        let fresh = |heard: Instant| now.saturating_duration_since(heard) <= REACHABLE_FOR;
        self.error.is_none() && self.heard.is_some_and(fresh)
    }

    /// Returns why this node does not work with it, if its release is too old.
    pub fn refusal(&self) -> Option<String> {
        let peer = self.described.as_ref()?;
        peer.protocol.refusal(peer.node.as_str())
    }
}

impl Sightings {
    /// Before anybody was asked: the peers of the configuration, and the configured primary if
    /// it is none of them.
    pub fn of(peers: &[(String, String)], primary: Option<&str>) -> Self {
        let named = peers
            .iter()
            .map(|(name, url)| (url.clone(), Some(name.clone())));
        let mut peers: BTreeMap<_, _> = named
            .map(|(url, name)| (url.clone(), Sighting::new(url, name)))
            .collect();
        if let Some(url) = primary.filter(|url| !url.is_empty()) {
            peers
                .entry(url.to_owned())
                .or_insert_with(|| Sighting::new(url.to_owned(), None));
        }
        Self { peers, met: None }
    }

    /// The peer of this address.
    pub fn peer(&self, url: &str) -> Option<&Sighting> {
        self.peers.get(url)
    }
}

/// By its own words: it takes writes.
pub fn leads(role: &str, state: &str) -> bool {
    role == "primary" && !matches!(state, "fenced" | "config_conflict" | "io_error")
}
