//! Carrying out what an operator orders: to promote, to demote, to switch over, to drain.
//!
//! A **promotion** leaves the role of a replica (what was received is applied, the database is
//! closed), opens the database again, and writes one transaction: dormant triggers wake and the
//! new epoch is opened. A node that dies before its commit is still a replica, and after it the
//! primary of the new epoch; nothing in between can be found at a start, where the history
//! decides. A node that stands in a conflict is promoted in the same way: a later epoch settles
//! whose data counts, and the other side is fenced by it.
//!
//! **Stepping down** fences the writer, leaves the role, and notes in the closed database which
//! opening was given up, so that the node does not lead again at its next start.
//!
//! If something fails in the middle, the node enters the role that its history gives, as at a
//! start; if it cannot, the process ends, and its next start decides.

use std::time::{Duration, Instant};

use tidegate_engine::log::meta;
use tidegate_engine::log::openings;
use tidegate_engine::log::view;
use tidegate_engine::{NextEpoch, Store};
use tidegate_node::blocking::blocking;
use tidegate_node::error::Error;
use tidegate_node::status::State;
use tidegate_replica::follower::state::Phase;

use super::damage::resume_writes;
use super::{Inside, RoleKeeper, Task};
use crate::named::summary;
pub use crate::orders::{AdminCommand, Asked, Outcome, Told, ask};
use crate::roles::peer_conflicts::{self, Own, Verdict};
use crate::roles::promotion::{self, Accept, Known, Loss};

/// An order waits this long for a database that is being opened.
const OPENING_MAX: Duration = Duration::from_secs(10);

impl RoleKeeper {
    /// Does it. An error if the node is left without a role.
    pub(super) async fn carry_out(&mut self, asked: Asked) -> Result<(), Error> {
        tracing::info!(order = ?asked.order, "admin command received");
        if !matches!(asked.order, AdminCommand::Drain { .. }) {
            self.await_follower().await;
        }
        let done = match (asked.order, self.parts.slot.lost_files()) {
            (AdminCommand::Drain { off }, _) => Ok(self.drain(off)),
            _ if self.is_managed() => Ok(Told::new(
                Outcome::Refused,
                "this cluster elects its primary; to choose one, run `tidegate switchover --to NODE`",
            )),
            (_, Some(why)) => Ok(self.without_files(&why)),
            (AdminCommand::Promote { accept, dry_run }, _) => self.promote(accept, dry_run).await,
            (AdminCommand::Demote, _) => {
                let told = self.demote().await;
                // The promotion that follows asks this node for its position.
                self.await_follower().await;
                told
            }
            (AdminCommand::SwitchOver { to }, _) => self.switch_over(&to).await,
            (AdminCommand::TakeOver { from, seq }, _) => self.take_over_from(&from, seq).await,
        };
        let done = match done {
            Err(error) => self.again(error).await,
            told => told,
        };
        let (told, outcome) = match done {
            Ok(told) => (told, Ok(())),
            Err(error) => (Told::new(Outcome::Failed, error.to_string()), Err(error)),
        };
        tracing::info!(outcome = ?told.outcome, "{}", told.message);
        asked.answer.send(told).ok();
        outcome
    }

    /// A replica reports its role before its follower has opened the database. An order that arrives then waits for it.
    async fn await_follower(&self) {
        let follower = self.follower.borrow().clone();
        if let Some(mut follower) = follower.filter(|_| self.duty == Task::Following) {
            let mut slot = self.parts.slot.clone();
            tokio::select! {
                _ = slot.opened() => {}
                _ = follower.state.wait_for(|it| it.phase != Phase::Starting) => {}
                () = tokio::time::sleep(OPENING_MAX) => {}
            }
        }
    }

    fn drain(&mut self, off: bool) -> Told {
        self.parts.status.send_modify(|status| {
            status.draining = !off;
            if !off {
                status.state = State::Draining;
                status.detail = "drained by an operator; still serving".to_owned();
            }
        });
        if matches!(self.duty, Task::Leading | Task::Standing) {
            self.show();
        }
        let id = &self.parts.id;
        Told::new(
            Outcome::Done,
            match off {
                true => format!("{id} is no longer drained"),
                false => format!(
                    "{id} is drained: it reports not ready, so that load balancers stop sending traffic, and still \
                     serves the clients that connect. Undo with `tidegate drain --off`"
                ),
            },
        )
    }

    /// A role goes with the data, and this node's is nowhere any more.
    fn without_files(&self, why: &str) -> Told {
        let message = format!(
            "{} can neither hand over nor remain the primary: {why}. Promote another node (`tidegate promote`), \
             then restart this one",
            self.parts.id
        );
        Told::new(Outcome::Refused, message)
    }

