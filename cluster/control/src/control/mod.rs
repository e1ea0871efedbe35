//! The control plane: who leads is decided by a quorum. Rows never go through it.
//!
//! ```text
//!                    a few committed numbers: epoch, primary, in-sync set (state)
//!                                             │ seen by every member
//!        ┌──────────────┬─────────────────────┼──────────────────────────┐
//!        ▼              ▼                     ▼                          ▼
//!  consensus leader   primary               replicas                  witness
//!  misses the primary asks all voters to    follow it, and promise    votes, and holds
//!  and has the next   hold others off       to follow nobody older    no rows
//!  one chosen         (seat, tenure)        when they are asked to
//!  (coordinator)
//! ```
//!
//! The leader of the consensus and the primary are different things, often on different nodes.
//! The consensus (openraft) commits the few numbers and is used nowhere else. What keeps two
//! primaries from speaking at once is not who leads it but what voters have promised: see
//! [`lease`]. What keeps an answered write from being lost is from whom the next primary is
//! chosen: see [`ballot`] and [`in_sync`].
//!
//! Pure: `quorum`, `state`, `lease`, `ballot`, `in_sync`, `ack_quorum`, `low_disk_failover`, `founding`, `membership`,
//! `reach`, `full_set`, `floor`, `preference`, `absence`, `trail`, `contest`.
//! They take the time and what was heard, and give back decisions; the rest asks, stores and obeys.

mod absence;
pub mod ack_quorum;
mod addresses;
mod admission;
pub mod assignment;
pub mod ballot;
mod bootstrap;
mod changes;
mod consensus;
pub mod contest;
mod coordinator;
mod data_path;
mod data_report;
mod disputes;
pub mod files;
pub mod floor;
mod floor_keeping;
mod forks;
mod former_members;
pub mod founding;
pub mod full_set;
mod hearing;
pub mod in_sync;
pub mod lease;
mod lease_members;
mod links;
mod losses;
mod low_disk_failover;
mod members;
pub mod membership;
mod named_election;
mod network;
mod operator;
mod outlook;
mod pace;
mod preference;
mod probes;
pub mod quorum;
mod reach;
mod read_leases;
pub mod recovery;
mod replica;
mod reporting;
mod returning;
mod rivalry;
mod runtime;
pub mod service;
pub mod state;
mod store;
pub(crate) mod succession;
mod tenure;
pub mod trail;
mod voter;
pub(crate) mod wire;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::AtomicU16;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use openraft::{Raft, ServerState, SnapshotPolicy};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tidegate_engine::Lease;
use tidegate_engine::store::{DATABASE_FILE, Synchronous};
use tidegate_node::config::{ClusterConfig, Config};
use tidegate_node::error::Error;
use tidegate_node::mounted::EngineSlot;
use tidegate_node::status::StatusSender;
use tidegate_node::tasks::Tasks;
use tidegate_replica::promise::Promise;
use tidegate_replica::source::followers::Followers;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use crate::named::NamedDatabases;
use ack_quorum::Asked;
use addresses::Addresses;
use assignment::Assignment;
use consensus::Consensus;
use coordinator::Coordinator;
use files::Files;
use founding::{Introduction, Member};
use lease::Terms;
pub use links::Links;
use members::Members;
use membership::{Change, Newcomer, Running};
use network::Network;
use quorum::{MemberId, Quorum};
use reach::Fitness;
use recovery::Outset;
use state::{Command, State};
use store::Types;
use voter::LocalVoter;
use wire::{Answer, CountOn, Move, NO_COORDINATOR, Progress, Question};

/// Wishes that may wait for the coordinator; more are refused.
const WISHES_MAX: usize = 8;
/// An answer that needs no disk comes within this time, or not at all.
const ANSWER_MAX: Duration = Duration::from_secs(1);
/// The longest that a handover may take, promotion included.
const MOVE_MAX: Duration = Duration::from_secs(30);

