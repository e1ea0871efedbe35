//! Listening sockets, whatever is spoken on them.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};

/// Connections the kernel may hold before they are accepted.
const BACKLOG: i32 = 1_024;
/// Pause after a failed accept: without it, running out of files would spin a CPU.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// The kernel takes no further segment of a connection while so many of its bytes are unsent. The rest of a result stays
/// in the process, where it is counted and can be dropped. Bytes in flight are not limited, so a long link stays full.
const UNSENT_BYTES_MAX: u32 = 32 << 10;

/// Binds an address, so that a port in use is told before anything starts. Its connections inherit the limit on unsent bytes.
pub fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    let domain = socket2::Domain::for_address(address);
    let socket = socket2::Socket::new(domain, socket2::Type::STREAM, None)?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    if let Err(error) = socket.set_tcp_notsent_lowat(UNSENT_BYTES_MAX) {
        tracing::info!(%error, %address, "this system has no TCP_NOTSENT_LOWAT: its sockets may keep whole results");
    }
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    TcpListener::from_std(socket.into())
}

/// What `next` accepts. What keeps a connection from being accepted is told, and waited over.
pub async fn accept<T, F: Future<Output = std::io::Result<T>>>(next: impl Fn() -> F) -> T {
    loop {
        match next().await {
            Ok(accepted) => return accepted,
            Err(error) => {
                tracing::warn!(%error, "a connection could not be accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// True when the peer begins with a handshake of TLS. Waits for the first byte, and leaves it there.
pub async fn speaks_tls(socket: &TcpStream) -> std::io::Result<bool> {
    const HANDSHAKE_RECORD: u8 = 0x16;
    let mut first = [0];
    match socket.peek(&mut first).await? {
        0 => Err(std::io::Error::other(
            "closed the connection without sending anything",
        )),
        _ => Ok(first[0] == HANDSHAKE_RECORD),
    }
}
