//! [`Service`] answers the calls of other nodes by passing each to its owner. It owns no state. It may call `host`,
//! `catalog`, `replication`, `archive`, `lifecycle`, `routing`, `membership`, `moves`, `status` and `orders`. Its rule
//! is that a question which is meant for another cluster is refused.

mod file_calls;
mod shard_calls;

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, Request};
use axum::response::Response;
use http_body_util::BodyExt;
use tidegate_engine::ErrorCode;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::databases_server::{self, DatabasesServer};
use tidegate_replica::dial::DATABASES_PATH;
use tidegate_replica::source::caller::Caller;
use tonic::Status;
use tonic::service::Routes;
use tower::ServiceExt;

use crate::archive::Archives;
use crate::catalog::Catalog;
use crate::host::Host;
use crate::lifecycle::Lifecycle;
use crate::membership::Membership;
use crate::model::error::{Result, not_ready, refused, unknown};
use crate::model::name::Id;
use crate::moves::Moves;
use crate::orders::Orders;
use crate::peers::messages::{Envelope, Question, Reply, encode, to_json};
use crate::replication::Replication;
use crate::routing::Routing;
use crate::status::{Reports, progress};

pub(crate) struct Service {
    host: Arc<Host>,
    catalog: Arc<Catalog>,
    replication: Arc<Replication>,
    archives: Arc<Archives>,
    lifecycle: Arc<Lifecycle>,
    routing: Arc<Routing>,
    membership: Arc<Membership>,
    moves: Arc<Moves>,
    reports: Arc<Reports>,
    orders: Arc<Orders>,
}

impl Service {
    #[expect(clippy::too_many_arguments, reason = "it passes calls to every owner")]
    pub(crate) fn new(
        host: &Arc<Host>,
        catalog: &Arc<Catalog>,
        replication: &Arc<Replication>,
        archives: &Arc<Archives>,
        lifecycle: &Arc<Lifecycle>,
        routing: &Arc<Routing>,
        membership: &Arc<Membership>,
        moves: &Arc<Moves>,
        reports: &Arc<Reports>,
        orders: &Arc<Orders>,
    ) -> Arc<Self> {
        Arc::new(Self {
            host: host.clone(),
            catalog: catalog.clone(),
            replication: replication.clone(),
            archives: archives.clone(),
            lifecycle: lifecycle.clone(),
            routing: routing.clone(),
            membership: membership.clone(),
            moves: moves.clone(),
            reports: reports.clone(),
            orders: orders.clone(),
        })
    }

    /// Adds their calls to those of the peer listener.
    pub(crate) fn serve_peers(self: &Arc<Self>, others: Routes) -> Routes {
        let server =
            DatabasesServer::from_arc(self.clone()).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let this = self.clone();
        let replicate = async move |Path((id, call)): Path<(Id, String)>, request: Request| {
            let served = this.replicate(id, &call, request).await;
            served.unwrap_or_else(|error| Status::unavailable(error.message).into_http())
        };
        let router = others.add_service(server).into_axum_router();
        // The table of routes does not cover the peer listener, which admits nodes and not tokens.
        #[allow(clippy::disallowed_methods)]
        router
            .route(
                &format!("{DATABASES_PATH}{{id}}/{{*call}}"),
                axum::routing::post(replicate),
            )
            .into()
    }

    /// Passes a call of the service `Replication` to one database.
    async fn replicate(&self, id: Id, call: &str, mut request: Request) -> Result<Response> {
        let database = self.replication.offered(id)?;
        // A replica pools idle sessions, which must keep nothing open.
        let (_client, stream) = match call.ends_with("/Session") {
            true if id == Id::CATALOG => return Err(unknown(id).into()),
            true => {
                let client = database.acquire_forwarded().await?;
                request.extensions_mut().insert(database.reopener());
                (Some(client), None)
            }
            false => (None, Some(database.open().await?)),
        };
        let server = database
            .server()
            .ok_or_else(|| not_ready("the database was closed"))?;
        *request.uri_mut() = format!("/{call}")
            .parse()
            .map_err(|_| refused("no such call"))?;
        let mut call = tokio::task::JoinSet::new();
        call.spawn_on(server.oneshot(request), database.runtime());
        let Some(Ok(Ok(response))) = call.join_next().await else {
            return Err(not_ready("the database was closed").into());
        };
        Ok(response.map(|body| {
            Body::new(body.map_frame(move |frame| {
                let _until_it_ends = &stream;
                frame
            }))
        }))
    }

