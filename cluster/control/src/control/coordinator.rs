//! Has the next primary chosen when the present one is missed, or an operator wants another.
//!
//! Runs on every member and acts on the one that leads the consensus. It may be replaced at any
//! moment, or be frozen and go on later: whatever it still does then commits nothing, because the
//! consensus has another leader, and whatever it had members promise does no harm.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::de::DeserializeOwned;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::ballot::{Ballot, Choice};
use super::floor::Outcome;
use super::founding::Member;
use super::hearing::Hearing;
use super::low_disk_failover::low_disk_move;
use super::membership;
use super::quorum::MemberId;
use super::state::{Command, Grant, Loss, Stamp, State};
use super::wire::{
    Answer, CountOn, Looked, Move, Question, RECOVERY_ADVICE, SealedWord, Word, WordCall,
};
use super::{ANSWER_MAX, Control, MOVE_MAX, Members, Wish};

/// When a choice is possible, members that have not answered yet get so long: one of them may be
/// farther.
const STRAGGLERS_MAX: Duration = Duration::from_millis(50);
/// The same where the new primary would otherwise wait for fewer replicas than it should.
const LONELY_MAX: Duration = Duration::from_millis(300);
/// The same for the member that is to lead. It may take a second to apply what it has received.
const WANTED_MAX: Duration = Duration::from_millis(1500);
/// A primary that hands over ends writes and has the other one level within this time, or goes on.
const HAND_OVER_MAX: Duration = Duration::from_secs(8);
/// When no member could take over from a primary with a full disk, it is left alone for so long.
const LOW_DISK_PAUSE: Duration = Duration::from_secs(15);
/// After an attempt that chose nobody the next one waits so long.
const PAUSE: Duration = Duration::from_millis(500);
/// While the primary is heard it is looked this often whether it can go on for everybody.
const SURVEY_PERIOD: Duration = Duration::from_secs(5);

/// See the module's head.
pub(super) struct Coordinator {
    control: Arc<Control>,
    /// The newest epoch that was seen committed, and since when.
    seen: (u64, Instant),
    /// The latest epoch that anybody is known to have promised, or to have in its data.
    highest: u64,
    /// Not before this moment is another attempt made.
    next_try: Instant,
    /// Not before this moment are members asked how they are.
    next_survey: Instant,
    /// What was told last, so that it is told once.
    told: String,
    /// In which epoch members have described losses that the next record must state, and those descriptions.
    unrecorded: (u64, BTreeSet<String>),
}

/// What a choice shall come to, if that is possible.
#[derive(Default)]
struct Wanted {
    primary: Option<MemberId>,
    accepts_loss: bool,
    /// On whom the present primary wants to count, if it stays.
    company: Option<BTreeSet<MemberId>>,
}

/// Why something must be done although nobody asks for it.
enum Need {
    /// A member waits for one.
    AnEpoch,
    /// The primary cannot write.
    LowDisk(Move),
}

impl Coordinator {
    pub(super) fn new(control: Arc<Control>) -> Self {
        let now = Instant::now();
        Self {
            control,
            seen: (0, now),
            highest: 0,
            next_try: now,
            next_survey: now,
            told: String::new(),
            unrecorded: Default::default(),
        }
    }

    pub(super) async fn run(
        mut self,
        wishes: mpsc::Receiver<Wish>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        // Also in the middle of something: others finish it.
        stop.run_until_cancelled(self.coordinate(wishes)).await;
        Ok(())
    }

