//! How soon a lost packet between nodes is sent again.
//!
//! Linux waits for the round trip plus at least 200 ms. A synchronous write is often the only packet under way, so
//! no later one reveals its loss, and every writer waits that long. Since Linux 6.15 a socket can lower the minimum.
//! The timer still follows the measured round trip and its variation, so a slow link is not flooded.

use std::os::fd::AsFd;

use nix::sys::socket::setsockopt;
use nix::{libc, setsockopt_impl, sockopt_impl};

/// From `linux/tcp.h`.
const TCP_RTO_MIN_US: libc::c_int = 45;
const TCP_DELACK_MAX_US: libc::c_int = 46;

/// The kernel refuses less than two of its ticks, which last 1 to 10 ms.
const MICROSECONDS: [usize; 2] = [8_000, 20_000];

sockopt_impl!(
    /// The least time after which a packet is sent again, in microseconds.
    MinimumTimeout,
    SetOnly,
    libc::IPPROTO_TCP,
    TCP_RTO_MIN_US,
    usize
);
sockopt_impl!(
    /// The longest time for which an acknowledgement is delayed, in microseconds.
    AcknowledgementDelay,
    SetOnly,
    libc::IPPROTO_TCP,
    TCP_DELACK_MAX_US,
    usize
);

/// Lowers the timeout where the kernel allows it. Connections inherit it from their listener.
pub fn shorten_timeout(socket: &impl AsFd) {
    for delay in MICROSECONDS {
        // A delayed acknowledgement must not be taken for a loss.
        if setsockopt(socket, AcknowledgementDelay, &delay).is_ok() {
            setsockopt(socket, MinimumTimeout, &(delay * 3 / 2)).ok();
            return;
        }
    }
}
