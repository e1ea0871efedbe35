//! Plans the membership changes that an operator requests, one step at a time. No I/O.
//!
//! [`next`] looks at the committed state and returns the next step, so a request can be repeated on any coordinator
//! after any failure. Every intermediate state is a valid cluster:
//!
//! ```text
//!            add                clear never_primary,              add the vote
//! (outside) ─────► read replica ───────────────────► non-voter ──────────────► voter
//!     ▲                 │   ▲    wait until in sync                              │ set never_primary,
//!     └─────────────────┘   └──────────────────────── never-primary voter ◄──────┘ wait until out of sync
//!           remove                 remove the vote
//! ```
//!
//! Votes and data are separate. Raft changes the voters through a joint configuration. Only the primary changes the
//! in-sync set, and lets a member leave when others hold every acknowledged write ([`super::in_sync`]).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_replica::previous_release::Level;

use super::founding::Member;
use super::quorum::{MemberId, Quorum};
use super::state::State;

/// Two voters have no quorum when one fails.
const VOTERS_MIN: usize = 3;
/// Each voter is asked for each lease.
const VOTERS_MAX: usize = 9;
/// Each member probes each other one.
const MEMBERS_MAX: usize = 32;

/// A member as Raft stores it. Release 0.1.0 stored only the [`Member`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Its name and address.
    #[serde(flatten)]
    pub member: Member,
    /// It is kept out of the in-sync set: writes and elections do not wait for it, and it is not elected.
    #[serde(default)]
    pub never_primary: bool,
    /// Automatic failover is paused. Every record carries the same value.
    #[serde(default)]
    pub failover_paused: bool,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub level: Level,
}

/// All members.
pub type Records = BTreeMap<MemberId, Record>;

/// An operator's request, as the admin API takes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
#[schemars(rename = "MemberChange")]
pub enum Change {
    /// Adds a running node as a read replica, or gives a member a new address.
    Add {
        /// Every action but `pause` and `resume` needs it.
        node: String,
        /// The peer address, for `add`.
        url: String,
    },
    /// Makes a member a voter that can become the primary.
    Promote { node: String },
    /// Makes a member a read replica.
    Demote { node: String },
    /// Removes a member, running or not.
    Remove { node: String },
    /// Keeps a member from becoming the primary. Its vote stays.
    NeverPrimary {
        node: String,
        /// Ends `never_primary`.
        #[serde(default)]
        off: bool,
    },
    /// Pauses automatic failover.
    Pause {},
    /// Resumes automatic failover.
    Resume {},
}

impl Change {
    /// The member that it is about.
    pub fn node(&self) -> Option<&str> {
        match self {
            Self::Add { node, .. }
            | Self::Promote { node }
            | Self::Demote { node }
            | Self::Remove { node }
            | Self::NeverPrimary { node, .. } => Some(node),
            Self::Pause {} | Self::Resume {} => None,
        }
    }
}

/// What a running member reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Running {
    /// Its `cluster.lease`.
    pub lease: Duration,
}

/// The node that answers at the address of a [`Change::Add`].
#[derive(Debug, Clone)]
pub struct Newcomer {
    /// Its id.
    pub id: MemberId,
    /// What it says it is.
    pub record: Record,
    /// The members of the cluster that it belongs or belonged to; empty for a new data directory.
    pub members: BTreeSet<MemberId>,
}

/// The cluster as its coordinator sees it. The state includes every change to the records.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// The committed state.
    pub state: State,
    /// The committed voters.
    pub quorum: Quorum,
    /// The committed members.
    pub records: Records,
    /// The members that answered just now.
    pub running: BTreeMap<MemberId, Running>,
    /// The Raft leader.
    pub coordinator: MemberId,
    /// Its `cluster.ack`.
    pub ack: u64,
    /// For [`Change::Add`].
    pub newcomer: Option<Newcomer>,
}

