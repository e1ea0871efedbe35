//! What other nodes may ask of this one.
//!
//! Served on the peer address beside replication. A node of a static cluster answers too: whether
//! it leads in the place of a primary that steps down for it, and whose turn it is to compact.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use openraft::error::RaftError;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::control_server::{Control as Served, ControlServer};
use tidegate_replica::previous_release::{self, Level};
use tidegate_replica::source::caller::Caller;
use tokio::sync::{mpsc, oneshot};
use tonic::service::Routes;
use tonic::service::interceptor::InterceptedService;
use tonic::{Request, Response, Status};

use super::assignment::Assignment;
use super::ballot::Holding;
use super::lease::Terms;
use super::preference::Candidacy;
use super::quorum::MemberId;
use super::voter::Promised;
use super::wire::{
    Answer, Consensus, ConsensusCall, CountOn, Looked, Move, NOT_COORDINATOR, Question, SealedWord,
    Word, WordCall,
};
use super::{Control, MOVE_MAX, Wish};
use crate::compaction::turns::Turns;
use crate::orders::{self, AdminCommand, Asked, Outcome};

/// See the module's head.
#[derive(Clone)]
pub struct Service {
    /// In a managed cluster.
    pub control: Option<Arc<Control>>,
    /// The keeper of this node's role.
    pub orders: mpsc::Sender<Asked>,
}

type Reply = Result<Response<pb::ControlMessage>, Status>;

impl Service {
    /// Returns what is served on the peer address, including the turns to compact.
    pub fn routes_with(self, turns: Arc<Turns>) -> Routes {
        let add = move |mut request: Request<()>| {
            request.extensions_mut().insert(turns.clone());
            Ok::<_, Status>(request)
        };
        Routes::new(InterceptedService::new(self.server(), add))
    }

    fn server(self) -> ControlServer<Self> {
        ControlServer::new(self)
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
    }

    fn control(&self) -> Result<&Arc<Control>, Status> {
        let absent = || Status::unavailable("this node belongs to no managed cluster");
        self.control.as_ref().ok_or_else(absent)
    }

    /// The control plane of this very member.
    fn addressed(&self, to: MemberId) -> Result<&Arc<Control>, Status> {
        let control = self.control()?;
        match control.id == to {
            true => Ok(control),
            false => Err(Status::failed_precondition(
                "the request is for another member, whose address this one now has",
            )),
        }
    }

    /// The same, of a member that still takes part: one that a recovery has left behind votes for nothing.
    fn voting(&self, to: MemberId) -> Result<&Arc<Control>, Status> {
        let control = self.addressed(to)?;
        control
            .outranked()
            .map_or(Ok(control), |why| Err(Status::failed_precondition(why)))
    }

    /// A primary of a static cluster has stepped down for this node.
    async fn take_over(&self, from: String, seq: u64) -> Answer {
        let told = orders::ask(&self.orders, AdminCommand::TakeOver { from, seq }).await?;
        match told.outcome {
            Outcome::Done => Ok(told.message),
            // The one that asks must not lead again beside it.
            Outcome::Failed if told.leads == Some(true) => Ok(told.message),
            Outcome::Refused | Outcome::Failed => Err(told.message),
        }
    }
}

#[tonic::async_trait]
impl Served for Service {
    async fn consensus(&self, request: Request<pb::ControlMessage>) -> Reply {
        let (
            caller,
            Consensus {
                to,
                call,
                trail,
                applied,
            },
        ) = hear(request)?;
        let control = self.voting(to)?;
        if caller.vouched.is_some()
            && let Some(speaker) = control.name_of(candidate(&call)).await
        {
            caller.check(&speaker)?;
        }
        control
            .screen(&call, &trail, applied)
            .map_err(Status::failed_precondition)?;
        let raft = &control.raft;
        match call {
            ConsensusCall::Vote(vote) => {
                let answer: Result<_, RaftError<MemberId>> = raft.vote(vote).await;
                encode(&answer)
            }
            ConsensusCall::Append(mut entries) => {
                // After a fork such a commit can have a later term, and openraft would try to apply backwards.
                entries
                    .leader_commit
                    .take_if(|it| control.has_applied(it.index));
                encode(&raft.append_entries(entries).await)
            }
            ConsensusCall::Snapshot(part) => encode(&raft.install_snapshot(part).await),
        }
    }

