//! The keeper of this node's role: enters it at the start, and watches over it.
//!
//! A role is something the node is inside of. Entering it opens the database and grants what
//! belongs to it: the primary's writer, the follower's stream. Everybody else sees the
//! database through the mount and the address of the primary through a `watch`.
//!
//! Leaving a role takes all of that back: its tasks end, and the database is closed. So a
//! promotion and its opposite ([`orders`]) are nothing but leaving one role and entering
//! another, as at a start of the process.
//!
//! In a managed cluster the members decide (`managed`): the keeper begins as a follower of
//! nobody and does what it is charged with.
//!
//! While it leads, the keeper looks at each thing that is seen of other nodes
//! ([`crate::roles::peer_conflicts`] says what it means) and fences writes when another one
//! leads too. It does not lift the fence by itself.

mod copies;
pub(crate) mod damage;
pub mod first_start;
pub(crate) mod managed;
pub mod orders;
pub(crate) mod peer_conflicts;
pub mod peers;
pub mod promotion;
pub mod renewal;
mod reporting;
pub(crate) mod role;
mod startup_check;
mod step_down;
mod switchover;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::exits::Purpose;
use tidegate_engine::log::meta;
use tidegate_engine::log::openings;
use tidegate_engine::{Engine, NextEpoch, Opening, Store};
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::follower::{Follower, FollowerConfig, FollowerHandle, SourceAddress};
use tidegate_replica::history::{History, Standing};
use tidegate_replica::ids::{BootId, ClusterId, Epoch, NodeId};
use tidegate_replica::lineage;
use tidegate_replica::promise::Promise;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::followers::Followers;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use tidegate_node::blocking::blocking;
use tidegate_node::config::{ClusterConfig, Mode, RoleSetting};
use tidegate_node::error::Error;
use tidegate_node::following;
use tidegate_node::identity::{self, Identity};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::seen::IN_A_MOMENT;
use tidegate_node::status::replication_status::{self, LagBounds};
use tidegate_node::status::{Role, State, StatusSender};
use tidegate_node::tasks::Tasks;

use crate::control::Links;
use crate::control::quorum::MemberId;
use crate::named::NamedDatabases;
use crate::roles::peer_conflicts::{Findings, Leader, Own, Verdict};
use crate::roles::peers::{Asker, Sightings};
use damage::Concern;
use managed::Assignment;

/// What the keeper works with.
pub struct Parts {
    /// This node's name.
    pub id: NodeId,
    /// This run of the process.
    pub boot: BootId,
    /// Who else there is, and what this node is told to be.
    pub cluster: ClusterConfig,
    /// Opens and closes the database.
    pub mount: Arc<Mount>,
    /// The open database.
    pub slot: EngineSlot,
    /// Who follows.
    pub followers: Arc<Followers>,
    /// What this node says of itself.
    pub status: StatusSender,
    /// Bounds of replication.
    pub settings: Settings,
    /// Bounds of readiness.
    pub bounds: LagBounds,
    /// What was seen of other nodes.
    pub sightings: watch::Receiver<Sightings>,
    /// Asks them.
    pub asker: Asker,
    /// Where tasks of a role run.
    pub tasks: Tasks,
    /// Connections to the control plane of other nodes.
    pub links: Arc<Links>,
    /// Its number in a managed cluster; zero in a static one.
    pub member: MemberId,
    /// What it has promised there.
    pub promise: Promise,
    /// What the control plane has it do; nothing comes in a static cluster.
    pub charges: mpsc::Receiver<Assignment>,
}

/// What others need of the keeper.
#[derive(Clone)]
pub struct RoleHandle {
    /// The peer address of the primary, as far as known.
    pub primary: SourceAddress,
    /// The running follower, if there is one.
    pub follower: watch::Receiver<Option<FollowerHandle>>,
    /// Where an operator's orders go.
    pub orders: mpsc::Sender<orders::Asked>,
}

/// See the module's head.
pub struct RoleKeeper {
    parts: Parts,
    primary: watch::Sender<Option<String>>,
    follower: watch::Sender<Option<FollowerHandle>>,
    duty: Task,
    orders: mpsc::Receiver<orders::Asked>,
    /// The tasks of the present role.
    inside: Inside,
    /// What stands against leading, until an operator decides.
    verdict: Verdict,
    /// What is wrong with the copy that it leads with.
    concern: Concern,
    /// Where it stood when it began to lead, for when damage makes that unreadable.
    led_as: Option<Own>,
    /// Since when it leads, if it does.
    leads_since: Option<Instant>,
    /// A replica's rows have differed since then.
    has_differed: bool,
    /// The newest epoch that the control plane has it serve in.
    charged: u64,
    /// False after it was to lead in a managed cluster and could not.
    could_lead: bool,
    /// Held while it waits whether anybody takes over from it; see [`managed`].
    going_on: Option<DropGuard>,
    /// The latest epoch for which an operator of a managed cluster has accepted a loss.
    loss_accepted: watch::Receiver<u64>,
    /// The latest epoch that it was to begin after a rollback, and what that has lost.
    rollback: watch::Receiver<(u64, String)>,
    /// Whom it asks before it founds a cluster. Without this, it founds one whatever was there before.
    inquiries: Option<mpsc::Sender<first_start::Inquiry>>,
    named: Option<Arc<dyn NamedDatabases>>,
}

