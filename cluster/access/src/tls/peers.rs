//! The set in use, and the connections that this node makes with it.

use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use http::Uri;
use http::uri::Scheme;
use rustls::pki_types::{ServerName, UnixTime};
use serde_json::{Value, json};
use tidegate_replica::dial;
use tidegate_replica::link::{Connect, Link};
use tidegate_replica::source::caller::Caller;
use tokio_rustls::TlsConnector;

use super::clock::{self, Clock};
use super::explain::{explain, of, speaks_no_tls};
use super::material::{Contents, Files, Material};
use super::names::Names;
use super::revalidation::{Connection, Pace, Shown};
use crate::enforcement::Enforcement;
use crate::log_throttle::LogThrottle;
use crate::reload::{Reloadable, Renew};

/// A handshake takes this long at most.
pub(super) const HANDSHAKE_MAX: Duration = Duration::from_secs(5);

/// What came of handshakes.
#[derive(Debug, Default)]
pub struct Counts {
    /// Handshakes of others that were accepted.
    pub accepted: AtomicU64,
    /// Those that were not.
    pub refused: AtomicU64,
    /// Connections of others without TLS that were accepted.
    pub plain: AtomicU64,
    /// Connections that stand now, with TLS.
    pub tls_links: AtomicU64,
    /// Those without.
    pub plain_links: AtomicU64,
}

