//! One named database on this node, for as long as anybody refers to it.
//!
//! Its engine is open only on demand. One task opens and closes it (`life`), as the primary's (`leading`) or as a
//! replica's (`following`). Everybody else states a wish, and waits.

mod damage;
mod feed;
mod fingerprint;
mod forwarded;
mod parcel;
mod primary;
mod replica;
mod showing;
mod task;
mod usage;

use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tidegate_engine::ErrorCode;
use tidegate_engine::tenant::Tenant;
use tidegate_engine::{Options, Seq};
use tidegate_front::Frontend;
use tidegate_front::session::{ForwardLimits, Forwarder};
use tidegate_node::config::HttpConfig;
use tidegate_node::mounted::{EngineSlot, InUse, OnDemand, Unavailable};
use tidegate_node::status::replication_status::LagBounds;
use tidegate_node::status::{NodeStatus, StatusSender};
use tidegate_proto::peer::v1::replication_server::ReplicationServer;
use tidegate_replica::dial::DATABASES_PATH;
use tidegate_replica::follower::FollowerHandle;
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::source::followers::Followers;
use tidegate_replica::source::service::PeerService;
use tokio::sync::watch;
use tokio::time::timeout_at;
use tokio_util::sync::CancellationToken;

use super::demand::{Demand, Hold, Purpose};
use super::scheduler::Scheduler;
use crate::host::Host;
use crate::model::error::{ForClient, Result, not_ready};
use crate::model::ledger::Mark;
use crate::model::name::Id;
use crate::peers::messages::{Print, Question};
use crate::peers::retry::WAIT_MAX;

/// See the module's head.
pub struct Database {
    /// Its id.
    pub id: Id,
    /// What client listeners need of it, its engine and its status among that. Whoever keeps this can open it again.
    pub frontend: Arc<Frontend>,
    /// On the primary: its streams.
    pub followers: Arc<Followers>,
    /// On a replica, while it is open.
    pub follower: watch::Sender<Option<FollowerHandle>>,
    pub(super) demand: Arc<Demand>,
    /// Held by whoever has its files open.
    files: Arc<tokio::sync::Mutex<()>>,
    host: Arc<Host>,
    scheduler: Arc<Scheduler>,
    archived: ArchivedPosition,
    tenant: Arc<Tenant>,
    mount: Arc<Mount>,
    status: StatusSender,
    /// When that was computed, unless it is known to be outdated. This is locked meanwhile.
    shown: Mutex<Option<Instant>>,
    /// On the primary: the fingerprint of its last parcel while it was being created.
    printed: Mutex<Option<Print>>,
    /// The address that its follower dials.
    source: watch::Sender<Option<String>>,
    /// Its address at the primary.
    primary: watch::Sender<Option<String>>,
    /// On the primary, while it is open. The token is cancelled at the closing.
    server: Mutex<Option<(ReplicationServer<PeerService>, CancellationToken)>>,
}

/// Gives the position after which an opening retains the log of a database for its archive.
pub(crate) type ArchivedPosition = Arc<dyn Fn(Id) -> u64 + Send + Sync>;

struct Opener(Weak<Database>, Arc<Tenant>);

impl Database {
    pub(super) fn new(
        host: Arc<Host>,
        scheduler: Arc<Scheduler>,
        archived: ArchivedPosition,
        id: Id,
        checkpoint_idle: Duration,
    ) -> Arc<Self> {
        let (parts, node) = (host.parts(), &host.parts().frontend);
        let cluster = id.cluster_id(&node.status.borrow().cluster_id);
        let tenant =
            Tenant::new(cluster, parts.config.node.data_dir.clone()).with_pool(scheduler.pool(id));
        // A node acts on its catalog before any handshake, so that must never hold an unconfirmed commit.
        let tenant = Arc::new(tenant.with_overlap(id != Id::CATALOG));
        if let Some(row) = host.view().rows.get(&id) {
            tenant.set_name(row.name.as_str());
        }
        host.meter(id, &tenant);
        let options = Options {
            data_dir: host.files().dir(id),
            checkpoint_idle,
            ..parts.mount.options().clone()
        };
        let counted = host.clone();
        let mount = Mount::for_tenant(options, tenant.clone())
            .observed(move |engine, is_open| counted.tally().note_engine(id, engine, is_open));
        let mount = Arc::new(mount);
        let status = watch::Sender::new(NodeStatus {
            cluster_id: cluster.to_string(),
            ..NodeStatus::starting(parts.node.as_str(), &parts.config.cluster.name)
        });
        let primary = watch::Sender::new(None);
        let name = host
            .view()
            .rows
            .get(&id)
            .map_or_else(|| id.to_string(), |row| row.name.to_string());
        let base_url = node
            .config
            .base_url
            .as_ref()
            .map(|url| format!("{}/db/{name}/", url.trim_end_matches('/')));
        Arc::new_cyclic(|this| {
            let engine = EngineSlot::on_demand(
                mount.current(),
                Arc::new(Opener(this.clone(), tenant.clone())),
            );
            let limits = ForwardLimits {
                idle_sessions_max: 4,
                ..ForwardLimits::default()
            };
            let forwarder = Forwarder::new(
                primary.subscribe(),
                parts.node.to_string(),
                status.subscribe(),
                engine.clone(),
                parts.settings,
                limits,
                node.stopping.clone(),
            );
            let forwarder = match &node.forwarder {
                Some(of_default) => forwarder.with_currency(of_default.currency.clone()),
                None => forwarder,
            };
            let frontend = Frontend {
                engine,
                forwarder: Some(Arc::new(forwarder.with_transactions(node.transactions()))),
                streams: node.streams.beside(parts.node.as_str()),
                status: status.subscribe(),
                config: HttpConfig {
                    base_url,
                    ..node.config.clone()
                },
                bodies: node.bodies.share(),
                reply_bytes_max: node.reply_bytes_max,
                slow_statement: node.slow_statement,
                stopping: node.stopping.clone(),
            };
            Self {
                id,
                frontend: Arc::new(frontend),
                followers: host.tally().followers(),
                follower: watch::Sender::new(None),
                demand: Arc::new(Demand::new(EngineSlot::new(mount.current()))),
                files: Arc::default(),
                host: host.clone(),
                scheduler,
                archived,
                tenant,
                mount,
                status,
                shown: Mutex::default(),
                printed: Mutex::default(),
                source: watch::Sender::new(None),
                primary,
                server: Mutex::default(),
            }
        })
    }

