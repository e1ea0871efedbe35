//! What strikes a drill's cluster, and how it ends.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::Drill;
use super::plan::Course;
use super::shape::Shape;
use crate::checker::guarantees::Rule;
use crate::node::signal;

/// Faults that do their harm slowly last at least so long.
const SLOW: Duration = Duration::from_secs(22);
const CUT_OFF_MIN: Duration = Duration::from_secs(8);
const PEER_PORT: u16 = 9070;

/// A fault that has not ended.
#[derive(Debug, Clone)]
pub(super) struct Fault {
    pub kind: Kind,
    node: String,
    since: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Killed,
    Terminated,
    /// It is started again, and ended in its first second.
    EndedAtStart,
    Frozen,
    /// Nothing passes between it and any other member.
    CutOff,
    /// What it sends to one other member does not arrive.
    CutOneWay,
    /// Its name has a new address.
    Readdressed,
    /// It can dial the others, and listens where they do not dial it.
    Unreachable,
    /// Another program fills its disk.
    DiskFull,
    /// Another program leaves little room on the disks of all nodes.
    DisksCrowded,
    StoreMisbehaves,
    StoreDown,
    /// Nothing passes between the shards.
    ShardsParted,
    /// A database begins to change its shard.
    Move,
    /// Each sync waits.
    SlowDisk,
    /// Packets between members arrive late.
    SlowLink,
    /// It is stopped and continued several times a second.
    Starved,
}

impl Kind {
    /// How often each is drawn for such a cluster. A tour has every one whose weight is not zero.
    pub fn weights(shape: Shape) -> Vec<(Self, u64)> {
        let (networked, archives) = (u64::from(shape.nodes > 1), u64::from(shape.has_archive));
        vec![
            (Self::Killed, 4),
            (Self::Terminated, 3),
            (Self::EndedAtStart, 2),
            (Self::Frozen, 2),
            (Self::CutOff, 3 * networked),
            (Self::CutOneWay, 2 * networked),
            (Self::Readdressed, networked),
            (Self::Unreachable, 2 * u64::from(shape.is_managed())),
            (Self::DiskFull, 2),
            (Self::DisksCrowded, archives),
            (Self::StoreMisbehaves, 2 * archives),
            (Self::StoreDown, archives),
            (Self::ShardsParted, 3 * u64::from(shape.has_shards)),
            (Self::Move, 5 * u64::from(shape.has_shards)),
        ]
    }

    pub fn is_of_store(self) -> bool {
        matches!(self, Self::StoreMisbehaves | Self::StoreDown)
    }
}

impl Drill {
    /// Any fault strikes.
    pub(super) async fn strike(&mut self) -> Result<()> {
        let kind = self.weighted(&Kind::weights(self.site.shape));
        self.strike_anyone(kind).await
    }

    /// A fault strikes any member; the primary more often than others, and in the short drill always.
    pub(super) async fn strike_anyone(&mut self, kind: Kind) -> Result<()> {
        let is_short = self.site.shape.course == Course::Short;
        let shard = self.any_shard();
        let before = self.site.turn_to(shard);
        let members = self.site.members.clone();
        let (any, prefers_primary) = (self.one_of(&members), self.rng.percent(40));
        let primary = self
            .site
            .primary()
            .await
            .filter(|_| prefers_primary || is_short);
        let node = primary.unwrap_or(any);
        if super::slowness::KINDS.contains(&kind) {
            self.slow_down(kind, &node, 100);
        } else {
            self.strike_with(kind, &node).await?;
        }
        if is_short && kind == Kind::Killed {
            self.wait_for_successor().await?;
        }
        self.site.turn_to(before);
        Ok(())
    }

