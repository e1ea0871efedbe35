//! Visits every matching database once: the template, then one other, then the rest on all shards at once.
//!
//! A sweep ends only when a fresh list has nothing left to visit. It knows a database by its id, so it visits a name again
//! that was restored or created anew.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use clap::Args;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use serde_json::{Value, json};
use tidegate_databases::bodies::DatabaseList;
use tidegate_databases::catalog::State;
use tidegate_databases::{Id, Name};
use tidegate_engine::ErrorCode;
use tidegate_shell::meter::Meter;

use crate::address::Node;
use crate::answers::databases;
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
    /// A second visit does no harm.
    #[arg(skip)]
    pub may_repeat: bool,
}

/// A live database, as a list had it.
#[derive(Clone, PartialEq)]
struct Listed {
    id: Id,
    shard: Option<Name>,
    is_suspended: bool,
}

type Queue = VecDeque<(String, Listed)>;

pub(super) struct Report<T> {
    pub done: BTreeMap<String, T>,
    pub failed: BTreeMap<String, String>,
    suspended: BTreeSet<String>,
    /// These were listed once, and are gone without a visit.
    dropped: BTreeSet<String>,
    unmatched: Vec<String>,
    /// This has the last id of every matching name that was ever listed.
    ids: BTreeMap<String, Id>,
    /// A failed visit of each of these has been repeated.
    repeated: BTreeSet<String>,
    pub remaining: usize,
    /// The last list had all databases of all shards.
    is_complete: bool,
    has_definite_failure: bool,
}

impl<T> Report<T> {
    fn new() -> Self {
        Self {
            done: BTreeMap::new(),
            failed: BTreeMap::new(),
            suspended: BTreeSet::new(),
            dropped: BTreeSet::new(),
            unmatched: Vec::new(),
            ids: BTreeMap::new(),
            repeated: BTreeSet::new(),
            remaining: 0,
            is_complete: false,
            has_definite_failure: false,
        }
    }

    pub fn exit(&self) -> Exit {
        // A pattern may be waiting for its first database, but a name that is missing is a mistake.
        if self.has_definite_failure || self.unmatched.iter().any(|it| !it.contains('*')) {
            Exit::Failure
        } else if self.is_complete && self.failed.is_empty() {
            Exit::Success
        } else {
            Exit::Inconclusive
        }
    }

    /// Adds the fields that all sweeps have to an object.
    pub fn added_to(&self, mut all: Value) -> Value {
        all["failed"] = json!(self.failed);
        all["remaining"] = json!(self.remaining);
        all["complete"] = json!(self.is_complete);
        all["suspended"] = json!(self.suspended);
        all["dropped"] = json!(self.dropped);
        all["unmatched"] = json!(self.unmatched);
        all
    }

    pub fn print_skipped(&self, remedy: &str) {
        for name in &self.suspended {
            println!("{name} is suspended and was skipped: {remedy} after `tidegate db resume`");
        }
        for name in &self.dropped {
            println!("{name} was dropped during the run, and was skipped");
        }
        for pattern in &self.unmatched {
            eprintln!("warning: no database matches `{pattern}`");
        }
    }

    fn has_visited(&self, name: &str) -> bool {
        self.done.contains_key(name) || self.failed.contains_key(name)
    }

    fn visited(&self) -> usize {
        self.done.len() + self.failed.len()
    }

