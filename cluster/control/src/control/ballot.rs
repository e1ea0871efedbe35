//! Who leads next, decided from what the members say after they have promised. Pure.
//!
//! Three things must be so before an epoch is granted:
//!
//! 1. A quorum of the voters has promised it, so the old primary's lease is not renewed any more;
//!    and what is left of that lease has passed, or the old primary itself has promised too.
//! 2. So many members of the in-sync set have said how far they are that one at least holds each
//!    answered write ([`Holders::seals_needed`]). A member without data, or whose data was rolled
//!    back or found different, does not count. While the last primary had nobody beside it and could
//!    answer nothing, the set that it was chosen from serves as well.
//! 3. The one that is the farthest of them leads. Positions within the in-sync set compare,
//!    because all of it followed one primary. One that was to lead before and could not is left out
//!    if there are enough without it, or it would be chosen for ever.
//!
//! A damaged member whose position is true is a last resort. It is counted if there are too few without it, or if writes
//! waited for no replica, and leads only if no sound member is as far. A stalled member is counted last, and never leads.
//!
//! The first epoch of all has no in-sync set. There every member with a database must speak, and
//! the farthest leads: so an empty node never leads where another node has data.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::preference::Candidacy;
use super::quorum::{MemberId, Quorum};
use super::state::{Grant, Holders, State};

/// What a member's database holds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holding {
    /// The data's cluster, or what was imported and belongs to none yet; `None` without data.
    pub cluster: Option<String>,
    /// Epoch of its newest opening, and the position where it ends: in this order.
    pub reach: (u64, u64),
    /// Not rolled back, not damaged, and not known to differ from its primary.
    pub is_sound: bool,
    /// False after it was to lead and could not.
    pub is_fit: bool,
    /// Replicas that it would wait for as the primary.
    pub ack: u64,
    /// With fewer there, it would wait for those.
    #[serde(default)]
    pub goes_on: bool,
}

/// A member's answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Sealed {
    /// The epoch that it has promised.
    pub promised: u64,
    /// Until when it holds others off for the old primary.
    pub holds_until: Instant,
    /// `None` on a witness, and while no database is open.
    pub holding: Option<Holding>,
}

/// One attempt to begin an epoch.
#[derive(Debug)]
pub struct Ballot {
    /// What is agreed on so far.
    pub state: State,
    /// Who votes.
    pub quorum: Quorum,
    /// Members with a database, and their names.
    pub candidates: BTreeMap<MemberId, String>,
    /// The epoch that was asked for.
    pub epoch: u64,
    /// Whom an operator wants, if it is as far as the farthest.
    pub wanted: Option<MemberId>,
    /// An operator takes any loss: a member that answers counts.
    pub accepts_loss: bool,
    /// The primary wants to go on with these, and with nobody else.
    pub company: Option<BTreeSet<MemberId>>,
    /// What was answered.
    pub answers: BTreeMap<MemberId, Sealed>,
}

/// What may be granted, and from when on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    /// The grant.
    pub grant: Grant,
    /// Not before this moment, if it is given: the old lease may last until then.
    pub not_before: Option<Instant>,
    /// Writes would wait for fewer replicas than was asked for.
    pub is_lowered: bool,
}

impl Ballot {
    /// Everybody has answered: waiting longer brings nothing.
    pub fn is_complete(&self) -> bool {
        let mut all = self.candidates.keys();
        all.all(|member| self.answers.contains_key(member)) && self.is_promised()
    }

    /// Who leads next, or what is missing.
    pub fn choose(&self) -> Result<Choice, String> {
        self.choose_by(&BTreeMap::new())
    }

    /// The same, where these members are unsound only by damage that has left their positions true.
    pub fn choose_with_damaged(&self, damaged: &BTreeSet<MemberId>) -> Result<Choice, String> {
        let candidacy = Candidacy {
            is_last_resort: true,
            ..Candidacy::default()
        };
        self.choose_by(&damaged.iter().map(|member| (*member, candidacy)).collect())
    }

