//! Opening tunnels, and saying who serves them.
//!
//! A few tunnels share an HTTP/2 connection. In both directions its window holds the windows of them all, so one whose
//! reader stalls holds up no other.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use parking_lot::Mutex;
use tidegate_databases::shards::Route;
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_node::tasks::Tasks;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::tunnel_client::TunnelClient;
use tidegate_proto::peer::v1::{TunnelFrame, TunnelOpening};
use tidegate_replica::dial;
use tidegate_replica::settings::Settings;
use tidegate_replica::source::service::STALLED_STREAMS_MAX;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Status};

use crate::stream::{QUEUED_MAX, Tunnel};

/// The largest head of a tunnel.
pub const HEAD_BYTES_MAX: usize = 512 << 10;
/// A tunnel is accepted within this time.
pub(crate) const OPENING_MAX: Duration = Duration::from_secs(2);
/// Bytes of one tunnel that may wait at the entry node.
const WINDOW: u32 = 256 << 10;
/// A silent node is pinged after the first time, and given up after the second.
const PING_AFTER: Duration = Duration::from_secs(1);
const PING_MAX: Duration = Duration::from_secs(5);
/// A connection gets no more tunnels than this in its life: HTTP/2 closes one on which very many streams were reset.
const USES_MAX: usize = 512;

/// What is spoken in a tunnel.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Protocol {
    /// HTTP requests, one after the other. A replica accepts it too, for the streams that it has.
    Http,
    /// The same for requests that name their node.
    Member,
    /// The messages of one WebSocket.
    WebSocket,
    /// One MySQL connection.
    Mysql,
}

impl Protocol {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Http => "http",
            Self::Member => "member",
            Self::WebSocket => "websocket",
            Self::Mysql => "mysql",
        }
    }
}

type Handler = Arc<dyn Fn(Vec<u8>, Tunnel) -> BoxFuture<'static, ()> + Send + Sync>;

/// Both ends of a node's tunnels.
pub struct Tunnels {
    node: String,
    pub(crate) settings: Settings,
    pub(crate) tasks: Tasks,
    pub(crate) handlers: Mutex<HashMap<&'static str, Handler>>,
    /// By peer address.
    connections: Mutex<HashMap<String, Vec<Connection>>>,
}

struct Connection {
    channel: Channel,
    places: Arc<Semaphore>,
    /// Of the certificates.
    generation: u64,
    uses: usize,
}

impl Tunnels {
    /// For the node of this name. Handlers run among `tasks`.
    pub fn new(node: &str, settings: Settings, tasks: Tasks) -> Arc<Self> {
        Arc::new(Self {
            node: node.to_owned(),
            settings,
            tasks,
            handlers: Mutex::default(),
            connections: Mutex::default(),
        })
    }

    /// Has each accepted tunnel of a protocol served, with its head. A stop waits for the handler, which should end then.
    pub fn serve<F>(
        self: &Arc<Self>,
        protocol: Protocol,
        handler: impl Fn(Vec<u8>, Tunnel) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = ()> + Send + 'static,
    {
        let handler: Handler = Arc::new(move |head, tunnel| Box::pin(handler(head, tunnel)));
        self.handlers.lock().insert(protocol.as_str(), handler);
        let this = self.clone();
        self.tasks.spawn_short(async move {
            this.tasks.stopping().cancelled().await;
            this.handlers.lock().remove(protocol.as_str());
        });
    }

    /// A tunnel that the shard's primary has accepted. After an error at most the head was sent.
    /// `TIDEGATE_NOT_READY` means that the route should be distrusted.
    pub async fn open(
        &self,
        route: &Route,
        protocol: Protocol,
        head: Vec<u8>,
    ) -> Result<Tunnel, WireError> {
        let subject = format!("shard {}", route.shard);
        self.open_as(&subject, route, protocol, head).await
    }

    /// Like [`Self::open`], with the words that begin the message of a failure.
    pub(crate) async fn open_as(
        &self,
        subject: &str,
        route: &Route,
        protocol: Protocol,
        head: Vec<u8>,
    ) -> Result<Tunnel, WireError> {
        if head.len() > HEAD_BYTES_MAX {
            let why = format!(
                "a session with more than {HEAD_BYTES_MAX} bytes of state cannot go to another shard"
            );
            return Err(WireError::new(ErrorCode::Refused, why));
        }
        let opening = TunnelOpening {
            node: self.node.clone(),
            cluster_id: route.cluster.clone(),
            protocol: protocol.as_str().to_owned(),
        };
        let first = TunnelFrame {
            data: head.into(),
            opening: Some(opening),
        };
        let opened = timeout(OPENING_MAX, Box::pin(self.call(&route.url, first))).await;
        opened
            .unwrap_or_else(|_| Err(Status::unavailable("the node does not answer")))
            .map_err(|status| {
                let why = format!(
                    "{subject}: {}. Nothing was run; try again",
                    status.message()
                );
                if status.code() == Code::ResourceExhausted {
                    return WireError::new(ErrorCode::Overloaded, why);
                }
                // The address may have come to mean another node. Open tunnels keep their connections.
                self.connections.lock().remove(&route.url);
                WireError::new(ErrorCode::NotReady, why)
            })
    }

    async fn call(&self, url: &str, first: TunnelFrame) -> Result<Tunnel, Status> {
        let (channel, place) = self.place(url)?;
        let (place, (outgoing, queued)) = (Arc::new(place), mpsc::channel(QUEUED_MAX));
        let kept = (place.clone(), channel.clone());
        let frames = stream::iter([first])
            .chain(ReceiverStream::new(queued))
            .map(move |frame| {
                let _until_the_last = &kept;
                frame
            });
        let mut client = TunnelClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX);
        let incoming = client.open(dial::request(frames)).await?.into_inner();
        Ok(Tunnel::new(outgoing, incoming, place))
    }

    /// A connection with room for one more tunnel.
    fn place(&self, url: &str) -> Result<(Channel, OwnedSemaphorePermit), Status> {
        let generation = self.settings.generation();
        let mut all = self.connections.lock();
        let connections = all.entry(url.to_owned()).or_default();
        connections.retain(|it| it.generation == generation && it.uses < USES_MAX);
        loop {
            for connection in connections.iter_mut() {
                if let Ok(place) = connection.places.clone().try_acquire_owned() {
                    connection.uses += 1;
                    return Ok((connection.channel.clone(), place));
                }
            }
            let endpoint = dial::endpoint(url, &self.settings)
                .map_err(|error| Status::unavailable(error.to_string()))?
                .http2_keep_alive_interval(PING_AFTER)
                .keep_alive_timeout(PING_MAX)
                .keep_alive_while_idle(false)
                .initial_stream_window_size(WINDOW)
                .initial_connection_window_size(2 * STALLED_STREAMS_MAX * WINDOW);
            connections.push(Connection {
                channel: dial::connect_lazy(&endpoint, &self.settings),
                places: Arc::new(Semaphore::new(STALLED_STREAMS_MAX as usize)),
                generation,
                uses: 0,
            });
        }
    }
}
