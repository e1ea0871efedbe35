//! Calls of the page on their way to another node, and their arrival there.
//!
//! The user's name and role travel, never the token. The connections are not those of the control plane, whose leases
//! must not wait behind rows. They are made when a page is opened: without one, nothing is sent.
//!
//! A tunnel cannot take their place. Its requests share `http.connections_max` places with all requests, feeds and
//! WebSockets that other nodes relay, so the page would lose a node just when those have filled it. Nor does a tunnel tell
//! a node of 0.5.0 the page's origin, or bring back the address at which browsers reach that node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::http::StatusCode;
use clap::ValueEnum;
use futures_util::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use schemars::JsonSchema;
use serde::Serialize;
use tidegate_access::auth::{Role, Who};
use tidegate_node::status::StatusReceiver;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::dashboard_client::DashboardClient;
use tidegate_proto::peer::v1::dashboard_server::{Dashboard as Served, DashboardServer};
use tidegate_replica::channels::Channels;
use tidegate_replica::dial;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::caller::Caller;
use tokio::time::timeout;
use tonic::{Code, Request, Response, Status};

use super::calls::{Answer, Call, Callee};
use super::origins::origin_of_peer;

/// Longest wait for an answer.
const QUERY_MAX: Duration = Duration::from_secs(5);
/// The same for a command: longer than a switchover may take.
const COMMAND_MAX: Duration = Duration::from_secs(60);
/// So long the page's first byte waits for peers whose addresses are not known.
const LEARNING_MAX: Duration = Duration::from_millis(400);
/// They are not asked again for so long: the page is served without a token.
const LEARNING_PAUSE: Duration = Duration::from_secs(1);

/// Another node, as the page is told of it.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "DashboardPeer")]
pub(super) struct Peer {
    name: String,
    /// Where browsers reach it, once it has said so.
    pub(super) origin: Option<String>,
}

/// The sending side.
pub(super) struct Relay {
    status: StatusReceiver,
    channels: Channels,
    /// Where browsers reach each peer, by its peer address.
    origins: Mutex<BTreeMap<String, Option<String>>>,
    learned: tokio::sync::Mutex<Option<Instant>>,
}

impl Relay {
    pub(super) fn new(status: StatusReceiver, settings: Settings) -> Self {
        Self {
            status,
            channels: Channels::new(settings),
            origins: Mutex::default(),
            learned: tokio::sync::Mutex::default(),
        }
    }

    pub(super) fn peers(&self) -> Vec<Peer> {
        let (urls, origins) = (self.urls(), self.lock());
        let peer = |(name, url): (String, String)| Peer {
            name,
            origin: origins.get(&url).cloned().flatten(),
        };
        urls.into_iter().map(peer).collect()
    }

    /// Asks the peers whose origins are not known. Every reply names one, even that to an empty call.
    pub(super) async fn learn_origins(&self) {
        let mut learned = self.learned.lock().await;
        if learned.is_some_and(|at| at.elapsed() < LEARNING_PAUSE) {
            return;
        }
        let mut unknown = self.peers();
        unknown.retain(|peer| peer.origin.is_none());
        let empty = || Call {
            name: String::new(),
            query: String::new(),
            body: Default::default(),
            who: Who {
                name: None,
                role: Role::Read,
            },
            page: None,
        };
        let asked = unknown.iter().map(|peer| self.send(&peer.name, empty()));
        *learned = Some(Instant::now());
        timeout(LEARNING_MAX, join_all(asked)).await.ok();
    }

    pub(super) async fn send(&self, node: &str, call: Call) -> Answer {
        let Some(url) = self.urls().remove(node) else {
            let why = "No node of that name is in cluster.peers.";
            return Answer::failure(StatusCode::NOT_FOUND, "unknown_node", why);
        };
        let deadline = if call.is_command() {
            COMMAND_MAX
        } else {
            QUERY_MAX
        };
        let status = match self
            .exchange(&url, self.request(node, call), deadline)
            .await
        {
            Ok(reply) => {
                let origin = origin_of_peer(&reply.client_url, &url);
                self.lock().insert(url, origin);
                return answer_of(reply);
            }
            Err(status) => status,
        };
        let (code, why) = match status.code() {
            Code::Unimplemented => (
                "unsupported",
                format!("{node} has the dashboard turned off."),
            ),
            Code::FailedPrecondition | Code::PermissionDenied => {
                ("refused", format!("{node} refused: {}.", status.message()))
            }
            _ => {
                let cause = std::error::Error::source(&status);
                let cause = cause.map_or_else(|| status.message().to_owned(), dial::deepest);
                let cause = cause.split(" (os error").next().unwrap_or_default();
                ("unreachable", format!("{url}: {cause}."))
            }
        };
        Answer::failure(StatusCode::BAD_GATEWAY, code, &why)
    }

