//! The service of the peer listener.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::BoxStream;
use tidegate_databases::Databases;
use tidegate_proto::MESSAGE_BYTES_MAX;
use tidegate_proto::peer::v1::tunnel_server::{self, TunnelServer};
use tidegate_proto::peer::v1::{TunnelFrame, TunnelOpening};
use tidegate_replica::source::caller::Caller;
use tokio::sync::{Semaphore, mpsc};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

use crate::stream::{QUEUED_MAX, Tunnel};
use crate::tunnels::{OPENING_MAX, Protocol, Tunnels};

/// Tunnels that a node serves at once.
const SERVED_MAX: usize = 16_384;

struct Service {
    tunnels: Arc<Tunnels>,
    databases: Arc<Databases>,
    places: Arc<Semaphore>,
}

impl Tunnels {
    /// Adds the service to those of the peer listener.
    pub fn serve_peers(self: &Arc<Self>, databases: Arc<Databases>, others: Routes) -> Routes {
        let service = Service {
            tunnels: self.clone(),
            databases,
            places: Arc::new(Semaphore::new(SERVED_MAX)),
        };
        others.add_service(TunnelServer::new(service).max_decoding_message_size(MESSAGE_BYTES_MAX))
    }
}

impl Service {
    fn check_serves(&self, opening: &TunnelOpening) -> Result<(), Status> {
        let parts = self.databases.parts();
        // A witness does not know its cluster's id. Each request names it, though.
        let is_own = parts.config.cluster.is_witness
            && opening.protocol == Protocol::Member.as_str()
            || parts.frontend.status.borrow().cluster_id == opening.cluster_id;
        let is_http = [Protocol::Http, Protocol::Member]
            .iter()
            .any(|it| opening.protocol == it.as_str());
        let why = match self.databases.shard() {
            None if !is_http => "belongs to a cluster without shards",
            _ if !is_own => "belongs to another cluster",
            _ if !is_http && !self.databases.leads() => "is not the primary",
            _ => return Ok(()),
        };
        Err(Status::failed_precondition(format!("{} {why}", parts.node)))
    }
}

#[tonic::async_trait]
impl tunnel_server::Tunnel for Service {
    type OpenStream = BoxStream<'static, Result<TunnelFrame, Status>>;

    async fn open(
        &self,
        request: Request<Streaming<TunnelFrame>>,
    ) -> Result<Response<Self::OpenStream>, Status> {
        let caller = Caller::of(&request);
        let place = self.places.clone().try_acquire_owned();
        let place = place.map_err(|_| {
            Status::resource_exhausted(format!("the node serves {SERVED_MAX} tunnels already"))
        })?;
        let mut incoming = request.into_inner();
        let Ok(Ok(Some(TunnelFrame {
            data,
            opening: Some(opening),
        }))) = timeout(OPENING_MAX, incoming.message()).await
        else {
            return Err(Status::invalid_argument(
                "a tunnel must begin with its opening",
            ));
        };
        caller.check(&opening.node)?;
        self.check_serves(&opening)?;
        let handler = self
            .tunnels
            .handlers
            .lock()
            .get(opening.protocol.as_str())
            .cloned();
        let handler = handler.ok_or_else(|| {
            Status::unavailable("the node is starting or stopping, or does not serve this protocol")
        })?;
        let (outgoing, queued) = mpsc::channel(QUEUED_MAX);
        self.tunnels.tasks.spawn_short(handler(
            data.into(),
            Tunnel::new(outgoing, incoming, Arc::new(place)),
        ));
        Ok(Response::new(ReceiverStream::new(queued).map(Ok).boxed()))
    }
}
