//! The coordinator collects the members' answers to one ballot, and asks what the voters' floor requires.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::task::JoinSet;

use super::ballot::{Ballot, Sealed};
use super::floor::{Evidence, Floor, Outcome, Report};
use super::members::Members;
use super::preference::Candidacy;
use super::quorum::MemberId;
use super::rivalry::BEHIND;
use super::state::Grant;
use super::trail::Trail;
use super::wire::{SealedWord, Word, WordCall};
use super::{ANSWER_MAX, Control};
use crate::named::Extent;

/// The parts of the answers that a [`Ballot`] does not keep.
#[derive(Default)]
pub(super) struct Hearing {
    pub extents: BTreeMap<MemberId, Extent>,
    pub candidacies: BTreeMap<MemberId, Candidacy>,
    pub recovers_in: Option<u64>,
    pub evidence: Evidence,
    /// The members that answered the last probe.
    probed: BTreeSet<MemberId>,
    /// The floor with which each member has compared its named databases.
    compared: BTreeMap<MemberId, Floor>,
    /// These members may hold a read lease of the old primary until then.
    readers: BTreeMap<MemberId, Instant>,
    /// The coordinator's trail.
    trail: Trail,
    /// A member has answered with a longer trail.
    is_behind: bool,
    /// The data of these members belongs to a history that has given way.
    foreign: BTreeSet<MemberId>,
}

impl Hearing {
    /// Begins with the floors of the last probes, because the only member that remembers may be slow to promise.
    pub fn new(control: &Control, members: &Members) -> Self {
        let mut hearing = Self {
            trail: control.trail(),
            ..Self::default()
        };
        for (id, member) in members.all.iter().filter(|(_, it)| !it.is_witness) {
            hearing.evidence.members.insert(*id, member.name.clone());
        }
        for (id, looked) in control.last_answers() {
            hearing
                .evidence
                .floor
                .merge(&looked.floor.unwrap_or_default());
            hearing.probed.insert(id);
        }
        hearing
    }

    pub fn note(&mut self, ballot: &mut Ballot, member: MemberId, mut word: SealedWord) {
        self.is_behind |= word.trail.extends(&self.trail);
        let is_named = ballot.accepts_loss && ballot.wanted == Some(member);
        if let Some(holding) = word
            .holding
            .as_mut()
            .filter(|_| word.is_foreign && !is_named)
        {
            (holding.reach, holding.is_sound, word.extent) = ((0, 0), false, None);
            (word.candidacy.is_last_resort, word.candidacy.is_stalled) = (false, false);
            self.foreign.insert(member);
        }
        self.recovers_in = self.recovers_in.max(word.recovers_in);
        self.extents.extend(word.extent.map(|it| (member, it)));
        self.candidacies.insert(member, word.candidacy);
        if ballot.state.primary == Some(member) {
            let until = |(id, left): (&MemberId, &Duration)| (*id, Instant::now() + *left);
            self.readers = word.readers.iter().map(until).collect();
        }
        if let Some(floor) = &word.floor {
            self.evidence.floor.merge(floor);
        }
        if let Some(holding) = &word.holding {
            let report = Report {
                reach: holding.reach,
                extent: word.extent,
                lacks_named: false,
                skips_syncs: word.candidacy.syncs_commits == Some(false)
                    && ballot.state.in_sync.contains(&member),
            };
            self.evidence.reports.insert(member, report);
        }
        let sealed = Sealed {
            promised: word.promised,
            holds_until: Instant::now() + Duration::from_millis(word.hold_left_ms),
            holding: word
                .holding
                .filter(|_| ballot.candidates.contains_key(&member)),
        };
        ballot.answers.insert(member, sealed);
        self.count_foreign(ballot);
    }

    /// Once every data member has answered, waiting can find no further write. Foreign copies then count as empty ones.
    fn count_foreign(&self, ballot: &mut Ballot) {
        let Evidence {
            members, reports, ..
        } = &self.evidence;
        if members.keys().all(|id| reports.contains_key(id)) {
            let foreign = ballot
                .answers
                .iter_mut()
                .filter(|(id, _)| self.foreign.contains(id));
            for holding in foreign.filter_map(|(_, it)| it.holding.as_mut()) {
                holding.is_sound = true;
            }
        }
    }

