//! What a member with rows does with what is agreed on: leads, or follows who does.
//!
//! A primary first gets a lease and then opens its epoch, so that an epoch is never opened by one
//! that was replaced meanwhile. It asks for its lease for as long as it leads and its data path
//! answers: a node whose disk or runtime workers hang should be replaced, and says so by falling silent.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::{Head, Seq, clock, watchdog};
use tidegate_node::deadlines;
use tidegate_replica::lag::HeadTrail;
use tidegate_replica::source::followers::FollowerStatus;
use tokio::sync::oneshot;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use super::Control;
use super::absence::{Absences, Signs, is_expected};
use super::ack_quorum::Asked;
use super::assignment::Assignment;
use super::floor::Floor;
use super::full_set::{FullSet, Seen};
use super::in_sync::{Counting, LAG_MAX, Replica, Wish};
use super::quorum::MemberId;
use super::rivalry::stand_off_changes;
use super::state::{Command, InSync, State};
use super::wire::{Word, WordCall};

/// The in-sync set is looked at this often at least,
const PERIOD: Duration = Duration::from_millis(200);
/// and after something happened not more often than this.
const PAUSE: Duration = Duration::from_millis(10);
/// Between two questions for an epoch with others.
const COUNT_PAUSE: Duration = Duration::from_secs(1);
/// A busy primary takes the blame for a write to a named database that is so late.
const OWN_DELAY_MAX: Duration = Duration::from_secs(10);

/// The voters that have not answered their last question. They are asked again at the next tick, and not for each read.
type Silent = Arc<Mutex<BTreeSet<MemberId>>>;

/// One time of leading.
struct Reign {
    epoch: u64,
    since: Instant,
    /// What was committed when. A stream knows that only of the time since it began.
    heads: HeadTrail,
    /// Not before this moment does it ask whether it may count on others than now.
    next_count: Instant,
    absences: Absences,
}

/// Has the keeper of this node's role do what is agreed on.
pub(super) async fn obey(control: Arc<Control>, stop: CancellationToken) -> Result<(), Infallible> {
    let mut state = control.state.clone();
    let mut removed = control.removed.subscribe();
    let mut moved = control.addresses.changes();
    let mut heard = control.heard.subscribe();
    let mut dispute = control.disputes.state.subscribe();
    let mut trusted = control.trusted.subscribe();
    let mut has_met_primary = false;
    let mut done = (0, None, false);
    loop {
        heard.mark_unchanged();
        let is_stand_off = control.stand_off().is_some();
        let agreed = control.latest();
        // The primary of a grant from before this member's start may lead another history by now. That history would
        // answer and acknowledge what this member forwards, and then give way.
        has_met_primary |=
            *trusted.borrow_and_update() >= agreed.epoch.max(1) || control.led.borrow().is_some();
        let is_unmet = !has_met_primary && agreed.primary != Some(control.id);
        let stands_aside = *removed.borrow_and_update() || control.withheld().is_some() || is_unmet;
        let duty = (agreed.epoch, agreed.primary, stands_aside);
        let other = |state: &State| state.epoch > agreed.epoch;
        let moved_on = async { state.wait_for(other).await.is_ok() };
        tokio::select! {
            () = control.obey_once(&agreed, stands_aside), if duty != done => done = duty,
            _ = removed.changed() => {}
            _ = heard.changed() => {}
            _ = trusted.changed(), if is_unmet => {}
            () = stand_off_changes(&mut dispute, is_stand_off) => {}
            // The primary may be found at another address.
            _ = moved.changed(), if agreed.primary != Some(control.id) => done = (0, None, stands_aside),
            is_open = moved_on => if !is_open { stop.cancelled().await },
            () = stop.cancelled() => return Ok(()),
        }
    }
}

/// Asks the voters to hold others off, for as long as this node leads.
pub(super) async fn renew(
    control: Arc<Control>,
    stop: CancellationToken,
) -> Result<(), Infallible> {
    let mut ticks = tokio::time::interval(control.terms.renewal());
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut state = control.state.clone();
    let (lease, mut began) = (&control.parts.lease, Instant::now());
    let silent = Silent::default();
    loop {
        // The reads that arrive during one round share the next.
        let wanted = async {
            lease.confirmed_since(began).await;
            lease.round_wanted().await;
        };
        let mut is_for_reads = false;
        tokio::select! {
            _ = ticks.tick() => {}
            () = wanted => is_for_reads = true,
            // A new primary does not wait for the next tick.
            changed = state.changed() => if changed.is_err() { stop.cancelled().await },
            () = stop.cancelled() => return Ok(()),
        }
        let mut floor = None;
        if !is_for_reads {
            control.refresh_report().await;
            floor = control.reported(|it| it.floor.clone());
            silent.lock().clear();
        }
        began = Instant::now();
        control.renew_once(&silent, floor).await;
    }
}

