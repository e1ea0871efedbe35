//! Before a starting node becomes the primary it asks its peers: one may be the primary already, or hold more data.

use std::time::Duration;

use tidegate_engine::NextEpoch;
use tidegate_node::error::Error;

use super::{RoleKeeper, first_start};
use crate::roles::peer_conflicts::{self, Findings, Own};
use crate::roles::peers::Sightings;
use crate::roles::role::{self, Beginning};

/// A node that would lead asks its peers for this long at most.
const ASKING_MAX: Duration = Duration::from_secs(3);

impl RoleKeeper {
    /// Asks the peers, and leads if nothing speaks against it.
    pub(super) async fn lead_unless_told(&mut self, is_empty: bool) -> Result<(), Error> {
        let engine = self.open().await?;
        let own = self.own(&engine).await?;
        let is_blank = is_empty && first_start::is_blank(engine.clone()).await?;
        // Nobody has chosen the first pod as the primary, so it waits even with a restored database.
        let may_found_twice = is_blank || (is_empty && self.parts.cluster.is_ordinal);
        let must_hear_all = may_found_twice && self.inquiries.is_some();
        let findings = self.ask_peers(&own, must_hear_all).await;
        if is_empty {
            self.check_name(&own)?;
        }
        match role::settle(is_empty, &findings) {
            Beginning::Lead => {
                if is_blank {
                    self.check_founding().await?;
                }
                self.judge_edit(&engine).await?;
                let is_proven = role::is_reference(&own.standing.history);
                self.lead(engine, "start", NextEpoch::Same, is_proven).await
            }
            Beginning::Follow(why) => {
                tracing::warn!(node = %self.parts.id, "{why}");
                self.note_leader(&findings);
                self.close(engine).await?;
                self.follow()
            }
            Beginning::Stand(verdict) => {
                self.stand(&engine, verdict);
                Ok(())
            }
        }
    }

    /// Waits until every peer has said what it holds: for three seconds, or if it `must` until one has data.
    async fn ask_peers(&mut self, own: &Own, must: bool) -> Findings {
        let seen = &mut self.parts.sightings;
        let tell = |detail: &str| {
            self.parts
                .status
                .send_modify(|status| detail.clone_into(&mut status.detail))
        };
        let enough = |seen: &Sightings| peer_conflicts::knows_enough(own, seen);
        if !enough(&seen.borrow()) {
            tell("checking with the other nodes before accepting writes");
        }
        let is_late = tokio::time::timeout(ASKING_MAX, seen.wait_for(enough))
            .await
            .is_err();
        if is_late && must {
            let why = "this node is empty, and a peer that has not answered may hold the cluster's data: waiting for \
                       every node of cluster.peers. To found a new cluster without them, start it once with --new-cluster";
            tracing::warn!("{why}");
            tell(why);
            let has_found =
                |seen: &Sightings| peer_conflicts::judge(own, seen).data_elsewhere.is_some();
            seen.wait_for(|seen| enough(seen) || has_found(seen))
                .await
                .ok();
        } else if is_late {
            tracing::warn!("not every peer answered within {ASKING_MAX:?}");
        }
        peer_conflicts::judge(own, &seen.borrow())
    }

    /// An empty node that has the name of one with data would be taken for it.
    fn check_name(&self, own: &Own) -> Result<(), Error> {
        let seen = self.parts.sightings.borrow();
        let twin = seen.peers.values().find(|sighting| {
            let peer = sighting.described.as_ref();
            peer.is_some_and(|p| p.node == own.node && p.boot != Some(own.boot))
        });
        match twin {
            None => Ok(()),
            Some(twin) => Err(Error::Unsupported(format!(
                "{} is another node named {}: give this one a node.id of its own",
                twin.url, own.node
            ))),
        }
    }
}
