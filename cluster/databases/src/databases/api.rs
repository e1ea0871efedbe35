//! Each of these public methods delegates to one owner.

use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::response::Response;
use tidegate_backup::copy::Refused;
use tidegate_backup::take_back::{Claim, Taken};
use tidegate_node::bodies::admin::Backup;
use tidegate_node::bodies::summary::Summary;
use tidegate_node::config::BackupConfig;
use tidegate_node::status::NodeStatus;
use tidegate_node::tasks::Tasks;
use tokio::sync::watch;
use tonic::service::Routes;

use super::Databases;
use crate::host::parts::Parts;
use crate::host::tally::Tally;
use crate::local::database::Database;
use crate::membership::rebalance::Rebalancing;
use crate::model::error::{ForClient, Result};
use crate::model::ledger::Finding;
use crate::model::name::{Id, Name};
use crate::model::records::Row;
use crate::peers::listed::Listed;
use crate::peers::messages::{Done, Order};
use crate::routing::locations::{Location, Pass};
use crate::routing::primaries::Route;
use crate::status::replica_status::Standing;
use crate::status::shards::ShardReport;

impl Databases {
    /// What they have of their node.
    pub fn parts(&self) -> &Parts {
        self.host.parts()
    }

    /// False until `tidegate db enable` has reached this node.
    pub fn is_enabled(&self) -> bool {
        self.host.is_enabled()
    }

    /// The size of all their files on this node.
    pub fn bytes(&self) -> u64 {
        self.host.bytes()
    }

    /// The size of one's file on this node.
    pub fn bytes_of(&self, id: Id) -> u64 {
        self.host.bytes_of(id)
    }

    /// What their engines and streams have counted.
    pub fn tally(&self) -> &Tally {
        self.host.tally()
    }

    /// True while this node is the primary, and has its lease.
    pub fn leads(&self) -> bool {
        self.host.leads()
    }

    /// Those that are open, or that a connection refers to. The catalog is among them.
    pub fn resident(&self) -> Vec<Arc<Database>> {
        self.local.resident()
    }

    /// The ids of the catalog and of the live databases.
    pub fn live_ids(&self) -> Vec<Id> {
        // The catalog takes its identity from the cluster's, once and for all.
        let has_catalog = self.is_enabled() && !self.host.cluster_id().is_empty();
        let mut ids = Vec::from_iter(has_catalog.then_some(Id::CATALOG));
        ids.extend(self.host.view().live.values());
        ids
    }

    /// This node's copy of one of them. It is not opened.
    pub fn local_copy(&self, id: Id) -> Arc<Database> {
        self.local.get(id)
    }

    /// True for `default`, and for its alias `mysql.database` unless a named database had that name first.
    pub fn is_default(&self, name: &str) -> bool {
        self.catalog.is_default(name)
    }

    /// The live database of this name. It is not opened. Check the caller's rights first.
    pub async fn find(&self, name: &Name) -> Result<Arc<Database>> {
        self.catalog.find(name).await.for_client()
    }

    /// The row of a live database, as far as this node knows.
    pub fn row(&self, name: &Name) -> Option<Row> {
        self.catalog.row(name)
    }

    /// The row of any database.
    pub fn row_of(&self, id: Id) -> Option<Row> {
        self.catalog.row_of(id)
    }

    /// The names of the live databases, in order.
    pub fn names(&self) -> Vec<Name> {
        self.catalog.names()
    }

    /// Waits until this node's catalog is as new as the primary's is now.
    pub async fn refresh(&self) -> Result<()> {
        self.catalog.refresh().await.for_client()
    }

    /// This node's shard; `None` in a cluster without shards.
    pub fn shard(&self) -> Option<Name> {
        self.catalog.shard()
    }

    /// False if this node knows that its cluster has no shards.
    pub fn may_have_shards(&self) -> bool {
        self.catalog.may_have_shards()
    }

    /// Ends when a database is not on this shard; `None` stands for `default`.
    pub async fn departure(&self, name: Option<&Name>) {
        self.catalog.departure(name).await
    }

    /// False if `default` is this cluster's own.
    pub fn is_later_shard(&self) -> bool {
        self.catalog.is_later_shard()
    }

    /// False on a new member that has not copied the catalog, and so cannot tell whose `default` it has.
    pub fn knows_shard(&self) -> bool {
        self.catalog.knows_shard()
    }

