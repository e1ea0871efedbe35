//! Access control: TLS, certificates and tokens, and reloading them without a restart.
//!
//! | module | contents |
//! |---|---|
//! | [`tls`], [`sockets`] | TLS between nodes and for clients; accepting connections |
//! | [`auth`] | tokens, JWTs and roles |
//! | [`routes`] | the table of HTTP routes |
//! | [`enforcement`] | whether TLS and tokens are required or only preferred |
//! | [`reload`], [`files`] | reloading those files in a node, and editing them from a command |
//! | [`text`], [`owner`] | the encodings of those files, and the owner of new ones |
//! | [`expiry`] | when to warn that a certificate or token expires |
//! | [`log_throttle`] | a rate limit for log lines that clients can cause |
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod auth;
pub mod enforcement;
pub mod expiry;
pub mod files;
pub mod log_throttle;
pub mod owner;
pub mod reload;
pub mod routes;
pub mod sockets;
pub mod text;
pub mod tls;
