//! The MySQL server: applications written for MySQL use a cluster as their database.
//!
//! It serves MySQL's protocol (`tidegate-mysql-wire`) and translates its SQL (`tidegate-mysql-dialect`). The hard
//! part is results that would differ without an error, hence the rule: **what is not known to mean the same as in
//! MySQL is refused with an error that names it.**
//!
//! | module | contents |
//! |---|---|
//! | `listener`, `handshake`, `connection` | sockets, login, and the command loop |
//! | `session`, `history`, `prepared`, `user_variables`, `diagnostics` | what a connection keeps between statements, and the database that it is in |
//! | `transaction` | all that a session has in the engine: its transaction, its snapshot, its locks and a streamed result |
//! | `statement`, `environment` | one execution of a statement, with its plans, steps and stored programs; what it inherits |
//! | `verb`, `mentions`, `locks` | what the words of a statement say about its kind, its databases and its locks |
//! | `plans`, `bodies`, `shared_snapshots`, `temporary` | what all connections of a database share |
//! | `directory` | a server for each database |
//! | `spool`, `statement_memory` | the file of a LOAD DATA while that arrives; the memory of a large statement |
//! | `written`, `dump_state` | the counts and ids of a write; the signs of a dump that is being loaded |
//! | `crossing`, `packing`, `forwarding`, `hosting` | what is said in a tunnel to another shard; the entry node's side; the owner's |
//! | `script` | a session without a connection, for migrations |
//! | `error`, `duplicate`, `counts` | MySQL's error numbers and messages; metrics |
//!
//! For each statement `connection` reads a packet, `literals` extracts the string literals, `session_commands` or the dialect
//! decides what to do, `statement` executes it, and `reply` encodes the result into one buffer.
//!
//! Internal to Tidegate: programs use the paths that the crate `tidegate` re-exports.

#![cfg_attr(not(test), warn(clippy::disallowed_methods))]

mod bodies;
mod connection;
pub mod counts;
mod credential;
mod crossing;
mod cursor;
mod diagnostics;
mod directory;
mod dump_state;
mod duplicate;
mod early_tables;
mod environment;
mod error;
mod forwarding;
mod handshake;
mod history;
mod hosting;
mod listener;
mod locks;
mod mentions;
mod named_statements;
mod packing;
mod plans;
mod prepared;
mod script;
mod session;
mod shared_snapshots;
mod spool;
mod statement;
mod statement_memory;
mod temporary;
mod transaction;
mod user_variables;
mod vanishing;
mod verb;
mod written;

use std::collections::HashMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;
use std::time::Instant;

use parking_lot::Mutex;

pub use tidegate_mysql_dialect as sql;
pub use tidegate_mysql_wire::fuzzing;

pub use early_tables::{EarlyTables, convert_early_tables};
pub use listener::serve;
pub use script::Script;
pub use session::defaults::NodeDefaults;
pub use tidegate_mysql_schema::upgrade::EarlyTable;

use plans::Plans;
use tidegate_databases::{Database, Databases, Id};
use tidegate_engine::activity;
use tidegate_engine::store::Synchronous;
use tidegate_engine::tenant::Tenant;
use tidegate_front::Frontend;
use tidegate_front::guards::Guards;
use tidegate_node::config::MysqlConfig;
use tokio::sync::watch;

/// The state that the MySQL connections of one database share. That of `default` leads to the others.
pub struct MysqlServer {
    /// The engine and the way to the primary, shared with the other listeners.
    front: Arc<Frontend>,
    /// Who is let in.
    guards: Guards,
    config: MysqlConfig,
    /// Only those of the server of `default` count.
    defaults: NodeDefaults,
    plans: Plans,
    bodies: bodies::Bodies,
    snapshots: shared_snapshots::Snapshots,
    shared_snapshots: shared_snapshots::SharedSnapshots,
    started: Instant,
    serves: Serves,
    databases: Option<Arc<Databases>>,
    tunnels: Option<Arc<tidegate_tunnel::Tunnels>>,
    /// The servers of named databases.
    named: Mutex<HashMap<Id, Weak<Self>>>,
    /// The one for sessions without a database.
    empty: OnceLock<Arc<Self>>,
    /// A task watches its named database until that closes.
    is_watched: AtomicBool,
    /// The servers of all databases share this.
    early_tables: watch::Sender<EarlyTables>,
}

/// The database of a server.
enum Serves {
    Default,
    Named(Arc<Database>),
    /// None. The engine of `default` computes expressions for it, but it knows no table and may only read.
    Nothing(Arc<Tenant>),
}

