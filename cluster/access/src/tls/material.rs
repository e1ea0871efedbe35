//! Certificate, key and CAs from files, checked before they are used.
//!
//! What is wrong with a set is told in words that name the file. A set that is too old or not valid yet is used
//! all the same, with a complaint: a node that refused to start over it would serve nobody, not even
//! clients, and others refuse it anyway.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::ServerCertVerifier;
use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::ClientCertVerifier;
use rustls::version::TLS13;
use rustls::{ClientConfig, RootCertStore, ServerConfig};

use super::chain::{self, Validity};
use super::clock::{self, Clock};
use super::explain::{explain, is_about_time};
use super::names::{self, Names};
use super::revalidation::Shown;
use crate::expiry::utc;
use crate::reload::read;

/// Where the set lies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Files {
    /// The node's certificate, and those between it and the CA.
    pub cert: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// The CAs that sign nodes' certificates.
    pub ca: PathBuf,
}

/// What the files held when they were read.
#[derive(Clone, PartialEq, Eq)]
pub struct Contents {
    cert: Vec<u8>,
    key: Vec<u8>,
    ca: Vec<u8>,
}

/// A set that can be spoken with.
pub struct Material {
    /// For connections that are accepted.
    pub server: Arc<ServerConfig>,
    /// For those that are made.
    pub client: Arc<ClientConfig>,
    /// When the certificate or one of its issuers expires, in seconds since 1970.
    pub not_after: i64,
    validity: Validity,
    other_end: OtherEnd,
}

/// What a node at the other end makes of this one's certificate.
struct OtherEnd {
    file: String,
    chain: Vec<CertificateDer<'static>>,
    accepts: Arc<dyn ClientCertVerifier>,
    dials: Arc<WebPkiServerVerifier>,
    name: ServerName<'static>,
    clock: Clock,
}

/// The one provider of this process, named wherever one is needed: two of them would panic.
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(aws_lc_rs::default_provider())
}

impl Files {
    /// Reads the three files.
    pub fn read(&self) -> Result<Contents, String> {
        Ok(Contents {
            cert: read(&self.cert)?,
            key: read(&self.key)?,
            ca: read(&self.ca)?,
        })
    }

    /// Makes a set of what they held, for the node of this name.
    pub fn material(
        &self,
        contents: &Contents,
        names: &Names,
        node: &str,
        clock: &Clock,
    ) -> Result<Material, String> {
        let mut chain = certificates(&self.cert, &contents.cert)?;
        let authorities = roots(&self.ca, &contents.ca)?;
        let key = private_key(&self.key, &contents.key)?;
        sort_chain(&mut chain, &key);
        let anchors = certificates(&self.ca, &contents.ca)?;
        let validity =
            Validity::of(&self.cert, &chain, &anchors).map_err(|why| why.message(&self.cert))?;
        self.check_names(&chain[0], names, node)?;
        let wrong_key = |error: rustls::Error| wrong_key(&self.cert, &self.key, &error);
        let unusable = |error: &dyn std::error::Error| format!("{}: {error}", self.ca.display());
        let accepts = WebPkiClientVerifier::builder_with_provider(authorities.clone(), provider())
            .build()
            .map_err(|error| unusable(&error))?;
        let dials = WebPkiServerVerifier::builder_with_provider(authorities.clone(), provider())
            .build()
            .map_err(|error| unusable(&error))?;
        let other_end = OtherEnd {
            file: self.cert.display().to_string(),
            chain: chain.clone(),
            accepts: accepts.clone(),
            dials,
            name: ServerName::try_from(names.of_cluster()).map_err(|error| error.to_string())?,
            clock: clock.clone(),
        };
        if let Err(error) = other_end.judge()
            && !is_about_time(&error)
        {
            return Err(other_end.told(&error));
        }
        let mut server = ServerConfig::builder_with_details(provider(), clock.clone())
            .with_protocol_versions(&[&TLS13])
            .map_err(|error| unusable(&error))?
            .with_client_cert_verifier(accepts)
            .with_single_cert(chain.clone(), key.clone_key())
            .map_err(wrong_key)?;
        let mut client = ClientConfig::builder_with_details(provider(), clock.clone())
            .with_protocol_versions(&[&TLS13])
            .map_err(|error| unusable(&error))?
            .with_root_certificates(authorities)
            .with_client_auth_cert(chain.clone(), key)
            .map_err(wrong_key)?;
        server.alpn_protocols = vec![b"h2".to_vec()];
        client.alpn_protocols = vec![b"h2".to_vec()];
        // A session that is taken up again would get by without a look at its certificate.
        server.send_tls13_tickets = 0;
        client.resumption = Resumption::disabled();
        Ok(Material {
            server: Arc::new(server),
            client: Arc::new(client),
            not_after: validity.not_after(),
            validity,
            other_end,
        })
    }

