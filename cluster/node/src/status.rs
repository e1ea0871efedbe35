//! What a node knows of itself, as one value.
//!
//! The daemon keeps a [`NodeStatus`] in a `watch` and everybody else reads it: readiness,
//! `/status`, `/lag`, metrics, the client listener (for the epoch in batons).

mod backup;
mod body;
pub mod damage;
mod members;
pub mod readiness;
pub mod replication_status;
mod words;

pub use words::{Reason, Role, State, Verdict};

use std::time::{Duration, Instant};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::AuthStatus;
use tidegate_access::enforcement::Enforcement;
use tidegate_access::tls::TlsStatus;
use tidegate_engine::{Lease, SlotState};
use tidegate_replica::proof::counts::{Passes, Taken};
use tidegate_replica::source::transfer::TransferProgress;
use tokio::sync::watch;

use crate::acknowledgement::Asked;
use crate::config::ClusterConfig;

use crate::bodies::status::ProbedMember;
pub use backup::BackupStatus;

/// Everything a node knows of itself at one moment.
#[derive(Debug, Clone)]
pub struct NodeStatus {
    /// Name of this node.
    pub node: String,
    /// Name of the cluster, for people.
    pub cluster_name: String,
    /// The cluster's id; empty before bootstrap.
    pub cluster_id: String,
    /// What this node is.
    pub role: Role,
    /// Epoch of the newest opening it has seen.
    pub epoch: u64,
    /// Name of the primary, when known.
    pub primary: Option<String>,
    /// Its state and why.
    pub state: State,
    /// Why it is in that state.
    pub reason: Reason,
    /// A sentence for people.
    pub detail: String,
    /// Configuration, lock, local recovery and listeners are done.
    pub started: bool,
    /// Shutdown or drain has begun.
    pub draining: bool,
    /// Newest committed position of this node.
    pub head: Position,
    /// The position from which its log is complete.
    pub log_floor: u64,
    /// A replica's view of the primary's head.
    pub primary_head: Option<Position>,
    /// On a primary: the replicas it knows.
    pub replicas: Vec<ReplicaStatus>,
    /// On a replica: its stream.
    pub link: Option<LinkStatus>,
    /// On a replica: how far behind it is.
    pub lag: Option<Lag>,
    /// On a replica: the last verdict of the convergence gate.
    pub proof: Option<Proof>,
    /// On a replica: convergence passes that ended.
    pub passes: Passes,
    /// On a replica: rows compared by the pass under way.
    pub pass_rows: Option<u64>,
    /// On a replica: why applying stopped, if it did.
    pub stalled: Option<String>,
    /// On a primary: it needs no proof, because it began its epoch's rows itself or held a valid
    /// proof when it was promoted. Followers keep theirs then.
    pub is_proven_primary: bool,
    /// This primary of a static cluster acknowledges writes without the replicas that it should have.
    pub goes_on_alone: bool,
    /// In a managed cluster: what its members have agreed on.
    pub control: Option<ControlStatus>,
    /// The other nodes.
    pub peers: Vec<PeerStatus>,
    /// Self-tests.
    pub probes: Probes,
    /// Space of the data directory's file system.
    pub disk: Disk,
    /// What only this node held and was quarantined.
    pub quarantine: Quarantine,
    /// TLS between nodes, if they speak it.
    pub tls: Option<TlsStatus>,
    /// TLS with clients, if they are offered it.
    pub client_tls: Option<TlsStatus>,
    /// What came of clients' tokens, if they need some.
    pub auth: Option<AuthStatus>,
    /// The archive, if the cluster has one.
    pub backup: Option<BackupStatus>,
    /// When the process started.
    pub since: Instant,
}

/// A position with the time of its commit on the primary's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Position {
    /// The position.
    pub seq: u64,
    /// Milliseconds since 1970; zero when nothing was committed.
    pub committed_ms: i64,
}

/// How far a replica is behind. Never negative.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Lag {
    /// Changes not applied yet.
    pub changes: u64,
    /// Transactions not applied yet.
    pub transactions: u64,
    /// Bytes sent but not applied.
    pub bytes: u64,
    /// Age of the oldest change not applied, on the primary's clock.
    pub seconds: f64,
}

