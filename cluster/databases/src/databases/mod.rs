//! [`Databases`] composes the owners, starts their tasks and stops them. It owns no state besides them, and may call
//! all. Its rule is that no owner refers to it.

mod api;
mod billing;
mod control;
mod erasure;
mod tokens;

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::blocking::blocking;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::archive::Archives;
use crate::archive::progress::ArchiveProgress;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::host::parts::Parts;
use crate::lifecycle::Lifecycle;
use crate::local::LocalCopies;
use crate::membership::Membership;
use crate::model::term::Term;
use crate::moves::Moves;
use crate::orders::Orders;
use crate::replication::Replication;
use crate::routing::Routing;
use crate::service::Service;
use crate::status::Reports;

const PERIOD: Duration = Duration::from_secs(1);

/// Every node has one. Until named databases are enabled, it touches no file and calls no other node.
pub struct Databases {
    host: Arc<Host>,
    local: Arc<LocalCopies>,
    catalog: Arc<Catalog>,
    replication: Arc<Replication>,
    archives: Arc<Archives>,
    lifecycle: Arc<Lifecycle>,
    routing: Arc<Routing>,
    membership: Arc<Membership>,
    moves: Arc<Moves>,
    reports: Arc<Reports>,
    orders: Arc<Orders>,
    service: Arc<Service>,
}

impl Databases {
    /// Reads the inventory. Only databases that were not closed in order are opened for that.
    pub async fn open(parts: Parts) -> tidegate_engine::Result<Arc<Self>> {
        blocking(move || {
            let databases = Self::compose(parts);
            databases.host.survey_all()?;
            Ok(Arc::new(databases))
        })
        .await
    }

    /// Each owner is given only owners that were made before it. `local` reads the progress of the archives, which comes
    /// later, through a function.
    fn compose(parts: Parts) -> Self {
        let (view, term) = (
            watch::Sender::default(),
            watch::Sender::new(Term::new(None)),
        );
        let progress = Arc::new(ArchiveProgress::default());
        let (read, keep_age) = (progress.clone(), parts.config.cluster.log_keep_age);
        let archived = Arc::new(move |id| read.retains_after(id, keep_age).get());
        let host = Host::new(parts, view.subscribe(), term.subscribe());
        let local = LocalCopies::new(&host, archived);
        let catalog = Catalog::new(&host, &local, view);
        let replication = Replication::new(&host, &local, &catalog, term);
        let archives = Archives::new(&host, &local, &catalog, progress);
        let lifecycle = Lifecycle::new(&host, &local, &catalog, &replication, &archives);
        let routing = Routing::new(&host, &local, &catalog);
        let membership = Membership::new(&host, &catalog, &archives, &routing);
        let moves = Moves::new(
            &host,
            &local,
            &catalog,
            &replication,
            &archives,
            &routing,
            &membership,
        );
        let reports = Reports::new(
            &host,
            &local,
            &catalog,
            &replication,
            &routing,
            &membership,
            &moves,
        );
        let orders = Orders::new(&host, &catalog, &lifecycle, &routing, &membership, &moves);
        let service = Service::new(
            &host,
            &catalog,
            &replication,
            &archives,
            &lifecycle,
            &routing,
            &membership,
            &moves,
            &reports,
            &orders,
        );
        Self {
            host,
            local,
            catalog,
            replication,
            archives,
            lifecycle,
            routing,
            membership,
            moves,
            reports,
            orders,
            service,
        }
    }

    /// Call it before the node takes a role.
    pub async fn start(self: &Arc<Self>) {
        self.catalog.read_closed_catalog().await;
        self.host
            .spawn_until_stop("database roles", self.replication.clone().keep_term());
        self.host
            .spawn_until_stop("database clock", self.local.clone().keep_time());
        self.host
            .spawn_until_stop("database upkeep", self.clone().run());
    }

    /// After the last request: lets the replicas catch up, and closes all.
    pub async fn stop(&self, budget: Duration) {
        let began = Instant::now();
        if self.host.is_enabled()
            && !matches!(
                timeout(budget / 4, self.host.with_usage(|_, _| ())).await,
                Ok(Ok(()))
            )
        {
            tracing::warn!("the latest usage of databases was not saved");
        }
        let finish = self.replication.let_replicas_catch_up();
        if timeout(budget / 2, finish).await.is_err() {
            tracing::warn!("a replica lacks this node's last commits to named databases");
        }
        self.archives
            .finish_archives(budget.saturating_sub(began.elapsed()) / 2)
            .await;
        self.host.parts().tasks.stop();
        if !self
            .host
            .parts()
            .tasks
            .wait(budget.saturating_sub(began.elapsed()))
            .await
        {
            tracing::warn!(
                "some named databases did not close in time; they recover at the next start"
            );
        }
    }

    async fn run(self: Arc<Self>) {
        let mut slot = self.host.parts().frontend.engine.clone();
        while !self.host.is_enabled() {
            let mut enabled = slot.opened().await.has_databases();
            enabled.wait_for(|is_enabled| *is_enabled).await.ok();
        }
        self.host
            .parts()
            .frontend
            .status
            .clone()
            .wait_for(|status| !status.cluster_id.is_empty())
            .await
            .ok();
        if let Err(error) = self.host.files().create() {
            tracing::error!(%error, "cannot create the directory for named databases");
        }
        self.host
            .spawn_until_stop("catalog", self.catalog.clone().keep_catalog());
        self.host
            .spawn_until_stop("database link", self.replication.clone().keep_link());
        self.host
            .spawn_until_stop("database expiry", self.lifecycle.clone().keep_expiring());
        self.host
            .spawn_until_stop("catalog pruning", self.orders.clone().keep_pruning());
        if self.host.parts().member == 0 {
            self.host.spawn_until_stop(
                "static in-sync set",
                self.replication.clone().keep_static_set(),
            );
        }
        self.host
            .spawn_until_stop("shard", self.moves.clone().keep_shard());
        self.host
            .spawn_until_stop("database usage", self.reports.clone().keep_usage());
        self.host
            .spawn_until_stop("database memory", self.local.clone().keep_shedding());
        self.replication.start_chores();
        if let Some(config) = self.host.parts().config.backup.clone() {
            self.host.spawn_until_stop(
                "database archives",
                self.archives.clone().keep_archiving(config),
            );
        }
        loop {
            tokio::time::sleep(PERIOD).await;
            self.lifecycle.expire_uploads();
            self.local.sweep().await;
        }
    }
}
