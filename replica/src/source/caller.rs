//! Who is at the other end of a connection that was accepted.
//!
//! Without TLS anybody may say that it is any node. With it it may speak only for those that its certificate
//! is for. A caller whose release is too old is refused in either case.

use std::net::SocketAddr;
use std::sync::Arc;

use tidegate_engine::protocol::{Members, Protocol};
use tonic::transport::server::TcpConnectInfo;
use tonic::{Request, Status};

use crate::{dial, previous_release};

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
    /// The call has announced this protocol.
    announced: Option<Protocol>,
    /// These tell the release of a caller that announces none.
    members: Option<Members>,
}

impl Caller {
    /// A peer whose address alone is known.
    pub fn at(address: SocketAddr) -> Self {
        Self {
            address: Some(address),
            ..Self::default()
        }
    }

    /// Who sent this request.
    pub fn of<T>(request: &Request<T>) -> Self {
        let extensions = request.extensions();
        let plain = || Self {
            address: (extensions.get::<TcpConnectInfo>()).and_then(TcpConnectInfo::remote_addr),
            ..Self::default()
        };
        Self {
            announced: dial::announced(request.metadata()),
            members: extensions.get::<Members>().cloned(),
            ..extensions.get::<Self>().cloned().unwrap_or_else(plain)
        }
    }

    /// Returns the protocol of the caller's release.
    pub fn protocol(&self) -> Protocol {
        self.announced.unwrap_or(previous_release::UNANNOUNCED)
    }

    /// Fails unless the caller may speak as this node, and runs a release that this one works with.
    pub fn check(&self, node: &str) -> Result<(), Status> {
        self.check_name(node)?;
        let refusal = match self.announced {
            Some(protocol) => protocol.refusal(node),
            None => self.members.as_ref().and_then(|it| it.refusal(node)),
        };
        refusal.map_or(Ok(()), |why| Err(Status::failed_precondition(why)))
    }

    /// An error when it says that it is a node which its certificate is not for.
    pub(crate) fn check_name(&self, node: &str) -> Result<(), Status> {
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
