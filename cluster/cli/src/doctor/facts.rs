//! What has been learnt of a cluster, and what has not.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_node::bodies::setup::Setup;
use tidegate_node::bodies::status::Status;
use tidegate_node::status::{MemberStatus, Role};

pub(super) struct Cluster {
    /// The nodes that have reported. The first is the one that was addressed.
    pub nodes: Vec<Report>,
    /// The other nodes, by name.
    pub silent: BTreeMap<String, Silence>,
    /// The list is empty without shards, or if the addressed node has not given it.
    pub shards: Vec<String>,
}

pub(super) struct Report {
    pub name: String,
    pub status: Status,
    /// A node that is starting has none.
    pub setup: Option<Setup>,
    /// The time of the report, in milliseconds since 1970, by the node's clock if that is known.
    pub now_ms: i64,
}

/// One node says this of a peer or of a replica.
#[derive(Default)]
pub(super) struct Sighting<'a> {
    pub node: Option<&'a str>,
    pub url: Option<&'a str>,
    pub state: Option<&'a str>,
    pub version: Option<&'a str>,
    pub also_leads: bool,
    pub is_unreachable: bool,
}

/// Why a node has not reported.
pub(super) enum Silence {
    /// The addressed node cannot reach it.
    Down,
    /// The addressed node does not know its address.
    Unlisted,
    /// The address is that of a health listener, or one of the two nodes has no dashboard.
    NoRelay,
    Failed(String),
}

impl Cluster {
    /// Returns the status of the addressed node.
    pub fn entry(&self) -> &Status {
        &self.nodes[0].status
    }

    pub fn primaries(&self) -> usize {
        let all = self.nodes.iter();
        all.filter(|it| it.status.role == Role::Primary).count()
    }

    pub fn is_managed(&self) -> bool {
        self.entry().control.is_some()
    }

    pub fn members(&self) -> &[MemberStatus] {
        self.entry().members()
    }

    pub fn voters(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members().iter().filter(|it| it.votes)
    }

    /// Returns what the nodes say of their peers and replicas.
    pub fn sightings(&self) -> impl Iterator<Item = Sighting<'_>> {
        self.nodes.iter().flat_map(|Report { status, .. }| {
            let peers = status.peers.iter().map(|it| Sighting {
                node: it.node.as_deref(),
                url: Some(&it.url),
                state: it.state.as_deref(),
                version: it.release(),
                also_leads: it.also_leads,
                is_unreachable: !it.reachable,
            });
            peers.chain(status.replicas.iter().map(|it| Sighting {
                node: Some(&it.node),
                state: Some(&it.state),
                ..Sighting::default()
            }))
        })
    }

    /// Names all nodes. The address stands for the name of a peer that has never answered.
    pub fn names(&self) -> BTreeSet<String> {
        // The peers of a managed cluster may include removed members.
        let mut names: BTreeSet<String> = match self.members() {
            [] => self
                .sightings()
                .filter_map(|it| Some(it.node.or(it.url)?.to_owned()))
                .collect(),
            members => members.iter().map(|it| it.node.clone()).collect(),
        };
        names.insert(self.entry().node.clone());
        names
    }

    /// Returns the nodes that hold rows.
    pub fn holders(&self) -> impl Iterator<Item = &Report> {
        self.nodes
            .iter()
            .filter(|it| it.status.role != Role::Witness)
    }

    /// Returns those of them whose settings are known.
    pub fn setups(&self) -> impl Iterator<Item = (&Report, &Setup)> {
        self.holders()
            .filter_map(|it| Some((it, it.setup.as_ref()?)))
    }

    /// Returns the same with the witnesses.
    pub fn all_setups(&self) -> impl Iterator<Item = (&Report, &Setup)> {
        let all = self.nodes.iter();
        all.filter_map(|it| Some((it, it.setup.as_ref()?)))
    }
}

impl Report {
    pub fn new(mut status: Status, now_ms: i64) -> Self {
        let setup = status.setup.take();
        Self {
            name: status.node.clone(),
            now_ms: setup.as_ref().map_or(now_ms, |it| it.now_ms),
            setup,
            status,
        }
    }

    pub fn has_alarm(&self, name: &str) -> bool {
        self.status.alarms.contains_key(name)
    }

    /// Returns whether the node is ready, and none of its copies is faulty.
    pub fn is_sound(&self) -> bool {
        self.status.ready && !self.has_alarm("damage") && !self.has_alarm("database_copies")
    }

    pub fn seconds_since(&self, ms: i64) -> f64 {
        self.now_ms.saturating_sub(ms) as f64 / 1e3
    }

    pub fn archives(&self) -> bool {
        self.status.backup.is_some() || self.setup.as_ref().is_some_and(|it| it.archives)
    }
}