    async fn lease(&self, request: Request<pb::ControlMessage>) -> Reply {
        let name = request.get_ref().node.clone();
        let (caller, Word { to, call }) = hear(request)?;
        let control = match call {
            WordCall::Look { .. } => self.addressed(to)?,
            _ => self.voting(to)?,
        };
        match call {
            WordCall::Renew {
                epoch,
                listed,
                trail,
                floor,
            } => {
                control
                    .require_same_history(&trail)
                    .map_err(Status::failed_precondition)?;
                let ours = control.lease_members().await.map_err(Status::unavailable)?;
                if caller.vouched.is_some() {
                    let primary = control.primary_of(epoch).await;
                    match primary.and_then(|primary| ours.all.get(&primary)) {
                        Some(primary) => caller.check(&primary.name)?,
                        // Who leads in it cannot be told, so nobody is held off.
                        None => return encode(&None::<Terms>),
                    }
                }
                let terms = control.local_voter.renew(epoch, listed, ours.listed);
                if terms.is_some() && control.may_follow(&trail) {
                    control.trust_primary(epoch);
                    control.note_floor(&floor.unwrap_or_default());
                }
                encode(&terms)
            }
            WordCall::Lineage => encode(&control.lineage().await),
            WordCall::Contest { from, trail } => {
                caller.check(&from.1.name)?;
                control.note_contender(from.0, from.1, &trail);
                encode(&control.lineage().await)
            }
            WordCall::Compare { floor } => {
                let own = control.clone();
                let lacks = control
                    .on_workers(async move { own.compare_with(&floor).await })
                    .await;
                encode(&lacks.map_err(Status::unavailable)?)
            }
            WordCall::Loss { epoch, loss } => {
                if epoch == control.local_voter.promised() {
                    control.rollback.send_replace((epoch, loss));
                }
                encode(&())
            }
            WordCall::Look {
                epoch,
                cut_off,
                trail_end,
            } => {
                if let Some(member) = cut_off {
                    if let Some(record) = control.records().get(&member) {
                        caller.check(&record.member.name)?;
                    }
                    control.note_cut_off(member);
                }
                control.note_caller(name);
                control.refresh_report().await;
                let mut looked = control.looked(epoch);
                looked.trail = looked.trail.since(trail_end.unwrap_or(u64::MAX));
                encode(&looked)
            }
            WordCall::Seal {
                epoch,
                accepts_loss,
                awaits_readers,
                trail,
            } => {
                control
                    .require_same_history(&trail)
                    .map_err(Status::failed_precondition)?;
                let sealed = control.seal(epoch, accepts_loss).await;
                let sealed = sealed.map_err(Status::unavailable)?;
                previous_release::outwait(awaits_readers, sealed.readers.values()).await;
                encode(&sealed)
            }
            WordCall::Read {
                epoch,
                reader,
                trail,
            } => {
                control
                    .require_same_history(&trail)
                    .map_err(Status::failed_precondition)?;
                let reader = control.reader(&caller, reader)?;
                encode(&control.grant_read_lease(epoch, reader).await)
            }
            WordCall::Return { reader } => {
                control.take_back_read_lease(control.reader(&caller, reader)?);
                encode(&())
            }
        }
    }

    async fn ask(&self, request: Request<pb::ControlMessage>) -> Reply {
        let turns = request.extensions().get::<Arc<Turns>>().cloned();
        let (caller, question) = hear(request)?;
        if let Some(speaker) = speaker_of(&question) {
            caller.check(speaker)?;
        }
        let is_light = needs_no_database(&question);
        let answering = self.clone().answer(caller, question, turns);
        match self.control.as_ref().filter(|_| !is_light) {
            Some(control) => control
                .on_workers(answering)
                .await
                .map_err(Status::unavailable)?,
            None => answering.await,
        }
    }
}

