//! Settings that were added after [`Config`](super::Config) was released: programs construct that, so it cannot grow.

use std::collections::BTreeMap;
use std::time::Duration;

use tidegate_engine::damage::Schedule;
use tidegate_engine::streaming;

use super::reader::{Reader, valid_id};
use crate::config::Problems;
use crate::config::low::Low;

/// The value of [`DatabasesConfig::open_max`] for `auto`.
const OPEN_MAX_AUTO: usize = 128;
const PRIORITY_MAX: u16 = 1000;
/// The lowest rate of a scrub, in bytes a second.
#[doc(hidden)]
pub const SCRUB_RATE_MIN: u64 = 1 << 20;

/// The settings beside [`Config`](super::Config).
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Extra {
    /// The role comes from the host name.
    pub is_ordinal: bool,
    /// The dashboard is served.
    pub dashboard: bool,
    /// Threshold of the slow query log.
    pub slow_statement: Duration,
    /// Queries are rewritten into faster equivalents.
    pub query_rewrites: bool,
    /// Double quotes never make a string.
    pub strict_quotes: bool,
    /// The limits of streamed results and dumps.
    pub streaming: streaming::Limits,
    /// What sessions begin with.
    pub transactions: Transactions,
    /// For how long the change log is retained for the change feed.
    pub changes_retention: Duration,
    /// Open streams of the change feed at most.
    pub subscribers_max: usize,
    /// Permissions of the MySQL socket, instead of those that the umask leaves.
    pub mysql_socket_mode: Option<u32>,
    /// The key `mysql.time_zone`. The MySQL server checks it.
    #[doc(hidden)]
    pub mysql_time_zone: String,
    /// The key `mysql.sql_mode`. The MySQL server checks it.
    #[doc(hidden)]
    pub mysql_sql_mode: String,
    /// An empty data directory is restored from the archive at startup.
    pub restore_if_empty: bool,
    /// Named databases.
    pub databases: DatabasesConfig,
    /// The priorities of members, by name.
    pub priorities: BTreeMap<String, u16>,
    /// A primary gives way to a member of a higher priority that has been in sync for so long.
    pub switch_back_after: Option<Duration>,
    /// Automatic compaction, if it is on.
    pub compaction: Option<CompactionConfig>,
    /// Embedded replicas are served, unless a database has a setting of its own.
    pub sync_enabled: bool,
    /// The largest database that they get, in bytes.
    pub sync_max_size: u64,
    /// Replicas sync a commit while the primary does.
    pub overlap_syncs: bool,
    /// Pages have checksums.
    pub checksums: bool,
    /// The scheduled scrubs.
    pub scrub: ScrubConfig,
}

/// The section `scrub`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ScrubConfig {
    /// How often each database is scrubbed.
    pub schedule: Schedule,
    /// How fast a scheduled scrub reads.
    pub bytes_per_second: u64,
}

/// The section `compaction`: a database is compacted when its free pages reach both bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct CompactionConfig {
    /// Their share of the file.
    pub free_percent: u64,
    /// Their size in bytes.
    pub free_min: u64,
}

/// The section `databases`.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct DatabasesConfig {
    /// Open for clients at once. For `auto` this is the least that a node asks for.
    pub open_max: usize,
    is_open_max_auto: bool,
    /// An unused one is closed after this time.
    pub idle: Duration,
    /// In the cluster.
    pub max: usize,
    /// For how long the files of a dropped one stay.
    pub keep_dropped: Duration,
    /// Hosts under this domain name a database. Empty for none.
    pub host_suffix: String,
    /// Hrana, feeds and embedded replicas must name their database.
    pub require_name: bool,
    /// A write to `tidegate_migrations` needs the role `schema`.
    #[doc(hidden)]
    pub protect_migrations: bool,
    /// JWTs may neither create nor drop databases.
    pub restrict_jwts: bool,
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

impl DatabasesConfig {
    /// Returns `None` for `auto`, unless a program has changed the field since.
    #[doc(hidden)]
    pub fn configured_open_max(&self) -> Option<usize> {
        (!self.is_open_max_auto || self.open_max != OPEN_MAX_AUTO).then_some(self.open_max)
    }
}

impl Extra {
    /// Parses its keys.
    pub fn resolve(low: &Low) -> Result<Self, Problems> {
        let mut read = Reader {
            low,
            problems: Vec::new(),
        };
        let extra = Self::read(&mut read);
        match read.problems.is_empty() {
            true => Ok(extra),
            false => Err(Problems(read.problems)),
        }
    }