/// What the coordinator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Reports that the cluster is as requested.
    Done(String),
    /// Reports why the change is not made.
    Refuse(String),
    /// Reports what has to happen first.
    Wait(String),
    /// Adds or replaces these records.
    Store(Records),
    /// Changes the voters. Members that lose their vote stay members.
    SetVoters(BTreeSet<MemberId>),
    /// Removes a member that has no vote.
    Remove(MemberId),
    /// Lets another voter become the coordinator.
    Resign,
}

/// The next step towards `change`.
pub fn next(change: &Change, cluster: &Cluster) -> Step {
    let (Ok(step) | Err(step)) = cluster.plan(change);
    step
}

/// Whether automatic failover is paused.
pub fn is_paused(records: &Records) -> bool {
    records.values().any(|record| record.failover_paused)
}

/// The members that may be elected, with their names. One that is leaving the in-sync set counts until it has left,
/// and a read replica only if an operator has `wanted` it.
pub fn candidates(
    records: &Records,
    state: &State,
    wanted: Option<MemberId>,
) -> BTreeMap<MemberId, String> {
    let holders = state.holders();
    let candidates = records.iter().filter(|(id, record)| {
        let holds = holders.iter().any(|set| set.members.contains(id));
        !record.member.is_witness && (!record.never_primary || holds || wanted == Some(**id))
    });
    candidates
        .map(|(id, r)| (*id, r.member.name.clone()))
        .collect()
}

/// `Err` is the step that must come before the rest of a plan.
type Plan<T = ()> = Result<T, Step>;

impl Cluster {
    fn plan(&self, change: &Change) -> Plan<Step> {
        if self.state.epoch == 0 {
            return Err(Step::Wait("no primary has been elected yet".to_owned()));
        }
        if let [_, .., to_be] = self.quorum.sets() {
            return Err(Step::SetVoters(to_be.clone()));
        }
        let done = match change {
            Change::Add { node, url } => self.add(node, url)?,
            Change::Promote { node } => self.promote(self.find(node)?)?,
            Change::Demote { node } => {
                self.demote(self.find_with_data(node)?)?;
                format!("{node} is a read replica. {}", self.tolerance())
            }
            Change::Remove { node } => {
                let id = self.find(node)?;
                self.demote(id)?;
                return Ok(Step::Remove(id));
            }
            Change::NeverPrimary { node, off: false } => {
                self.leave_in_sync_set(self.find_with_data(node)?)?;
                format!("{node} will not become the primary, and writes do not wait for it")
            }
            Change::NeverPrimary { node, off: true } => {
                self.set_never_primary(self.find_with_data(node)?, false)?;
                format!("{node} can become the primary once it is in sync")
            }
            Change::Pause {} => {
                self.set_paused(true)?;
                "automatic failover is paused until `tidegate members resume`".to_owned()
            }
            Change::Resume {} => {
                self.set_paused(false)?;
                "automatic failover is on".to_owned()
            }
        };
        Ok(Step::Done(done))
    }

    fn add(&self, node: &str, url: &str) -> Plan<String> {
        let Some(newcomer) = &self.newcomer else {
            return refuse(format!("no node answers at {url}"));
        };
        let name = &newcomer.record.member.name;
        if name != node {
            return refuse(format!("the node at {url} is named {name}, not {node}"));
        }
        if let Some(record) = self.records.get(&newcomer.id) {
            if record.member.url != url {
                let mut moved = record.clone();
                url.clone_into(&mut moved.member.url);
                return Err(Step::Store([(newcomer.id, moved)].into()));
            }
            let kind = match (self.quorum.contains(newcomer.id), record.never_primary) {
                (true, _) => return Ok(format!("{node} is already a voter, at {url}")),
                (false, true) => "a read replica",
                (false, false) => "a member without a vote",
            };
            return Ok(format!(
                "{node} is {kind}. `tidegate members promote {node}` makes it a voter"
            ));
        }
        if let Some(other) = self.records.values().find(|r| r.member.name == node) {
            return refuse(format!(
                "a member named {node} exists, at {}: remove it first, or choose another node.id",
                other.member.url
            ));
        }
        let is_ours = |id| self.records.contains_key(id);
        if !newcomer.members.is_empty() && !newcomer.members.iter().any(is_ours) {
            return refuse(format!(
                "{node} belongs to another cluster: start it with an empty data directory"
            ));
        }
        if self.records.len() >= MEMBERS_MAX {
            return refuse(format!("a cluster has at most {MEMBERS_MAX} members"));
        }
        let record = Record {
            never_primary: !newcomer.record.member.is_witness,
            failover_paused: is_paused(&self.records),
            ..newcomer.record.clone()
        };
        Err(Step::Store([(newcomer.id, record)].into()))
    }

