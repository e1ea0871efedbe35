//! Checks that `backup.to` is the same place on all nodes, without waiting for a commit.
//!
//! Each node tells its peers which base backup it builds on. A node that cannot find that backup at its own
//! `backup.to` archives somewhere else. Earlier releases name none; [`stall`](super::stall) notices those later.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use tidegate_node::status::{NodeStatus, Role};
use tidegate_replica::archive::line::Mark;
use tidegate_replica::dial;
use tidegate_replica::settings::Settings;
use tokio::sync::watch;

use super::base::Base;
use super::copy::off_thread;
use super::destination::{self, Access};
use super::folder::{BASES, Folder};

/// A peer that has named no base backup yet is asked again after this time.
const PERIOD: Duration = Duration::from_secs(1);
/// The place is read again after this time while a peer's base backup has not been found there.
const RETRY: Duration = Duration::from_secs(10);

/// See the module's head.
pub(super) struct Sharing {
    pub(super) to: String,
    pub(super) access: Access,
    pub(super) settings: Settings,
    pub(super) status: watch::Receiver<NodeStatus>,
}

/// What is known of one peer.
enum Verdict {
    Shared,
    /// When the place was read, and the alarm. There is none if the place did not answer.
    NotFound(Instant, Option<String>),
}

/// How a base backup is named to peers.
pub(super) fn name(base: &Base) -> String {
    format!("{}/{}/{}", base.cluster, base.mark(), base.seal)
}

impl Sharing {
    /// Keeps `alarm` current.
    pub(super) async fn run(self, alarm: watch::Sender<Option<String>>) -> Infallible {
        let mut known = BTreeMap::<String, Verdict>::new();
        loop {
            tokio::time::sleep(PERIOD).await;
            let peers = self.peers();
            // A peer that returns may have another configuration.
            known.retain(|url, _| peers.contains_key(url));
            for (url, peer) in peers {
                match known.get(&url) {
                    Some(Verdict::Shared) => continue,
                    Some(Verdict::NotFound(at, _)) if at.elapsed() < RETRY => continue,
                    _ => {}
                }
                match self.judge(&url, &peer).await {
                    Some(verdict) => known.insert(url, verdict),
                    None => known.remove(&url),
                };
            }
            alarm.send_replace(known.values().find_map(|verdict| match verdict {
                Verdict::Shared => None,
                Verdict::NotFound(_, alarm) => alarm.clone(),
            }));
        }
    }

    /// The names of the reachable peers that hold data, by URL.
    fn peers(&self) -> BTreeMap<String, String> {
        let status = self.status.borrow();
        let peers = status.peers.iter();
        peers
            .filter(|peer| peer.reachable && peer.role.as_deref() != Some(Role::Witness.as_str()))
            .filter_map(|peer| Some((peer.url.clone(), peer.node.clone()?)))
            .collect()
    }

    /// `None` when the peer names no base backup of this cluster.
    async fn judge(&self, url: &str, peer: &str) -> Option<Verdict> {
        let (node, cluster) = {
            let status = self.status.borrow();
            (status.node.clone(), status.cluster_id.clone())
        };
        let named = dial::base_backup(url, &node, &self.settings).await.ok()??;
        let named = named.strip_prefix(&cluster)?.strip_prefix('/')?;
        let (mark, seal) = named.split_once('/')?;
        let (mark, seal) = (mark.parse::<Mark>().ok()?, seal.to_owned());
        let (to, access) = (self.to.clone(), self.access.clone());
        let is_here = off_thread(move || {
            let folder = Folder::new(&destination::connect(&to, &access)?, &cluster);
            match folder.base_backup(BASES, mark) {
                Ok(found) => Ok(found.base.seal == seal),
                Err(error) if error.is_unreadable() => Ok(false),
                Err(error) => Err(error),
            }
        });
        let alarm = match is_here.await {
            Ok(true) => return Some(Verdict::Shared),
            Ok(false) => Some(format!(
                "archive_not_shared: the base backup that {peer} uses is not in {} on this node: backup.to must be one \
                 place that all nodes share",
                self.to
            )),
            // The archiver reports a place that fails.
            Err(_) => None,
        };
        Some(Verdict::NotFound(Instant::now(), alarm))
    }
}
