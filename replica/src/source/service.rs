//! The gRPC server of a node: it feeds followers, gives snapshots, helps those that return, runs
//! forwarded sessions, and describes the node.
//!
//! Health service and reflection are on, so that `grpcurl` and probes work without files.
//! Limits of messages are set explicitly in both directions; sockets have TCP_NODELAY;
//! HTTP/2 pings find dead connections.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use tidegate_engine::exits::{Purpose, Ruling};
use tidegate_engine::log::meta;
use tidegate_engine::protocol::Protocol;
use tidegate_engine::{Engine, clock};
use tidegate_proto::peer::v1 as pb;
use tidegate_proto::peer::v1::replication_server::{Replication, ReplicationServer};
use tidegate_proto::{FILE_DESCRIPTOR_SET, MESSAGE_BYTES_MAX};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio_stream::wrappers::ReceiverStream;
use tokio_stream::{Stream, StreamExt};
use tokio_util::sync::CancellationToken;
use tonic::server::NamedService;
use tonic::service::Routes;
use tonic::transport::server::{Connected, TcpIncoming};
use tonic::{Request, Response, Status, Streaming};
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

use crate::condition::{self, Condition};
use crate::dial;
use crate::error::{Error, Result};
use crate::history::{History, Standing};
use crate::ids::NodeId;
use crate::proof::PassReport;
use crate::sessions::parking::Reopen;
use crate::sessions::session_service::IncomingSession;
use crate::source::backlogs::Bookmark;
use crate::source::caller::Caller;
use crate::source::connections::{self, MovableSocket, Place, Placement};
use crate::source::followers::FollowerStatus;
use crate::source::greeting;
use crate::source::rejoining;
use crate::source::resumption::Ticket;
use crate::source::{stalls, transfer};
use crate::standing;
use crate::wire::{Asking, Description, FollowerDescription, ProofDescription};

pub use crate::source::connections::STALLED_STREAMS_MAX;
pub use crate::source::peer::{Met, NodeFacts, Peer};

/// Time for the last messages of streams to leave once the node stops.
const STREAMS_END_MAX: Duration = Duration::from_secs(1);

/// Serves until `stop`; streams end at once then. `others` are served on the same address.
pub async fn serve(
    listener: TcpListener,
    peer: Peer,
    others: Routes,
    stop: CancellationToken,
) -> Result<()> {
    serve_incoming(plain_incoming(listener), peer, others, stop).await
}

/// Accepts connections without TLS.
pub fn plain_incoming(
    listener: TcpListener,
) -> impl Stream<Item = io::Result<MovableSocket>> + Send {
    crate::retransmission::shorten_timeout(&listener);
    let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
    incoming.map(|accepted| accepted.map(MovableSocket::new))
}

/// The same for connections that were accepted in another way. What they know of the other end is a
/// [`Caller`].
pub async fn serve_incoming<C>(
    incoming: impl Stream<Item = io::Result<C>>,
    peer: Peer,
    others: Routes,
    stop: CancellationToken,
) -> Result<()>
where
    C: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static,
{
    let here: Place = Arc::new(|_: &str| Placement::on(Handle::current()));
    serve_placed(incoming, peer, others, here, stop).await
}

/// The same on several runtimes.
pub async fn serve_placed<C>(
    incoming: impl Stream<Item = io::Result<C>>,
    peer: Peer,
    others: Routes,
    place: Place,
    stop: CancellationToken,
) -> Result<()>
where
    C: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static,
{
    let (settings, members) = (peer.settings, peer.members.clone());
    let (health, health_service) = tonic_health::server::health_reporter();
    let telling = tell_health(health, peer.facts.clone());
    let reflection = || {
        tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(FILE_DESCRIPTOR_SET)
            .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
    };
    let current = reflection().build_v1().map_err(Error::network)?;
    // Most tools ask for this one still.
    let older = reflection().build_v1alpha().map_err(Error::network)?;
    let service = server(peer, stop.clone());
    let routes = others
        .add_service(health_service)
        .add_service(current)
        .add_service(older)
        .add_service(service)
        .prepare();
    tokio::select! {
        () = connections::serve(incoming, routes, settings, members, place, stop.clone()) => Ok(()),
        never = telling => match never {},
        () = overdue(&stop) => {
            tracing::info!("a peer that had stopped reading was disconnected at shutdown");
            Ok(())
        }
    }
}