impl MysqlServer {
    /// Shares the frontend of the HTTP listener.
    pub fn new(front: Arc<Frontend>, guards: Guards, config: MysqlConfig) -> Self {
        Self {
            front,
            guards,
            config,
            defaults: NodeDefaults::default(),
            plans: Plans::default(),
            bodies: bodies::Bodies::default(),
            snapshots: shared_snapshots::Snapshots::default(),
            shared_snapshots: shared_snapshots::SharedSnapshots::default(),
            started: Instant::now(),
            serves: Serves::Default,
            databases: None,
            tunnels: None,
            named: Mutex::default(),
            empty: OnceLock::new(),
            is_watched: AtomicBool::new(false),
            early_tables: watch::Sender::default(),
        }
    }

    /// Its sessions get these defaults in a database that has none.
    #[must_use]
    pub fn with_defaults(self, defaults: NodeDefaults) -> Self {
        Self { defaults, ..self }
    }

    /// The server publishes in this channel which early tables remain.
    #[must_use]
    pub fn with_early_tables(self, early_tables: watch::Sender<EarlyTables>) -> Self {
        Self {
            early_tables,
            ..self
        }
    }

    /// The longest statement that the engine takes; 0 while it is closed.
    fn sql_bytes_max(&self) -> usize {
        let engine = self.front.engine.get();
        engine.map_or(0, |engine| engine.options().limits.sql_bytes_max)
    }

    /// The rows of SHOW STATUS. All are about this node.
    fn status(&self) -> Vec<(String, String)> {
        let (all, read) = (&counts::COUNTS, |count: &AtomicU64| {
            count.load(Ordering::Relaxed)
        });
        let commands = all.commands().into_iter();
        let queries = commands.filter(|(name, _)| matches!(*name, "query" | "execute"));
        let queries = queries.map(|(_, count)| count).sum();
        let (sessions, ended) = (
            activity::list(activity::Viewer::Admin),
            activity::slow_log::counts(),
        );
        let running = sessions.iter().filter(|session| session.is_running).count();
        let waiting = sessions
            .iter()
            .filter(|session| session.blocked_by.is_some())
            .count();
        let command = |wanted| {
            all.commands()
                .iter()
                .find(|(name, _)| *name == wanted)
                .map_or(0, |(_, count)| *count)
        };
        let status = [
            ("Bytes_received", read(&all.bytes_received)),
            ("Bytes_sent", read(&all.bytes_sent)),
            ("Com_stmt_execute", command("execute")),
            ("Com_stmt_prepare", command("prepare")),
            ("Connections", read(&all.accepted)),
            ("Innodb_row_lock_current_waits", waiting as u64),
            ("Max_execution_time_exceeded", ended.timed_out),
            ("Max_used_connections", read(&all.connections_most)),
            ("Queries", queries),
            ("Questions", queries),
            ("Slow_queries", ended.slow),
            ("Threads_connected", read(&all.connections)),
            ("Threads_running", running as u64),
            ("Uptime", self.started.elapsed().as_secs()),
        ];
        status
            .map(|(name, value)| (name.to_owned(), value.to_string()))
            .into()
    }

    /// What of the server's variables the configuration decides.
    fn variables(&self) -> Vec<(&'static str, String)> {
        let port = self.config.address.map(|address| address.port());
        let has_slow_log = self.front.slow_statement != Duration::MAX;
        let mut all = vec![
            ("slow_query_log", u8::from(has_slow_log).to_string()),
            ("tmpdir", std::env::temp_dir().display().to_string()),
            ("long_query_time", long_query_time(&self.front)),
            ("max_allowed_packet", self.config.packet_max.to_string()),
            ("max_connections", self.config.connections_max.to_string()),
            (
                "tidegate_transactions",
                self.front.transactions().of_mysql().as_str().to_owned(),
            ),
            ("port", port.unwrap_or_default().to_string()),
        ];
        if let Some(engine) = self.front.engine.get() {
            let options = engine.options();
            let flushes = match options.synchronous {
                Synchronous::Full => "1",
                Synchronous::Normal => "2",
            };
            all.extend([
                ("datadir", options.data_dir.join("").display().to_string()),
                (
                    "innodb_buffer_pool_size",
                    (u64::from(options.cache_kib) << 10).to_string(),
                ),
                ("innodb_flush_log_at_trx_commit", flushes.to_owned()),
            ]);
        }
        all
    }
}

/// What `long_query_time` is in a new session: the node's threshold, or else MySQL's greatest value.
fn long_query_time(front: &Frontend) -> String {
    let seconds = front.slow_statement.as_secs_f64().min(31_536_000.0);
    format!("{seconds:.6}")
}

#[cfg(test)]
mod answers;
#[cfg(test)]
mod on_engine;
