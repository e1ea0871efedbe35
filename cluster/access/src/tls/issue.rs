//! Certificates for the first day: a CA of the cluster's own, and what it signs.
//!
//! ```text
//! DIR/ca.crt, ca.key     the CA; its key is needed for new certificates only, and on no node
//! DIR/NODE/              tls.crt, tls.key, ca.crt: what that node is given
//! DIR/client/            tls.crt, tls.key: for the listener of clients
//! DIR/NAME.user/         tls.crt, tls.key: for a client that comes through that listener
//! ```
//!
//! The names of these files are those that Kubernetes gives to such secrets.

use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use time::{Duration, OffsetDateTime};
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;

use super::names::Names;
use crate::{owner, text};

/// Ends the name of a CA, before which its cluster's stands.
const AUTHORITY: &str = " authority";
const AUTHORITY_DAYS: i64 = 3_650;
const CERTIFICATE_DAYS: i64 = 365;
/// The folder of the certificate for clients' connections.
pub const CLIENT: &str = "client";
/// Ends the folder of a certificate that a client shows. No node has a dot in its name.
const USER: &str = "user";
/// The folder of a certificate that serves every node.
pub const ALL: &str = "all";

type Made<T> = Result<T, String>;

/// The CA of a cluster, with its key.
pub struct Authority {
    dir: PathBuf,
    names: Names,
    pem: String,
    issuer: Issuer<'static, KeyPair>,
}

/// What a certificate is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// Both ends of connections between nodes.
    Node,
    /// The server's end of clients' connections.
    Clients,
    /// Their own end, where they are asked for one.
    User,
}

impl Authority {
    /// Makes a new one. There must be none in `dir`.
    pub fn make(dir: &Path, cluster: &str) -> Made<Self> {
        if dir.join("ca.key").exists() {
            return Err(format!(
                "{} already has a CA: `tidegate certs issue` issues more certificates from it",
                dir.display()
            ));
        }
        create_dir(dir)?;
        let names = Names::new(cluster);
        let key = KeyPair::generate().map_err(|error| error.to_string())?;
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        params
            .distinguished_name
            .push(DnType::CommonName, format!("{cluster}{AUTHORITY}"));
        // Two CAs of one cluster must differ in their names, or a certificate of the one is taken for
        // a damaged one of the other.
        let mut mark = [0; 4];
        getrandom::fill(&mut mark).map_err(|error| error.to_string())?;
        let mark = format!("{:08x}", u32::from_be_bytes(mark));
        params
            .distinguished_name
            .push(DnType::OrganizationalUnitName, mark);
        set_days(&mut params, AUTHORITY_DAYS);
        let certificate = params
            .self_signed(&key)
            .map_err(|error| error.to_string())?;
        let pem = certificate.pem();
        write_new(&dir.join("ca.key"), &key.serialize_pem(), 0o600)?;
        write_new(&dir.join("ca.crt"), &pem, 0o644)?;
        Ok(Self {
            dir: dir.to_owned(),
            names,
            pem,
            issuer: Issuer::new(params, key),
        })
    }

    /// The one that lies in `dir`.
    pub fn open(dir: &Path) -> Made<Self> {
        let (pem, key) = (read(&dir.join("ca.crt"))?, read(&dir.join("ca.key"))?);
        let wrong = |error: &dyn std::fmt::Display| {
            format!(
                "{} has no CA created by `tidegate certs init`: {error}",
                dir.display()
            )
        };
        let key = KeyPair::from_pem(&key).map_err(|error| wrong(&error))?;
        let (_, parsed) = parse_x509_pem(pem.as_bytes()).map_err(|error| wrong(&error))?;
        let certificate = parsed.parse_x509().map_err(|error| wrong(&error))?;
        let name = certificate.subject().iter_common_name().next();
        let name = name.and_then(|name| name.as_str().ok()).unwrap_or_default();
        let cluster = name
            .strip_suffix(AUTHORITY)
            .ok_or_else(|| wrong(&format!("it is named `{name}`")))?;
        let names = Names::new(cluster);
        let issuer = Issuer::from_ca_cert_pem(&pem, key).map_err(|error| wrong(&error))?;
        Ok(Self {
            dir: dir.to_owned(),
            names,
            pem,
            issuer,
        })
    }

    /// Signs a certificate for the node of this name; `*` for one that serves all.
    pub fn issue_node(&self, node: &str) -> Made<PathBuf> {
        let folder = self.dir.join(if node == "*" { ALL } else { node });
        let names = vec![self.names.of_cluster(), self.names.of_node(node)];
        self.issue(&folder, names, Purpose::Node, write_new)?;
        Ok(folder)
    }

    /// Signs one for clients' connections to these hosts.
    pub fn issue_client(&self, hosts: &[String]) -> Made<PathBuf> {
        let folder = self.dir.join(CLIENT);
        self.issue(&folder, hosts.to_vec(), Purpose::Clients, write_new)?;
        Ok(folder)
    }

