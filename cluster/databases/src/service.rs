//! What other nodes may ask about named databases.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::{Path, Request};
use axum::response::Response;
use http_body_util::BodyExt;

use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::ControlMessage;
use tidegate_proto::peer::v1::databases_server::{self, DatabasesServer};
use tidegate_replica::dial::DATABASES_PATH;
use tidegate_replica::source::caller::Caller;
use tonic::Status;
use tonic::service::Routes;
use tower::ServiceExt;

use crate::database::Database;
use crate::databases::Databases;
use crate::error::{Result, not_enabled, not_ready, refused, unknown};
use crate::host::{Leading, member_of};
use crate::ledger::Report;
use crate::name::Id;
use crate::wire::{Bulletin, Envelope, Question, Receipt, Reply, encode, to_json};

/// A replica hears of the heads of active databases this often, and of nothing at least this often.
const HEADS_EVERY: Duration = Duration::from_millis(250);
const HEARTBEAT: Duration = Duration::from_secs(1);

struct Service(Arc<Databases>);

impl Databases {
    /// Adds their calls to those of the peer listener.
    pub fn serve_peers(self: &Arc<Self>, others: Routes) -> Routes {
        let server = DatabasesServer::new(Service(self.clone()))
            .max_decoding_message_size(MESSAGE_BYTES_MAX);
        let this = self.clone();
        let replicate = async move |Path((id, call)): Path<(Id, String)>, request: Request| {
            let served = this.replicate(id, &call, request).await;
            served.unwrap_or_else(|error| Status::unavailable(error.message).into_http())
        };
        let router = others.add_service(server).into_axum_router();
        router
            .route(
                &format!("{DATABASES_PATH}{{id}}/{{*call}}"),
                axum::routing::post(replicate),
            )
            .into()
    }

