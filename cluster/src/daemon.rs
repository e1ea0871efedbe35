//! `tidegate serve`: puts the parts together, and takes them apart in order.
//!
//! Start: listeners are bound (a port in use is reported before anything is touched), the health
//! listener answers, the engine opens and recovers, the node takes its role, clients are let in.
//! A step that can refuse a configuration also belongs in `preflight`.
//!
//! Stop, within one budget: the node becomes unready, hands over if it is a managed primary, and takes no new
//! connections; requests finish,
//! also forwarded ones, replicas catch up and are fed no more, streams are rolled back, the engine
//! empties its log and closes, and the health listener goes last. A second signal exits at once; the
//! database is safe then too, it only has to recover at the next start.
//!
//! A recovery from a lost quorum stops the node in the same way, and starts it again in this process.

mod databases;
mod empty;
mod feed;
mod founding;
mod mysql;
mod placing;
mod predecessors;
mod protocols;
mod recovery;
mod stopping;

pub use tidegate_node::error::Error;

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
use parking_lot::Mutex;
use tidegate_access::reload;
use tidegate_access::tls;
use tidegate_backup::archiver::Archiver;
use tidegate_control::control::assignment::Assignment;
use tidegate_control::control::files::{CONTROL_DIR, Files};
use tidegate_control::control::recovery::Outset;
use tidegate_control::control::service::Service;
use tidegate_control::control::{self, Control, Links};
use tidegate_control::roles::peers::{self, Asker, Sightings};
use tidegate_control::roles::{self, RoleHandle, RoleKeeper};
use tidegate_databases::Databases;
use tidegate_engine::protocol::Members;
use tidegate_engine::{Lease, Seq};
use tidegate_front as front;
use tidegate_front::authentication::Authentication;
use tidegate_front::body::BodyBudget;
use tidegate_front::guards::Guards;
use tidegate_front::hrana::streams::Streams;
use tidegate_front::local::{LocalListener, SOCKET};
use tidegate_front::session::DefaultTransactions;
use tidegate_front::session::{Currency, ForwardLimits, Forwarder};
use tidegate_front::{Frontend, listener};
use tidegate_node::autosize::{Limits, Sizes};
use tidegate_node::config::{ClusterConfig, Config, Mode};
use tidegate_node::mounted::EngineSlot;
use tidegate_node::options::{engine_options, to_usize};
use tidegate_node::status::readiness::Bounds;
use tidegate_node::status::replication_status::{self, LagBounds};
use tidegate_node::status::{NodeStatus, StatusSender};
use tidegate_node::tasks::Tasks;
use tidegate_node::unfinished::Unfinished;
use tidegate_node::{scratch, stderr};
use tidegate_replica::backoff::BackoffLimits;
use tidegate_replica::follower::mount::Mount;
use tidegate_replica::ids::{BootId, NodeId};
use tidegate_replica::link::Connect;
use tidegate_replica::promise::Promise;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::acknowledging;
use tidegate_replica::source::followers::Followers;
use tidegate_replica::source::retention;
use tidegate_replica::source::service::{self, Met, NodeFacts, Peer};
use tidegate_replica::source::trimmer::Trimmer;
use tidegate_tunnel::{Gateway, Tunnels};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{Notify, mpsc, watch};
use tokio::time::timeout;
use tonic::service::Routes;

use crate::admin::{self, Admin};
use crate::dashboard::{self, Dashboard};
use crate::databases::{Resolver, Shared};
use crate::health::{self, Health, MemberDetails, PeerVersions};
use crate::metrics::Metrics;
use crate::monitor;
use crate::repairs::{self, Repairs};
use crate::signals::Signals;

/// Runs a node until a signal, a fault, or if asked the end of standard input ends it.
pub async fn run(config: Config, until_stdin_closes: bool) -> Result<(), Error> {
    let mut signals = Signals::new(until_stdin_closes).map_err(Error::Signals)?;
    let sizes = Sizes::derive(&config, &Limits::read());
    for size in sizes.iter() {
        tracing::info!(key = size.key, value = size.value, origin = %size.origin, "sized");
    }
    tidegate_node::capacity::establish(&config, &sizes);
    Unfinished::check(&config.node.data_dir).map_err(Error::Unsupported)?;
    let scratch = std::env::temp_dir();
    scratch::check(&scratch).map_err(|error| Error::Scratch(scratch, error))?;
    while serve(config.clone(), sizes.clone(), &mut signals).await? == Ended::ForRecovery {
        tracing::info!("starting again, with a new Raft state");
    }
    Ok(())
}