    fn note(&mut self, name: String, outcome: Result<T, Failure>) {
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

fn live(list: &DatabaseList) -> BTreeMap<&str, Listed> {
    let live = list
        .databases
        .iter()
        .filter(|it| it.row.state == State::Live);
    live.map(|it| {
        let listed = Listed {
            id: it.row.id,
            shard: it.shard.clone(),
            is_suspended: it.is_suspended(),
        };
        (it.row.name.as_str(), listed)
    })
    .collect()
}

/// Asks the name's own shard, because in the middle of a move no list has a database as live.
async fn is_gone(node: &Node, name: &str) -> bool {
    let answer = node
        .get(&format!("/admin/v1/databases/migrations?name={name}"))
        .await;
    answer.is_ok_and(|(status, text)| {
        status != 200 && text.contains(ErrorCode::UnknownDatabase.as_str())
    })
}

impl Sweep {
    fn is_template(&self, name: &str) -> bool {
        self.template.as_ref().is_some_and(|it| it.as_str() == name)
    }

    fn wants(&self, name: &str) -> bool {
        self.database.is_empty()
            || self.is_template(name)
            || self
                .database
                .iter()
                .any(|it| fits(&it.to_ascii_lowercase(), name))
    }

    fn has_given_up<T>(&self, report: &Report<T>) -> bool {
        self.failures_max > 0
            && (report.failed.len() >= self.failures_max
                || report.failed.keys().any(|it| self.is_template(it)))
    }

    /// Returns the unvisited databases of each shard.
    async fn queues<T>(
        &self,
        node: &Node,
        list: &DatabaseList,
        report: &mut Report<T>,
    ) -> Vec<Queue> {
        let (live, mut queues) = (live(list), BTreeMap::<_, Queue>::new());
        report.suspended.clear();
        for (name, listed) in live.iter().filter(|it| self.wants(it.0)) {
            let name = (*name).to_owned();
            if report
                .ids
                .insert(name.clone(), listed.id)
                .is_some_and(|id| id != listed.id)
            {
                report.done.remove(&name);
            }
            if report.has_visited(&name) {
                continue;
            }
            if listed.is_suspended && self.skips_suspended && !self.is_template(&name) {
                // A pattern asks for whatever can be reached, but a name asks for this database.
                report.has_definite_failure |= self.database.contains(&name);
                report.suspended.insert(name);
            } else {
                queues
                    .entry(&listed.shard)
                    .or_default()
                    .push_back((name, listed.clone()));
            }
        }
        report.remaining = queues.values().map(Queue::len).sum();
        report.is_complete = list.current;
        let rows = list.databases.iter().map(|it| &it.row);
        for row in
            rows.filter(|it| matches!(it.state, State::Creating | State::Incoming | State::Moved))
        {
            let name = row.name.as_str();
            let is_known = report.has_visited(name) && report.ids.get(name) == Some(&row.id);
            if report.is_complete && self.wants(name) && !is_known {
                report.is_complete = row.state == State::Moved
                    && (live.contains_key(name) || is_gone(node, name).await);
            }
        }
        if report.is_complete {
            let gone = report
                .ids
                .keys()
                .filter(|it| !live.contains_key(it.as_str()) && !report.has_visited(it));
            report.dropped = gone.cloned().collect();
        }
        queues.into_values().collect()
    }

    /// Tells whether a database was dropped, replaced, suspended or moved since it was listed.
    async fn has_changed(&self, node: &Node, name: &str, before: &Listed) -> bool {
        let list = databases(node, &format!("?name={name}"))
            .await
            .unwrap_or_default();
        match live(&list).get(name) {
            Some(now) if self.may_repeat => now != before,
            Some(now) => now.id != before.id || now.is_suspended && self.skips_suspended,
            None => list.current && (self.may_repeat || is_gone(node, name).await),
        }
    }

    /// Tells whether the next list should decide about a database whose visit has failed.
    async fn excuses<T>(
        &self,
        node: &Node,
        (name, listed): &(String, Listed),
        failure: &Failure,
        report: &mut Report<T>,
    ) -> bool {
        // A suspension or a drop may be over before it can be looked up.
        let may_be_over = failure.message.contains("suspended")
            || failure.message.contains("see `tidegate db list`");
        self.has_changed(node, name, listed).await
            || self.may_repeat && may_be_over && report.repeated.insert(name.clone())
    }

    async fn visit_all<T>(
        &self,
        node: &Node,
        mut queues: Vec<Queue>,
        report: &mut Report<T>,
        meter: &mut Meter,
        visit: &impl AsyncFn(String) -> Result<T, Failure>,
    ) {
        let (mut running, mut busy) = (FuturesUnordered::new(), vec![0_u16; queues.len()]);
        loop {
            let is_proven = report.done.keys().any(|it| !self.is_template(it));
            for (shard, queue) in queues.iter_mut().enumerate() {
                while !self.has_given_up(report)
                    && busy[shard] < self.jobs
                    && (is_proven || running.is_empty())
                    && let Some(next) = queue.pop_front()
                {
                    busy[shard] += 1;
                    running.push(async move { (shard, visit(next.0.clone()).await, next) });
                }
            }
            let Some((shard, outcome, database)) = running.next().await else {
                return;
            };
            busy[shard] -= 1;
            if let Err(failure) = &outcome
                && self.excuses(node, &database, failure, report).await
            {
                continue;
            }
            report.note(database.0, outcome);
            let visited = report.visited();
            meter.show(&format!(
                "{visited} of {} databases, {} failed",
                visited + report.remaining,
                report.failed.len()
            ));
        }
    }

    pub async fn run<T>(
        &self,
        node: &Node,
        output: Output,
        visit: &impl AsyncFn(String) -> Result<T, Failure>,
    ) -> Result<Report<T>, Failure> {
        let (mut report, mut meter) = (Report::new(), Meter::new(output));
        let mut list = databases(node, "").await?;
        if let Some(template) = &self.template {
            self.queues(node, &list, &mut report).await;
            report.note(template.to_string(), visit(template.to_string()).await);
            list = databases(node, "").await.unwrap_or_default();
        }
        let mut since = Instant::now();
        loop {
            let queues = self.queues(node, &list, &mut report).await;
            if self.has_given_up(&report) || (queues.is_empty() && report.is_complete) {
                break;
            }
            if !queues.is_empty() {
                self.visit_all(node, queues, &mut report, &mut meter, visit)
                    .await;
                since = Instant::now();
            } else if since.elapsed() > PATIENCE {
                eprintln!(
                    "A shard does not answer, or a database is still being created. Run the command again."
                );
                break;
            } else {
                tokio::time::sleep(PAUSE).await;
            }
            if self.has_given_up(&report) {
                break;
            }
            list = databases(node, "").await.unwrap_or_default();
        }
        if report.is_complete && report.visited() == 0 && report.ids.is_empty() {
            return Err(Failure::failed(
                "no database matches; `tidegate db list` shows the names",
            ));
        }
        let matches = |pattern: &str| {
            report
                .ids
                .keys()
                .any(|it| fits(&pattern.to_ascii_lowercase(), it))
        };
        let unmatched = self
            .database
            .iter()
            .filter(|it| report.is_complete && !matches(it));
        report.unmatched = unmatched.cloned().collect();
        Ok(report)
    }
}
