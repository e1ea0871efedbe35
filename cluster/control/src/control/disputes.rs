//! A member that meets another history asks the members of both, and obeys the verdict of [`super::contest`] (ADR 445).
//!
//! Every message of Raft, of a lease and of an election carries its sender's trail. One from another history is refused
//! whatever its term or epoch, so neither side can depose or overwrite the other before that verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::contest::{Claim, Verdict};
use super::forks::Lineage;
use super::founding::Member;
use super::quorum::MemberId;
use super::rivalry::{Addressees, BEHIND, Dispute};
use super::trail::Trail;
use super::wire::{Answer, Move, Word, WordCall, trail_for};
use super::{ANSWER_MAX, Control, MOVE_MAX};

/// A stand-off outlasts the last answer from the other history by this time, so that one lost answer does not end it.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// So many members of other histories may wait to be asked. Further ones are dropped, and call again.
const CALLERS_MAX: usize = 16;

/// An operator's choice lasts only as long as the command.
struct Choosing<'a>(&'a AtomicBool);

impl Drop for Choosing<'_> {
    fn drop(&mut self) {
        self.0.store(false, Ordering::Relaxed);
    }
}

impl Control {
    pub(super) fn trail(&self) -> Trail {
        self.applied.borrow().trail.clone()
    }

    /// Returns the part of this member's trail that another needs.
    pub(super) fn trail_for(&self, member: MemberId) -> Trail {
        trail_for(&self.trail(), &self.probes.borrow(), member)
    }

    /// Returns whether another member's trail is of another history, and then has the two compared.
    pub(super) fn meets_rival(&self, theirs: &Trail) -> bool {
        let is_rival = self.applied.borrow().trail.forks_from(theirs);
        if is_rival {
            self.disputes.state.send_if_modified(|state| {
                let is_new = *state == Dispute::None;
                if is_new {
                    *state = Dispute::Open;
                }
                is_new
            });
            self.disputes.suspected.notify_one();
        }
        is_rival
    }

    pub(super) fn note_contender(&self, id: MemberId, member: Member, theirs: &Trail) {
        let mut callers = self.disputes.callers.lock();
        if self.meets_rival(theirs) && callers.len() < CALLERS_MAX {
            callers.insert(id, member);
        }
    }

    /// Refuses to renew a lease or to promise an epoch for the member with this trail.
    pub(super) fn require_same_history(&self, theirs: &Trail) -> Result<(), String> {
        if self.meets_rival(theirs) {
            return Err(format!("{} is on another history", self.name));
        }
        self.stand_off().map_or(Ok(()), Err)
    }

    /// Refuses an election while this member's history may be the wrong one.
    pub(super) fn require_settled_history(&self) -> Result<(), String> {
        match &*self.disputes.state.borrow() {
            Dispute::None | Dispute::Won => {}
            Dispute::Open => return Err("two histories have met, and are compared".to_owned()),
            Dispute::StandOff(why) => return Err(why.clone()),
        }
        self.member_ahead()
            .map_or(Ok(()), |_| Err(BEHIND.to_owned()))
    }

    pub(super) fn stand_off(&self) -> Option<String> {
        match &*self.disputes.state.borrow() {
            Dispute::StandOff(why) => Some(why.clone()),
            _ => None,
        }
    }

    /// Has the other history give way to this member's, and then records the operator's decision in a new epoch.
    pub(super) async fn end_stand_off(&self, why: String, mut wanted: Move) -> Answer {
        if !wanted.accepts_loss || wanted.to != self.name || self.is_witness() {
            return Err(why);
        }
        self.disputes.is_chosen.store(true, Ordering::Relaxed);
        let _choosing = Choosing(&self.disputes.is_chosen);
        let (deadline, mut state) = (Instant::now() + MOVE_MAX, self.disputes.state.subscribe());
        let is_over = async { state.wait_for(|it| *it == Dispute::None).await.is_ok() };
        if tokio::time::timeout_at(deadline.into(), is_over).await != Ok(true) {
            return Err(format!("the other history has not given way: {why}"));
        }
        wanted.ends_stand_off = true;
        loop {
            // The members that have given way are starting again.
            let moved = self.order_move(wanted.clone()).await;
            if moved.is_ok() || Instant::now() >= deadline {
                return moved;
            }
            tokio::time::sleep(self.terms.renewal()).await;
        }
    }

    /// Compares the histories whenever another is met, until this node stops.
    pub(super) async fn settle_disputes(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let settling = async {
            let (mut rivals, mut heard) = (Addressees::new(), Instant::now());
            while !*self.has_left.borrow() {
                if *self.disputes.state.borrow() == Dispute::None {
                    self.disputes.suspected.notified().await;
                }
                rivals.append(&mut self.disputes.callers.lock());
                let (asked, all) = self.survey_histories(rivals.clone()).await;
                let dispute = self.obey_verdict(&asked, &all).await;
                let is_silent = rivals.keys().any(|id| !all.contains_key(id));
                if dispute != Dispute::None || !is_silent || heard.elapsed() > SILENCE_MAX {
                    let own = self.trail();
                    let is_rival = |it: &Lineage| it.agreed.trail.forks_from(&own);
                    (rivals, heard) = (asked, Instant::now());
                    rivals.retain(|id, _| all.get(id).is_some_and(is_rival));
                    self.enter(dispute);
                }
                tokio::time::sleep(self.terms.renewal()).await;
            }
            std::future::pending::<()>().await;
        };
        stop.run_until_cancelled(settling).await;
        Ok(())
    }

