//! A member that a recovery has left behind: it stops voting, leading and following for good, as if it was removed.
//!
//! It learns of the recovery from a peer's history, from a peer that dials it, from the archive, or from another
//! member of its group that has.

use std::convert::Infallible;
use std::sync::Arc;

use tidegate_node::seen::Sightings;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{OUTRANKED, generation};
use crate::control::reach::Fitness;
use crate::control::{Control, store};

impl Control {
    /// Takes note of an epoch of this cluster, which `source` has seen.
    pub fn meet(self: &Arc<Self>, epoch: u64, source: &str) {
        let (own, theirs) = (self.agreed().epoch, generation(epoch));
        // A member that has seen no election yet may be part of that very recovery.
        if own == 0 || theirs <= generation(own) {
            return;
        }
        if !self
            .outranked_by
            .send_if_modified(|known| known.replace(theirs.max(known.unwrap_or(0))) < Some(theirs))
        {
            return;
        }
        self.removed.send_replace(true);
        self.note_fitness(Fitness::Unfit);
        self.local_voter.leave();
        tracing::error!(source, "{}", self.outranked().unwrap_or_default());
        let (files, stopping) = (self.files.clone(), self.parts.tasks.stopping());
        self.parts.tasks.spawn_short(async move {
            let stored = store::replace(&files, OUTRANKED, theirs);
            // The attempt is made even if the node is stopping.
            let stored = tokio::select! { biased; stored = stored => stored, () = stopping.cancelled() => Ok(()) };
            if let Err(error) = stored {
                tracing::error!(%error, "the next start will not remember the recovery");
            }
        });
    }

    /// The first epoch of the generation that this member's group grants; `None` before its first election.
    pub fn generation(&self) -> Option<u64> {
        let epoch = self.agreed().epoch;
        (epoch > 0).then(|| generation(epoch))
    }

    /// Says so if a recovery has left this member behind.
    pub(in crate::control) fn outranked(&self) -> Option<String> {
        let epoch = (*self.outranked_by.borrow())?;
        Some(format!(
            "the cluster was recovered without {name}, in epoch {epoch}, so {name} serves nothing. To take it back, \
             stop it, delete control/ from its data directory, start it with the new members in cluster.peers, and run \
             `tidegate members add`",
            name = self.name
        ))
    }

    /// Compares what is seen of other nodes with this member's generation, until the node stops.
    pub async fn watch_generations(
        self: Arc<Self>,
        mut sightings: watch::Receiver<Sightings>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        loop {
            let seen = sightings.borrow_and_update().clone();
            let peers = seen
                .peers
                .values()
                .filter_map(|sighting| sighting.described.as_ref());
            let peers = peers.map(|peer| (&peer.node, peer.cluster, peer.history.epoch()));
            let met = seen.met.iter().map(|met| {
                (
                    &met.node,
                    met.standing.cluster,
                    met.standing.history.epoch(),
                )
            });
            let own = self.cluster();
            for (node, cluster, epoch) in peers.chain(met) {
                if own.is_some() && cluster.map(|id| id.to_string()) == own {
                    self.meet(epoch.get(), node.as_str());
                }
            }
            tokio::select! {
                Ok(()) = sightings.changed() => {}
                () = stop.cancelled() => return Ok(()),
            }
        }
    }
}
