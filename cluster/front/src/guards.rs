//! Everything that decides who gets in.

use crate::shares::Shares;
use tidegate_access::auth::Authenticator;
use tidegate_access::reload::Renew;
use tidegate_access::tls::{ClientTls, PeerTls};
use tidegate_node::config::Config;
use tidegate_node::error::Error;

/// Each is there when it is configured, and for as long as the process lives.
#[derive(Clone, Copy, Default)]
pub struct Guards {
    /// Certificates between nodes.
    pub peers: Option<&'static PeerTls>,
    /// The certificate that clients are shown.
    pub door: Option<&'static ClientTls>,
    /// Where clients say who they are.
    pub desk: Option<&'static Authenticator>,
    /// How many connections each address has.
    pub shares: Option<&'static Shares>,
}

impl Guards {
    /// Reads the files.
    pub fn open(config: &Config) -> Result<Self, Error> {
        let (cluster, node) = (&config.cluster, &config.node.id);
        let peers = config.tls.peers.as_ref().map(|tls| {
            let files = tls.files.clone();
            PeerTls::open(tls.mode, files, &cluster.name, node, &cluster.peers)
        });
        let door = config.tls.clients.as_ref();
        let door = door.map(|tls| ClientTls::open(tls.mode, tls.files.clone()));
        let desk = config.auth.sources.as_ref();
        let desk = desk.map(|sources| Authenticator::open(config.auth.mode, sources.clone()));
        let shares = config.http.connections_per_address_max.map(Shares::new);
        Ok(Self {
            shares: shares.map(|shares| &*Box::leak(Box::new(shares))),
            peers: kept("TLS between nodes", peers)?,
            door: kept("TLS for clients", door)?,
            desk: kept("tokens", desk)?,
        })
    }

    /// What expires soon, by the name of the readiness check that covers it.
    pub fn expiry_warnings(self) -> Vec<(&'static str, String)> {
        let peers = self.peers.and_then(|tls| tls.material().expiry_warning());
        let clients = self.door.and_then(ClientTls::expiry_warning);
        let certificates = peers
            .into_iter()
            .chain(clients)
            .reduce(|a, b| format!("{a}; {b}"));
        let all = [
            ("tls_cert", certificates),
            ("tokens", self.desk.and_then(Authenticator::expiry_warning)),
        ];
        all.into_iter()
            .filter_map(|(check, warning)| Some((check, warning?)))
            .collect()
    }

    /// Those whose files may change.
    pub fn renewing(self) -> Vec<&'static dyn Renew> {
        let peers = self.peers.map(|peers| peers as &dyn Renew);
        let door = self.door.map(|door| door as &dyn Renew);
        let desk = self.desk.map(|desk| desk as &dyn Renew);
        [peers, door, desk].into_iter().flatten().collect()
    }
}

fn kept<T>(what: &str, opened: Option<Result<T, String>>) -> Result<Option<&'static T>, Error> {
    let opened = opened.transpose();
    let opened = opened.map_err(|why| Error::Unsupported(format!("{what}: {why}")))?;
    Ok(opened.map(|opened| &*Box::leak(Box::new(opened))))
}
