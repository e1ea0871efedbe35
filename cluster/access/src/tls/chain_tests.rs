//! Chains with an intermediate CA, for peers and for clients: their order, their dates, and reloading them.

use std::fs;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
};
use tempfile::TempDir;
use time::{Duration, OffsetDateTime};
use tokio_rustls::TlsConnector;

use super::explain::{explain, of};
use super::material::{Files, provider, roots};
use super::{ClientTls, ClientTlsFiles, PeerTls, TlsStatus};
use crate::enforcement::Enforcement;
use crate::reload::{Renew, read};

const NAME: &str = "n1.shop.tidegate.internal";
/// The first and the last day of validity, counted from today.
const LONG: (i64, i64) = (-9, 365);

/// Certificates in PEM format: the leaf, the intermediate CA and the root. Then the leaf's key.
type Chain = ([String; 3], String);

fn params(name: &str, (from, to): (i64, i64), is_ca: bool) -> CertificateParams {
    let mut params =
        CertificateParams::new([NAME.into(), "shop.tidegate.internal".into()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = OffsetDateTime::now_utc() + Duration::days(from);
    params.not_after = OffsetDateTime::now_utc() + Duration::days(to);
    if is_ca {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    }
    params
}

fn signed(leaf: &CertificateParams, middle: (i64, i64), root: (i64, i64)) -> Chain {
    let [leaf_key, middle_key, root_key] = [(); 3].map(|()| KeyPair::generate().unwrap());
    let (middle, root) = (params("middle", middle, true), params("root", root, true));
    let all = [
        leaf.signed_by(&leaf_key, &Issuer::from_params(&middle, &middle_key)),
        middle.signed_by(&middle_key, &Issuer::from_params(&root, &root_key)),
        root.self_signed(&root_key),
    ];
    (all.map(|one| one.unwrap().pem()), leaf_key.serialize_pem())
}

fn chain(leaf: (i64, i64), middle: (i64, i64), root: (i64, i64)) -> Chain {
    signed(&params("leaf", leaf, false), middle, root)
}

/// As `cat` joins files that an editor on Windows saved.
fn install(dir: &TempDir, (all, key): &Chain, order: [usize; 3]) -> Files {
    let [cert, key_file, ca] = ["tls.crt", "tls.key", "ca.crt"].map(|name| dir.path().join(name));
    let saved = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    fs::write(&cert, order.map(|at| saved(&all[at])).concat()).unwrap();
    fs::write(&key_file, saved(key)).unwrap();
    fs::write(&ca, saved(&all[2])).unwrap();
    Files {
        cert,
        key: key_file,
        ca,
    }
}

fn for_clients(Files { cert, key, .. }: Files) -> Result<ClientTls, String> {
    ClientTls::open(
        Enforcement::Require,
        ClientTlsFiles {
            cert,
            key,
            ca: None,
        },
    )
}

fn for_peers(files: Files) -> PeerTls {
    PeerTls::open(Enforcement::Require, files, "shop", "n1", &[]).unwrap()
}

/// What a client that trusts `ca.crt` has against the listener.
async fn objection(listener: &ClientTls, files: &Files) -> Option<String> {
    let config = rustls::ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots(&files.ca, &read(&files.ca).unwrap()).unwrap())
        .with_no_client_auth();
    let (ours, theirs) = tokio::io::duplex(1 << 16);
    let client =
        TlsConnector::from(std::sync::Arc::new(config)).connect(NAME.try_into().unwrap(), theirs);
    let (_, connected) = tokio::join!(listener.shake(ours), client);
    connected.err().map(|error| explain(of(&error).unwrap()))
}

#[tokio::test]
async fn a_chain_is_accepted_in_any_order_and_with_byte_order_marks() {
    let (dir, chain) = (TempDir::new().unwrap(), chain(LONG, LONG, LONG));
    for order in [
        [0, 1, 2],
        [0, 2, 1],
        [1, 0, 2],
        [1, 2, 0],
        [2, 0, 1],
        [2, 1, 0],
    ] {
        let files = install(&dir, &chain, order);
        assert_eq!(for_peers(files.clone()).problem(), None, "{order:?}");
        let listener = for_clients(files.clone()).unwrap();
        assert_eq!(objection(&listener, &files).await, None, "{order:?}");
        assert_eq!(listener.expiry_warning(), None);
    }
}

#[test]
fn the_earliest_date_in_the_chain_is_reported_and_warned_of() {
    let (dir, soon) = (TempDir::new().unwrap(), (-9, 2));
    let days_left = |status: TlsStatus| {
        (status.ends - OffsetDateTime::now_utc().unix_timestamp() + 3_600) / 86_400
    };
    for (chain, named) in [
        (chain(soon, LONG, LONG), "tls.crt expires"),
        (chain(LONG, soon, LONG), "CN=middle"),
        (chain(LONG, LONG, soon), "CN=root"),
    ] {
        let files = install(&dir, &chain, [0, 1, 2]);
        let (peers, clients) = (for_peers(files.clone()), for_clients(files).unwrap());
        assert_eq!([peers.status(), clients.status()].map(days_left), [2, 2]);
        for warning in [peers.material().expiry_warning(), clients.expiry_warning()] {
            assert!(
                warning.as_ref().is_some_and(|text| text.contains(named)),
                "{warning:?}"
            );
        }
        assert_eq!((peers.problem(), clients.status().problem), (None, None));
    }
}

#[test]
fn an_expired_certificate_that_the_chain_does_not_need_is_ignored() {
    let (dir, (mut all, key)) = (TempDir::new().unwrap(), chain(LONG, LONG, LONG));
    let ([_, old_middle, _], _) = chain(LONG, (-9, -2), LONG);
    all[1] = old_middle + &all[1];
    let listener = for_clients(install(&dir, &(all, key), [0, 1, 2])).unwrap();
    assert_eq!(
        (listener.status().problem, listener.expiry_warning()),
        (None, None)
    );
}

#[test]
fn a_certificate_that_clients_would_refuse_does_not_replace_a_good_one() {
    let dir = TempDir::new().unwrap();
    let listener = for_clients(install(&dir, &chain(LONG, LONG, LONG), [0, 1, 2])).unwrap();
    let mut of_user = params("leaf", LONG, false);
    of_user.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    for (bad, why) in [
        (chain((2, 9), LONG, LONG), "is not valid until"),
        (chain((-9, -2), LONG, LONG), "has expired"),
        (chain(LONG, (-9, -2), LONG), "CN=middle"),
        (chain(LONG, (2, 9), LONG), "CN=middle"),
        (signed(&of_user, LONG, LONG), "serverAuth"),
    ] {
        install(&dir, &bad, [0, 1, 2]);
        listener.renew();
        let status = listener.status();
        assert_eq!(status.reloads[0], ("taken", 0), "{why}");
        assert!(
            status
                .problem
                .as_ref()
                .is_some_and(|text| text.contains(why)),
            "{status:?}"
        );
    }
    install(&dir, &chain(LONG, LONG, LONG), [0, 1, 2]);
    listener.renew();
    let status = listener.status();
    assert_eq!((status.reloads[0], status.problem), (("taken", 1), None));
}

#[tokio::test]
async fn what_openssl_creates_by_default_is_refused_with_the_remedy() {
    let (dir, key) = (TempDir::new().unwrap(), KeyPair::generate().unwrap());
    let own = params("self", LONG, true).self_signed(&key).unwrap().pem();
    let files = install(
        &dir,
        &([own, String::new(), String::new()], key.serialize_pem()),
        [0, 0, 0],
    );
    fs::copy(&files.cert, &files.ca).unwrap();
    let why = objection(&for_clients(files.clone()).unwrap(), &files).await;
    assert!(
        why.as_ref().is_some_and(|why| why.contains("CA:FALSE")),
        "{why:?}"
    );
    for (label, headers) in [
        ("ENCRYPTED PRIVATE KEY", ""),
        (
            "EC PRIVATE KEY",
            "Proc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\n",
        ),
    ] {
        fs::write(
            &files.key,
            format!("-----BEGIN {label}-----\n{headers}AAAA\n-----END {label}-----\n"),
        )
        .unwrap();
        let why = for_clients(files.clone()).err().unwrap();
        assert!(why.contains("remove the passphrase"), "{why}");
    }
}
