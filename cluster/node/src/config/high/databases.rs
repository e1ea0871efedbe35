//! The sections that govern the databases of a node: their number, their maintenance, and who may follow their changes.

use std::time::Duration;

use tidegate_engine::damage::Schedule;

use super::reader::Reader;

/// The lowest rate of a scrub, in bytes a second.
pub const SCRUB_RATE_MIN: u64 = 1 << 20;

/// The section `changes`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ChangesConfig {
    /// The change log is retained for the change feed for so long.
    pub retention: Duration,
    /// At most so many streams of the change feed are open.
    pub subscribers_max: usize,
}

/// The section `sync`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SyncConfig {
    /// Embedded replicas are served, unless a database has a setting of its own.
    pub enabled: bool,
    /// They get no database of more bytes than this.
    pub max_size: u64,
}

/// The section `scrub`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScrubConfig {
    /// Pages have checksums.
    pub checksums: bool,
    /// How often each database is scrubbed.
    pub schedule: Schedule,
    /// How fast a scheduled scrub reads.
    pub bytes_per_second: u64,
}

/// The section `compaction`: a database is compacted when its free pages reach both bounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CompactionConfig {
    /// Their share of the file.
    pub free_percent: u64,
    /// Their size in bytes.
    pub free_min: u64,
}

/// The section `databases`.
#[derive(Debug, Clone, PartialEq)]
pub struct DatabasesConfig {
    /// So many are open for clients at once. `None` stands for `auto`.
    pub open_max: Option<usize>,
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
    pub protect_migrations: bool,
    /// JWTs may neither create nor drop databases.
    pub restrict_jwts: bool,
}

pub(super) fn databases(read: &mut Reader<'_>) -> DatabasesConfig {
    let open_max = read.auto("databases.open_max");
    DatabasesConfig {
        open_max: open_max.map(|it| usize::try_from(it).unwrap_or(usize::MAX)),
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
    }
}

pub(super) fn changes(read: &mut Reader<'_>) -> ChangesConfig {
    ChangesConfig {
        retention: read.duration("changes.retention"),
        subscribers_max: read.size("changes.subscribers_max"),
    }
}

pub(super) fn compaction(read: &mut Reader<'_>) -> Option<CompactionConfig> {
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

pub(super) fn scrub(read: &mut Reader<'_>) -> ScrubConfig {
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
        checksums: read.flag("scrub.checksums"),
        schedule,
        bytes_per_second,
    }
}

pub(super) fn sync(read: &mut Reader<'_>) -> SyncConfig {
    let (known, bytes) = (read.problems.len(), read.count("sync.max_size"));
    if read.problems.len() == known && !((1 << 20)..=(4 << 30)).contains(&bytes) {
        read.problem("sync.max_size", "must be between 1MiB and 4GiB");
    }
    SyncConfig {
        enabled: read.flag("sync.enabled"),
        max_size: bytes,
    }
}