/// What the control plane works with.
pub struct Parts {
    /// Connections to other nodes.
    pub links: Arc<Links>,
    /// Looked at by the engine before it answers.
    pub lease: Lease,
    /// While this lasts, this replica holds every acknowledged write.
    pub read_lease: Lease,
    /// Looked at by the stream before it acknowledges.
    pub promise: Promise,
    /// Who follows.
    pub followers: Arc<Followers>,
    /// The open database.
    pub engine: EngineSlot,
    /// What this node says of itself.
    pub status: StatusSender,
    /// The keeper of this node's role; a witness has none.
    pub keeper: Option<mpsc::Sender<Assignment>>,
    /// Where tasks run.
    pub tasks: Tasks,
}

/// This member's part in the control plane.
pub struct Control {
    id: MemberId,
    name: String,
    terms: Terms,
    cluster: ClusterConfig,
    addresses: Arc<Addresses>,
    files: Files,
    raft: Raft<Types>,
    state: watch::Receiver<State>,
    /// The epoch that was agreed on when this process started.
    began_in: u64,
    local_voter: Arc<LocalVoter>,
    wishes: mpsc::Sender<Wish>,
    /// The epoch for which it was said last whose acknowledgements count.
    counted_in: Mutex<u64>,
    /// The last epoch that this node was to lead in, and whether it does.
    led: watch::Sender<Option<(u64, Result<(), String>)>>,
    /// The last answer of each member; `None` if it gave none.
    probes: watch::Sender<wire::Probes>,
    known_list: lease_members::KnownList,
    /// Since when, and why, the others could not replace the primary.
    failover_obstacle: watch::Sender<Option<(Instant, String)>>,
    /// Why this node is in no cluster yet, while that is so.
    joining: watch::Sender<Option<bootstrap::Obstacle>>,
    /// The others have removed this member, or a recovery has.
    removed: watch::Sender<bool>,
    /// The epoch of that recovery.
    outranked_by: watch::Sender<Option<u64>>,
    /// Whether this member may coordinate and lead.
    fitness: watch::Sender<Fitness>,
    /// When each other member last said that no majority can dial it.
    cut_off: Mutex<BTreeMap<MemberId, Instant>>,
    /// What its first election must know, if that is a recovery.
    outset: Outset,
    /// This member has left its Raft group for a recovery: the node must start again.
    has_left: watch::Sender<bool>,
    log: store::Log,
    applied: watch::Receiver<store::Agreed>,
    disputes: rivalry::Disputes,
    yielded: Mutex<Option<rivalry::Yielded>>,
    /// One order to leave is stored at a time.
    leaving: tokio::sync::Mutex<()>,
    /// The latest epoch for which an operator has accepted a loss.
    loss_accepted: watch::Sender<u64>,
    /// The latest epoch that this member was to begin after a rollback, and what that has lost.
    rollback: watch::Sender<(u64, String)>,
    /// How far writes were acknowledged, as far as this member has heard.
    floor: Mutex<floor::Floor>,
    syncs_commits: bool,
    /// On the coordinator: why its last attempt to replace a missing primary failed.
    no_primary: watch::Sender<Option<String>>,
    /// A committed epoch and its primary, from the answer to a probe.
    heard: watch::Sender<Option<(u64, MemberId)>>,
    /// The latest epoch whose primary has shown this run of the process that it is on the same history.
    trusted: watch::Sender<u64>,
    callers: Mutex<returning::Callers>,
    priority: AtomicU16,
    started_ms: i64,
    started: Instant,
    /// This is locked while [`Parts::read_lease`] changes, so that no late grant undoes a promise.
    own_read_lease: Mutex<()>,
    /// Each member has last asked this node for a read lease at this moment. `None` means that it has returned its lease.
    lease_questions: Mutex<BTreeMap<MemberId, Option<Instant>>>,
    named: OnceLock<Arc<dyn NamedDatabases>>,
    /// The runtime that serves clients and replication.
    workers: Handle,
    data_report: watch::Sender<data_report::Report>,
    report_wanted: Notify,
    parts: Parts,
}

/// What others want of the leader of the consensus.
enum Wish {
    Move(Move, oneshot::Sender<Answer>),
    Count(CountOn, oneshot::Sender<Answer>),
    /// With the address that an operator has given, if one did.
    Admit(Introduction, Option<String>, oneshot::Sender<Answer>),
    Dismiss(String, oneshot::Sender<Answer>),
    Change(Box<Probed>, oneshot::Sender<Progress>),
}

