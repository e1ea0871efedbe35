//! Voters remember how far writes were acknowledged, and an election holds its winner against that (ADR 440). Pure.
//!
//! A disk that goes back to a snapshot takes all of its own evidence along, so the ballot believes it. The primary
//! therefore sends a [`Floor`] with its lease renewals. While no disk goes back, the ballot's winner has every
//! acknowledged write and the floor changes nothing. Other members may be below it, because they merely lag.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ballot::{Ballot, Choice, check_cluster};
use super::quorum::MemberId;
use super::state::State;
use crate::named::{Extent, Written};

/// Writes up to here were synced, and confirmed by replicas that had synced them too.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Floor {
    /// The epoch of the primary that has said so.
    pub epoch: u64,
    /// This orders the floors of one epoch. It is a time, because an epoch can recur after most disks went back.
    stamp_ms: u64,
    /// The epoch and the position of `default`.
    pub reach: (u64, u64),
    /// The named databases that were written last.
    pub named: Vec<Written>,
}

/// What a data member has told an election.
#[derive(Debug, Clone, Copy, Default)]
pub struct Report {
    /// The epoch and the position of its `default`.
    pub reach: (u64, u64),
    /// How far its named databases are.
    pub extent: Option<Extent>,
    /// One of those is below the floor.
    pub lacks_named: bool,
    /// It does not sync each commit, so a power cut may have taken what it had confirmed.
    pub skips_syncs: bool,
}

/// What an election knows beside its ballot.
#[derive(Debug, Default)]
pub struct Evidence {
    /// The floors of all that have answered, merged.
    pub floor: Floor,
    /// The names of all data members, including those that must not lead.
    pub members: BTreeMap<MemberId, String>,
    /// What they have answered.
    pub reports: BTreeMap<MemberId, Report>,
}

/// The result of an election.
#[derive(Debug)]
pub struct Outcome {
    /// Who leads.
    pub choice: Choice,
    /// What the epoch record must say, if a rollback has or may have cost writes.
    pub loss: Option<String>,
}

/// What a primary needs to raise the floor.
#[derive(Default)]
pub(super) struct Raising {
    /// Whether each member syncs its commits, by its last answer.
    pub syncs: BTreeMap<MemberId, bool>,
    /// An epoch, and a position that is not before its record.
    pub opened: (u64, u64),
}

impl Floor {
    /// The primary of this state enters the position that replicas have confirmed, if that includes its epoch record.
    pub fn raise(&mut self, state: &State, held: Option<u64>, named: Vec<Written>, now_ms: u64) {
        let held = held.filter(|_| state.ack > 0);
        let mut next = Self {
            epoch: state.epoch,
            stamp_ms: self.stamp_ms,
            reach: held.map_or(self.reach, |held| (state.epoch, held)),
            named,
        };
        if next != *self {
            next.stamp_ms = now_ms.max(self.stamp_ms.saturating_add(1));
            self.merge(&next);
        }
    }

    /// Keeps the later floor. Before anything is confirmed in its epoch, the earlier one may know more of `default`.
    pub fn merge(&mut self, other: &Self) {
        let farthest = self.reach.max(other.reach);
        if (other.epoch, other.stamp_ms) > (self.epoch, self.stamp_ms) {
            self.clone_from(other);
        }
        if self.reach.0 < self.epoch {
            self.reach = farthest;
        }
    }
}

impl Evidence {
    /// Returns who leads, or why nobody may yet. `choose` decides a ballot without regard to the floor.
    pub fn judge(
        &self,
        ballot: &Ballot,
        choose: impl Fn(&Ballot) -> Result<Choice, String>,
    ) -> Result<Outcome, String> {
        let (state, mut choice) = (&ballot.state, choose(ballot)?);
        if state.epoch == 0 {
            return Ok(Outcome { choice, loss: None });
        }
        let first = choice.grant.primary;
        let level = &mut choice.grant.in_sync;
        level.retain(|member| !self.is_below(state, *member));
        if !level.is_empty() {
            if !level.contains(&first) {
                choice.grant.primary = self.farthest_of(level, first);
            }
            let loss = self.shortfall(choice.grant.primary);
            return Ok(Outcome { choice, loss });
        }
        self.require_all(ballot, first)?;
        let choice = self.choose_among_all(ballot, choose)?;
        self.require_farthest(ballot, choice.grant.primary)?;
        let (epoch, position) = choice.grant.reach;
        let loss = self.shortfall(choice.grant.primary).unwrap_or_else(|| {
            format!("commits after position {position} or after epoch {epoch}, if any, are lost")
        });
        let loss = Some(loss);
        Ok(Outcome { choice, loss })
    }

    /// Returns whether a member lacks acknowledged writes that no earlier election has given up.
    fn is_below(&self, state: &State, member: MemberId) -> bool {
        let floor = &self.floor;
        // A floor of an epoch that the members do not know belongs to a history that most of them have left.
        if floor.epoch > state.epoch || self.reports.values().any(|it| it.skips_syncs) {
            return false;
        }
        let needed = match floor.reach.0 < state.epoch {
            true => floor.reach.min(state.reach),
            false => floor.reach,
        };
        let was_chosen_since = floor.epoch < state.epoch && state.primary == Some(member);
        self.report(member).reach < needed || self.lacks_named(member) && !was_chosen_since
    }

