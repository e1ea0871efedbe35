//! What happens to a primary, and where its members live.

use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::Managed;
use crate::lab::{Disk, Family, Lab};
use crate::listed::order;
use crate::node::NodeOptions;

/// Disk space for the data, and for what a node wants to keep free beside it.
const DISK_MIB: u32 = 256;

/// One way to lose a primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// Its process is killed.
    Killed,
    /// Its process stands still and goes on later.
    Frozen,
    /// Nothing passes between it and any other member.
    CutOff,
    /// What others send does not arrive.
    HearsNobody,
    /// What it sends does not arrive.
    HeardByNobody,
    /// Nothing can be written any more.
    DiskFull,
    /// An operator has another one lead.
    HandedOver,
}

/// Machines of the members, where they have their own.
pub(super) struct Machines {
    lab: Lab,
    disks: Vec<Disk>,
}

impl Fault {
    /// Those that need no machines.
    pub const OF_PROCESSES: &[Self] = &[Self::Killed, Self::Frozen];
    /// All.
    pub const ALL: &[Self] = &[
        Self::Killed,
        Self::Frozen,
        Self::CutOff,
        Self::HearsNobody,
        Self::HeardByNobody,
        Self::DiskFull,
        Self::HandedOver,
    ];

    /// In a few words.
    pub fn name(self) -> &'static str {
        match self {
            Self::Killed => "killed",
            Self::Frozen => "frozen",
            Self::CutOff => "cut off",
            Self::HearsNobody => "hears nobody",
            Self::HeardByNobody => "heard by nobody",
            Self::DiskFull => "disk full",
            Self::HandedOver => "handed over",
        }
    }
}

impl Machines {
    /// One for each member, with a small disk for those with rows.
    pub(super) fn new(dir: &Path, names: &[&str]) -> Result<(Self, Vec<NodeOptions>)> {
        let mut lab = Lab::new(dir, Family::V4)?;
        let (mut disks, mut all) = (Vec::new(), Vec::new());
        for name in names {
            let data_dir = dir.join(name);
            if *name != "w" {
                disks.push(Disk::mount(&data_dir, DISK_MIB)?);
            }
            all.push(NodeOptions::on(lab.machine(name)?, &data_dir));
        }
        Ok((Self { lab, disks }, all))
    }
}

impl Managed {
    /// It happens to this node.
    pub(super) async fn strike(
        &mut self,
        machines: Option<&mut Machines>,
        fault: Fault,
        node: usize,
    ) -> Result<()> {
        match fault {
            Fault::Killed => return self.nodes[node].kill(),
            Fault::Frozen => return self.freeze(node, true),
            Fault::HandedOver => return self.hand_over(node).await,
            _ => {}
        }
        let machines = machines.context("a machine of its own")?;
        if fault == Fault::DiskFull {
            return machines.disks[node].fill();
        }
        let own = &self.nodes[node].options().id;
        for other in self.nodes.iter().map(|node| &node.options().id) {
            if other != own && fault != Fault::HeardByNobody {
                machines.lab.cut(other, own)?;
            }
            if other != own && fault != Fault::HearsNobody {
                machines.lab.cut(own, other)?;
            }
        }
        Ok(())
    }

    async fn hand_over(&self, from: usize) -> Result<()> {
        let to = &self.nodes[(from + 1) % self.with_rows].options().id;
        let (code, said) = order(&self.nodes[from], "switchover", &["--to", to]).await?;
        ensure!(code == 0, "{said}");
        Ok(())
    }

    /// It is over.
    pub(super) fn heal(
        &mut self,
        machines: Option<&mut Machines>,
        fault: Fault,
        node: usize,
    ) -> Result<()> {
        match (fault, machines) {
            (Fault::Killed, _) => self.nodes[node].spawn(),
            (Fault::Frozen, _) => self.freeze(node, false),
            (Fault::DiskFull, Some(machines)) => machines.disks[node].free(),
            (Fault::HandedOver, _) | (_, None) => Ok(()),
            (_, Some(machines)) => machines.lab.heal(),
        }
    }
}