    /// Its name, for messages.
    pub fn label(&self) -> String {
        self.host.view().label(self.id)
    }

    /// Whether embedded replicas are served. An error once clients may not use it here.
    pub fn syncs(&self) -> Result<bool, Unavailable> {
        self.check_readable()?;
        let view = self.host.view();
        let own = view.rows.get(&self.id).and_then(|row| row.sync);
        view.refusal(self.id)
            .map_or(
                Ok(own.unwrap_or(self.host.parts().config.sync.enabled)),
                Err,
            )
            .for_client()
    }

    /// Opens it for one request of a client. A change of role closes it all the same.
    pub async fn acquire(self: &Arc<Self>) -> Result<Hold, Unavailable> {
        let (hold, began) = (self.admit_request().await?, Instant::now());
        let deadline = (began + WAIT_MAX).into();
        let mut changed = self.demand.changed.subscribe();
        loop {
            if let Some(refusal) = self.host.view().refusal(self.id) {
                return Err(refusal.for_client());
            }
            if self.is_open_since(began, true).for_client()? {
                self.renew_status();
                return Ok(hold);
            }
            if self.demand.lock().place.is_none() {
                timeout_at(deadline, self.seat())
                    .await
                    .map_err(|_| self.no_place())?;
                self.wake();
            } else {
                timeout_at(deadline, changed.changed())
                    .await
                    .map_err(|_| self.too_slow().for_client())?
                    .ok();
            }
        }
    }

    /// Opens it for the node's own work, which needs no place. It need not be live, nor a replica's copy sound.
    pub async fn open(self: &Arc<Self>) -> Result<Hold, Unavailable> {
        self.open_for(Purpose::Open).await
    }

    /// The same, and has replication streams attach, as a consistency check or a repair needs. Does not wait for them.
    pub async fn stream(self: &Arc<Self>) -> Result<Hold, Unavailable> {
        self.open_for(Purpose::Stream).await
    }

    /// Waits until a position of the open database is acknowledged, so that no failover takes it back.
    pub async fn wait_held(&self, position: Seq) -> Result<()> {
        let seq = position.get();
        let own = self
            .host
            .until(|ledger| ledger.own.get(self.id).mark.filter(|mark| mark.seq >= seq));
        let mark = Mark {
            seq,
            ..tokio::time::timeout(WAIT_MAX, own)
                .await
                .map_err(|_| self.too_slow())?
        };
        if self.host.term().leading.is_some() {
            return self.wait_acknowledged(mark).await;
        }
        let url = self
            .host
            .ledger()
            .upstream
            .url
            .clone()
            .ok_or_else(|| not_ready("the primary does not answer"))?;
        self.host
            .peers()
            .ask(&url, Question::Held(self.id, mark), 2 * WAIT_MAX)
            .await
    }

    /// Has it opened, without waiting.
    pub(crate) fn hold(self: &Arc<Self>, purpose: Purpose) -> Hold {
        let hold = self.demand.hold(purpose);
        self.wake();
        hold
    }

    pub(crate) fn server(&self) -> Option<ReplicationServer<PeerService>> {
        self.server
            .lock()
            .as_ref()
            .map(|(server, _)| server.clone())
    }

