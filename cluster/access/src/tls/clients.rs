//! TLS for clients: the certificate presented to them, and the handshake.
//!
//! rustls is used unmodified, although it costs a saturated node more than 5 % of its writes (`bench/LIMITS.md`). That
//! does not justify a custom record layer, and not every kernel has kernel TLS.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rustls::ServerConfig;
use rustls::server::WebPkiClientVerifier;
use rustls::version::{TLS12, TLS13};
use time::OffsetDateTime;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::chain::{Validity, is_for_servers};
use super::explain::{explain, of};
use super::material::{certificates, private_key, provider, roots, sort_chain, wrong_key};
use super::peers::{HANDSHAKE_MAX, TlsStatus};
use crate::enforcement::Enforcement;
use crate::reload::{Reloadable, Renew, read};
use crate::sockets::speaks_tls;

/// Where its parts lie.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientTlsFiles {
    /// The certificate, and those between it and a CA that clients know.
    pub cert: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// Who signs certificates that clients must show as well, if they must.
    pub ca: Option<PathBuf>,
}

#[derive(PartialEq, Eq)]
struct Contents {
    cert: Vec<u8>,
    key: Vec<u8>,
    ca: Option<Vec<u8>>,
}

struct Material {
    server: Arc<ServerConfig>,
    validity: Validity,
    is_for_servers: bool,
}

/// How clients are spoken with. One for the life of the process.
pub struct ClientTls {
    /// Whether those without TLS are served.
    pub mode: Enforcement,
    files: ClientTlsFiles,
    current: Reloadable<Contents, Material>,
    accepted: AtomicU64,
    refused: AtomicU64,
    plain: AtomicU64,
}

/// A connection that a client made.
pub enum Entered {
    /// With TLS.
    Secured(Box<TlsStream<TcpStream>>),
    /// Without, which is allowed.
    Plain(TcpStream),
    /// Without, which is not: it is told so.
    NeedsTls(TcpStream),
    /// It was closed before anything was said.
    Gone,
}

impl ClientTlsFiles {
    fn read(&self) -> Result<Contents, String> {
        Ok(Contents {
            cert: read(&self.cert)?,
            key: read(&self.key)?,
            ca: self.ca.as_deref().map(read).transpose()?,
        })
    }

    fn material(&self, contents: &Contents) -> Result<Material, String> {
        let mut chain = certificates(&self.cert, &contents.cert)?;
        let key = private_key(&self.key, &contents.key)?;
        sort_chain(&mut chain, &key);
        let validity =
            Validity::of(&self.cert, &chain, &[]).map_err(|why| why.message(&self.cert))?;
        let is_for_servers = is_for_servers(&chain[0]);
        let server = ServerConfig::builder_with_provider(provider())
            .with_protocol_versions(&[&TLS13, &TLS12])
            .map_err(|error| error.to_string())?;
        let server = match (&self.ca, &contents.ca) {
            (Some(path), Some(pem)) => {
                let authorities = roots(path, pem)?;
                let verifier =
                    WebPkiClientVerifier::builder_with_provider(authorities, provider()).build();
                let verifier = verifier.map_err(|error| format!("{}: {error}", path.display()))?;
                server.with_client_cert_verifier(verifier)
            }
            _ => server.with_no_client_auth(),
        };
        let mut server = server
            .with_single_cert(chain, key)
            .map_err(|error| wrong_key(&self.cert, &self.key, &error))?;
        server.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Material {
            server: Arc::new(server),
            validity,
            is_for_servers,
        })
    }
}

impl Material {
    fn complaint(&self, files: &ClientTlsFiles) -> Option<String> {
        let usage = || {
            format!(
                "{} lacks the extended key usage serverAuth",
                files.cert.display()
            )
        };
        let why = self.validity.problem(now());
        let why = why.or_else(|| (!self.is_for_servers).then(usage))?;
        Some(format!("{why}: clients refuse it"))
    }
}

fn now() -> i64 {
    OffsetDateTime::now_utc().unix_timestamp()
}

impl ClientTls {
    /// Reads the files.
    pub fn open(mode: Enforcement, files: ClientTlsFiles) -> Result<Self, String> {
        let contents = files.read()?;
        crate::files::close_secret(&files.key);
        let material = files.material(&contents)?;
        if let Some(complaint) = material.complaint(&files) {
            tracing::error!("{complaint}");
        }
        Ok(Self {
            mode,
            files,
            current: Reloadable::new(contents, material),
            accepted: AtomicU64::default(),
            refused: AtomicU64::default(),
            plain: AtomicU64::default(),
        })
    }

    /// What is to be told of it.
    pub fn status(&self) -> TlsStatus {
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let current = self.current.get();
        let newer = self.current.problem();
        TlsStatus {
            mode: self.mode.as_str(),
            ends: current.validity.not_after(),
            problem: newer.or_else(|| current.complaint(&self.files)),
            handshakes: [
                ("accepted", count(&self.accepted)),
                ("refused", count(&self.refused)),
                ("plaintext", count(&self.plain)),
            ],
            links: None,
            reloads: self.current.counts(),
        }
    }

    /// Says which certificate of the chain expires soon, if one does.
    pub fn expiry_warning(&self) -> Option<String> {
        self.current.get().validity.warning(now())
    }

    /// True when the certificate itself has expired, whatever the state of its issuers.
    pub fn is_expired(&self) -> bool {
        self.current.get().validity.is_leaf_expired(now())
    }

    /// Waits for a client's first word, and speaks with it as it does. An error is the rest of a sentence about it.
    pub async fn enter(&self, socket: TcpStream) -> Result<Entered, String> {
        match (speaks_tls(&socket).await, self.mode) {
            (Ok(true), _) => {}
            (Err(_), _) => return Ok(Entered::Gone),
            (Ok(false), mode) => {
                self.plain.fetch_add(1, Ordering::Relaxed);
                return Ok(match mode {
                    Enforcement::Prefer => Entered::Plain(socket),
                    Enforcement::Require => Entered::NeedsTls(socket),
                });
            }
        }
        let secured = self.shake(socket).await?;
        Ok(Entered::Secured(Box::new(secured)))
    }

    /// The handshake with a client who begins it now.
    ///
    /// Only the limits on connections cap concurrent handshakes. Stalled ones would fill the slots of a separate cap:
    /// with 64 slots, a thousand silent connections would block other clients for 78 s. CPU use needs no cap, because
    /// handshakes run on the HTTP threads and yield at each network wait.
    pub async fn shake<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        socket: S,
    ) -> Result<TlsStream<S>, String> {
        let acceptor = TlsAcceptor::from(self.current.get().server.clone());
        let shaken = tokio::time::timeout(HANDSHAKE_MAX, acceptor.accept(socket)).await;
        let shaken =
            shaken.unwrap_or_else(|_| Err(io::Error::other("did not complete the TLS handshake")));
        match shaken {
            Ok(stream) => {
                self.accepted.fetch_add(1, Ordering::Relaxed);
                Ok(stream)
            }
            Err(error) => {
                self.refused.fetch_add(1, Ordering::Relaxed);
                Err(of(&error).map_or_else(|| error.to_string(), explain))
            }
        }
    }
}

impl Renew for ClientTls {
    fn renew(&self) {
        let make = |contents: &Contents| {
            let material = self.files.material(contents)?;
            match material.complaint(&self.files) {
                Some(complaint) if self.current.get().complaint(&self.files).is_none() => {
                    Err(complaint)
                }
                _ => Ok(material),
            }
        };
        let read = || self.files.read();
        self.current
            .renew("the certificate for clients", read, make);
    }
}