    /// Signs one that a client shows to nodes which ask clients for a certificate.
    pub fn issue_user(&self, name: &str) -> Made<PathBuf> {
        let folder = self.dir.join(format!("{name}.{USER}"));
        self.issue(&folder, vec![name.to_owned()], Purpose::User, write_new)?;
        Ok(folder)
    }

    /// Signs everything in the folder again, with new keys and the names that it has.
    pub fn renew(&self) -> Made<Vec<PathBuf>> {
        let mut renewed = Vec::new();
        let entries = fs::read_dir(&self.dir).map_err(|error| failed(&self.dir, &error))?;
        let mut folders: Vec<PathBuf> = entries
            .filter_map(|entry| Some(entry.ok()?.path()))
            .collect();
        folders.retain(|folder| folder.join("tls.crt").exists());
        folders.sort();
        // All or nothing: a damaged one is found before the first is replaced.
        let mut all = Vec::new();
        for folder in folders {
            let pem = read(&folder.join("tls.crt"))?;
            let names = names_in(&folder, &pem).map_err(|why| {
                format!("{why}. Remove that directory, recreate it with `tidegate certs issue`, and try again")
            })?;
            all.push((folder, names));
        }
        for (folder, names) in all {
            let purpose = match folder.extension() {
                _ if folder.ends_with(CLIENT) => Purpose::Clients,
                Some(end) if end == USER => Purpose::User,
                _ => Purpose::Node,
            };
            self.issue(&folder, names, purpose, replace)?;
            renewed.push(folder);
        }
        Ok(renewed)
    }

    fn issue(
        &self,
        folder: &Path,
        names: Vec<String>,
        purpose: Purpose,
        write: fn(&Path, &str, u32) -> Made<()>,
    ) -> Made<()> {
        let first = names.last().cloned().unwrap_or_default();
        let mut params = CertificateParams::new(names)
            .map_err(|error| format!("a name is not valid in a certificate: {error}"))?;
        params.distinguished_name.push(DnType::CommonName, first);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = match purpose {
            Purpose::Node => vec![
                ExtendedKeyUsagePurpose::ServerAuth,
                ExtendedKeyUsagePurpose::ClientAuth,
            ],
            Purpose::Clients => vec![ExtendedKeyUsagePurpose::ServerAuth],
            Purpose::User => vec![ExtendedKeyUsagePurpose::ClientAuth],
        };
        params.use_authority_key_identifier_extension = true;
        set_days(&mut params, CERTIFICATE_DAYS);
        let key = KeyPair::generate().map_err(|error| error.to_string())?;
        let certificate = params
            .signed_by(&key, &self.issuer)
            .map_err(|error| error.to_string())?;
        create_dir(folder)?;
        write(&folder.join("tls.key"), &key.serialize_pem(), 0o600)?;
        write(&folder.join("tls.crt"), &certificate.pem(), 0o644)?;
        write(&folder.join("ca.crt"), &self.pem, 0o644)
    }
}

/// Valid since yesterday, because clocks differ.
fn set_days(params: &mut CertificateParams, days: i64) {
    let now = OffsetDateTime::now_utc();
    params.not_before = now - Duration::DAY;
    params.not_after = now + Duration::days(days);
}

fn names_in(folder: &Path, pem: &str) -> Made<Vec<String>> {
    let wrong =
        |error: &dyn std::fmt::Display| format!("{}/tls.crt is damaged: {error}", folder.display());
    let (_, parsed) = parse_x509_pem(pem.as_bytes()).map_err(|error| wrong(&error))?;
    let certificate = parsed.parse_x509().map_err(|error| wrong(&error))?;
    let names = certificate
        .subject_alternative_name()
        .map_err(|error| wrong(&error))?;
    let names = names
        .map(|names| names.value.general_names.iter())
        .into_iter()
        .flatten();
    let text = |name: &GeneralName<'_>| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => match *bytes {
            [a, b, c, d] => Some(std::net::Ipv4Addr::new(*a, *b, *c, *d).to_string()),
            bytes => <[u8; 16]>::try_from(bytes)
                .ok()
                .map(|bytes| std::net::Ipv6Addr::from(bytes).to_string()),
        },
        _ => None,
    };
    Ok(names.filter_map(text).collect())
}

fn create_dir(dir: &Path) -> Made<()> {
    owner::creating_dir(dir, || fs::create_dir_all(dir)).map_err(|error| failed(dir, &error))
}

fn read(path: &Path) -> Made<String> {
    fs::File::open(path)
        .and_then(text::read)
        .map_err(|error| failed(path, &error))
}

/// What is there is never written over: a lost CA is a new one on every node.
fn write_new(path: &Path, text: &str, mode: u32) -> Made<()> {
    let file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(path);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => format!(
            "{} already exists and is not overwritten. `tidegate certs renew` renews it; to change its names, \
             remove its directory first",
            path.display()
        ),
        _ => failed(path, &error),
    })?;
    owner::inherit_or_warn(path);
    Ok(())
}

fn replace(path: &Path, text: &str, mode: u32) -> Made<()> {
    crate::files::replace(path, text, mode).map_err(|error| failed(path, &error))
}

fn failed(path: &Path, error: &std::io::Error) -> String {
    format!("{}: {error}", path.display())
}
