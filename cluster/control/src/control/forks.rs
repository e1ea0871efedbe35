//! Finds out that this member has applied Raft entries which the coordinator lacks (ADR 445).
//!
//! Raft excludes that, unless the disks of a majority have gone back. The member then starts again from the coordinator's state.

use std::convert::Infallible;
use std::sync::Arc;

use openraft::{LogId, Vote};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;

use super::quorum::MemberId;
use super::store::{self, ADOPTED, Agreed};
use super::wire::{Word, WordCall};
use super::{ANSWER_MAX, Control};

/// How far a member has come in the consensus.
#[derive(Serialize, Deserialize)]
pub(super) struct Lineage {
    vote: Vote<MemberId>,
    last_index: Option<u64>,
    agreed: Agreed,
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
        })
    }

    /// Returns true if this member has applied an entry at that index.
    pub(super) fn has_applied(&self, index: u64) -> bool {
        let applied = self.applied.borrow().applied;
        applied.is_some_and(|it| it.index >= index)
    }

    /// Compares this member with the coordinator once in each lease period.
    pub(super) async fn watch_forks(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let watching = async {
            loop {
                tokio::time::sleep(self.terms.lease).await;
                if let Some(agreed) = self.find_fork().await
                    && let Err(why) = self.adopt(agreed).await
                {
                    tracing::error!("the coordinator's state cannot be adopted: {why}");
                }
            }
        };
        stop.run_until_cancelled(watching).await;
        Ok(())
    }

    /// Returns the coordinator's state if this member's has forked from it.
    async fn find_fork(&self) -> Option<Agreed> {
        let own = self.lineage().await?;
        let leader = own.vote.leader_id().voted_for();
        let to = leader.filter(|it| *it != self.id && own.vote.is_committed())?;
        let url = self.url(&self.records().get(&to)?.member);
        let call = WordCall::Lineage;
        let word = Word { to, call };
        let theirs: Lineage = self.parts.links.ask(&url, &word, ANSWER_MAX).await.ok()?;
        own.forks_from(&theirs).then_some(theirs.agreed)
    }

    async fn adopt(self: &Arc<Self>, agreed: Agreed) -> Result<(), String> {
        tracing::warn!(
            "the disks of most members were rolled back: this member adopts their Raft state. Check `tidegate members`"
        );
        if !self.is_witness() {
            // Both histories may have opened the same epoch. This promise causes a later one, in which the copy can rejoin.
            self.seal(self.agreed().epoch + 1, false).await?;
        }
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