/// Has replicas join and leave the in-sync set while this node leads.
pub(super) async fn keep_in_sync(
    control: Arc<Control>,
    stop: CancellationToken,
) -> Result<(), Infallible> {
    let mut reign: Option<(Reign, FullSet)> = None;
    let mut counting = Counting::new(control.terms.hold(), control.asked());
    let mut state = control.state.clone();
    let mut replicas = control.parts.followers.status();
    loop {
        tokio::select! {
            () = tokio::time::sleep(PERIOD) => {}
            _ = replicas.changed() => {}
            _ = state.changed() => {}
            () = stop.cancelled() => return Ok(()),
        }
        // A busy stream reports each batch.
        tokio::time::sleep(PAUSE).await;
        replicas.mark_unchanged();
        let state = control.agreed();
        if !control.leads_in(state.epoch) {
            reign = None;
            continue;
        }
        reign = reign.filter(|(reign, _)| reign.epoch == state.epoch);
        let (reign, full) = reign.get_or_insert_with(|| {
            let reign = Reign {
                epoch: state.epoch,
                since: Instant::now(),
                heads: HeadTrail::default(),
                absences: Absences::default(),
                next_count: Instant::now(),
            };
            (
                reign,
                FullSet::new(if state.ack == 0 {
                    LAG_MAX
                } else {
                    control.terms.lease
                }),
            )
        });
        control
            .keep_in_sync_once(&state, reign, &mut counting, full)
            .await;
    }
}

impl Control {
    /// This node has opened that epoch and was not replaced since, as far as it knows.
    pub(super) fn leads_in(&self, epoch: u64) -> bool {
        matches!(&*self.led.borrow(), Some((led, Ok(()))) if *led == epoch)
            && self.local_voter.holds() == Some(epoch)
    }

    async fn obey_once(self: &Arc<Self>, agreed: &State, stands_aside: bool) {
        let Some(primary) = agreed.primary else {
            return;
        };
        if primary == self.id && !stands_aside {
            return self.lead(agreed).await;
        }
        self.local_voter.leave();
        let members = self.members().await;
        let leader = members.ok().and_then(|members| {
            let member = members.all.get(&primary).filter(|_| !stands_aside)?;
            Some(self.url(member))
        });
        self.charge(Assignment::Follow {
            epoch: agreed.epoch,
            leader,
        })
        .await;
    }

    async fn lead(self: &Arc<Self>, agreed: &State) {
        let epoch = agreed.epoch;
        if epoch <= self.began_in {
            // Granted to an earlier run of this process. Each run needs a grant of its own, for
            // which everybody says how far it is.
            return;
        }
        // An epoch is opened once, also if this member has stood back in between.
        let has_led = self
            .led
            .borrow()
            .as_ref()
            .is_some_and(|(of, _)| *of >= epoch);
        if has_led || !self.local_voter.take(epoch) {
            return;
        }
        self.renew_once(&Silent::default(), None).await;
        self.local_voter.leased().await;
        let (control, granted) = (self.clone(), agreed.clone());
        let counting = self.on_workers(async move {
            control.count_only(epoch, &granted.in_sync);
            control.await_full_set(&granted, &FullSet::new(control.terms.lease));
        });
        if let Err(why) = counting.await {
            self.local_voter.leave();
            self.led.send_replace(Some((epoch, Err(why))));
            return;
        }
        let (done, led) = oneshot::channel();
        self.charge(Assignment::Lead {
            epoch,
            reach: agreed.reach,
            ack: agreed.ack,
            done,
        })
        .await;
        let led = led
            .await
            .unwrap_or_else(|_| Err("this node is stopping".to_owned()));
        if let Err(why) = &led {
            // It falls silent, and another one is chosen.
            tracing::error!(
                epoch,
                "this node was elected but cannot become the primary: {why}"
            );
            self.local_voter.leave();
        }
        self.led.send_replace(Some((epoch, led)));
    }