/// A replica as the primary sees it.
#[derive(Debug, Clone)]
pub struct ReplicaStatus {
    /// Its name.
    pub node: String,
    /// Its state.
    pub state: State,
    /// Why.
    pub reason: Reason,
    /// Received, perhaps not applied.
    pub received_seq: u64,
    /// Applied durably.
    pub applied_seq: u64,
    /// How far behind.
    pub lag: Lag,
    /// Since its last sign of life.
    pub heartbeat: Instant,
    /// Its last verdict.
    pub proof: Option<Proof>,
    /// Whether it reports ready.
    pub ready: bool,
    /// Convergence passes that ended.
    pub passes: Passes,
    /// Rows compared by the pass under way.
    pub pass_rows: Option<u64>,
    /// Bytes of batches and of snapshots that this node sent to it.
    pub sent: (u64, u64),
    /// What of the log is kept for it, as its primary knows.
    pub slot: Option<SlotStatus>,
}

/// What of the log is kept for a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SlotStatus {
    /// `active`, or `needs_snapshot` when it is kept no longer.
    pub state: SlotState,
    /// Everything after this position is kept.
    pub from_seq: u64,
}

/// Another node, as this one sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerStatus {
    /// Its name, from itself or from the configuration.
    pub node: Option<String>,
    /// Its peer address.
    pub url: String,
    /// It answered when it was last asked.
    pub reachable: bool,
    /// What it says it is.
    pub role: Option<String>,
    /// The state it says it is in.
    pub state: Option<String>,
    /// The epoch of its history.
    pub epoch: u64,
    /// The end of its log.
    pub head_seq: u64,
    /// What is wrong with it, or why it was not reached.
    pub problem: Option<String>,
    /// It takes writes of this cluster although another node leads.
    pub also_leads: bool,
    /// It serves no client without a token; `None` when it has not answered yet.
    pub asks_clients: Option<bool>,
}

/// A managed cluster, as this member knows it.
#[derive(Debug, Clone)]
pub struct ControlStatus {
    /// The newest that was granted.
    pub epoch: u64,
    /// All members, by name.
    pub members: Vec<MemberStatus>,
    /// Why this member must not serve: its history is disputed, a loss is not recorded yet, or its primary does not list it.
    pub withheld: Option<String>,
    /// On the primary: for how long it may speak.
    pub lease: Option<Lease>,
    /// On a primary that goes on although replicas are away: for how many writes wait instead of
    /// `cluster.ack`.
    pub waits_for_only: Option<u64>,
    /// This follows from this member's settings and from the members.
    pub asked: Asked,
    /// The writes of this epoch wait for so many replicas.
    pub ack: u64,
}

/// A member of a managed cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct MemberStatus {
    /// Its name.
    pub node: String,
    /// Where this node dials it.
    pub url: String,
    /// It holds no rows.
    pub is_witness: bool,
    /// It has a vote.
    pub votes: bool,
    /// It leads the members' consensus, which is not the same as taking writes.
    pub coordinates: bool,
    /// It takes writes.
    pub leads: bool,
    /// The next primary may be chosen from it.
    pub in_sync: bool,
    /// Only the body of `/status` has these fields.
    #[serde(flatten)]
    pub probed: Option<ProbedMember>,
}

impl MemberStatus {
    pub fn probed(&self) -> ProbedMember {
        self.probed.unwrap_or_default()
    }
}

impl ControlStatus {
    /// For how long this node may speak as the primary, if it is it.
    pub fn lease_left(&self, now: Instant) -> Option<Duration> {
        self.lease.as_ref()?.left(now)
    }
}

/// A replica's stream.
#[derive(Debug, Clone)]
pub struct LinkStatus {
    /// Whom it follows.
    pub peer: String,
    /// Whether the stream is attached.
    pub attached: bool,
    /// Since the last message.
    pub heartbeat: Instant,
    /// Streams opened since the start.
    pub connects: u64,
    /// Dials and streams that failed since the start.
    pub failures: u64,
    /// Snapshots installed since this node follows.
    pub snapshots: u64,
    /// Times that changes of its own were given up by rows, since this node follows.
    pub rejoins: u64,
    /// The snapshot on its way to this node.
    pub transfer: Option<TransferProgress>,
    /// What came through it, for metrics.
    pub taken: Taken,
    /// The last reason why there is none.
    pub error: Option<String>,
}

