//! HTTP with one node: over TCP, TLS, or a socket on this machine.

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use reqwest::{Body, Client, ClientBuilder, Response, Url, redirect, retry};
use rustls::{AlertDescription, ClientConfig, RootCertStore};
use tidegate_access::reload::read;
use tidegate_access::tls::explain;
use tidegate_access::tls::material::{
    certificates, private_key, provider, roots, sort_chain, wrong_key,
};
use tidegate_front::NODE_HEADER;
use tidegate_replica::{dial, resolver};

use crate::payload::Payload;

/// A connection, with its handshake, takes this long at most.
const CONNECT_MAX: Duration = Duration::from_secs(10);

/// A node that can be asked. Its connections are used again.
pub struct Http {
    client: Client,
    /// Every path is appended to this.
    base: String,
    authorization: Option<HeaderValue>,
    /// It is sent at once where nobody can read it on the way, and otherwise when the node asks for it.
    is_wanted: AtomicBool,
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

/// The static binary cannot use the C library's resolver.
struct Names;

impl Resolve for Names {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let found = resolver::look_up(name.as_str(), 0).await?;
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}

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
    pub fn at_socket(path: &str) -> Result<Self, String> {
        let builder = Client::builder().unix_socket(PathBuf::from(path));
        Self::new(builder, "http://localhost", None, true)
    }

    /// The node at a URL.
    pub fn at(url: &str, certificates: &Certificates) -> Result<Self, String> {
        let mut parsed =
            Url::parse(url).map_err(|error| format!("{url} is not a valid URL: {error}"))?;
        let authorization = basic(&parsed);
        parsed.set_username("").and(parsed.set_password(None)).ok();
        parsed.set_query(None);
        parsed.set_fragment(None);
        let tls = (parsed.scheme() == "https")
            .then(|| certificates.config())
            .transpose()?;
        let is_private =
            tls.is_some() || matches!(parsed.host_str(), Some("localhost" | "127.0.0.1" | "[::1]"));
        let builder = Client::builder().dns_resolver(Names);
        let http = Self::new(builder, parsed.as_str(), tls, is_private)?;
        Ok(Self {
            authorization,
            ..http
        })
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
            client: self.client.clone(),
            base: format!("{}{prefix}", self.base),
            authorization: self.authorization.clone(),
            is_wanted: self.is_wanted.load(Ordering::Relaxed).into(),
            answerer: self.answerer.clone(),
        }
    }

    fn new(
        builder: ClientBuilder,
        base: &str,
        tls: Option<ClientConfig>,
        is_private: bool,
    ) -> Result<Self, String> {
        let builder = match tls {
            Some(tls) => builder.tls_backend_preconfigured(tls),
            // The machine need not have trusted certificates for plain HTTP.
            None => builder.tls_certs_only([]),
        };
        // A request may write, so it is sent once, and to this address alone.
        let builder = builder
            .no_proxy()
            .redirect(redirect::Policy::none())
            .retry(retry::never());
        // A node may stop reading an upload for long, while it checks or stores what it has.
        let client = builder
            .http1_only()
            .connect_timeout(CONNECT_MAX)
            .tcp_user_timeout(None)
            .build();
        Ok(Self {
            client: client.map_err(|error| dial::deepest(&error))?,
            base: base.trim_end_matches('/').to_owned(),
            authorization: None,
            is_wanted: is_private.into(),
            answerer: Arc::default(),
        })
    }

    /// Sends a request, JSON if it has a body. Status and text of the answer.
    pub async fn ask(&self, path: &str, body: Option<String>) -> Result<(u16, String), Failed> {
        self.ask_with(path, body.map(Payload::from), &HeaderMap::new())
            .await
    }

    /// The same with any body, and further headers.
    pub(crate) async fn ask_with(
        &self,
        path: &str,
        body: Option<Payload>,
        headers: &HeaderMap,
    ) -> Result<(u16, String), Failed> {
        let answer = self.exchange(path, body, headers).await?;
        let status = answer.status().as_u16();
        Ok((status, answer.text().await?))
    }

    /// Sends a request, and returns its answer before the body has arrived.
    pub async fn exchange(
        &self,
        path: &str,
        body: Option<Payload>,
        headers: &HeaderMap,
    ) -> Result<Response, Failed> {
        let mut answer = self
            .request(path, &body)
            .headers(headers.clone())
            .send()
            .await?;
        let is_asked = answer.status() == 401 && !self.is_wanted.swap(true, Ordering::Relaxed);
        if is_asked && self.authorization.is_some() {
            answer = self
                .request(path, &body)
                .headers(headers.clone())
                .send()
                .await?;
        }
        if let Some(node) = answer.headers().get(NODE_HEADER) {
            *self.answerer.lock() = Some(node.clone());
        }
        Ok(answer)
    }

    fn request(&self, path: &str, body: &Option<Payload>) -> reqwest::RequestBuilder {
        let url = format!("{}{path}", self.base);
        let mut request = match body {
            Some(body) => self
                .client
                .post(url)
                .header(CONTENT_TYPE, "application/json")
                .body(Body::wrap(body.clone())),
            None => self.client.get(url),
        };
        if let Some(node) = self.answerer.lock().clone() {
            request = request.header(NODE_HEADER, node);
        }
        match &self.authorization {
            Some(value) if self.is_wanted.load(Ordering::Relaxed) => {
                request.header(AUTHORIZATION, value.clone())
            }
            _ => request,
        }
    }
}