    pub(super) async fn strike_with(&mut self, kind: Kind, node: &str) -> Result<()> {
        self.step(format!("fault: {kind:?} {node}"));
        self.note_hindrance(kind);
        let needs_process = matches!(kind, Kind::Killed | Kind::Terminated | Kind::Frozen);
        let mut has_struck = !needs_process || self.site.is_up(node);
        if matches!(kind, Kind::DiskFull | Kind::DisksCrowded) {
            self.allow_reset();
        }
        let mut others = self.site.members.clone();
        others.retain(|other| other != node);
        match kind {
            Kind::Killed => self.kill(node)?,
            Kind::Terminated => self.terminate(node)?,
            Kind::EndedAtStart => {
                self.kill(node)?;
                self.site.start(node)?;
                self.pause(1_000).await;
                self.end_somehow(node)?;
            }
            Kind::Frozen => {
                self.site.machine(node).brake.release();
                self.signal(node, "STOP")?;
            }
            Kind::CutOff => others
                .iter()
                .try_for_each(|other| self.site.lab.part(node, other))?,
            Kind::CutOneWay => {
                let other = self.one_of(&others);
                self.site.lab.cut(node, &other)?;
            }
            Kind::Readdressed => self.site.lab.readdress(node)?,
            Kind::Unreachable => {
                self.terminate(node)?;
                self.site.machine(node).options.ports[1] = PEER_PORT + 1;
                self.site.start(node)?;
            }
            Kind::DiskFull => self.site.machine(node).disk.fill()?,
            Kind::DisksCrowded => {
                let left = (24 + self.rng.below(56)) << 20;
                for member in self.site.members.clone() {
                    self.site.machine(&member).disk.fill_but(left)?;
                }
            }
            Kind::StoreMisbehaves => self.set_mood(30),
            Kind::StoreDown => self.set_mood(100),
            Kind::ShardsParted => {
                for one in &self.site.members {
                    for other in &self.site.others {
                        self.site.lab.part(one, other)?;
                    }
                }
            }
            Kind::Move => has_struck = self.begin_move().await.is_some(),
            Kind::SlowDisk | Kind::SlowLink | Kind::Starved => unreachable!("see `slow_down`"),
        }
        self.count_if(has_struck, kind);
        self.note_fault(kind, node);
        Ok(())
    }

    /// Tells the checker of a fault that may keep writes from the replicas or the archive. Crowded disks must not.
    pub(super) fn note_hindrance(&mut self, kind: Kind) {
        if kind != Kind::DisksCrowded {
            let now = self.now();
            self.checker.causes.hindered(format!("{kind:?}"), now);
        }
    }

    pub(super) fn note_fault(&mut self, kind: Kind, node: &str) {
        let (node, since) = (node.to_owned(), self.now());
        self.faults.push(Fault { kind, node, since });
    }

    /// Waits until slow faults have had their time, and looks what they have done.
    pub(super) async fn let_faults_work(&mut self) -> Result<()> {
        // A former primary can give stale answers only once its successor has taken writes.
        if let Some(cut) = self.faults.iter().rfind(|it| it.kind == Kind::CutOff) {
            tokio::time::sleep((cut.since + CUT_OFF_MIN).saturating_sub(self.now())).await;
        }
        let is_slow = |fault: &&Fault| matches!(fault.kind, Kind::Unreachable | Kind::DisksCrowded);
        let Some(slow) = self.faults.iter().rfind(is_slow).cloned() else {
            return Ok(());
        };
        tokio::time::sleep((slow.since + SLOW).saturating_sub(self.now())).await;
        let others = self.faults.iter().filter(|fault| fault.node != slow.node);
        let is_alone = others.clone().all(|fault| fault.kind.is_of_store());
        if slow.kind != Kind::Unreachable || !is_alone || self.is_slowed() {
            return Ok(());
        }
        let other = self.site.members.iter().find(|other| **other != slow.node);
        let status = self.site.status(other.unwrap_or(&slow.node)).await;
        let mut members = status["control"]["members"]
            .as_array()
            .into_iter()
            .flatten();
        let member = members.find(|member| member["node"] == *slow.node);
        if let Some(member) = member.filter(|member| member["coordinates"] == true) {
            let what = format!("no member can dial the coordinator: {member}");
            self.checker.violated(Rule::ReachableLeads, what);
        }
        if status["primary"] == *slow.node && self.site.primary().await.as_ref() == Some(&slow.node)
        {
            let what = format!("no member can dial the primary, {}", slow.node);
            self.checker.violated(Rule::ReachableLeads, what);
        }
        Ok(())
    }

