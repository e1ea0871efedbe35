//! Calls to the control plane of other nodes.
//!
//! One connection for each address, made when it is needed and made again when it breaks. Each
//! call has a deadline of its own; nothing here is repeated, because the caller does so
//! regularly anyway.
//!
//! A connection on which an answer did not come in time is not used for the next call. The network
//! may have been cut, and TCP waits twice as long before each further try: a member that was cut off
//! for two seconds was reached again only after two more.
//!
//! Probes measure the round trip to each address, and no deadline is too short to connect to it again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use serde::de::DeserializeOwned;
use tidegate_node::seen::Sightings;
use tidegate_replica::Error;
use tidegate_replica::channels::{Cached, Channels};
use tidegate_replica::questions::{Body, Method};
use tidegate_replica::settings::Settings;
use tokio::sync::watch;

use super::wire::{Consensus, Looked, Question, Word};

/// A call gets at least so many round trips. With TCP and TLS, the first one on a connection needs three.
const ROUND_TRIPS: u32 = 4;
/// No deadline is extended beyond this time.
const EXTENDED_MAX: Duration = Duration::from_secs(2);

/// Connections by address.
pub struct Links {
    channels: Channels,
    /// Who asks.
    node: String,
    /// These tell which peers are too old to be asked.
    sightings: watch::Receiver<Sightings>,
    round_trips: Mutex<BTreeMap<String, Duration>>,
}

impl Links {
    /// Returns the links of this node, without any connection yet.
    pub fn new(settings: Settings, node: &str, sightings: watch::Receiver<Sightings>) -> Self {
        Self {
            channels: Channels::new(settings),
            node: node.to_owned(),
            sightings,
            round_trips: Mutex::default(),
        }
    }

    /// The round trip of the last probe, if that was answered.
    pub(super) fn round_trip(&self, url: &str) -> Option<Duration> {
        self.round_trips().get(url).copied()
    }

    /// Asks a question that needs no disk, and measures the round trip. An answer that comes too late is still measured.
    pub(super) async fn probe(
        self: &Arc<Self>,
        url: &str,
        word: &Word,
        deadline: Duration,
    ) -> Option<Looked> {
        let (cached, deadline) = (self.channel(url).ok()?, self.extended(url, deadline));
        let (links, address, word) = (self.clone(), url.to_owned(), word.clone());
        let asking = tokio::spawn(async move {
            let sent = Instant::now();
            let looked: Option<Looked> = links.ask(&address, &word, EXTENDED_MAX).await.ok();
            match looked.is_some() {
                true => links.round_trips().insert(address, sent.elapsed()),
                false => links.round_trips().remove(&address),
            };
            looked
        });
        let Ok(looked) = tokio::time::timeout(deadline, asking).await else {
            self.channels.forget(&cached);
            return None;
        };
        looked.ok().flatten()
    }

    /// A new channel resolves, connects and reads on the control thread, whoever asks first.
    fn channel(&self, url: &str) -> Result<Cached, Error> {
        let control = tidegate_node::deadlines::control();
        let _entered = control.enter();
        self.channels.get(url)
    }

    fn extended(&self, url: &str, deadline: Duration) -> Duration {
        let connecting = self.round_trip(url).unwrap_or_default() * ROUND_TRIPS;
        deadline.max(connecting.min(EXTENDED_MAX))
    }

    fn round_trips(&self) -> MutexGuard<'_, BTreeMap<String, Duration>> {
        self.round_trips.lock()
    }

    /// Asks the node at `url`, and waits so long, or longer if the node is far away.
    pub async fn ask<B: Body, A: DeserializeOwned>(
        &self,
        url: &str,
        body: &B,
        deadline: Duration,
    ) -> Result<A, Error> {
        if let Some(why) = (self.sightings.borrow().peer(url)).and_then(|it| it.refusal()) {
            return Err(Error::network(why));
        }
        let (cached, deadline) = (self.channel(url)?, self.extended(url, deadline));
        self.channels.ask(&cached, &self.node, body, deadline).await
    }
}

impl Body for Consensus {
    const METHOD: Method = Method::Consensus;
}

impl Body for Word {
    const METHOD: Method = Method::Lease;
}

impl Body for Question {
    const METHOD: Method = Method::Control;
}