    fn promote(&self, id: MemberId) -> Plan<String> {
        let name = self.name(id);
        if self.quorum.contains(id) {
            self.set_never_primary(id, false)?;
            return Ok(format!("{name} is a voter. {}", self.tolerance()));
        }
        if !self.running.contains_key(&id) {
            return refuse(format!(
                "{name} is down or unreachable, and its vote would count against the quorum: start it first"
            ));
        }
        let mut voters = self.voters();
        voters.insert(id);
        if voters.len() > VOTERS_MAX {
            return refuse(format!("a cluster has at most {VOTERS_MAX} voters"));
        }
        self.check_voters(&voters)?;
        self.set_never_primary(id, false)?;
        if !self.records[&id].member.is_witness && !self.state.in_sync.contains(&id) {
            return Err(Step::Wait(format!(
                "{name} has not caught up with the primary"
            )));
        }
        Err(Step::SetVoters(voters))
    }

    /// Succeeds when neither a quorum nor an acknowledged write depends on the member.
    fn demote(&self, id: MemberId) -> Plan {
        self.check_not_primary(id)?;
        let mut voters = self.voters();
        let votes = voters.remove(&id);
        if votes && voters.len() < VOTERS_MIN {
            return refuse(format!(
                "only {} voters would remain, and the failure of either would stop the cluster: add and promote \
                 another node first",
                voters.len()
            ));
        }
        if votes {
            self.check_voters(&voters)?;
        }
        if !self.records[&id].member.is_witness {
            self.leave_in_sync_set(id)?;
        }
        match (id == self.coordinator, votes) {
            (true, _) => Err(Step::Resign),
            (false, true) => Err(Step::SetVoters(voters)),
            (false, false) => Ok(()),
        }
    }

    /// Succeeds when the member is out of the in-sync set and cannot join it again.
    fn leave_in_sync_set(&self, id: MemberId) -> Plan {
        self.check_not_primary(id)?;
        let name = self.name(id);
        let holders = self.state.holders();
        let is_holder = holders.iter().any(|set| set.members.contains(&id));
        if !is_holder && self.records[&id].never_primary {
            return Ok(());
        }
        let ack = self.ack.max(self.state.ack);
        // A member that is down and out of sync contributes nothing that the others would have to replace now.
        let contributes = is_holder || self.running.contains_key(&id);
        let others = self.records.iter().filter(|(other, record)| {
            let can_lead = !record.member.is_witness && !record.never_primary;
            **other != id && can_lead && (!contributes || self.running.contains_key(other))
        });
        let others: Vec<MemberId> = others.map(|(other, _)| *other).collect();
        if others.len() as u64 <= ack {
            return refuse(format!(
                "with cluster.ack = {ack}, each write must be on {} members, and without {name} that leaves {}: \
                 start or promote another member, or lower cluster.ack",
                ack + 1,
                self.names(&others)
            ));
        }
        let in_sync = others.iter().filter(|m| self.state.in_sync.contains(m));
        if is_holder && in_sync.count() as u64 <= ack {
            return Err(Step::Wait(format!(
                "{name} may hold acknowledged writes, and too few other members are in sync"
            )));
        }
        self.set_never_primary(id, true)?;
        Err(Step::Wait(format!(
            "{name} may hold acknowledged writes, and the primary has not confirmed that other members hold them"
        )))
    }