/// The last verdict of the convergence gate.
#[derive(Debug, Clone)]
pub struct Proof {
    /// The verdict.
    pub verdict: Verdict,
    /// Where both sides were compared.
    pub at_seq: u64,
    /// Since then.
    pub at: Instant,
    /// What differs, or why there is no verdict.
    pub detail: String,
    /// Rows compared.
    pub rows: u64,
    /// All tables in which a difference was found. An empty name stands for the schema, for final
    /// values, and for tables that were not compared because the pass broke off.
    pub differing: Vec<String>,
    /// What a repair would do, if something differs.
    pub repair: Option<String>,
}

/// Results of self-tests.
#[derive(Debug, Clone, Default)]
pub struct Probes {
    /// A read through the reader threads.
    pub engine_read: Probe,
    /// The writer thread answers.
    pub engine_write: Probe,
    /// Every write so far left its trace in the log.
    pub capture: Probe,
}

/// One self-test.
#[derive(Debug, Clone)]
pub struct Probe {
    /// What it found: a detail, or what is wrong.
    pub outcome: Result<String, String>,
    /// When it last ran; `None` before the first time.
    pub at: Option<Instant>,
}

/// Space of a file system.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
pub struct Disk {
    /// Free for this process.
    pub free_bytes: u64,
    /// In all.
    pub total_bytes: u64,
}

/// Files of the data directory's quarantine.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Quarantine {
    /// How many there are.
    pub files: u64,
    /// Transactions in all of them.
    pub transactions: u64,
}

/// A handle to read the status.
pub type StatusReceiver = watch::Receiver<NodeStatus>;
/// The daemon's handle to change it.
pub type StatusSender = watch::Sender<NodeStatus>;

impl NodeStatus {
    /// Returns what a write is to wait for in this node's cluster.
    pub fn asked(&self, cluster: &ClusterConfig) -> Asked {
        let of_members = self.control.as_ref().map(|it| it.asked);
        of_members.unwrap_or_else(|| Asked::of(cluster, 2))
    }

    /// Of a node that has just started.
    pub fn starting(node: &str, cluster_name: &str) -> Self {
        Self {
            node: node.to_owned(),
            cluster_name: cluster_name.to_owned(),
            cluster_id: String::new(),
            role: Role::Unknown,
            epoch: 0,
            primary: None,
            state: State::Starting,
            reason: Reason::None,
            detail: "the process has started".to_owned(),
            started: false,
            draining: false,
            goes_on_alone: false,
            head: Position::default(),
            log_floor: 0,
            primary_head: None,
            replicas: Vec::new(),
            link: None,
            lag: None,
            proof: None,
            passes: Passes::default(),
            pass_rows: None,
            stalled: None,
            is_proven_primary: true,
            control: None,
            peers: Vec::new(),
            probes: Probes::default(),
            disk: Disk::default(),
            quarantine: Quarantine::default(),
            tls: None,
            client_tls: None,
            auth: None,
            backup: None,
            since: Instant::now(),
        }
    }

    /// Takes out what names single rows: their keys may be a user's addresses. What stopped a replica names them too.
    pub fn hide_keys(&mut self) {
        const INSTEAD: &str = "the details name individual rows, and are shown only on the client listener, with a token";
        let is_stopped = |state| matches!(state, State::Diverged | State::Stalled);
        let own = self.proof.as_mut().map(|proof| (self.state, proof));
        let replicas = self.replicas.iter_mut();
        let replicas = replicas.filter_map(|r| Some((r.state, r.proof.as_mut()?)));
        for (state, proof) in replicas.chain(own) {
            if is_stopped(state) || proof.verdict == Verdict::Diverged {
                INSTEAD.clone_into(&mut proof.detail);
                proof.repair = None;
            }
        }
        if is_stopped(self.state) || self.stalled.is_some() {
            INSTEAD.clone_into(&mut self.detail);
            let error = self.link.as_mut().and_then(|link| link.error.as_mut());
            for text in error.into_iter().chain(self.stalled.as_mut()) {
                INSTEAD.clone_into(text);
            }
        }
    }

