//! HTTP with one node: over TCP, TLS, or a socket on this machine.
//!
//! This uses hyper and rustls, not reqwest. reqwest's TLS panics without a process-wide crypto provider, and Cargo would
//! enable it in every program that combines these crates with reqwest. Its other option adds `ring` beside aws-lc-rs,
//! and two providers also panic. Redirects are not followed; nodes send none.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{AUTHORIZATION, CONTENT_TYPE, HOST, HeaderValue};
use hyper::{HeaderMap, Method, Request, Response, Uri};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, ClientConfig, RootCertStore};
use tidegate_access::reload::read;
use tidegate_access::tls::explain;
use tidegate_access::tls::material::{
    certificates, private_key, provider, roots, sort_chain, wrong_key,
};
use tidegate_front::NODE_HEADER;
use tidegate_replica::dial;
use tidegate_replica::link::Link;
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::TlsConnector;

use crate::payload::Payload;

/// A handshake takes this long at most.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);
/// A connection that does not come about is tried again for so long.
const CONNECT_MAX: Duration = Duration::from_secs(5);
/// What failed after this time was not refused: nobody said anything.
const SILENCE: Duration = Duration::from_secs(1);

/// A node that can be asked. Its connections are used again.
pub struct Http {
    to: To,
    host: HeaderValue,
    /// Before every path: some proxies have it.
    prefix: String,
    authorization: Option<HeaderValue>,
    /// It is sent at once where nobody can read it on the way, and otherwise when the node asks for it.
    is_wanted: AtomicBool,
    idle: Mutex<Vec<SendRequest<Payload>>>,
    /// The node that answered last. Each request asks for it, because the address may be that of a load balancer.
    answerer: Arc<Mutex<Option<HeaderValue>>>,
}

/// What is shown and trusted where an address begins with `https://`.
#[derive(Debug, Clone, Default, Args)]
pub struct Certificates {
    /// CA certificate for verifying the node, in PEM format. Default: the system's trusted CAs
    #[arg(long, value_name = "FILE", env = "TIDEGATE_CA_FILE")]
    ca: Option<PathBuf>,
    /// Client certificate, for nodes that require one, in PEM format
    #[arg(
        long,
        value_name = "FILE",
        env = "TIDEGATE_CERT_FILE",
        requires = "key"
    )]
    cert: Option<PathBuf>,
    /// Private key of the client certificate, in PEM format
    #[arg(
        long,
        value_name = "FILE",
        env = "TIDEGATE_KEY_FILE",
        requires = "cert"
    )]
    key: Option<PathBuf>,
}

/// Where it is.
#[derive(Clone)]
enum To {
    Socket(PathBuf),
    Plain(Uri),
    Tls(Uri, TlsConnector, ServerName<'static>),
}

/// A response, and the connection that it came over.
type Exchanged = (Response<Incoming>, SendRequest<Payload>);

/// Why there is no answer.
#[derive(Debug)]
pub enum Failed {
    /// Nothing was asked.
    Unreached(String),
    /// A server is there, and is not trusted or not understood.
    Misunderstood(String),
    /// It may have been carried out.
    BrokeOff(String),
}

impl Http {
    /// The node behind a socket.
    pub fn at_socket(path: &str) -> Self {
        Self::new(
            To::Socket(path.into()),
            HeaderValue::from_static("localhost"),
        )
    }

    /// The node at a URL.
    pub fn at(url: &str, certificates: &Certificates) -> Result<Self, String> {
        let wrong = |error: &dyn std::fmt::Display| format!("{url} is not a valid URL: {error}");
        let uri: Uri = url.parse().map_err(|error| wrong(&error))?;
        let authority = uri.authority().ok_or_else(|| wrong(&"it has no host"))?;
        let (user, host) = match authority.as_str().rsplit_once('@') {
            Some((user, host)) => (Some(basic(user)), host),
            None => (None, authority.as_str()),
        };
        let port = host
            .rsplit_once(':')
            .map(|(_, port)| port)
            .filter(|port| !port.ends_with(']'));
        if port.is_some_and(|port| port.parse::<u16>().is_err()) {
            return Err(wrong(&"the port must be a number up to 65535"));
        }
        let host = HeaderValue::from_str(host).map_err(|error| wrong(&error))?;
        let made = |to: To| Self {
            prefix: uri.path().trim_end_matches('/').to_owned(),
            authorization: user,
            ..Self::new(to, host)
        };
        if uri.scheme_str() != Some("https") {
            return Ok(made(To::Plain(uri.clone())));
        }
        let name = authority.host().trim_matches(['[', ']']).to_owned();
        let name = ServerName::try_from(name).map_err(|error| wrong(&error))?;
        let connector = TlsConnector::from(Arc::new(certificates.config()?));
        Ok(made(To::Tls(uri.clone(), connector, name)))
    }