    async fn charge(&self, charge: Assignment) {
        if let Some(keeper) = &self.parts.keeper {
            // The keeper is gone only when the node stops.
            keeper.send(charge).await.ok();
        }
    }

    /// One round of questions. Answers are noted whenever they come.
    async fn renew_once(&self, silent: &Silent, floor: Option<Floor>) {
        let Some(epoch) = self.local_voter.holds() else {
            return;
        };
        if let Some(why) = self.cannot_write() {
            return tracing::error!("{why}: this node stops renewing its lease");
        }
        let Ok(members) = self.lease_members().await else {
            return;
        };
        self.local_voter.count_by(members.quorum.clone());
        let sent = Instant::now();
        if members.quorum.contains(self.id)
            && let Some(terms) = self
                .local_voter
                .renew(epoch, members.listed, members.listed)
        {
            let own = (self.id, terms);
            self.local_voter.renewed(epoch, own, sent);
        }
        let voters = members.all.iter();
        let others = voters.filter(|(id, _)| **id != self.id && members.quorum.contains(**id));
        for (id, member) in others {
            if !silent.lock().insert(*id) {
                continue;
            }
            let word = Word {
                to: *id,
                call: WordCall::Renew {
                    epoch,
                    listed: members.listed,
                    trail: self.trail_for(*id),
                    floor: floor.clone(),
                },
            };
            let (links, url) = (self.parts.links.clone(), self.url(member));
            let local_voter = self.local_voter.clone();
            let (deadline, silent) = (self.terms.lease, silent.clone());
            tokio::spawn(async move {
                if let Ok(Some(terms)) = links.ask(&url, &word, deadline).await {
                    silent.lock().remove(&word.to);
                    local_voter.renewed(epoch, (word.to, terms), sent);
                }
            });
        }
    }

    /// Why another member should lead.
    fn cannot_write(&self) -> Option<String> {
        if self.is_unfit() {
            return Some("the other members cannot reach this one".to_owned());
        }
        if watchdog::hangs() {
            return Some("a read, a write or a sync hangs".to_owned());
        }
        if self.data_report.borrow().has_expired(Instant::now()) {
            return Some("the check of the databases hangs".to_owned());
        }
        let hang = deadlines::check_workers().err();
        hang.or_else(|| self.reported(|it| it.cannot_write.clone()))
    }

    /// Acknowledgements of these members count in this epoch, and nobody else's.
    fn count_only(&self, epoch: u64, members: &BTreeSet<MemberId>) {
        let counted_in = self.counted_in.lock();
        let mut counted_in = counted_in;
        // A thread that was held up must not bring back the set of an earlier epoch.
        if epoch >= *counted_in {
            *counted_in = epoch;
            self.parts.followers.count_only(Some(members.clone()));
        }
    }

    /// Also before named databases are enabled, which may happen while a join is undecided.
    fn await_full_set(&self, state: &State, full: &FullSet) {
        if let Some(named) = self.named.get() {
            named.wait_for(state.epoch, full.awaited(state));
            if let Some(before) = state.before.as_ref().filter(|it| it.ack > 0) {
                named.vouch_for(state.epoch, &before.members);
            }
        }
    }

    /// Chooses the candidates. Gives what the replicas hold once writes wait for those; `None` without named databases.
    fn review_full_set(
        &self,
        state: &State,
        full: &mut FullSet,
        replicas: &[Replica],
        asked: Asked,
    ) -> Option<Vec<Seen>> {
        let seen = || self.named().map(|it| it.replicas());
        // A frozen replica stays level while nobody writes to `default`, and writes would wait for it as a candidate.
        let level = replicas
            .iter()
            .filter(|it| it.is_level(state) && state.admits(asked) && !self.is_gone(it));
        full.review(
            state,
            &level.map(|it| it.member).collect(),
            &seen().unwrap_or_default(),
        );
        self.await_full_set(state, full);
        seen()
    }

