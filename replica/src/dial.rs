//! Reaching another node.
//!
//! Each dial resolves the name anew, so a peer that moved is found. The peer is known by its
//! cluster and node id, never by its address.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::Name;
use hyper_util::rt::TokioIo;
use tidegate_engine::protocol::Protocol;
use tidegate_proto::peer::v1::replication_client::ReplicationClient;
use tidegate_proto::peer::v1::{DescribeReply, DescribeRequest};
use tidegate_proto::{MESSAGE_BYTES_MAX, PROTOCOL_METADATA};
use tokio::net::TcpStream;
use tonic::codegen::http::Uri;
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Response};
use tower::{Service, ServiceExt, service_fn};

pub use crate::error::deepest;
use crate::error::{Error, Result};
use crate::link::{Connect, Link};
use crate::resolver;
use crate::settings::Settings;
use crate::wire::{Asking, Description};

/// Metadata of an answer to Describe: see [`base_backup`].
pub(crate) const BASE_BACKUP_METADATA: &str = "tidegate-base-backup";
/// Metadata of a Describe request: see [`note_feed_used`].
pub(crate) const FEED_METADATA: &str = "tidegate-feed";

/// Metadata of the response to Follow: the cluster has named databases.
pub(crate) const DATABASES_METADATA: &str = "tidegate-databases";
/// Metadata of the response to Follow, for a named database: the epoch of the primary.
pub(crate) const EPOCH_METADATA: &str = "tidegate-epoch";

/// Metadata of a Follow request: this replica takes [offers](tidegate_engine::overlap).
pub(crate) const OVERLAP_METADATA: &str = "tidegate-overlap";
/// Metadata of Follow. The request asks for a quiet stream, which has no heartbeats, and the response grants it.
pub(crate) const QUIET_METADATA: &str = "tidegate-quiet";

/// A peer address with this path, and an id behind it, is that of a named database.
pub const DATABASES_PATH: &str = "/databases/";

/// Bytes that one stream may have under way before the receiver must take some.
pub(crate) const STREAM_WINDOW: u32 = 4 << 20;
/// The same for a whole connection.
const CONNECTION_WINDOW: u32 = 8 << 20;

/// A TCP connection comes about within this time or is tried anew: the kernel waits twice as long
/// before each further try of its own, so that a network which has healed would go unnoticed.
const CONNECT_MAX: Duration = Duration::from_millis(1_500);

/// The hint for an operator who requires TLS between nodes and has not set it up.
pub const WITHOUT_TLS: &str = "this node has no certificate for TLS between nodes: set tls.peer_cert, tls.peer_key and tls.peer_ca, or use \
     http://";

/// A plain connection to the host and port of `to`.
pub async fn tcp(to: &Uri) -> io::Result<TcpStream> {
    let stream = connector().oneshot(to.clone()).await;
    let stream = stream.map_err(|error| io::Error::other(deepest(&error)))?;
    let stream = stream.into_inner();
    crate::retransmission::shorten_timeout(&stream);
    Ok(stream)
}

/// How the peer address `url` (`http://host:9070`) is reached. One that asks for TLS is an error on a node
/// without it: it would be spoken to in clear text.
pub fn endpoint(url: &str, settings: &Settings) -> Result<Endpoint> {
    if asks_for_tls(url) && settings.connect.is_none() {
        return Err(Error::invalid(
            "peer address",
            format!("{url}: {WITHOUT_TLS}"),
        ));
    }
    let endpoint = Endpoint::from_shared(url.to_owned())
        .map_err(|e| Error::invalid("peer address", format!("{url} is not a URL: {e}")))?;
    Ok(endpoint
        .tcp_nodelay(true)
        .http2_keep_alive_interval(settings.ping_interval)
        .keep_alive_timeout(settings.ping_deadline)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW))
}

/// Connects at the first call, as this node is set up to.
pub fn connect_lazy(endpoint: &Endpoint, settings: &Settings) -> Channel {
    let way = settings.connect;
    endpoint.connect_with_connector_lazy(service_fn(move |to| link(way, to)))
}

async fn link(way: Option<&'static dyn Connect>, to: Uri) -> io::Result<TokioIo<Link>> {
    let link: Link = match way {
        Some(way) => way.connect(to).await?,
        None => Box::new(tcp(&to).await?),
    };
    Ok(TokioIo::new(link))
}

/// Looks names up for the connector.
#[derive(Clone)]
struct Names;

impl Service<Name> for Names {
    type Response = std::vec::IntoIter<SocketAddr>;
    type Error = std::io::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, name: Name) -> Self::Future {
        let found = async move { resolver::look_up(name.as_str(), 0).await };
        Box::pin(async { found.await.map(Vec::into_iter) })
    }
}

fn connector() -> HttpConnector<Names> {
    let mut connector = HttpConnector::new_with_resolver(Names);
    connector.enforce_http(false);
    connector.set_nodelay(true);
    connector.set_connect_timeout(Some(CONNECT_MAX));
    connector
}

/// True for `https://…`.
pub fn asks_for_tls(url: &str) -> bool {
    let scheme = url.split_once("://").map(|(scheme, _)| scheme);
    scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case("https"))
}

