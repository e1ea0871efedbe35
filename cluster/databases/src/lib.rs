//! Named databases: many in one cluster, beside `default` (ADR 350).
//!
//! Each is a data directory of its own, replicated and checked by the code that serves `default`. This crate decides which
//! of them exist, which are open, and whom their writes wait for.
//!
//! | module | contents |
//! |---|---|
//! | `databases`, `host`, `threads` | the databases of one node, and what they share |
//! | `name`, [`catalog`], `cataloging`, `orders` | which databases exist; reading and changing that |
//! | [`ledger`] | where each stands on each node, and what follows from that. No I/O |
//! | `database`, `demand`, `places` | one database; who wants it open; the limit on open ones |
//! | [`files`] | the directories, and what is noted of a closed database |
//! | `wire`, `service`, `link` | calls between nodes: their bodies, the side that answers, and the replica's side |
//! | `feeds` | the change feeds that have subscribers |
//! | `chores`, `upkeep` | a replica's queue of databases to copy and verify; roles and clean-up |
//! | `archiving`, `archive_book`, [`archived`] | writing the archives; how far they are; restoring them offline |
//! | `copies`, `importing`, `uploads`, `on_demand` | forks, restores, imports and backups in a running cluster |
//! | `elections`, `compacting`, [`report`] | answers for the control plane, and for operators |
//! | [`shards`] | several clusters behind one set of names, and moves between them |
//! | `inspecting` | the checks and repairs that operators ask for |
//! | [`standing`], [`tally`], [`load`] | the replicas' states and lags; counters and rates that outlast an opening |
//!
//! Internal to Tidegate.

mod archive_book;
pub mod archived;
mod archiving;
pub mod catalog;
mod cataloging;
mod chores;
mod compacting;
mod copies;
mod database;
mod databases;
mod demand;
mod elections;
mod enabling;
mod error;
mod feeds;
pub mod files;
mod host;
mod importing;
mod inspecting;
pub mod ledger;
mod link;
pub mod load;
mod name;
mod on_demand;
mod orders;
mod patience;
mod places;
pub mod report;
mod service;
pub mod shards;
pub mod standing;
pub mod tally;
mod threads;
mod upkeep;
mod uploads;
mod wire;

pub use database::Database;
pub use databases::Databases;
pub use demand::Hold;
pub use host::Parts;
pub use name::{DEFAULT, Id, Name};
pub use uploads::check_import_size;
pub use wire::{Done, Order};