/// A membership change, with what the coordinator found out before it queued it.
struct Probed {
    change: Change,
    running: BTreeMap<MemberId, Running>,
    newcomer: Option<Newcomer>,
    at: Instant,
}

/// Who this data directory is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    id: MemberId,
    name: String,
}

impl Control {
    /// Reads what this member knows, and takes part from now on. It may be the survivor of a lost quorum.
    pub async fn start_from(
        config: &Config,
        parts: Parts,
        outset: Outset,
    ) -> Result<Arc<Self>, Error> {
        let dir = &config.node.data_dir;
        let files = Files::open(dir).map_err(control_error)?;
        let identity = identity(&files, &config.node.id)?;
        let (mut log, machine, state) = store::open(&files).map_err(control_error)?;
        log.owner = Some(identity.id);
        let applied = machine.watch();
        if parts.keeper.is_some() {
            check_database(dir, &state.borrow())?;
        }
        let terms = Terms {
            lease: config.cluster.lease,
        };
        let (lease, promise) = (parts.lease.clone(), parts.promise.clone());
        let local_voter =
            LocalVoter::open(files.clone(), terms, lease, promise).map_err(control_error)?;
        let addresses = Arc::new(Addresses::new(config.cluster.peers.clone()));
        let (probes, known_list) = (watch::Sender::new(BTreeMap::new()), log.known_list.clone());
        let network = Network {
            links: parts.links.clone(),
            addresses: addresses.clone(),
            probes: probes.subscribe(),
            files: files.clone(),
            log: log.clone(),
            applied: applied.clone(),
            lease: terms.lease,
        };
        let yielded = rivalry::Yielded::read(&files).map_err(control_error)?;
        let outranked_by: Option<u64> = files.read(recovery::OUTRANKED).map_err(control_error)?;
        let raft = Raft::new(
            identity.id,
            raft_config(terms)?,
            network,
            log.clone(),
            machine,
        )
        .await;
        let raft = raft.map_err(|error| Error::Unsupported(format!("control plane: {error}")))?;
        let (wishes, wished) = mpsc::channel(WISHES_MAX);
        let began_in = state.borrow().epoch;
        let control = Arc::new(Self {
            id: identity.id,
            name: identity.name,
            terms,
            cluster: config.cluster.clone(),
            own_read_lease: Mutex::default(),
            lease_questions: Mutex::default(),
            started: Instant::now(),
            addresses,
            rollback: watch::Sender::default(),
            floor: Mutex::new(files.floor()),
            syncs_commits: config.sql.synchronous == Synchronous::Full,
            files,
            raft,
            began_in,
            state,
            local_voter: Arc::new(local_voter),
            wishes,
            counted_in: Mutex::default(),
            led: watch::Sender::new(None),
            probes,
            known_list,
            failover_obstacle: watch::Sender::new(None),
            joining: watch::Sender::new(None),
            removed: watch::Sender::new(false),
            outranked_by: watch::Sender::new(None),
            fitness: watch::Sender::new(Fitness::Fit),
            cut_off: Mutex::default(),
            outset,
            has_left: watch::Sender::new(false),
            log,
            applied,
            disputes: rivalry::Disputes::default(),
            yielded: Mutex::new(yielded),
            leaving: tokio::sync::Mutex::default(),
            loss_accepted: watch::Sender::new(0),
            no_primary: watch::Sender::new(None),
            heard: watch::Sender::new(None),
            trusted: watch::Sender::new(0),
            callers: Mutex::default(),
            priority: AtomicU16::new(0),
            started_ms: tidegate_engine::clock::now_ms(),
            named: OnceLock::new(),
            workers: Handle::current(),
            data_report: watch::Sender::default(),
            report_wanted: Notify::new(),
            parts,
        });
        if let Some(epoch) = outranked_by {
            control.meet(epoch, "an earlier run of this node");
        }
        control.trust_primary(0);
        control.report_now(&mut floor::Raising::default());
        control.spawn_on_workers();
        control.spawn_on_control_thread(wished);
        Ok(control)
    }

