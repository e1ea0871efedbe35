//! When a state may be sent: once `cluster.ack` replicas hold it, so that a failover does not take it back.
//!
//! A primary knows. A replica is one of those replicas itself, which settles `ack = 1`. For more it asks its primary
//! for the positions of the others, with a call that every released version answers. A named database needs the whole
//! in-sync set, so its replica always asks.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::{Engine, Role, Seq};
use tidegate_front::error::WireError;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tidegate_replica::dial;
use tidegate_replica::wire::{Asking, Description};
use tokio::sync::Mutex;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use crate::health;
use crate::named::Named;
use crate::parts::Parts;

/// A replica waits so long for the others, and asks at most this often.
const WAIT_MAX: Duration = Duration::from_secs(10);
const ASK_EVERY: Duration = Duration::from_millis(2);
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// For one open database.
pub(crate) struct Held {
    parts: Parts,
    named: Option<Arc<dyn Named>>,
    /// On a replica: what the primary last reported.
    known: AtomicU64,
    primary: Mutex<Option<ReplicationClient<Channel>>>,
}

impl Held {
    pub(crate) fn new(parts: Parts, named: Option<Arc<dyn Named>>) -> Self {
        Self {
            parts,
            named,
            known: AtomicU64::new(0),
            primary: Mutex::default(),
        }
    }

    /// Waits until the state at `seq` may be sent.
    pub(crate) async fn wait(&self, engine: &Engine, seq: Seq) -> Result<(), WireError> {
        if let Some(named) = &self.named
            && engine.role() == Role::Replica
            && self.parts.ack > 0
        {
            if self.known.load(Ordering::Relaxed) < seq.get() {
                named.wait_held(seq).await?;
                self.known.fetch_max(seq.get(), Ordering::Relaxed);
            }
            return Ok(());
        }
        let is_held = match engine.role() {
            Role::Primary => engine.wait_held(seq).await,
            Role::Replica if self.ack() <= 1 => true,
            Role::Replica => timeout(WAIT_MAX, self.wait_for_others(seq)).await.is_ok(),
            Role::Starting | Role::Closed => return Err(tidegate_front::closed()),
        };
        if !is_held {
            return Err(WireError::new(
                ErrorCode::NotEnoughReplicas,
                "the newest changes are not yet on as many replicas as cluster.ack requires; try again, or use \
                 another node",
            ));
        }
        health::check_lease(engine)
    }

    /// Returns the number of replicas that must hold a state. The members of a managed cluster may have agreed on more.
    fn ack(&self) -> usize {
        let agreed = self.parts.status.borrow().control.as_ref().map(|it| it.ack);
        self.parts.ack.max(agreed.unwrap_or(0) as usize)
    }

    async fn wait_for_others(&self, seq: Seq) {
        let is_held = || self.known.load(Ordering::Relaxed) >= seq.get();
        while !is_held() {
            // One question at a time, for all subscribers.
            let mut primary = self.primary.lock().await;
            if is_held() {
                return;
            }
            let Some(held) = self.ask(&mut primary).await else {
                *primary = None;
                sleep(ASK_AGAIN).await;
                continue;
            };
            self.known.fetch_max(held.get(), Ordering::Relaxed);
            if !is_held() {
                sleep(ASK_EVERY).await;
            }
        }
    }

    async fn ask(&self, primary: &mut Option<ReplicationClient<Channel>>) -> Option<Seq> {
        let Parts { node, settings, .. } = &self.parts;
        if primary.is_none() {
            let url = self.parts.status.borrow().link.as_ref()?.peer.clone();
            *primary = dial::dial(&url, settings).await.ok();
        }
        let question = dial::request(Asking::named(node).encode());
        let reply = primary.as_mut()?.describe(question).await.ok()?;
        let mut followers = Description::decode(reply.into_inner()).ok()?.followers;
        followers.retain(|follower| follower.connected);
        // Only then are their positions on this node's history.
        followers.iter().find(|f| f.node.as_str() == node)?;
        followers.sort_unstable_by_key(|follower| std::cmp::Reverse(follower.applied));
        // With fewer, the primary either takes no writes or waits for fewer (`cluster.ack_when_alone`).
        followers.truncate(self.ack());
        followers.last().map(|follower| follower.applied)
    }
}
