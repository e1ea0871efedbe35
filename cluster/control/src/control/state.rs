//! What the members have agreed on: who leads, since which epoch, and who may take its place. Pure.
//!
//! A few numbers, changed by committed commands and by nothing else. Each command names the
//! epoch that it was meant for, so one that comes late changes nothing.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::quorum::MemberId;

/// See the module's head.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The newest that was granted; zero before the first.
    pub epoch: u64,
    /// To whom.
    pub primary: Option<MemberId>,
    /// From whom the next primary is chosen, the present one included. What the primary has
    /// answered is held by it and `ack` others of these.
    pub in_sync: BTreeSet<MemberId>,
    /// Replicas that each answered write was held by, in this epoch.
    pub ack: u64,
    /// Things that were decided, for good or ill, changes of the list of members among them.
    pub revision: u64,
    /// How far the primary was when it was chosen: epoch and position. With less it must not lead.
    pub reach: (u64, u64),
    /// Who held what was answered when the primary was chosen, as long as it has too few beside it to
    /// answer anything itself.
    pub before: Option<Holders>,
}

/// Members of which more than `ack` hold each answered write.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holders {
    /// Who.
    pub members: BTreeSet<MemberId>,
    /// Replicas that each write was held by.
    pub ack: u64,
}

/// A change that a member wants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// A new epoch.
    Grant(Grant),
    /// A change of the in-sync set.
    InSync(InSync),
}

/// The primary wants to count a replica, or has ceased to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InSync {
    /// The epoch of the primary that asks.
    pub epoch: u64,
    /// What it knew: one that arrives late, behind whatever else, changes nothing.
    pub revision: u64,
    /// Who.
    pub member: MemberId,
    /// Joins, or leaves.
    pub joins: bool,
}

/// A member shall lead.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    /// What it was chosen from: whatever was decided meanwhile may have changed who had to be
    /// heard.
    pub revision: u64,
    /// The epoch that it begins.
    pub epoch: u64,
    /// Who.
    pub primary: MemberId,
    /// It, and those that hold all that it holds.
    pub in_sync: BTreeSet<MemberId>,
    /// What the new primary is set up to wait for.
    pub ack: u64,
    /// How far it is.
    pub reach: (u64, u64),
    /// The coordinator adds this when it proposes the grant. A log of an earlier release does not keep it.
    #[serde(default)]
    pub stamp: Option<Stamp>,
}

/// What the [trail](super::trail) keeps of a grant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    /// This is random, so that two histories differ even where they grant one epoch to one member.
    pub nonce: u64,
    /// What the epoch record will say.
    pub loss: Loss,
}

/// What an epoch record says of acknowledged writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Loss {
    /// None is known to be lost.
    None,
    /// A rollback has lost some.
    Recorded,
    /// An operator has accepted any loss.
    Accepted,
}

impl State {
    /// Does it, or says why not.
    pub fn apply(&mut self, command: &Command) -> Result<(), String> {
        let before = self.revision;
        self.revision += 1;
        match command {
            Command::Grant(grant) => self.grant(grant, before),
            Command::InSync(change) => {
                self.check_epoch(change.epoch)?;
                check_revision(change.revision, before)?;
                if change.joins {
                    self.in_sync.insert(change.member);
                    self.before = None;
                    return Ok(());
                }
                self.check_leave(change.member)?;
                self.in_sync.remove(&change.member);
                Ok(())
            }
        }
    }

    /// Others have a vote now: a primary that was chosen before by other voters is not granted any more.
    pub fn members_changed(&mut self) {
        self.revision += 1;
    }

    /// Whether the in-sync set can do without this member: enough must stay to hold what was
    /// answered.
    pub fn check_leave(&self, member: MemberId) -> Result<(), String> {
        if self.primary == Some(member) {
            return Err("the primary cannot leave the in-sync set".to_owned());
        }
        let stay = self.in_sync.len().saturating_sub(1) as u64;
        match self.ack > 0 && stay <= self.ack {
            true => Err(format!(
                "{} members must stay in sync, because that many hold each acknowledged write",
                self.ack + 1
            )),
            false => Ok(()),
        }
    }

    /// The next primary is chosen from one of these: enough of any of them hold all that was answered.
    pub fn holders(&self) -> Vec<Holders> {
        let present = Holders {
            members: self.in_sync.clone(),
            ack: self.ack,
        };
        [present].into_iter().chain(self.before.clone()).collect()
    }

    fn grant(&mut self, grant: &Grant, before: u64) -> Result<(), String> {
        check_revision(grant.revision, before)?;
        if grant.epoch <= self.epoch || !grant.in_sync.contains(&grant.primary) {
            return Err(format!(
                "epoch {} cannot be granted in this state",
                grant.epoch
            ));
        }
        let answers_nothing = grant.ack > 0 && grant.in_sync.len() as u64 <= grant.ack;
        let before = match answers_nothing && self.epoch > 0 {
            // The last: if that primary answered nothing either, those before it.
            true => self.holders().pop(),
            false => None,
        };
        *self = Self {
            epoch: grant.epoch,
            primary: Some(grant.primary),
            in_sync: grant.in_sync.clone(),
            ack: grant.ack,
            revision: self.revision,
            reach: grant.reach,
            before,
        };
        Ok(())
    }

