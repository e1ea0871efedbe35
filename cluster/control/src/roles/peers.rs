//! The peer watch: asks every other node what it is, again and again.
//!
//! Every node dials all of its peers, a primary too, because that is how two primaries meet.
//! What was seen is one value in a `watch`; what it means is decided in [`crate::roles::peer_conflicts`].
//! Each question is a dial of its own, so a peer that moved is found under its name, and each
//! peer has its own back-off, so one that is away is not dialled hot and holds up nobody.
//!
//! A question also tells: the newest epoch that this node has seen, and where it is found if it leads. So
//! a primary that was replaced while it was down hears of it, even if it lists nobody.

#[cfg(test)]
pub(crate) mod testing;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::Role;
use tidegate_node::identity;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::StatusReceiver;
use tidegate_node::tasks::Tasks;
use tidegate_replica::backoff::Backoff;
use tidegate_replica::ids::NodeId;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::service::Met;
use tidegate_replica::wire::{Asking, Description};
use tidegate_replica::{Error, dial};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

pub use tidegate_node::seen::{REACHABLE_FOR, Sighting, Sightings};

/// A peer that answered is asked again after this time.
const PERIOD: Duration = Duration::from_secs(1);
/// Asks other nodes what they are, and notes it where everybody looks. Clones are the same.
#[derive(Clone)]
pub struct Asker {
    /// This node's name.
    pub node: NodeId,
    /// Where it listens for its peers.
    pub address: SocketAddr,
    /// Its database, which knows the newest epoch.
    pub slot: EngineSlot,
    /// Deadlines.
    pub settings: Settings,
    /// What was seen.
    pub sightings: watch::Sender<Sightings>,
}

impl Asker {
    /// Asks one peer until the node stops.
    pub async fn watch(
        self,
        url: String,
        stopping: CancellationToken,
    ) -> Result<(), std::convert::Infallible> {
        let line = dial::Line::default();
        keep_asking(&url, &self.settings, stopping, || self.ask(&url, &line)).await
    }

    /// Asks one more node from now on.
    pub fn watch_also(&self, url: &str, tasks: &Tasks) {
        let is_new = self.sightings.send_if_modified(|seen| {
            let is_new = !seen.peers.contains_key(url);
            let sighting = || Sighting::new(url.to_owned(), None);
            seen.peers.entry(url.to_owned()).or_insert_with(sighting);
            is_new
        });
        if is_new {
            let watch = self.clone().watch(url.to_owned(), tasks.stopping());
            tasks.spawn("peer watch", watch);
        }
    }

    /// Asks the members of a managed cluster that `cluster.peers` does not list, for as long as they are members.
    pub async fn watch_members(
        self,
        status: StatusReceiver,
        tasks: Tasks,
    ) -> Result<(), std::convert::Infallible> {
        let stopping = tasks.stopping();
        let mut added = BTreeMap::new();
        while stopping
            .run_until_cancelled(tokio::time::sleep(PERIOD))
            .await
            .is_some()
        {
            let control = status.borrow().control.clone();
            let mut members = control.map_or_else(Vec::new, |control| control.members);
            members.retain(|member| member.node != self.node.as_str());
            self.sightings.send_if_modified(|seen| {
                let mut has_changed = false;
                added.retain(|(url, node): &(String, String), _| {
                    let stays = members.iter().any(|m| m.url == *url && m.node == *node);
                    has_changed |= !stays && seen.peers.remove(url).is_some();
                    stays
                });
                for member in members {
                    let (url, node) = (member.url, member.node);
                    if seen.peers.contains_key(&url) {
                        continue;
                    }
                    let sighting = Sighting::new(url.clone(), Some(node.clone()));
                    seen.peers.insert(url.clone(), sighting);
                    let stop = stopping.child_token();
                    let watch = self.clone().watch(url.clone(), stop.clone());
                    tasks.spawn_until("peer watch", stop.clone(), watch);
                    added.insert((url, node), stop.drop_guard());
                    has_changed = true;
                }
                has_changed
            });
        }
        Ok(())
    }