/// Returns whether a question only waits for Raft or for another task, so that the control thread may answer it.
fn needs_no_database(question: &Question) -> bool {
    matches!(
        question,
        Question::Propose(_)
            | Question::Admit(_)
            | Question::Dismiss { .. }
            | Question::Move(_)
            | Question::Count(_)
            | Question::HandOver { .. }
            | Question::Lead { .. }
    )
}

impl Service {
    async fn answer(self, caller: Caller, question: Question, turns: Option<Arc<Turns>>) -> Reply {
        if let Question::Turn { node, need } = question {
            return encode(&turns.is_some_and(|it| it.ask(&node, need)));
        }
        if let Question::TakeOver { from, seq } = question {
            return encode(&self.take_over(from, seq).await);
        }
        let control = self.control()?;
        match question {
            Question::Meet { name } => encode(&control.greeting(&name).await),
            Question::Change(change) => encode(&control.probe_and_step(change).await),
            Question::Survey => encode(&control.survivor().await),
            Question::Recover(intention) => {
                caller.check(&intention.by)?;
                encode(&control.leave_for(intention).await)
            }
            // Nothing is passed on: two members may each take the other for the leader.
            Question::Propose(_)
            | Question::Admit(_)
            | Question::Dismiss { .. }
            | Question::Move(_)
            | Question::Count(_)
                if !control.coordinates() =>
            {
                encode(&not_leader())
            }
            Question::Propose(command) => encode(&control.propose(command).await),
            Question::Admit(newcomer) => encode(
                &control
                    .wish(|answer| Wish::Admit(newcomer, None, answer))
                    .await,
            ),
            Question::Dismiss { name } => {
                encode(&control.wish(|answer| Wish::Dismiss(name, answer)).await)
            }
            Question::Move(wanted) => {
                encode(&control.wish(|answer| Wish::Move(wanted, answer)).await)
            }
            Question::Count(wanted) => {
                encode(&control.wish(|answer| Wish::Count(wanted, answer)).await)
            }
            Question::HandOver { to } => encode(&control.hand_over(to).await),
            Question::Lead { epoch } => encode(&control.wait_to_lead(epoch).await),
            Question::TakeOver { .. } | Question::Turn { .. } => {
                Err(Status::internal("answered above"))
            }
        }
    }
}

/// The member that wants to lead the consensus, or does.
fn candidate(call: &ConsensusCall) -> Option<MemberId> {
    let vote = match call {
        ConsensusCall::Vote(asked) => &asked.vote,
        ConsensusCall::Append(entries) => &entries.vote,
        ConsensusCall::Snapshot(part) => &part.vote,
    };
    vote.leader_id().voted_for()
}

/// The node that a question says it comes from.
fn speaker_of(question: &Question) -> Option<&str> {
    match question {
        Question::Meet { name } => Some(name),
        Question::Admit(newcomer) => Some(&newcomer.name),
        Question::TakeOver { from, .. } => Some(from),
        Question::Turn { node, .. } => Some(node),
        _ => None,
    }
}

impl Control {
    /// Of a member; one that this node has not heard of yet has none.
    async fn name_of(&self, member: Option<MemberId>) -> Option<String> {
        let members = self.members().await.ok()?;
        members.all.get(&member?).map(|member| member.name.clone())
    }

    /// Who leads in an epoch. A new primary asks for its lease at once, perhaps before this member has
    /// heard of the epoch: so it waits for a moment.
    async fn primary_of(&self, epoch: u64) -> Option<MemberId> {
        let mut state = self.state.clone();
        let heard = state.wait_for(|agreed| agreed.epoch >= epoch);
        let agreed = tokio::time::timeout(self.terms.renewal(), heard).await;
        let agreed = agreed.ok()?.ok()?;
        agreed.primary.filter(|_| agreed.epoch == epoch)
    }