    pub(super) fn read(read: &mut Reader<'_>) -> Self {
        // A wrong role is reported with the cluster's settings.
        let mut quiet = Reader {
            low: read.low,
            problems: Vec::new(),
        };
        let is_managed = quiet.text("cluster.mode") == "managed";
        let priorities = priorities(read);
        if !is_managed && !priorities.is_empty() {
            read.problem("cluster.priorities", "needs cluster.mode = \"managed\"");
        }
        let switch_back_after =
            Some(read.duration("cluster.switch_back_after")).filter(|it| !it.is_zero());
        if switch_back_after.is_some_and(|it| it < Duration::from_secs(1) || priorities.is_empty())
        {
            read.problem(
                "cluster.switch_back_after",
                "needs cluster.priorities, and must be at least 1s",
            );
        }
        let overlap_syncs = read.flag("cluster.overlap_syncs");
        if overlap_syncs
            && !(is_managed
                && quiet.count("cluster.ack") > 0
                && quiet.text("sql.synchronous") == "full")
        {
            read.problem(
                "cluster.overlap_syncs",
                "needs cluster.mode = \"managed\", cluster.ack of 1 or more, and sql.synchronous = \"full\"",
            );
        }
        let open_max = read
            .auto("databases.open_max")
            .map(|it| usize::try_from(it).unwrap_or(usize::MAX));
        Self {
            overlap_syncs,
            priorities,
            switch_back_after,
            compaction: compaction(read),
            streaming: streaming_limits(read),
            checksums: read.flag("scrub.checksums"),
            scrub: scrub(read),
            sync_enabled: read.flag("sync.enabled"),
            sync_max_size: sync_max_size(read),
            dashboard: read.flag("http.dashboard"),
            changes_retention: read.duration("changes.retention"),
            subscribers_max: read.size("changes.subscribers_max"),
            slow_statement: read.duration("log.slow_statement"),
            query_rewrites: read.flag("sql.query_rewrites"),
            strict_quotes: read.flag("sql.strict_quotes"),
            transactions: Transactions::parse(&read.text("sql.transactions")).unwrap_or_default(),
            mysql_socket_mode: file_mode(read, "listen.mysql_socket_mode"),
            mysql_time_zone: read.text("mysql.time_zone"),
            mysql_sql_mode: read.text("mysql.sql_mode"),
            is_ordinal: quiet.text("cluster.role") == "ordinal",
            restore_if_empty: read.flag("backup.restore_if_empty"),
            databases: DatabasesConfig {
                open_max: open_max.unwrap_or(OPEN_MAX_AUTO),
                is_open_max_auto: open_max.is_none(),
                idle: read.duration("databases.idle"),
                max: read.size("databases.max"),
                keep_dropped: read.duration("databases.keep_dropped"),
                require_name: read.flag("databases.require_name"),
                protect_migrations: read.flag("databases.protect_migrations"),
                restrict_jwts: read.flag("databases.restrict_jwts"),
                host_suffix: read
                    .text("databases.host_suffix")
                    .trim_matches('.')
                    .to_ascii_lowercase(),
            },
        }
    }
}

fn priorities(read: &mut Reader<'_>) -> BTreeMap<String, u16> {
    let (path, mut all) = ("cluster.priorities", BTreeMap::new());
    for text in read.typed(path).texts {
        match text
            .split_once('=')
            .map(|(id, number)| (id, number.parse::<u16>()))
        {
            Some((id, Ok(priority))) if valid_id(id) && priority <= PRIORITY_MAX => {
                if all.insert(id.to_owned(), priority).is_some() {
                    read.problem(path, format!("`{id}` is listed twice"));
                }
            }
            _ => read.problem(
                path,
                format!("`{text}` does not have the form `n1=10`, with 0 to {PRIORITY_MAX}"),
            ),
        }
    }
    all
}

fn compaction(read: &mut Reader<'_>) -> Option<CompactionConfig> {
    let free_percent = read.count("compaction.free_percent");
    if free_percent > 99 {
        read.problem("compaction.free_percent", "must be between 0 and 99");
    }
    let free_min = read.count("compaction.free_min");
    (free_percent > 0).then_some(CompactionConfig {
        free_percent,
        free_min,
    })
}

/// A general limit that the operator has set holds for streamed results too, unless their own key is set as well.
fn streaming_limits(read: &mut Reader<'_>) -> streaming::Limits {
    let low = read.low;
    let is_set = |path: &str| low.get(path).is_some();
    // Problems of the general keys are reported with their section.
    let mut general = Reader {
        low,
        problems: Vec::new(),
    };
    let mut limits = streaming::Limits::DEFAULT;
    limits.bytes_max = read.auto("sql.streaming_bytes_max");
    limits.time_max = match is_set("sql.statement_timeout") && !is_set("sql.streaming_timeout") {
        true => general.duration("sql.statement_timeout"),
        false => read.duration("sql.streaming_timeout"),
    };
    limits.idle_max = read.duration("sql.streaming_idle");
    limits.snapshot_time_max = read.duration("sql.dump_timeout");
    limits.limits_idle_snapshots = is_set("sql.transaction_idle") && !is_set("sql.dump_timeout");
    let wal_bytes_max = is_set("sql.wal_bytes_max").then(|| general.count("sql.wal_bytes_max"));
    limits.wal_bytes_max = read.auto("sql.streaming_wal_max").or(wal_bytes_max);
    limits
}

fn scrub(read: &mut Reader<'_>) -> ScrubConfig {
    let mut every = |path| match read.duration(path) {
        Duration::ZERO => Duration::MAX,
        interval => interval,
    };
    let mut schedule = Schedule::default();
    (schedule.pages, schedule.indexes) = (every("scrub.every"), every("scrub.indexes_every"));
    let (known, bytes_per_second) = (read.problems.len(), read.count("scrub.rate"));
    if read.problems.len() == known && bytes_per_second < SCRUB_RATE_MIN {
        read.problem("scrub.rate", "must be at least 1MiB");
    }
    ScrubConfig {
        schedule,
        bytes_per_second,
    }
}

fn sync_max_size(read: &mut Reader<'_>) -> u64 {
    let (known, bytes) = (read.problems.len(), read.count("sync.max_size"));
    if read.problems.len() == known && !((1 << 20)..=(4 << 30)).contains(&bytes) {
        read.problem("sync.max_size", "must be between 1MiB and 4GiB");
    }
    bytes
}

fn file_mode(read: &mut Reader<'_>, path: &'static str) -> Option<u32> {
    let text = read.text(path);
    let mode = u32::from_str_radix(&text, 8)
        .ok()
        .filter(|mode| *mode <= 0o777);
    if mode.is_none() && !text.is_empty() {
        read.problem(path, format!("`{text}` is not an octal mode such as 0660"));
    }
    mode
}

impl Default for Extra {
    fn default() -> Self {
        Self::resolve(&Low::default()).expect("defaults parse")
    }
}