    async fn promote(&mut self, accept: Option<Accept>, dry_run: bool) -> Result<Told, Error> {
        let damage = self
            .parts
            .slot
            .damage()
            .filter(|_| self.duty == Task::Following);
        if let Some(damage) = damage.filter(|_| accept != Some(Accept::Any)) {
            let message = format!(
                "not promoted. This node's database is damaged: {damage}. Promote a sound node, or if there is none, \
                 repeat with --accept-loss any"
            );
            return Ok(Told::new(Outcome::Refused, message));
        }
        let known = self.known();
        let mut loss = match self.assess(&known).await {
            Ok(loss) => loss,
            Err(why) => return Ok(Told::new(Outcome::Refused, why)),
        };
        let named = match self.named() {
            Some(named) => named.promotion_loss().await,
            None => Vec::new(),
        };
        let (mut lost, mut text) = (String::new(), loss.text());
        if !named.is_empty() {
            lost = format!(
                "named databases would lose: {}. In default: ",
                summary(&named)
            );
            text.insert_str(0, &lost);
            // The transactions that they lack are not counted, so no number covers them.
            loss.is_known = false;
        }
        let mut told = if dry_run {
            Told::new(Outcome::Done, text).with_loss(&loss)
        } else if !loss.is_accepted(accept) {
            let text = if named.is_empty() {
                text
            } else {
                capital(&text)
            };
            let message = format!("not promoted. {text}. {}", loss.advice());
            Told::new(Outcome::Refused, message).with_loss(&loss)
        } else {
            let is_proven = self.is_proven();
            self.leave().await?;
            self.take_over(&known, accept, is_proven, &lost).await?
        };
        if !named.is_empty() {
            (told.loss, told.databases) = (Some(loss), named);
        }
        Ok(told)
    }

    /// The role is left and the database closed: opens the new epoch.
    async fn take_over(
        &mut self,
        known: &Known,
        accept: Option<Accept>,
        is_proven: bool,
        named_loss: &str,
    ) -> Result<Told, Error> {
        let engine = self.open_unseen().await?;
        let seen = self.parts.sightings.borrow().clone();
        let own = self.own(&engine).await?;
        // Everything received is applied now, and a peer may have come back meanwhile.
        let loss = promotion::assess(&own, &seen, known, Instant::now());
        let loss = match loss {
            Ok(loss) if loss.is_accepted(accept) && engine.rolled_back().is_none() => loss,
            other => {
                self.close(engine).await?;
                self.start().await?;
                let why = other.map_or_else(|why| why, |loss| loss.text());
                return Ok(Told::new(Outcome::Refused, format!("not promoted. {why}")));
            }
        };
        let epoch = NextEpoch::Exactly(promotion::next_epoch(&own, &seen));
        let named = if named_loss.is_empty() {
            ""
        } else {
            " with a loss in named databases"
        };
        let why = format!("promotion{named}; {}", loss.text());
        self.verdict = Verdict::Free;
        if let Err(error) = self.lead(engine.clone(), &why, epoch, is_proven).await {
            self.close(engine).await?;
            return Err(error);
        }
        let epoch = self.parts.status.borrow().epoch;
        let id = &self.parts.id;
        let message = format!(
            "{id} is the primary in epoch {epoch}. {}",
            capital(&format!("{named_loss}{}", loss.text()))
        );
        let mut told = Told::new(Outcome::Done, message).with_loss(&loss);
        told.epoch = Some(epoch);
        Ok(told)
    }

    /// Whether this node may be promoted at all, and what that would lose.
    async fn assess(&mut self, known: &Known) -> Result<Loss, String> {
        match (&self.duty, &self.verdict) {
            (Task::Leading, Verdict::Free) => {
                return Err(format!("{} is already the primary", self.parts.id));
            }
            (_, Verdict::RolledBack(objection)) => return Err(objection.text.clone()),
            _ => {}
        }
        let Some(engine) = self.parts.slot.get() else {
            return Err(
                "this node has no database open at the moment: it is starting, or receiving a snapshot. Try again soon"
                    .to_owned(),
            );
        };
        if let Some(rolled_back) = engine.rolled_back() {
            return Err(format!(
                "this node's data was rolled back: it held {} and ends at {}. It cannot be promoted before it has \
                 caught up",
                rolled_back.mark, rolled_back.head
            ));
        }
        let own = self.own(&engine).await.map_err(|error| error.to_string())?;
        // An operator who promotes a node does so because another has just died, or has just taken over: what was
        // heard a second ago is old.
        self.parts.asker.ask_all().await;
        let seen = self.parts.sightings.borrow().clone();
        promotion::assess(&own, &seen, known, Instant::now())
    }