    /// What this member knows of the primary of an epoch.
    pub(super) fn looked(&self, epoch: u64) -> Looked {
        let silence = self.local_voter.silence(epoch);
        let disk = self.parts.status.borrow().disk;
        let no_primary = self.no_primary.borrow().clone();
        let agreed = self.agreed();
        let candidacy = self.data_report.borrow().candidacy_at(Instant::now());
        Looked {
            primary: agreed.primary.map(|id| (agreed.epoch, id)),
            candidacy,
            floor: Some(self.floor()),
            trail: self.trail(),
            unrecorded: self.unrecorded(),
            is_busy: tidegate_node::deadlines::workers_are_busy(),
            level: Level,
            pace: self.pace(),
            lease: self.terms.lease,
            members: self.committed_list(),
            unreached: self.unreached(),
            outranked_by: *self.outranked_by.borrow(),
            no_primary: no_primary.filter(|_| self.coordinates()),
            free_bytes: (disk.total_bytes > 0).then_some(disk.free_bytes),
            promised: self.local_voter.promised(),
            silence_ms: silence.map(|s| u64::try_from(s.as_millis()).unwrap_or(u64::MAX)),
        }
    }

    /// Promises an epoch, durably, then stops following and says how far this node is.
    pub(super) async fn seal(
        self: &Arc<Self>,
        epoch: u64,
        accepts_loss: bool,
    ) -> Result<SealedWord, String> {
        let listed = self.members().await?.listed;
        let control = self.clone();
        let promise = move || control.local_voter.promise(epoch, listed);
        let promised = tokio::task::spawn_blocking(promise).await;
        let promised = promised.map_err(|error| error.to_string())?;
        let promised = promised.map_err(|error| error.to_string())?;
        self.end_read_lease();
        if accepts_loss {
            self.loss_accepted.send_replace(epoch);
        }
        let control = self.clone();
        self.on_workers(async move { control.rest(epoch, promised, accepts_loss).await })
            .await
    }

    /// Stops following after a promise, and says how far this node is.
    async fn rest(&self, epoch: u64, promised: Promised, accepts_loss: bool) -> SealedWord {
        let mut holding: Option<Holding> = match &self.parts.keeper {
            Some(keeper) if promised.epoch == epoch => {
                let (done, rested) = oneshot::channel();
                keeper.send(Assignment::Rest { epoch, done }).await.ok();
                rested.await.ok().flatten()
            }
            _ => None,
        };
        if let Some(holding) = &mut holding {
            let asked = self.asked();
            // An operator who accepts a loss wants the survivors to take writes.
            let must_go_on = accepts_loss && self.cluster.ack.is_none();
            (holding.ack, holding.goes_on) = (asked.ack, asked.goes_on || must_go_on);
            holding.is_fit &= !self.is_unfit() && !tidegate_engine::watchdog::hangs();
            // One database must not stop the others where no member can have more of it, or an operator has decided.
            let is_alone = self
                .agreed()
                .holders()
                .iter()
                .all(|it| it.members.iter().eq([&self.id]));
            // The first election needs every member, and compares each database itself.
            let is_compared = self.agreed().epoch == 0;
            if let Some(why) = self
                .named()
                .and_then(|it| it.unsound())
                .filter(|_| !accepts_loss && !is_alone && !is_compared)
            {
                tracing::warn!("this member cannot be elected: {why}");
                holding.is_sound = false;
            }
        }
        SealedWord {
            readers: self.read_leases_left(),
            trail: self.trail().since(u64::MAX),
            is_foreign: holding
                .as_ref()
                .is_some_and(|it| self.is_foreign(it.reach.0)),
            floor: Some(self.floor()),
            candidacy: self.weigh_damage(holding.as_mut()),
            extent: self.named().map(|it| it.extent()),
            recovers_in: self.outset.first_epoch.filter(|_| self.agreed().epoch == 0),
            promised: promised.epoch,
            hold_left_ms: u64::try_from(promised.hold_left.as_millis()).unwrap_or(u64::MAX) + 1,
            holding,
        }
    }

    /// Makes a damaged or edited copy unsound. The candidacy says whether its position counts nevertheless.
    fn weigh_damage(&self, holding: Option<&mut Holding>) -> Candidacy {
        let mut candidacy = self.candidacy();
        let has_stalled = self.parts.status.borrow().stalled.is_some();
        candidacy.is_stalled = has_stalled
            && !candidacy.is_damaged
            && (self.parts.engine.get()).is_some_and(|it| it.rolled_back().is_none());
        if let Some(holding) = holding.filter(|_| candidacy.is_damaged || self.is_edited()) {
            candidacy.is_last_resort = std::mem::take(&mut holding.is_sound);
        }
        candidacy
    }

