//! Handshakes over real sockets, with certificates of every wrong kind.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, SigningKey};
use tempfile::TempDir;
use tidegate_replica::link::{Connect, Link};
use time::{Duration, OffsetDateTime};
use tokio::net::TcpListener;

use super::PeerTls;
use super::issue::Authority;
use super::material::Files;
use super::revalidation::Connection;
use crate::enforcement::Enforcement;
use crate::reload::Renew;

pub(super) fn files(dir: &Path, node: &str) -> Files {
    Files {
        cert: dir.join(node).join("tls.crt"),
        key: dir.join(node).join("tls.key"),
        ca: dir.join(node).join("ca.crt"),
    }
}

fn open(
    files: Files,
    cluster: &str,
    node: &str,
    mode: Enforcement,
) -> Result<&'static PeerTls, String> {
    let opened = PeerTls::open(mode, files, cluster, node, &[])?;
    Ok(Box::leak(Box::new(opened)))
}

/// What the one who listens makes of `dialler`, and both ends of their connection.
pub(super) async fn reception(
    listening: &'static PeerTls,
    dialler: &'static PeerTls,
) -> Result<(Connection, Link), String> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let to = format!("http://{}", listener.local_addr().unwrap())
        .parse()
        .unwrap();
    let dialling = tokio::spawn(async move { dialler.connect(to).await });
    let (socket, address) = listener.accept().await.unwrap();
    let received = listening.let_in(socket, address).await;
    let dialled = dialling.await.unwrap();
    Ok((received?, dialled.map_err(|error| error.to_string())?))
}

/// Puts another certificate into a node's folder, signed by the CA of `dir`.
pub(super) fn replace_certificate(
    dir: &Path,
    node: &str,
    change: impl FnOnce(&mut CertificateParams),
) {
    let read = |file: &str| std::fs::read_to_string(dir.join(file)).unwrap();
    let signer = KeyPair::from_pem(&read("ca.key")).unwrap();
    let issuer = Issuer::from_ca_cert_pem(&read("ca.crt"), signer).unwrap();
    sign(dir, node, &issuer, change);
}

fn sign(
    dir: &Path,
    node: &str,
    issuer: &Issuer<'_, impl SigningKey>,
    change: impl FnOnce(&mut CertificateParams),
) {
    let names = [
        "shop.tidegate.internal".to_owned(),
        format!("{node}.shop.tidegate.internal"),
    ];
    let mut params = CertificateParams::new(names).unwrap();
    params.extended_key_usages = vec![
        ExtendedKeyUsagePurpose::ServerAuth,
        ExtendedKeyUsagePurpose::ClientAuth,
    ];
    params.not_before = OffsetDateTime::now_utc() - Duration::DAY;
    params.not_after = OffsetDateTime::now_utc() + Duration::DAY;
    change(&mut params);
    let key = KeyPair::generate().unwrap();
    let certificate = params.signed_by(&key, issuer).unwrap();
    std::fs::write(dir.join(node).join("tls.key"), key.serialize_pem()).unwrap();
    std::fs::write(dir.join(node).join("tls.crt"), certificate.pem()).unwrap();
}

pub(super) fn authority(dir: &Path, cluster: &str) {
    let authority = Authority::make(dir, cluster).unwrap();
    for node in ["n1", "n2", "*"] {
        authority.issue_node(node).unwrap();
    }
}

#[tokio::test]
async fn a_node_of_the_cluster_is_let_in_and_speaks_for_itself_alone() {
    let dir = TempDir::new().unwrap();
    authority(dir.path(), "shop");
    let n1 = open(files(dir.path(), "n1"), "shop", "n1", Enforcement::Require).unwrap();
    let n2 = open(files(dir.path(), "n2"), "shop", "n2", Enforcement::Require).unwrap();
    let all = open(files(dir.path(), "all"), "shop", "n7", Enforcement::Require).unwrap();
    assert!(reception(n1, all).await.is_ok());
    let (Connection { caller, .. }, _) = reception(n1, n2).await.unwrap();
    assert!(caller.check("n2").is_ok());
    let refused = caller.check("n1").unwrap_err();
    assert!(
        refused.message().contains("not for the node n1"),
        "{refused}"
    );
}