    fn known(&self) -> Known {
        let follower = self.follower.borrow().clone();
        let engine = self.parts.slot.get();
        Known {
            follower: follower.map(|follower| follower.state.borrow().clone()),
            primary: self.parts.status.borrow().primary.clone(),
            committed_ms: engine.map_or(0, |engine| engine.head().borrow().committed_ms),
            now_ms: tidegate_engine::clock::now_ms(),
        }
    }

    pub(super) async fn demote(&mut self) -> Result<Told, Error> {
        let engine = match (self.duty, self.parts.slot.get()) {
            (Task::Leading | Task::Standing, Some(engine)) => engine,
            _ => {
                let message = format!("{} is already a replica", self.parts.id);
                return Ok(Told::new(Outcome::Refused, message));
            }
        };
        if self.is_alone() {
            let message = "no other node is known to replicate from: set cluster.peers first";
            return Ok(Told::new(Outcome::Refused, message));
        }
        engine
            .fence("this node is stepping down: send writes to the new primary, once there is one");
        // The answer names the primary or advises a promotion, and another node may have been promoted a moment ago.
        self.parts.asker.ask_all().await;
        let own = match self.own_if_readable(&engine).await {
            Ok(own) => own,
            Err(error) => {
                // Nothing was left yet.
                if self.verdict == Verdict::Free {
                    resume_writes(&engine);
                }
                return Ok(Told::new(Outcome::Failed, error.to_string()));
            }
        };
        drop(engine);
        self.leave().await?;
        self.step_down(&own).await
    }

    /// The role is left and the database closed: follows.
    pub(super) async fn step_down(&mut self, own: &Own) -> Result<Told, Error> {
        let dir = self.parts.mount.options().data_dir.clone();
        let followed = self.to_remember();
        let given_up = move || {
            let store = Store::open(&dir)?;
            let mut connection = store.internal()?;
            let last = openings::openings(&mut connection)?.pop();
            if let Some(last) = last {
                meta::set_stepped_down(&mut connection, last.nonce)?;
            }
            if let Some(url) = followed {
                meta::set_followed(&mut connection, &url)?;
            }
            // A commit that was under way when the node was asked has ended by now.
            let seq = view::read_head(&mut connection)?;
            connection.close()?;
            Ok(seq)
        };
        let seq = match blocking(given_up).await {
            // Its next start asks the peers who leads.
            Err(_) if self.parts.slot.damage().is_some() => own.standing.seq,
            seq => seq?,
        };
        let findings = peer_conflicts::judge(own, &self.parts.sightings.borrow());
        self.note_leader(&findings);
        let whom = findings.leader.map_or_else(
            || {
                "there is no primary now: run `tidegate promote` with the client address of the node to promote"
                    .to_owned()
            },
            |leader| format!("it follows {}", leader.node),
        );
        self.verdict = Verdict::Free;
        self.parts
            .status
            .send_modify(|status| status.primary = None);
        self.follow()?;
        let id = &self.parts.id;
        let message = format!("{id} stepped down at {seq}; {whom}");
        let mut told = Told::new(Outcome::Done, message);
        told.seq = Some(seq.get());
        Ok(told)
    }

    /// Ends what runs for the present role, and closes the database.
    pub(super) async fn leave(&mut self) -> Result<(), Error> {
        self.inside.stop.cancel();
        for task in std::mem::take(&mut self.inside.tasks) {
            // How a task ended is its owner's to judge.
            task.await.ok();
        }
        self.inside = Inside::of(&self.parts.tasks);
        self.follower.send_replace(None);
        self.duty = Task::None;
        self.leads_since = None;
        if let Some(engine) = self.parts.slot.get() {
            self.close(engine).await?;
        }
        Ok(())
    }

    /// Enters whatever role the history gives, after an order failed.
    pub(super) async fn again(&mut self, error: Error) -> Result<Told, Error> {
        tracing::error!(%error, "the admin command failed; the epoch history decides this node's role");
        self.leave().await?;
        self.verdict = Verdict::Free;
        self.start().await?;
        let role = self.parts.status.borrow().role.as_str();
        let message = format!("{error}. This node is the {role} now");
        let mut told = Told::new(Outcome::Failed, message);
        told.leads = Some(self.duty == Task::Leading);
        Ok(told)
    }
}

fn capital(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|c| c.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
}