/// Connects to a peer address.
pub async fn dial(url: &str, settings: &Settings) -> Result<ReplicationClient<Channel>> {
    let endpoint = endpoint(url, settings)?;
    let way = settings.connect;
    let connecting = endpoint.connect_with_connector(service_fn(move |to| link(way, to)));
    let connected = tokio::time::timeout(settings.dial_deadline, connecting).await;
    let channel = connected
        .map_err(|_| Error::network(format!("{url} did not answer in time")))?
        .map_err(|e| Error::network(format!("{url}: {}", deepest(&e))))?;
    Ok(client_of(&endpoint, channel))
}

/// Makes a client of the database that the endpoint's path names.
pub(crate) fn client_of(endpoint: &Endpoint, channel: Channel) -> ReplicationClient<Channel> {
    let client = match endpoint.uri().path().starts_with(DATABASES_PATH) {
        true => ReplicationClient::with_origin(channel, endpoint.uri().clone()),
        false => ReplicationClient::new(channel),
    };
    client
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX)
}

/// Asks the node at `url` what it is.
pub async fn describe(url: &str, asking: &str, settings: &Settings) -> Result<Description> {
    ask(url, &Asking::named(asking), settings).await
}

/// The same, and tells it what the one who asks knows.
pub async fn ask(url: &str, asking: &Asking, settings: &Settings) -> Result<Description> {
    Description::decode(reply(url, asking, settings).await?.into_inner())
}

/// A connection for asking one node again and again.
#[derive(Default)]
pub struct Line(tokio::sync::Mutex<Option<(ReplicationClient<Channel>, Instant, u64)>>);

impl Line {
    /// The address may have come to mean another node.
    const AGE_MAX: Duration = Duration::from_secs(5);

    /// As [`ask`]. Dials anew after a question without an answer, and when certificates were renewed.
    pub async fn ask(
        &self,
        url: &str,
        asking: &Asking,
        settings: &Settings,
    ) -> Result<Description> {
        let (mut kept, generation) = (self.0.lock().await, settings.generation());
        let usable = kept
            .take()
            .filter(|(_, dialled, of)| dialled.elapsed() < Self::AGE_MAX && *of == generation);
        if let Some(mut line) = usable
            && let Ok(reply) = send_on(&mut line.0, url, request(asking.encode()), settings).await
        {
            *kept = Some(line);
            return Description::decode(reply.into_inner());
        }
        let mut client = dial(url, settings).await?;
        let reply = send_on(&mut client, url, request(asking.encode()), settings).await?;
        *kept = Some((client, Instant::now(), generation));
        Description::decode(reply.into_inner())
    }
}

/// The name of the base backup that a node's archive builds on. `None` when it has none.
pub async fn base_backup(url: &str, asking: &str, settings: &Settings) -> Result<Option<String>> {
    let reply = reply(url, &Asking::named(asking), settings).await?;
    let name = reply.metadata().get(BASE_BACKUP_METADATA);
    Ok(name.and_then(|name| name.to_str().ok()).map(str::to_owned))
}

/// Tells a node that this one's change feed has subscribers, which may resume there.
pub async fn note_feed_used(url: &str, asking: &str, settings: &Settings) -> Result<()> {
    let mut request = request(Asking::named(asking).encode());
    let used = tonic::metadata::MetadataValue::from_static("used");
    request.metadata_mut().insert(FEED_METADATA, used);
    send(url, request, settings).await.map(drop)
}

async fn reply(url: &str, asking: &Asking, settings: &Settings) -> Result<Response<DescribeReply>> {
    send(url, request(asking.encode()), settings).await
}

pub(crate) async fn send(
    url: &str,
    request: Request<DescribeRequest>,
    settings: &Settings,
) -> Result<Response<DescribeReply>> {
    send_on(&mut dial(url, settings).await?, url, request, settings).await
}

async fn send_on(
    client: &mut ReplicationClient<Channel>,
    url: &str,
    request: Request<DescribeRequest>,
    settings: &Settings,
) -> Result<Response<DescribeReply>> {
    let reply = tokio::time::timeout(settings.dial_deadline, client.describe(request)).await;
    Ok(reply.map_err(|_| Error::network(format!("{url} did not answer in time")))??)
}

/// A request with the metadata that every call carries.
pub fn request<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    let own = Protocol::CURRENT.get().into();
    request.metadata_mut().insert(PROTOCOL_METADATA, own);
    request
}

/// Returns the protocol that the sender of a call or a response has announced.
pub(crate) fn announced(metadata: &MetadataMap) -> Option<Protocol> {
    let number = metadata.get(PROTOCOL_METADATA)?.to_str().ok()?;
    number.parse().ok().map(Protocol::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_that_asks_for_tls_is_not_dialled() {
        let settings = Settings::default();
        assert!(endpoint("http://n2:9070", &settings).is_ok());
        for url in ["https://n2:9070", "HTTPS://n2:9070"] {
            let refused = endpoint(url, &settings).expect_err(url).to_string();
            assert!(refused.contains("tls.peer_cert"), "{refused}");
        }
    }
}