    fn request(&self, to: &str, call: Call) -> pb::RelayRequest {
        let status = self.status.borrow();
        pb::RelayRequest {
            node: status.node.clone(),
            cluster_id: status.cluster_id.clone(),
            to: to.to_owned(),
            call: call.name,
            query: call.query,
            body: call.body.into(),
            user: call.who.name.as_deref().map(str::to_owned),
            role: call.who.role.as_str().to_owned(),
            page_origin: call.page,
        }
    }

    async fn exchange(
        &self,
        url: &str,
        request: pb::RelayRequest,
        deadline: Duration,
    ) -> Result<pb::RelayReply, Status> {
        let cached = self.channels.get(url);
        let cached = cached.map_err(|error| Status::unavailable(error.to_string()))?;
        let mut client = DashboardClient::new(cached.channel())
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX);
        let late = |_| Err(Status::unavailable(format!("no answer in {deadline:?}")));
        let reply = timeout(deadline, client.relay(dial::request(request))).await;
        let reply = reply.unwrap_or_else(late).inspect_err(|status| {
            let answers = [
                Code::Unimplemented,
                Code::FailedPrecondition,
                Code::PermissionDenied,
            ];
            if !answers.contains(&status.code()) {
                self.channels.forget(&cached);
            }
        });
        Ok(reply?.into_inner())
    }

    /// The peer addresses of the other nodes, by name.
    fn urls(&self) -> BTreeMap<String, String> {
        let status = self.status.borrow();
        let all = status.known_nodes();
        all.filter(|(name, _)| *name != status.node).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Option<String>>> {
        self.origins.lock()
    }
}

fn answer_of(reply: pb::RelayReply) -> Answer {
    let status = u16::try_from(reply.status).ok();
    let status = status.and_then(|status| StatusCode::from_u16(status).ok());
    Answer {
        status: status.unwrap_or(StatusCode::BAD_GATEWAY),
        body: reply.body,
    }
}

/// The receiving side.
pub(super) struct Service(Arc<Callee>);

pub(super) fn service(callee: Arc<Callee>) -> DashboardServer<Service> {
    DashboardServer::new(Service(callee))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

impl Service {
    /// A command must not reach another node than the one that the user saw.
    fn check_address(&self, request: &pb::RelayRequest) -> Result<(), Status> {
        let status = self.0.status.borrow();
        let ids = [&request.cluster_id, &status.cluster_id];
        if ids[0] != ids[1] && ids.iter().all(|id| !id.is_empty()) {
            return Err(Status::failed_precondition("it belongs to another cluster"));
        }
        match request.to == status.node {
            true => Ok(()),
            false => Err(Status::failed_precondition(format!(
                "the node at its address is {}",
                status.node
            ))),
        }
    }
}

#[tonic::async_trait]
impl Served for Service {
    async fn relay(
        &self,
        request: Request<pb::RelayRequest>,
    ) -> Result<Response<pb::RelayReply>, Status> {
        Caller::of(&request).check(&request.get_ref().node)?;
        let request = request.into_inner();
        self.check_address(&request)?;
        let role = Role::from_str(&request.role, false).map_err(Status::failed_precondition)?;
        let call = Call {
            name: request.call,
            query: request.query,
            body: request.body.into(),
            who: Who {
                name: request.user.map(Into::into),
                role,
            },
            page: request.page_origin,
        };
        let Answer { status, body } = self.0.answer(call).await;
        Ok(Response::new(pb::RelayReply {
            status: status.as_u16().into(),
            body,
            client_url: self.0.origins.client_url.clone(),
        }))
    }
}
