//! What members of the control plane say to each other: JSON in the bodies of three calls.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::raft::{AppendEntriesRequest, InstallSnapshotRequest, VoteRequest};
use serde::{Deserialize, Serialize};
use tidegate_replica::previous_release::Level;

use super::ballot::Holding;
use super::floor::Floor;
use super::founding::{Introduction, Member};
use super::membership::{Change, Record, Running};
use super::preference::Candidacy;
use super::quorum::MemberId;
use super::recovery::Intention;
use super::state::Command;
use super::store::Types;
use super::trail::Trail;
use super::voter::Listed;
use crate::compaction::turns::Need;

/// Of the consensus. A node that is not `to` refuses: an address may have a new tenant.
#[derive(Serialize, Deserialize)]
pub struct Consensus {
    /// For whom it is.
    pub to: MemberId,
    /// What it is.
    pub call: ConsensusCall,
    /// The sender's trail, as it would be if its whole log were applied.
    #[serde(default)]
    pub trail: Trail,
    /// The revision up to which it is applied.
    #[serde(default)]
    pub applied: u64,
}

/// See openraft.
#[derive(Serialize, Deserialize)]
pub enum ConsensusCall {
    /// A candidate asks for a vote.
    Vote(VoteRequest<MemberId>),
    /// The leader sends entries, or that it is there.
    Append(AppendEntriesRequest<Types>),
    /// The leader sends the state.
    Snapshot(InstallSnapshotRequest<Types>),
}

/// About leases and promises.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Word {
    /// For whom it is.
    pub to: MemberId,
    /// What it is.
    pub call: WordCall,
}

/// See `lease`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum WordCall {
    /// The primary wants others to be held off. Answered with the [`Terms`](super::lease::Terms) on
    /// which that is done, or nothing.
    Renew {
        /// The epoch in which it leads.
        epoch: u64,
        /// The list of members that it knows.
        listed: Listed,
        /// The history that it is on.
        #[serde(default)]
        trail: Trail,
        /// How far writes were acknowledged.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        floor: Option<Floor>,
    },
    /// A replica asks the primary for a read lease. Answered with a [`ReadGrant`], or nothing.
    Read {
        /// The epoch in which it follows.
        epoch: u64,
        /// The member that asks, and its run.
        reader: (MemberId, u64),
        /// The history that it is on. Another may have the same epoch and the same primary.
        #[serde(default)]
        trail: Trail,
    },
    /// A replica uses its read lease no more.
    Return {
        /// The member that has held it, and its run.
        reader: (MemberId, u64),
    },
    /// In an election. Answered with whether one of the member's named databases is below this floor.
    Compare {
        /// The highest that a member knows.
        floor: Floor,
    },
    /// Changes nothing. Answered with how far the member has come in the consensus.
    Lineage,
    /// The same, from a member that has met another history. It is asked in return if that is the receiver's.
    Contest {
        /// Who asks, and where it is dialled.
        from: (MemberId, Member),
        /// The history that it is on.
        trail: Trail,
    },
    /// The member is about to be elected after a rollback.
    Loss {
        /// The epoch that it will begin.
        epoch: u64,
        /// What its record must say.
        loss: String,
    },
    /// Changes nothing. Answered with [`Looked`].
    Look {
        /// Whose primary is missed.
        epoch: u64,
        /// The member that asks, if it has found that no majority can dial it.
        #[serde(default)]
        cut_off: Option<MemberId>,
        /// The revision at which the trail of the member that asks ends.
        #[serde(default)]
        trail_end: Option<u64>,
    },
    /// Promise this epoch, and say how far you are. Answered with [`SealedWord`].
    Seal {
        /// The epoch that may begin.
        epoch: u64,
        /// An operator has accepted that it may lack acknowledged writes.
        #[serde(default)]
        accepts_loss: bool,
        /// The coordinator waits for the read leases that the answer names. One of release 0.5.0 does not.
        #[serde(default)]
        awaits_readers: bool,
        /// The history that the coordinator is on.
        #[serde(default)]
        trail: Trail,
    },
}

