//! `/metrics`: OpenMetrics text, made at each scrape from the status value and the engine's
//! counters. Names and units are fixed; labels are bounded words and names of nodes.

mod changes;
mod databases;
mod effort;
mod locks;
mod memory;
mod out;
mod process;
mod replication;
mod scrub;
mod setup;
mod sync;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use parking_lot::Mutex;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use tidegate_control::control::Control;
use tidegate_databases::Databases;
use tidegate_databases::tally::Figures;
use tidegate_engine::Stats;
use tidegate_engine::activity;
use tidegate_engine::locking::TransactionStats;
use tidegate_engine::stats::Histogram;
use tidegate_mysql_server::counts::COUNTS;
use tidegate_node::bodies::summary::Summary;
use tidegate_node::status::readiness::Check;
use tidegate_node::status::{NodeStatus, Role};
use tidegate_sync::{Mirrors, Report};

use crate::scrub::Scrubber;
use out::{Labels, Out};
use setup::Setup;

/// Makes the text.
#[derive(Debug, Default)]
pub struct Metrics {
    insecure_listen: bool,
    transitions: Mutex<Transitions>,
    databases: databases::Slot,
    mirrors: databases::Slot<Mirrors>,
    scrubber: databases::Slot<Scrubber>,
    control: databases::Slot<Control>,
    setup: OnceLock<Setup>,
}

/// Counts how often the node became ready and unready.
#[derive(Debug, Default)]
struct Transitions {
    ready: bool,
    to_ready: u64,
    to_unready: u64,
}

impl Metrics {
    /// `insecure_listen`: a listener is open outside loopback without TLS.
    pub fn new(insecure_listen: bool) -> Self {
        Self {
            insecure_listen,
            ..Self::default()
        }
    }

    /// Adds the metrics of named databases.
    pub(crate) fn with(mut self, databases: Arc<OnceLock<Arc<Databases>>>) -> Self {
        self.databases.0 = databases;
        self
    }

    /// Adds the metrics of a managed cluster.
    pub(crate) fn with_control(mut self, control: Arc<OnceLock<Arc<Control>>>) -> Self {
        self.control.0 = control;
        self
    }

    pub(crate) fn control(&self) -> Option<&Arc<Control>> {
        self.control.0.get()
    }

    /// The named databases, once they are enabled.
    pub(crate) fn databases(&self) -> Option<&Arc<Databases>> {
        self.databases.0.get().filter(|it| it.is_enabled())
    }

    pub(crate) fn watch_mirrors(&self, mirrors: Arc<Mirrors>) {
        self.mirrors.0.set(mirrors).ok();
    }

    pub(crate) fn watch_scrubs(&self, scrubber: Arc<Scrubber>) {
        self.scrubber.0.set(scrubber).ok();
    }

    /// Returns the node's databases, even if named ones are not enabled.
    pub(crate) fn all_databases(&self) -> Option<&Arc<Databases>> {
        self.databases.0.get()
    }

    /// Returns the node's databases, named or not, with the figures of their scrubs, once the node has started.
    pub(crate) fn scrubs(&self) -> Option<(&Arc<Databases>, crate::scrub::Figures)> {
        let node = self.databases.0.get()?;
        let figures = match node.parts().config.cluster.is_witness {
            true => crate::scrub::Figures::default(),
            false => self.scrubber.0.get()?.figures(),
        };
        Some((node, figures))
    }

    pub(crate) fn mirrors(&self) -> Report {
        self.mirrors
            .0
            .get()
            .map(|it| it.report())
            .unwrap_or_default()
    }

    /// Of the node, given the figures of `default`.
    pub(crate) fn of_node(
        &self,
        mut status: NodeStatus,
        checks: Vec<Check>,
        mut figures: Option<Figures>,
    ) -> String {
        let databases = self.databases().map(|all| {
            all.tally().add_streams(&mut status);
            databases::mark_diverged(all, &mut status);
            if let Some(figures) = &mut figures {
                all.tally().add_engines(figures);
            }
            (all.summary(), all.bytes())
        });
        Scrape {
            databases,
            ..self.scrape(status, checks, figures)
        }
        .text()
    }