    /// A member that has followed a later primary is judged only by that one's floor.
    fn lacks_named(&self, member: MemberId) -> bool {
        let report = self.report(member);
        report.lacks_named && report.reach.0 <= self.floor.epoch
    }

    /// Describes the acknowledged writes that are lost if this member leads.
    fn shortfall(&self, member: MemberId) -> Option<String> {
        let lacking = self.lacking(member)?;
        Some(format!("acknowledged writes {lacking} are lost"))
    }

    fn lacking(&self, member: MemberId) -> Option<String> {
        let (own, floor) = (self.report(member).reach, self.floor.reach);
        let default = (own < floor).then(|| {
            format!(
                "after position {} of epoch {} (at least up to position {} of epoch {})",
                own.1, own.0, floor.1, floor.0
            )
        });
        let named = self
            .lacks_named(member)
            .then(|| "in named databases".to_owned());
        default
            .into_iter()
            .chain(named)
            .reduce(|a, b| format!("{a} and {b}"))
    }

    fn require_all(&self, ballot: &Ballot, first: MemberId) -> Result<(), String> {
        let silent = self
            .members
            .iter()
            .filter(|(id, _)| !self.reports.contains_key(id));
        let silent: Vec<&str> = silent.map(|(_, name)| name.as_str()).collect();
        if silent.is_empty() || ballot.accepts_loss {
            return Ok(());
        }
        Err(format!(
            "{}. Start {}, which may hold them, or give them up with `tidegate promote --accept-loss any` on {}",
            self.complaint(first),
            silent.join(", "),
            self.name(first)
        ))
    }

    /// The in-sync set has lost its meaning, so every candidate counts, and the winner begins alone.
    fn choose_among_all(
        &self,
        ballot: &Ballot,
        choose: impl Fn(&Ballot) -> Result<Choice, String>,
    ) -> Result<Choice, String> {
        let holdings = ballot
            .answers
            .iter()
            .filter_map(|(id, it)| Some((*id, it.holding.as_ref()?)));
        check_cluster(&holdings.collect())?;
        let all = self.reports.keys().copied();
        let whole = all.clone().filter(|it| !self.is_below(&ballot.state, *it));
        let mut choice = choose(&among(ballot, whole.collect()))
            .or_else(|_| choose(&among(ballot, all.collect())))?;
        let grant = &mut choice.grant;
        grant.primary = self.farthest_of(&grant.in_sync, grant.primary);
        grant.in_sync = [grant.primary].into();
        Ok(choice)
    }

    /// Only an operator gives up writes that a member still holds.
    fn require_farthest(&self, ballot: &Ballot, winner: MemberId) -> Result<(), String> {
        let rank = |id: &MemberId| (!self.is_below(&ballot.state, *id), self.report(*id).reach);
        let best = self
            .reports
            .keys()
            .copied()
            .max_by_key(rank)
            .unwrap_or(winner);
        if ballot.accepts_loss
            || !self.is_below(&ballot.state, winner)
            || rank(&best) == rank(&winner)
        {
            return Ok(());
        }
        let (complaint, other) = (self.complaint(winner), self.name(best));
        Err(match ballot.candidates.contains_key(&best) {
            true => format!(
                "{complaint}. {other} holds more, but its copy is faulty. Save its data directory, and run \
                 `tidegate promote --accept-loss any` on {}",
                self.name(winner)
            ),
            false => format!(
                "{complaint}. {other} holds more, but is kept from becoming the primary. Run \
                 `tidegate promote --accept-loss any` on {other}"
            ),
        })
    }

    /// Of members that are level in `default`, returns the one that is farthest in the named databases.
    fn farthest_of(&self, level: &BTreeSet<MemberId>, preferred: MemberId) -> MemberId {
        let rank = |id: &MemberId| (self.report(*id).extent, *id == preferred);
        level.iter().copied().max_by_key(rank).unwrap_or(preferred)
    }

    fn complaint(&self, member: MemberId) -> String {
        format!(
            "a member's data was rolled back, and {} lacks acknowledged writes {}",
            self.name(member),
            self.lacking(member).unwrap_or_default()
        )
    }

    fn report(&self, member: MemberId) -> Report {
        self.reports.get(&member).copied().unwrap_or_default()
    }

    fn name(&self, member: MemberId) -> &str {
        self.members
            .get(&member)
            .map_or("a former member", String::as_str)
    }
}

/// Returns a ballot that the farthest of these members wins, even if it is damaged or has failed to lead before.
fn among(ballot: &Ballot, members: BTreeSet<MemberId>) -> Ballot {
    let mut answers = ballot.answers.clone();
    for holding in answers.values_mut().filter_map(|it| it.holding.as_mut()) {
        holding.is_fit |= !ballot.accepts_loss;
    }
    Ballot {
        state: State {
            in_sync: members,
            ack: 0,
            before: None,
            ..ballot.state
        },
        quorum: ballot.quorum.clone(),
        candidates: ballot.candidates.clone(),
        company: None,
        answers,
        ..*ballot
    }
}