    async fn coordinate(&mut self, mut wishes: mpsc::Receiver<Wish>) {
        let mut ticks = tokio::time::interval(self.control.terms.renewal() / 4);
        ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                _ = ticks.tick() => self.look_after_the_primary().await,
                Some(wish) = wishes.recv() => self.fulfil(wish).await,
            }
        }
    }

    async fn look_after_the_primary(&mut self) {
        let now = Instant::now();
        let state = self.control.agreed();
        if state.epoch != self.seen.0 {
            self.seen = (state.epoch, now);
        }
        let coordinates = self.control.coordinates();
        if coordinates && now < self.next_try {
            return;
        }
        let is_due = coordinates && (state.epoch == 0 || self.is_missed(&state).await);
        if !is_due {
            self.control.no_primary.send_replace(None);
        }
        if !coordinates {
            return;
        }
        let need = match is_due {
            true => Some(Need::AnEpoch),
            false => self.survey(&state).await,
        };
        let tried = self.next_try;
        let elected = match need {
            None => return,
            Some(Need::AnEpoch) => self.elect(Wanted::default()).await,
            Some(Need::LowDisk(wanted)) => {
                let moved = self.move_to(&wanted).await;
                if moved.is_err() {
                    // It may still be able to write, and each attempt stops it for a while.
                    self.next_survey = Instant::now() + LOW_DISK_PAUSE;
                }
                moved
            }
        };
        if self.next_try != tried {
            // Only the epoch was too low, which is nothing to report.
            return;
        }
        self.next_try = Instant::now() + PAUSE;
        let why = elected.as_ref().err().filter(|_| is_due);
        self.control.no_primary.send_replace(why.cloned());
        if let Err(why) = elected
            && why != self.told
        {
            tracing::warn!("no primary can be elected: {why}");
            self.told = why;
        }
    }

    /// The primary has been silent for too long, here and for a majority.
    async fn is_missed(&mut self, state: &State) -> bool {
        // Who was started since, or has not been asked yet, gives the primary its time.
        let silence = self.control.local_voter.silence(state.epoch);
        let suspicion = self
            .control
            .suspicion(state.primary.filter(|_| silence.is_none()));
        if silence.unwrap_or_else(|| self.seen.1.elapsed()) < suspicion {
            return false;
        }
        let Ok(members) = self.control.members().await else {
            return false;
        };
        let misses = |looked: &Looked| {
            let silence = looked.silence_ms.map(Duration::from_millis);
            silence.is_none_or(|silence| silence >= suspicion)
        };
        let looked = self.look(&members, state.epoch, |all| {
            members
                .quorum
                .is_met(|member| all.get(&member).is_some_and(misses))
        });
        let looked = looked.await;
        members
            .quorum
            .is_met(|member| looked.get(&member).is_some_and(misses))
    }

    /// What a primary that is heard leaves undone.
    ///
    /// The member that led the consensus before may have been cut off in the middle of something. Of changes of
    /// the members the rest is done. But a member that has promised an epoch in which nobody leads
    /// follows nobody: then a new epoch must begin, although the primary is well.
    async fn survey(&mut self, state: &State) -> Option<Need> {
        if Instant::now() < self.next_survey {
            return None;
        }
        self.next_survey = Instant::now() + SURVEY_PERIOD;
        if let Err(why) = self.control.finish_changes().await {
            tracing::warn!("a membership change is not finished: {why}");
        }
        let members = self.control.members().await.ok()?;
        let looked = self.look(&members, state.epoch, |_| false).await;
        if let Some(loss) = self.unrecorded(state.epoch) {
            tracing::warn!("starting a new epoch to record that {loss}");
            return Some(Need::AnEpoch);
        }
        let with_rows = members.all.iter().filter(|(_, member)| !member.is_witness);
        let mut promised =
            with_rows.filter_map(|(id, m)| Some((&m.name, looked.get(id)?.promised)));
        if let Some((node, promised)) = promised.find(|(_, promised)| *promised > state.epoch) {
            tracing::warn!(
                node,
                promised,
                "a member waits for an epoch that was never granted: starting a new epoch"
            );
            return Some(Need::AnEpoch);
        }
        if membership::is_paused(&members.records) {
            return None;
        }
        let free = looked
            .iter()
            .filter_map(|(id, l)| Some((*id, l.free_bytes?)));
        let to = low_disk_move(state, &free.collect())?;
        let to = members.all.get(&to)?.name.clone();
        tracing::warn!(to, "the primary is out of disk space: failing over");
        Some(Need::LowDisk(Move {
            to,
            accepts_loss: false,
            ends_stand_off: false,
        }))
    }

    /// Asks all members what they know, until it is enough or nobody else answers.
    async fn look(
        &mut self,
        members: &Members,
        epoch: u64,
        is_enough: impl Fn(&BTreeMap<MemberId, Looked>) -> bool,
    ) -> BTreeMap<MemberId, Looked> {
        let own = self.control.looked(epoch);
        let mut looked = BTreeMap::from([(self.control.id, own)]);
        let deadline = self.control.terms.renewal();
        let mut answers = self.ask_all::<Looked>(
            members,
            WordCall::Look {
                epoch,
                cut_off: None,
                trail_end: Some(self.control.trail().end()),
            },
            deadline,
        );
        while !is_enough(&looked)
            && let Some((member, answer)) = answers.recv().await
        {
            if !self.control.meets_rival(&answer.trail) {
                looked.insert(member, answer);
            }
        }
        // A member that has not applied the latest grant does not know what its record states.
        let current = looked
            .values()
            .filter(|it| it.primary.is_some_and(|(of, _)| of == epoch));
        if self.unrecorded.0 != epoch {
            self.unrecorded = (epoch, BTreeSet::new());
        }
        self.unrecorded
            .1
            .extend(current.filter_map(|it| it.unrecorded.clone()));
        let promised = looked.values().map(|answer| answer.promised);
        self.highest = promised.fold(self.highest, u64::max);
        looked
    }

    /// Returns the losses that members have described while this epoch was the latest.
    fn unrecorded(&self, epoch: u64) -> Option<String> {
        let (of, losses) = &self.unrecorded;
        (*of == epoch && !losses.is_empty()).then(|| Vec::from_iter(losses.clone()).join("; "))
    }

    /// The same question to every other member; the answers come as they come.
    fn ask_all<A: DeserializeOwned + Send + 'static>(
        &self,
        members: &Members,
        call: WordCall,
        deadline: Duration,
    ) -> mpsc::Receiver<(MemberId, A)> {
        let others = members.all.iter().filter(|(id, _)| **id != self.control.id);
        let (sender, answers) = mpsc::channel(members.all.len().max(1));
        for (id, member) in others {
            let (links, url) = (self.control.parts.links.clone(), self.control.url(member));
            let (word, sender) = (
                Word {
                    to: *id,
                    call: call.clone(),
                },
                sender.clone(),
            );
            tokio::spawn(async move {
                if let Ok(answer) = links.ask(&url, &word, deadline).await {
                    sender.send((word.to, answer)).await.ok();
                }
            });
        }
        answers
    }

    /// Seals the members and grants the next epoch to the one that must have it.
    async fn elect(&mut self, wanted: Wanted) -> Result<Grant, String> {
        self.control.require_settled_history()?;
        let state = self.control.agreed();
        let members = self.control.members().await?;
        let is_ordered = wanted.primary.is_some() && wanted.company.is_none();
        let is_paused = membership::is_paused(&members.records) && !is_ordered;
        // A primary that restarts needs a new epoch, which is no failover.
        let only = state.primary.filter(|_| is_paused);
        if let Some(primary) = only {
            let answers = |all: &BTreeMap<MemberId, Looked>| all.contains_key(&primary);
            if !answers(&self.look(&members, state.epoch, answers).await) {
                return Err(paused(&members, primary));
            }
        }
        self.highest = self.highest.max(self.control.local_voter.promised());
        // A member does not report for an epoch that it knows as granted, which this one may have forgotten.
        self.highest = self.highest.max(self.control.latest_grant() + 1);
        let ballot = Ballot {
            epoch: self.highest.max(state.epoch + 1),
            quorum: members.quorum.clone(),
            candidates: membership::candidates(&members.records, &state, wanted.primary),
            wanted: wanted.primary,
            accepts_loss: wanted.accepts_loss,
            company: wanted.company,
            answers: BTreeMap::new(),
            state,
        };
        let begun = Instant::now();
        let grant = self.vote(ballot, &members, only).await?;
        let name = members.all.get(&grant.primary).map(|m| m.name.clone());
        let name = name.unwrap_or_default();
        let granted = self.control.propose(Command::Grant(grant.clone())).await;
        granted.map_err(|why| format!("epoch {} was not granted: {why}", grant.epoch))?;
        tracing::info!(
            epoch = grant.epoch,
            primary = name,
            ack = grant.ack,
            took_ms = begun.elapsed().as_millis() as u64,
            "granted"
        );
        self.told.clear();
        Ok(grant)
    }

    /// Collects promises until a member may lead, and until the old lease is over. `only` is the one member that may be
    /// chosen while automatic failover is paused.
    async fn vote(
        &mut self,
        mut ballot: Ballot,
        members: &Members,
        only: Option<MemberId>,
    ) -> Result<Grant, String> {
        let epoch = ballot.epoch;
        let patience = (self.control.terms.hold() * 2).max(self.control.steps(10));
        let deadline = Instant::now() + patience;
        // This is taken now, so that a promise that hangs does not prolong the wait for itself.
        let answering = self.control.steps(2);
        let accepts_loss = ballot.accepts_loss;
        let mut hearing = Hearing::new(&self.control, members);
        let seal = WordCall::Seal {
            epoch,
            accepts_loss,
            awaits_readers: true,
            trail: self.control.trail(),
        };
        let mut answers = self.ask_all::<SealedWord>(members, seal, patience);
        let own = self.control.clone();
        let mut own = tokio::spawn(async move { own.seal(epoch, accepts_loss).await });
        let (mut own_is_over, mut others_are_over, mut possible_since) = (false, false, None);
        loop {
            hearing.compare(&self.control, members, None).await?;
            let is_over = own_is_over && others_are_over;
            let outcome = hearing.judge(&ballot).and_then(|outcome| match only {
                Some(only) if only != outcome.choice.grant.primary => Err(paused(members, only)),
                _ => Ok(outcome),
            });
            // A witness may be the only one that knows the floor.
            let is_complete = ballot.is_complete()
                && (ballot.wanted.is_some() || hearing.has_all_floors(&ballot));
            let wait_until = match outcome.as_ref().map(|it| &it.choice) {
                Ok(choice) if is_over || is_complete => due(choice, None),
                Ok(choice) => {
                    let since = *possible_since.get_or_insert_with(Instant::now);
                    let others = match ballot.wanted {
                        Some(wanted) if !ballot.answers.contains_key(&wanted) => WANTED_MAX,
                        // A sound member may still answer.
                        _ if hearing
                            .candidacies
                            .get(&choice.grant.primary)
                            .is_some_and(|it| it.is_last_resort) =>
                        {
                            WANTED_MAX
                        }
                        _ if choice.is_lowered && ballot.company.is_none() => LONELY_MAX,
                        _ => STRAGGLERS_MAX,
                    };
                    due(choice, Some(since + others.max(answering)))
                }
                Err(why)
                    if is_over && !members.quorum.is_met(|id| ballot.answers.contains_key(&id)) =>
                {
                    return Err(format!("{why}. {RECOVERY_ADVICE}"));
                }
                Err(why) if is_over => {
                    self.note_reach(&ballot, &hearing)?;
                    return Err(why.clone());
                }
                Err(_) => deadline,
            };
            if Instant::now() >= wait_until {
                self.note_reach(&ballot, &hearing)?;
                let outcome = outcome?;
                let grant = Some(&outcome.choice.grant);
                if hearing.compare(&self.control, members, grant).await? {
                    continue;
                }
                return self
                    .conclude(&ballot, members, &hearing, outcome, only)
                    .await;
            }
            tokio::select! {
                answer = &mut own, if !own_is_over => {
                    own_is_over = true;
                    match answer.map_err(|error| error.to_string()).flatten() {
                        Ok(own) => hearing.note(&mut ballot, self.control.id, own),
                        // The others may be enough.
                        Err(why) => tracing::warn!("this member cannot promise an epoch: {why}"),
                    }
                }
                answer = answers.recv(), if !others_are_over => match answer {
                    Some((member, answer)) => {
                        self.highest = self.highest.max(answer.promised);
                        hearing.note(&mut ballot, member, answer);
                    }
                    None => others_are_over = true,
                },
                () = tokio::time::sleep_until(wait_until.into()) => {}
            }
        }
    }

    /// Settles who leads in view of the named databases, and tells that member of a loss.
    async fn conclude(
        &self,
        ballot: &Ballot,
        members: &Members,
        hearing: &Hearing,
        outcome: Outcome,
        only: Option<MemberId>,
    ) -> Result<Grant, String> {
        let (control, grant) = (&self.control, outcome.choice.grant);
        let (extents, candidacies) = (&hearing.extents, &hearing.candidacies);
        let grant = control
            .with_all_databases(ballot, members, grant, extents, candidacies)
            .await?;
        if let Some(only) = only.filter(|only| *only != grant.primary) {
            return Err(paused(members, only));
        }
        let mut losses = Vec::from_iter(outcome.loss);
        losses.extend(self.unrecorded(ballot.state.epoch));
        let mut loss = Loss::None;
        if !losses.is_empty() {
            (hearing.tell_loss(control, members, &grant, losses.join("; "))).await?;
            loss = Loss::Recorded;
        }
        if ballot.accepts_loss {
            loss = Loss::Accepted;
        }
        let nonce = getrandom::u64().map_err(|error| error.to_string())?;
        let stamp = Some(Stamp { nonce, loss });
        Ok(Grant { stamp, ..grant })
    }

    /// Data that is of a later epoch than the one asked for: once more, with a higher one. It
    /// happens to clusters that were static before, and to those that recover from a lost quorum.
    fn note_reach(&mut self, ballot: &Ballot, hearing: &Hearing) -> Result<(), String> {
        let holdings = ballot.answers.values().filter_map(|a| a.holding.as_ref());
        let newest = holdings
            .map(|holding| holding.reach.0)
            .fold(hearing.evidence.floor.epoch, u64::max);
        let recovers_in = hearing.recovers_in.filter(|_| ballot.state.epoch == 0);
        let lowest = (newest + 1).max(recovers_in.unwrap_or(0));
        if lowest <= ballot.epoch {
            return Ok(());
        }
        self.highest = self.highest.max(lowest);
        self.next_try = Instant::now();
        Err(format!("the data already belongs to epoch {newest}"))
    }

    async fn fulfil(&mut self, wish: Wish) {
        match wish {
            Wish::Move(wanted, answer) => {
                let begun = Instant::now();
                match self.move_to(&wanted).await {
                    Ok(grant) => self.tell_when_it_leads(grant, wanted.to, begun, answer),
                    Err(why) => drop(answer.send(Err(why))),
                }
            }
            Wish::Count(wanted, answer) => {
                let counted = self.count(wanted).await;
                answer.send(counted).ok();
            }
            Wish::Dismiss(name, answer) => {
                let dismissed = self.control.take_out(&name).await;
                answer.send(dismissed).ok();
            }
            Wish::Change(probed, answer) => {
                let progress = self.control.step(*probed).await;
                answer.send(progress).ok();
            }
            Wish::Admit(newcomer, url, answer) => {
                let admitted = self.control.admit(&newcomer, url).await;
                answer.send(admitted).ok();
            }
        }
    }

    /// It may fail to lead, and then it must be missed here: nobody waits for it but who asked.
    fn tell_when_it_leads(
        &self,
        grant: Grant,
        wanted: String,
        begun: Instant,
        answer: oneshot::Sender<Answer>,
    ) {
        let (control, tasks) = (self.control.clone(), &self.control.parts.tasks);
        let stop = tasks.stopping();
        tasks.spawn_short(async move {
            let moved = control.moved(&grant, &wanted, begun);
            if let Some(moved) = stop.run_until_cancelled(moved).await {
                answer.send(moved).ok();
            }
        });
    }

    /// Hands the role over: writes end on the old one, the new one gets them all, and is granted
    /// the next epoch.
    async fn move_to(&mut self, wanted: &Move) -> Result<Grant, String> {
        let members = self.control.members().await?;
        let state = self.control.agreed();
        let Some((to, member)) = members.named(&wanted.to) else {
            return Err(format!("{} is not a member of this cluster", wanted.to));
        };
        if member.is_witness {
            return Err(format!("{} is a witness and holds no rows", wanted.to));
        }
        if members.is_never_primary(to) && !wanted.accepts_loss {
            return Err(format!(
                "{0} is a read replica, or is kept from becoming the primary: run `tidegate members promote {0}` first",
                wanted.to
            ));
        }
        if state.primary == Some(to)
            && !wanted.ends_stand_off
            && self
                .control
                .local_voter
                .silence(state.epoch)
                .is_some_and(is_short)
        {
            return Err(format!("{} is already the primary", wanted.to));
        }
        let old = state
            .primary
            .and_then(|id| Some((id, members.all.get(&id)?)));
        if let Some((id, old)) = old.filter(|(id, _)| *id != to) {
            let ready = self.hand_over(id, old, wanted, &state).await;
            if let Err(why) = ready
                && !wanted.accepts_loss
                && !self.is_missed(&state).await
            {
                return Err(why);
            }
        }
        self.elect_as_ordered(to, wanted.accepts_loss).await
    }

    /// The old primary's last change of the in-sync set may be committed during the vote, which voids it.
    async fn elect_as_ordered(
        &mut self,
        to: MemberId,
        accepts_loss: bool,
    ) -> Result<Grant, String> {
        let wanted = || Wanted {
            primary: Some(to),
            accepts_loss,
            company: None,
        };
        let before = self.control.agreed();
        let elected = self.elect(wanted()).await;
        let after = self.control.agreed();
        match elected {
            Err(_) if after.epoch == before.epoch && after.revision != before.revision => {
                self.elect(wanted()).await
            }
            elected => elected,
        }
    }

    /// The same primary goes on in a new epoch, with others.
    async fn count(&mut self, wanted: CountOn) -> Answer {
        let state = self.control.agreed();
        if state.epoch != wanted.epoch {
            return Err(format!("epoch {} is over", wanted.epoch));
        }
        let grant = self.elect(Wanted {
            primary: state.primary,
            accepts_loss: false,
            company: Some(wanted.members),
        });
        grant.await.map(|grant| format!("epoch {}", grant.epoch))
    }

    /// Waits until the old primary has ended writes, but not if it is missed meanwhile.
    async fn hand_over(&mut self, id: MemberId, old: &Member, to: &Move, state: &State) -> Answer {
        let question = Question::HandOver { to: to.to.clone() };
        let control = self.control.clone();
        let ready = control.ask(id, old, &question, HAND_OVER_MAX);
        tokio::pin!(ready);
        loop {
            tokio::select! {
                ready = &mut ready => return ready,
                () = tokio::time::sleep(control.terms.renewal()) => {}
            }
            if self.is_missed(state).await {
                return Err(format!("{} does not answer", old.name));
            }
        }
    }
}

