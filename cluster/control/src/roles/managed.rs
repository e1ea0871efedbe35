//! Doing what the members decided: see [`Assignment`].
//!
//! Here nobody is asked and nothing is weighed. Charges come in the order in which things were agreed on, but a
//! question may be late; so each names its epoch, and a node that has begun to serve in an epoch does not rest for it
//! any more.

use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::openings;
use tidegate_engine::{Engine, NextEpoch, Seq};
use tidegate_node::blocking::blocking;
use tidegate_node::error::Error;
use tidegate_node::status;
use tidegate_replica::ids::NodeId;

use super::damage::{loses_commits, resume_writes};
use super::{IN_A_MOMENT, RoleKeeper, Task};
pub use crate::control::assignment::Assignment;
use crate::control::ballot::Holding;
use crate::control::recovery;
use crate::control::succession::is_doubtful;
use crate::roles::peer_conflicts::Verdict;

/// A replica that is asked how far it is gets so long to apply what it has received. What it
/// applies later does no harm, but may have to be quarantined.
const REST_MAX: Duration = Duration::from_secs(1);
/// The next primary must be level within this time after writes have ended.
const LEVEL_MAX: Duration = Duration::from_secs(5);
/// A damaged primary waits only this long, if it can hand over without that.
const DAMAGED_LEVEL_MAX: Duration = Duration::from_millis(1500);
/// A handover waits this long for the slot of the next primary, while writes go on.
const SLOT_MAX: Duration = Duration::from_secs(2);
/// Open transactions hold a handover up for so long.
const TRANSACTIONS_MAX: Duration = Duration::from_secs(1);
/// So do named databases that the next primary has yet to attach to.
const NAMED_MAX: Duration = Duration::from_secs(1);
/// And then statements that are under way.
const ANSWERS_MAX: Duration = Duration::from_millis(500);
/// Less than clients wait: where a handover is stuck, transactions that read begin again.
const WINDING_DOWN_MAX: Duration = Duration::from_secs(3);
/// If nobody was chosen by then the old primary goes on.
const GO_ON_AFTER: Duration = Duration::from_secs(10);

impl RoleKeeper {
    /// Does it. An error if the node is left without a role.
    pub(super) async fn obey(&mut self, charge: Assignment) -> Result<(), Error> {
        match charge {
            Assignment::Lead {
                epoch,
                reach,
                ack,
                done,
            } => {
                let led = self.lead_in(epoch, reach, ack).await?;
                done.send(led).ok();
            }
            Assignment::Follow { epoch, leader } => self.follow_in(epoch, leader).await?,
            Assignment::Rest { epoch, done } => {
                let holding = self.rest(epoch).await?;
                done.send(holding).ok();
            }
            Assignment::HandOver { to, done } => {
                // Whatever was handed over before is over.
                drop(self.going_on.take());
                let level = self.end_writes(&to).await;
                match (&level, self.parts.slot.get()) {
                    (Ok(_), _) => self.go_on_if_nothing_happens(),
                    (Err(_), Some(engine)) => resume_writes(&engine),
                    (Err(_), None) => {}
                }
                let at = level.map(|seq| format!("{to} has caught up at {seq}"));
                done.send(at).ok();
            }
        }
        Ok(())
    }

    async fn lead_in(
        &mut self,
        epoch: u64,
        reach: (u64, u64),
        ack: u64,
    ) -> Result<Result<(), String>, Error> {
        if reach == (0, 0) {
            self.check_elected_founder().await?;
        }
        self.charged = epoch;
        let is_proven = self.is_proven();
        self.leave().await?;
        self.verdict = Verdict::Free;
        let opened = self.open_epoch(epoch, reach, ack, is_proven).await;
        self.could_lead = opened.is_ok();
        match opened {
            Ok(()) => Ok(Ok(())),
            Err(error) => {
                self.primary.send_replace(None);
                self.follow()?;
                Ok(Err(error.to_string()))
            }
        }
    }

    /// The role is left and the database closed.
    async fn open_epoch(
        &mut self,
        epoch: u64,
        reach: (u64, u64),
        ack: u64,
        is_proven: bool,
    ) -> Result<(), Error> {
        let engine = self.open_waiting_for(ack).await?;
        let begun = match self.check_reach(&engine, reach).await {
            Ok(()) => {
                let why = recovery::reason(
                    reach,
                    epoch,
                    *self.loss_accepted.borrow(),
                    &self.rollback.borrow(),
                );
                if why != recovery::ELECTED {
                    tracing::warn!(epoch, "{why}");
                }
                let epoch = NextEpoch::Exactly(epoch);
                self.lead(engine.clone(), &why, epoch, is_proven).await
            }
            Err(error) => Err(error),
        };
        if begun.is_err() {
            self.close(engine).await?;
        }
        begun
    }