/// TLS between nodes, or with clients, as others see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TlsStatus {
    /// `prefer` or `require`.
    pub mode: &'static str,
    /// When the certificate or one of its issuers expires, in seconds since 1970.
    pub ends: i64,
    /// What is wrong with it, or with newer files.
    pub problem: Option<String>,
    /// What came of handshakes, by word.
    pub handshakes: [(&'static str, u64); 3],
    /// Connections between nodes that stand now, by what is spoken.
    pub links: Option<[(&'static str, u64); 2]>,
    /// What came of new files, by word.
    pub reloads: [(&'static str, u64); 2],
}

impl TlsStatus {
    /// As `/status` shows it, with the mode under this name.
    pub fn json(&self, mode: &str) -> Value {
        let words = |counts: &[(&str, u64)]| -> Value {
            counts
                .iter()
                .map(|(word, count)| ((*word).to_owned(), Value::from(*count)))
                .collect()
        };
        json!({
            mode: self.mode,
            "ends_unix": self.ends,
            "problem": self.problem,
            "handshakes": words(&self.handshakes),
            "links": self.links.as_ref().map(|links| words(links)),
            "reloads": words(&self.reloads),
        })
    }
}

/// How this node speaks with others. One for the life of the process.
pub struct PeerTls {
    /// Whether nodes without TLS are spoken to.
    pub mode: Enforcement,
    /// What came of it.
    pub counts: Counts,
    pub(super) names: Names,
    pub(super) files: Files,
    node: String,
    /// Names of nodes by host and port, as the configuration lists them.
    listed: BTreeMap<String, String>,
    current: Reloadable<Contents, Material>,
    clock: Clock,
    pub(super) pace: Pace,
    /// About those that were turned away.
    pub(super) throttle: LogThrottle,
}

impl std::fmt::Debug for PeerTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("PeerTls")
            .field("mode", &self.mode)
            .finish_non_exhaustive()
    }
}

impl PeerTls {
    /// Reads the files. `peers` are names and addresses of other nodes.
    pub fn open(
        mode: Enforcement,
        files: Files,
        cluster: &str,
        node: &str,
        peers: &[(String, String)],
    ) -> Result<Self, String> {
        let clock = clock::of_node();
        Self::open_by(clock, Pace::default(), mode, files, (cluster, node), peers)
    }

    /// The same by another clock.
    pub(super) fn open_by(
        clock: Clock,
        pace: Pace,
        mode: Enforcement,
        files: Files,
        (cluster, node): (&str, &str),
        peers: &[(String, String)],
    ) -> Result<Self, String> {
        let names = Names::new(cluster);
        let contents = files.read()?;
        crate::files::close_secret(&files.key);
        let material = files.material(&contents, &names, node, &clock)?;
        let listed = peers.iter().filter_map(|(name, url)| {
            let uri: Uri = url.parse().ok()?;
            Some((uri.authority()?.to_string(), name.clone()))
        });
        if let Some(complaint) = material.complaint() {
            tracing::error!(%complaint, "other nodes will refuse this node's certificate");
        }
        Ok(Self {
            mode,
            counts: Counts::default(),
            names,
            files,
            node: node.to_owned(),
            listed: listed.collect(),
            current: Reloadable::new(contents, material),
            clock,
            pace,
            throttle: LogThrottle::default(),
        })
    }

    /// The set in use.
    pub fn material(&self) -> Arc<Material> {
        self.current.get()
    }

    pub(super) fn now(&self) -> UnixTime {
        clock::now(&self.clock)
    }

    /// What is wrong with the certificate in use, or with newer files; `None` when all is well.
    pub fn problem(&self) -> Option<String> {
        self.current
            .problem()
            .or_else(|| self.material().complaint())
    }

    /// What is to be told of it.
    pub fn status(&self) -> TlsStatus {
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        TlsStatus {
            mode: self.mode.as_str(),
            ends: self.material().not_after,
            problem: self.problem(),
            handshakes: [
                ("accepted", count(&self.counts.accepted)),
                ("refused", count(&self.counts.refused)),
                ("plaintext", count(&self.counts.plain)),
            ],
            links: Some([
                ("tls", count(&self.counts.tls_links)),
                ("plaintext", count(&self.counts.plain_links)),
            ]),
            reloads: self.current.counts(),
        }
    }

    /// The name that the peer that answers there must have.
    fn name_at(&self, authority: &str) -> String {
        match self.listed.get(authority) {
            Some(node) => self.names.of_node(node),
            None => self.names.of_cluster(),
        }
    }

    async fn secure(&'static self, to: &Uri, authority: &str) -> io::Result<Link> {
        let name = self.name_at(authority);
        let server = ServerName::try_from(name.clone()).map_err(io::Error::other)?;
        let stream = dial::tcp(to).await?;
        let connector = TlsConnector::from(self.material().client.clone());
        // The kernel of a frozen node goes on accepting.
        let shaken =
            tokio::time::timeout(HANDSHAKE_MAX, connector.connect(server.clone(), stream)).await;
        let error = match shaken {
            Ok(Ok(stream)) => {
                let chain = stream.get_ref().1.peer_certificates();
                let shown = Shown {
                    chain: chain.unwrap_or_default().to_vec(),
                    dialled: Some(server),
                    since: self.now(),
                };
                let (link, who) = (Box::new(stream), format!("{authority}, which is {name},"));
                let connection = Connection::secured(link, Caller::default(), (who, shown), self);
                return Ok(Box::new(connection));
            }
            Ok(Err(error)) => error,
            Err(_) => {
                return Err(io::Error::other(format!(
                    "{authority} did not respond in time"
                )));
            }
        };
        match of(&error) {
            Some(inner) if !speaks_no_tls(&error) => Err(io::Error::other(format!(
                "{authority}, which should be {name}, {}",
                explain(inner)
            ))),
            _ => Err(error),
        }
    }

    async fn make(&'static self, to: Uri) -> io::Result<Link> {
        let authority = to.authority().map(ToString::to_string).unwrap_or_default();
        match self.secure(&to, &authority).await {
            Err(error) if speaks_no_tls(&error) => {}
            made => return made,
        }
        if to.scheme() == Some(&Scheme::HTTPS) || self.mode == Enforcement::Require {
            return Err(io::Error::other(format!(
                "{authority} does not use TLS, which this node requires"
            )));
        }
        let link = Box::new(dial::tcp(&to).await?);
        let connection = Connection::plain(link, Caller::default(), self);
        Ok(Box::new(connection))
    }
}

impl Renew for PeerTls {
    /// A set that others will not accept does not take the place of one that they do.
    fn renew(&self) {
        let make = |contents: &Contents| {
            let material = self
                .files
                .material(contents, &self.names, &self.node, &self.clock)?;
            match material.complaint() {
                Some(complaint) if self.material().complaint().is_none() => Err(complaint),
                _ => Ok(material),
            }
        };
        let read = || self.files.read();
        self.current.renew("certificates between nodes", read, make);
    }
}

impl Connect for PeerTls {
    fn connect(&'static self, to: Uri) -> Pin<Box<dyn Future<Output = io::Result<Link>> + Send>> {
        Box::pin(self.make(to))
    }

    /// So that nothing is under way on a connection when it is cut for its old certificate.
    fn generation(&self) -> u64 {
        let [(_, taken), _] = self.current.counts();
        taken
    }
}
