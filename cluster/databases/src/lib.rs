//! Named databases: many in one cluster, beside `default` (ADR 350).
//!
//! Each is a data directory of its own, replicated and checked by the code that serves `default`. This crate decides which
//! of them exist, which are open, and whom their writes wait for.
//!
//! Each folder has one owner, and imports only the folders above it in this table (ADR 369). `.ci/check-crates.py` reads
//! the table, and enforces that order.
//!
//! | folder | contents |
//! |---|---|
//! | `model` | values and rules, without I/O |
//! | `peers` | connections to other nodes, and their messages |
//! | `host` | this node's directories, and the ledger |
//! | `local` | open databases, and their places |
//! | `catalog` | the view, and commits of the catalog |
//! | `replication` | the term, the link to the primary, and checks |
//! | `archive` | the progress of the archives |
//! | `lifecycle` | creations, forks, imports, drops and expiry |
//! | `routing` | the ways to names and to shards |
//! | `membership` | the list of shards, and trust after a loss |
//! | `moves` | moves, and incoming copies |
//! | `status` | reports for operators |
//! | `orders` | the way of an operator's order |
//! | `service` | answers to other nodes |
//! | `databases` | [`Databases`], which composes the others |
//!
//! Internal to Tidegate.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod archive;
pub mod catalog;
mod databases;
mod host;
mod lifecycle;
mod local;
mod membership;
mod model;
mod moves;
mod orders;
mod peers;
mod replication;
mod routing;
mod service;
pub mod shards;
mod status;

pub use archive::offline as archived;
pub use databases::Databases;
pub use host::parts::Parts;
pub use host::{files, tally};
pub use local::database::Database;
pub use local::demand::Hold;
pub use model::migration_text;
pub use model::name::{DEFAULT, Id, Name};
pub use model::{ledger, load};
pub use peers::messages::{Done, Order};
pub use peers::tenant_orders::TokenOrder;
pub use status::{bodies, replica_status as standing, report};