    /// The same, where these decide among the members that are equally far.
    pub(super) fn choose_by(
        &self,
        candidacies: &BTreeMap<MemberId, Candidacy>,
    ) -> Result<Choice, String> {
        if !self.is_promised() {
            return Err(format!(
                "no majority answers: only {} did",
                self.names(self.answers.keys())
            ));
        }
        let is_last_resort = |member| candidacies.get(&member).is_some_and(|it| it.is_last_resort);
        let may_pass_over = match self.accepts_loss {
            // The operator has not accepted the loss of what the named member holds.
            true => !self.wanted.is_some_and(is_last_resort),
            false => self.state.ack > 0,
        };
        let sound = self
            .able(|_| false)
            .and_then(|able| self.choose_among(able, candidacies));
        if may_pass_over && sound.is_ok() {
            return sound;
        }
        match self.able(is_last_resort) {
            Ok(able) => self.choose_among(able, candidacies),
            Err(why) => self.choose_beside_stalled(candidacies).ok_or(why),
        }
    }

    /// Stalled members can show that a sound one lacks no acknowledged write. Their repair needs a primary.
    fn choose_beside_stalled(&self, candidacies: &BTreeMap<MemberId, Candidacy>) -> Option<Choice> {
        let is_stalled = |member| candidacies.get(&member).is_some_and(|it| it.is_stalled);
        let able = self.able(is_stalled).ok()?;
        let choice = self.choose_among(able, candidacies).ok()?;
        (!is_stalled(choice.grant.primary)).then_some(choice)
    }

    fn choose_among(
        &self,
        able: BTreeMap<MemberId, &Holding>,
        candidacies: &BTreeMap<MemberId, Candidacy>,
    ) -> Result<Choice, String> {
        // A member that is empty may speak, but never begins again where a member may have data.
        let has_spoken = |member| {
            let answer: Option<&Sealed> = self.answers.get(member);
            answer.is_some_and(|answer| answer.holding.is_some())
        };
        let may_be_empty = self.accepts_loss || self.candidates.keys().all(has_spoken);
        let leads = |holding: &&&Holding| may_be_empty || holding.cluster.is_some();
        // What was imported has no position yet.
        let extent = |holding: &Holding| (holding.cluster.is_some(), holding.reach);
        let farthest = able.values().filter(leads).map(|h| extent(h)).max();
        let farthest =
            farthest.ok_or("no reachable member has data, but an unreachable one does")?;
        let mut level: BTreeSet<MemberId> = able
            .iter()
            .filter(|(_, holding)| extent(holding) == farthest)
            .map(|(member, _)| *member)
            .collect();
        if level.iter().any(|member| able[member].is_sound) {
            level.retain(|member| able[member].is_sound);
        }
        let primary = self.prefer(&level, candidacies);
        let (asked, goes_on) = (able[&primary].ack, able[&primary].goes_on);
        let stays = self.state.primary == Some(primary);
        let (there, in_sync) = match self.company.as_ref().filter(|_| stays) {
            Some(company) => {
                let counts = |member: &MemberId| *member == primary || company.contains(member);
                (company.len(), level.into_iter().filter(counts).collect())
            }
            None => (able.len() - 1, level),
        };
        let ack = match goes_on {
            true => asked.min(there as u64),
            false => asked,
        };
        let grant = Grant {
            revision: self.state.revision,
            epoch: self.epoch,
            primary,
            ack,
            reach: farthest.1,
            in_sync,
            stamp: None,
        };
        Ok(Choice {
            grant,
            not_before: self.lease_over(),
            is_lowered: ack < asked,
        })
    }

    fn is_promised(&self) -> bool {
        self.quorum.is_met(|member| self.has_promised(member))
    }

    pub(super) fn has_promised(&self, member: MemberId) -> bool {
        let answer = self.answers.get(&member);
        answer.is_some_and(|answer| answer.promised == self.epoch)
    }

