//! The threads that run statements, and what they share.

pub(crate) mod access;
mod acks;
pub(crate) mod cancel;
pub(crate) mod checkpoint;
pub(crate) mod clearing;
pub(crate) mod commit;
mod commit_group;
mod counts;
mod dependents;
pub(crate) mod describing;
mod drop_column;
mod evictions;
pub(crate) mod facts;
#[cfg(test)]
mod facts_tests;
mod generated;
mod group;
pub(crate) mod handing;
pub mod idempotency;
mod ids;
mod images;
pub(crate) mod inline_reads;
pub(crate) mod jobs;
pub(crate) mod journal;
pub(crate) mod keeper;
mod key_order;
pub(crate) mod keys;
pub(crate) mod known;
mod legacy_rename;
pub(crate) mod loan;
pub(crate) mod members;
mod named;
mod passing;
pub(crate) mod queue;
pub(crate) mod read_queue;
pub(crate) mod reader;
pub(crate) mod rebuilds;
pub(crate) mod remake;
mod replay;
mod rows;
pub(crate) mod shared;
mod size_limit;
pub(crate) mod statement;
pub(crate) mod step;
pub(crate) mod suspendable;
mod touched;
mod transaction;
pub(crate) mod transaction_link;
pub(crate) mod transaction_pool;
mod transaction_thread;
pub(crate) mod transactions;
pub(crate) mod view_tables;
mod write;
pub(crate) mod writer;

#[doc(hidden)]
pub use idempotency as once;