    /// It was chosen for what it held. A crash or a backup may have taken some of it since.
    async fn check_reach(&self, engine: &Arc<Engine>, chosen: (u64, u64)) -> Result<(), Error> {
        let own = self.own(engine).await?;
        let held = (own.standing.history.epoch().get(), own.standing.seq.get());
        if held >= chosen && engine.rolled_back().is_none() && !loses_commits(engine.damage()) {
            return self.judge_edit(engine).await;
        }
        Err(Error::Unsupported(format!(
            "its data was rolled back: it is at {held:?} (epoch, position), and was at {chosen:?} when it was \
             elected"
        )))
    }

    async fn follow_in(&mut self, epoch: u64, leader: Option<String>) -> Result<(), Error> {
        self.charged = epoch;
        self.primary.send_if_modified(|present| {
            let moved = *present != leader;
            if moved {
                tracing::info!(epoch, url = leader.as_deref(), "the primary");
                *present = leader;
            }
            moved
        });
        self.stop_leading("another node is the primary").await
    }

    async fn rest(&mut self, epoch: u64) -> Result<Option<Holding>, Error> {
        if self.charged >= epoch {
            // The answer would come too late.
            return Ok(None);
        }
        self.primary.send_replace(None);
        self.stop_leading("a new primary is being elected").await?;
        let follower = self.follower.borrow().clone();
        if let Some(mut follower) = follower.map(|follower| follower.state) {
            let rested = follower.wait_for(|state| state.is_at_rest);
            tokio::time::timeout(REST_MAX, rested).await.ok();
        }
        Ok(self.holding().await)
    }

    async fn stop_leading(&mut self, why: &str) -> Result<(), Error> {
        if !matches!(self.duty, Task::Leading | Task::Standing) {
            return Ok(());
        }
        if let Some(engine) = self.parts.slot.get() {
            engine.fence_for_handover(&format!("{why}; {IN_A_MOMENT}"));
        }
        self.leave().await?;
        self.follow()
    }

    /// What this node's database holds; read after it was promised that nothing is held for
    /// older epochs.
    async fn holding(&self) -> Option<Holding> {
        let engine = self.parts.slot.get()?;
        let own = self.own(&engine).await.ok()?;
        let cluster = match own.standing.cluster {
            Some(cluster) => Some(cluster.to_string()),
            None => {
                let imported = is_imported(engine.clone()).await.ok()?;
                imported.then(|| format!("imported on {}", self.parts.id))
            }
        };
        let is_doubtful =
            is_doubtful(&self.parts.status.borrow()) || loses_commits(engine.damage());
        Some(Holding {
            cluster,
            reach: (own.standing.history.epoch().get(), own.standing.seq.get()),
            is_sound: engine.rolled_back().is_none() && !is_doubtful,
            is_fit: self.could_lead,
            // The control plane knows the members, and fills these in.
            ack: 0,
            goes_on: false,
        })
    }

    /// What was proven of this copy speaks for it as the reference of others.
    pub(super) fn is_proven(&self) -> bool {
        let proof = self.parts.status.borrow().proof.clone();
        proof.is_some_and(|proof| proof.verdict == status::Verdict::Equal)
    }

    /// Ends writes, and waits until `to` holds them all. If it does not get that far writes go on.
    pub(super) async fn end_writes(&self, to: &str) -> Result<Seq, String> {
        let engine = match (self.duty, self.parts.slot.get()) {
            (Task::Leading, Some(engine)) if self.verdict == Verdict::Free => engine,
            _ => return Err(format!("{} is not the primary", self.parts.id)),
        };
        let node = NodeId::new(to).map_err(|error| error.to_string())?;
        let register = self.parts.followers.status();
        let is_there = register
            .borrow()
            .get(&node)
            .is_some_and(|s| s.is_attached());
        // The streams of a damaged primary may fail through no fault of the replicas.
        if !is_there && engine.damage().is_none() {
            return Err(format!(
                "{to} is not replicating from {} at the moment, so it cannot take over",
                self.parts.id
            ));
        }
        // A new stream begins only when its slot is stored, which the fence would prevent.
        let is_beginning = || {
            let slot = self.parts.followers.slot(&node);
            slot.is_some_and(|it| !it.durable) && engine.damage().is_none()
        };
        wait_while(SLOT_MAX, is_beginning).await;
        if let Some(named) = self.named().filter(|_| !self.may_leave_commits(&engine)) {
            wait_while(NAMED_MAX, || !named.is_near(to)).await;
            if !named.is_near(to) {
                return Err(format!(
                    "{to} is behind in named databases, or has a faulty copy of one, so it cannot take over yet: see `tidegate status`"
                ));
            }
        }
        let why = format!("{to} takes over; {IN_A_MOMENT}");
        let any = |holds: fn(&Engine) -> bool| self.any_engine(&engine, holds);
        // Only in a managed cluster do the other clients wait meanwhile.
        if self.parts.status.borrow().control.is_some() {
            engine.wind_down(&why, WINDING_DOWN_MAX);
            wait_while(TRANSACTIONS_MAX, || any(Engine::has_work_under_way)).await;
        }
        if let Some(named) = self.named() {
            // A fenced database takes no new stream.
            engine.wind_down(&why, WINDING_DOWN_MAX);
            wait_while(NAMED_MAX, || !named.is_level(to)).await;
        }
        engine.fence_for_handover(&why);
        // What has passed the fence is answered while the lease lasts; afterwards it would be indeterminate.
        wait_while(ANSWERS_MAX, || any(Engine::owes_answers)).await;
        self.wait_until_level(engine, node).await
    }