    /// The same, for a client that has this token.
    pub fn with_token(self, token: &str) -> Result<Self, String> {
        let value = HeaderValue::from_str(&format!("Bearer {token}"));
        let mut value = value.map_err(|_| "does not contain a token".to_owned())?;
        value.set_sensitive(true);
        Ok(Self {
            authorization: Some(value),
            ..self
        })
    }

    /// The same, for a server that expects the credentials with the first request, also over plain HTTP.
    pub fn without_challenge(self) -> Self {
        self.is_wanted.store(true, Ordering::Relaxed);
        self
    }

    /// Another client of the same node, with this before every path.
    pub(crate) fn under(&self, prefix: &str) -> Self {
        Self {
            prefix: format!("{}{prefix}", self.prefix),
            authorization: self.authorization.clone(),
            answerer: self.answerer.clone(),
            ..Self::new(self.to.clone(), self.host.clone())
        }
    }

    fn new(to: To, host: HeaderValue) -> Self {
        let is_near = |uri: &Uri| matches!(uri.host(), Some("localhost" | "127.0.0.1" | "[::1]"));
        let is_private = !matches!(&to, To::Plain(uri) if !is_near(uri));
        Self {
            is_wanted: AtomicBool::new(is_private),
            to,
            host,
            prefix: String::new(),
            authorization: None,
            idle: Mutex::default(),
            answerer: Arc::default(),
        }
    }

    /// Sends a request, JSON if it has a body. Status and text of the answer.
    pub async fn ask(&self, path: &str, body: Option<String>) -> Result<(u16, String), Failed> {
        let answer = self.ask_with(path, body, &HeaderMap::new()).await?;
        Ok((answer.status().as_u16(), answer.into_body()))
    }

    /// The same with further headers. The whole answer.
    pub async fn ask_with(
        &self,
        path: &str,
        body: Option<String>,
        headers: &HeaderMap,
    ) -> Result<Response<String>, Failed> {
        self.ask_bytes(path, body.map(Payload::from), headers).await
    }

    /// The same with any body.
    pub(crate) async fn ask_bytes(
        &self,
        path: &str,
        body: Option<Payload>,
        headers: &HeaderMap,
    ) -> Result<Response<String>, Failed> {
        let (answer, sender) = self.exchange(path, body, headers).await?;
        let (head, body) = answer.into_parts();
        let text = body.collect().await.map_err(broke_off)?.to_bytes();
        self.idle().push(sender);
        Ok(Response::from_parts(
            head,
            String::from_utf8_lossy(&text).into_owned(),
        ))
    }

    /// Gets an answer that may be large.
    pub async fn stream(&self, path: &str) -> Result<(u16, Incoming), Failed> {
        let (answer, _sender) = self.exchange(path, None, &HeaderMap::new()).await?;
        Ok((answer.status().as_u16(), answer.into_body()))
    }

    async fn exchange(
        &self,
        path: &str,
        body: Option<Payload>,
        headers: &HeaderMap,
    ) -> Result<Exchanged, Failed> {
        let path = format!("{}{path}", self.prefix);
        let path: Uri = path
            .parse()
            .map_err(|error| Failed::Unreached(format!("{path} is not a valid path: {error}")))?;
        let request = || {
            let mut request = self.request(&path, &body);
            request.headers_mut().extend(headers.clone());
            request
        };
        let exchanged = self.send(request).await?;
        let is_asked = exchanged.0.status() == 401 && !self.is_wanted.swap(true, Ordering::Relaxed);
        match is_asked && self.authorization.is_some() {
            true => self.send(request).await,
            false => Ok(exchanged),
        }
    }

