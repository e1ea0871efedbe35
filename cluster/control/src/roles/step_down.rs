//! Steps down a replaced primary that has no peers configured.
//!
//! It has no peer to ask at startup, and learns of its successor only when that one connects (see
//! [`crate::roles::peers`]). It then refuses writes like any fenced node, but a restart would make it the primary
//! again. So it steps down on its own, becomes a replica, and records the successor's address.

use tidegate_node::error::Error;

use super::{RoleKeeper, Task};
use crate::roles::peer_conflicts::{Leader, Verdict};

impl RoleKeeper {
    /// Looks at the others, and does what follows from it.
    pub(super) async fn look_around(&mut self) -> Result<(), Error> {
        let leader = self.look().await;
        if !self.must_yield() {
            return Ok(());
        }
        if let Some(leader) = leader {
            return self.yield_to(leader).await;
        }
        // A peer that told of another primary is asked for it, from now on.
        let seen = self.parts.sightings.borrow().clone();
        if let Some(url) = seen.met.and_then(|met| met.url) {
            self.parts.asker.watch_also(&url, &self.parts.tasks);
        }
        Ok(())
    }

    /// Knows again whom it followed, if it lists nobody.
    pub(super) fn remember(&self, followed: Option<String>) {
        if let (true, Some(url)) = (self.lists_nobody(), followed) {
            self.parts.asker.watch_also(&url, &self.parts.tasks);
            self.primary.send_replace(Some(url));
        }
    }

    /// Whom its next start must know of although nobody is listed.
    pub(super) fn to_remember(&self) -> Option<String> {
        let followed = self.primary.borrow().clone();
        followed.filter(|_| self.lists_nobody())
    }

    fn must_yield(&self) -> bool {
        // A damaged node is rebuilt only as a replica.
        (self.lists_nobody() || self.parts.slot.damage().is_some())
            && matches!(self.duty, Task::Leading | Task::Standing)
            && matches!(self.verdict, Verdict::Fenced(_))
            && self.parts.slot.lost_files().is_none()
    }

    async fn yield_to(&mut self, leader: Leader) -> Result<(), Error> {
        self.primary.send_replace(Some(leader.url));
        let told = match self.demote().await {
            Err(error) => self.again(error).await?,
            Ok(told) => told,
        };
        tracing::warn!(node = %self.parts.id, "{}", told.message);
        Ok(())
    }

    fn lists_nobody(&self) -> bool {
        let cluster = &self.parts.cluster;
        let primary = cluster.primary.as_deref().unwrap_or_default();
        !self.is_managed() && cluster.peers.is_empty() && primary.is_empty()
    }
}