    /// Those who may lead, if there are enough of them.
    fn able(
        &self,
        is_excused: impl Fn(MemberId) -> bool,
    ) -> Result<BTreeMap<MemberId, &Holding>, String> {
        let sound = self.answers.iter().filter_map(|(member, answer)| {
            let holding = answer
                .holding
                .as_ref()
                .filter(|it| it.is_sound || is_excused(*member))?;
            (answer.promised == self.epoch).then_some((*member, holding))
        });
        let sound: BTreeMap<MemberId, &Holding> = sound.collect();
        if self.state.epoch == 0 {
            return self.founders(sound);
        }
        let all = self.state.holders();
        for only_fit in [true, false] {
            for holders in &all {
                let able = among(holders, &sound, only_fit);
                if able.len() >= holders.seals_needed() {
                    return Ok(able);
                }
            }
        }
        if self.accepts_loss {
            check_cluster(&sound)?;
            return Ok(sound);
        }
        let able = among(&all[0], &sound, false);
        let in_sync = self.state.in_sync.iter();
        let missing = in_sync.filter(|member| !able.contains_key(member));
        Err(format!(
            "{} of the in-sync members must report their position, and {} did: {} may hold acknowledged writes. \
             Start it again",
            all[0].seals_needed(),
            able.len(),
            self.names(missing)
        ))
    }

    /// For the first epoch everybody must speak, and nobody may bring another cluster's data.
    fn founders<'a>(
        &self,
        able: BTreeMap<MemberId, &'a Holding>,
    ) -> Result<BTreeMap<MemberId, &'a Holding>, String> {
        let missing: Vec<_> = self
            .candidates
            .keys()
            .filter(|member| !able.contains_key(member))
            .collect();
        if !missing.is_empty() && !self.accepts_loss {
            return Err(format!(
                "the first primary is elected when every member has reported its data: {} has not",
                self.names(missing)
            ));
        }
        check_cluster(&able)?;
        Ok(able)
    }

    /// The one that is wanted, else the old primary, else the first by rank and name.
    fn prefer(
        &self,
        level: &BTreeSet<MemberId>,
        candidacies: &BTreeMap<MemberId, Candidacy>,
    ) -> MemberId {
        let rank = |member: &MemberId| Reverse(candidacies.get(member).map(Candidacy::rank));
        let is_level = |member: &MemberId| level.contains(member);
        let by_name = || {
            let mut names: Vec<_> = level
                .iter()
                .map(|m| ((rank(m), self.candidates.get(m)), *m))
                .collect();
            names.sort_unstable();
            names[0].1
        };
        let wanted = self.wanted.filter(is_level);
        let old = self.state.primary.filter(is_level);
        wanted.or(old).unwrap_or_else(by_name)
    }

    /// When nobody can hold the old lease any more; `None` if that is so already.
    fn lease_over(&self) -> Option<Instant> {
        if self.has_promised(self.state.primary?) {
            return None;
        }
        // A quorum whose members have let go: a lease would need one of them.
        let let_go = |member| {
            let promised = self.has_promised(member);
            promised.then(|| Reverse(self.answers[&member].holds_until))
        };
        self.quorum.reached(let_go).map(|Reverse(until)| until)
    }

    fn names<'a>(&self, members: impl IntoIterator<Item = &'a MemberId>) -> String {
        let named = members.into_iter().map(|member| {
            let name = self.candidates.get(member);
            name.cloned()
                .unwrap_or_else(|| "a former member".to_owned())
        });
        let names: Vec<String> = named.collect();
        match names.is_empty() {
            true => "none".to_owned(),
            false => names.join(", "),
        }
    }
}

/// Those of the holders who have spoken, perhaps without who was to lead and could not.
fn among<'a>(
    holders: &Holders,
    spoken: &BTreeMap<MemberId, &'a Holding>,
    only_fit: bool,
) -> BTreeMap<MemberId, &'a Holding> {
    let able = spoken.iter().filter(|(member, holding)| {
        holders.members.contains(member) && (holding.is_fit || !only_fit)
    });
    able.map(|(member, holding)| (*member, *holding)).collect()
}