#[tokio::test]
async fn a_peer_with_a_wrong_certificate_is_refused_with_the_reason_here() {
    let dir = TempDir::new().unwrap();
    let (shop, other) = (dir.path().join("shop"), dir.path().join("other"));
    authority(&shop, "shop");
    authority(&other, "shop");
    let n1 = open(files(&shop, "n1"), "shop", "n1", Enforcement::Require).unwrap();

    let stranger = open(files(&other, "n2"), "shop", "n2", Enforcement::Require).unwrap();
    let why = reception(n1, stranger).await.err().expect("refused");
    assert!(why.contains("a CA that it does not trust"), "{why}");

    let ago = |days: i64| OffsetDateTime::now_utc() - Duration::days(days);
    let dated = |from: i64, to: i64| {
        move |params: &mut CertificateParams| {
            params.not_before = ago(from);
            params.not_after = ago(to);
        }
    };
    for (change, word) in [
        (dated(9, 2), "has expired"),
        (dated(-2, -9), "not valid yet"),
    ] {
        replace_certificate(&shop, "n2", change);
        let n2 = open(files(&shop, "n2"), "shop", "n2", Enforcement::Require).unwrap();
        assert!(n2.problem().unwrap().contains(word));
        let why = reception(n1, n2).await.err().expect("refused");
        assert!(why.contains(word), "{why}");
    }
}

#[tokio::test]
async fn files_that_nobody_could_use_are_refused_with_what_is_wrong() {
    let dir = TempDir::new().unwrap();
    authority(dir.path(), "shop");
    let files = files(dir.path(), "n2");
    let complaint = |cluster: &str, node: &str| {
        open(files.clone(), cluster, node, Enforcement::Require).expect_err("refused")
    };
    assert!(complaint("shop", "n1").contains("not for n1.shop.tidegate.internal"));
    assert!(complaint("shed", "n2").contains("not for shed.tidegate.internal"));

    replace_certificate(dir.path(), "n2", |params| {
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    });
    assert!(complaint("shop", "n2").contains("lacks an extended key usage"));
    replace_certificate(dir.path(), "n2", |_| {});
    let other = std::fs::read(dir.path().join("n1/tls.key")).unwrap();
    std::fs::write(dir.path().join("n2/tls.key"), other).unwrap();
    assert!(complaint("shop", "n2").contains("is not the key of"));
    std::fs::write(dir.path().join("n2/tls.crt"), "nothing").unwrap();
    assert!(complaint("shop", "n2").contains("no certificate in PEM form"));
    std::fs::remove_file(dir.path().join("n2/ca.crt")).unwrap();
    assert!(complaint("shop", "n2").contains("cannot be read"));
}

#[test]
fn new_files_are_taken_as_a_new_generation_of_connections() {
    let dir = TempDir::new().unwrap();
    authority(dir.path(), "shop");
    let n1 = open(files(dir.path(), "n1"), "shop", "n1", Enforcement::Require).unwrap();
    let before = n1.generation();
    n1.renew();
    assert_eq!(n1.generation(), before, "the same files");
    replace_certificate(dir.path(), "n1", |_| {});
    n1.renew();
    assert_eq!(n1.generation(), before + 1);
}

#[test]
fn a_key_that_everybody_can_read_is_closed_and_one_for_a_group_is_not() {
    let dir = TempDir::new().unwrap();
    let key = dir.path().join("tls.key");
    std::fs::write(&key, "").unwrap();
    for (mode, closed) in [(0o400, 0o400), (0o640, 0o640), (0o644, 0o640)] {
        std::fs::set_permissions(&key, Permissions::from_mode(mode)).unwrap();
        crate::files::close_secret(&key);
        assert_eq!(key.metadata().unwrap().permissions().mode() & 0o777, closed);
    }
}

#[tokio::test]
async fn plaintext_is_spoken_only_by_those_who_prefer_tls_and_never_to_an_https_address() {
    let dir = TempDir::new().unwrap();
    authority(dir.path(), "shop");
    let prefers = open(files(dir.path(), "n1"), "shop", "n1", Enforcement::Prefer).unwrap();
    let requires = open(files(dir.path(), "n2"), "shop", "n2", Enforcement::Require).unwrap();
    // A node without TLS answers a hello with something else.
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let plain = tokio::spawn(async move {
        loop {
            let (mut socket, _) = listener.accept().await.unwrap();
            tokio::spawn(async move {
                let mut byte = [0];
                socket.peek(&mut byte).await.ok();
                tokio::io::AsyncWriteExt::write_all(&mut socket, b"\0\0\0\x04\0\0\0\0\0")
                    .await
                    .ok();
            });
        }
    });
    let to = |scheme: &str| format!("{scheme}://{address}").parse().unwrap();
    assert!(prefers.connect(to("http")).await.is_ok());
    for (node, scheme) in [(requires, "http"), (prefers, "https")] {
        let Err(refused) = node.connect(to(scheme)).await else {
            panic!("spoke in clear text");
        };
        assert!(
            refused.to_string().contains("does not use TLS"),
            "{refused}"
        );
    }
    plain.abort();
}