    /// Of one database, without the series of the node.
    pub(crate) fn of_database(status: NodeStatus, figures: Option<Figures>) -> String {
        Scrape {
            is_of_node: false,
            ..Self::default().scrape(status, Vec::new(), figures)
        }
        .text()
    }

    fn scrape(&self, status: NodeStatus, checks: Vec<Check>, figures: Option<Figures>) -> Scrape {
        let (to_ready, to_unready) = self.observe(&checks);
        let (stats, locks, compaction_pauses) = figures.map_or_else(Default::default, |it| {
            (Some(it.stats), Some(it.locks), Some(it.pauses))
        });
        Scrape {
            status,
            checks,
            to_ready,
            to_unready,
            stats,
            locks,
            compaction_pauses,
            insecure_listen: self.insecure_listen,
            databases: None,
            mirrors: self.mirrors(),
            scrubs: self.scrubber.0.get().map(|it| it.figures()),
            setup: self.setup().cloned(),
            is_of_node: true,
        }
    }

    fn setup(&self) -> Option<&Setup> {
        let node = self.all_databases()?;
        Some(self.setup.get_or_init(|| Setup::of(node)))
    }

    /// Notes whether the node is ready; called by the monitor too, so that a short change
    /// between two scrapes is counted. Gives the counts to ready and to unready.
    pub fn observe(&self, checks: &[Check]) -> (u64, u64) {
        let ready = checks.iter().all(Check::passes);
        let mut seen = self.transitions.lock();
        if ready != seen.ready {
            seen.ready = ready;
            match ready {
                true => seen.to_ready += 1,
                false => seen.to_unready += 1,
            }
        }
        (seen.to_ready, seen.to_unready)
    }
}

/// Everything one scrape tells.
#[derive(Debug)]
struct Scrape {
    status: NodeStatus,
    checks: Vec<Check>,
    to_ready: u64,
    to_unready: u64,
    stats: Option<Stats>,
    locks: Option<TransactionStats>,
    compaction_pauses: Option<Histogram>,
    /// With their bytes.
    databases: Option<(Summary, u64)>,
    mirrors: Report,
    scrubs: Option<crate::scrub::Figures>,
    setup: Option<Setup>,
    is_of_node: bool,
    insecure_listen: bool,
}

impl Collector for Scrape {
    fn encode(&self, encoder: DescriptorEncoder) -> Result<(), std::fmt::Error> {
        let mut out = Out(encoder);
        if self.is_of_node {
            self.node(&mut out)?;
        }
        replication::write(&mut out, &self.status)?;
        if self.is_of_node {
            changes::write(&mut out)?;
            effort::write(&mut out)?;
            sync::write(&mut out, &self.mirrors)?;
        }
        if let Some(setup) = &self.setup {
            setup.write(&mut out)?;
        }
        memory::write(&mut out)?;
        if let Some(figures) = &self.scrubs {
            scrub::write(&mut out, figures)?;
        }
        if let Some((summary, bytes)) = &self.databases {
            databases::write(&mut out, summary, *bytes)?;
        }
        if let Some(stats) = &self.locks {
            locks::write(&mut out, stats)?;
        }
        if let Some(pauses) = &self.compaction_pauses {
            let help = "Time for which a compaction paused writes";
            out.histograms("compaction_pause_seconds", help, [(vec![], pauses)])?;
        }
        match &self.stats {
            Some(stats) => engine(&mut out, stats),
            None => Ok(()),
        }
    }
}

impl Scrape {
    fn text(self) -> String {
        let mut registry = Registry::default();
        if self.is_of_node {
            let standard = registry.sub_registry_with_prefix("process");
            standard.register_collector(Box::new(process::Process));
        }
        let own = registry.sub_registry_with_prefix("tidegate");
        own.register_collector(Box::new(self));
        let mut text = String::new();
        encode(&mut text, &registry).expect("a String takes everything");
        text
    }