    /// Nobody without a token is served.
    pub fn asks_clients(&self) -> bool {
        let auth = self.auth.as_ref();
        auth.is_some_and(|auth| auth.mode == Enforcement::Require.as_str())
    }

    /// What a node knew as a replica says nothing of it as the primary.
    pub fn forget_following(&mut self) {
        self.primary_head = None;
        self.link = None;
        self.lag = None;
        self.proof = None;
        self.pass_rows = None;
        self.stalled = None;
    }

    /// The replicas this node can speak of: a replica speaks of itself.
    pub fn replica_list(&self) -> Vec<ReplicaStatus> {
        match (&self.link, self.role) {
            (Some(link), Role::Replica) => vec![ReplicaStatus {
                node: self.node.clone(),
                state: self.state,
                reason: self.reason,
                received_seq: self.head.seq,
                applied_seq: self.head.seq,
                lag: self.lag.unwrap_or_default(),
                heartbeat: link.heartbeat,
                proof: self.proof.clone(),
                ready: self.state == State::Ready,
                passes: self.passes,
                pass_rows: self.pass_rows,
                sent: (0, 0),
                slot: None,
            }],
            _ => self.replicas.clone(),
        }
    }

    /// Returns the command that ends a stall.
    pub fn repair_command(&self) -> String {
        let primary = self.primary.as_deref().unwrap_or("PRIMARY");
        format!("tidegate converge --repair --from {primary}")
    }

    /// Changes that the log holds at most: on a replica it is compacted.
    pub fn log_records(&self) -> u64 {
        self.head.seq.saturating_sub(self.log_floor)
    }
}

impl ReplicaStatus {
    /// Tells whether it cannot apply a batch. Its primary sees it as disconnected then.
    pub fn is_stalled(&self) -> bool {
        self.reason == Reason::Apply
    }
}

impl Probe {
    /// A test that just ran.
    pub fn now(outcome: Result<String, String>) -> Self {
        Self {
            outcome,
            at: Some(Instant::now()),
        }
    }
}

impl Default for Probe {
    fn default() -> Self {
        Self {
            outcome: Err("not tested yet".to_owned()),
            at: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn words_are_the_same_in_json_and_in_text() {
        for state in State::ALL {
            assert_eq!(json!(state), json!(state.as_str()));
        }
        assert_eq!(json!(Reason::SnapshotRequired), "snapshot_required");
        assert_eq!(json!(Role::Primary), Role::Primary.as_str());
        assert_eq!(json!(Verdict::Inconclusive), "inconclusive");
    }

    #[test]
    fn a_replica_speaks_of_itself() {
        let mut status = NodeStatus::starting("n2", "c");
        assert!(status.lags().replicas.is_empty());
        status.role = Role::Replica;
        status.link = Some(LinkStatus {
            peer: "http://n1:9070".into(),
            attached: true,
            heartbeat: Instant::now(),
            connects: 1,
            failures: 0,
            snapshots: 0,
            rejoins: 0,
            transfer: None,
            taken: Taken::default(),
            error: None,
        });
        let json = json!(status.body());
        assert_eq!(json["replicas"][0]["node"], "n2");
        assert_eq!(json["state"], "starting");
    }

    #[test]
    fn unauthenticated_routes_name_no_row() {
        let told = "row 7261 of t differs";
        let mut status = NodeStatus::starting("n2", "shop");
        status.state = State::Diverged;
        status.detail = told.to_owned();
        status.stalled = Some(told.to_owned());
        status.proof = Some(Proof {
            verdict: Verdict::Diverged,
            at_seq: 1,
            at: Instant::now(),
            detail: told.to_owned(),
            rows: 1,
            differing: vec!["t".to_owned()],
            repair: Some(told.to_owned()),
        });
        assert!(json!(status.body()).to_string().contains("7261"));
        status.hide_keys();
        let shown = json!(status.body()).to_string();
        assert!(
            !shown.contains("7261") && shown.contains("\"t\""),
            "{shown}"
        );
    }
}
