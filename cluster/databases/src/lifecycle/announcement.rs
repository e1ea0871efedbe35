//! A replica hears of `tidegate db enable` only when its stream attaches. Until then it has to ask. The command is
//! announced first, so that a replica which gets no answer knows whether it may have missed it.

use std::sync::atomic::Ordering;
use std::time::Duration;

use tidegate_node::blocking::blocking;

use super::Lifecycle;
use crate::model::error::{Result, in_doubt, not_ready, refused};
use crate::model::name::Id;
use crate::peers::messages::{ANSWER_MAX, Question};

/// A client's request waits for the answer.
const ASKING_MAX: Duration = Duration::from_secs(1);

impl Lifecycle {
    /// True once `tidegate db enable` has begun, unless it is known to have failed.
    pub(crate) fn is_announced(&self) -> bool {
        self.is_announced.load(Ordering::Acquire)
    }

    /// Records that durably.
    pub(crate) async fn note_enabling(&self, attempt: u64) -> Result<()> {
        let mut announcer = self.announcer.lock().await;
        *announcer = (!self.is_announced()).then_some(attempt);
        let files = self.host.files().clone();
        blocking(move || files.announce()).await?;
        self.is_announced.store(true, Ordering::Release);
        Ok(())
    }

    /// Removes the record, unless another attempt may have succeeded.
    pub(crate) async fn note_withdrawal(&self, attempt: u64) -> Result<()> {
        let mut announcer = self.announcer.lock().await;
        if announcer.take_if(|it| *it == attempt).is_some() {
            // Not on another thread, where it could outlast the lock.
            std::fs::remove_file(self.host.files().announcement()).map_err(not_ready)?;
            self.is_announced.store(false, Ordering::Release);
        }
        Ok(())
    }

    /// After an attempt that has left no catalog. A peer that does not hear this goes on asking its primary.
    pub(super) async fn withdraw(&self, attempt: u64) {
        let (all, peers) = (self.host.other_nodes(), self.host.peers());
        let told = all
            .iter()
            .map(|(_, url)| peers.ask::<()>(url, Question::NotEnabling(attempt), ANSWER_MAX));
        futures_util::future::join_all(told).await;
    }

    /// Has every peer record it. Other replicas must be attached.
    pub(super) async fn announce(&self, attempt: u64) -> Result<()> {
        let followers = self.host.parts().followers.status().borrow().clone();
        let is_attached = |node: &str| {
            followers
                .iter()
                .any(|(id, it)| id.as_str() == node && it.connected)
        };
        if let Some(node) = self.unlisted().into_iter().find(|it| !is_attached(it)) {
            return Err(refused(format!(
                "every node must be running, and {node} is not attached: start it, or run `tidegate forget {node}`"
            )));
        }
        for (node, url) in self.host.other_nodes() {
            let told = self
                .host
                .peers()
                .ask::<()>(&url, Question::Enabling(attempt), ANSWER_MAX)
                .await;
            told.map_err(|error| refused(format!("nothing was enabled, because {node} could not be told ({}). Run the command again", error.message)))?;
        }
        Ok(())
    }

    /// An error until each replica that got no announcement has shown that it knows.
    pub(super) fn check_all_told(&self) -> Result<()> {
        match self
            .unlisted()
            .into_iter()
            .find(|it| !self.replication.has_reported(it))
        {
            Some(node) => Err(in_doubt(format!(
                "named databases are enabled, but {node} may not know: keep clients away from it until it has attached"
            ))),
            None => Ok(()),
        }
    }

    /// The replicas whose address this node does not know.
    fn unlisted(&self) -> Vec<String> {
        let (peers, slots) = (self.host.other_nodes(), self.host.parts().followers.slots());
        let nodes = slots.iter().map(|slot| slot.node.to_string());
        nodes
            .filter(|node| peers.iter().all(|(peer, _)| peer != node))
            .collect()
    }

    /// An error if the primary has named databases, or may have. Call it on a replica that knows of none.
    pub(crate) async fn check_none_at_primary(&self) -> Result<()> {
        // The request would wait for the cluster that it joins. And the last primary may have lost its disk as well.
        if self
            .host
            .parts()
            .frontend
            .status
            .borrow()
            .cluster_id
            .is_empty()
        {
            return Err(not_ready("this node has not joined its cluster yet").into());
        }
        let asking = async { self.host.peers().inventory(&self.host.primary_url()?).await };
        let answer = tokio::time::timeout(ASKING_MAX, asking).await;
        let has_catalog = match answer {
            Ok(Ok(all)) => all.get(Id::CATALOG).mark.is_some(),
            _ => self.is_announced(),
        };
        match has_catalog || self.host.is_enabled() {
            true => Err(not_ready("this node has not copied the list of databases yet").into()),
            false => Ok(()),
        }
    }
}