    /// Returns whether every voter has told its floor, now or to the last probe.
    pub fn has_all_floors(&self, ballot: &Ballot) -> bool {
        let mut voters = ballot.quorum.sets().iter().flatten();
        voters.all(|id| self.probed.contains(id) || ballot.answers.contains_key(id))
    }

    pub fn judge(&self, ballot: &Ballot) -> Result<Outcome, String> {
        if self.is_behind {
            return Err(BEHIND.to_owned());
        }
        let mut outcome = (self.evidence).judge(ballot, |it| it.choose_by(&self.candidacies))?;
        if self.foreign.contains(&outcome.choice.grant.primary) {
            return Err(
                "the in-sync members hold only the rows of a history that has given way. Run \
                 `tidegate promote --accept-loss any` on the member whose rows you keep"
                    .to_owned(),
            );
        }
        // A member gives up its read lease with its promise. A silent one must lose it before another primary leads.
        let silent = (self.readers.iter()).filter(|(id, _)| !ballot.has_promised(**id));
        let not_before = &mut outcome.choice.not_before;
        *not_before = (*not_before).max(silent.map(|(_, until)| *until).max());
        Ok(outcome)
    }

    /// Has the data members compare their named databases with the floor. Returns false if all had done so already.
    /// Those outside the grant's in-sync set are asked only once a member lacks writes, so they delay no other election.
    pub async fn compare(
        &mut self,
        control: &Arc<Control>,
        members: &Members,
        grant: Option<&Grant>,
    ) -> Result<bool, String> {
        let (floor, mut asking) = (self.evidence.floor.clone(), JoinSet::new());
        let any_lacks = self.evidence.reports.values().any(|it| it.lacks_named);
        let is_due = |id: &MemberId| {
            !floor.named.is_empty()
                && self.evidence.reports.contains_key(id)
                && self.compared.get(id) != Some(&floor)
                && (any_lacks || grant.is_some_and(|it| it.in_sync.contains(id)))
        };
        for (&to, member) in members.all.iter().filter(|(id, _)| is_due(id)) {
            let (url, control, floor) = (control.url(member), control.clone(), floor.clone());
            // The others' answers must not depend on this member's workers, which may hang.
            let runtime = match to == control.id {
                true => control.workers.clone(),
                false => Handle::current(),
            };
            let comparing = async move {
                if to == control.id {
                    return (to, Ok(control.compare_with(&floor).await));
                }
                let call = WordCall::Compare { floor };
                let word = Word { to, call };
                (to, control.parts.links.ask(&url, &word, ANSWER_MAX).await)
            };
            asking.spawn_on(comparing, &runtime);
        }
        let has_asked = !asking.is_empty();
        for (member, lacks) in asking.join_all().await {
            let lacks = lacks
                .map_err(|error| format!("the named databases cannot be compared: {error}"))?;
            self.evidence.reports.entry(member).or_default().lacks_named = lacks;
            self.compared.insert(member, floor.clone());
        }
        Ok(has_asked)
    }

    /// Tells the winner what its epoch record must say. This precedes the grant.
    pub async fn tell_loss(
        &self,
        control: &Control,
        members: &Members,
        grant: &Grant,
        loss: String,
    ) -> Result<(), String> {
        let (epoch, to) = (grant.epoch, grant.primary);
        tracing::warn!(epoch, "a member's data was rolled back: {loss}");
        if to == control.id {
            control.rollback.send_replace((epoch, loss));
        } else if let Some(member) = members.all.get(&to) {
            let call = WordCall::Loss { epoch, loss };
            let (url, word) = (control.url(member), Word { to, call });
            let told: Result<(), _> = control.parts.links.ask(&url, &word, ANSWER_MAX).await;
            told.map_err(|error| format!("{} cannot record the loss: {error}", member.name))?;
        }
        Ok(())
    }
}