    fn check_epoch(&self, epoch: u64) -> Result<(), String> {
        match epoch == self.epoch {
            true => Ok(()),
            false => Err(format!(
                "the request is for epoch {epoch}, but the current epoch is {}",
                self.epoch
            )),
        }
    }
}

impl Holders {
    /// So many must say how far they are before one of them is chosen, so that one at least holds each
    /// answered write.
    pub fn seals_needed(&self) -> usize {
        let ack = usize::try_from(self.ack).unwrap_or(usize::MAX);
        match ack {
            0 => 1,
            _ => self.members.len().saturating_sub(ack).max(1),
        }
    }
}

fn check_revision(known: u64, present: u64) -> Result<(), String> {
    match known == present {
        true => Ok(()),
        false => Err("the cluster state changed in the meantime".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn granted(epoch: u64, in_sync: &[MemberId], ack: u64) -> State {
        let mut state = State::default();
        let grant = Grant {
            revision: 0,
            epoch,
            primary: in_sync[0],
            in_sync: in_sync.iter().copied().collect(),
            ack,
            reach: (0, 0),
            stamp: None,
        };
        state.apply(&Command::Grant(grant)).unwrap();
        state
    }

    fn change(state: &State, epoch: u64, member: MemberId, joins: bool) -> Command {
        Command::InSync(InSync {
            epoch,
            revision: state.revision,
            member,
            joins,
        })
    }

    #[test]
    fn of_two_grants_for_one_epoch_the_first_wins() {
        let mut state = granted(3, &[1, 2], 0);
        let grant = |revision, epoch| {
            Command::Grant(Grant {
                revision,
                epoch,
                primary: 2,
                in_sync: BTreeSet::from([2]),
                ack: 0,
                reach: (0, 0),
                stamp: None,
            })
        };
        assert!(state.apply(&grant(0, 4)).is_err(), "chosen before that");
        assert!(state.apply(&grant(state.revision, 3)).is_err());
        assert_eq!((state.epoch, state.primary), (3, Some(1)));
        state.apply(&grant(state.revision, 4)).unwrap();
        assert_eq!((state.epoch, state.primary), (4, Some(2)));
        let join = change(&state, 3, 1, true);
        assert!(state.apply(&join).is_err(), "of the old primary");
    }

    #[test]
    fn as_many_stay_in_sync_as_hold_each_answered_write() {
        let leave = |state: &mut State, member| state.apply(&change(state, 1, member, false));
        let mut state = granted(1, &[1, 2, 3], 1);
        assert!(leave(&mut state, 1).is_err(), "the primary");
        leave(&mut state, 2).unwrap();
        assert!(leave(&mut state, 3).is_err(), "it holds what was answered");
        let mut state = granted(1, &[1, 2], 0);
        let late = change(&state, 1, 2, false);
        assert!(leave(&mut state, 1).is_err());
        assert!(state.apply(&late).is_err(), "even a refusal came before it");
        leave(&mut state, 2).unwrap();
    }

    #[test]
    fn enough_are_asked_to_meet_a_holder_of_each_answered_write() {
        let needed =
            |in_sync: &[MemberId], ack| granted(1, in_sync, ack).holders()[0].seals_needed();
        assert_eq!(needed(&[1, 2, 3], 1), 2);
        assert_eq!(needed(&[1, 2, 3], 2), 1);
        assert_eq!(needed(&[1, 2], 1), 1);
        assert_eq!(needed(&[1, 2, 3], 0), 1);
        assert_eq!(needed(&[1], 1), 1);
    }

    #[test]
    fn while_a_new_primary_can_answer_nothing_those_before_it_count_too() {
        let alone = |state: &mut State, epoch, member| {
            let grant = Grant {
                revision: state.revision,
                epoch,
                primary: member,
                in_sync: [member].into(),
                ack: 1,
                reach: (0, 0),
                stamp: None,
            };
            state.apply(&Command::Grant(grant)).unwrap();
        };
        let members = |state: &State| -> Vec<BTreeSet<MemberId>> {
            state.holders().into_iter().map(|h| h.members).collect()
        };
        let mut state = granted(1, &[1, 2, 3], 1);
        assert_eq!(members(&state), [[1, 2, 3].into()]);
        alone(&mut state, 2, 2);
        assert_eq!(members(&state), [[2].into(), [1, 2, 3].into()]);
        alone(&mut state, 3, 3);
        assert_eq!(members(&state), [[3].into(), [1, 2, 3].into()]);
        let join = change(&state, 3, 1, true);
        state.apply(&join).unwrap();
        assert_eq!(members(&state), [[1, 3].into()]);
    }
}
