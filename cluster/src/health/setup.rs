//! The settings and limits of a node that `tidegate doctor` judges. They name no path or database, because
//! the health listener asks for no token.

use std::sync::LazyLock;
use std::time::Duration;

use serde_json::{Value, json};
use tidegate_databases::Databases;
use tidegate_engine::store::Synchronous;
use tidegate_node::capacity;

use crate::autosize::Limits;
use crate::scrub::Figures;

// These are read once, because a node sizes itself only at startup.
static OPEN_FILES: LazyLock<Option<u64>> = LazyLock::new(open_files);
static SYSTEM_MEMORY: LazyLock<u64> = LazyLock::new(|| Limits::read().memory);

pub(super) fn json(node: &Databases, scrubs: &Figures) -> Value {
    let (config, extra) = (&node.parts().config, &node.parts().extra);
    let has_mysql = config.mysql.address.is_some() || config.mysql.socket.is_some();
    let mysql = usize::from(has_mysql) * config.mysql.connections_max;
    let open_max = extra.databases.configured_open_max();
    let sizes = node.live_ids().into_iter().map(|id| node.bytes_of(id));
    json!({
        "ack": config.cluster.ack,
        "goes_on_alone": config.cluster.goes_on,
        "syncs_commits": config.sql.synchronous == Synchronous::Full,
        "lease_seconds": config.cluster.lease.as_secs_f64(),
        "insecure_listen": config.is_open_to_others(),
        "archives": config.backup.is_some(),
        "exam_every_seconds": config.backup.as_ref().and_then(|it| interval(it.pace.exam_every)),
        "checksums": extra.checksums,
        "scrub_every_seconds": interval(extra.scrub.schedule.pages),
        "scrub_age_seconds": scrubs.age_seconds,
        "awaits_first_scrub": scrubs.awaits_first,
        "largest_named_bytes": sizes.max().unwrap_or(0),
        "memory_bytes": config.node.memory,
        "system_memory_bytes": *SYSTEM_MEMORY,
        "open_files_max": *OPEN_FILES,
        "connections_max": config.http.connections_max.saturating_add(mysql),
        "databases_max": extra.databases.max,
        "databases_open_wanted": extra.databases.open_max,
        "databases_open_max": capacity::databases_max(open_max, true),
    })
}

/// Returns `None` for a schedule that is turned off.
fn interval(every: Duration) -> Option<f64> {
    (!every.is_zero() && every != Duration::MAX).then_some(every.as_secs_f64())
}

fn open_files() -> Option<u64> {
    let limits = std::fs::read_to_string("/proc/self/limits").ok()?;
    let (_, values) = limits.split_once("Max open files")?;
    values.split_whitespace().next()?.parse().ok()
}
