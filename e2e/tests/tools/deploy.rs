//! What `deploy/` ships fits the daemon it is shipped with.
//!
//! An alert about a misspelt metric is never raised, and nobody notices. So every series that the
//! rules and the dashboard ask for must be among those of a running pair, and each that there is stands in the manual.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tidegate_e2e::certs::{self, certificates};
use tidegate_e2e::managed::Managed;
use tidegate_e2e::{Pair, node};

/// Labels that Prometheus adds.
const OF_PROMETHEUS: [&str; 3] = ["namespace", "job", "instance"];

/// A series as a query names it: `name{label="value"}`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Selector {
    name: String,
    labels: Vec<String>,
}

#[tokio::test]
async fn every_series_of_the_alerts_and_the_dashboard_exists() -> Result<()> {
    let mut asked = selectors(&shipped("monitoring/alerts.yaml")?);
    let dashboard: Value = serde_json::from_str(&shipped("monitoring/dashboard.json")?)?;
    for panel in dashboard["panels"].as_array().context("panels")? {
        for target in panel["targets"].as_array().context("targets")? {
            asked.extend(selectors(target["expr"].as_str().context("expr")?));
        }
    }
    // The tests of shards look for these.
    asked.retain(|one| !one.name.starts_with("tidegate_shard_"));
    // Only a managed cluster has this alarm.
    let asked = Vec::from_iter(asked.into_iter().map(|mut one| {
        one.labels.retain(|label| label != "check=\"failover\"");
        one
    }));
    ensure!(asked.len() > 20, "only {asked:#?}");
    // With certificates, an archive and named databases, which have series of their own.
    let dir = tidegate_e2e::scratch()?;
    let mut more = certs::flags(&certificates(dir.path(), &["*"]).await?.join("all"));
    let archive = dir.path().join("archive").display().to_string();
    more.extend(["--backup-to".to_owned(), archive]);
    let more: Vec<&str> = more.iter().map(String::as_str).collect();
    let mut pair = Pair::start(&["CREATE TABLE t (a)".to_owned()], &more).await?;
    let client = pair.primary.client();
    let (status, said) = client
        .post("/admin/v1/databases/enable", &serde_json::json!({}))
        .await?;
    ensure!(status == 200, "{said}");
    let looks = async || {
        let status = client.health_json("/status").await.unwrap_or_default();
        status["backup"].is_object()
    };
    let limit = Duration::from_secs(20);
    let first = pair
        .primary
        .wait_for("to look at the archive", limit, looks);
    first.await?;
    let mut known = String::new();
    for node in [&pair.primary, &pair.replica] {
        known += &node.client().health("/metrics").await?.1;
    }
    let missing: Vec<_> = asked.iter().filter(|one| !one.is_in(&known)).collect();
    ensure!(missing.is_empty(), "{missing:#?}\nare not in\n{known}");
    Ok(())
}

/// `UPDATE_DOCS=1` writes the table.
#[tokio::test]
async fn every_metric_stands_in_the_page_of_http() -> Result<()> {
    let dir = tidegate_e2e::scratch()?;
    let mut cluster = Managed::start(dir.path(), &["n1", "n2", "n3"], &[]).await?;
    cluster.wait_ready().await?;
    let mut families = BTreeMap::new();
    for node in &cluster.nodes {
        let (_, metrics) = node.client().health("/metrics").await?;
        let said = |word| {
            metrics
                .lines()
                .filter_map(move |line| line.strip_prefix(word)?.split_once(' '))
        };
        let kinds: BTreeMap<_, _> = said("# TYPE ").collect();
        for (name, help) in said("# HELP ") {
            let kind = *kinds.get(name).context("a type")?;
            let end = if kind == "counter" { "_total" } else { "" };
            families.insert(format!("`{name}{end}`"), format!("{kind} | {help}"));
        }
    }
    let rows = families
        .iter()
        .map(|(name, tells)| format!("| {name} | {tells} |\n"));
    let table: String = ["| name | type | description |\n", "|---|---|---|\n"]
        .map(String::from)
        .into_iter()
        .chain(rows)
        .collect();
    let path = repository().join("docs/http.md");
    let page = std::fs::read_to_string(&path)?;
    let (begin, end) = ("<!-- metrics: generated -->\n", "<!-- /metrics -->");
    let (before, rest) = page.split_once(begin).context("where metrics begin")?;
    let (_, after) = rest.split_once(end).context("where metrics end")?;
    let fresh = format!("{before}{begin}{table}{end}{after}");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        std::fs::write(&path, &fresh)?;
    }
    let page = std::fs::read_to_string(&path)?;
    ensure!(
        page == fresh,
        "docs/http.md is stale: UPDATE_DOCS=1 bash e2e/test -E 'test(every_metric)'"
    );
    Ok(())
}

#[tokio::test]
async fn the_lag_that_is_alerted_of_grows_while_a_replica_is_away() -> Result<()> {
    let mut pair = Pair::start(&["CREATE TABLE t (a)".to_owned()], &[]).await?;
    pair.replica.kill()?;
    pair.execute(&["INSERT INTO t VALUES (1)".to_owned()])
        .await?;
    let client = pair.primary.client();
    let is_late = async || {
        let lag = client.health_json("/lag").await.unwrap_or_default();
        lag["replicas"][0]["lag"]["seconds"].as_f64() > Some(3.0)
    };
    let limit = Duration::from_secs(20);
    pair.primary.wait_for("to say so", limit, is_late).await
}

