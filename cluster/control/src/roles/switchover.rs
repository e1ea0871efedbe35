//! Handing the role of the primary over in a static cluster, while both nodes are well.
//!
//! The primary ends writes, waits until the other node holds them all, steps down, and asks it to
//! lead. The other one checks that nothing is missing before it opens a new epoch. If it says no
//! the old primary leads again. If it says nothing, nobody knows: then nobody leads until an
//! operator has looked.

use std::time::{Duration, Instant};

use tidegate_engine::NextEpoch;
use tidegate_node::error::Error;
use tidegate_node::status::State;

use super::damage::{loses_commits, refuses_writes};
use super::orders::{Outcome, Told};
use super::{RoleKeeper, Task};
use crate::control::wire::{Answer, Question};
use crate::roles::peer_conflicts::Verdict;
use crate::roles::promotion;

/// The other node promotes itself within this time.
const ANSWER_MAX: Duration = Duration::from_secs(30);

impl RoleKeeper {
    /// Hands over to the node of this name.
    pub(super) async fn switch_over(&mut self, to: &str) -> Result<Told, Error> {
        let Some(url) = self.url_of(to) else {
            let message = format!("{to} is not among the peers that this node knows");
            return Ok(Told::new(Outcome::Refused, message));
        };
        let begun = Instant::now();
        let level = match self.end_writes(to).await {
            Ok(level) => level.get(),
            Err(why) => return Ok(Told::new(Outcome::Refused, why)),
        };
        let Some(engine) = self.parts.slot.get() else {
            return Ok(Told::new(Outcome::Failed, "the database was closed"));
        };
        let own = self.own_if_readable(&engine).await?;
        drop(engine);
        self.leave().await?;
        let stepped_down = self.step_down(&own).await?;
        let question = Question::TakeOver {
            from: self.parts.id.to_string(),
            // A damaged write-ahead log ends earlier once it is opened again.
            seq: level.max(stepped_down.seq.unwrap_or(u64::MAX)),
        };
        let answer: Result<Answer, _> = self.parts.links.ask(&url, &question, ANSWER_MAX).await;
        match answer {
            Ok(Ok(said)) => {
                self.primary.send_replace(Some(url));
                let ms = begun.elapsed().as_millis();
                let message = format!("{said}. Writes were paused for {ms} ms");
                let mut told = Told::new(Outcome::Done, message);
                told.writes_stopped_ms = Some(ms as u64);
                Ok(told)
            }
            Ok(Err(why)) if loses_commits(self.parts.slot.damage()) => Ok(Told::new(
                Outcome::Failed,
                format!(
                    "{to} did not take over: {why}. This node's log is damaged, so promote a replica"
                ),
            )),
            Ok(Err(why)) => self.lead_again(to, &why).await,
            Err(error) => Ok(Told::new(
                Outcome::Failed,
                format!(
                    "{} stepped down, and {to} did not confirm that it is the primary ({error}). Check `tidegate \
                     status`, and promote one of them if there is no primary",
                    self.parts.id
                ),
            )),
        }
    }

    /// A primary has stepped down for this node, with everything up to `seq`.
    pub(super) async fn take_over_from(&mut self, from: &str, seq: u64) -> Result<Told, Error> {
        if self.duty != Task::Following {
            let message = format!("{} is not a replica", self.parts.id);
            return Ok(Told::new(Outcome::Refused, message));
        }
        let damage = self.parts.slot.damage();
        // A damaged replica is ready only while its primary is damaged too.
        if let Some(damage) =
            damage.filter(|it| it.at_startup || self.parts.status.borrow().state != State::Ready)
        {
            let message = format!("the database of {} is damaged: {damage}", self.parts.id);
            return Ok(Told::new(Outcome::Refused, message));
        }
        let is_proven = self.is_proven();
        self.leave().await?;
        let engine = self.open_unseen().await?;
        let own = self.own(&engine).await?;
        let held = own.standing.seq.get();
        let leader = own
            .standing
            .history
            .last()
            .map(|opening| opening.node.as_str());
        let is_leader = leader == Some(from);
        let is_damaged = refuses_writes(&engine);
        if !is_leader || held != seq || is_damaged || engine.rolled_back().is_some() {
            self.close(engine).await?;
            self.follow()?;
            let message = match is_leader {
                true if is_damaged => format!("the database of {} is damaged", self.parts.id),
                true => format!("{} is at {held}, {from} at {seq}", self.parts.id),
                false => format!("{} does not know {from} as the primary", self.parts.id),
            };
            return Ok(Told::new(Outcome::Refused, message));
        }
        let epoch = promotion::next_epoch(&own, &self.parts.sightings.borrow());
        self.verdict = Verdict::Free;
        let why = format!("switchover from {from}; nothing is lost");
        let next = NextEpoch::Exactly(epoch);
        let begun = self.lead(engine.clone(), &why, next, is_proven);
        if let Err(error) = begun.await {
            // The epoch may be open already: then this node leads, whatever went wrong.
            self.close(engine).await?;
            return Err(error);
        }
        let message = format!(
            "{} is the primary in epoch {epoch}. Nothing is lost",
            self.parts.id
        );
        Ok(Told::new(Outcome::Done, message))
    }

    /// The other node refused: nobody has led since.
    async fn lead_again(&mut self, to: &str, why: &str) -> Result<Told, Error> {
        self.leave().await?;
        let engine = self.open_unseen().await?;
        // As it was before.
        let is_proven = self.parts.status.borrow().is_proven_primary;
        let reason = "a switchover was refused";
        let begun = self.lead(engine.clone(), reason, NextEpoch::Next, is_proven);
        if let Err(error) = begun.await {
            self.close(engine).await?;
            return Err(error);
        }
        let message = format!(
            "{to} did not take over: {why}. {} is the primary again",
            self.parts.id
        );
        Ok(Told::new(Outcome::Refused, message))
    }

    /// Where the peer of this name is dialled.
    fn url_of(&self, name: &str) -> Option<String> {
        let seen = self.parts.sightings.borrow();
        let mut peers = seen.peers.values();
        let found = peers.find(|sighting| {
            let peer = sighting.described.as_ref();
            let own_word = peer.is_some_and(|peer| peer.node.as_str() == name);
            own_word || sighting.name.as_deref() == Some(name)
        });
        found.map(|sighting| sighting.url.clone())
    }
}
