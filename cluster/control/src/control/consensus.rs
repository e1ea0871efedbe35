//! This member's part in the consensus, and when it must not lead it.
//!
//! The member that leads the consensus has the next primary chosen, and for that it must write. One whose disk
//! hangs or is full still says every moment that it is there, which takes no disk; so others would wait
//! for it, and often the primary that has to be replaced is on that very node. Such a member falls
//! silent, and others choose another leader.

use std::convert::Infallible;

use openraft::Raft;
use tokio_util::sync::CancellationToken;

use super::files::Files;
use super::lease::Terms;
use super::store::{self, Types};

/// See the module's head.
pub(super) struct Consensus {
    pub raft: Raft<Types>,
    pub files: Files,
    pub terms: Terms,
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
                self.may_lead(false);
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

    /// Does not lead while nothing can be written.
    async fn stand_back(&self) -> Result<Infallible, String> {
        let mut stands_back = false;
        loop {
            tokio::time::sleep(self.terms.renewal()).await;
            let failing = self.files.failing_for();
            let fails = failing.is_some_and(|time| time >= self.terms.lease);
            if fails != stands_back {
                if fails {
                    tracing::error!(
                        "the disk is not writable: another member must become the coordinator"
                    );
                }
                stands_back = fails;
                self.may_lead(!fails);
            }
            if fails {
                // A coordinator that has resigned turns its heartbeats on again.
                self.may_lead(false);
                // Nobody else may write for a long time, and show that it works again.
                let written = store::replace(&self.files, "probe", ()).await;
                written.map_err(|error| error.to_string())?;
            }
        }
    }

    fn may_lead(&self, may: bool) {
        self.raft.runtime_config().heartbeat(may);
        self.raft.runtime_config().elect(may);
    }
}
