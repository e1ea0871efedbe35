//! This member's part in the consensus, and when it must not lead it.
//!
//! The member that leads the consensus has the next primary chosen, and for that it must write. One whose disk
//! hangs or is full still says every moment that it is there, which takes no disk; so others would wait
//! for it, and often the primary that has to be replaced is on that very node. Such a member falls
//! silent, and others choose another leader. So does one that they cannot dial, or that is a member no more.

use std::convert::Infallible;

use openraft::Raft;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::files::Files;
use super::lease::Terms;
use super::reach::Fitness;
use super::store::{self, Types};

/// See the module's head.
pub(super) struct Consensus {
    pub raft: Raft<Types>,
    pub files: Files,
    pub terms: Terms,
    pub fitness: watch::Receiver<Fitness>,
}

impl Consensus {
    /// Until this node stops. Without a consensus it would neither vote nor hear who leads, so an error
    /// of its storage ends the node.
    pub async fn watch(self, stop: CancellationToken) -> Result<(), String> {
        tokio::select! {
            why = self.ended() => Err(why),
            Err(why) = self.stand_back() => Err(why),
            () = stop.cancelled() => {
                // Requests may take long to end, and nobody looks after the primary here any more.
                self.may_lead(Fitness::Unfit);
                Ok(())
            }
        }
    }

    /// Why there is none any more.
    async fn ended(&self) -> String {
        let mut metrics = self.raft.metrics();
        let ended = metrics.wait_for(|metrics| metrics.running_state.is_err());
        let why = ended.await.ok().and_then(|m| m.running_state.clone().err());
        why.map_or_else(|| "it stopped".to_owned(), |why| why.to_string())
    }

    /// Does not lead while nothing can be written, or it is not fit to.
    async fn stand_back(&self) -> Result<Infallible, String> {
        let (mut fitness, mut before, mut failed) = (self.fitness.clone(), Fitness::Fit, false);
        loop {
            let failing = self.files.failing_for();
            let fails = failing.is_some_and(|time| time >= self.terms.lease);
            if fails && !failed {
                tracing::error!(
                    "the disk is not writable: another member must become the coordinator"
                );
            }
            failed = fails;
            let now = if fails {
                Fitness::Unfit
            } else {
                *fitness.borrow_and_update()
            };
            // A coordinator that has resigned turns its heartbeats on again.
            if std::mem::replace(&mut before, now) != now || now == Fitness::Unfit {
                self.may_lead(now);
            }
            if fails {
                // Nobody else may write for a long time, and show that it works again.
                let written = store::replace(&self.files, "probe", ()).await;
                written.map_err(|error| error.to_string())?;
            }
            tokio::select! {
                () = tokio::time::sleep(self.terms.renewal()) => {}
                Ok(()) = fitness.changed() => {}
            }
        }
    }

    fn may_lead(&self, fitness: Fitness) {
        self.raft
            .runtime_config()
            .heartbeat(fitness != Fitness::Unfit);
        self.raft.runtime_config().elect(fitness == Fitness::Fit);
    }
}
