//! Visits every matching database once: the template, then one other, then the rest on all shards at once.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde_json::Value;
use tidegate_databases::Name;
use tidegate_shell::meter::Meter;

use crate::address::Node;
use crate::{Exit, Failure, Output};

/// This outlasts a failover.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);
pub(super) const PAUSE: Duration = Duration::from_millis(500);

/// The databases to visit.
#[derive(Args)]
pub(super) struct Sweep {
    /// Databases to include, such as 'shop_*'; may be repeated. Default: all named databases
    #[arg(long, value_name = "PATTERN", value_delimiter = ',')]
    database: Vec<String>,
    /// Database from which new ones are copied; it goes first
    #[arg(long, value_name = "NAME", value_parser = super::name)]
    template: Option<Name>,
    /// Databases at a time on each shard
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: u16,
    /// Begins no more databases once so many have failed; 0 means no limit
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub failures_max: usize,
    #[arg(skip)]
    pub skips_suspended: bool,
}

#[derive(Default)]
pub(super) struct Report {
    pub done: BTreeMap<String, Value>,
    pub failed: BTreeMap<String, String>,
    pub suspended: BTreeSet<String>,
    pub remaining: usize,
    /// The last list had all databases of all shards.
    pub is_complete: bool,
    has_definite_failure: bool,
}

impl Report {
    pub fn exit(&self) -> Exit {
        if self.has_definite_failure {
            Exit::Failure
        } else if self.is_complete && self.failed.is_empty() {
            Exit::Success
        } else {
            Exit::Inconclusive
        }
    }

    fn visited(&self) -> usize {
        self.done.len() + self.failed.len()
    }

    fn note(&mut self, name: String, outcome: Result<Value, Failure>) {
        self.remaining = self.remaining.saturating_sub(1);
        match outcome {
            Ok(answer) => {
                self.done.insert(name, answer);
            }
            Err(failure) => {
                eprintln!("{name}: {}", failure.message);
                self.has_definite_failure |= !matches!(failure.exit, Exit::Inconclusive);
                self.failed.insert(name, failure.message);
            }
        }
    }
}

fn fits(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((head, tail)) => name.strip_prefix(head).is_some_and(|rest| {
            (0..=rest.len())
                .filter_map(|at| rest.get(at..))
                .any(|end| fits(tail, end))
        }),
    }
}

impl Sweep {
    /// Returns the unvisited names of each shard.
    fn queues(&self, list: &Value, report: &mut Report) -> Vec<VecDeque<String>> {
        let mut shards = BTreeMap::new();
        report.is_complete = list["current"] == true;
        report.suspended.clear();
        for row in list["databases"].as_array().into_iter().flatten() {
            let name = row["name"].as_str().unwrap_or_default();
            let is_wanted = self.database.is_empty()
                || self
                    .database
                    .iter()
                    .any(|it| fits(&it.to_ascii_lowercase(), name));
            if !is_wanted || report.done.contains_key(name) || report.failed.contains_key(name) {
                continue;
            }
            let is_suspended = matches!(row["access"].as_str(), Some("read_only" | "none"));
            match row["state"].as_str() {
                Some("live") if is_suspended && self.skips_suspended => {
                    report.suspended.insert(name.to_owned());
                }
                Some("live") => {
                    shards.insert(name, row["shard"].as_str());
                }
                Some("creating" | "incoming") => report.is_complete = false,
                _ => {}
            }
        }
        report.remaining = shards.len();
        let mut queues = BTreeMap::<_, VecDeque<String>>::new();
        for (name, shard) in shards {
            queues.entry(shard).or_default().push_back(name.to_owned());
        }
        queues.into_values().collect()
    }

    pub async fn run(
        &self,
        node: &Node,
        output: Output,
        visit: &impl AsyncFn(String) -> Result<Value, Failure>,
    ) -> Result<Report, Failure> {
        let (mut report, mut meter) = (Report::default(), Meter::new(output));
        let mut list = node.get_json("/admin/v1/databases").await?;
        if let Some(template) = &self.template {
            report.note(template.to_string(), visit(template.to_string()).await);
            list = node.get_json("/admin/v1/databases").await?;
        }
        let failures_max = match self.failures_max {
            0 => usize::MAX,
            _ if !report.failed.is_empty() => 1,
            given => given,
        };
        let (mut since, mut is_proven) = (Instant::now(), false);
        loop {
            let mut queues = self.queues(&list, &mut report);
            if report.failed.len() >= failures_max || (queues.is_empty() && report.is_complete) {
                break;
            }
            if queues.is_empty() {
                if since.elapsed() > PATIENCE {
                    eprintln!(
                        "A shard does not answer, or a database is still being created. Run the command again."
                    );
                    break;
                }
                tokio::time::sleep(PAUSE).await;
            }
            let (mut running, mut busy) = (FuturesUnordered::new(), vec![0_u16; queues.len()]);
            loop {
                for (shard, queue) in queues.iter_mut().enumerate() {
                    while report.failed.len() < failures_max
                        && busy[shard] < self.jobs
                        && (is_proven || running.is_empty())
                        && let Some(name) = queue.pop_front()
                    {
                        busy[shard] += 1;
                        running.push(async move { (shard, visit(name.clone()).await, name) });
                    }
                }
                let Some((shard, outcome, name)) = running.next().await else {
                    break;
                };
                busy[shard] -= 1;
                is_proven |= outcome.is_ok();
                report.note(name, outcome);
                since = Instant::now();
                let visited = report.visited();
                meter.show(&format!(
                    "{visited} of {} databases, {} failed",
                    visited + report.remaining,
                    report.failed.len()
                ));
            }
            if report.failed.len() >= failures_max {
                break;
            }
            list = node
                .get_json("/admin/v1/databases")
                .await
                .unwrap_or_default();
        }
        if report.is_complete && report.visited() == 0 && report.suspended.is_empty() {
            return Err(Failure::failed(
                "no database matches; `tidegate db list` shows the names",
            ));
        }
        Ok(report)
    }
}
