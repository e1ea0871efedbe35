//! The rules that ask whether the data can be recovered, and whether it fits its machines.

use tidegate_node::status::BackupStatus;

use super::facts::Cluster;
use super::findings::Level::{Critical, Unknown, Warning};
use super::findings::{Findings, span};
use crate::compact::size;

/// Scheduled work is overdue after two intervals and this time for the work itself.
const GRACE_SECONDS: f64 = 3_600.0;

pub(super) fn backup(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for node in cluster.holders().filter(|it| !it.archives()) {
        let problem = "Nothing is archived, so a mistaken DELETE cannot be undone.";
        let remedy = "Set `backup.to` to a bucket or a shared directory. Encryption needs `backup.key_file` from the start.";
        found.add(Critical, Some(&node.name), problem, remedy);
    }
    for (node, setup) in cluster.setups().filter(|(_, it)| it.archives) {
        let (level, problem, remedy) = match setup.archive.flatten() {
            None => (
                Unknown,
                "The node cannot read the archive now.",
                "Run `tidegate backup list DESTINATION` on its machine.",
            ),
            Some(archive) if archive.shares_volume => (
                Warning,
                "The archive is on the volume of the data, and would be lost with it.",
                "Set `backup.to` to a bucket or to another machine's directory.",
            ),
            Some(_) => continue,
        };
        found.add(level, Some(&node.name), problem, remedy);
    }
    let age = ages(cluster, |it| it.recoverable_ms).reduce(f64::min);
    // An alarm, which is a finding of its own, can withhold the time although base backups exist.
    let is_explained = cluster.holders().any(|it| it.has_alarm("backup"));
    if age.is_none() && !is_explained && cluster.holders().any(|it| it.archives()) {
        let remedy = "Wait for the first one; `tidegate backup list` shows it.";
        found.add(Warning, None, "No node has seen a base backup yet.", remedy);
    }
    Some(format!("recoverable up to {} ago", span(age?)))
}

pub(super) fn restore(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    // Only the node that archives named databases knows of theirs, so the oldest time counts.
    let oldest = ages(cluster, |it| it.proven_ms).fold(0.0, f64::max);
    let mut evidence = None;
    for (node, setup) in cluster.setups().filter(|(_, it)| it.archives) {
        let name = Some(node.name.as_str());
        let Some(every) = setup.exam_every_seconds else {
            let remedy = "Set `backup.exam_every = \"7d\"`.";
            found.add(Warning, name, "Restore verification is turned off.", remedy);
            continue;
        };
        if is_overdue(oldest, every) {
            let problem = format!("No restore has been proven for {}.", span(oldest));
            let remedy = "Run `tidegate backup verify DESTINATION --deep`, and read the log of the uploader.";
            found.add(Warning, None, &problem, remedy);
            continue;
        }
        // A verification that fails raises this alarm, and leaves the time of the last success.
        let Some(archive) = setup
            .archive
            .flatten()
            .filter(|_| !node.has_alarm("backup"))
        else {
            let problem = "The archive has a problem, so a restore may fail.";
            found.add(
                Unknown,
                name,
                problem,
                "Resolve the finding of the check `backup`.",
            );
            continue;
        };
        if let Some(ms) = archive.verified_ms {
            let age = span(node.seconds_since(ms));
            evidence = Some(format!("`default` was restored and compared {age} ago"));
        } else {
            let problem = format!(
                "No restore has been proven yet. The cluster first tries one when the archive is {} old.",
                span(every)
            );
            let remedy = "Lower `backup.exam_every`. Or run `tidegate backup verify DESTINATION --deep`, which leaves no record, and use `--skip restore` until then.";
            found.add(Warning, None, &problem, remedy);
        }
    }
    evidence
}

pub(super) fn scrub(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    for (node, setup) in cluster.setups() {
        let (name, age) = (Some(node.name.as_str()), setup.scrub_age_seconds);
        if !setup.checksums {
            let problem =
                "Pages have no checksums, so a damaged value would be served and replicated.";
            found.add(Warning, name, problem, "Set `scrub.checksums = true`.");
        }
        if !setup.checks_indexes {
            let remedy = "Set `scrub.indexes_every = \"7d\"`.";
            found.add(
                Warning,
                name,
                "No check of the indexes is scheduled.",
                remedy,
            );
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
                found.add(
                    Unknown,
                    name,
                    "No scrub is known yet of some database.",
                    remedy,
                );
            }
            _ => {}
        }
    }
    let oldest = cluster
        .setups()
        .map(|(_, it)| it.scrub_age_seconds)
        .reduce(f64::max)?;
    Some(format!(
        "each database was scrubbed or created within {}",
        span(oldest)
    ))
}

pub(super) fn disk(cluster: &Cluster, found: &mut Findings) -> Option<String> {
    // A witness must remember its votes.
    for (node, _) in cluster.all_setups().filter(|(_, it)| it.data_in_memory) {
        let problem = "The data directory is in memory (tmpfs or ramfs), so a restart of the machine empties it.";
        found.add(
            Critical,
            Some(&node.name),
            problem,
            "Move `node.data_dir` to a disk.",
        );
    }
    let mut rooms = Vec::new();
    for (node, setup) in cluster.setups() {
        let database = node.status.database.as_ref();
        let used = database.map_or(0, |it| it.bytes.saturating_sub(it.free_bytes.unwrap_or(0)));
        // The node must stay ready while the copy exists.
        let needed = used
            .max(setup.largest_named_bytes)
            .saturating_add(setup.disk_free_min_bytes);
        let free = node.status.disk.free_bytes;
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
        let name = Some(node.name.as_str());
        if setup.memory_bytes > Some(setup.system_memory_bytes) {
            let given = size(setup.system_memory_bytes);
            let problem = format!(
                "The memory budget exceeds the system's {given}, so the node can be killed."
            );
            found.add(Warning, name, &problem, "Set `node.memory = \"auto\"`.");
        }
        for shortage in &setup.shortages {
            let problem = format!("The node warns that {shortage}.");
            let remedy = "Raise that limit (`ulimit`), or lower `http.connections_max` or `databases.open_max`.";
            found.add(Warning, name, &problem, remedy);
        }
        let Some(live) = node.status.databases.as_ref().map(|it| it.live) else {
            continue;
        };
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
fn ages(cluster: &Cluster, time: fn(&BackupStatus) -> i64) -> impl Iterator<Item = f64> {
    cluster.holders().filter_map(move |node| {
        let ms = node.status.backup.as_ref().map(time).filter(|ms| *ms > 0)?;
        Some(node.seconds_since(ms))
    })
}

fn is_overdue(age: f64, every: f64) -> bool {
    age > 2.0 * every + GRACE_SECONDS
}