    async fn keep_in_sync_once(
        &self,
        state: &State,
        reign: &mut Reign,
        counting: &mut Counting,
        full: &mut FullSet,
    ) {
        let asked = self.asked();
        counting.asked = asked;
        self.count_only(state.epoch, &counting.counted(state));
        let (Ok(members), Some(engine)) = (self.members().await, self.parts.engine.get()) else {
            return;
        };
        let head = *engine.head().borrow();
        reign
            .heads
            .note(head.seq, clock::unsigned(head.committed_ms));
        // One that was forgotten may follow still, but nobody will ask it who leads next.
        // One that must never be the primary is taken to be gone, so it leaves the set and does not join.
        // So is one that the others cannot dial, because no election could ask it what it holds.
        let counts = |member: MemberId| {
            members.all.contains_key(&member)
                && !members.is_never_primary(member)
                && !self.is_cut_off(member)
        };
        let replicas = |reign: &Reign| -> Vec<Replica> {
            let mut all = self.see_replicas(state, reign, head);
            all.retain(|it| counts(it.member));
            all
        };
        let (mut joinable, mut company, mut undecided) = (replicas(reign), replicas(reign), None);
        let seen = self.review_full_set(state, full, &joinable, asked);
        if let Some(seen) = &seen {
            let is_member = |it: &Replica| state.in_sync.contains(&it.member);
            joinable.retain(|it| is_member(it) || full.may_join(state, it.member, seen));
            // One that has not reported yet may be about to join. It counts for a higher `ack` only when it is near.
            company.retain(|it| {
                let named = seen.iter().find(|named| named.member == it.member);
                is_member(it)
                    || !state.is_lowered(asked)
                    || named.is_some_and(|named| named.is_near && !named.is_unfit)
            });
            let mut blamed = seen.clone();
            blamed.retain(|it| state.ack == 0 || !self.may_have_delayed(it));
            // As in `default`, a write waits for a member no longer than that member's read lease lasts.
            let readers = self.parts.followers.read_leases_left();
            for it in blamed.iter_mut().filter(|_| state.ack > 0) {
                it.is_unfit |= it.delay > self.terms.reading() && !readers.contains_key(&it.member);
            }
            if let Some(member) = full.worst(state, &blamed) {
                counting.dismiss(state, &joinable, engine.held(), member);
            }
            undecided = full.undecided().map(Wish::Join);
        }
        self.judge_absences(reign, &mut company, &seen.unwrap_or_default());
        // A former member never returns, and an election would wait for it if its successor joined beside it. So it
        // leaves at once, or else a new epoch begins with the successors.
        let former = (state.in_sync.iter()).find(|it| !members.all.contains_key(it));
        let needs_successors = former.is_some_and(|it| state.check_leave(*it).is_err());
        if needs_successors {
            joinable.retain(|it| state.in_sync.contains(&it.member));
        } else if let Some(&former) = former {
            counting.dismiss(state, &joinable, engine.held(), former);
        }
        // With `ack = 0` the set bounds what a failover loses, so no silence is excused.
        if state.ack > 0 && deadlines::workers_are_busy() {
            excuse(&mut joinable, &company);
        }
        counting.election = self.steps(12);
        let wish = counting.next(state, &joinable, engine.held(), reign.since.elapsed());
        let (member, joins) = match wish.or(undecided) {
            None => {
                drop(engine);
                let successors = state.successors(&company).filter(|_| needs_successors);
                let company = state.company(asked, &company, reign.since.elapsed());
                if let Some(company) = company.or(successors) {
                    self.ask_for_epoch(state, reign, company).await;
                }
                return;
            }
            Some(Wish::Join(member)) => (member, true),
            Some(Wish::Leave(member)) => (member, false),
        };
        if joins {
            full.propose(state, member);
            self.await_full_set(state, full);
        } else {
            self.count_only(state.epoch, &counting.counted(state));
            // Writes to named databases wait for the set, so a member stays in it while it may read its own copies.
            let may_read = self
                .parts
                .followers
                .read_leases_left()
                .contains_key(&member);
            if may_read || !counting.may_leave(state, &replicas(reign), engine.held()) {
                return;
            }
        }
        drop(engine);
        let change = InSync {
            epoch: state.epoch,
            revision: state.revision,
            member,
            joins,
        };
        match self.propose(Command::InSync(change)).await {
            Ok(_) => {
                let member = format!("{member:016x}");
                tracing::info!(member, joins, "the in-sync set changed");
            }
            Err(why) => tracing::debug!(why, "the in-sync set did not change"),
        }
    }
}

/// Shortens the silence of each replica to what was judged of it.
fn excuse(replicas: &mut [Replica], judged: &[Replica]) {
    for replica in replicas {
        if let Some(judged) = judged.iter().find(|it| it.member == replica.member) {
            replica.silence = replica.silence.min(judged.silence);
        }
    }
}

