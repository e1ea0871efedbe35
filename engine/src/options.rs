//! What an engine may use: every bound of the served core, with its default.
//!
//! The daemon derives some of them from the machine's limits; the engine itself reads no
//! configuration. All fields are public and plain: build one with [`Options::new`] and
//! change what you need.

use std::path::PathBuf;
use std::time::Duration;

use crate::lease::Lease;
use crate::protocol::Members;
use crate::statement_gate::Limits;
use crate::store::{CACHE_KIB_DEFAULT, Synchronous};
use crate::streaming;

/// Settings of an engine.
#[derive(Debug, Clone)]
pub struct Options {
    /// The data directory.
    pub data_dir: PathBuf,
    /// Replicas that must hold a commit before it is answered; see `acks`.
    pub ack: usize,
    /// Replicas that a commit should wait for besides, and does not because they are away. Answers are
    /// counted then.
    pub ack_missing: usize,
    /// Although `ack` is zero, a commit waits for the replicas that are attached, and goes on when they are gone.
    pub awaits_attached: bool,
    /// A commit that they do not hold after this time is answered as indeterminate.
    pub ack_wait_max: Duration,
    /// Until when this node may answer as the primary; see `lease`.
    pub lease: Lease,
    /// These are the other members of the cluster, with their protocols.
    pub members: Members,
    /// How durable a commit is when it is answered.
    pub synchronous: Synchronous,
    /// Page cache of each connection, in KiB.
    pub cache_kib: u32,
    /// Whether sessions start with foreign keys enforced.
    pub foreign_keys: bool,
    /// Long reads that run at once. About as many threads again are kept for shorter ones.
    pub readers: usize,
    /// Threads of the asking runtime that a disk which hangs may hold. One short read more than that runs at once where
    /// it arrives, each with a connection; none with 0. See `threads::here`.
    pub reads_here: usize,
    /// Reads that may wait for a reader, in each class; one more is refused as overloaded.
    pub read_queue_max: usize,
    /// A read that waited this long, for a reader or for memory, is answered as overloaded.
    pub read_wait_max: Duration,
    /// Interactive transactions open at once; one more is refused as overloaded.
    pub transactions_max: usize,
    /// Writes that may wait for the writer; one more is refused as overloaded.
    pub write_queue_max: usize,
    /// Bytes of SQL and parameters that may wait for the writer.
    pub queue_bytes_max: usize,
    /// Statements in one group commit.
    pub group_statements_max: usize,
    /// Bytes of SQL and parameters in one group commit.
    pub group_bytes_max: usize,
    /// A group that has run this long takes no further statement; the rest goes into the next.
    pub group_time_max: Duration,
    /// A read, or a statement of an interactive transaction, is stopped after this time.
    pub statement_time_max: Duration,
    /// A write outside a transaction is stopped after this time: it holds up everybody.
    pub write_time_max: Duration,
    /// A write that waited this long for the write lock is answered as overloaded, unexecuted.
    pub permit_wait_max: Duration,
    /// An interactive transaction without the write lock may be idle this long.
    pub transaction_idle_max: Duration,
    /// An interactive transaction that holds the write lock may be idle this long.
    pub transaction_permit_idle_max: Duration,
    /// An interactive transaction may last this long in all.
    pub transaction_time_max: Duration,
    /// The idle limit also ends the holder of MySQL's row and table locks.
    pub ends_idle_holders: bool,
    /// The limit for the whole transaction does so too.
    pub ends_old_holders: bool,
    /// Bytes of pages that one transaction may change, a client's or a batch on a replica. Its
    /// COMMIT costs up to twice as much memory, but no more than a quarter of a limit that is set.
    pub transaction_bytes_max: u64,
    /// Bytes of values in one result; a larger one is an error.
    pub result_bytes_max: usize,
    /// A write-ahead log of this size is checkpointed as soon as readers let it.
    pub wal_checkpoint_bytes: u64,
    /// A write-ahead log of this size is checkpointed at once: reads that stand in the way
    /// are interrupted, open read transactions rolled back.
    pub wal_bytes_max: u64,
    /// How long a checkpoint waits for the reads inside before it gives up or interrupts.
    pub checkpoint_drain_max: Duration,
    /// A primary with nothing to do for this long checkpoints what is left.
    pub checkpoint_idle: Duration,
    /// Streamed results and lasting snapshots have these limits.
    pub streaming: streaming::Limits,
    /// A word in double quotes that names no column is an error, unless the database has a setting of its own.
    pub strict_quotes: bool,
    /// A write to the history of migrations needs the right to change the schema.
    pub protects_migrations: bool,
    /// Replicas sync a commit while the primary does; see `overlap`.
    pub overlaps_syncs: bool,
    /// The pages of the database file have checksums.
    pub checksums: bool,
    /// An archive is to receive every commit.
    pub is_archived: bool,
    /// A statement of a client that takes this long is logged.
    pub slow_statement: Duration,
    /// `DELETE FROM t` frees the pages of a table that has at least so many rows. Only tests change it.
    pub cleared_rows_min: u32,
    /// Bounds of the statement gate.
    pub limits: Limits,
}

impl Options {
    pub(crate) fn open_store(&self) -> crate::error::Result<crate::store::Store> {
        crate::store::Store::open_as(
            &self.data_dir,
            self.synchronous,
            self.cache_kib,
            Some(self.checksums),
        )
    }

    /// The defaults, for a data directory.
    pub fn new(data_dir: impl Into<PathBuf>) -> Self {
        Self {
            data_dir: data_dir.into(),
            ack: 0,
            ack_missing: 0,
            awaits_attached: false,
            ack_wait_max: Duration::from_secs(5),
            lease: Lease::unlimited(),
            members: Members::none(),
            synchronous: Synchronous::Full,
            cache_kib: CACHE_KIB_DEFAULT,
            foreign_keys: true,
            readers: 4,
            reads_here: 1,
            read_queue_max: 1_024,
            read_wait_max: Duration::from_secs(10),
            transactions_max: 64,
            write_queue_max: 4_096,
            queue_bytes_max: 64 << 20,
            group_statements_max: 512,
            group_bytes_max: 4 << 20,
            group_time_max: Duration::from_millis(25),
            statement_time_max: Duration::from_secs(30),
            write_time_max: Duration::from_secs(10),
            permit_wait_max: Duration::from_secs(30),
            transaction_idle_max: Duration::from_secs(30),
            transaction_permit_idle_max: Duration::from_secs(5),
            transaction_time_max: Duration::from_secs(60),
            ends_idle_holders: false,
            ends_old_holders: false,
            transaction_bytes_max: 1 << 30,
            result_bytes_max: 64 << 20,
            wal_checkpoint_bytes: 4 << 20,
            wal_bytes_max: 64 << 20,
            checkpoint_drain_max: Duration::from_millis(200),
            checkpoint_idle: Duration::from_secs(1),
            streaming: streaming::Limits::DEFAULT,
            strict_quotes: true,
            checksums: true,
            is_archived: false,
            slow_statement: Duration::MAX,
            protects_migrations: false,
            overlaps_syncs: false,
            cleared_rows_min: crate::log::logged::CLEARED_ROWS_MIN,
            limits: Limits::default(),
        }
    }
}