    async fn send(&self, request: impl Fn() -> Request<Payload>) -> Result<Exchanged, Failed> {
        // One that the node closed meanwhile is not asked.
        let kept = self.idle().pop().filter(|kept| !kept.is_closed());
        let is_kept = kept.is_some();
        let mut sender = match kept {
            Some(sender) => sender,
            None => self.connect().await?,
        };
        let mut answer = sender.send_request(request()).await;
        if is_kept && answer.as_ref().is_err_and(hyper::Error::is_canceled) {
            // It never left: the node closed the connection at this very moment.
            sender = self.connect().await?;
            answer = sender.send_request(request()).await;
        }
        let answer = answer.map_err(broke_off)?;
        if let Some(node) = answer.headers().get(NODE_HEADER) {
            *self.answerer() = Some(node.clone());
        }
        Ok((answer, sender))
    }

    fn request(&self, path: &Uri, body: &Option<Payload>) -> Request<Payload> {
        let mut request = Request::new(body.clone().unwrap_or_default());
        *request.uri_mut() = path.clone();
        let headers = request.headers_mut();
        headers.insert(HOST, self.host.clone());
        if let Some(node) = self.answerer().clone() {
            headers.insert(NODE_HEADER, node);
        }
        let is_wanted = self.is_wanted.load(Ordering::Relaxed);
        if let Some(value) = self.authorization.as_ref().filter(|_| is_wanted) {
            headers.insert(AUTHORIZATION, value.clone());
        }
        if body.is_some() {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
            *request.method_mut() = Method::POST;
        }
        request
    }

    async fn connect(&self) -> Result<SendRequest<Payload>, Failed> {
        let unreached = |error: io::Error| Failed::Unreached(error.to_string());
        let link: Link = match &self.to {
            To::Socket(path) => Box::new(UnixStream::connect(path).await.map_err(unreached)?),
            To::Plain(uri) => Box::new(tcp(uri).await.map_err(unreached)?),
            To::Tls(uri, connector, name) => {
                let stream = tcp(uri).await.map_err(unreached)?;
                let shaken = connector.connect(name.clone(), stream);
                let shaken = tokio::time::timeout(HANDSHAKE_MAX, shaken).await;
                let silent = |_| Err(io::Error::other("it did not respond in time"));
                Box::new(
                    shaken
                        .unwrap_or_else(silent)
                        .map_err(|error| unshaken(&error))?,
                )
            }
        };
        let (sender, connection) = http1::handshake(TokioIo::new(link))
            .await
            .map_err(broke_off)?;
        tokio::spawn(async move { connection.await.ok() });
        Ok(sender)
    }

    fn answerer(&self) -> parking_lot::MutexGuard<'_, Option<HeaderValue>> {
        self.answerer.lock()
    }

    fn idle(&self) -> parking_lot::MutexGuard<'_, Vec<SendRequest<Payload>>> {
        self.idle.lock()
    }
}

/// `user:password` before the host of a URL, as a header says it.
fn basic(user: &str) -> HeaderValue {
    let mut decoded = Vec::with_capacity(user.len());
    let mut rest = user.as_bytes();
    while let Some((&first, others)) = rest.split_first() {
        let code = others
            .get(..2)
            .and_then(|two| std::str::from_utf8(two).ok());
        let code = code.and_then(|two| u8::from_str_radix(two, 16).ok());
        match (first, code) {
            (b'%', Some(byte)) => {
                decoded.push(byte);
                rest = &others[2..];
            }
            _ => {
                decoded.push(first);
                rest = others;
            }
        }
    }
    let text = format!("Basic {}", STANDARD.encode(decoded));
    let mut value = HeaderValue::from_str(&text).expect("base64 is ASCII");
    value.set_sensitive(true);
    value
}

impl Certificates {
    /// No client certificate, and this CA or else the system's.
    pub fn trusting(ca: Option<PathBuf>) -> Self {
        Self {
            ca,
            ..Self::default()
        }
    }