    /// Nothing would be lost with it.
    pub(crate) fn is_forgotten(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) == 1
            && Arc::strong_count(&self.frontend) == 1
            && self.frontend.streams.is_empty()
            && !self.demand.lock().has(Purpose::Following)
            && self.files.try_lock().is_ok()
    }

    async fn open_for(self: &Arc<Self>, purpose: Purpose) -> Result<Hold, Unavailable> {
        let (began, mut changed) = (Instant::now(), self.demand.changed.subscribe());
        let hold = self.hold(purpose);
        while !self.is_open_since(began, false)? {
            timeout_at((began + WAIT_MAX).into(), changed.changed())
                .await
                .map_err(|_| self.too_slow())?
                .ok();
        }
        self.renew_status();
        Ok(hold)
    }

    /// An error if an opening has failed since then.
    fn is_open_since(&self, began: Instant, for_client: bool) -> Result<bool, Unavailable> {
        let term = self.host.term_number();
        let wants = self.demand.lock();
        match &wants.failure {
            Some((at, failure)) if *at >= began => Err(failure.clone()),
            _ => Ok(wants.open_in == Some(term)
                && (!for_client || wants.serves && wants.place.is_some())),
        }
    }

    /// Refuses a suspended database to the readers that have no session.
    fn check_readable(&self) -> Result<(), Unavailable> {
        match self.tenant.meter().allows_reads() {
            true => Ok(()),
            false => Err(Unavailable {
                code: ErrorCode::Forbidden,
                message: tidegate_engine::metering::SUSPENDED.to_owned(),
            }),
        }
    }

    fn address_at(&self, url: &str) -> String {
        format!("{}{DATABASES_PATH}{}", url.trim_end_matches('/'), self.id)
    }

    fn no_place(&self) -> Unavailable {
        let config = &self.host.parts().config.databases;
        let is_primary = self.host.term().leading.is_some();
        let max = tidegate_node::capacity::databases_max(config.open_max, is_primary);
        let limit = if max
            < config
                .open_max
                .unwrap_or(tidegate_node::capacity::DATABASES_MIN)
        {
            "its limit of open files or threads allows no more; see its log"
        } else {
            "databases.open_max"
        };
        Unavailable {
            code: ErrorCode::Overloaded,
            message: format!(
                "{max} other databases are in use on this node ({limit}). Nothing was run; try again"
            ),
        }
    }

    fn too_slow(&self) -> Unavailable {
        let fault = self
            .host
            .ledger()
            .faults
            .get(&self.id)
            .map(ToString::to_string);
        not_ready(format!(
            "database `{}` is not available on this node yet ({})",
            self.label(),
            fault.as_deref().unwrap_or("it is opening")
        ))
    }

    /// A session may have found this database before a drop or a restore that the catalog has applied since.
    fn is_outside_lease(&self) -> bool {
        let (abstains, catalog) = {
            let own = &self.host.ledger().own;
            (own.abstains(self.id), own.get(Id::CATALOG).mark)
        };
        let view = self.host.view();
        abstains || !view.admits(self.id) || catalog.is_some_and(|it| it.seq > view.position)
    }

    fn is_behind(&self) -> bool {
        let is_attached = self
            .follower
            .borrow()
            .as_ref()
            .is_some_and(|it| it.state.borrow().is_attached());
        let ledger = self.host.ledger();
        if ledger.faults.contains_key(&self.id) || ledger.checks.verified(self.id).is_none() {
            return true;
        }
        let lags = ledger
            .upstream
            .behind
            .since(self.id)
            .is_some_and(|since| !is_attached || since.elapsed() > LagBounds::default().leave);
        ledger.upstream.url.is_some() && lags
    }
}

impl OnDemand for Opener {
    fn serving_term(&self) -> Option<u64> {
        let database = self.0.upgrade()?;
        let is_served = database.host.view().refusal(database.id).is_none();
        let term = database.host.term();
        (is_served && term.leading.is_some()).then_some(term.number)
    }

    fn forwards_to(&self) -> Option<String> {
        let database = self.0.upgrade()?;
        let is_served = database.host.view().refusal(database.id).is_none();
        let url = database.host.parts().primary.borrow().clone()?;
        let follows = database.host.term().leading.is_none();
        (is_served && follows).then(|| database.address_at(&url))
    }

    fn tenant(&self) -> &Arc<Tenant> {
        &self.1
    }

    fn acquire(&self) -> Pin<Box<dyn Future<Output = Result<InUse, Unavailable>> + Send + '_>> {
        Box::pin(async {
            let database = self
                .0
                .upgrade()
                .ok_or_else(|| not_ready("the database was closed").for_client())?;
            Ok(Box::new(database.acquire().await?) as InUse)
        })
    }

    fn is_behind(&self) -> bool {
        self.0
            .upgrade()
            .is_some_and(|database| database.is_behind())
    }

    fn is_outside_lease(&self) -> bool {
        (self.0.upgrade()).is_some_and(|it| it.is_outside_lease())
    }
}