    /// Call it before the node takes a role.
    pub fn answer_for(&self, named: Arc<dyn NamedDatabases>) {
        self.named.get_or_init(|| named);
    }

    /// Once they are enabled.
    fn named(&self) -> Option<&dyn NamedDatabases> {
        self.named
            .get()
            .map(Arc::as_ref)
            .filter(|it| it.is_enabled())
    }

    /// This member's number.
    pub fn id(&self) -> MemberId {
        self.id
    }

    /// The latest epoch for which an operator has accepted a loss, which its epoch record must say.
    pub fn loss_accepted(&self) -> watch::Receiver<u64> {
        self.loss_accepted.subscribe()
    }

    /// Returns the latest epoch that this member was to begin after a rollback, and the loss for its epoch record.
    pub fn rollback(&self) -> watch::Receiver<(u64, String)> {
        self.rollback.subscribe()
    }

    /// These tasks keep deadlines, so they must not wait for the databases.
    fn spawn_on_control_thread(self: &Arc<Self>, wished: mpsc::Receiver<Wish>) {
        let (tasks, runtime) = (&self.parts.tasks, tidegate_node::deadlines::control());
        let (stop, _entered) = (tasks.stopping(), runtime.enter());
        let coordinator = Coordinator::new(self.clone());
        let consensus = Consensus::new(self.clone());
        tasks.spawn("consensus", consensus.watch(stop.clone()));
        tasks.spawn("coordinator", coordinator.run(wished, stop.clone()));
        tasks.spawn("disk pace", self.clone().keep_rehearsing(stop.clone()));
        tasks.spawn("floor", self.clone().keep_storing_floor(stop.clone()));
        tasks.spawn("member probes", self.clone().keep_probing(stop.clone()));
        if self.parts.keeper.is_some() {
            tasks.spawn("lease", tenure::renew(self.clone(), stop.clone()));
            tasks.spawn("read lease", self.clone().keep_read_lease(stop.clone()));
            tasks.spawn("tenure", tenure::obey(self.clone(), stop));
        }
    }

    fn spawn_on_workers(self: &Arc<Self>) {
        let tasks = &self.parts.tasks;
        let stop = tasks.stopping();
        tasks.spawn("beginning", bootstrap::run(self.clone(), stop.clone()));
        tasks.spawn("control status", reporting::run(self.clone(), stop.clone()));
        tasks.spawn("data path", self.clone().keep_reporting(stop.clone()));
        tasks.spawn("disputes", self.clone().settle_disputes(stop.clone()));
        tasks.spawn("forks", self.clone().watch_forks(stop.clone()));
        if self.parts.keeper.is_some() {
            tasks.spawn(
                "former members",
                self.clone().drop_former_slots(stop.clone()),
            );
            tasks.spawn("damage", self.clone().give_way_when_damaged(stop.clone()));
            tasks.spawn("in-sync set", tenure::keep_in_sync(self.clone(), stop));
        }
    }

    fn is_witness(&self) -> bool {
        self.parts.keeper.is_none()
    }

    /// Returns what the writes of this member are to wait for when it leads.
    fn asked(&self) -> Asked {
        Asked::of(&self.cluster, ack_quorum::data_members(&self.records()))
    }

    /// What is agreed on, as far as this member knows.
    fn agreed(&self) -> State {
        self.state.borrow().clone()
    }

    /// This member leads the consensus, as far as it knows.
    fn coordinates(&self) -> bool {
        self.raft.metrics().borrow().state == ServerState::Leader && !self.is_unfit()
    }

    fn is_unfit(&self) -> bool {
        *self.fitness.borrow() == Fitness::Unfit
    }

    /// The list of members that this one goes by at this moment.
    async fn members(&self) -> Result<Members, String> {
        // `with_raft_state` would log an error whenever a caller stops waiting.
        let (sender, lists) = oneshot::channel();
        self.raft
            .external_request(|state| drop(sender.send(state.membership_state.clone())));
        let lists = lists.await.map_err(|_| "raft stopped".to_owned())?;
        let voters =
            |list: &openraft::Membership<_, _>| Quorum::new(list.get_joint_config().clone());
        let membership = lists.effective().membership();
        Ok(Members {
            listed: *lists.effective().log_id(),
            quorum: voters(membership),
            agreed: voters(lists.committed().membership()),
            all: membership
                .nodes()
                .map(|(id, r)| (*id, r.member.clone()))
                .collect(),
            records: membership.nodes().map(|(id, r)| (*id, r.clone())).collect(),
        })
    }