/// After its ordered stop, a node waits so long for the control plane.
const LAST_STEP_MAX: Duration = Duration::from_millis(200);

/// Why a node has stopped in order.
#[derive(PartialEq, Eq)]
enum Ended {
    BySignal,
    ForRecovery,
}

/// One life of a node.
async fn serve(config: Config, sizes: Sizes, signals: &mut Signals) -> Result<Ended, Error> {
    let client = bind(config.listen.client)?;
    let peer = placing::bind(config.listen.peer)?;
    let health = placing::bind(config.listen.health)?;
    let mysql = mysql::Sockets::bind(&config.mysql)?;
    let node = Node::new(config, sizes)?;
    node.serve_health(health);
    node.retain_for_feed(node.config.changes.retention);
    let is_empty = !node
        .config
        .node
        .data_dir
        .join(tidegate_engine::disk::DATABASE_FILE)
        .exists();
    let prepared = async {
        node.restore_if_empty().await?;
        node.check_lone_start().await?;
        node.prepare_recovery().await
    };
    let outset = tokio::select! {
        outset = prepared => outset?,
        () = signals.any() => return Ok(Ended::BySignal),
    };
    let (charges, charged) = mpsc::channel(CHARGES_MAX);
    let control = node.control(charges, outset).await?;
    let (mut keeper, role) = node.role_keeper(charged, control.as_ref());
    if let Some(control) = &control {
        control.prefer(&node.config.cluster);
        keeper.record_losses(control.loss_accepted());
        keeper.record_rollbacks(control.rollback());
        node.watch_recoveries(control);
    }
    node.guard_founding(&mut keeper);
    let service = Service {
        control: control.clone(),
        orders: role.orders.clone(),
    };
    let databases = node.open_databases(&role, control.as_deref()).await?;
    keeper.answer_for(databases.clone());
    let routes = service.routes_with(node.compact_in_turn(&databases));
    let repairs = node.repairs(&role, control.clone(), &databases);
    let routes = repairs.clone().serve_peers(routes);
    let services = node.tunnels.serve_peers(databases.clone(), routes);
    let met = node.serve_peers(peer, databases.serve_peers(services));
    node.start_services(databases.parts().frontend.clone());
    node.watch_peers(met);
    node.watch_protocols();
    if !node.config.cluster.is_witness {
        tokio::select! {
            started = keeper.start() => started?,
            () = signals.any() => return Ok(Ended::BySignal),
        }
        node.tasks.spawn("role", keeper.run());
        node.archive(node.config.restore_if_empty, is_empty, databases.clone());
    } else {
        drop(keeper);
    }
    node.serve_clients(client, &role, repairs, &databases);
    node.serve_mysql(mysql);
    node.announce();
    let left = async {
        match &control {
            Some(control) => control.left().await,
            None => std::future::pending().await,
        }
    };
    let outcome = tokio::select! {
        () = signals.any() => Ok(Ended::BySignal),
        () = left => Ok(Ended::ForRecovery),
        error = node.fault() => Err(error),
    };
    let ended = node.end(outcome, signals).await?;
    match (control, &ended) {
        (Some(control), Ended::ForRecovery) => control.close().await,
        // Raft logs an error if it outlives its handle. A disk that hangs must not delay the exit.
        (Some(control), Ended::BySignal) => drop(timeout(LAST_STEP_MAX, control.close()).await),
        (None, _) => {}
    }
    Ok(ended)
}

/// Charges of the control plane that may wait for the keeper of the role; more have to wait.
const CHARGES_MAX: usize = 4;

/// In a managed cluster the source of a stream is decided elsewhere, so waiting longer for it
/// brings nothing.
const DIAL_WAIT_MAX: Duration = Duration::from_millis(200);

