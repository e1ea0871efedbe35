//! Checks the certificates of open peer connections again.
//!
//! A certificate is verified at the handshake. Later it may expire, or its CA may be removed because a key was
//! stolen. So each connection is verified periodically, and closed if a new handshake would fail. Closing is delayed:
//! otherwise all peers would reconnect at once, and other nodes may reload their files a little later than this one.
//!
//! **The clock may be wrong.** If this node's own certificate has also expired, or is not valid yet, either the clock
//! has jumped or no certificate was renewed. Closing every connection would help in neither case, since none could be
//! opened again. Validity periods are then ignored, and the alarm `tls_cert` reports the problem.

use std::io;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tidegate_replica::link::Link;
use tidegate_replica::source::caller::Caller;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;
use tonic::transport::server::Connected;

use super::explain::explain;
use super::peers::PeerTls;

/// When connections are judged, and cut.
#[derive(Debug, Clone, Copy)]
pub struct Pace {
    /// Each is judged this often.
    pub look: Duration,
    /// One that may not stand is cut at some moment within this time.
    pub spread: Duration,
}

impl Default for Pace {
    fn default() -> Self {
        Self {
            look: Duration::from_secs(10),
            spread: Duration::from_secs(60),
        }
    }
}

/// What the other end has shown, and when.
pub(super) struct Shown {
    /// Its certificate, and those between it and a CA.
    pub chain: Vec<CertificateDer<'static>>,
    /// Whom this node dialled; `None` when it was dialled.
    pub dialled: Option<ServerName<'static>>,
    /// Its certificate was accepted at this moment.
    pub since: UnixTime,
}

/// A connection with another node, whichever node made it.
pub struct Connection {
    link: Link,
    /// Where it is told why it ends; nothing ends one without TLS.
    cut: Option<oneshot::Receiver<String>>,
    /// Who is at the other end, if that one made it.
    pub(super) caller: Caller,
    _counted: Counted,
}

/// One of so many.
struct Counted(&'static AtomicU64);

impl Counted {
    fn among(all: &'static AtomicU64) -> Self {
        all.fetch_add(1, Ordering::Relaxed);
        Self(all)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Connection {
    /// In clear text.
    pub(super) fn plain(link: Link, caller: Caller, tls: &'static PeerTls) -> Self {
        Self {
            link,
            cut: None,
            caller,
            _counted: Counted::among(&tls.counts.plain_links),
        }
    }

    /// With TLS. It is judged for as long as it stands; `who` is there, for the log.
    pub(super) fn secured(
        link: Link,
        caller: Caller,
        (who, shown): (String, Shown),
        tls: &'static PeerTls,
    ) -> Self {
        let (cut, told) = oneshot::channel();
        tokio::spawn(watch(tls, shown, who, cut));
        Self {
            link,
            cut: Some(told),
            caller,
            _counted: Counted::among(&tls.counts.tls_links),
        }
    }
}

async fn watch(tls: &'static PeerTls, shown: Shown, who: String, mut cut: oneshot::Sender<String>) {
    let Pace { look, spread } = tls.pace;
    while stands_for(look, &mut cut).await {
        if tls.objection(&shown).is_none() {
            continue;
        }
        if stands_for(spread.mul_f64(chance()), &mut cut).await
            && let Some(why) = tls.objection(&shown)
        {
            tracing::info!("closing a peer connection: {who} {why}");
            cut.send(format!("{who} {why}")).ok();
            return;
        }
    }
}

/// Waits for so long; false when the connection ends before.
async fn stands_for(time: Duration, cut: &mut oneshot::Sender<String>) -> bool {
    tokio::select! {
        () = tokio::time::sleep(time) => true,
        () = cut.closed() => false,
    }
}

/// Between 0 and 1.
fn chance() -> f64 {
    f64::from(getrandom::u32().unwrap_or_default()) / f64::from(u32::MAX)
}

impl PeerTls {
    /// Why the other end would not be let in now: the rest of a sentence about it.
    pub(super) fn objection(&self, shown: &Shown) -> Option<String> {
        let material = self.material();
        let at = match material.is_out_of_time() {
            true => shown.since,
            false => self.now(),
        };
        material.judge(shown, at).err().map(|error| explain(&error))
    }
}

impl Connected for Connection {
    type ConnectInfo = Caller;

    fn connect_info(&self) -> Caller {
        self.caller.clone()
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if let Poll::Ready(read) = Pin::new(&mut self.link).poll_read(context, buffer) {
            return Poll::Ready(read);
        }
        // A reader comes here again and again, however much there is to read.
        let Some(cut) = &mut self.cut else {
            return Poll::Pending;
        };
        let why = ready!(Pin::new(cut).poll(context));
        let why = why.unwrap_or_else(|_| "its certificate is no longer being checked".to_owned());
        // A remaining holder of this can neither send nor receive from now on.
        (self.cut, self.link) = (None, Box::new(tokio::io::empty()));
        Poll::Ready(Err(io::Error::new(io::ErrorKind::ConnectionAborted, why)))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.link).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.link).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.link.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.link).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.link).poll_shutdown(context)
    }
}