#[test]
fn every_alert_has_an_entry_in_the_operators_manual() -> Result<()> {
    let alerts = shipped("monitoring/alerts.yaml")?;
    let manual = std::fs::read_to_string(repository().join("docs/monitoring.md"))?;
    let names = |text: &str, before: &str| -> Vec<String> {
        let lines = text.lines().map(str::trim);
        let names = lines.filter_map(|line| line.strip_prefix(before));
        names.map(str::to_owned).collect()
    };
    let raised = names(&alerts, "- alert: ");
    ensure!(raised.len() > 5, "{raised:?}");
    let linked = raised
        .iter()
        .map(|name| format!("docs/monitoring.md#{}", name.to_lowercase()));
    ensure!(names(&alerts, "runbook: ") == linked.collect::<Vec<_>>());
    let mut explained = names(&manual, "### ");
    explained.retain(|title| title.starts_with("Tidegate"));
    ensure!(
        explained == raised,
        "{explained:?} are explained, {raised:?} raised"
    );
    Ok(())
}

#[tokio::test]
async fn every_configuration_that_is_shipped_is_valid() -> Result<()> {
    for file in [
        "systemd/tidegate.toml",
        "k8s/overlays/pair/tidegate.toml",
        "k8s/overlays/trio/tidegate.toml",
    ] {
        let path = repository().join("deploy").join(file);
        let path = path.to_str().context("UTF-8")?;
        let checked = node::tidegate(
            &["config", "check", "--strict=false", path],
            Duration::from_secs(10),
        )
        .await?;
        ensure!(checked.0 == 0, "{file}: {}", checked.1);
    }
    Ok(())
}

#[test]
fn the_systemd_unit_can_write_the_paths_that_the_examples_use() -> Result<()> {
    let unit = shipped("systemd/tidegate.service")?;
    let writable = unit.lines().filter_map(|line| match line.split_once('=')? {
        ("StateDirectory", name) => Some(format!("/var/lib/{name}")),
        ("RuntimeDirectory", name) => Some(format!("/run/{name}")),
        ("ReadWritePaths", path) => Some(path.trim_start_matches('-').to_owned()),
        _ => None,
    });
    let writable: Vec<String> = writable.collect();
    let examples = shipped("systemd/tidegate.toml")? + &shipped("../docs/backup.md")?;
    for path in [
        "/var/lib/tidegate",
        "/run/tidegate/mysql.sock",
        "/var/backups/shop",
    ] {
        let is_writable = writable.iter().any(|dir| Path::new(path).starts_with(dir));
        ensure!(
            examples.contains(path) && is_writable,
            "{path}: {writable:?}"
        );
    }
    Ok(())
}

/// A node takes the container's limit for its own, and does not see the files that are charged to it.
#[test]
fn no_container_keeps_temporary_files_in_its_limited_memory() -> Result<()> {
    for file in ["compose.yaml", "k8s/base/statefulset.yaml"] {
        let text = shipped(file)?;
        let settings = || text.lines().filter(|line| !line.trim().starts_with('#'));
        let in_memory = |line: &&str| line.contains("tmpfs") || line.contains("medium: Memory");
        ensure!(settings().find(in_memory).is_none(), "{file}");
        let mounts = |path| settings().filter(|line| line.contains(path)).count();
        ensure!(mounts("/tmp") == mounts("/var/lib/tidegate"), "{file}");
    }
    Ok(())
}

#[test]
fn cert_manager_keeps_the_key_of_the_ca_and_names_each_pod() -> Result<()> {
    let all = shipped("k8s/components/cert-manager/certificates.yaml")?;
    let authority = all.split("---").find(|one| one.contains("isCA: true"));
    ensure!(authority.context("a CA")?.contains("rotationPolicy: Never"));
    ensure!((0..3).all(|pod| all.contains(&format!("- tidegate-{pod}.tidegate-peers"))));
    Ok(())
}

impl Selector {
    /// True when OpenMetrics text has such a series; a family without any counts as one.
    fn is_in(&self, metrics: &str) -> bool {
        let series = || {
            let named = |line| <str>::split_once(line, ['{', ' ']).unwrap_or((line, ""));
            let ours = metrics
                .lines()
                .map(named)
                .filter(|(name, _)| *name == self.name);
            ours.map(|(_, labels)| labels)
        };
        // Several may leave out one after the other.
        let is_known = |label: &String| series().any(|labels| labels.contains(label));
        let empty = |line: &str| {
            let family = line.strip_prefix("# TYPE ").and_then(|l| l.split_once(' '));
            let of = |(family, kind)| kind == "counter" && self.name == format!("{family}_total");
            self.labels.is_empty() && family.is_some_and(of)
        };
        let is_there = series().next().is_some() && self.labels.iter().all(is_known);
        is_there || metrics.lines().any(empty)
    }
}

/// Every series that a text of queries names.
fn selectors(text: &str) -> BTreeSet<Selector> {
    let starts = text
        .match_indices("tidegate_")
        .chain(text.match_indices("process_"))
        .map(|(start, _)| &text[start..]);
    let read = |rest: &str| {
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let (name, rest) = rest.split_at(end.unwrap_or(rest.len()));
        let inside = rest.strip_prefix('{').and_then(|rest| rest.split_once('}'));
        let labels = inside.map_or("", |(labels, _)| labels).split(',');
        let labels = labels.map(|label| label.trim().replace("!=", "="));
        let ours = |label: &String| {
            !label.is_empty() && !OF_PROMETHEUS.iter().any(|theirs| label.starts_with(theirs))
        };
        Selector {
            name: name.to_owned(),
            labels: labels.filter(ours).collect(),
        }
    };
    starts.map(read).collect()
}

fn shipped(file: &str) -> Result<String> {
    let path = repository().join("deploy").join(file);
    std::fs::read_to_string(&path).with_context(|| path.display().to_string())
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}
