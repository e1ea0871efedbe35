//! The rules that ask whether the data can be recovered, and whether it fits its machines.

use super::facts::Cluster;
use super::findings::Level::{Critical, Unknown, Warning};
use super::findings::{Findings, span};
use crate::compact::size;

/// A compaction needs this space beside a copy of the used pages.
const COMPACTION_SPARE_BYTES: u64 = 16 << 20;
/// A node keeps at least so many open files from its clients.
const RESERVED_FILES: u64 = 256;
/// Scheduled work is overdue after two intervals and this time for the work itself.
const GRACE_SECONDS: f64 = 3_600.0;

pub(super) fn backup(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for node in cluster.holders().filter(|it| !it.archives()) {
        let problem = "Nothing is archived, so a mistaken DELETE cannot be undone.";
        let remedy = "Set `backup.to` to a bucket or a shared directory. Encryption needs `backup.key_file` from the start.";
        found.add(Critical, Some(&node.name), problem, remedy);
    }
    let age = ages(cluster, "recoverable_ms").reduce(f64::min);
    if age.is_none() && cluster.holders().any(|it| it.archives()) {
        let remedy = "Wait for the first one; `tidegate backup list` shows it.";
        found.add(Warning, None, "No node has seen a base backup yet.", remedy);
    }
    Some(format!("recoverable up to {} ago", span(age?)))
}

pub(super) fn restore(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    // Only the node that archives named databases knows of theirs, so the oldest time counts.
    let age = ages(cluster, "proven_ms").reduce(f64::max);
    for (node, setup) in cluster.setups().filter(|(_, it)| it.archives) {
        match (setup.exam_every_seconds, age) {
            (None, _) => {
                let remedy = "Set `backup.exam_every = \"7d\"`.";
                found.add(
                    Warning,
                    Some(&node.name),
                    "Restore verification is turned off.",
                    remedy,
                );
            }
            (_, None) => {
                let problem = "No node knows yet when a restore was last verified.";
                found.add(Unknown, None, problem, "Run `tidegate doctor` again later.");
            }
            (Some(every), Some(age)) if is_overdue(age, every) => {
                let problem = format!("No restore has been verified for {}.", span(age));
                let remedy = "Run `tidegate backup verify DESTINATION --deep`, and read the log of the uploader.";
                found.add(Warning, None, &problem, remedy);
            }
            _ => {}
        }
    }
    Some(format!(
        "not overdue; the archive began or was verified {} ago",
        span(age?)
    ))
}

pub(super) fn scrub(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for (node, setup) in cluster.setups() {
        let (name, age) = (Some(node.name.as_str()), setup.scrub_age_seconds);
        if !setup.checksums {
            let problem =
                "Pages have no checksums, so a damaged value would be served and replicated.";
            found.add(Warning, name, problem, "Set `scrub.checksums = true`.");
        }
        match setup.scrub_every_seconds {
            None => found.add(
                Warning,
                name,
                "No scrub of the pages is scheduled.",
                "Set `scrub.every = \"24h\"`.",
            ),
            Some(every) if is_overdue(age, every) => {
                let problem = format!("A database has not been scrubbed for {}.", span(age));
                found.add(
                    Warning,
                    name,
                    &problem,
                    "Run `tidegate scrub URL --all`, and raise `scrub.rate`.",
                );
            }
            _ if setup.awaits_first_scrub => {
                let remedy = "Wait, or run `tidegate scrub URL --all`.";
                found.add(Unknown, name, "A database awaits its first scrub.", remedy);
            }
            _ => {}
        }
    }
    let oldest = cluster
        .setups()
        .map(|(_, it)| it.scrub_age_seconds)
        .reduce(f64::max)?;
    Some(format!("the oldest scrub was {} ago", span(oldest)))
}

pub(super) fn disk(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    let mut rooms = Vec::new();
    for node in cluster.holders() {
        let bytes = |of: &str, field: &str| node.status[of][field].as_u64().unwrap_or(0);
        let used = bytes("database", "bytes").saturating_sub(bytes("database", "free_bytes"));
        let named = node.setup.as_ref().map_or(0, |it| it.largest_named_bytes);
        let needed = used.max(named).saturating_add(COMPACTION_SPARE_BYTES);
        let free = bytes("disk", "free_bytes");
        let room = format!(
            "{} is free, and a compaction needs {}",
            size(free),
            size(needed)
        );
        if free < needed {
            let remedy = "Enlarge the volume of `node.data_dir`.";
            found.add(Warning, Some(&node.name), &format!("Only {room}."), remedy);
        }
        rooms.push((free.saturating_sub(needed), room));
    }
    rooms.into_iter().min().map(|(_, tightest)| tightest)
}

pub(super) fn limits(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for (node, setup) in cluster.setups() {
        let (name, connections) = (Some(node.name.as_str()), setup.connections_max);
        if setup.memory_bytes > Some(setup.system_memory_bytes) {
            let given = size(setup.system_memory_bytes);
            let problem = format!(
                "The memory budget exceeds the system's {given}, so the node can be killed."
            );
            found.add(Warning, name, &problem, "Set `node.memory = \"auto\"`.");
        }
        match setup.open_files_max {
            Some(files) if files.saturating_sub(RESERVED_FILES) < connections => {
                let problem = format!(
                    "The limit of {files} open files is too low for {connections} connections."
                );
                let remedy = "Raise `ulimit -Hn` or LimitNOFILE as the node's log says, or lower `http.connections_max`.";
                found.add(Warning, name, &problem, remedy);
            }
            Some(_) => {}
            None => found.add(
                Unknown,
                name,
                "The limit of open files cannot be read.",
                "Check `ulimit -Hn`.",
            ),
        }
        let Some(live) = node.status["databases"]["live"].as_u64() else {
            continue;
        };
        if setup.databases_open_max < setup.databases_open_wanted {
            let problem = format!(
                "Open files and threads suffice for only {} open databases.",
                setup.databases_open_max
            );
            let remedy =
                "Raise the limit that the node's log names, or lower `databases.open_max`.";
            found.add(Warning, name, &problem, remedy);
        }
        if live >= setup.databases_max - setup.databases_max / 10 {
            let problem = format!(
                "{live} of at most {} named databases exist.",
                setup.databases_max
            );
            found.add(
                Warning,
                name,
                &problem,
                "Raise `databases.max`, or run `tidegate shard add`.",
            );
        }
    }
    Some("memory and open files fit the settings".to_owned())
}

/// Returns the seconds since a time of the archive, for each node that knows it.
fn ages(cluster: &Cluster, field: &str) -> impl Iterator<Item = f64> {
    cluster.holders().filter_map(move |node| {
        let ms = node.status["backup"][field].as_i64().filter(|ms| *ms > 0)?;
        Some(node.now_ms.saturating_sub(ms) as f64 / 1e3)
    })
}

fn is_overdue(age: f64, every: f64) -> bool {
    age > 2.0 * every + GRACE_SECONDS
}
