//! Named databases: many in one cluster, beside `default` (ADR 350).
//!
//! Each is a data directory of its own, replicated and checked by the code that serves `default`. This crate decides which
//! of them exist, which are open, and whom their writes wait for.
//!
//! | module | contents |
//! |---|---|
//! | `databases`, `host` | the databases of one node, and what they share |
//! | `name`, [`catalog`], `cataloging`, `orders` | which databases exist; reading and changing that |
//! | [`ledger`] | where each stands on each node, and what follows from that. No I/O |
//! | `database`, `demand`, `places` | one database; who wants it open; the limit on open ones |
//! | [`files`] | the directories, and what is noted of a closed database |
//! | `wire`, `service`, `link` | calls between nodes: their bodies, the side that answers, and the replica's side |
//! | `chores`, `upkeep` | a replica's queue of databases to copy and verify; roles and clean-up |
//! | `elections`, [`report`] | answers for the control plane, and for operators |
//!
//! Internal to Tidegate.

pub mod catalog;
mod cataloging;
mod chores;
mod database;
mod databases;
mod demand;
mod elections;
mod error;
pub mod files;
mod host;
pub mod ledger;
mod link;
mod name;
mod orders;
mod places;
pub mod report;
mod service;
mod upkeep;
mod wire;

pub use database::Database;
pub use databases::Databases;
pub use demand::Hold;
pub use host::Parts;
pub use name::{DEFAULT, Id, Name};
pub use wire::{Done, Order};