/// Orders that may wait for the keeper; more are refused.
const ORDERS_MAX: usize = 4;

/// What runs for a role, and ends with it.
struct Inside {
    stop: CancellationToken,
    tasks: Vec<JoinHandle<()>>,
}

/// What the node is doing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Task {
    /// Nothing yet.
    None,
    /// Takes writes, or would if nothing stood against it.
    Leading,
    /// Only reads, because something stands against leading.
    Standing,
    /// Follows.
    Following,
}

impl RoleKeeper {
    /// Without a role yet.
    pub fn new(parts: Parts) -> (Self, RoleHandle) {
        let primary = watch::Sender::new(first_source(&parts.cluster));
        let follower = watch::Sender::new(None);
        let (sender, orders) = mpsc::channel(ORDERS_MAX);
        let handle = RoleHandle {
            primary: primary.subscribe(),
            follower: follower.subscribe(),
            orders: sender,
        };
        let keeper = Self {
            orders,
            inside: Inside::of(&parts.tasks),
            parts,
            primary,
            follower,
            duty: Task::None,
            verdict: Verdict::Free,
            concern: Concern::default(),
            led_as: None,
            leads_since: None,
            has_differed: false,
            charged: 0,
            could_lead: true,
            going_on: None,
            loss_accepted: watch::channel(0).1,
            rollback: watch::channel(Default::default()).1,
            inquiries: None,
            named: None,
        };
        (keeper, handle)
    }

    /// Has its epoch records say when an operator has accepted a loss for them.
    pub fn record_losses(&mut self, accepted: watch::Receiver<u64>) {
        self.loss_accepted = accepted;
    }

    /// Has its epoch records say what a rollback has lost.
    pub fn record_rollbacks(&mut self, rollback: watch::Receiver<(u64, String)>) {
        self.rollback = rollback;
    }

    /// Has promotions and switchovers cover these too.
    pub fn answer_for(&mut self, named: Arc<dyn NamedDatabases>) {
        self.named = Some(named);
    }

    /// Once they are enabled.
    fn named(&self) -> Option<&dyn NamedDatabases> {
        self.named.as_deref().filter(|it| it.is_enabled())
    }

    /// Opens the database and enters the role that its history, its peers, or else the
    /// configuration give. Recovery may take long: it runs on threads of its own.
    pub async fn start(&mut self) -> Result<(), Error> {
        let dir = self.parts.mount.options().data_dir.clone();
        self.parts.status.send_modify(|status| {
            status.state = State::Recovering;
            status.detail = format!("opening {}", dir.display());
        });
        if self.is_managed() {
            return self.follow();
        }
        match self.start_by_history(dir).await {
            Err(error) => self.start_damaged(error).await,
            started => started,
        }
    }

    async fn start_by_history(&mut self, dir: PathBuf) -> Result<(), Error> {
        let past = blocking(move || read_history(&dir)).await?;
        self.remember(past.followed);
        let (configured, id) = (self.parts.cluster.role, self.parts.id.as_str());
        let decision = role::decide(configured, id, &past.openings, past.given_up);
        if let Some(warning) = &decision.warning {
            tracing::warn!(node = %self.parts.id, "{warning}");
        }
        match decision.role {
            RoleSetting::Replica => self.follow(),
            RoleSetting::Primary => self.lead_unless_told(past.openings.is_empty()).await,
        }
    }

    /// Keeps the role until the node stops. An error if an order left it without any.
    pub async fn run(mut self) -> Result<(), Error> {
        let stopping = self.parts.tasks.stopping();
        self.look_around().await?;
        loop {
            let review = self.review_due();
            tokio::select! {
                () = review => self.review_concern().await,
                () = stopping.cancelled() => return Ok(()),
                changed = self.parts.sightings.changed() => match changed {
                    Ok(()) => self.look_around().await?,
                    Err(_) => stopping.cancelled().await,
                },
                Some(asked) = self.orders.recv() => self.carry_out(asked).await?,
                Some(charge) = self.parts.charges.recv() => self.obey(charge).await?,
            }
        }
    }