    /// Has the coordinator of this node do something.
    pub(super) async fn wish(&self, wish: impl FnOnce(oneshot::Sender<Answer>) -> Wish) -> Answer {
        let (answer, answered) = oneshot::channel();
        let busy = |_| "the coordinator is overloaded; try again".to_owned();
        self.wishes.try_send(wish(answer)).map_err(busy)?;
        answered
            .await
            .map_err(|_| "this node is stopping".to_owned())?
    }

    /// Another node shall lead: an operator's wish, from any member.
    pub async fn move_to(&self, to: &str, accepts_loss: bool) -> Result<String, String> {
        let wanted = Move {
            to: to.to_owned(),
            accepts_loss,
            ends_stand_off: false,
        };
        match self.stand_off() {
            Some(why) => self.end_stand_off(why, wanted).await,
            None => self.order_move(wanted).await,
        }
    }

    pub(super) async fn order_move(&self, wanted: Move) -> Answer {
        let question = Question::Move(wanted.clone());
        self.order(&question, |answer| Wish::Move(wanted, answer))
            .await
    }

    /// This primary wants to count on others than now.
    pub(super) async fn count_on(&self, epoch: u64, members: BTreeSet<MemberId>) -> Answer {
        let wanted = CountOn { epoch, members };
        match self.coordinates() {
            true => self.wish(|answer| Wish::Count(wanted, answer)).await,
            false => self.ask_leader(&Question::Count(wanted), MOVE_MAX).await,
        }
    }

    /// A member will not come back: an operator's word, to any member.
    pub async fn dismiss(&self, name: &str) -> Result<String, String> {
        let name = name.to_owned();
        let question = Question::Dismiss { name: name.clone() };
        self.order(&question, |answer| Wish::Dismiss(name, answer))
            .await
    }

    /// Ends writes here, and answers when `to` holds them all.
    async fn hand_over(&self, to: String) -> Answer {
        let keeper = self
            .parts
            .keeper
            .as_ref()
            .ok_or("a witness cannot hand over the primary role")?;
        let (done, ready) = oneshot::channel();
        keeper.send(Assignment::HandOver { to, done }).await.ok();
        ready
            .await
            .map_err(|_| "this node is stopping".to_owned())?
    }

    /// Answers when this node leads in an epoch, or will not.
    async fn wait_to_lead(&self, epoch: u64) -> Answer {
        let mut led = self.led.subscribe();
        let known = led.wait_for(|led| led.as_ref().is_some_and(|(of, _)| *of >= epoch));
        let known = tokio::time::timeout(MOVE_MAX, known).await;
        let known = known.map_err(|_| format!("{} is not the primary yet", self.name))?;
        let known = known.map_err(|_| "this node is stopping".to_owned())?;
        match &*known {
            Some((of, outcome)) if *of == epoch => outcome.clone().map(|()| String::new()),
            _ => Err(format!("epoch {epoch} is over")),
        }
    }
}

fn not_leader() -> Answer {
    Err(NOT_COORDINATOR.to_owned())
}

/// Who asks, and what. A peer that has a certificate must say which node it is, and be it.
fn hear<T: DeserializeOwned>(request: Request<pb::ControlMessage>) -> Result<(Caller, T), Status> {
    let caller = Caller::of(&request);
    let pb::ControlMessage { body, node } = request.into_inner();
    caller.check(&node)?;
    let question = serde_json::from_slice(&body);
    let question = question.map_err(|error| Status::invalid_argument(error.to_string()))?;
    Ok((caller, question))
}

fn encode(answer: &impl Serialize) -> Reply {
    let body = serde_json::to_vec(answer).map_err(|error| Status::internal(error.to_string()))?;
    let node = String::new();
    Ok(Response::new(pb::ControlMessage { body, node }))
}