    /// True if it holds for `default`, or for an open named database.
    fn any_engine(&self, default: &Engine, holds: fn(&Engine) -> bool) -> bool {
        holds(default)
            || self
                .named()
                .is_some_and(|it| it.engines().iter().any(|it| holds(it)))
    }

    /// A damaged primary may be unable to send its last commits. If writes wait for replicas, those were not acknowledged,
    /// and the election finds a member that has all the others, as after a crash.
    fn may_leave_commits(&self, engine: &Engine) -> bool {
        self.is_managed() && engine.options().ack > 0 && engine.damage().is_some()
    }

    /// Writes have ended. They go on if `node` does not get them all.
    async fn wait_until_level(&self, engine: Arc<Engine>, node: NodeId) -> Result<Seq, String> {
        let (to, mut register) = (node.as_str(), self.parts.followers.status());
        let is_level = |engine: &Arc<Engine>| {
            let head = engine.head().borrow().seq;
            (!self.any_engine(engine, |it| it.committing_for().is_some())
                && self.named().is_none_or(|it| it.is_level(to)))
            .then_some(head)
        };
        let level = async {
            loop {
                let applied = register.borrow_and_update().get(&node).map(|s| s.applied);
                match is_level(&engine) {
                    Some(head) if applied >= Some(head) => return head,
                    // The register shows neither the end of a COMMIT nor named databases.
                    None => tokio::time::sleep(Duration::from_millis(1)).await,
                    Some(_) => drop(register.changed().await),
                }
            }
        };
        let may_leave = self.may_leave_commits(&engine);
        let patience = if may_leave {
            DAMAGED_LEVEL_MAX
        } else {
            LEVEL_MAX
        };
        match tokio::time::timeout(patience, level).await {
            Ok(head) => Ok(head),
            Err(_) if may_leave => Ok(engine.held()),
            Err(_) => {
                resume_writes(&engine);
                let advice = match (engine.damage().is_some(), self.is_managed()) {
                    (false, _) => "",
                    (true, true) => {
                        ". To give up the commits that it cannot send, run `tidegate promote --accept-loss any` on a replica"
                    }
                    (true, false) => {
                        ". To give up the commits that it cannot send, run `tidegate demote` on it and `tidegate promote` on a replica"
                    }
                };
                Err(format!(
                    "{to} did not catch up within {LEVEL_MAX:?}, so {} remains the primary{advice}",
                    self.parts.id
                ))
            }
        }
    }

    /// Lifts the fence after a while, unless the role is left or handed over again until then.
    fn go_on_if_nothing_happens(&mut self) {
        let (slot, over) = (self.parts.slot.clone(), self.inside.stop.child_token());
        self.going_on = Some(over.clone().drop_guard());
        self.parts.tasks.spawn_short(async move {
            tokio::select! {
                () = over.cancelled() => {}
                () = tokio::time::sleep(GO_ON_AFTER) => {
                    if let Some(engine) = slot.get() {
                        resume_writes(&engine);
                    }
                }
            }
        });
    }
}

async fn wait_while(at_most: Duration, holds: impl Fn() -> bool) {
    let over = async {
        while holds() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(at_most, over).await.ok();
}

/// Rows are there although no primary has opened a history yet.
async fn is_imported(engine: Arc<Engine>) -> Result<bool, tidegate_engine::Error> {
    let look = move || {
        let mut connection = engine.store().reader_for(Purpose::Local)?;
        let found = openings::has_user_objects(&mut connection)?;
        connection.close()?;
        Ok(found)
    };
    blocking(look).await
}