    fn check_names(
        &self,
        certificate: &CertificateDer<'_>,
        names: &Names,
        node: &str,
    ) -> Result<(), String> {
        for name in [names.of_cluster(), names.of_node(node)] {
            if !names::covers(certificate, &name) {
                return Err(format!(
                    "{} is for {}, not for {name}",
                    self.cert.display(),
                    names::of_certificate(certificate)
                ));
            }
        }
        Ok(())
    }
}

impl Material {
    /// Why others will not accept this certificate at the moment, if so.
    pub fn complaint(&self) -> Option<String> {
        let error = self.other_end.judge().err()?;
        Some(self.other_end.told(&error))
    }

    /// Says which certificate of the chain expires soon, if one does.
    pub fn expiry_warning(&self) -> Option<String> {
        self.validity
            .warning(seconds(clock::now(&self.other_end.clock)))
    }

    /// This certificate has ended or is not valid yet, by this node's clock: one of the two is wrong.
    pub(super) fn is_out_of_time(&self) -> bool {
        let judged = self.other_end.judge();
        judged.is_err_and(|error| is_about_time(&error))
    }

    /// What this node would make of a peer if it showed this at that moment.
    pub(super) fn judge(&self, shown: &Shown, at: UnixTime) -> Result<(), rustls::Error> {
        let ends = &self.other_end;
        ends.look_at(&shown.chain, shown.dialled.as_ref(), at)
    }
}

impl OtherEnd {
    fn judge(&self) -> Result<(), rustls::Error> {
        let now = clock::now(&self.clock);
        self.look_at(&self.chain, None, now)?;
        self.look_at(&self.chain, Some(&self.name), now)
    }

    /// At the certificate of one who has dialled, or was dialled as `name`.
    fn look_at(
        &self,
        chain: &[CertificateDer<'_>],
        name: Option<&ServerName<'_>>,
        at: UnixTime,
    ) -> Result<(), rustls::Error> {
        let Some((own, above)) = chain.split_first() else {
            return Err(rustls::Error::NoCertificatesPresented);
        };
        match name {
            None => self.accepts.verify_client_cert(own, above, at).map(drop),
            Some(name) => {
                let seen = self.dials.verify_server_cert(own, above, name, &[], at);
                seen.map(drop)
            }
        }
    }

    fn told(&self, error: &rustls::Error) -> String {
        let wrong = format!("{} {}", self.file, explain(error));
        match is_about_time(error) {
            true => format!(
                "{wrong}. This node's clock says {}",
                utc(seconds(clock::now(&self.clock)))
            ),
            false => wrong,
        }
    }
}

fn seconds(at: UnixTime) -> i64 {
    i64::try_from(at.as_secs()).unwrap_or(i64::MAX)
}

/// Why this key cannot be used with this certificate.
pub fn wrong_key(cert: &Path, key: &Path, error: &rustls::Error) -> String {
    match error {
        rustls::Error::InconsistentKeys(_) => {
            format!("{} is not the key of {}", key.display(), cert.display())
        }
        error => format!("{}: {}", key.display(), explain(error)),
    }
}

/// The certificates that a file holds.
pub fn certificates(path: &Path, pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem).collect();
    let damaged = |error| format!("{} is damaged: {error}", path.display());
    let found =
        found.map_err(|error| encrypted_key(path, pem).unwrap_or_else(|| damaged(error)))?;
    match found.is_empty() {
        true => Err(format!(
            "{} contains no certificate in PEM format",
            path.display()
        )),
        false => Ok(found),
    }
}

/// The key that a file holds.
pub fn private_key(path: &Path, pem: &[u8]) -> Result<PrivateKeyDer<'static>, String> {
    let missing = |error| format!("{} contains no private key: {error}", path.display());
    PrivateKeyDer::from_pem_slice(pem)
        .map_err(|error| encrypted_key(path, pem).unwrap_or_else(|| missing(error)))
}

/// The error for a key with a passphrase, in PKCS #8 or in OpenSSL's traditional format.
fn encrypted_key(path: &Path, pem: &[u8]) -> Option<String> {
    let (text, path) = (String::from_utf8_lossy(pem), path.display());
    let marks = ["BEGIN ENCRYPTED PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"];
    marks.iter().any(|mark| text.contains(mark)).then(|| {
        format!("{path} contains an encrypted private key: remove the passphrase with `openssl pkey -in {path} -out NEW`")
    })
}

/// Orders the certificates of a file as TLS presents them: the one of this key, then its issuers.
pub fn sort_chain(certificates: &mut [CertificateDer<'static>], key: &PrivateKeyDer<'_>) {
    let key = provider().key_provider.load_private_key(key.clone_key());
    let public = key.ok().and_then(|key| Some(key.public_key()?.to_vec()));
    chain::sort(certificates, &public.unwrap_or_default());
}

/// The CAs that a file holds.
pub fn roots(path: &Path, pem: &[u8]) -> Result<Arc<RootCertStore>, String> {
    let mut store = RootCertStore::empty();
    for certificate in certificates(path, pem)? {
        store.add(certificate).map_err(|error| {
            format!(
                "{} contains no CA certificate: {}",
                path.display(),
                explain(&error)
            )
        })?;
    }
    Ok(Arc::new(store))
}