    async fn answer(
        &self,
        node: &str,
        Envelope {
            cluster, question, ..
        }: Envelope,
    ) -> Result<Vec<u8>> {
        let own = self.host.cluster_id();
        if cluster != own && !cluster.is_empty() && !own.is_empty() {
            let mut error = refused(format!(
                "{} belongs to another cluster",
                self.host.parts().node
            ));
            if matches!(
                question,
                Question::Shards(_) | Question::Obey(_) | Question::ObeyTenant(..)
            ) {
                error.code = ErrorCode::NotLeading;
            }
            return Err(error);
        }
        Ok(match question {
            Question::Inventory(after) => encode(self.host.inventory_page(after)),
            Question::Enabling(attempt) => {
                self.lifecycle.note_enabling(attempt).await.map(encode)?
            }
            Question::NotEnabling(attempt) => {
                self.lifecycle.note_withdrawal(attempt).await.map(encode)?
            }
            Question::Watch { term, after } => {
                encode(self.replication.bulletin(node, term, after).await?)
            }
            Question::Report {
                term,
                member,
                report,
                notes,
            } => encode(self.replication.hear(term, member, node, report, notes)?),
            Question::Fingerprint(id) => encode(self.replication.offered(id)?.fingerprint().await),
            Question::File(id, keys) => {
                encode(self.replication.offered(id)?.pack(node, &keys).await)
            }
            Question::Held(id, mark) => self
                .replication
                .offered(id)?
                .wait_acknowledged(mark)
                .await
                .map(encode)?,
            Question::FeedsUsed(ids) => {
                self.replication.note_feeds_used(ids).await;
                encode(())
            }
            Question::Found(number, finding) => {
                encode(self.replication.note_found(number, node, finding))
            }
            Question::BaseBackup(id, least) => {
                encode(self.archives.write_base_backup(id, least).await?)
            }
            Question::Progress(name) => encode(progress::own(name.as_ref())),
            Question::Revision => {
                self.host.leading()?;
                self.catalog.refresh().await?;
                encode(self.host.view().revision)
            }
            Question::Upload(name, id, offset, piece) => self
                .orders
                .receive(name, id, offset, piece)
                .await
                .map(encode)?,
            Question::Order(order) => encode(self.orders.carry_out(order, false).await?),
            Question::Obey(order) => encode(self.orders.carry_out(order, true).await?),
            Question::Tenant(name, order) => {
                encode(self.orders.take_tenant_order(name, *order, false).await?)
            }
            Question::ObeyTenant(name, order) => {
                encode(self.orders.take_tenant_order(name, *order, true).await?)
            }
            Question::Erased(ids) => encode(self.host.acknowledged_erasures(ids)),
            Question::HasRemains(ids) => encode(self.host.has_remains(ids).await?),
            Question::Usage(call) => Box::pin(self.reports.answer_usage(call)).await?,
            Question::Shards(call) => Box::pin(self.answer_shard(call)).await?,
        })
    }
}

#[tonic::async_trait]
impl databases_server::Databases for Service {
    async fn ask(
        &self,
        request: tonic::Request<ControlMessage>,
    ) -> Result<tonic::Response<ControlMessage>, Status> {
        let ControlMessage { body, node } = request.get_ref();
        Caller::of(&request).check(node)?;
        let envelope: Envelope = serde_json::from_slice(body)
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        let body = self.answer(node, envelope).await.unwrap_or_else(|error| {
            to_json(&Reply::<()>::Err((
                error.code.to_string(),
                error.message,
                error.retryable,
            )))
        });
        Ok(tonic::Response::new(ControlMessage {
            body,
            node: String::new(),
        }))
    }
}
