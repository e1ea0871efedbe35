//! What an operator should know, although it may be intended or over. A note fails no check.

use super::facts::Cluster;
use super::findings::Level::Note;
use super::findings::{Check, Finding, Findings, span};
use crate::compact::size;

/// This is the least memory that docs/sizing.md advises.
const MEMORY_ADVISED: u64 = 1 << 30;
/// Damage is mentioned for a week.
const DAMAGE_SECONDS: f64 = 7.0 * 86_400.0;

pub(super) fn of(cluster: &Cluster, check: Check) -> Vec<Finding> {
    let mut found = Findings {
        check,
        all: Vec::new(),
    };
    match check {
        Check::Backup => versioning(cluster, &mut found),
        Check::Failover => epochs(cluster, &mut found),
        Check::Disk => damage(cluster, &mut found),
        Check::Limits => quotas(cluster, &mut found),
        _ => {}
    }
    found.all
}

fn versioning(cluster: &Cluster, found: &mut Findings) {
    if cluster
        .setups()
        .any(|(_, it)| it.bucket_is_versioned == Some(Some(true)))
    {
        let problem = "The bucket is versioned, so it keeps expired backups and erased databases.";
        let remedy = "Let noncurrent versions expire; see \"Versioned buckets\" in docs/backup.md.";
        found.add(Note, None, problem, remedy);
    }
}

fn epochs(cluster: &Cluster, found: &mut Findings) {
    let told = cluster
        .setups()
        .filter_map(|(node, it)| Some((node, it.recent_epochs.as_ref()?)));
    let Some((node, recent)) = told.max_by_key(|(_, it)| it.count) else {
        return;
    };
    let age = span(node.seconds_since(recent.last_ms));
    let problem = match recent.count {
        1 => format!("A new epoch began {age} ago."),
        count => format!("{count} new epochs began within a day, the last {age} ago."),
    };
    let remedy =
        "Unless that was planned, follow \"TidegateFrequentElections\" in docs/monitoring.md.";
    found.add(Note, None, &problem, remedy);
}

fn damage(cluster: &Cluster, found: &mut Findings) {
    // Damage that lasts is a finding of its own.
    for (node, setup) in cluster.setups().filter(|(it, _)| !it.has_alarm("damage")) {
        let age = setup.damage_found_ms.map(|ms| node.seconds_since(ms));
        if let Some(age) = age.filter(|age| *age < DAMAGE_SECONDS) {
            let problem = format!("The node found a damaged database {} ago.", span(age));
            let remedy = "Have its disk checked, even if the copy has healed; see docs/damage.md.";
            found.add(Note, Some(&node.name), &problem, remedy);
        }
    }
}

fn quotas(cluster: &Cluster, found: &mut Findings) {
    for (node, setup) in cluster.setups() {
        let name = Some(node.name.as_str());
        let remedy = "Compare the load with \"What to start with\" in docs/sizing.md.";
        if let cpus @ ..1.0 = setup.system_cpus {
            let problem =
                format!("The CPU quota is {cpus:.2} cores, so the system pauses a busy node.");
            found.add(Note, name, &problem, remedy);
        }
        if setup.system_memory_bytes < MEMORY_ADVISED {
            let (given, advised) = (size(setup.system_memory_bytes), size(MEMORY_ADVISED));
            let problem = format!("The system allows {given} of memory, and {advised} is advised.");
            found.add(Note, name, &problem, remedy);
        }
    }
}