/// A primary acknowledges no further write without this replica, for so long.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ReadGrant {
    /// The writes that it has acknowledged so far end here.
    pub acknowledged: u64,
    /// It counts from the moment at which the replica has asked.
    pub length: Duration,
}

/// What a member knows.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Looked {
    /// The latest epoch that it has promised.
    pub promised: u64,
    /// How long ago it heard the primary, milliseconds; `None` if it never did.
    pub silence_ms: Option<u64>,
    /// What its disk can still take; `None` if it does not know.
    #[serde(default)]
    pub free_bytes: Option<u64>,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub level: Level,
    /// Its `cluster.lease`.
    #[serde(default)]
    pub lease: Duration,
    /// The log index and the ids of its member list, if that is committed.
    #[serde(default)]
    pub members: Option<(u64, BTreeSet<MemberId>)>,
    /// From the coordinator: why it cannot replace the missing primary.
    #[serde(default)]
    pub no_primary: Option<String>,
    /// The members that its last probe did not reach.
    #[serde(default)]
    pub unreached: BTreeSet<MemberId>,
    /// The epoch of a recovery that has left this Raft group behind.
    #[serde(default)]
    pub outranked_by: Option<u64>,
    /// The latest epoch that it knows to be committed, and its primary.
    #[serde(default)]
    pub primary: Option<(u64, MemberId)>,
    /// How well it would do as the primary.
    #[serde(default)]
    pub candidacy: Candidacy,
    /// How fast its disk and its links are.
    #[serde(default)]
    pub pace: Pace,
    /// How far it knows that writes were acknowledged.
    #[serde(default)]
    pub floor: Option<Floor>,
    /// Its runtime workers were late a short while ago.
    #[serde(default)]
    pub is_busy: bool,
    /// The history that it is on.
    #[serde(default)]
    pub trail: Trail,
    /// The acknowledged writes that it knows to be lost, while no epoch record states that.
    #[serde(default)]
    pub unrecorded: Option<String>,
}

impl Looked {
    /// What a membership change depends on.
    pub fn running(&self) -> Running {
        Running { lease: self.lease }
    }
}

/// The answer to `Meet`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Greeting {
    /// Who it is.
    #[serde(flatten)]
    pub introduction: Introduction,
    /// Only release 0.5.0 reads this.
    #[serde(skip_deserializing)]
    pub level: Level,
    /// The members that it knows.
    #[serde(default)]
    pub members: BTreeSet<MemberId>,
    /// The peer address of their coordinator, if that is another node.
    #[serde(default)]
    pub coordinator: Option<String>,
    /// The cluster whose data it holds.
    #[serde(default)]
    pub cluster: Option<String>,
    /// The recovery in which it is to form a Raft group.
    #[serde(default)]
    pub recovery: Option<u64>,
    /// Why it must not form one yet.
    #[serde(default)]
    pub held: Option<String>,
}

impl Greeting {
    /// The node as a member at this address.
    pub fn record(&self, url: String) -> Record {
        Record {
            member: Member {
                name: self.introduction.name.clone(),
                url,
                is_witness: self.introduction.is_witness,
            },
            ..Record::default()
        }
    }
}

/// The answer to `Change`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Progress {
    /// The cluster is as requested.
    Done(String),
    /// The change is not possible.
    Refused(String),
    /// Too few voters answered.
    NoQuorum(String),
    /// There is no such member to remove.
    NotAMember(String),
    /// One step was committed: ask again.
    Stepped,
    /// Nothing was changed: ask again later.
    Waiting(String),
    /// A step may have been committed: ask again later.
    InDoubt(String),
}

/// A member's answer to `Seal`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SealedWord {
    /// The latest epoch that it has promised.
    pub promised: u64,
    /// For how long it holds others off, milliseconds.
    pub hold_left_ms: u64,
    /// What its database holds.
    pub holding: Option<Holding>,
    /// If this is the first election of a recovery: the lowest epoch that outranks the former members.
    #[serde(default)]
    pub recovers_in: Option<u64>,
    /// Of its named databases, if it has any.
    #[serde(default)]
    pub extent: Option<crate::named::Extent>,
    /// How well it would do as the primary.
    #[serde(default)]
    pub candidacy: Candidacy,
    /// How far it knows that writes were acknowledged.
    #[serde(default)]
    pub floor: Option<Floor>,
    /// These members may hold a read lease of this one for so long.
    #[serde(default)]
    pub readers: BTreeMap<MemberId, Duration>,
    /// The end of the history that it is on.
    #[serde(default)]
    pub trail: Trail,
    /// Its data belongs to a history that has given way, so its epoch and position mean nothing on this one.
    #[serde(default)]
    pub is_foreign: bool,
}

