//! This member's part in the consensus, and when it must not lead it.
//!
//! The member that leads the consensus has the next primary chosen, and for that it must write. One whose disk
//! hangs or is full still says every moment that it is there, which takes no disk; so others would wait
//! for it, and often the primary that has to be replaced is on that very node. Such a member falls
//! silent, and others choose another leader. So does one that they cannot dial, or that is a member no more.
//!
//! Where disks or links are slow, a member also waits longer than openraft would before it stands for election.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::reach::Fitness;
use super::{Control, store};

/// A member waits for so many steps after it has voted or heard the leader. Three files are stored between a vote and the
/// winner's first message.
const SILENCE_STEPS: u32 = 4;
/// For so many lease periods after its start, a member leaves the election to one that knows a later epoch.
const DEFERRING_LEASES: u32 = 3;

/// See the module's head.
pub(super) struct Consensus {
    control: Arc<Control>,
    is_fit: AtomicBool,
}

impl Consensus {
    pub fn new(control: Arc<Control>) -> Self {
        Self {
            control,
            is_fit: AtomicBool::new(true),
        }
    }

    /// Until this node stops. Without a consensus it would neither vote nor hear who leads, so an error
    /// of its storage ends the node.
    pub async fn watch(self, stop: CancellationToken) -> Result<(), String> {
        tokio::select! {
            why = self.ended() => Err(why),
            Err(why) = self.stand_back() => Err(why),
            never = self.pace_elections() => match never {},
            () = stop.cancelled() => {
                // Requests may take long to end, and nobody looks after the primary here any more.
                self.may_lead(Fitness::Unfit);
                Ok(())
            }
        }
    }

    /// Why there is none any more.
    async fn ended(&self) -> String {
        let mut metrics = self.control.raft.metrics();
        let ended = metrics.wait_for(|metrics| metrics.running_state.is_err());
        let why = ended.await.ok().and_then(|m| m.running_state.clone().err());
        why.map_or_else(|| "it stopped".to_owned(), |why| why.to_string())
    }

    /// Does not lead while nothing can be written, or it is not fit to.
    async fn stand_back(&self) -> Result<Infallible, String> {
        let (mut fitness, mut before, mut failed) =
            (self.control.fitness.subscribe(), Fitness::Fit, false);
        loop {
            let failing = self.control.files.failing_for();
            let fails = failing.is_some_and(|time| time >= self.control.terms.lease);
            if fails && !failed {
                tracing::error!(
                    "the disk is not writable: another member must become the coordinator"
                );
            }
            failed = fails;
            // The workers answer the questions to a coordinator.
            let now = if fails || tidegate_node::deadlines::check_workers().is_err() {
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
                let written = store::replace(&self.control.files, "probe", ()).await;
                written.map_err(|error| error.to_string())?;
            }
            tokio::select! {
                () = tokio::time::sleep(self.control.terms.renewal()) => {}
                Ok(()) = fitness.changed() => {}
            }
        }
    }

    /// Lets openraft's election timer act only when the others have had their time.
    async fn pace_elections(&self) -> Infallible {
        let (config, terms) = (self.control.raft.runtime_config(), self.control.terms);
        let defers_until = Instant::now() + terms.lease * DEFERRING_LEASES;
        loop {
            let patience = self.control.steps(SILENCE_STEPS);
            let mut is_due = patience <= terms.renewal();
            if !is_due {
                // openraft handles its timer first when it has stored a file, before the messages that have waited.
                config.elect(false);
                is_due = self.has_waited(patience).await;
            }
            // Members whose disks have gone back together could outvote it.
            is_due &= Instant::now() > defers_until
                || self.control.latest_grant() <= self.control.agreed().epoch;
            config.elect(is_due && self.is_fit.load(Ordering::Relaxed));
            tokio::time::sleep(terms.renewal() / 3).await;
        }
    }

    /// A candidate waits twice as long, so that one that cannot win leaves the next round to another.
    async fn has_waited(&self, patience: Duration) -> bool {
        let vote = self
            .control
            .raft
            .with_raft_state(|it| (*it.vote_ref(), it.vote_last_modified()));
        let Ok((vote, Some(since))) = vote.await else {
            return true;
        };
        let is_own = vote.leader_id().voted_for() == Some(self.control.id);
        since.elapsed() >= patience * (1 + u32::from(is_own))
    }

    fn may_lead(&self, fitness: Fitness) {
        self.control
            .raft
            .runtime_config()
            .heartbeat(fitness != Fitness::Unfit);
        self.is_fit
            .store(fitness == Fitness::Fit, Ordering::Relaxed);
        if fitness != Fitness::Fit {
            self.control.raft.runtime_config().elect(false);
        }
    }
}