    /// Without TLS and tokens these families have no values.
    fn guards(&self, out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
        let status = &self.status;
        let tls = [("peer", &status.tls), ("client", &status.client_tls)];
        let tls = tls
            .into_iter()
            .filter_map(|(of, tls)| Some((of, tls.as_ref()?)));
        let ends = tls
            .clone()
            .map(|(of, tls)| (vec![("purpose", of)], tls.ends as f64));
        out.gauges(
            "tls_cert_not_after_seconds",
            "Expiry of a certificate, as a Unix time",
            ends,
        )?;
        let handshakes = tls.clone().flat_map(|(of, tls)| {
            let each = tls.handshakes.into_iter();
            each.map(move |(word, count)| (vec![("listener", of), ("outcome", word)], count))
        });
        out.counters(
            "tls_handshakes",
            "Incoming peer and client connections, by outcome",
            handshakes,
        )?;
        let links = tls.clone().filter_map(|(_, tls)| tls.links).flatten();
        out.gauges(
            "peer_links",
            "Open connections between nodes, by transport security",
            links.map(|(spoken, count)| (vec![("spoken", spoken)], count as f64)),
        )?;
        let reloads = tls.flat_map(|(of, tls)| {
            let each = tls.reloads.into_iter();
            each.map(move |(word, count)| (vec![("purpose", of), ("outcome", word)], count))
        });
        out.counters("tls_reloads", "Certificate reloads, by outcome", reloads)?;
        let auth = status.auth.iter().flat_map(|auth| auth.requests);
        out.counters(
            "auth",
            "Client requests, by authentication outcome",
            auth.map(|(word, count)| (vec![("outcome", word)], count)),
        )
    }

    fn node(&self, out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
        let status = &self.status;
        let build = [
            ("version", env!("CARGO_PKG_VERSION")),
            ("engine_version", ENGINE_VERSION),
            ("protocol", "1"),
        ];
        out.gauges(
            "build_info",
            "Build information of this binary",
            [(build.to_vec(), 1.0)],
        )?;
        let roles = [Role::Primary, Role::Replica, Role::Witness].map(|role| {
            let labels = vec![("role", role.as_str())];
            (labels, f64::from(u8::from(status.role == role)))
        });
        out.gauges("role", "1 for the current role of this node", roles)?;
        out.gauge("epoch", "Current epoch", status.epoch as f64)?;
        let ready = self.checks.iter().map(|check| {
            let ok = f64::from(u8::from(check.outcome.is_ok()));
            (vec![("check", check.name)], ok)
        });
        out.gauges("ready", "1 for each readiness check that passes", ready)?;
        let transitions = [
            (vec![("to", "ready")], self.to_ready),
            (vec![("to", "unready")], self.to_unready),
        ];
        out.counters("ready_transitions", "Readiness transitions", transitions)?;
        self.own(out)
    }