/// The calls about one database.
pub fn server(peer: Peer, stop: CancellationToken) -> ReplicationServer<PeerService> {
    ReplicationServer::new(PeerService::new(peer, stop))
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

/// The [`NodeFacts::reason`] of a node that is not ready because of its named databases. Its state is that of `default`.
pub const DATABASES_UNREADY: &str = "databases";

/// The reason in the description of a node whose open database is damaged.
pub const DAMAGED: &str = "damage";

/// Keeps the health service at what the node says of itself: it serves while it is ready.
async fn tell_health(health: HealthReporter, mut facts: watch::Receiver<NodeFacts>) -> Infallible {
    let is_ready = |it: &NodeFacts| it.state == "ready" && it.reason != DATABASES_UNREADY;
    loop {
        let status = match is_ready(&facts.borrow_and_update()) {
            true => ServingStatus::Serving,
            false => ServingStatus::NotServing,
        };
        for service in ["", ReplicationServer::<PeerService>::NAME] {
            health.set_service_status(service, status).await;
        }
        if facts.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// What is queued for a slow peer must not hold up the end of the process.
async fn overdue(stop: &CancellationToken) {
    stop.cancelled().await;
    tokio::time::sleep(STREAMS_END_MAX).await;
}

/// The service itself.
pub struct PeerService {
    peer: Peer,
    stop: CancellationToken,
    /// A snapshot copies the whole database to disk: one at a time.
    snapshots: Arc<Semaphore>,
    /// Each may hold many keys in memory: one at a time.
    rejoins: Arc<Semaphore>,
    /// One permit for each forwarded session.
    sessions: Arc<Semaphore>,
}

impl PeerService {
    fn new(peer: Peer, stop: CancellationToken) -> Self {
        Self {
            snapshots: Arc::new(Semaphore::new(1)),
            rejoins: Arc::new(Semaphore::new(1)),
            sessions: Arc::new(Semaphore::new(peer.settings.sessions_max)),
            peer,
            stop,
        }
    }

    fn engine(&self) -> Result<Arc<Engine>, Status> {
        let engine = self.peer.engine.borrow().clone();
        engine.ok_or_else(|| Status::unavailable("this node has no database open at the moment"))
    }
}

#[tonic::async_trait]
impl Replication for PeerService {
    type FollowStream = ReceiverStream<Result<pb::SourceMessage, Status>>;
    type SnapshotStream = ReceiverStream<Result<pb::SnapshotChunk, Status>>;
    type RejoinStream = ReceiverStream<Result<pb::SourceMessage, Status>>;
    type SessionStream = ReceiverStream<Result<pb::SessionReply, Status>>;

    async fn follow(
        &self,
        request: Request<Streaming<pb::FollowerMessage>>,
    ) -> Result<Response<Self::FollowStream>, Status> {
        let engine = self.engine()?;
        // While that engine is held, no later one opens.
        let granted = self.peer.followers.granted();
        let mut enabled = engine.has_databases();
        let has_databases = *enabled.borrow_and_update();
        let (sender, receiver) = mpsc::channel(self.peer.settings.messages_queued_max);
        let stop = self.stop.child_token();
        let wishes = greeting::Wishes {
            takes_offers: request.metadata().contains_key(dial::OVERLAP_METADATA),
            bookmark: Bookmark::of(request.metadata()),
            is_quiet: engine.tenant().is_some()
                && request.metadata().contains_key(dial::QUIET_METADATA),
        };
        let stream = greeting::Incoming {
            caller: Caller::of(&request),
            peer: self.peer.clone(),
            engine,
            messages: request.into_inner(),
            outbound: sender,
            stop: stop.clone(),
        };
        tokio::spawn(async move {
            tokio::select! {
                () = stream.run(wishes) => {}
                // The follower learns of it with its next stream.
                Ok(()) = enabled.changed() => stop.cancel(),
            }
        });
        let mut response = Response::new(ReceiverStream::new(receiver));
        if has_databases {
            let metadata = response.metadata_mut();
            metadata.insert(dial::DATABASES_METADATA, 1.into());
        }
        if wishes.is_quiet {
            let metadata = response.metadata_mut();
            metadata.insert(dial::QUIET_METADATA, 1.into());
        }
        if let Some(epoch) = granted {
            response
                .metadata_mut()
                .insert(dial::EPOCH_METADATA, epoch.get().into());
        }
        Ok(response)
    }

    async fn snapshot(
        &self,
        request: Request<pb::SnapshotRequest>,
    ) -> Result<Response<Self::SnapshotStream>, Status> {
        Caller::of(&request).check(&request.get_ref().node_id)?;
        let (sender, receiver) = mpsc::channel(self.peer.settings.messages_queued_max);
        let ticket = Ticket::of(request.metadata());
        let outgoing = transfer::Outgoing {
            engine: self.peer.engine.clone(),
            node: self.peer.node.clone(),
            followers: self.peer.followers.clone(),
            request: request.into_inner(),
            outbound: sender,
            one_at_a_time: self.snapshots.clone(),
            part_bytes: self.peer.settings.snapshot_part_bytes,
            send_deadline: self.peer.settings.send_deadline,
            stop: self.stop.child_token(),
        };
        outgoing.start(ticket)?;
        let mut response = Response::new(ReceiverStream::new(receiver));
        if let Some(ticket) = ticket {
            ticket.put(response.metadata_mut());
        }
        Ok(response)
    }

    async fn rejoin(
        &self,
        request: Request<Streaming<pb::RejoinRequest>>,
    ) -> Result<Response<Self::RejoinStream>, Status> {
        let (sender, receiver) = mpsc::channel(self.peer.settings.messages_queued_max);
        let outgoing = rejoining::Outgoing {
            caller: Caller::of(&request),
            peer: self.peer.clone(),
            messages: request.into_inner(),
            outbound: sender,
            one_at_a_time: self.rejoins.clone(),
            stop: self.stop.child_token(),
        };
        tokio::spawn(outgoing.run());
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn session(
        &self,
        request: Request<Streaming<pb::SessionRequest>>,
    ) -> Result<Response<Self::SessionStream>, Status> {
        if let Ok(engine) = self.engine()
            && let Some(condition) = engine.store().condition(Purpose::Client, Ruling::No)
        {
            let why = format!("{} {}", self.peer.node, condition.words());
            return Err(Status::unavailable(why));
        }
        let (sender, receiver) = mpsc::channel(self.peer.settings.messages_queued_max);
        let incoming = IncomingSession {
            caller: Caller::of(&request),
            node: self.peer.node.clone(),
            engine: self.peer.engine.clone(),
            settings: self.peer.settings,
            permits: self.sessions.clone(),
            reopen: request.extensions().get::<Arc<dyn Reopen>>().cloned(),
            messages: request.into_inner(),
            outbound: sender,
            stop: self.stop.child_token(),
            dismissed: self.peer.followers.dismissed.child_token(),
        };
        self.peer.followers.sessions.spawn(incoming.run());
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn describe(
        &self,
        request: Request<pb::DescribeRequest>,
    ) -> Result<Response<pb::DescribeReply>, Status> {
        let caller = Caller::of(&request);
        let speaker = &request.get_ref().node_id;
        if !speaker.is_empty() {
            // A node of any release is answered, because a primary learns in this way that it was replaced.
            caller.check_name(speaker)?;
        }
        if request.metadata().contains_key(dial::FEED_METADATA) {
            self.peer.followers.note_feed_used();
        }
        if condition::is_suspicion(request.metadata()) {
            self.engine()?.suspect();
        }
        let stall = stalls::number_in(request.metadata()).zip(NodeId::new(speaker.as_str()).ok());
        let caller = caller.address.map(|address| address.ip());
        let asking = Asking::decode(request.into_inner(), caller);
        let peer = self.peer.clone();
        let described = tokio::task::spawn_blocking(move || describe(&peer)).await;
        let description = described
            .map_err(|e| Status::internal(e.to_string()))?
            .map_err(|e| Status::internal(e.to_string()))?;
        match asking {
            Ok(asking) => self.hear(asking, &description),
            Err(error) => {
                tracing::debug!(%error, "a peer request carried invalid node information")
            }
        }
        let mut reply = Response::new(description.encode());
        let condition = self
            .engine()
            .map_or(Condition::Follows, |it| Condition::of(&it));
        condition.put(reply.metadata_mut());
        if let Some((number, node)) = stall {
            let followers = &self.peer.followers;
            followers.hear_stall(node, number, reply.metadata_mut());
        }
        let base = self.peer.followers.base_backup();
        if let Some(base) = base.and_then(|base| base.parse().ok()) {
            reply
                .metadata_mut()
                .insert(dial::BASE_BACKUP_METADATA, base);
        }
        Ok(reply)
    }
}

impl PeerService {
    /// A peer that has seen a later epoch of this cluster says so in its request.
    fn hear(&self, asking: Asking, ours: &Description) {
        let (Some(newest), Ok(node)) = (asking.newest, NodeId::new(asking.node)) else {
            return;
        };
        let epoch = newest.epoch;
        let is_ours = asking.cluster.is_some() && asking.cluster == ours.cluster;
        if !is_ours || epoch <= ours.history.epoch() {
            return;
        }
        let seq = newest.first_seq;
        let Ok(history) = History::new(vec![newest]) else {
            return;
        };
        let met = Met {
            node,
            standing: Standing {
                cluster: asking.cluster,
                history,
                seq,
            },
            url: asking.address.map(|address| format!("http://{address}")),
        };
        self.peer.met.send_if_modified(|present| {
            let says_more = present.as_ref().is_none_or(|present| {
                let known = present.standing.history.epoch();
                known < epoch || (known == epoch && present.url.is_none() && met.url.is_some())
            });
            if says_more {
                *present = Some(met);
            }
            says_more
        });
    }
}

/// This node as it describes itself. Reads the database: call it where blocking is allowed.
pub fn describe(peer: &Peer) -> Result<Description> {
    let facts = peer.facts.borrow().clone();
    let engine = peer.engine.borrow().clone();
    let mut description = Description {
        version: facts.version,
        protocol: Protocol::CURRENT,
        cluster: None,
        node: peer.node.clone(),
        boot: Some(peer.boot),
        is_open: false,
        role: facts.role,
        state: facts.state,
        reason: facts.reason,
        detail: facts.detail,
        history: Default::default(),
        head: Default::default(),
        floor: Default::default(),
        followers: Vec::new(),
        source: facts.source,
        proof: facts.proof,
        clock_ms: u64::try_from(clock::now_ms()).unwrap_or(0),
        restored_from: None,
        asks_clients: facts.asks_clients,
        ack: engine.as_ref().map_or(0, |it| it.options().ack as u64),
    };
    if let Some(engine) = engine {
        let read = describe_database(&engine, &mut description);
        match engine.damage() {
            Some(_) if description.reason == DATABASES_UNREADY => {}
            Some(_) => DAMAGED.clone_into(&mut description.reason),
            None => read?,
        }
        if let Some(why) = engine.lost_files() {
            // Whatever it was a moment ago: it takes no writes.
            (description.state, description.reason) = ("io_error".into(), "disk".into());
            description.detail = why;
        }
    }
    let followers = peer.followers.status();
    let followers = followers.borrow();
    description.followers = followers
        .iter()
        .map(|(node, status)| describe_follower(node, status, description.head))
        .collect();
    Ok(description)
}

fn describe_database(engine: &Engine, description: &mut Description) -> Result<()> {
    let connection = &mut *engine.store().kept_reader_for(Purpose::Local)?;
    let (standing, source) = standing::read(engine, connection)?;
    description.is_open = true;
    description.cluster = standing.cluster;
    description.history = standing.history;
    description.head = standing.seq.max(engine.offered());
    description.floor = source.floor;
    description.restored_from = meta::restored_from(connection)?;
    Ok(())
}

fn describe_follower(
    node: &NodeId,
    status: &FollowerStatus,
    head: tidegate_engine::Seq,
) -> FollowerDescription {
    let now = std::time::Instant::now();
    FollowerDescription {
        node: node.clone(),
        connected: status.connected,
        sent: status.sent,
        received: status.received,
        applied: status.applied,
        heard_ago_ms: millis_since(status.heard, now),
        lag_ms: status.lag_ms_at(head, now),
        proof: status
            .report
            .as_ref()
            .map(|report| describe_report(report, now)),
    }
}

fn describe_report(report: &PassReport, now: std::time::Instant) -> ProofDescription {
    ProofDescription {
        verdict: Some(report.verdict),
        at_seq: report.at_seq,
        age_ms: millis_since(report.ended, now),
        valid: report.verdict == crate::proof::Verdict::Equal,
        text: report.summary(),
    }
}

fn millis_since(then: std::time::Instant, now: std::time::Instant) -> u64 {
    u64::try_from(now.saturating_duration_since(then).as_millis()).unwrap_or(u64::MAX)
}
