//! The connections that other nodes make.
//!
//! The first byte tells TLS from plaintext. Nothing of HTTP/2 is parsed before a certificate was accepted. To a
//! stranger a refusal is a closed connection; the reason is in this node's log.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustls::pki_types::CertificateDer;
use tidegate_replica::source::caller::{Caller, PeerIdentity};
use tidegate_replica::source::connections::MovableSocket;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio_rustls::TlsAcceptor;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;

use super::explain::{explain, of};
use super::names::{self, Names};
use super::peers::{HANDSHAKE_MAX, PeerTls};
use super::revalidation::{Connection, Shown};
use crate::enforcement::Enforcement;
use crate::sockets::{accept, speaks_tls};

/// Connections that may be in the middle of theirs; others wait in the kernel. Many, so that a peer that only
/// opens connections and says nothing does not keep the nodes of the cluster out.
const HANDSHAKES_MAX: usize = 2_048;
/// Accepted connections that wait to be served.
const ACCEPTED_MAX: usize = 16;

/// What the certificate at the other end is for.
struct Certificate {
    names: Names,
    shown: CertificateDer<'static>,
}

impl PeerIdentity for Certificate {
    fn covers(&self, node: &str) -> bool {
        names::covers(&self.shown, &self.names.of_node(node))
    }

    fn names(&self) -> String {
        names::of_certificate(&self.shown)
    }
}

/// Lets other nodes in until `stop`.
pub fn incoming(
    listener: TcpListener,
    tls: &'static PeerTls,
    stop: CancellationToken,
) -> ReceiverStream<io::Result<Connection>> {
    tidegate_replica::retransmission::shorten_timeout(&listener);
    let (sender, accepted) = mpsc::channel(ACCEPTED_MAX);
    let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
    tokio::spawn(async move {
        loop {
            let accepted = async {
                let permit = handshakes.clone().acquire_owned().await;
                (
                    permit.expect("never closed"),
                    accept(|| listener.accept()).await,
                )
            };
            let (permit, (socket, address)) = tokio::select! {
                accepted = accepted => accepted,
                () = stop.cancelled() => return,
            };
            let sender = sender.clone();
            tokio::spawn(async move {
                let shaken = tokio::time::timeout(HANDSHAKE_MAX, tls.let_in(socket, address)).await;
                drop(permit);
                match shaken.unwrap_or_else(|_| Err("sent nothing in time".to_owned())) {
                    Ok(accepted) => drop(sender.send(Ok(accepted)).await),
                    Err(why) => {
                        tls.counts.refused.fetch_add(1, Ordering::Relaxed);
                        if tls.throttle.is(Some(address.ip()), &why) {
                            tracing::warn!(%address, "a peer connection was refused: it {why}");
                        }
                    }
                }
            });
        }
    });
    ReceiverStream::new(accepted)
}

impl PeerTls {
    pub(super) async fn let_in(
        &'static self,
        socket: TcpStream,
        address: SocketAddr,
    ) -> Result<Connection, String> {
        socket
            .set_nodelay(true)
            .map_err(|error| error.to_string())?;
        let speaks_tls = speaks_tls(&socket).await;
        let socket = MovableSocket::new(socket);
        let mut caller = Caller::at(address);
        if !speaks_tls.map_err(|error| error.to_string())? {
            if self.mode == Enforcement::Require {
                return Err("does not use TLS, which tls.peer_mode requires".to_owned());
            }
            self.counts.plain.fetch_add(1, Ordering::Relaxed);
            return Ok(Connection::plain(Box::new(socket), caller, self));
        }
        let acceptor = TlsAcceptor::from(self.material().server.clone());
        let stream = acceptor
            .accept(socket)
            .await
            .map_err(|error| match of(&error) {
                Some(inner) => explain(inner),
                None => error.to_string(),
            })?;
        let chain = stream.get_ref().1.peer_certificates();
        let chain = chain.filter(|chain| !chain.is_empty());
        let shown = Shown {
            chain: chain.ok_or("presented no certificate")?.to_vec(),
            dialled: None,
            since: self.now(),
        };
        let own = shown.chain[0].clone();
        if !names::covers(&own, &self.names.of_cluster()) {
            return Err(format!(
                "has a certificate for {}, not for {}",
                names::of_certificate(&own),
                self.names.of_cluster()
            ));
        }
        self.counts.accepted.fetch_add(1, Ordering::Relaxed);
        caller.vouched = Some(Arc::new(Certificate {
            names: self.names.clone(),
            shown: own,
        }));
        let who = format!("the node connecting from {address}");
        let link = Box::new(stream);
        Ok(Connection::secured(link, caller, (who, shown), self))
    }
}