    /// Asks these members, those of this member's list, and those that any of them lists. Returns whom it has asked, and
    /// the answers.
    async fn survey_histories(
        &self,
        mut due: Addressees,
    ) -> (Addressees, BTreeMap<MemberId, Lineage>) {
        let (mut asked, mut all) = (Addressees::new(), BTreeMap::new());
        let Some(own) = self.lineage().await else {
            return (asked, all);
        };
        due.extend(own.agreed.members());
        let call = due.get(&self.id).map(|member| WordCall::Contest {
            from: (self.id, member.clone()),
            trail: own.agreed.trail.clone(),
        });
        // A member that its own history does not list has no say.
        let call = call.unwrap_or(WordCall::Lineage);
        all.insert(self.id, own);
        while !due.is_empty() {
            let mut asking = JoinSet::new();
            for (&to, member) in due.iter().filter(|(id, _)| **id != self.id) {
                let (links, url, call) = (self.parts.links.clone(), self.url(member), call.clone());
                asking.spawn(async move {
                    let answer = links.ask(&url, &Word { to, call }, ANSWER_MAX).await;
                    Some((to, answer.ok()?))
                });
            }
            asked.append(&mut due);
            all.extend(asking.join_all().await.into_iter().flatten());
            let listed = all.values().flat_map(|it: &Lineage| it.agreed.members());
            due = listed.filter(|(id, _)| !asked.contains_key(id)).collect();
        }
        (asked, all)
    }

    async fn obey_verdict(
        self: &Arc<Self>,
        asked: &Addressees,
        all: &BTreeMap<MemberId, Lineage>,
    ) -> Dispute {
        let claim = |(id, lineage): (&MemberId, &Lineage)| Claim {
            member: *id,
            trail: lineage.agreed.trail.clone(),
            quorum: lineage.agreed.quorum(),
            has_rows: asked.get(id).is_some_and(|it| !it.is_witness),
            is_chosen: lineage.is_chosen,
        };
        let claims: Vec<Claim> = all.iter().map(claim).collect();
        let own = claims.iter().find(|it| it.member == self.id);
        match own.map_or(Verdict::Undisputed, |it| it.judge(&claims)) {
            Verdict::Undisputed => Dispute::None,
            Verdict::Prevails => Dispute::Won,
            Verdict::StandOff(ours, theirs) => {
                Dispute::StandOff(describe([ours, theirs], asked, all))
            }
            Verdict::YieldsTo(winner) => {
                let epochs = all.values().map(|it| it.agreed.state.epoch);
                let highest = epochs.max().unwrap_or(0);
                let why = match self.yield_to(all[&winner].agreed.clone(), highest).await {
                    Ok(()) => "gives way to another history".to_owned(),
                    Err(why) => format!("must give way to another history, but cannot: {why}"),
                };
                Dispute::StandOff(format!("{} {why}", self.name))
            }
        }
    }

    fn enter(&self, dispute: Dispute) {
        self.disputes.state.send_if_modified(|state| {
            let is_new = *state != dispute;
            if is_new && let Dispute::StandOff(why) = &dispute {
                tracing::error!("{why}");
            }
            *state = dispute;
            is_new
        });
    }
}

/// Names both histories of a stand-off, and the ways to end it.
fn describe(
    sides: [BTreeSet<MemberId>; 2],
    asked: &Addressees,
    all: &BTreeMap<MemberId, Lineage>,
) -> String {
    let names = |is_named: &dyn Fn(&MemberId) -> bool| {
        let named = asked.iter().filter(|(id, _)| is_named(id));
        let names = BTreeSet::from_iter(named.map(|(_, it)| it.name.as_str()));
        Vec::from_iter(names).join(", ")
    };
    let [ours, theirs] = sides.map(|side| {
        let epochs = side.iter().map(|id| all[id].agreed.state.epoch);
        let (holders, epoch) = (names(&|id| side.contains(id)), epochs.max().unwrap_or(0));
        format!("that of {holders} is in epoch {epoch}")
    });
    let start = match names(&|id| !all.contains_key(id)) {
        silent if silent.is_empty() => "Choose".to_owned(),
        silent => format!("Start {silent}, or choose"),
    };
    format!(
        "two histories have met after a rollback, and no majority of the voters holds either: {ours}, and {theirs}. \
         {start} one with `tidegate promote --accept-loss any` on a member that holds it; the other's writes are then \
         quarantined"
    )
}