    /// Looks at what was seen, and fences writes or follows accordingly. Gives the node that
    /// leads, if one does.
    async fn look(&mut self) -> Option<Leader> {
        // Before this node's own standing is read, so that no peer can be ahead of it.
        let seen = self.parts.sightings.borrow_and_update().clone();
        let engine = self.parts.slot.get();
        // A damaged database may never open, and its follower needs a primary all the same.
        let is_open = engine.is_some() || self.parts.slot.damage().is_some();
        let own = match engine {
            Some(engine) => self.own_if_readable(&engine).await,
            // While a snapshot takes its place.
            None => Ok(self.without_data()),
        };
        let own = match own {
            Ok(own) => own,
            Err(error) => {
                tracing::warn!(%error, "this node's epoch and position cannot be read");
                return None;
            }
        };
        let findings = peer_conflicts::judge(&own, &seen);
        self.tell_peers(&seen, &findings);
        match self.duty {
            _ if !is_open || self.is_managed() => {}
            Task::Following => self.note_leader(&findings),
            Task::Leading | Task::Standing => self.object(findings.verdict),
            Task::None => {}
        }
        findings.leader
    }

    /// Fences writes when something stands against leading.
    fn object(&mut self, found: Verdict) {
        if !found.outweighs(&self.verdict) {
            return;
        }
        self.verdict = found;
        let Some(objection) = self.verdict.objection() else {
            return;
        };
        tracing::error!(node = %self.parts.id, "{}; writes are refused", objection.text);
        if let Some(engine) = self.parts.slot.get() {
            engine.fence(&objection.text);
        }
        self.show();
    }

    /// Takes writes. The opening is durable before anybody sees the database. A node that followed an
    /// older epoch keeps its proof only if this node `is_proven`.
    async fn lead(
        &mut self,
        engine: Arc<Engine>,
        why: &str,
        epoch: NextEpoch,
        is_proven: bool,
    ) -> Result<(), Error> {
        let (id, why) = (self.parts.id.to_string(), why.to_owned());
        let (opened, is_alone) = (engine.clone(), self.is_alone());
        let identity;
        (identity, self.concern) = blocking(move || {
            let concern = Concern::enforce(&opened);
            opened.start_primary_in(&id, &why, epoch)?;
            let identity = Identity::read(&opened)?;
            if let Some(cluster) = ClusterId::parse(&identity.cluster_id).filter(|_| !is_alone) {
                lineage::note(opened.store().dir(), cluster, Epoch::new(identity.epoch));
            }
            Ok((identity, concern))
        })
        .await?;
        let renewal = renewal::Renewal {
            engine: engine.clone(),
            sightings: self.parts.sightings.clone(),
            status: self.parts.status.subscribe(),
        };
        self.parts.mount.show(engine.clone());
        self.parts.status.send_modify(|status| {
            status.cluster_id = identity.cluster_id;
            status.epoch = identity.epoch;
            status.role = Role::Primary;
            status.is_proven_primary = is_proven;
            status.primary = Some(status.node.clone());
            status.forget_following();
        });
        let renewal = renewal.run(self.inside.stop.clone());
        self.inside.spawn(&self.parts.tasks, "renewal", renewal);
        let watch = replication_status::watch_followers(
            !self.is_alone(),
            self.parts.followers.clone(),
            self.parts.slot.clone(),
            self.parts.status.clone(),
            self.parts.bounds,
            self.inside.stop.clone(),
        );
        self.inside.spawn(&self.parts.tasks, "followers", watch);
        self.duty = Task::Leading;
        (self.leads_since, self.has_differed) = (Some(Instant::now()), false);
        self.show();
        self.led_as = self.own(&engine).await.ok();
        Ok(())
    }

    /// Only reads: the database is open and takes nothing.
    fn stand(&mut self, engine: &Engine, verdict: Verdict) {
        let identity = Identity::read(engine).ok();
        self.parts.status.send_modify(|status| {
            status.role = Role::Primary;
            if let Some(identity) = identity {
                status.cluster_id = identity.cluster_id;
                status.epoch = identity.epoch;
            }
        });
        self.duty = Task::Standing;
        self.object(verdict);
    }

    /// Follows the node that leads. The database must be closed: the follower opens it itself.
    fn follow(&mut self) -> Result<(), Error> {
        if self.is_alone() {
            return Err(Error::Unsupported(
                "a replica needs a primary to follow: set cluster.primary (--primary \
                 http://host:9070), or cluster.peers"
                    .into(),
            ));
        }
        let config = FollowerConfig {
            node: self.parts.id.clone(),
            boot: self.parts.boot,
            source: self.primary.subscribe(),
            settings: self.parts.settings,
            member: self.parts.member,
            promise: self.parts.promise.clone(),
        };
        self.parts.status.send_modify(|status| {
            status.role = Role::Replica;
            status.replicas.clear();
        });
        let (mount, stop) = (self.parts.mount.clone(), self.inside.stop.clone());
        let (follower, handle) = Follower::new(config, mount);
        let task = following::start(follower, &self.parts.tasks, stop);
        self.inside.tasks.push(task);
        let watch = replication_status::watch_follower(
            handle.state.clone(),
            handle.replays(),
            self.primary.subscribe(),
            self.parts.slot.clone(),
            self.parts.status.clone(),
            self.parts.bounds,
            self.inside.stop.clone(),
        );
        self.inside.spawn(&self.parts.tasks, "following", watch);
        self.follower.send_replace(Some(handle));
        self.duty = Task::Following;
        Ok(())
    }

