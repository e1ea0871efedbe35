//! A keep-alive connection that costs the load generator little: one socket, one request at a
//! time, no pool, no redirects, no decoding.

use std::fmt::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use http_body_util::{BodyExt, Full};
use hyper::Request;
use hyper::body::Bytes;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{CONTENT_TYPE, HOST};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// Longest wait for one answer. A hang shows as an error instead of a small number.
pub const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// Where a node of this machine takes clients, and how.
#[derive(Clone, Copy)]
pub struct Endpoint {
    /// Its port.
    pub port: u16,
    /// Speaks TLS there; plain HTTP if none. Kept for the life of the process.
    tls: Option<&'static TlsConnector>,
}

/// One connection.
pub struct Connection {
    sender: SendRequest<Full<Bytes>>,
    host: String,
}

impl From<u16> for Endpoint {
    fn from(port: u16) -> Self {
        Self { port, tls: None }
    }
}

impl Endpoint {
    /// One with a certificate that this authority signed.
    pub fn secured(port: u16, authority: &Path) -> Result<Self> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(authority)?)?;
        let config = ClientConfig::builder_with_provider(Arc::new(default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = Box::new(TlsConnector::from(Arc::new(config)));
        Ok(Self {
            port,
            tls: Some(Box::leak(connector)),
        })
    }
}

impl Connection {
    /// Connects to a node of this machine.
    pub async fn open(endpoint: impl Into<Endpoint>) -> Result<Self> {
        let endpoint = endpoint.into();
        let host = format!("127.0.0.1:{}", endpoint.port);
        let stream = TcpStream::connect(&host)
            .await
            .with_context(|| format!("connecting to {host}"))?;
        stream.set_nodelay(true)?;
        let sender = match endpoint.tls {
            Some(tls) => {
                let name = ServerName::try_from("127.0.0.1")?;
                converse(tls.connect(name, stream).await?).await?
            }
            None => converse(stream).await?,
        };
        Ok(Self { sender, host })
    }

    /// Posts a JSON body: status and body of the answer.
    pub async fn post(&mut self, path: &str, body: Bytes) -> Result<(u16, Bytes)> {
        let request = Request::post(path)
            .header(HOST, &self.host)
            .header(CONTENT_TYPE, "application/json")
            .body(Full::new(body))?;
        self.send(request).await
    }

    /// Gets a path.
    pub async fn get(&mut self, path: &str) -> Result<(u16, Bytes)> {
        let request = Request::get(path)
            .header(HOST, &self.host)
            .body(Full::new(Bytes::new()))?;
        self.send(request).await
    }

    /// Runs one statement without arguments and gives the first column of its first row.
    pub async fn scalar(&mut self, sql: &str) -> Result<Option<i64>> {
        let result = self.execute(sql).await?;
        let cell = result["rows"][0][0]["value"].as_str();
        Ok(cell.and_then(|value| value.parse().ok()))
    }

    /// The position of the log that the node shows.
    pub async fn position(&mut self) -> Result<u64> {
        let result = self.execute("SELECT 1").await?;
        let position = result["replication_index"].as_str();
        Ok(position.context("no position")?.parse()?)
    }

    async fn execute(&mut self, sql: &str) -> Result<serde_json::Value> {
        let body = pipeline(&[(sql, String::new())]);
        let (status, reply) = self.post("/v3/pipeline", body).await?;
        let text = String::from_utf8_lossy(&reply);
        let reply: serde_json::Value =
            serde_json::from_str(&text).with_context(|| format!("{status}: {text}"))?;
        let result = &reply["results"][0];
        anyhow::ensure!(result["type"] == "ok", "{sql}: {status}: {text}");
        Ok(result["response"]["result"].clone())
    }

    async fn send(&mut self, request: Request<Full<Bytes>>) -> Result<(u16, Bytes)> {
        let answer = async {
            self.sender.ready().await?;
            let response = self.sender.send_request(request).await?;
            let status = response.status().as_u16();
            Ok((status, response.into_body().collect().await?.to_bytes()))
        };
        tokio::time::timeout(ANSWER_LIMIT, answer)
            .await
            .context("no answer in time")?
    }
}

async fn converse<S>(stream: S) -> Result<SendRequest<Full<Bytes>>>
where
    S: AsyncRead + AsyncWrite + Send + Unpin + 'static,
{
    let (sender, connection) = handshake(TokioIo::new(stream)).await?;
    // Ends when the sender is dropped; what it reports, the request reports too.
    tokio::spawn(async move { connection.await.ok() });
    Ok(sender)
}

/// A pipeline of statements, each with its arguments already in JSON.
pub fn pipeline(statements: &[(&str, String)]) -> Bytes {
    let mut body = String::with_capacity(512);
    body.push_str("{\"baton\":null,\"requests\":[");
    for (sql, args) in statements {
        let sql = serde_json::Value::from(*sql);
        write!(
            body,
            "{{\"type\":\"execute\",\"stmt\":{{\"sql\":{sql},\"args\":[{args}],\"want_rows\":true}}}},"
        )
        .expect("writing to a string");
    }
    body.push_str("{\"type\":\"close\"}]}");
    Bytes::from(body)
}