impl Control {
    /// Returns the followers, and the members of the in-sync set that have opened no stream.
    fn see_replicas(&self, state: &State, reign: &Reign, head: Head) -> Vec<Replica> {
        let listed = self.parts.followers.status();
        let listed = listed.borrow();
        let mut all: Vec<_> = listed.values().map(|it| reign.see(it, head)).collect();
        for &member in &state.in_sync {
            if member != self.id && all.iter().all(|it| it.member != member) {
                all.push(Replica::unheard(member, reign.since.elapsed()));
            }
        }
        all
    }

    /// Returns true if the lateness of a replica that answers may be that of this node's own workers.
    fn may_have_delayed(&self, seen: &Seen) -> bool {
        deadlines::workers_are_busy()
            && !seen.is_unfit
            && seen.delay < OWN_DELAY_MAX
            && self
                .probes
                .borrow()
                .get(&seen.member)
                .is_some_and(Option::is_some)
    }

    fn judge_absences(&self, reign: &mut Reign, replicas: &mut [Replica], seen: &[Seen]) {
        for replica in replicas {
            let (member, led_for) = (replica.member, reign.since.elapsed());
            replica.silence = replica.silence.min(led_for);
            let is_unfit = seen.iter().any(|it| it.member == member && it.is_unfit);
            // Nobody waits for a replica that has announced its shutdown.
            replica.differs |= is_unfit && self.named().is_some_and(|it| it.is_leaving(member));
            let probes = self.probes.borrow();
            let looked = probes.get(&member).and_then(Option::as_ref);
            let candidacy = looked.map(|it| it.candidacy);
            let is_coming =
                is_expected(replica, led_for) && candidacy.is_some_and(|it| !it.is_draining);
            let signs = Signs {
                is_well: candidacy.is_some_and(|it| !it.is_damaged && !it.is_doubtful),
                is_busy: is_coming
                    || deadlines::workers_are_busy()
                    || looked.is_some_and(|it| it.is_busy),
                is_unfit,
                has_lapsed: self.is_gone(replica),
            };
            reign.absences.judge(replica, signs, Instant::now());
        }
    }

    /// Asks for an epoch in which writes wait for these replicas.
    async fn ask_for_epoch(&self, state: &State, reign: &mut Reign, company: BTreeSet<MemberId>) {
        if Instant::now() < reign.next_count {
            return;
        }
        tracing::info!(
            epoch = state.epoch,
            replicas = company.len(),
            "writes will wait for other replicas"
        );
        if let Err(why) = self.count_on(state.epoch, company).await {
            tracing::warn!("no epoch could be started for the available replicas: {why}");
        }
        reign.next_count = Instant::now() + COUNT_PAUSE;
    }
}

impl Reign {
    fn see(&self, status: &FollowerStatus, head: Head) -> Replica {
        let now = Instant::now();
        let lag_ms = status.lag_ms_at(head.seq, now);
        let lacks_ms = self
            .heads
            .lag_ms(status.applied, clock::unsigned(clock::now_ms()));
        Replica {
            member: status.member,
            is_attached: status.is_attached(),
            differs: status.connected && !status.is_attached(),
            // What it said before may speak of changes that were cut off since.
            applied: match status.heard >= self.since {
                true => status.applied,
                false => Seq::ZERO,
            },
            lag: Duration::from_millis(lag_ms.max(lacks_ms)),
            silence: now.saturating_duration_since(status.heard),
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_replica::ids::{BootId, NodeId};
    use tidegate_replica::source::followers::Followers;

    use super::*;

    #[test]
    fn what_a_replica_said_before_this_node_led_is_not_believed() {
        let (followers, node) = (Followers::new(), NodeId::new("n2").unwrap());
        let stop = CancellationToken::new();
        let boot = BootId::new([1; 16]);
        let attached = followers.attach(&node, boot, Seq::new(9), &stop);
        let status = followers.status().borrow()[&node].clone();
        drop(attached);
        let applied = |since| {
            let reign = Reign {
                epoch: 2,
                since,
                heads: HeadTrail::default(),
                absences: Absences::default(),
                next_count: since,
            };
            reign.see(&status, Head::default()).applied
        };
        assert_eq!(applied(status.heard), Seq::new(9));
        assert_eq!(applied(status.heard + PERIOD), Seq::ZERO);
    }
}
