//! Finds out that two members of one history have applied different Raft entries (ADR 445).
//!
//! Raft excludes that, unless the disks of a majority have gone back. The member with the shorter trail then starts again
//! from the other's state, and with equal trails the coordinator's state counts. `disputes` has trails that differ.

use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use openraft::{LogId, Vote};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::quorum::MemberId;
use super::store::{self, ADOPTED, Agreed};
use super::trail::Trail;
use super::wire::{ConsensusCall, WordCall};
use super::{ANSWER_MAX, Control};

/// How far a member has come in the consensus.
#[derive(Serialize, Deserialize)]
pub(super) struct Lineage {
    vote: Vote<MemberId>,
    last_index: Option<u64>,
    pub agreed: Agreed,
    /// An operator is ending a stand-off on this member.
    #[serde(default)]
    pub is_chosen: bool,
}

impl Lineage {
    /// The leader's lineage must have been read after this one. A leader has all that was committed up to its term.
    fn forks_from(&self, leader: &Self) -> bool {
        let Some((own, theirs)) = self.agreed.applied.zip(leader.agreed.applied) else {
            return false;
        };
        // Until a leader has applied an entry of its own term, its state is no basis to start from.
        let is_settled = leader.vote == self.vote && theirs.leader_id == *self.vote.leader_id();
        is_settled
            && (leader.last_index < Some(own.index)
                || !are_in_order(own, theirs)
                || own == theirs && self.agreed.state != leader.agreed.state)
    }
}

/// Within one log, the terms never fall.
fn are_in_order(one: LogId<MemberId>, other: LogId<MemberId>) -> bool {
    one.index.cmp(&other.index) == one.cmp(&other)
}

impl Control {
    pub(super) async fn lineage(&self) -> Option<Lineage> {
        let agreed = self.applied.borrow().clone();
        let (sender, vote) = oneshot::channel();
        self.raft
            .external_request(|state| _ = sender.send(*state.vote_ref()));
        Some(Lineage {
            vote: vote.await.ok()?,
            last_index: self.log.last_index(),
            agreed,
            is_chosen: self.disputes.is_chosen.load(Ordering::Relaxed),
        })
    }

    /// Refuses a Raft message from another history, and one that would win although its sender's log lacks a mark of
    /// this member's trail. The sender has applied its trail up to this revision.
    pub(super) fn screen(
        &self,
        call: &ConsensusCall,
        theirs: &Trail,
        applied: u64,
    ) -> Result<(), String> {
        let vote = *self.raft.metrics().borrow().vote.leader_id();
        let would_win = match call {
            ConsensusCall::Vote(it) => it.last_log_id >= self.applied.borrow().applied,
            ConsensusCall::Append(it) => *it.vote.leader_id() >= vote,
            ConsensusCall::Snapshot(it) => *it.vote.leader_id() >= vote,
        };
        let own = self.trail();
        let lacks = own.forks_from(theirs) || own.extends(theirs);
        match self.meets_rival(&theirs.until(applied)) || would_win && lacks {
            true => Err(format!(
                "{} has applied entries that the sender lacks",
                self.name
            )),
            false => Ok(()),
        }
    }

    /// Returns a member whose trail went beyond this one's at the last probe.
    pub(super) fn member_ahead(&self) -> Option<MemberId> {
        let (own, mut answers) = (self.trail(), self.last_answers().into_iter());
        answers.find_map(|(id, looked)| looked.trail.extends(&own).then_some(id))
    }

    /// Returns true if this member has applied an entry at that index.
    pub(super) fn has_applied(&self, index: u64) -> bool {
        let applied = self.applied.borrow().applied;
        applied.is_some_and(|it| it.index >= index)
    }

    /// Compares this member with the others once in each lease period.
    pub(super) async fn watch_forks(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let watching = async {
            loop {
                tokio::time::sleep(self.terms.lease).await;
                self.note_rejoining().await;
                if let Err(why) = self.end_fork().await {
                    tracing::error!("another member's state cannot be adopted: {why}");
                }
            }
        };
        stop.run_until_cancelled(watching).await;
        Ok(())
    }

    async fn end_fork(self: &Arc<Self>) -> Result<(), String> {
        if let Some(agreed) = self.find_forgotten().await {
            return self.adopt(agreed).await;
        }
        let Some(agreed) = self.find_fork().await else {
            return Ok(());
        };
        if !self.is_witness() {
            // Trails may be too short to show that both have opened the same epoch. This promise causes a later one.
            self.seal(self.agreed().epoch + 1, false).await?;
        }
        self.adopt(agreed).await
    }

    /// Returns the state of a member that has marks which this one lacks, although this one has applied a later entry.
    async fn find_forgotten(&self) -> Option<Agreed> {
        let theirs = self.lineage_of(self.member_ahead()?).await?.agreed;
        let own = self.applied.borrow().clone();
        (theirs.applied <= own.applied && theirs.trail.extends(&own.trail)).then_some(theirs)
    }

    /// Returns the coordinator's state if this member's has forked from it.
    async fn find_fork(&self) -> Option<Agreed> {
        let own = self.lineage().await?;
        let leader = own.vote.leader_id().voted_for();
        let to = leader.filter(|it| *it != self.id && own.vote.is_committed())?;
        let theirs = self.lineage_of(to).await?;
        let trails = (&own.agreed.trail, &theirs.agreed.trail);
        let is_covered = !trails.0.forks_from(trails.1) && !trails.0.extends(trails.1);
        (is_covered && own.forks_from(&theirs)).then_some(theirs.agreed)
    }

    async fn lineage_of(&self, to: MemberId) -> Option<Lineage> {
        self.ask_member(to, WordCall::Lineage, ANSWER_MAX).await
    }

    /// Has the node start again from this state.
    pub(super) async fn adopt(&self, agreed: Agreed) -> Result<(), String> {
        let _one = self.leaving.lock().await;
        tracing::warn!(
            "disks were rolled back, and other members have gone another way: this member adopts their Raft state. Check `tidegate members`"
        );
        let stored = store::replace(&self.files, ADOPTED, agreed).await;
        stored.map_err(|error| error.to_string())?;
        self.has_left.send_replace(true);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use openraft::CommittedLeaderId;

    use super::*;

    /// Member 1 leads in term 3.
    fn lineage((term, index): (u64, u64), last_index: u64, epoch: u64) -> Lineage {
        let mut agreed = Agreed::default();
        agreed.applied = Some(LogId::new(CommittedLeaderId::new(term, 1), index));
        agreed.state.epoch = epoch;
        Lineage {
            vote: Vote::new_committed(3, 1),
            last_index: Some(last_index),
            agreed,
            is_chosen: false,
        }
    }

    #[test]
    fn only_an_applied_entry_that_the_leader_cannot_have_is_a_fork() {
        let mut leader = lineage((3, 10), 11, 5);
        for (applied, epoch, is_fork) in [
            ((3, 10), 5, false),
            ((2, 8), 4, false),
            ((3, 11), 6, false),
            ((3, 12), 6, true),
            ((2, 10), 5, true),
            ((3, 10), 6, true),
        ] {
            let own = lineage(applied, 20, epoch);
            assert_eq!(own.forks_from(&leader), is_fork, "{applied:?} {epoch}");
        }
        leader.vote = Vote::new_committed(4, 2);
        assert!(!lineage((3, 12), 12, 6).forks_from(&leader));
    }
}