    /// Passes a call of the service `Replication` to one database.
    async fn replicate(&self, id: Id, call: &str, mut request: Request) -> Result<Response> {
        let database = self.offered(id)?;
        // A replica pools idle sessions, which must keep nothing open.
        let (_client, stream) = match call.ends_with("/Session") {
            true if id == Id::CATALOG => return Err(unknown(id).into()),
            true => {
                let client = database.acquire().await?;
                database.demand.lock().written = Some(Instant::now());
                database.wake();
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
        call.spawn_on(server.oneshot(request), self.host.threads.of(id));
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

    /// A database of which this node is the primary.
    fn offered(&self, id: Id) -> Result<Arc<Database>> {
        self.leading()?;
        let is_incoming =
            self.host.view.borrow().state(id) == Some(crate::catalog::State::Incoming);
        if is_incoming && !crate::host::lock(&self.building).contains(&id) {
            return Err(not_ready("this database is arriving from another shard").into());
        }
        self.host
            .ledger()
            .own
            .get(id)
            .mark
            .ok_or_else(|| not_ready("the primary has no copy of this database"))?;
        Ok(self.get(id))
    }

    /// With the number of the term.
    fn leading(&self) -> Result<(u64, Leading)> {
        let term = self.host.term();
        let elsewhere = || {
            not_ready(format!(
                "{} is not the primary, and named databases are copied only from the primary",
                self.parts().node
            ))
        };
        let leading = term
            .leading
            .filter(|it| !it.fence.is_closed())
            .ok_or_else(elsewhere)?;
        if self.is_enabled() {
            Ok((term.number, leading))
        } else {
            Err(not_enabled())
        }
    }

    async fn answer(
        self: &Arc<Self>,
        node: &str,
        Envelope { cluster, question }: Envelope,
    ) -> Result<Vec<u8>> {
        let own = self.parts().frontend.status.borrow().cluster_id.clone();
        if cluster != own && !cluster.is_empty() && !own.is_empty() {
            let mut error = refused(format!("{} belongs to another cluster", self.parts().node));
            if matches!(question, Question::Shards(_) | Question::Obey(_)) {
                error.code = crate::error::NOT_LEADING.into();
            }
            return Err(error);
        }
        Ok(match question {
            Question::Inventory(after) => {
                let page = self.host.ledger().own.page(after);
                encode(page)
            }
            Question::Enabling(attempt) => self.note_enabling(attempt).await.map(encode)?,
            Question::NotEnabling(attempt) => self.note_withdrawal(attempt).await.map(encode)?,
            Question::Watch { term, after } => encode(self.bulletin(node, term, after).await?),
            Question::Report {
                term,
                member,
                report,
            } => encode(self.hear(term, member, node, report)?),
            Question::Fingerprint(id) => encode(self.offered(id)?.fingerprint().await),
            Question::Held(id, mark) => self
                .offered(id)?
                .wait_acknowledged(mark)
                .await
                .map(encode)?,
            Question::FeedsUsed(ids) => {
                self.note_feeds_used(ids).await;
                encode(())
            }
            Question::Found(number, finding) => {
                let inspections = &mut self.host.ledger().inspections;
                encode(inspections.note(number, node, finding, Instant::now()))
            }
            Question::Revision => {
                self.leading()?;
                self.refresh().await?;
                encode(self.host.view.borrow().revision)
            }
            Question::Upload(name, id, offset, piece) => {
                self.receive(name, id, offset, piece).await.map(encode)?
            }
            Question::Order(order) => encode(self.carry_out(order, false).await?),
            Question::Obey(order) => encode(self.carry_out(order, true).await?),
            Question::Shards(call) => Box::pin(self.answer_shard(call)).await?,
        })
    }

    async fn bulletin(&self, node: &str, known: u64, after: u64) -> Result<Bulletin> {
        let mut news = self.host.news.subscribe();
        if self.leading()?.0 == known && self.host.ledger().announced <= after {
            let has_moved = self.host.ledger().own.version() > after;
            tokio::time::timeout(
                if has_moved { HEADS_EVERY } else { HEARTBEAT },
                news.changed(),
            )
            .await
            .ok();
        }
        let (term, leading) = self.leading()?;
        let trusted_at = {
            let view = self.host.view.borrow();
            (view.term == Some(term) && view.check_trusted().is_ok()).then_some(view.revision)
        };
        let ledger = self.host.ledger();
        let page = ledger.own.page(if term == known { after } else { 0 });
        Ok(Bulletin {
            term,
            epoch: leading.epoch,
            is_proven: leading.is_proven,
            trusted_at,
            inspections: ledger.inspections.due(node, Instant::now()),
            page,
        })
    }

    fn hear(&self, term: u64, member: u64, node: &str, report: Report) -> Result<Receipt> {
        let (present, leading) = self.leading()?;
        let (member, now) = (member_of(member, node), Instant::now());
        let mut guard = self.host.ledger();
        let ledger = &mut *guard;
        let replicas = &mut ledger.replicas;
        if present != term || replicas.epoch != leading.epoch {
            return Err(not_ready("the primary has begun another epoch").into());
        }
        let was_linked = replicas
            .all
            .get(&member)
            .is_some_and(|it| it.is_linked(now));
        let ids = replicas.hear(member, node, report, &ledger.own, now);
        let awaited = &replicas.awaited;
        let could_leave = awaited.candidates.contains(&member)
            || awaited.members.contains(&member) && awaited.members.len() > leading.ack;
        let receipt = Receipt {
            version: replicas.all[&member].mirror.version,
            could_leave,
        };
        drop(guard);
        if was_linked {
            self.wake(&ids);
        } else {
            self.host.stir.send_replace(());
        }
        self.host.progress.send_replace(());
        self.reported.notify_one();
        Ok(receipt)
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
        let envelope = serde_json::from_slice(body)
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        let body = self.0.answer(node, envelope).await.unwrap_or_else(|error| {
            to_json(&Reply::<()>::Err((
                error.code.into_owned(),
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