    /// Ends every fault, and starts the members that are down.
    pub(super) fn end_faults(&mut self) -> Result<()> {
        self.repair()?;
        self.site
            .everyone()
            .iter()
            .try_for_each(|member| self.site.start(member))?;
        self.site.update_proxy()
    }

    /// Ends every fault, but starts nobody.
    pub(super) fn repair(&mut self) -> Result<()> {
        if self.faults.is_empty() {
            return Ok(());
        }
        self.step("the faults end");
        self.end_slowness();
        // A start that the store has failed already may end at any moment, when the fault no longer excuses it.
        let may_be_ending = self.site.shape.nodes == 1 && self.may_exit();
        for member in self.site.everyone() {
            match may_be_ending {
                true => self.kill(&member)?,
                false => self.require_alive(&member)?,
            }
        }
        self.site.free_disks();
        self.site.lab.heal()?;
        self.set_mood(0);
        for Fault { kind, node, .. } in self.faults.clone() {
            match kind {
                Kind::Frozen => self.signal(&node, "CONT")?,
                Kind::Unreachable => {
                    self.terminate(&node)?;
                    self.site.machine(&node).options.ports[1] = PEER_PORT;
                }
                _ => {}
            }
        }
        self.faults.clear();
        self.disturbed = self.now();
        Ok(())
    }

    pub(super) fn has_fault(&self, kinds: &[Kind]) -> bool {
        self.faults.iter().any(|fault| kinds.contains(&fault.kind))
    }

    /// SIGKILL.
    pub(super) fn kill(&mut self, node: &str) -> Result<()> {
        self.require_alive(node)?;
        drop(self.site.take(node));
        Ok(())
    }

    /// SIGTERM, which must end it with exit code 0.
    pub(super) fn terminate(&mut self, node: &str) -> Result<()> {
        self.require_alive(node)?;
        self.signal(node, "CONT")?;
        let Some(mut process) = self.site.take(node) else {
            return Ok(());
        };
        // Without a code: the signal came before its handler.
        let code = process.stop()?.unwrap_or(0);
        ensure!(
            code == 0 || self.may_exit(),
            "{node} stopped with exit code {code}\n{}",
            process.log_tail()
        );
        Ok(())
    }

    /// Either signal. True if it was SIGKILL.
    pub(super) fn end_somehow(&mut self, node: &str) -> Result<bool> {
        let kills = self.rng.percent(50);
        self.step(format!(
            "{} {node}",
            if kills { "SIGKILL" } else { "SIGTERM" }
        ));
        match kills {
            true => self.kill(node)?,
            false => self.terminate(node)?,
        }
        Ok(kills)
    }

    /// Takes a node that has ended by itself from the site, which only a fault of its disk or the store excuses.
    pub(super) fn require_alive(&mut self, node: &str) -> Result<()> {
        let process = self.site.machine(node).node.as_mut();
        if process.is_none_or(|process| process.is_running()) {
            return Ok(());
        }
        let tail = self.site.take(node).map(|process| process.log_tail());
        let last = tail.as_deref().and_then(|tail| tail.lines().last());
        ensure!(
            self.may_exit(),
            "{node} ended by itself: {}",
            last.unwrap_or_default()
        );
        self.step(format!("{node} has exited: {}", last.unwrap_or_default()));
        Ok(())
    }

    /// A node that is to restore at its start does not start without the store, nor an empty one without room.
    fn may_exit(&self) -> bool {
        let needs_store =
            self.site.shape.nodes == 1 && self.has_fault(&[Kind::StoreMisbehaves, Kind::StoreDown]);
        self.has_lost_disk && (needs_store || self.has_fault(&[Kind::DiskFull, Kind::DisksCrowded]))
    }

    fn signal(&mut self, node: &str, name: &str) -> Result<()> {
        self.require_alive(node)?;
        let pid = self.site.pid(node);
        pid.map_or(Ok(()), |pid| signal(pid, name))
    }

    fn set_mood(&self, percent: u64) {
        self.site.mood.lock().expect("no rule panics").percent = percent;
    }
}
