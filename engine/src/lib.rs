//! `tidegate-engine`: SQL, files, capture, the change log, apply and digests.
//!
//! A primary runs statements and logs what they touched; a range of that log, with the rows it
//! names, is a **batch**; applying the batch makes another copy equal. Everything here blocks, on
//! threads of its own, and knows nothing of the network, of peers or of configuration files.
//!
//! What needs no database is in three internal crates, which this one re-exports: `tidegate-sql` ([`value`],
//! [`error`], [`names`], [`ddl`]), `tidegate-gate` ([`statement_gate`]) and `tidegate-mysql-functions` ([`functions`]).
//!
//! | module | what |
//! |---|---|
//! | `engine`, `session`, `ending`, `rights`, `options`, `statement_options`, `result`, `error`, `cause`, `stats` | the public interface |
//! | `statement_gate`, `preflight`, `quotes` | which statements may run, and how they are rewritten |
//! | `threads`, `pool` | the threads that run them: one writer, readers, one for each open transaction |
//! | `locking` | isolation levels, the lock table, and waits for locks |
//! | `activity` | what each session is doing, kills, statement statistics and the slow query log |
//! | `memory`, `supervision` | the memory that results and running statements may take |
//! | `streaming` | results that are sent in pieces, and the snapshots of dumps |
//! | `log`, `change` | the change log, epoch records, and consistent read views |
//! | `batch`, `codec` | from the log to a batch, and from a batch to an equal copy |
//! | `schema`, `ddl`, `defaults`, `renewal` | tables, triggers, and their names and texts as they were declared |
//! | `checks` | digests for consistency checks, and integrity checks |
//! | `damage`, `sums` | page checksums, the scrub, and the record of damage |
//! | `snapshot`, `sqlite_file`, `progress` | snapshots, import and restore of whole databases |
//! | `mirror` | the schema and the generations of a mirror for embedded replicas |
//! | `exits` | whether rows may leave this copy |
//! | `overlap` | commits that a replica syncs while its primary does |
//! | `bulk` | schema statements that write more than fits into memory |
//! | `compaction` | returning the space of deleted data while the node serves |
//! | `store`, `gate`, `disk`, `reserve` | a data directory, its files, the space kept for a full disk, and the one factory of connections |
//! | `adapter` | the embedded engine; nothing else names its types |
//! | `names`, `known_names`, `stored_text`, `collation`, `value`, `reals`, `clock`, `lease` | basic types and helpers |

pub mod activity;
pub mod adapter;
pub mod batch;
pub mod blocking;
mod budget;
mod bulk;
pub mod change;
pub mod checks;
pub mod clock;
pub mod codec;
mod collation;
pub mod compaction;
mod counter_list;
pub mod damage;
pub mod disk;
pub mod effort;
pub mod ending;
pub mod engine;
pub mod exits;
mod failure;
pub mod fence;
pub mod freshness;
mod gate;
mod known_names;
pub mod lease;
pub mod locking;
pub mod log;
pub mod memory;
pub mod metering;
pub mod migrate;
pub mod mirror;
pub mod oldest_release;
mod opaque;
pub mod options;
mod overdraft;
pub mod overlap;
pub mod parsing;
pub mod pool;
pub mod preflight;
pub mod progress;
pub mod protocol;
pub mod quotes;
pub mod reals;
pub mod request_cost;
mod reserve;
pub mod result;
mod rights;
pub mod schema;
pub mod schema_position;
mod search;
pub mod session;
pub mod snapshot;
pub mod sqlite_file;
pub mod stats;
pub mod store;
pub mod streaming;
mod sums;
mod supervision;
pub mod tenant;
pub mod testing;
pub mod threads;
pub mod watchdog;

pub use budget::PlanShare;
pub use tidegate_gate as statement_gate;
pub use tidegate_mysql_functions as functions;
pub use tidegate_sql::builtins;
pub use tidegate_sql::duties;
pub use tidegate_sql::forms::fingerprint as keys_fingerprint;
pub use tidegate_sql::markers::with_defaults;
use tidegate_sql::stored_text;
pub use tidegate_sql::stored_text::carried::declared as declared_sql;
pub use tidegate_sql::{ErrorCode, ddl, error, names, sentences, statement_options, value};

pub use batch::Batch;
pub use batch::apply::{Applied, Applier};
pub use batch::batch_reader::BatchLimits;
pub use batch::finals::FinalsKnown;
pub use batch::spool::Spool;
pub use change::Seq;
pub use engine::{Engine, RolledBack};
pub use error::{Error, Result};
pub use failure::{Cause, Failure};
pub use freshness::Freshness;
pub use lease::Lease;
pub use log::openings::{NextEpoch, Opening};
pub use log::slots::{Slot, SlotState};
pub use log::view::ReadView;
pub use options::Options;
pub use result::{Column, Described, Head, Params, ResultSet};
pub use rights::Rights;
pub use session::Session;
pub use statement_options::StatementOptions;
pub use stats::Stats;
pub use store::Store;
pub use threads::shared::{Role, STACK_BYTES};
pub use value::{Value, ValueRef};