    fn check_not_primary(&self, id: MemberId) -> Plan {
        if self.state.primary != Some(id) {
            return Ok(());
        }
        refuse(format!(
            "{} is the primary: run `tidegate switchover --to NODE` first",
            self.name(id)
        ))
    }

    /// Raft appends a joint configuration unconditionally, and then commits nothing without a majority of both.
    fn check_voters(&self, voters: &BTreeSet<MemberId>) -> Plan {
        for set in [&self.voters(), voters] {
            let down = set.iter().filter(|id| !self.running.contains_key(id));
            let down: Vec<MemberId> = down.copied().collect();
            let (up, needed) = (set.len() - down.len(), set.len() / 2 + 1);
            if up < needed {
                return refuse(format!(
                    "the cluster would lose its quorum: {up} of {} voters would be reachable, and {needed} are \
                     needed. Start or remove the members that are down: {}",
                    set.len(),
                    self.names(&down)
                ));
            }
        }
        // A voter waits out leases of earlier configurations by its own setting.
        let leases: BTreeSet<_> = self.running.values().map(|r| r.lease).collect();
        if leases.len() > 1 {
            return refuse(format!(
                "the members differ in cluster.lease ({leases:?}): give all the same value first"
            ));
        }
        Ok(())
    }

    fn set_never_primary(&self, id: MemberId, never_primary: bool) -> Plan {
        let mut record = self.records[&id].clone();
        if record.never_primary == never_primary {
            return Ok(());
        }
        record.never_primary = never_primary;
        Err(Step::Store([(id, record)].into()))
    }

    fn set_paused(&self, is_paused: bool) -> Plan {
        let mut records = self.records.clone();
        for record in records.values_mut() {
            record.failover_paused = is_paused;
        }
        match records == self.records {
            true => Ok(()),
            false => Err(Step::Store(records)),
        }
    }

    /// How many failures the voters tolerate, and what limits that.
    pub(super) fn tolerance(&self) -> String {
        let voters = self.voters().len();
        let failures = voters.saturating_sub(1) / 2;
        let plural = if failures == 1 { "" } else { "s" };
        let mut text = format!("The {voters} voters tolerate {failures} failure{plural}");
        if voters.is_multiple_of(2) {
            text += &format!(", no more than {} would", voters - 1);
        }
        if (1..failures as u64).contains(&self.ack) {
            text += &format!(
                ".\nSet cluster.ack = {failures} on every node: with {}, no primary is elected if {failures} \
                 in-sync members, the primary among them, fail at once",
                self.ack
            );
        }
        text
    }

    fn find(&self, node: &str) -> Plan<MemberId> {
        let named = self.records.iter().filter(|(_, r)| r.member.name == node);
        match named.map(|(id, _)| *id).collect::<Vec<_>>()[..] {
            [id] => Ok(id),
            [] => refuse(format!(
                "no member is named {node}; the members are {}",
                self.names(self.records.keys())
            )),
            _ => Err(Step::Wait(format!(
                "{node} is rejoining with a new data directory"
            ))),
        }
    }

    fn find_with_data(&self, node: &str) -> Plan<MemberId> {
        let id = self.find(node)?;
        match self.records[&id].member.is_witness {
            true => refuse(format!("{node} is a witness: it holds no rows")),
            false => Ok(id),
        }
    }

    fn voters(&self) -> BTreeSet<MemberId> {
        self.quorum.sets().last().cloned().unwrap_or_default()
    }

    fn name(&self, id: MemberId) -> &str {
        &self.records[&id].member.name
    }

    fn names<'a>(&self, ids: impl IntoIterator<Item = &'a MemberId>) -> String {
        let mut names: Vec<&str> = ids.into_iter().map(|id| self.name(*id)).collect();
        names.sort_unstable();
        match names.is_empty() {
            true => "none".to_owned(),
            false => names.join(", "),
        }
    }
}

fn refuse<T>(why: String) -> Plan<T> {
    Err(Step::Refuse(why))
}

#[cfg(test)]
#[path = "membership_tests.rs"]
mod tests;
