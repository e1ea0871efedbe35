//! Connections that stand while clocks jump, certificates end and CAs change; over real sockets.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;
use tempfile::TempDir;
use tidegate_replica::link::Link;
use time::{Duration, OffsetDateTime};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::PeerTls;
use super::revalidation::{Connection, Pace};
use super::tests::{authority, files, reception, replace_certificate};
use crate::enforcement::Enforcement;
use crate::reload::Renew;

const PACE: Pace = Pace {
    look: std::time::Duration::from_millis(50),
    spread: std::time::Duration::from_millis(50),
};
const LIMIT: std::time::Duration = std::time::Duration::from_secs(20);
const TEN_YEARS: Duration = Duration::days(3_650);

/// A clock that jumps.
#[derive(Debug, Default)]
struct Jumping(AtomicI64);

impl Jumping {
    fn jump(&self, by: Duration) {
        self.0.store(by.whole_seconds(), Ordering::Relaxed);
    }
}

impl TimeProvider for Jumping {
    fn current_time(&self) -> Option<UnixTime> {
        let now = OffsetDateTime::now_utc().unix_timestamp() + self.0.load(Ordering::Relaxed);
        let since_1970 = std::time::Duration::from_secs(u64::try_from(now).ok()?);
        Some(UnixTime::since_unix_epoch(since_1970))
    }
}

fn node(dir: &Path, name: &str) -> (&'static PeerTls, Arc<Jumping>) {
    let clock = Arc::new(Jumping::default());
    let (files, of) = (files(dir, name), ("shop", name));
    let opened = PeerTls::open_by(clock.clone(), PACE, Enforcement::Require, files, of, &[]);
    (Box::leak(Box::new(opened.unwrap())), clock)
}

async fn carries(from: &mut (impl AsyncWrite + Unpin), to: &mut (impl AsyncRead + Unpin)) -> bool {
    let mut heard = [0; 5];
    from.write_all(b"hello").await.is_ok()
        && from.flush().await.is_ok()
        && to.read_exact(&mut heard).await.is_ok()
}

async fn stands((accepted, dialled): &mut (Connection, Link)) -> bool {
    carries(accepted, dialled).await && carries(dialled, accepted).await
}

/// Why this end of a connection is cut.
async fn cut(end: &mut (impl AsyncRead + Unpin)) -> String {
    let mut heard = [0; 5];
    let read = tokio::time::timeout(LIMIT, end.read(&mut heard)).await;
    let error: io::Error = read.expect("it is cut").expect_err("not by the other end");
    error.to_string()
}

/// Trusts these CAs from now on.
fn trust(node: &PeerTls, dir: &Path, authorities: &[&Path]) {
    let read = |dir: &&Path| std::fs::read(dir.join("ca.crt")).unwrap();
    let all: Vec<u8> = authorities.iter().flat_map(read).collect();
    std::fs::write(dir.join("ca.crt"), all).unwrap();
    node.renew();
    assert!(!node.problem().is_some_and(|why| why.contains("a CA that")));
}

#[tokio::test]
async fn connections_to_and_from_a_peer_that_is_no_longer_trusted_are_closed() {
    let dir = TempDir::new().unwrap();
    let (old, new) = (dir.path().join("old"), dir.path().join("new"));
    authority(&old, "shop");
    authority(&new, "shop");
    let ((n1, _), (n2, _)) = (node(&old, "n1"), node(&old, "n2"));
    let mut called_by_n2 = reception(n1, n2).await.unwrap();
    let mut called_by_n1 = reception(n2, n1).await.unwrap();
    trust(n1, &old.join("n1"), &[&old, &new]);
    for file in ["tls.crt", "tls.key"] {
        std::fs::copy(new.join("n1").join(file), old.join("n1").join(file)).unwrap();
    }
    n1.renew();
    assert!(stands(&mut called_by_n2).await && stands(&mut called_by_n1).await);

    trust(n1, &old.join("n1"), &[&new]);
    for why in [
        cut(&mut called_by_n2.0).await,
        cut(&mut called_by_n1.1).await,
    ] {
        assert!(why.contains("a CA that this node does not trust"), "{why}");
    }
}

#[tokio::test]
async fn a_certificate_that_ends_takes_its_connections_along() {
    let dir = TempDir::new().unwrap();
    authority(dir.path(), "shop");
    replace_certificate(dir.path(), "n2", |_| {});
    let ((n1, clock), (n2, _)) = (node(dir.path(), "n1"), node(dir.path(), "n2"));
    let mut link = reception(n1, n2).await.unwrap();
    clock.jump(Duration::days(2));
    let why = cut(&mut link.0).await;
    assert!(why.contains("has expired"), "{why}");
}

#[tokio::test]
async fn a_clock_ten_years_off_breaks_no_open_link_and_is_named() {
    for (jump, word) in [(TEN_YEARS, "has expired"), (-TEN_YEARS, "not valid yet")] {
        let dir = TempDir::new().unwrap();
        let (ours, other) = (dir.path().join("ours"), dir.path().join("other"));
        authority(&ours, "shop");
        authority(&other, "shop");
        let ((n1, clock), (n2, _)) = (node(&ours, "n1"), node(&ours, "n2"));
        let (n3, _) = node(&other, "n2");
        trust(n1, &ours.join("n1"), &[&ours, &other]);
        trust(n3, &other.join("n2"), &[&ours, &other]);
        let mut called = reception(n1, n2).await.unwrap();
        let mut calls = reception(n2, n1).await.unwrap();
        let mut stranger = reception(n1, n3).await.unwrap();

        clock.jump(jump);
        // Who is trusted counts all the same.
        trust(n1, &ours.join("n1"), &[&ours]);
        let why = cut(&mut stranger.0).await;
        assert!(why.contains("a CA that"), "{why}");
        for _look in 0..4 {
            assert!(stands(&mut called).await && stands(&mut calls).await);
            tokio::time::sleep(PACE.look + PACE.spread).await;
        }
        assert!(stands(&mut called).await && stands(&mut calls).await);
        let problem = n1.problem().expect("an alarm");
        assert!(
            problem.contains(word) && problem.contains("clock says"),
            "{problem}"
        );
        assert!(reception(n1, n2).await.is_err(), "a new one");
        assert!(reception(n2, n1).await.is_err(), "a new one");
    }
}
