//! Accepts connections of MySQL's clients: from a port, and from a socket on this machine.
//!
//! A client that comes when all places are taken is told so at once, with MySQL's number for it. Each worker of a
//! PHP server holds a connection for as long as its page takes, so there are many, and most are idle.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tidegate_access::sockets::accept;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::packet::Packets;
use tidegate_mysql_wire::reply;
use tidegate_node::capacity::{self, Descriptor};
use tidegate_node::tasks::Tasks;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, UnixListener};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::MysqlServer;
use super::counts::COUNTS;
use super::handshake::{Link, enter};
use super::vanishing::Watched;

/// A client that is turned away listens for so long at most.
const TOLD_MAX: Duration = Duration::from_secs(2);
/// So many are told why at once; others are closed without a word.
const TOLD_AT_ONCE: usize = 64;

/// A place among the connections, given back when dropped.
pub struct Place {
    _permit: OwnedSemaphorePermit,
    _descriptor: Descriptor,
}

impl Drop for Place {
    fn drop(&mut self) {
        COUNTS.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Serves until shutdown begins. Open connections then finish their statement.
pub async fn serve(
    server: Arc<MysqlServer>,
    port: Option<TcpListener>,
    socket: Option<UnixListener>,
    tasks: Tasks,
) -> io::Result<()> {
    let places = Arc::new(Semaphore::new(server.config.connections_max));
    let told = Arc::new(Semaphore::new(capacity::refusals_max(TOLD_AT_ONCE)));
    let stopping = tasks.stopping();
    loop {
        let (link, host): (Box<dyn Link>, String) = tokio::select! {
            (link, address) = accept(|| from(port.as_ref(), TcpListener::accept)) => {
                if let Err(error) = link.set_nodelay(true) {
                    tracing::debug!(%error, "TCP_NODELAY");
                }
                (Box::new(Watched::new(link)), address.ip().to_canonical().to_string())
            }
            (link, _) = accept(|| from(socket.as_ref(), UnixListener::accept)) => {
                (Box::new(link), "localhost".to_owned())
            }
            () = stopping.cancelled() => return Ok(()),
        };
        match (places.clone().try_acquire_owned(), Descriptor::take()) {
            (Ok(permit), Some(descriptor)) => {
                let others = COUNTS.connections.fetch_add(1, Ordering::Relaxed);
                COUNTS
                    .connections_most
                    .fetch_max(others + 1, Ordering::Relaxed);
                COUNTS.accepted.fetch_add(1, Ordering::Relaxed);
                let place = Place {
                    _permit: permit,
                    _descriptor: descriptor,
                };
                tasks.spawn_short(enter(server.clone(), link, host, place));
            }
            (place, _) => {
                let limit = place.map_or("mysql.connections_max", |_| capacity::exhausted());
                if let Ok(permit) = told.clone().try_acquire_owned() {
                    tasks.spawn_short(turn_away(link, limit, permit));
                }
            }
        }
    }
}

/// What a listener accepts, if there is one.
async fn from<'a, L, F: Future>(
    listener: Option<&'a L>,
    accept: impl FnOnce(&'a L) -> F,
) -> F::Output {
    match listener {
        Some(listener) => accept(listener).await,
        None => std::future::pending().await,
    }
}

/// In place of the greeting.
async fn turn_away(mut link: Box<dyn Link>, limit: &'static str, _told: OwnedSemaphorePermit) {
    let mut packets = Packets::from(0);
    let message = format!("Too many connections ({limit})");
    reply::failed(&mut packets, &MysqlError::of(errors::CON_COUNT, message));
    let told = link.write_all(&packets.leave()).await;
    if told.is_ok() {
        link.shutdown().await.ok();
        let mut rest = [0; 256];
        let gone = tokio::io::AsyncReadExt::read(&mut link, &mut rest);
        tokio::time::timeout(TOLD_MAX, gone).await.ok();
    }
}