/// The parts of a running node.
struct Node {
    config: Config,
    sizes: Sizes,
    status: StatusSender,
    id: NodeId,
    /// Tells this run of the process from others of the same name.
    boot: BootId,
    mount: Arc<Mount>,
    slot: EngineSlot,
    followers: Arc<Followers>,
    sightings: watch::Sender<Sightings>,
    settings: Settings,
    mysql: crate::databases::migrations::MysqlSlot,
    early_tables: watch::Sender<tidegate_mysql_server::EarlyTables>,
    guards: Guards,
    bounds: LagBounds,
    /// Connections to the control plane of other nodes.
    links: Arc<Links>,
    /// In a managed cluster: how long this node may speak as the primary, and what it has
    /// promised.
    lease: Lease,
    /// While this lasts, a read needs no word of the primary.
    read_lease: Lease,
    promise: Promise,
    dashboard: Option<Arc<Dashboard>>,
    frontend: OnceLock<Arc<Frontend>>,
    health: OnceLock<Arc<Health>>,
    databases: Arc<OnceLock<Arc<Databases>>>,
    tunnels: Arc<Tunnels>,
    members: MemberDetails,
    /// Everything but those below.
    tasks: Tasks,
    /// What feeds replicas. It stops after the clients: their writes may wait for replicas.
    feeding: Tasks,
    /// The archiver. A replica's stops before its database closes, a primary's after its last commit.
    archiving: Tasks,
    /// The named databases. They close after the last request, while replicas are still fed.
    named: Tasks,
    /// The health listener, which stops last.
    probes: Tasks,
}