    /// Asks all of them now, and comes back when each has answered or is known not to: within
    /// [`REACHABLE_FOR`]. What was heard before may be over: a node that followed a second ago may lead.
    pub async fn ask_all(&self) {
        let urls: Vec<String> = self.sightings.borrow().peers.keys().cloned().collect();
        let mut questions = JoinSet::new();
        for url in urls {
            let asker = self.clone();
            questions.spawn(async move { asker.ask(&url, &dial::Line::default()).await.map(drop) });
        }
        questions.join_all().await;
    }

    /// Asks one peer, and notes what it says.
    async fn ask(&self, url: &str, line: &dial::Line) -> Result<Arc<Description>, Error> {
        let question = async {
            line.ask(url, &self.introduction().await, &self.settings)
                .await
        };
        noted(&self.sightings, url, question).await
    }

    /// What this node says of itself when it asks: a peer that was replaced meanwhile learns it so.
    async fn introduction(&self) -> Asking {
        let named = Asking::named(self.node.as_str());
        let Some(engine) = self.slot.get() else {
            return named;
        };
        let leads = engine.role() == Role::Primary;
        match identity::standing(engine).await {
            Ok(standing) => Asking {
                cluster: standing.cluster,
                newest: standing.history.last().cloned(),
                address: leads.then_some(self.address),
                ..named
            },
            Err(_) => named,
        }
    }
}

/// Passes on what the peer listener learns from those who come.
pub async fn watch_met(
    mut met: watch::Receiver<Option<Met>>,
    sightings: watch::Sender<Sightings>,
    stopping: CancellationToken,
) -> Result<(), std::convert::Infallible> {
    loop {
        tokio::select! {
            changed = met.changed() => if changed.is_err() { stopping.cancelled().await },
            () = stopping.cancelled() => return Ok(()),
        }
        let met = met.borrow_and_update().clone();
        sightings.send_modify(|seen| seen.met = met);
    }
}

async fn keep_asking<F: Future<Output = Result<Arc<Description>, Error>>>(
    url: &str,
    settings: &Settings,
    stopping: CancellationToken,
    ask: impl Fn() -> F,
) -> Result<(), std::convert::Infallible> {
    let mut backoff = Backoff::new(settings.backoff);
    let mut reached = false;
    loop {
        let answer = tokio::select! {
            answer = ask() => answer,
            () = stopping.cancelled() => return Ok(()),
        };
        if answer.is_ok() != reached {
            reached = answer.is_ok();
            match &answer {
                Ok(peer) => {
                    tracing::info!(url, node = %peer.node, role = peer.role, "a peer is reachable")
                }
                Err(error) => tracing::info!(url, %error, "a peer is unreachable"),
            }
        }
        let wait = match answer {
            Ok(_) => {
                backoff.reset();
                PERIOD
            }
            Err(_) => backoff.after(Duration::ZERO, getrandom::u64().unwrap_or_default()),
        };
        tokio::select! {
            () = tokio::time::sleep(wait) => {}
            () = stopping.cancelled() => return Ok(()),
        }
    }
}

/// Waits for a peer's answer, and notes it in `sightings`.
async fn noted(
    sightings: &watch::Sender<Sightings>,
    url: &str,
    question: impl Future<Output = Result<Description, Error>>,
) -> Result<Arc<Description>, Error> {
    let asked = Instant::now();
    let answer = tokio::time::timeout(REACHABLE_FOR, question).await;
    let late = |_| Err(Error::network(format!("{url} did not answer in time")));
    let answer = answer.unwrap_or_else(late).map(Arc::new);
    sightings.send_if_modified(|seen| {
        let Some(sighting) = seen.peers.get_mut(url) else {
            // It was removed from the cluster meanwhile.
            return false;
        };
        if sighting.asked > Some(asked) {
            // A later question was answered before.
            return false;
        }
        sighting.asked = Some(asked);
        match &answer {
            Ok(peer) => {
                sighting.described = Some(peer.clone());
                sighting.heard = Some(Instant::now());
                sighting.error = None;
            }
            Err(error) => sighting.error = Some(error.to_string()),
        }
        true
    });
    answer
}
