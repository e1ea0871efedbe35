//! Shards: several clusters behind one set of names (ADR 351).
//!
//! Every name has one **home** shard at a time, whether or not a database has the name. Only the home can pass it on, by
//! a commit in its own catalog that raises the name's number. Whatever else a shard knows of a name is a hint, and of two
//! records the one with the higher number is right.
//!
//! | module | contents |
//! |---|---|
//! | [`map`], [`travel`] | the catalog's records of shards, names and moves. No I/O |
//! | [`rules`] | every change of a name's home. No I/O |
//! | `calls`, `calling`, `answering` | what shards say to each other |
//! | `book` | what a node keeps in memory only |
//! | `locating`, `placing` | finding a name's home; taking orders there |
//! | `membership` | adding, replacing, draining and removing shards |
//! | `keeping`, `comparing` | a primary's standing work; the way back after a loss |
//! | `leaving`, `arriving`, `intake` | a move at its source, at its target, and on each node of the target |
//! | `overview` | answers for operators |

mod answering;
mod arriving;
pub(crate) mod book;
mod calling;
pub(crate) mod calls;
mod comparing;
mod intake;
mod keeping;
mod leaving;
mod locating;
pub mod map;
mod membership;
mod overview;
mod placing;
pub mod rules;
pub mod travel;

pub use calling::Route;
pub use calls::{Capacity, Progress, ShardOrder};
pub use locating::{Location, Pass};
pub use overview::{ShardReport, ShardSummary};