impl Control {
    /// Waits until the one that was chosen leads, and says for how long nobody did.
    async fn moved(&self, grant: &Grant, wanted: &str, begun: Instant) -> Answer {
        let members = self.members().await?;
        let chosen = members.all.get(&grant.primary);
        let chosen = chosen.ok_or("the elected node is no longer a member")?;
        let question = Question::Lead { epoch: grant.epoch };
        self.ask(grant.primary, chosen, &question, MOVE_MAX).await?;
        let text = format!(
            "{} is the primary in epoch {}; writes were paused for {} ms",
            chosen.name,
            grant.epoch,
            begun.elapsed().as_millis()
        );
        match chosen.name == wanted {
            true => Ok(text),
            false => Err(format!(
                "{text}. {wanted} was behind it or not in sync: try again when `tidegate members` shows it in sync"
            )),
        }
    }

    /// Asks a member, which may be this one.
    async fn ask(
        &self,
        id: MemberId,
        member: &Member,
        question: &Question,
        deadline: Duration,
    ) -> Answer {
        // By its address even if it is this one: there is one way only.
        let answer: Result<Answer, _> = self
            .parts
            .links
            .ask(&self.url(member), question, deadline)
            .await;
        answer.unwrap_or_else(|error| Err(format!("{} ({id:016x}): {error}", member.name)))
    }
}

/// When a choice may be carried out: after the old lease, and after whatever else is waited for.
fn due(choice: &Choice, stragglers: Option<Instant>) -> Instant {
    let latest = [choice.not_before, stragglers].into_iter().flatten().max();
    latest.unwrap_or_else(Instant::now)
}

fn paused(members: &Members, primary: MemberId) -> String {
    let name = members.all.get(&primary).map_or("the primary", |m| &m.name);
    format!(
        "automatic failover is paused, and {name} is unavailable. Start it, run `tidegate switchover --to NODE`, or \
         run `tidegate members resume`"
    )
}

fn is_short(silence: Duration) -> bool {
    silence < ANSWER_MAX
}