/// Everything else.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum Question {
    /// Who are you? Answered with a [`Greeting`].
    Meet {
        /// Who asks.
        name: String,
    },
    /// A node without a consensus wants to be in this one. For the consensus' leader.
    Admit(Introduction),
    /// A member that will not come back shall be one no more. For the consensus' leader.
    Dismiss {
        /// Its name.
        name: String,
    },
    /// Takes one step of a membership change. For the consensus' leader. Answered with [`Progress`].
    Change(Change),
    /// Commits a command. For the consensus' leader.
    Propose(Command),
    /// Another node shall lead. For the consensus' leader.
    Move(Move),
    /// The primary wants an epoch in which it counts on other replicas than now. For the consensus' leader.
    Count(CountOn),
    /// Take no more writes, and say when this node has them all. For the primary.
    HandOver {
        /// Name of the node that shall lead.
        to: String,
    },
    /// Answered when the node leads in this epoch, or will not.
    Lead {
        /// The epoch.
        epoch: u64,
    },
    /// What a recovery would find on this node. Answered with a `Survivor`.
    Survey,
    /// Leave the Raft group, and form a new one with these nodes.
    Recover(Intention),
    /// In either mode, for the primary. Answered with whether the node may compact.
    Turn {
        /// Who asks.
        node: String,
        /// What for.
        need: Need,
    },
    /// In static mode: the primary has stepped down for this node, which shall lead.
    TakeOver {
        /// Who has.
        from: String,
        /// Where it ended.
        seq: u64,
    },
}

/// A primary's wish.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CountOn {
    /// The epoch in which it leads: in any other the wish is old.
    pub epoch: u64,
    /// On whom it would count.
    pub members: BTreeSet<MemberId>,
}

/// An operator's wish.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Move {
    /// Name of the node that shall lead.
    pub to: String,
    /// Whatever is lost by it.
    pub accepts_loss: bool,
    /// The operator has chosen that node's history, which an epoch must record even if the node leads already.
    #[serde(default)]
    pub ends_stand_off: bool,
}

/// The refusal of a question that is for the coordinator.
pub const NOT_COORDINATOR: &str = "this member is no longer the coordinator; try again";

/// What a member answers during a Raft election.
pub const NO_COORDINATOR: &str = "the cluster has no coordinator at the moment; try again";

/// What became of it: text for people, either way.
pub type Answer = Result<String, String>;

/// Ends the messages that say that no majority answers.
pub const RECOVERY_ADVICE: &str =
    "If the others are lost for good, run `tidegate recover` on a survivor";

/// The last answer of each member, or `None` if it gave none.
pub(super) type Probes = BTreeMap<MemberId, Option<Looked>>;

/// What a member has measured.
#[derive(Debug, Clone, Serialize, Deserialize, Default)]
pub struct Pace {
    /// The time in which it stores a file, with two syncs. It is `None` if the disk fails or hangs.
    pub store: Option<Duration>,
    /// The round trips from it to the other members.
    pub round_trips: BTreeMap<MemberId, Duration>,
}

/// Returns the part of a trail that a member needs, by its last answer. A silent member gets all of it.
pub(super) fn trail_for(trail: &Trail, probes: &Probes, member: MemberId) -> Trail {
    let looked = probes.get(&member).and_then(Option::as_ref);
    // A member without a trail has nothing to compare.
    let end = looked.map(|it| {
        Some(it.trail.end())
            .filter(|end| *end > 0)
            .unwrap_or(u64::MAX)
    });
    trail.since(end.unwrap_or(0))
}

/// Gives `None` for a member that is silent or stores nothing.
pub(super) fn store_time(probes: &Probes, member: MemberId) -> Option<Duration> {
    probes.get(&member)?.as_ref()?.pace.store
}