    /// The members decide who leads.
    fn is_managed(&self) -> bool {
        self.parts.cluster.mode == Mode::Managed
    }

    /// There is nobody to follow, and nobody will be found.
    fn is_alone(&self) -> bool {
        self.parts.cluster.peers.is_empty() && self.primary.borrow().is_none()
    }

    async fn open(&self) -> Result<Arc<Engine>, Error> {
        let engine = self.open_unseen().await?;
        self.parts.mount.show(engine.clone());
        Ok(engine)
    }

    /// Opens the database, which serves nobody before it is shown.
    async fn open_unseen(&self) -> Result<Arc<Engine>, Error> {
        self.open_waiting_for(self.parts.cluster.ack_least()).await
    }

    /// The same, for a primary whose writes wait for so many replicas.
    async fn open_waiting_for(&self, ack: u64) -> Result<Arc<Engine>, Error> {
        let mut options = self.parts.mount.options().clone();
        let asked = options.ack;
        options.ack = usize::try_from(ack).unwrap_or(usize::MAX);
        options.ack_missing = asked.saturating_sub(options.ack);
        Ok(blocking(move || Engine::open(options)).await?)
    }

    async fn close(&self, engine: Arc<Engine>) -> Result<(), Error> {
        let mount = self.parts.mount.clone();
        Ok(blocking(move || mount.close(engine)).await?)
    }

    /// Where this node stands.
    async fn own(&self, engine: &Arc<Engine>) -> Result<Own, Error> {
        let own = self.without_data();
        Ok(identity::read_own(own, engine.clone()).await?)
    }

    fn without_data(&self) -> Own {
        Own {
            node: self.parts.id.clone(),
            boot: self.parts.boot,
            standing: Standing {
                cluster: None,
                history: History::default(),
                seq: tidegate_engine::Seq::ZERO,
            },
            restored_from: None,
            leads_since: self.leads_since,
        }
    }

    /// Follows the node that leads. Without one, the node that was followed before; and by the
    /// address used so far, if it is the same node's.
    fn note_leader(&self, findings: &Findings) {
        let Some(leader) = &findings.leader else {
            return;
        };
        let present = self.primary.borrow().clone().unwrap_or_default();
        let seen = self.parts.sightings.borrow();
        let same = seen
            .peer(&present)
            .and_then(|sighting| sighting.described.as_ref());
        if same.is_some_and(|peer| peer.node == leader.node) {
            return;
        }
        self.primary.send_if_modified(|present| {
            let moved = present.as_deref() != Some(&leader.url);
            if moved {
                tracing::info!(node = %leader.node, url = leader.url, epoch = %leader.epoch, "the primary");
                *present = Some(leader.url.clone());
            }
            moved
        });
    }
}

impl Inside {
    fn of(tasks: &Tasks) -> Self {
        Self {
            stop: tasks.stopping().child_token(),
            tasks: Vec::new(),
        }
    }

    fn spawn<E: std::fmt::Display + 'static>(
        &mut self,
        tasks: &Tasks,
        name: &'static str,
        task: impl Future<Output = Result<(), E>> + Send + 'static,
    ) {
        let spawned = tasks.spawn_until(name, self.stop.clone(), task);
        self.tasks.push(spawned);
    }
}

/// Whom a replica follows before anything was seen: the configured primary, or else the only
/// other node.
fn first_source(cluster: &ClusterConfig) -> Option<String> {
    if cluster.mode == Mode::Managed {
        return None;
    }
    let configured = cluster.primary.clone().filter(|url| !url.is_empty());
    configured.or_else(|| match &*cluster.peers {
        [(_, url)] => Some(url.clone()),
        _ => None,
    })
}

/// What a data directory tells before anything is decided.
struct Past {
    openings: Vec<Opening>,
    /// The opening that this node gave up last.
    given_up: Option<[u8; 16]>,
    /// Whom it followed then.
    followed: Option<String>,
}

fn read_history(dir: &Path) -> Result<Past, tidegate_engine::Error> {
    let store = Store::open(dir)?;
    let mut connection = store.reader_for(Purpose::Local)?;
    let past = Past {
        openings: openings::openings(&mut connection)?,
        given_up: meta::stepped_down(&mut connection)?,
        followed: meta::followed(&mut connection)?,
    };
    connection.close()?;
    Ok(past)
}
