//! Shards: several clusters behind one set of names (ADR 351).
//!
//! Every name has one **home** shard at a time, whether or not a database has the name. Only the home can pass it on, by
//! a commit in its own catalog that raises the name's number. Whatever else a shard knows of a name is a hint, and of two
//! records the one with the higher number is right.
//!
//! This module holds only the public names. `routing`, `membership` and `moves` do the work.

pub use crate::membership::rebalance::{PlannedMove, RebalanceShards, Rebalancing};
pub use crate::model::{map, rules, travel};
pub use crate::peers::shard_messages::{Capacity, Progress, ShardOrder};
pub use crate::routing::locations::{Location, Pass};
pub use crate::routing::primaries::Route;
pub use crate::status::shards::ShardReport;