/// Positions of different clusters do not compare, whatever loss is taken.
pub(super) fn check_cluster(able: &BTreeMap<MemberId, &Holding>) -> Result<(), String> {
    let clusters: BTreeSet<_> = able.values().filter_map(|h| h.cluster.as_ref()).collect();
    match clusters.len() {
        0 | 1 => Ok(()),
        _ => Err(
            "the members hold data of different clusters: decide which to keep, and start the others with empty \
             data directories"
                .to_owned(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::state::Command;
    use super::*;

    /// Members 1 to 3 have data, 9 is a witness; 1 leads in epoch 5.
    fn ballot(in_sync: &[MemberId], ack: u64) -> Ballot {
        let names = [(1, "n1"), (2, "n2"), (3, "n3")];
        Ballot {
            state: State {
                epoch: 5,
                primary: Some(1),
                in_sync: in_sync.iter().copied().collect(),
                ack,
                ..State::default()
            },
            quorum: Quorum::new(vec![[1, 2, 3].into()]),
            candidates: names.map(|(m, name)| (m, name.to_owned())).into(),
            epoch: 6,
            wanted: None,
            accepts_loss: false,
            company: None,
            answers: BTreeMap::new(),
        }
    }

    fn at(now: Instant, seq: u64) -> Sealed {
        Sealed {
            promised: 6,
            holds_until: now,
            holding: Some(Holding {
                cluster: Some("c".to_owned()),
                reach: (5, seq),
                is_sound: true,
                is_fit: true,
                ack: 1,
                goes_on: false,
            }),
        }
    }

    #[test]
    fn the_farthest_of_those_in_sync_leads_and_caught_up_members_stay_in_sync() {
        let now = Instant::now();
        let mut ballot = ballot(&[1, 2, 3], 1);
        ballot.answers.insert(2, at(now, 70));
        assert!(ballot.choose().unwrap_err().contains("no majority"));
        ballot.answers.insert(3, at(now, 71));
        let grant = ballot.choose().unwrap().grant;
        assert_eq!((grant.primary, grant.in_sync), (3, [3].into()));
        ballot.answers.insert(2, at(now, 71));
        let grant = ballot.choose().unwrap().grant;
        assert_eq!((grant.primary, grant.in_sync), (2, [2, 3].into()));
        ballot.wanted = Some(3);
        assert_eq!(ballot.choose().unwrap().grant.primary, 3);
        assert!(!ballot.is_complete());
        // The old primary is back, and nobody is farther.
        ballot.wanted = None;
        ballot.answers.insert(1, at(now, 71));
        assert_eq!(ballot.choose().unwrap().grant.primary, 1);
        assert!(ballot.is_complete());
    }

    #[test]
    fn a_priority_decides_only_among_the_farthest() {
        let (now, mut ballot) = (Instant::now(), ballot(&[1, 2, 3], 1));
        let preferred = [(
            3,
            Candidacy {
                priority: 9,
                ..Candidacy::default()
            },
        )]
        .into();
        ballot.answers.insert(2, at(now, 71));
        for (seq, primary) in [(70, 2), (71, 3)] {
            ballot.answers.insert(3, at(now, seq));
            assert_eq!(ballot.choose_by(&preferred).unwrap().grant.primary, primary);
        }
    }

    #[test]
    fn a_damaged_member_bounds_the_election_and_leads_only_if_nobody_sound_can() {
        let now = Instant::now();
        let chosen = |ack, sound: &[u64], is_position_true: bool| {
            let (mut ballot, mut damaged) = (ballot(&[1, 2, 3], ack), at(now, 71));
            damaged.holding.as_mut().unwrap().is_sound = false;
            ballot.answers.insert(1, damaged);
            ballot
                .answers
                .extend((2..).zip(sound.iter().map(|seq| at(now, *seq))));
            let choice =
                ballot.choose_with_damaged(&BTreeSet::from_iter(is_position_true.then_some(1)));
            choice.ok().map(|it| it.grant.primary)
        };
        assert_eq!(
            chosen(1, &[70, 70], true),
            Some(2),
            "71 was not acknowledged"
        );
        assert_eq!(chosen(0, &[70, 70], true), Some(1));
        assert_eq!(chosen(1, &[71], true), Some(2));
        assert_eq!(
            chosen(1, &[70], true),
            Some(1),
            "3 may have acknowledged 71"
        );
        assert_eq!(chosen(1, &[71], false), None);
    }

    #[test]
    fn a_stalled_member_bounds_the_election_and_never_leads() {
        let (now, mut ballot) = (Instant::now(), ballot(&[1, 2, 3], 1));
        let mut stalled = at(now, 70);
        stalled.holding.as_mut().unwrap().is_sound = false;
        ballot.answers.extend([(2, stalled.clone()), (3, stalled)]);
        let candidacy = Candidacy {
            is_stalled: true,
            ..Candidacy::default()
        };
        let said = [(2, candidacy), (3, candidacy)].into();
        assert!(ballot.choose_by(&said).is_err());
        for (seq, in_sync) in [(69, None), (70, Some([1].into())), (71, Some([1].into()))] {
            ballot.answers.insert(1, at(now, seq));
            let choice = ballot.choose_by(&said).ok();
            assert_eq!(choice.map(|it| it.grant.in_sync), in_sync);
            assert!(ballot.choose().is_err());
        }
    }

    #[test]
    fn too_few_of_those_in_sync_choose_nobody() {
        let now = Instant::now();
        let mut ballot = ballot(&[1, 2], 1);
        ballot.answers.insert(3, at(now, 90));
        let mut closed = at(now, 0);
        closed.holding = None;
        ballot.answers.insert(2, closed);
        let why = ballot.choose().unwrap_err();
        assert!(why.contains("n1, n2 may hold acknowledged writes"), "{why}");
        let mut rolled_back = at(now, 12);
        rolled_back.holding.as_mut().unwrap().is_sound = false;
        ballot.answers.insert(2, rolled_back);
        assert!(ballot.choose().is_err());
        ballot.accepts_loss = true;
        assert_eq!(ballot.choose().unwrap().grant.primary, 3);
        let mut stranger = at(now, 95);
        stranger.holding.as_mut().unwrap().cluster = Some("d".to_owned());
        ballot.answers.insert(4, stranger);
        assert!(ballot.choose().unwrap_err().contains("different clusters"));
    }

    #[test]
    fn a_primary_that_fell_before_it_could_answer_is_not_waited_for() {
        let now = Instant::now();
        let mut ballot = ballot(&[1], 1);
        ballot.answers.insert(2, at(now, 70));
        ballot.answers.insert(3, at(now, 70));
        assert!(ballot.choose().is_err(), "1 may hold acknowledged writes");
        ballot.state.before = Some(Holders {
            members: [1, 2, 3].into(),
            ack: 1,
        });
        assert_eq!(ballot.choose().unwrap().grant.primary, 2);
        ballot.answers.remove(&3);
        ballot.answers.insert(1, at(now, 71));
        assert_eq!(ballot.choose().unwrap().grant.primary, 1);
    }

    #[test]
    fn who_leads_alone_waits_for_nobody_if_it_shall_go_on() {
        let now = Instant::now();
        let mut ballot = ballot(&[1, 2], 1);
        ballot.quorum = Quorum::new(vec![[1, 2, 9].into()]);
        ballot.candidates.remove(&3);
        let mut witness = at(now, 0);
        witness.holding = None;
        ballot.answers.insert(9, witness);
        let mut able = at(now, 70);
        ballot.answers.insert(2, able.clone());
        assert_eq!(ballot.choose().unwrap().grant.ack, 1, "it waits");
        able.holding.as_mut().unwrap().goes_on = true;
        ballot.answers.insert(2, able.clone());
        let choice = ballot.choose().unwrap();
        let grant = choice.grant;
        assert_eq!(
            (grant.primary, grant.ack, grant.in_sync),
            (2, 0, [2].into())
        );
        assert!(choice.is_lowered);
        // Both are there.
        ballot.answers.insert(1, able.clone());
        let choice = ballot.choose().unwrap();
        assert_eq!((choice.grant.ack, choice.is_lowered), (1, false));
        // The primary says that the other does not reach it.
        ballot.company = Some(BTreeSet::new());
        let grant = ballot.choose().unwrap().grant;
        let told = grant.clone();
        assert_eq!((told.primary, told.ack, told.in_sync), (1, 0, [1].into()));
        // What it answered alone only it holds, until it counts on the other again.
        ballot.state.apply(&Command::Grant(grant)).unwrap();
        ballot.company = None;
        let grant = ballot.choose().unwrap().grant;
        assert_eq!(
            (grant.primary, grant.ack, grant.in_sync),
            (1, 0, [1].into())
        );
        ballot.company = Some([2].into());
        let grant = ballot.choose().unwrap().grant;
        assert_eq!(
            (grant.primary, grant.ack, grant.in_sync),
            (1, 1, [1].into())
        );
        ballot.answers.remove(&1);
        assert!(ballot.choose().is_err());
    }

    #[test]
    fn who_could_not_lead_does_so_only_if_there_are_too_few_without_it() {
        let now = Instant::now();
        let mut ballot = ballot(&[1, 2, 3], 1);
        let mut unfit = at(now, 71);
        unfit.holding.as_mut().unwrap().is_fit = false;
        ballot.answers.insert(1, unfit);
        ballot.answers.insert(2, at(now, 70));
        assert_eq!(ballot.choose().unwrap().grant.primary, 1);
        ballot.answers.insert(3, at(now, 70));
        assert_eq!(ballot.choose().unwrap().grant.primary, 2);
    }

    #[test]
    fn an_empty_member_has_a_say_and_never_leads_where_another_has_data() {
        let now = Instant::now();
        let mut ballot = ballot(&[1, 2, 3], 1);
        let mut empty = at(now, 0);
        let holding = empty.holding.as_mut().unwrap();
        (holding.cluster, holding.reach) = (None, (0, 0));
        for member in [2, 3] {
            ballot.answers.insert(member, empty.clone());
        }
        assert!(
            ballot
                .choose()
                .unwrap_err()
                .contains("an unreachable one does")
        );
        ballot.answers.insert(1, at(now, 1));
        assert_eq!(ballot.choose().unwrap().grant.primary, 1);
        // The first primary died before it had written anything.
        ballot.answers.insert(1, empty);
        assert!(ballot.choose().is_ok());
    }

    #[test]
    fn the_old_lease_is_waited_for_unless_its_holder_has_promised() {
        let now = Instant::now();
        let later = now + Duration::from_secs(1);
        let mut ballot = ballot(&[1, 2, 3], 1);
        ballot.answers.insert(2, at(now, 70));
        ballot.answers.insert(3, at(later, 70));
        assert_eq!(ballot.choose().unwrap().not_before, Some(later));
        ballot.answers.insert(1, at(later, 70));
        assert_eq!(ballot.choose().unwrap().not_before, None);
        // A promise of another attempt is none.
        ballot.epoch = 7;
        assert!(ballot.choose().is_err());
    }

    #[test]
    fn the_first_primary_is_the_one_with_data_once_everybody_has_spoken() {
        let now = Instant::now();
        let mut ballot = ballot(&[], 0);
        ballot.state = State::default();
        let mut empty = at(now, 0);
        let holding = empty.holding.as_mut().unwrap();
        (holding.cluster, holding.reach) = (None, (0, 0));
        ballot.answers.insert(1, empty.clone());
        ballot.answers.insert(2, empty.clone());
        assert!(ballot.choose().unwrap_err().contains("n3 has not"));
        ballot.answers.insert(3, at(now, 40));
        assert_eq!(ballot.choose().unwrap().grant.primary, 3);
        let mut stranger = at(now, 50);
        stranger.holding.as_mut().unwrap().cluster = Some("d".to_owned());
        ballot.answers.insert(2, stranger);
        assert!(ballot.choose().unwrap_err().contains("different clusters"));
        for member in [2, 3] {
            ballot.answers.insert(member, empty.clone());
        }
        assert_eq!(ballot.choose().unwrap().grant.primary, 1);
        let mut imported = empty;
        imported.holding.as_mut().unwrap().cluster = Some("imported on n2".to_owned());
        ballot.answers.insert(2, imported);
        let grant = ballot.choose().unwrap().grant;
        assert_eq!((grant.primary, grant.in_sync), (2, [2].into()));
    }
}
