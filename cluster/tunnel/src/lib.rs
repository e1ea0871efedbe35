//! Tunnels: byte streams from the node that a client talks to, the **entry node**, to the primary of another shard,
//! or to a member of its own.
//!
//! | module | contents |
//! |---|---|
//! | `stream` | one end of a tunnel |
//! | `tunnels`, `accepting` | opening tunnels over shared connections; the peer listener's service |
//! | `routes`, `gateway`, `pool`, `pieces` | HTTP at the entry node: which requests travel, and how |
//! | `syncing` | the requests of embedded replicas, which only a primary answers |
//! | `members` | the requests that name a node |
//! | `sockets` | WebSockets at the entry node |
//! | `messages`, `owner` | what is said for both, and the node that answers |
//!
//! Internal to Tidegate.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod accepting;
mod gateway;
mod members;
mod messages;
mod owner;
mod pieces;
mod pool;
mod routes;
mod sockets;
mod stream;
mod syncing;
mod tunnels;

pub use gateway::{Dispatched, Gateway, is_for_rows};
pub use members::{Addressee, Wish, sign};
pub use stream::Tunnel;
pub use syncing::is_sync_route;
pub use tunnels::{HEAD_BYTES_MAX, Protocol, Tunnels};
