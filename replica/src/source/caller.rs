//! Who is at the other end of a connection that was accepted.
//!
//! Without TLS anybody may say that it is any node. With it it may speak only for those that its certificate
//! is for.

use std::net::SocketAddr;
use std::sync::Arc;

use tonic::transport::server::TcpConnectInfo;
use tonic::{Request, Status};

/// What a certificate says of its bearer.
pub trait PeerIdentity: Send + Sync {
    /// It may speak as this node.
    fn covers(&self, node: &str) -> bool;
    /// The names in it, for people.
    fn names(&self) -> String;
}

/// See the module's head.
#[derive(Clone, Default)]
pub struct Caller {
    /// Where it calls from.
    pub address: Option<SocketAddr>,
    /// Its certificate, if the connection has one.
    pub vouched: Option<Arc<dyn PeerIdentity>>,
}

impl Caller {
    /// A peer whose address alone is known.
    pub fn at(address: SocketAddr) -> Self {
        Self {
            address: Some(address),
            vouched: None,
        }
    }

    /// Who sent this request.
    pub fn of<T>(request: &Request<T>) -> Self {
        if let Some(caller) = request.extensions().get::<Self>() {
            return caller.clone();
        }
        let plain = request.extensions().get::<TcpConnectInfo>();
        Self {
            address: plain.and_then(TcpConnectInfo::remote_addr),
            vouched: None,
        }
    }

    /// An error when it says that it is a node which its certificate is not for.
    pub fn check(&self, node: &str) -> Result<(), Status> {
        let Some(vouched) = self
            .vouched
            .as_ref()
            .filter(|vouched| !vouched.covers(node))
        else {
            return Ok(());
        };
        let address = self
            .address
            .map_or_else(String::new, |address| format!(" at {address}"));
        let names = vouched.names();
        tracing::warn!(
            "{node}{address} was refused: its certificate is for {names}, not for that node"
        );
        Err(Status::permission_denied(format!(
            "your certificate is for {names}, not for the node {node}"
        )))
    }
}

// Released name.
#[doc(hidden)]
pub use PeerIdentity as Vouch;
