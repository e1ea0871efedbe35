//! `tidegate-replica`: replication from one node to another.
//!
//! A **source** reads batches from its change log and sends them; a **follower** applies them. Both begin by
//! comparing their epoch histories, and a consistency check (a *pass*) proves that they hold the same rows. Decisions
//! are made by functions without I/O that take the time as an argument; the loops around them only read, send and
//! wait.
//!
//! | module | contents |
//! |---|---|
//! | [`ids`], [`history`], [`standing`] | node and cluster ids, epochs, and which node may replicate from which |
//! | [`source`] | the sending side: handshake, stream, snapshots, and change log retention |
//! | [`follower`] | the receiving side: connecting, receiving and applying |
//! | [`proof`] | the convergence gate: consistency checks and their verdicts |
//! | [`archive`] | the same batches, written to and replayed from a backup archive |
//! | [`sessions`] | client sessions forwarded to the primary |
//! | [`wire`], `parts`, [`dial`], `channels`, [`link`], [`resolver`], [`retransmission`] | validated messages, connections and DNS |
//! | `condition`, `lineage` | what a damaged copy tells its peers, and what identifies it when it cannot be read |
//! | `previous_release` | what is sent or read only for peers of 0.5.0 |
//! | [`intake`], [`lag`], [`backoff`], [`promise`] | stream validation, lag, retry delays and epoch fencing |
//!
//! Limits and intervals are in [`settings`]. Membership, leases, HTTP and configuration files belong to other crates.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod archive;
pub mod backoff;
pub mod channels;
mod condition;
pub mod dial;
pub mod error;
pub mod follower;
pub mod history;
pub mod ids;
pub mod intake;
pub mod lag;
pub mod lineage;
pub mod link;
mod parts;
pub mod previous_release;
pub mod promise;
pub mod proof;
pub mod questions;
pub mod resolver;
pub mod retransmission;
pub mod rounds;
pub mod sessions;
pub mod settings;
pub mod source;
pub mod standing;
pub mod wire;

pub use error::{Error, Result};