    /// With these a node is spoken with.
    fn config(&self) -> Result<ClientConfig, String> {
        let trusted = match &self.ca {
            Some(path) => roots(path, &read(path)?)?,
            None => Arc::new(trusted_here()?),
        };
        let config =
            ClientConfig::builder_with_details(provider(), tidegate_access::tls::clock::of_node())
                .with_safe_default_protocol_versions()
                .map_err(|error| error.to_string())?
                .with_root_certificates(trusted);
        let (Some(cert), Some(key)) = (&self.cert, &self.key) else {
            return Ok(config.with_no_client_auth());
        };
        let mut chain = certificates(cert, &read(cert)?)?;
        let private = private_key(key, &read(key)?)?;
        sort_chain(&mut chain, &private);
        let config = config.with_client_auth_cert(chain, private);
        config.map_err(|error| wrong_key(cert, key, &error))
    }
}

fn trusted_here() -> Result<RootCertStore, String> {
    let mut trusted = RootCertStore::empty();
    trusted.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    match trusted.is_empty() {
        true => Err(
            "this machine has no trusted CA certificates: pass the CA of the node's certificate with --ca".into(),
        ),
        false => Ok(trusted),
    }
}

/// A packet may be lost, and its sender waits for a second before it sends it again.
async fn tcp(uri: &Uri) -> io::Result<TcpStream> {
    let began = Instant::now();
    loop {
        let tried = Instant::now();
        match dial::tcp(uri).await {
            Err(_) if tried.elapsed() > SILENCE && began.elapsed() < CONNECT_MAX => {}
            done => return done,
        }
    }
}

fn unshaken(error: &io::Error) -> Failed {
    use rustls::{CertificateError as C, Error as E};
    Failed::Misunderstood(match explain::of(error) {
        _ if explain::speaks_no_tls(error) => "this port does not use TLS: use http://".to_owned(),
        Some(E::InvalidCertificate(C::UnknownIssuer)) => {
            "its certificate is signed by an untrusted CA: pass the CA certificate with --ca"
                .to_owned()
        }
        Some(E::InvalidCertificate(C::NotValidForNameContext { presented, .. })) => {
            format!("its certificate is for {}", presented.join(", "))
        }
        Some(inner) => format!("it {}", explain::explain(inner)),
        None => error.to_string(),
    })
}

/// With TLS 1.3 a node judges a client's certificate when the handshake is over for the client, which hears of it
/// in the place of an answer.
fn broke_off(error: hyper::Error) -> Failed {
    let causes = std::iter::successors(error.source(), |&cause| cause.source());
    let told = causes
        .filter_map(|cause| cause.downcast_ref())
        .find_map(explain::of);
    if let Some(rustls::Error::AlertReceived(alert)) = told {
        return Failed::Misunderstood(match alert {
            AlertDescription::CertificateRequired => {
                "it requires a client certificate: pass one with --cert and --key".to_owned()
            }
            alert => format!(
                "it refused the certificate of --cert: {}",
                explain::word(*alert)
            ),
        });
    }
    Failed::BrokeOff(dial::deepest(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_stands_before_the_host_of_an_address_goes_into_a_header() {
        let http =
            Http::at("http://me:a%40b@h:1/prefix/", &Certificates::default()).expect("an address");
        let unasked = http.request(&Uri::from_static("/x"), &None);
        assert!(!unasked.headers().contains_key(AUTHORIZATION));
        http.is_wanted.store(true, Ordering::Relaxed);
        let request = http.request(&Uri::from_static("/x"), &None);
        assert_eq!(request.headers()[HOST], "h:1");
        let expected = format!("Basic {}", STANDARD.encode("me:a@b"));
        assert_eq!(request.headers()[AUTHORIZATION], expected);
        assert_eq!(http.prefix, "/prefix");
        for wrong in ["http://", "http://a b", "https://?", "http://h:99999"] {
            assert!(
                Http::at(wrong, &Certificates::default()).is_err(),
                "{wrong}"
            );
        }
    }
}
