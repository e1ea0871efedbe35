//! Samples of the resources that the nodes and the archive use.

use std::collections::BTreeMap;
use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use super::site::Site;
use crate::paths::files;

const MEMORY: &str = "anonymous memory in MiB";
const DESCRIPTORS: &str = "descriptors";
const THREADS: &str = "threads";
const DISK: &str = "disk in MiB";
/// From the second quarter to the last, a measure may grow by half, and by so many of its units.
const SLACK: u64 = 16;

/// The seconds and values of each measure and node.
#[derive(Default)]
pub(super) struct Usage(BTreeMap<(&'static str, String), Vec<(u64, u64)>>);

impl Usage {
    pub fn sample(&mut self, site: &Site, now: Duration) {
        let mut note = |measure, node: &str, value: Option<u64>| {
            let series = self.0.entry((measure, node.to_owned())).or_default();
            series.extend(value.map(|value| (now.as_secs(), value)));
        };
        note(DISK, "archive", disk_mib(site.store.folder()));
        for node in &site.members {
            let Some(pid) = site.pid(node) else { continue };
            let open = std::fs::read_dir(format!("/proc/{pid}/fd")).ok();
            note(DESCRIPTORS, node, open.map(|it| it.count() as u64));
            note(MEMORY, node, status(pid, "RssAnon:").map(|kib| kib >> 10));
            note(THREADS, node, status(pid, "Threads:"));
            note(DISK, node, disk_mib(&site.dir.join(node)));
        }
    }

    /// Describes a resource of this node that has not levelled off. Caches fill in the first quarter, and the rows keep
    /// growing, so neither that quarter nor the disk is judged.
    pub fn leak(&self, node: &str) -> Option<String> {
        [MEMORY, DESCRIPTORS, THREADS].iter().find_map(|measure| {
            let series = self.0.get(&(*measure, node.to_owned()));
            match series.and_then(|it| medians(it)) {
                Some([_, second, _, last]) if last <= second * 3 / 2 + SLACK => None,
                Some(all) => Some(format!("{node}, {measure}, by quarters: {all:?}")),
                None => Some(format!("{node}, {measure}: there are too few samples")),
            }
        })
    }

    /// Every sample, if there is one.
    pub fn csv(&self) -> Option<String> {
        let mut text = "measure,node,second,value\n".to_owned();
        for ((measure, node), series) in &self.0 {
            for (second, value) in series {
                text += &format!("{measure},{node},{second},{value}\n");
            }
        }
        (!self.0.is_empty()).then_some(text)
    }
}

impl fmt::Display for Usage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ((measure, node), series) in &self.0 {
            if let Some(medians) = medians(series) {
                write!(f, "\n  {measure}, {node}, by quarters: {medians:?}")?;
            }
        }
        Ok(())
    }
}

/// The median of each quarter.
fn medians(series: &[(u64, u64)]) -> Option<[u64; 4]> {
    let median = |quarter: usize| {
        let part = &series[series.len() * quarter / 4..series.len() * (quarter + 1) / 4];
        let mut values = Vec::from_iter(part.iter().map(|(_, value)| *value));
        values.sort_unstable();
        values.get(values.len() / 2).copied()
    };
    Some([median(0)?, median(1)?, median(2)?, median(3)?])
}

fn status(pid: u32, field: &str) -> Option<u64> {
    let text = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let value = text.lines().find_map(|line| line.strip_prefix(field))?;
    value.split_whitespace().next()?.parse().ok()
}

fn disk_mib(dir: &Path) -> Option<u64> {
    let all = files(dir).ok()?.into_iter().flat_map(|it| it.metadata());
    Some(all.map(|it| it.blocks() * 512).sum::<u64>() >> 20)
}