    /// The name of any database, for messages.
    pub fn label(&self, id: Id) -> String {
        self.catalog.label(id)
    }

    /// `GET /v1/changes` for the `Arc<Database>` in a request's extensions. Streams end when `tasks` stop. Call it once.
    pub fn feed_router(self: &Arc<Self>, tasks: Tasks) -> Router {
        self.replication.feed_router(tasks)
    }

    /// Has one database or all compared anew: on the primary by every replica, and on a replica by itself. Gives the
    /// number for [`Self::findings`].
    pub fn inspect(self: &Arc<Self>, only: Option<Id>, repairs: bool) -> Result<u64> {
        self.replication.inspect(only, repairs).for_client()
    }

    /// What each replica has found so far. `None` if the request is not known here.
    pub fn findings(&self, number: u64, only: Option<Id>) -> Option<Vec<(String, Finding)>> {
        self.replication.findings(number, only)
    }

    /// Returns the tables that a replica has found different in a check of one database, if it has named them.
    pub fn differing_tables(&self, number: u64, node: &str) -> Option<Vec<String>> {
        self.replication.differing_tables(number, node)
    }

    /// Returns the copies that a repair would replace, with their nodes. A replica knows only its own.
    pub fn differing_copies(&self) -> Vec<(Id, String)> {
        self.replication.differing_copies()
    }

    /// Whether the named databases let this node be ready; `None` until they are enabled. It names none of them, because
    /// probes have no token.
    pub fn readiness(&self) -> Option<Result<String, String>> {
        self.replication.readiness()
    }

    /// On a replica: [`Self::readiness`] as of the last word of its primary.
    pub fn readiness_when_heard(&self) -> Option<Result<String, String>> {
        self.replication.readiness_when_heard()
    }

    /// The first step of a shutdown. A replica leaves the in-sync set while it still confirms writes, so none waits.
    pub async fn leave(&self) {
        self.replication.leave().await
    }

    /// What is wrong with the archives, for the alarm `backup`.
    pub fn archive_problem(&self) -> watch::Receiver<Option<String>> {
        self.archives.archive_problem()
    }

    /// True once every live database and the catalog are known to have an archive.
    pub fn are_all_archived(&self) -> bool {
        self.archives.are_all_archived()
    }

    /// Has the archive of a database or of the catalog go on from a new base backup. Returns its report, or `None` if it
    /// is still under way.
    pub async fn take_base_backup(&self, id: Id) -> Result<Option<Backup>> {
        self.archives.take_base_backup(id).await.for_client()
    }

    /// Takes the archives back from a rival history. Returns `None` if none holds one.
    pub async fn take_back_archives(
        &self,
        config: &tidegate_node::config::BackupConfig,
        default: Claim,
    ) -> std::result::Result<Option<Taken>, tidegate_backup::Error> {
        self.archives.take_back(config, default).await
    }

    /// Streams a backup of a database or of the catalog.
    pub async fn stream_backup(&self, id: Id) -> Result<Response> {
        self.archives.stream_backup(id).await.for_client()
    }

    /// Puts a backup of every live database and of the catalog into the node's destination. Says how many are live.
    pub async fn back_up(&self, config: &BackupConfig) -> Result<usize, Refused> {
        self.archives.back_up(config).await
    }

    /// True once `tidegate db enable` has begun, unless it is known to have failed.
    pub fn is_announced(&self) -> bool {
        self.lifecycle.is_announced()
    }

    /// An error if the primary has named databases, or may have. Call it on a replica that knows of none.
    pub async fn check_none_at_primary(&self) -> Result<()> {
        self.lifecycle.check_none_at_primary().await.for_client()
    }

    /// The way to a shard's primary. Call [`Self::distrust`] if it leads nowhere.
    pub async fn route_to(&self, shard: &Name) -> Result<Route> {
        self.routing.route_to(shard).await.for_client()
    }

    /// The node at the end of this way does not answer, or does not lead.
    pub fn distrust(&self, route: &Route) {
        self.routing.distrust(route)
    }

    /// The way to a node of any shard, whether or not it leads.
    pub fn route_to_node(&self, has_name: impl Fn(&str) -> bool) -> Option<Route> {
        self.routing.route_to_node(has_name)
    }

