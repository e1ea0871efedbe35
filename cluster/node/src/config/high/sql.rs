//! The section `sql`.

use std::time::Duration;

use tidegate_engine::store::Synchronous;
use tidegate_engine::streaming;

use super::reader::Reader;

/// Limits and habits of SQL.
#[derive(Debug, Clone, PartialEq)]
pub struct SqlConfig {
    /// Foreign keys in new sessions.
    pub foreign_keys: bool,
    /// Durability.
    pub synchronous: Synchronous,
    /// Longest statement.
    pub sql_bytes_max: usize,
    /// Deepest statement.
    pub nesting_max: usize,
    /// Most parameters.
    pub params_max: usize,
    /// Most UNIONs and the like in a statement.
    pub compound_terms_max: usize,
    /// Most SELECTs in a statement.
    pub selects_max: usize,
    /// Most WITH tables of a statement.
    pub with_tables_max: usize,
    /// Most ON CONFLICT clauses of a statement.
    pub upsert_clauses_max: usize,
    /// Longest script.
    pub script_bytes_max: usize,
    /// Most statements of a script.
    pub script_statements_max: usize,
    /// Largest result.
    pub result_bytes_max: Option<u64>,
    /// Longest statement in time.
    pub statement_timeout: Duration,
    /// Longest write outside a transaction.
    pub write_timeout: Duration,
    /// Longest wait for the write lock.
    pub permit_wait: Duration,
    /// Idle limit of a transaction.
    pub transaction_idle: Duration,
    /// Idle limit of one that holds the write lock.
    pub transaction_permit_idle: Duration,
    /// Total limit of a transaction.
    pub transaction_total: Duration,
    /// Open interactive transactions.
    pub transactions_max: Option<u64>,
    /// Reader threads.
    pub readers: Option<u64>,
    /// Page cache of a connection.
    pub cache: Option<u64>,
    /// Waiting writes.
    pub write_queue_max: usize,
    /// Waiting reads.
    pub read_queue_max: usize,
    /// Writes in one commit.
    pub group_max: usize,
    /// Size of the write-ahead log that asks for a checkpoint.
    pub checkpoint_bytes: u64,
    /// Size of it that interrupts readers.
    pub wal_bytes_max: u64,
    /// Queries are rewritten into faster equivalents.
    pub query_rewrites: bool,
    /// Double quotes never make a string.
    pub strict_quotes: bool,
    /// Streamed results and dumps have these limits.
    pub streaming: streaming::Limits,
    /// Sessions begin with this mode. Without one, it depends on their protocol.
    pub transactions: Option<Transactions>,
    /// The operator has set `sql.transaction_idle`, so it also ends the holder of a MySQL lock.
    pub ends_idle_holders: bool,
    /// The same holds for `sql.transaction_total`.
    pub ends_old_holders: bool,
}

/// How transactions that may write relate to each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Transactions {
    /// They run one after another, and never conflict.
    #[default]
    Serial,
    /// Each waits only for the holders of its rows.
    Concurrent,
}

impl Transactions {
    /// From its name, in either case.
    pub fn parse(text: &str) -> Option<Self> {
        let mut all = [Self::Serial, Self::Concurrent].into_iter();
        all.find(|mode| mode.as_str().eq_ignore_ascii_case(text))
    }

    /// Its name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Serial => "serial",
            Self::Concurrent => "concurrent",
        }
    }
}

pub(super) fn sql(read: &mut Reader<'_>) -> SqlConfig {
    SqlConfig {
        foreign_keys: read.flag("sql.foreign_keys"),
        synchronous: match read.text("sql.synchronous").as_str() {
            "normal" => Synchronous::Normal,
            _ => Synchronous::Full,
        },
        sql_bytes_max: read.size("sql.sql_bytes_max"),
        nesting_max: read.size("sql.nesting_max"),
        params_max: read.size("sql.params_max"),
        compound_terms_max: read.size("sql.compound_terms_max"),
        selects_max: read.size("sql.selects_max"),
        with_tables_max: read.size("sql.with_tables_max"),
        upsert_clauses_max: read.size("sql.upsert_clauses_max"),
        script_bytes_max: read.size("sql.script_bytes_max"),
        script_statements_max: read.size("sql.script_statements_max"),
        result_bytes_max: read.auto("sql.result_bytes_max"),
        statement_timeout: read.duration("sql.statement_timeout"),
        write_timeout: read.duration("sql.write_timeout"),
        permit_wait: read.duration("sql.permit_wait"),
        transaction_idle: read.duration("sql.transaction_idle"),
        transaction_permit_idle: read.duration("sql.transaction_permit_idle"),
        transaction_total: read.duration("sql.transaction_total"),
        transactions_max: read.auto("sql.transactions_max"),
        readers: read.auto("sql.readers"),
        cache: read.auto("sql.cache"),
        write_queue_max: read.size("sql.write_queue_max"),
        read_queue_max: read.size("sql.read_queue_max"),
        group_max: read.size("sql.group_max"),
        checkpoint_bytes: read.count("sql.checkpoint_bytes"),
        wal_bytes_max: read.count("sql.wal_bytes_max"),
        query_rewrites: read.flag("sql.query_rewrites"),
        strict_quotes: read.flag("sql.strict_quotes"),
        streaming: streaming_limits(read),
        transactions: Transactions::parse(&read.text("sql.transactions")),
        ends_idle_holders: read.low.get("sql.transaction_idle").is_some(),
        ends_old_holders: read.low.get("sql.transaction_total").is_some(),
    }
}

/// A general limit that the operator has set holds for streamed results too, unless their own key is set as well.
fn streaming_limits(read: &mut Reader<'_>) -> streaming::Limits {
    let low = read.low;
    let is_set = |path: &str| low.get(path).is_some();
    // Problems of the general keys are reported where they are read for themselves.
    let mut general = Reader {
        low,
        problems: Vec::new(),
    };
    let wal_bytes_max = is_set("sql.wal_bytes_max").then(|| general.count("sql.wal_bytes_max"));
    streaming::Limits {
        bytes_max: read
            .auto("sql.streaming_bytes_max")
            .or(general.auto("sql.result_bytes_max")),
        time_max: match is_set("sql.statement_timeout") && !is_set("sql.streaming_timeout") {
            true => general.duration("sql.statement_timeout"),
            false => read.duration("sql.streaming_timeout"),
        },
        idle_max: read.duration("sql.streaming_idle"),
        snapshot_time_max: read.duration("sql.dump_timeout"),
        limits_idle_snapshots: is_set("sql.transaction_idle") && !is_set("sql.dump_timeout"),
        wal_bytes_max: read.auto("sql.streaming_wal_max").or(wal_bytes_max),
    }
}
