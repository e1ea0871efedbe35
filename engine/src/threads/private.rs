//! Private copies, on which concurrent transactions run each statement once (ADR 476).
//!
//! A **private copy** reads the pages of one commit, its **base**, and keeps a transaction's writes in its page cache.
//! It is only a cache of the journal, which is replayed on the writer at COMMIT, and it may be taken away at any time
//! between two statements. A statement that could tell the base from the newest commit first has the copy **rebased**:
//! the journal is replayed on a new base.
//!
//! `moments` supplies the pages of a base, `changes` knows what was committed since, and `pool` owns the copies.
//! `stage` keeps their statements apart from the writer's, and `running` runs one. `own_rows` fills a copy that
//! shows a first snapshot.

pub(crate) mod changes;
pub(crate) mod moments;
pub(crate) mod own_rows;
pub(crate) mod pool;
pub(crate) mod running;
pub(crate) mod stage;
