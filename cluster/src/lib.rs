//! `tidegate`: the daemon and its commands.
//!
//! Composes the other crates: who is who, may this node serve, and the doors for clients
//! and operators. It alone reads configuration, environment and signals.
//!
//! | room | what |
//! |---|---|
//! | [`daemon`], [`tasks`], `signals`, `sockets`, `error`, [`telemetry`] | a node from its start to its ordered end |
//! | [`config`], [`autosize`], `options`, `scratch` | what it is told, and what it finds out about its machine |
//! | [`front`] | the doors for clients: listener, protocol, and the session that runs their statements here or at the primary |
//! | [`roles`], [`orders`], [`identity`], [`history`], [`mounted`] | being a primary or a replica, what other nodes say about that, and changing it |
//! | [`guards`], [`tls`], [`auth`], [`demand`], [`renewed`], `news` | who gets in: certificates and tokens, and new ones without a restart |
//! | [`control`] | managed clusters: a majority decides who leads |
//! | [`status`], `monitor`, [`health`], [`metrics`] | what the node knows of itself, and whom it tells |
//! | [`backup`] | a committed state with what proves it, and back |
//! | [`admin`], [`cli`] | operators: the calls, and the commands that make them |

pub mod admin;
pub mod auth;
pub mod autosize;
pub mod backup;
mod blocking;
pub mod cli;
pub mod config;
pub mod control;
pub mod daemon;
pub mod demand;
mod error;
pub mod front;
pub mod guards;
pub mod health;
pub mod history;
pub mod identity;
pub mod metrics;
mod monitor;
pub mod mounted;
mod news;
mod options;
pub mod orders;
pub mod renewed;
pub mod roles;
mod scratch;
mod signals;
mod sockets;
pub mod status;
pub mod tasks;
pub mod telemetry;
pub mod tls;
mod unfinished;

// Where programs written against the first release look for these.
#[doc(hidden)]
pub use front::session as forward;
#[doc(hidden)]
pub use roles::{meeting, peers, promotion, role};
#[doc(hidden)]
pub use status::{duty, readiness};
