//! Which node is the primary: roles, the admin commands that change them, and automatic failover.
//!
//! | module | contents |
//! |---|---|
//! | [`roles`] | entering and leaving a role; promotion, switchover and split brain detection |
//! | [`orders`] | the admin commands that change a role |
//! | [`named`] | what both need to know of named databases |
//! | [`compaction`] | automatic compaction, for which the primary gives out turns |
//! | [`control`] | managed clusters: membership, elections and leases, on Raft |
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod compaction;
pub mod control;
pub mod named;
pub mod orders;
pub mod roles;
