//! What all parts of a node share: its configuration, identity and status, its tasks and its errors.
//!
//! | module | contents |
//! |---|---|
//! | [`config`], [`autosize`], [`capacity`], [`options`], [`scratch`], [`system_memory`] | configuration, and limits derived from the machine |
//! | [`identity`], [`history`], [`seen`] | this node's cluster and epochs, and what its peers last reported |
//! | [`mounted`], [`unfinished`] | the open database, and the marker of an incomplete restore or import |
//! | [`status`], [`underway`] | the node's status and readiness checks, and the progress of its copies |
//! | [`bodies`] | the JSON of the HTTP API, which nodes and commands share |
//! | `stderr` | the queue between a node and the reader of its log |
//! | `deadlines` | the threads of leases, Raft and probes |
//! | `exits` | the conditions of a node that keep its rows from leaving |
//! | [`archive_end`], [`convergence`] | judgements of an archive, and of an operator's consistency check |
//! | [`tasks`], [`threads`], [`blocking`], [`following`], [`error`] | supervised tasks, and fatal errors with their exit codes |
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

pub mod acknowledgement;
pub mod archive_end;
pub mod autosize;
pub mod blocking;
pub mod bodies;
pub mod capacity;
pub mod config;
pub mod convergence;
pub mod deadlines;
pub mod error;
pub mod exits;
pub mod following;
pub mod history;
pub mod identity;
pub mod mounted;
pub mod options;
pub mod privacy;
pub mod scratch;
pub mod seen;
pub mod status;
pub mod stderr;
pub mod system_memory;
pub mod tasks;
pub mod threads;
pub mod underway;
pub mod unfinished;