    /// The way to this node's own primary, with or without shards.
    pub fn route_to_primary(&self) -> Result<Route> {
        self.routing.route_to_primary().for_client()
    }

    /// Where a database is; `None` stands for `default`. Waits through the end of a move, and through a failover there.
    /// A request that `continues` a transaction does not wait for a move, which waits for it. Check the caller's rights first.
    pub async fn locate(&self, name: Option<&Name>, continues: bool) -> Result<Location> {
        self.routing.locate(name, continues).await.for_client()
    }

    /// The same without asking another shard: `None` if the database is not on this one.
    pub async fn pass(&self, name: Option<&Name>, continues: bool) -> Result<Option<Pass>> {
        self.routing.pass(name, continues).await.for_client()
    }

    /// The shard that [`Self::locate`] gave does not have this database.
    pub fn reroute(&self, name: &Name) {
        self.routing.reroute(name)
    }

    /// The databases of all shards, or the rows of one name, as their primaries have them. Also gives the shards that did
    /// not answer. Empty in a cluster without shards.
    pub async fn list_everywhere(&self, only: Option<&Name>) -> (Vec<Listed>, Vec<Name>) {
        self.routing.list_everywhere(only).await
    }

    /// Describes how far the new database `name` is, or else a backup of this shard.
    pub async fn progress(&self, name: Option<Name>) -> Option<String> {
        self.reports.progress(name).await
    }

    /// Their numbers now.
    pub fn summary(&self) -> Summary {
        self.reports.summary()
    }

    /// Returns the highest protocol that a named database needs, and one that needs it.
    pub fn needed_protocol(&self) -> Option<(tidegate_engine::protocol::Protocol, Id)> {
        self.reports.needed_protocol()
    }

    /// Returns this node's faulty copies of live databases, each with the word for its fault.
    pub fn faulty(&self) -> Vec<(Id, &'static str)> {
        self.reports.faulty()
    }

    /// Lists the databases whose clients cannot read or cannot write on any node, each with words that say which.
    pub fn unavailable(&self) -> Vec<(Id, &'static str)> {
        self.reports.unavailable()
    }

    /// Says what ends the fault of a copy.
    pub fn advice(&self, id: Id) -> String {
        self.reports.advice(id)
    }

    /// Those that have files, by name.
    pub fn list(&self) -> Vec<Listed> {
        self.reports.list()
    }

    /// Asks every shard. Empty in a cluster without shards.
    pub async fn shards(&self) -> Vec<ShardReport> {
        self.reports.shards().await
    }

    /// One for each of [`NodeStatus::replica_list`].
    pub fn standings(&self, status: &NodeStatus, only: Option<Id>) -> Vec<Standing> {
        self.reports.standings(status, only)
    }

    /// Makes the states, lags and restore verification of the node's status the worst of all databases.
    /// Positions and proofs stay `default`'s.
    pub fn cover(&self, status: &mut NodeStatus) {
        self.reports.cover(status);
        self.archives.cover(status);
    }

    /// The node's status as if this were its only database. It has nothing of `default`'s rows.
    pub fn status_of(&self, id: Id) -> NodeStatus {
        self.reports.status_of(id)
    }

    /// Creates a database of the file in `body`. Check the caller's rights first.
    pub async fn import(self: &Arc<Self>, name: Name, body: Body) -> Result<Done> {
        self.orders.import(name, body).await.for_client()
    }

    /// Has the primary carry out an order, and waits until this node's catalog shows it. Check the caller's rights first.
    pub async fn order(self: &Arc<Self>, order: Order) -> Result<Done> {
        self.orders.order(order).await.for_client()
    }

    /// Carries out [`Order::Fork`] on a chosen shard. Call it on a data node, and check the caller's rights first.
    pub async fn fork_on(
        &self,
        shard: Name,
        from: Name,
        name: Name,
        at: Option<String>,
    ) -> Result<Done> {
        self.orders
            .fork_on(shard, from, name, at)
            .await
            .for_client()
    }

    /// Plans moves that even out the shards, and begins them if it `applies`. Call it on a data node.
    pub async fn rebalance(&self, applies: bool) -> Result<Rebalancing> {
        self.membership.rebalance(applies).await.for_client()
    }

    /// Adds their calls to those of the peer listener.
    pub fn serve_peers(self: &Arc<Self>, others: Routes) -> Routes {
        self.service.serve_peers(others)
    }
}