    fn url(&self, member: &Member) -> String {
        self.addresses.of(member)
    }

    /// Commits a command. An error is a refusal, or doubt: the state tells.
    async fn propose(&self, command: Command) -> Answer {
        if !self.coordinates() {
            return self
                .ask_leader(&Question::Propose(command), ANSWER_MAX.max(self.steps(6)))
                .await;
        }
        let written = self.raft.client_write(command).await;
        let outcome = written.map_err(|error| error.to_string())?.data;
        outcome.map(|()| String::new())
    }

    /// Returns `None` if the member is unknown or does not answer.
    async fn ask_member<A: serde::de::DeserializeOwned>(
        &self,
        to: MemberId,
        call: wire::WordCall,
        deadline: Duration,
    ) -> Option<A> {
        let url = self.url(&self.records().get(&to)?.member);
        let word = wire::Word { to, call };
        self.parts.links.ask(&url, &word, deadline).await.ok()
    }

    /// Asks the leader of the consensus, which is another node.
    async fn ask_leader(&self, question: &Question, deadline: Duration) -> Answer {
        let leader = self.raft.metrics().borrow().current_leader;
        let members = self.members().await?;
        let leader = leader.filter(|leader| *leader != self.id);
        let Some(leader) = leader.and_then(|leader| members.all.get(&leader)) else {
            return Err(self.lost_quorum().unwrap_or(NO_COORDINATOR.to_owned()));
        };
        let url = self.url(leader);
        let answer = self.parts.links.ask(&url, question, deadline).await;
        answer.map_err(|error| self.lost_quorum().unwrap_or(error.to_string()))?
    }
}

/// The number of this data directory, made at its first start.
fn identity(files: &Files, name: &str) -> Result<Identity, Error> {
    if let Some(found) = files.read::<Identity>("member").map_err(control_error)? {
        return match found.name == name {
            true => Ok(found),
            false => Err(Error::Unsupported(format!(
                "this data directory belongs to {}, but the node is named {name}: correct node.id, or start it \
                 with an empty directory",
                found.name
            ))),
        };
    }
    let id = getrandom::u64().map_err(|error| Error::Unsupported(error.to_string()))?;
    let made = Identity {
        // Zero is nobody's.
        id: id.max(1),
        name: name.to_owned(),
    };
    files.replace("member", &made).map_err(control_error)?;
    Ok(made)
}

/// A member's word about what it holds is worth something only while it has its database.
fn check_database(dir: &Path, state: &State) -> Result<(), Error> {
    if state.epoch == 0 || dir.join(DATABASE_FILE).exists() {
        return Ok(());
    }
    Err(Error::Unsupported(format!(
        "{} has lost its database but still has {}/, and other members rely on the data it held. Move the whole \
         directory away and start the node empty; it rejoins as a new member",
        dir.display(),
        files::CONTROL_DIR
    )))
}

fn raft_config(terms: Terms) -> Result<Arc<openraft::Config>, Error> {
    let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let config = openraft::Config {
        cluster_name: "tidegate".to_owned(),
        heartbeat_interval: ms(terms.lease / 8),
        election_timeout_min: ms(terms.lease / 4),
        election_timeout_max: ms(terms.lease * 2 / 5),
        install_snapshot_timeout: ms(terms.lease * 2),
        snapshot_policy: SnapshotPolicy::LogsSinceLast(64),
        max_in_snapshot_log_to_keep: 16,
        snapshot_max_chunk_size: 128 << 10,
        ..openraft::Config::default()
    };
    let valid = config.validate();
    let valid = valid.map_err(|error| Error::Unsupported(format!("cluster.lease: {error}")))?;
    Ok(Arc::new(valid))
}

fn control_error(error: std::io::Error) -> Error {
    Error::Engine(error.into())
}