impl Node {
    fn new(config: Config, sizes: Sizes) -> Result<Self, Error> {
        let status = NodeStatus::starting(&config.node.id, &config.cluster.name);
        let is_managed = config.cluster.mode == Mode::Managed;
        if !is_managed && Files::exist(&config.node.data_dir) {
            return Err(Error::Unsupported(format!(
                "{} belongs to a managed cluster: set cluster.mode to managed. To convert the cluster to static \
                 mode, stop all nodes and remove {CONTROL_DIR}/ from each data directory",
                config.node.data_dir.display()
            )));
        }
        let [lease, read_lease] = [(); 2].map(|()| match is_managed {
            true => Lease::over(),
            false => Lease::unlimited(),
        });
        let mut options = engine_options(&config, &sizes);
        options.lease = lease.clone();
        options.members = Members::unknown();
        let mount = Arc::new(Mount::new(options));
        let id = NodeId::new(&config.node.id)
            .map_err(|error| Error::Unsupported(format!("node.id: {error}")))?;
        let mut boot = [0; 16];
        getrandom::fill(&mut boot).map_err(|error| Error::Unsupported(error.to_string()))?;
        let guards = Guards::open(&config)?;
        let settings = Settings {
            connect: guards.peers.map(|tls| tls as &'static dyn Connect),
            ..settings(&config.cluster)
        };
        let cluster = &config.cluster;
        let sightings = Sightings::of(&cluster.peers, cluster.primary.as_deref());
        let sightings = watch::Sender::new(sightings);
        let links = Links::new(settings, &config.node.id, sightings.subscribe());
        let status = watch::Sender::new(status);
        let dashboard = || Arc::new(Dashboard::new(&config, status.subscribe(), settings));
        let tasks = Tasks::new();
        Ok(Self {
            tunnels: Tunnels::new(&config.node.id, settings, tasks.clone()),
            dashboard: config.http.dashboard.then(dashboard),
            config,
            sizes,
            status,
            id,
            boot: BootId::new(boot),
            slot: EngineSlot::new(mount.current()).in_dir(&mount.options().data_dir),
            mount,
            followers: Arc::default(),
            sightings,
            settings,
            mysql: Arc::default(),
            early_tables: watch::Sender::default(),
            guards,
            links: Arc::new(links),
            lease,
            read_lease,
            promise: Promise::default(),
            bounds: LagBounds::default(),
            frontend: OnceLock::new(),
            health: OnceLock::new(),
            databases: Arc::default(),
            members: MemberDetails::default(),
            tasks,
            feeding: Tasks::new(),
            archiving: Tasks::new(),
            named: Tasks::new(),
            probes: Tasks::new(),
        })
    }

    /// Ends with what this node cannot live with.
    async fn fault(&self) -> Error {
        let fault = tokio::select! {
            why = fatal(self.slot.clone()) => return Error::Fatal(why),
            fault = self.tasks.fault() => fault,
            fault = self.feeding.fault() => fault,
            fault = self.archiving.fault() => fault,
            fault = self.named.fault() => fault,
            fault = self.probes.fault() => fault,
        };
        Error::Task(fault.task, fault.message)
    }

    fn serve_health(&self, socket: TcpListener) {
        let bounds = Bounds {
            write_probe_age_max: self.config.sql.transaction_total + Duration::from_secs(30),
            log_keep_rows: self.config.cluster.log_keep_rows,
            log_keep_age: self.config.cluster.log_keep_age,
            ..Bounds::default()
        };
        let health = Arc::new(Health {
            status: self.status.subscribe(),
            bounds,
            engine: self.slot.clone(),
            metrics: Metrics::new(self.config.is_open_to_others())
                .with(self.databases.clone())
                .with_control(self.members.0.clone()),
            guards: self.guards,
            test_now: Notify::new(),
            early_tables: self.early_tables.subscribe(),
        });
        self.health.set(health.clone()).ok();
        let limits = listener::Limits {
            connections_max: health::CONNECTIONS_MAX,
            keep_alive: Duration::from_secs(30),
        };
        let router = health::router(health.clone()).layer(self.peer_versions());
        let router = router.layer(Extension(self.members.clone()));
        let router = router.layer(from_fn_with_state(
            Handle::current(),
            placing::health_request,
        ));
        let serve = listener::serve(socket, router, limits, self.probes.clone());
        placing::on_probe_thread(|| self.probes.spawn("health listener", serve));
        let monitor = monitor::run(
            health,
            self.status.clone(),
            self.config.node.data_dir.clone(),
            self.probes.stopping(),
        );
        self.probes.spawn("monitor", monitor);
    }

    /// In a managed cluster: this member's part in deciding who leads.
    async fn control(
        &self,
        charges: mpsc::Sender<Assignment>,
        outset: Outset,
    ) -> Result<Option<Arc<Control>>, Error> {
        let cluster = &self.config.cluster;
        if cluster.mode != Mode::Managed {
            return Ok(None);
        }
        let parts = control::Parts {
            links: self.links.clone(),
            lease: self.lease.clone(),
            read_lease: self.read_lease.clone(),
            promise: self.promise.clone(),
            followers: self.followers.clone(),
            engine: self.slot.clone(),
            status: self.status.clone(),
            keeper: (!cluster.is_witness).then_some(charges),
            tasks: self.tasks.clone(),
        };
        let control = Control::start_from(&self.config, parts, outset).await?;
        self.members.0.set(control.clone()).ok();
        let (status, tasks) = (self.status.subscribe(), self.tasks.clone());
        let watch = self.asker().watch_members(status, tasks);
        self.tasks.spawn("member watch", watch);
        Ok(Some(control))
    }

    /// What enters this node's role, and what others need of it.
    fn role_keeper(
        &self,
        charges: mpsc::Receiver<Assignment>,
        control: Option<&Arc<Control>>,
    ) -> (RoleKeeper, RoleHandle) {
        RoleKeeper::new(roles::Parts {
            id: self.id.clone(),
            boot: self.boot,
            cluster: self.config.cluster.clone(),
            mount: self.mount.clone(),
            slot: self.slot.clone(),
            followers: self.followers.clone(),
            status: self.status.clone(),
            settings: self.settings,
            bounds: self.bounds,
            sightings: self.sightings.subscribe(),
            asker: self.asker(),
            tasks: self.tasks.clone(),
            links: self.links.clone(),
            member: control.map_or(0, |control| control.id()),
            promise: self.promise.clone(),
            charges,
        })
    }

    /// Asks every other node what it is, from now on.
    fn watch_peers(&self, met: watch::Receiver<Option<Met>>) {
        let urls: Vec<String> = self.sightings.borrow().peers.keys().cloned().collect();
        for url in urls {
            let watch = self.asker().watch(url, self.tasks.stopping());
            self.tasks.spawn("peer watch", watch);
        }
        let watch = peers::watch_met(met, self.sightings.clone(), self.tasks.stopping());
        self.tasks.spawn("meetings", watch);
    }

    fn peer_versions(&self) -> Extension<PeerVersions> {
        Extension(PeerVersions(self.sightings.subscribe()))
    }

    fn asker(&self) -> Asker {
        Asker {
            node: self.id.clone(),
            address: self.config.listen.peer,
            slot: self.slot.clone(),
            settings: self.settings,
            sightings: self.sightings.clone(),
        }
    }

    /// How clients' writes reach the primary from a replica.
    fn forwarder(&self, role: &RoleHandle) -> Arc<Forwarder> {
        Arc::new(
            Forwarder::new(
                role.primary.clone(),
                self.config.node.id.clone(),
                self.status.subscribe(),
                self.slot.clone(),
                self.settings,
                ForwardLimits::default(),
                self.tasks.stopping(),
            )
            .with_currency(Currency {
                lease: self.read_lease.clone(),
                is_awaited: self.config.cluster.awaits_attached(),
                node: self.status.subscribe(),
            })
            .with_transactions(DefaultTransactions {
                chosen: self.config.sql.transactions,
                members: self.mount.options().members.clone(),
            }),
        )
    }

    /// Before the node has a role: nodes that start together ask each other first.
    fn serve_peers(&self, socket: TcpListener, others: Routes) -> watch::Receiver<Option<Met>> {
        let others = match &self.dashboard {
            Some(dashboard) => dashboard.serve_peers(others),
            None => others,
        };
        let facts = watch::Sender::new(NodeFacts::default());
        let met = watch::Sender::new(None);
        let meetings = met.subscribe();
        let peer = Peer {
            node: self.id.clone(),
            boot: self.boot,
            engine: self.mount.current(),
            facts: facts.subscribe(),
            followers: self.followers.clone(),
            members: self.mount.options().members.clone(),
            met,
            settings: self.settings,
        };
        let stop = self.feeding.stopping();
        let place = placing::peer_calls(Handle::current());
        placing::on_probe_thread(|| match self.guards.peers {
            None => {
                let incoming = service::plain_incoming(socket);
                let serve = service::serve_placed(incoming, peer, others, place, stop);
                self.feeding.spawn("peer listener", serve);
            }
            Some(tls) => {
                let incoming = tls::incoming(socket, tls, stop.clone());
                let serve = service::serve_placed(incoming, peer, others, place, stop);
                self.feeding.spawn("peer listener", serve);
            }
        });
        let renewing = self.guards.renewing();
        if !renewing.is_empty() {
            let watch = reload::watch(renewing, self.tasks.stopping());
            self.tasks.spawn("certificates and tokens", watch);
        }
        self.hear_acknowledgements();
        let stopping = self.tasks.stopping();
        let (named, status) = (self.databases.clone(), self.status.subscribe());
        let are_ready = move || !matches!(named.get().and_then(|it| it.readiness()), Some(Err(_)));
        let tell = replication_status::tell_peers(are_ready, status, facts, stopping);
        self.tasks.spawn("peer facts", tell);
        meetings
    }

    fn hear_acknowledgements(&self) {
        let (engine, followers) = (self.mount.current(), self.followers.clone());
        let stopping = self.feeding.stopping();
        let hearing = async move {
            acknowledging::run(engine, followers, stopping).await;
            Ok::<(), std::convert::Infallible>(())
        };
        self.feeding.spawn("acknowledgements", hearing);
    }

    /// Starts what runs beside the engine of `default`, in whatever role.
    fn start_services(&self, frontend: Arc<Frontend>) {
        let (engine, followers) = (self.mount.current(), self.followers.clone());
        if self.config.backup.is_some() {
            // Nothing is trimmed before it is known what the archive has.
            followers.keep_for_archive(Seq::ZERO);
        }
        let trimmer = Trimmer::new(engine, followers, self.settings.retention);
        frontend.start_services(trimmer, &self.tasks);
        // This task outlives the others, because closing the engine waits until nobody holds it.
        let stopping = self.probes.stopping();
        self.probes.spawn("stream release", async move {
            frontend.releasing(stopping.cancelled()).await;
            Ok::<(), std::convert::Infallible>(())
        });
    }

    /// `is_restored`: at each start without a database.
    fn archive(&self, is_restored: bool, was_empty: bool, databases: Arc<Databases>) {
        let Some(backup) = self.config.backup.clone() else {
            return;
        };
        let archiver = Archiver {
            to: backup.to,
            access: backup.access,
            uploader: backup.uploader,
            pace: backup.pace,
            scratch: self.config.node.data_dir.clone(),
            keep_age: self.config.cluster.log_keep_age,
            engine: self.slot.clone(),
            followers: self.followers.clone(),
            status: self.status.clone(),
            beside: Mutex::default(),
        };
        let (tasks, stopping) = (&self.archiving, self.archiving.stopping());
        let (peers, status) = ((!is_restored).then_some(self.settings), self.status.clone());
        tasks.spawn("archive", async move {
            if is_restored
                && was_empty
                && !empty::wait_for_named(&databases, &status, &stopping).await
            {
                return Ok(());
            }
            archiver
                .run_beside(peers, databases.archive_problem(), stopping)
                .await
        });
    }

    /// What the client listeners need of `default`.
    fn default_frontend(&self, role: &RoleHandle) -> Arc<Frontend> {
        let http = self.config.http.clone();
        Arc::new(Frontend {
            engine: self.slot.clone(),
            forwarder: Some(self.forwarder(role)),
            streams: Streams::new(&self.config.node.id, http.streams_max, http.stream_idle),
            status: self.status.subscribe(),
            bodies: BodyBudget::new(
                self.sizes.request_memory.value,
                http.request_bytes_max,
                http.body_timeout,
            ),
            reply_bytes_max: to_usize(self.sizes.result_bytes_max.value),
            slow_statement: self.config.log.slow_statement,
            stopping: self.tasks.stopping(),
            config: http,
        })
    }

    fn repairs(
        &self,
        role: &RoleHandle,
        control: Option<Arc<Control>>,
        databases: &Arc<Databases>,
    ) -> Repairs {
        let admin = Arc::new(Admin {
            followers: self.followers.clone(),
            follower: role.follower.clone(),
            status: self.status.subscribe(),
            engine: self.slot.clone(),
            orders: role.orders.clone(),
            control,
            backup: self.config.backup.clone(),
        });
        let databases = databases.clone();
        Repairs { admin, databases }
    }

    fn serve_clients(
        &self,
        socket: TcpListener,
        role: &RoleHandle,
        repairs: Repairs,
        databases: &Arc<Databases>,
    ) {
        let frontend = databases.parts().frontend.clone();
        let limits = listener::Limits {
            connections_max: frontend.config.connections_max,
            keep_alive: frontend.config.keep_alive,
        };
        let health = self.health.get().expect("the health listener comes first");
        let admin = repairs.admin.clone();
        let probes = health::shared_routes(health.clone()).layer(self.peer_versions());
        let probes = probes.layer(Extension(self.members.clone()));
        let others = probes.merge(repairs::router(repairs));
        let orders = admin::router(admin.clone()).layer(Extension(databases.clone()));
        let gateway = Gateway::new(databases.clone(), self.tunnels.clone());
        let managing = crate::databases::router(databases).layer(Extension(gateway.clone()));
        let managing = managing.merge(crate::databases::migrations::router(
            databases.clone(),
            gateway.clone(),
            self.mysql.clone(),
        ));
        let managing = managing.merge(orders);
        let sync = tidegate_sync::Routes::start(databases.clone(), gateway.clone(), &self.tasks);
        health.metrics.watch_mirrors(sync.mirrors.clone());
        let others = others.merge(managing).merge(sync.clone().router());
        let others = others.merge(tidegate_feed::router(self.feed_parts()));
        let others = others.merge(crate::activity::router(frontend.clone()));
        let others = others.merge(crate::openapi::router());
        let others = others.merge(self.start_scrubs(databases, &health.metrics));
        let auth = self.guards.desk.map(Authentication::new);
        let with = |more: Router| front::router(frontend.clone(), auth, others.clone().merge(more));
        let mut shared = Shared {
            dashboard: None,
            gateway: gateway.clone(),
            sync,
            databases: databases.clone(),
            admin,
            routes: databases.feed_router(self.tasks.clone()),
        };
        let reports = health::database_routes(health.clone()).layer(self.peer_versions());
        shared.routes = shared.routes.merge(reports);
        let routes = match &self.dashboard {
            Some(ui) => {
                let Extension(versions) = self.peer_versions();
                let reports =
                    dashboard::report_routes(health.clone(), versions, role.follower.clone());
                let mut relayed = shared.clone();
                relayed.routes = relayed
                    .routes
                    .merge(dashboard::database_reports(health.clone()));
                ui.answer_with(Resolver::new(relayed, auth, with(reports)).router());
                shared.dashboard = Some(ui.clone());
                ui.admit_own_pages(with(dashboard::router(ui.clone())))
            }
            None => with(dashboard::turned_off()),
        };
        let resolver = Resolver::new(shared, auth, routes);
        self.serve_locally(resolver.clone().router(), limits);
        let routes = resolver.routes();
        gateway.serve(routes.clone(), auth);
        let serve = listener::serve_with(socket, self.guards, routes, limits, self.tasks.clone());
        self.tasks.spawn("client listener", serve);
        self.tasks.spawn("stream expiry", expire(frontend.clone()));
        if let Some(way) = frontend.forwarder.clone() {
            self.tasks.spawn("membership", way.watch_membership());
        }
        self.frontend.set(frontend).ok();
        self.status.send_modify(|status| status.started = true);
        health.test_now.notify_one();
    }

    /// A node goes on without this listener: it is only a local convenience.
    fn serve_locally(&self, routes: Router, limits: listener::Limits) {
        match LocalListener::open(&self.config.node.data_dir) {
            Ok(listener) => {
                let serve = listener.serve(routes, limits, self.tasks.clone());
                self.tasks.spawn("local socket listener", serve);
            }
            Err(error) => tracing::warn!(
                %error,
                "cannot create the Unix socket in the data directory: local commands must use the node's address"
            ),
        }
    }

    fn announce(&self) {
        let listen = &self.config.listen;
        tracing::info!(
            node = self.config.node.id,
            client = %listen.client,
            peer = %listen.peer,
            health = %listen.health,
            data_dir = %self.config.node.data_dir.display(),
            "serving"
        );
        if std::io::IsTerminal::is_terminal(&std::io::stderr()) {
            stderr::say(&greeting(&self.config));
            if let Some(dashboard) = &self.dashboard {
                stderr::say(&format!("Dashboard: {}\n", dashboard.url()));
            }
        }
    }
}

/// How this node replicates.
fn settings(cluster: &ClusterConfig) -> Settings {
    Settings {
        proof_renewed_after: cluster.proof_renewal,
        retention: retention::Limits {
            keep_rows: cluster.log_keep_rows,
            keep_age: cluster.log_keep_age,
        },
        backoff: BackoffLimits {
            // A new primary is dialled a moment before it is ready.
            cap: if cluster.mode == Mode::Managed {
                DIAL_WAIT_MAX
            } else {
                BackoffLimits::default().cap
            },
            ..BackoffLimits::default()
        },
        ..Settings::default()
    }
}

fn bind(address: std::net::SocketAddr) -> Result<TcpListener, Error> {
    listener::bind(address).map_err(|error| Error::Listen(address, error))
}

/// Waits until an engine says that the process must exit. A replica may have several, one
/// after the other.
async fn fatal(mut slot: EngineSlot) -> String {
    loop {
        let mut reason = slot.fatal().await;
        tokio::select! {
            told = reason.wait_for(Option::is_some) => {
                if let Ok(told) = told {
                    return told.clone().expect("waited for one");
                }
            }
            () = slot.closed() => {}
        }
    }
}

async fn expire(frontend: Arc<Frontend>) -> Result<(), std::convert::Infallible> {
    let mut tick = tokio::time::interval(Duration::from_secs(1));
    loop {
        tokio::select! {
            _ = tick.tick() => {
                frontend.streams.expire(Instant::now());
            }
            () = frontend.stopping.cancelled() => return Ok(()),
        }
    }
}

fn greeting(config: &Config) -> String {
    let client = config.listen.client;
    let health = config.listen.health;
    if config.tls.clients.is_some() || config.auth.sources.is_some() {
        let dir = config.node.data_dir.display();
        return format!(
            "\nTidegate serves {dir} on {client} (health: http://{health}). Try on this machine:\n\n  \
             tidegate sql unix:{dir}/{SOCKET}\n"
        );
    }
    format!(
        "\nTidegate serves {dir} on http://{client} (health: http://{health}). Try:\n\n  \
         curl http://{client}/v3/pipeline -d '{{\"requests\":[{{\"type\":\"execute\",\"stmt\":\
         {{\"sql\":\"SELECT 40 + 2\"}}}}]}}'\n  curl 'http://{health}/readyz?verbose'\n  \
         tidegate sql http://{client}\n",
        dir = config.node.data_dir.display(),
    )
}