    /// What belongs to this node alone: its lease, its disk, its listeners.
    fn own(&self, out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
        let status = &self.status;
        let lease = status.control.as_ref();
        if let Some(left) = lease.and_then(|control| control.lease_left(Instant::now())) {
            out.gauge(
                "lease_remaining_seconds",
                "Time left on this node's primary lease",
                left.as_secs_f64(),
            )?;
        }
        let disk = status.disk;
        let plain: Labels<'_> = vec![];
        out.counters(
            "quarantined_transactions",
            "Transactions in this node's quarantine files, which no other node held",
            [(plain, status.quarantine.transactions)],
        )?;
        out.gauge(
            "disk_free_bytes",
            "Free space on the file system of the data directory",
            disk.free_bytes as f64,
        )?;
        out.gauge(
            "disk_total_bytes",
            "Size of the file system of the data directory",
            disk.total_bytes as f64,
        )?;
        self.guards(out)?;
        mysql(out)?;
        statements(out)?;
        let backup = status.backup.iter();
        out.gauges(
            "backup_recoverable_timestamp_seconds",
            "Latest time that point-in-time recovery can reach, as a Unix time",
            backup
                .clone()
                .map(|backup| (vec![], backup.recoverable_ms as f64 / 1e3)),
        )?;
        out.gauges(
            "backup_proven_timestamp_seconds",
            "Last successful restore verification, as a Unix time; before the first one, the start of the archive",
            backup.map(|backup| (vec![], backup.proven_ms as f64 / 1e3)),
        )?;
        let dropped = tidegate_node::stderr::dropped();
        out.counters(
            "log_lines_dropped",
            "Log lines that standard error did not take",
            [
                (vec![("kind", "audit")], dropped.audit),
                (vec![("kind", "other")], dropped.other),
            ],
        )?;
        let insecure = f64::from(u8::from(self.insecure_listen));
        out.gauge(
            "insecure_listen",
            "1 when listening outside loopback without TLS and tokens",
            insecure,
        )
    }
}

fn statements(out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
    let counts = activity::slow_log::counts();
    out.counters(
        "statements_slow",
        "Statements that took log.slow_statement or longer",
        [(vec![], counts.slow)],
    )?;
    out.counters(
        "statements_quoted_string",
        "Statements that took a word in double quotes as a string; see sql.strict_quotes",
        [(vec![], tidegate_engine::quotes::statements())],
    )?;
    out.counters(
        "statements_stopped",
        "Statements that were killed, or stopped at a time limit",
        [
            (vec![("reason", "killed")], counts.killed),
            (vec![("reason", "time_limit")], counts.timed_out),
        ],
    )?;
    out.gauge(
        "write_lock_held_seconds",
        "Time for which the current holder has held the write lock; 0 when no session holds it",
        activity::write_lock_holder().map_or(0.0, |(_, held)| held.as_secs_f64()),
    )
}

/// The MySQL listener. All zero where there is none.
fn mysql(out: &mut Out<'_>) -> Result<(), std::fmt::Error> {
    let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    out.gauge(
        "mysql_connections",
        "Open MySQL connections",
        count(&COUNTS.connections) as f64,
    )?;
    let commands = COUNTS.commands();
    out.counters(
        "mysql_commands",
        "Commands received from MySQL clients",
        commands.map(|(name, count)| (vec![("command", name)], count)),
    )?;
    out.counters(
        "mysql_errors",
        "Errors returned to MySQL clients: unsupported features, and others",
        [
            (vec![("reason", "unsupported")], count(&COUNTS.refused)),
            (vec![("reason", "other")], count(&COUNTS.failed)),
        ],
    )?;
    out.counters(
        "mysql_plans",
        "MySQL statements, by plan cache outcome",
        [
            (vec![("outcome", "found")], count(&COUNTS.plans_found)),
            (vec![("outcome", "made")], count(&COUNTS.plans_made)),
        ],
    )
}

fn engine(out: &mut Out<'_>, stats: &Stats) -> Result<(), std::fmt::Error> {
    sizes(out, stats)?;
    requests(out, stats)?;
    let plain: Labels<'_> = vec![];
    out.counters(
        "uncaptured_writes",
        "Writes that change data capture missed; expected to be 0",
        [(plain.clone(), stats.uncaptured_writes)],
    )?;
    out.counters(
        "answered_alone",
        "Writes acknowledged with fewer replicas than cluster.ack",
        [(plain.clone(), stats.answered_alone)],
    )?;
    out.counters(
        "engine_panics",
        "Panics caught inside the engine",
        [(plain.clone(), stats.engine_panics)],
    )?;
    out.counters(
        "short_reads",
        "Reads run inline, without a reader thread",
        [(plain, stats.short_reads)],
    )?;
    let checkpoints = [
        (vec![("outcome", "complete")], stats.checkpoints_complete),
        (
            vec![("outcome", "incomplete")],
            stats.checkpoints_incomplete,
        ),
    ];
    out.counters(
        "checkpoints",
        "Checkpoints of the write-ahead log",
        checkpoints,
    )?;
    let sql = stats.sql_seconds.iter();
    out.histograms(
        "sql_seconds",
        "Statement latency, from the session's call to its result",
        sql.map(|(kind, h)| (vec![("kind", *kind)], h)),
    )?;
    waits(out, stats)
}

