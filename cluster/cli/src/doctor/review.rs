//! Applies every rule to the facts, and ranks what the rules and the nodes' own alarms find.

use std::collections::{BTreeMap, BTreeSet};

use clap::ValueEnum;
use serde::Serialize;

use super::facts::{Cluster, Report};
use super::findings::{Check, Finding, Findings, Level};
use super::{access, availability, notes, settings, storage};

/// This is also the output of `--output json`. A check that does not apply is in none of the lists.
#[derive(Default, Serialize)]
pub(super) struct Review {
    pub cluster_name: String,
    pub cluster_id: String,
    pub nodes: BTreeSet<String>,
    /// The worst finding comes first.
    pub findings: Vec<Finding>,
    pub notes: Vec<Finding>,
    /// The checks that hold on every node, each with its evidence.
    pub passed: BTreeMap<Check, String>,
    /// The checks that found nothing, but cannot vouch for every node.
    pub incomplete: Vec<Check>,
    pub skipped: Vec<Check>,
}

/// A rule returns the evidence to show if it finds nothing, or `None` if it does not apply.
type Rule = fn(&Cluster, &mut Findings) -> Option<String>;

/// What a rule must know of every node before its check can pass.
enum Needs {
    Nothing,
    Status,
    Setup,
    /// The settings prove nothing unless there is one primary, and every node is sound.
    Soundness,
}

pub(super) fn of(cluster: &Cluster, skip: &[Check]) -> Review {
    // A witness may not know the cluster's id.
    let holder = cluster.holders().next();
    let holder = holder.map_or(cluster.entry(), |it| &it.status);
    let mut review = Review {
        cluster_name: cluster.entry().cluster_name.clone(),
        cluster_id: holder.cluster_id.clone(),
        nodes: cluster.names(),
        ..Review::default()
    };
    for &check in Check::value_variants() {
        if skip.contains(&check) {
            review.skipped.push(check);
            continue;
        }
        review.notes.extend(notes::of(cluster, check));
        let mut found = Findings {
            check,
            all: Vec::new(),
        };
        let (rule, needs) = rule_of(check);
        let evidence = rule(cluster, &mut found);
        add_alarms(cluster, &mut found);
        if !found.all.is_empty() {
            review.findings.extend(found.all);
        } else if needs.are_met_by(cluster) {
            review.passed.extend(evidence.map(|it| (check, it)));
        } else {
            review.incomplete.push(check);
        }
    }
    review.findings.sort_by_key(|it| it.level);
    review
}

impl Needs {
    fn are_met_by(&self, cluster: &Cluster) -> bool {
        match self {
            Self::Nothing => true,
            Self::Status => cluster.silent.is_empty(),
            Self::Setup => {
                cluster.silent.is_empty() && cluster.nodes.iter().all(|it| it.setup.is_some())
            }
            Self::Soundness => {
                Self::Setup.are_met_by(cluster)
                    && cluster.primaries() == 1
                    && cluster.nodes.iter().all(Report::is_sound)
            }
        }
    }
}

fn rule_of(check: Check) -> (Rule, Needs) {
    match check {
        Check::Nodes => (availability::nodes, Needs::Status),
        Check::Backup => (storage::backup, Needs::Setup),
        Check::Copies => (availability::copies, Needs::Soundness),
        Check::Tokens => (access::tokens, Needs::Status),
        Check::Tls => (access::tls, Needs::Status),
        Check::Encryption => (access::encryption, Needs::Setup),
        Check::Expiry => (access::expiry, Needs::Setup),
        Check::Failover => (availability::failover, Needs::Soundness),
        Check::Lease => (availability::lease, Needs::Setup),
        Check::Restore => (storage::restore, Needs::Setup),
        Check::Scrub => (storage::scrub, Needs::Soundness),
        Check::Disk => (storage::disk, Needs::Soundness),
        Check::Limits => (storage::limits, Needs::Setup),
        Check::Settings => (settings::agreement, Needs::Setup),
        Check::Versions => (availability::versions, Needs::Status),
        Check::Shards => (availability::shards, Needs::Nothing),
    }
}

fn add_alarms(cluster: &Cluster, found: &mut Findings) {
    for node in &cluster.nodes {
        for (alarm, reason) in &node.status.alarms {
            let (check, level, section) = match alarm.as_str() {
                "backup" => (Check::Backup, Level::Critical, "TidegateArchiveBehind"),
                "copies" => (Check::Copies, Level::Critical, "TidegateOneCopy"),
                "database_copies" => (Check::Copies, Level::Critical, "TidegateNamedDatabases"),
                "log_retention" => (Check::Copies, Level::Warning, "TidegateLogGrowing"),
                "tokens" => (Check::Tokens, Level::Critical, "TidegateOpenDoor"),
                "tls_cert" => (Check::Expiry, Level::Critical, "TidegateCertificateEnds"),
                "failover" => (Check::Failover, Level::Critical, "TidegateNoFailover"),
                "damage" => (Check::Nodes, Level::Critical, "TidegateDamaged"),
                "early_tables" => (Check::Nodes, Level::Warning, "Early MySQL tables"),
                // The rules and the other alarms name their causes.
                "quarantine" | "unavailable" => continue,
                _ => (Check::Nodes, Level::Critical, "Alerts"),
            };
            if check == found.check {
                let problem = format!(
                    "The alarm `{alarm}` is raised: {}.",
                    reason.trim_end_matches('.')
                );
                let remedy = format!("Follow \"{section}\" in docs/monitoring.md.");
                found.add(level, Some(&node.name), &problem, &remedy);
            }
        }
    }
}
