//! Lets the drill's writers reach a node over TLS. Each connection passes through a port of its own on the loopback.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::site::MYSQL_PORT;
use crate::client::Client;
use crate::wire::{Wire, login};

/// The names under which the acknowledged writes are counted.
pub(super) const WRITES: [&str; 2] = ["Hrana over TLS", "MySQL over TLS"];
const LOOPBACK: &str = "127.0.0.1";
const CLIENT_PORT: u16 = 8080;
const PATIENCE: Duration = Duration::from_secs(3);

pub(super) struct Tls {
    connector: TlsConnector,
    token: String,
    writes: [AtomicUsize; 2],
}

impl Tls {
    pub fn new(authority: &Path, token: &str) -> Result<Arc<Self>> {
        let mut authorities = RootCertStore::empty();
        authorities.add(CertificateDer::from_pem_file(authority)?)?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(authorities)
            .with_no_client_auth();
        Ok(Arc::new(Self {
            connector: Arc::new(config).into(),
            token: token.to_owned(),
            writes: Default::default(),
        }))
    }

    /// A client with the token, which is good for one connection.
    pub async fn client(&self, node: &str) -> Result<Client> {
        let socket = timeout(PATIENCE, TcpStream::connect((node, CLIENT_PORT))).await??;
        let client = Client::new(LOOPBACK, [self.bridge(node, socket).await?, 0, 0]);
        Ok(client.with_token_and_patience(&self.token, PATIENCE))
    }

    /// A MySQL connection that has logged in.
    pub async fn wire(&self, node: &str) -> Result<Wire> {
        let (mut plain, mut login) = (Wire::connect(node, MYSQL_PORT).await?, login());
        plain.read().await?;
        // The request for TLS is the fixed part of a login with the capability CLIENT_SSL.
        login[1] |= 0x08;
        plain.write(&login[..32]).await?;
        let mut wire = Wire::connect(LOOPBACK, self.bridge(node, plain.socket).await?).await?;
        wire.sequence = plain.sequence + 1;
        wire.write(&login).await?;
        ensure!(wire.read().await?.first() == Some(&0), "not let in");
        Ok(wire)
    }

    pub fn note_write(&self, is_mysql: bool) {
        self.writes[usize::from(is_mysql)].fetch_add(1, Ordering::Relaxed);
    }

    pub fn writes(&self) -> [(String, usize); 2] {
        [0, 1].map(|it| {
            (
                WRITES[it].to_owned(),
                self.writes[it].load(Ordering::Relaxed),
            )
        })
    }

    /// Shakes hands, and gives the port whose first connection then leads to the node.
    async fn bridge(&self, node: &str, socket: TcpStream) -> Result<u16> {
        socket.set_nodelay(true)?;
        let name = ServerName::try_from(node.to_owned())?;
        let mut far = timeout(PATIENCE, self.connector.connect(name, socket)).await??;
        let listener = TcpListener::bind((LOOPBACK, 0)).await?;
        let port = listener.local_addr()?.port();
        tokio::spawn(async move {
            let (mut near, _) = timeout(PATIENCE, listener.accept()).await??;
            near.set_nodelay(true)?;
            tokio::io::copy_bidirectional(&mut near, &mut far).await
        });
        Ok(port)
    }
}