/// How much there is of something, now.
fn sizes(out: &mut Out<'_>, stats: &Stats) -> Result<(), std::fmt::Error> {
    let log_records = stats.head.get().saturating_sub(stats.floor.get());
    for (name, help, value) in [
        ("wal_bytes", "Size of the write-ahead log", stats.wal_bytes),
        (
            "log_records",
            "Upper bound on the changes in the change log",
            log_records,
        ),
        (
            "log_floor_seq",
            "Position from which the change log is complete",
            stats.floor.get(),
        ),
        (
            "database_bytes",
            "Size of the database file",
            stats.database_bytes,
        ),
        (
            "write_queue_depth",
            "Queued writes",
            stats.write_queue_depth,
        ),
        ("read_queue_depth", "Queued reads", stats.read_queue_depth),
        (
            "open_transactions",
            "Open interactive transactions",
            stats.open_transactions,
        ),
        (
            "in_sync_replicas",
            "Attached replicas that are not known to have diverged",
            stats.in_sync_replicas,
        ),
        (
            "ack_waiting",
            "Commits waiting for replica acknowledgement",
            stats.ack_waiting,
        ),
    ] {
        out.gauge(name, help, value as f64)?;
    }
    Ok(())
}

/// What became of what clients asked.
fn requests(out: &mut Out<'_>, stats: &Stats) -> Result<(), std::fmt::Error> {
    let requests = stats
        .sql_requests
        .iter()
        .map(|((kind, outcome), count)| (vec![("kind", *kind), ("outcome", *outcome)], *count));
    out.counters("sql_requests", "Statements completed", requests)?;
    for (name, help, label, counts) in [
        (
            "admission_rejected",
            "Requests rejected",
            "reason",
            &stats.admission_rejected,
        ),
        (
            "statements_refused",
            "Statements refused by the statement gate",
            "reason",
            &stats.statements_refused,
        ),
        (
            "transactions_ended",
            "Transactions aborted by the node",
            "reason",
            &stats.transactions_ended,
        ),
        (
            "groups_rerun",
            "Group commits retried",
            "cause",
            &stats.groups_rerun,
        ),
    ] {
        out.counters(name, help, by(label, counts))?;
    }
    Ok(())
}

/// How long a write takes, and on what.
fn waits(out: &mut Out<'_>, stats: &Stats) -> Result<(), std::fmt::Error> {
    for (name, help, histogram) in [
        (
            "ack_wait_seconds",
            "Time spent waiting for the replicas that cluster.ack requires",
            &stats.ack_wait_seconds,
        ),
        (
            "group_commit_size",
            "Statements per commit",
            &stats.group_commit_size,
        ),
        (
            "commit_seconds",
            "Duration of a COMMIT",
            &stats.commit_seconds,
        ),
        (
            "write_permit_wait_seconds",
            "Time spent waiting for the write lock",
            &stats.write_permit_wait_seconds,
        ),
        (
            "checkpoint_seconds",
            "Time for which readers were blocked",
            &stats.checkpoint_seconds,
        ),
    ] {
        out.histograms(name, help, [(vec![], histogram)])?;
    }
    Ok(())
}

/// Version of the embedded engine; pinned in the workspace's manifest.
const ENGINE_VERSION: &str = "0.9.0-pre.2";

fn by<'a>(
    label: &'static str,
    counts: &'a BTreeMap<&'static str, u64>,
) -> impl Iterator<Item = (Labels<'a>, u64)> {
    counts
        .iter()
        .map(move |(word, count)| (vec![(label, *word)], *count))
}