/// Returns the header for the user and the password of a URL.
fn basic(url: &Url) -> Option<HeaderValue> {
    let user = match (url.username(), url.password()) {
        ("", None) => return None,
        (name, None) => name.to_owned(),
        (name, Some(password)) => format!("{name}:{password}"),
    };
    let text = STANDARD.encode(Vec::from_iter(percent_decode_str(&user)));
    let mut value = HeaderValue::from_str(&format!("Basic {text}")).ok()?;
    value.set_sensitive(true);
    Some(value)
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

impl From<reqwest::Error> for Failed {
    fn from(error: reqwest::Error) -> Self {
        // The `source` of an I/O error skips the error that it wraps.
        let mut causes = std::iter::successors(error.source(), |&cause| {
            match cause.downcast_ref::<io::Error>() {
                Some(wrapping) => wrapping
                    .get_ref()
                    .map(|inner| inner as &(dyn Error + 'static)),
                None => cause.source(),
            }
        });
        let is_unsent = error.is_connect() || error.is_builder();
        match causes.find_map(|cause| cause.downcast_ref::<rustls::Error>()) {
            // With TLS 1.3 a node judges a client's certificate when the handshake is over for the client.
            Some(tls) if is_unsent || matches!(tls, rustls::Error::AlertReceived(_)) => {
                Self::Misunderstood(explained(tls))
            }
            _ if is_unsent && error.is_timeout() => {
                Self::Unreached("it did not respond in time".to_owned())
            }
            _ if is_unsent => Self::Unreached(dial::deepest(&error)),
            _ => Self::BrokeOff(dial::deepest(&error)),
        }
    }
}

fn explained(error: &rustls::Error) -> String {
    use rustls::{CertificateError as C, Error as E, InvalidMessage};
    match error {
        E::InvalidMessage(InvalidMessage::InvalidContentType) => {
            "this port does not use TLS: use http://".to_owned()
        }
        E::InvalidCertificate(C::UnknownIssuer) => {
            "its certificate is signed by an untrusted CA: pass the CA certificate with --ca"
                .to_owned()
        }
        E::InvalidCertificate(C::NotValidForNameContext { presented, .. }) => {
            format!("its certificate is for {}", presented.join(", "))
        }
        E::AlertReceived(AlertDescription::CertificateRequired) => {
            "it requires a client certificate: pass one with --cert and --key".to_owned()
        }
        E::AlertReceived(
            AlertDescription::HandshakeFailure | AlertDescription::ProtocolVersion,
        ) => {
            format!("it {}", explain::explain(error))
        }
        E::AlertReceived(alert) => format!(
            "it refused the certificate of --cert: {}",
            explain::word(*alert)
        ),
        _ => format!("it {}", explain::explain(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_stands_before_the_host_of_an_address_goes_into_a_header() {
        let http =
            Http::at("http://me:a%40b@h:1/prefix/", &Certificates::default()).expect("an address");
        let unasked = http.request("/x", &None).build().expect("a request");
        assert!(!unasked.headers().contains_key(AUTHORIZATION));
        http.is_wanted.store(true, Ordering::Relaxed);
        let request = http.request("/x", &None).build().expect("a request");
        assert_eq!(request.url().as_str(), "http://h:1/prefix/x");
        let expected = format!("Basic {}", STANDARD.encode("me:a@b"));
        assert_eq!(request.headers()[AUTHORIZATION], expected);
        for wrong in ["http://", "http://a b", "https://?", "http://h:99999"] {
            assert!(
                Http::at(wrong, &Certificates::default()).is_err(),
                "{wrong}"
            );
        }
    }
}
