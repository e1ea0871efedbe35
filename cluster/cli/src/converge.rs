//! `tidegate converge`: the operator's convergence check.
//!
//! Asks the node for a pass and waits for its verdict. On a primary every attached replica is
//! compared; on a replica, that one. Exit code 0: all equal. 1: a difference was found. 2: it
//! could not be found out, which is not the same as equal.
//!
//! A pass always compares everything, because only a whole one is a proof. `--table` asks what it
//! found in one table: the exit code is then that table's.

mod agreement;
mod moves;
mod named;
mod repair;
mod report;
mod shards;

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use serde_json::{Value, json};
use tidegate_node::bodies::checks::{Agreement, CheckStarted, Finding, Kept};
use tidegate_node::bodies::status::Status;
use tidegate_node::convergence::{BROKEN_OFF, Passes, ROLE_ENDED, TRIES_MAX};
use tidegate_node::status::Verdict;
use tidegate_replica::proof::objects::names_missing_table;

use self::report::report;
use super::address::Node;
use super::answers::{get, read};
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output};

/// Which node to ask, and for how long.
#[derive(Args)]
pub struct ConvergeArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Reports the verdict for this table only; all tables are still compared
    #[arg(long, value_name = "NAME", conflicts_with = "repair")]
    table: Option<String>,
    /// Overwrites diverged replicas with the primary's rows, keeps the former ones, and compares again
    #[arg(long)]
    repair: bool,
    /// With --repair: the node whose rows are right. Needed to overwrite a majority, or the primary, which hands over to it
    #[arg(long, value_name = "NODE", requires = "repair")]
    from: Option<String>,
    /// With --repair: shows what would be repaired, and changes nothing
    #[arg(long, requires = "repair")]
    dry_run: bool,
    /// Checks only this node's shard, or only this node if it is a replica. Default with shards: all of them
    #[arg(long, conflicts_with_all = ["database", "table"])]
    local: bool,
    /// Maximum time to wait for the verdict, in seconds
    #[arg(long, default_value_t = 600, value_name = "SECONDS")]
    timeout: u64,
}

/// How often the progress is looked at.
const PERIOD: Duration = Duration::from_millis(50);

/// After the deadline, a node gets so long to say what it has found.
const GRACE: Duration = Duration::from_secs(5);

/// Runs the check.
pub async fn run(args: ConvergeArgs, output: Output) -> Result<Exit, Failure> {
    let deadline = Instant::now() + Duration::from_secs(args.timeout.min(u32::MAX.into()));
    let work = Box::pin(run_until(args, deadline, output));
    let last = deadline + GRACE + Duration::from_secs(1);
    tokio::time::timeout_at(last.into(), work)
        .await
        .map_err(|_| late("the node"))?
}

fn late(node: &str) -> Failure {
    Failure {
        exit: Exit::Inconclusive,
        message: format!("{node} has not answered within --timeout: see `tidegate status`"),
    }
}

async fn run_until(args: ConvergeArgs, deadline: Instant, output: Output) -> Result<Exit, Failure> {
    let entry = args.address.entry()?;
    let node = args.address.through(&entry)?;
    if let Some(table) = &args.table {
        must_exist(&node, table).await?;
    }
    let status: Status = get(&node, "/status").await?;
    let chosen = shards::chosen(&entry, &status, &args).await?;
    let is_local = chosen.is_none();
    let may_miss =
        status.shard().is_some() && args.table.is_none() && args.address.database().is_none();
    let before = match may_miss {
        true => Some(moves::list(&entry, is_local).await),
        false => None,
    };
    let mut found = match chosen {
        Some(all) => shards::check_each(&entry, &all, &args, deadline, output).await,
        None => {
            check(&node, &status, &args, deadline, output, |found| {
                report(found, output)
            })
            .await?
        }
    };
    if let Some(before) = before.filter(|_| found.note.is_empty()) {
        let missed = moves::missed(&before, &moves::list(&entry, is_local).await);
        found.expected += missed.len();
        found.verdicts.extend(missed);
    }
    let exit = exit_of(&found.verdicts, found.expected);
    if let Some(table) = args.table.as_ref().filter(|_| exit == Exit::Success) {
        // It may have been dropped during the check.
        must_exist(&node, table).await?;
    }
    if args.dry_run && found.note.is_empty() {
        eprintln!("{}", repair::preview(&found, args.from.as_deref()));
    }
    report(&found, output);
    if output == Output::Text && !args.repair && !found.agreement.is_empty() {
        println!("\n{}", agreement::advice(&found.agreement));
    }
    Ok(exit)
}

/// What a check has found.
#[derive(Clone, Default)]
struct Found {
    verdicts: Vec<Finding>,
    /// How many there should be.
    expected: usize,
    /// Why nothing was compared.
    note: String,
    /// Who agrees with whom, for each database that differs.
    agreement: Vec<Agreement>,
    /// Where a repair has put what it overwrote.
    kept: Vec<Kept>,
}

/// Checks one cluster, and repairs it if that is asked for.
async fn check(
    node: &Node,
    status: &Status,
    args: &ConvergeArgs,
    deadline: Instant,
    output: Output,
    before_repair: impl Fn(&Found),
) -> Result<Found, Failure> {
    let is_named = status.selected().is_some();
    let mut found = match is_named {
        true => Found::default(),
        false => compare_default(node, deadline, output).await?,
    };
    if !found.note.is_empty() || found.verdicts.iter().any(|it| it.detail == ROLE_ENDED) {
        return Ok(found);
    }
    let covers_all = !is_named
        && status.databases.is_some()
        && args.table.is_none()
        && args.address.database().is_none();
    let path = if is_named { "" } else { "databases/" };
    if is_named || covers_all {
        let (_, started) = order(
            node,
            &format!("{path}converge"),
            &json!({}),
            deadline + GRACE,
        )
        .await?;
        found.add_named(
            named::follow(node, path, &read(&started)?, deadline).await?,
            covers_all,
        );
    }
    if let Some(table) = &args.table {
        found.verdicts = found.verdicts.iter().map(|v| of_table(v, table)).collect();
    }
    if exit_of(&found.verdicts, found.expected) == Exit::Failure {
        found.agreement = agreement::fetch(node, &found.verdicts, covers_all, deadline).await;
    }
    let is_due = args.from.is_some() || found.verdicts.iter().any(repair::is_due);
    if args.repair && !args.dry_run && is_due {
        before_repair(&found);
        match &args.from {
            Some(source) => found = repair::from_node(node, source, covers_all, deadline).await?,
            None => repair::from_primary(node, &mut found, path, deadline, output).await?,
        }
    }
    Ok(found)
}

impl Found {
    /// If the check `covers_all`, each node of these verdicts must also have one on `default`.
    fn add_named(&mut self, others: Vec<Finding>, covers_all: bool) {
        for other in others.iter().filter(|_| covers_all) {
            if self.verdicts.iter().all(|it| it.node != other.node) {
                self.expected += 1;
                self.verdicts
                    .push(Finding::inconclusive(&other.node, BROKEN_OFF));
            }
        }
        self.expected += others.len();
        self.verdicts.extend(others);
    }
}

/// Gives an order, and waits for its answer until the deadline.
async fn order(
    node: &Node,
    call: &str,
    body: &Value,
    deadline: Instant,
) -> Result<(u16, Value), Failure> {
    let answer = tokio::time::timeout_at(deadline.into(), node.order(call, body)).await;
    answer.map_err(|_| late(node.base()))?
}

/// The verdicts on `default`.
async fn compare_default(node: &Node, deadline: Instant, output: Output) -> Result<Found, Failure> {
    // A replica that has left by the next try keeps its verdict.
    let (mut verdicts, mut nodes) = (Vec::new(), BTreeSet::new());
    for _ in 0..TRIES_MAX {
        let asked = Instant::now();
        let (_, started) = order(node, "converge", &json!({}), deadline + GRACE).await?;
        let started: CheckStarted = read(&started)?;
        let waiting = Passes::of_check(&started, asked);
        if waiting.is_empty() {
            if !verdicts.is_empty() {
                break;
            }
            let none = "no replica is attached, so nothing was compared: see `tidegate status`";
            let note = started
                .message
                .as_deref()
                .filter(|it| !it.is_empty())
                .unwrap_or(none)
                .to_owned();
            return Ok(Found {
                note,
                ..Found::default()
            });
        }
        nodes.extend(waiting.nodes().cloned());
        let newer = wait(node, &waiting, deadline, output).await?;
        let is_whole = newer.iter().all(|v| v.detail != BROKEN_OFF);
        merge(&mut verdicts, newer);
        if is_whole || Instant::now() > deadline {
            break;
        }
    }
    Ok(Found {
        verdicts,
        expected: nodes.len(),
        ..Found::default()
    })
}

fn merge(verdicts: &mut Vec<Finding>, newer: Vec<Finding>) {
    for verdict in newer {
        match verdicts.iter_mut().find(|v| v.node == verdict.node) {
            Some(before) => *before = verdict,
            None => verdicts.push(verdict),
        }
    }
}

/// A name that no table has would be found equal.
async fn must_exist(node: &Node, table: &str) -> Result<(), Failure> {
    let sql = "SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND lower(name) = lower(?)";
    let statement = json!({"sql": sql, "args": [{"type": "text", "value": table}]});
    let body = json!({"requests": [{"type": "execute", "stmt": statement}, {"type": "close"}]});
    let (status, text) = node.post("/v2/pipeline", body.to_string()).await?;
    let answer: Value = serde_json::from_str(&text).unwrap_or_default();
    match answer["results"][0]["response"]["result"]["rows"][0][0]["value"].as_str() {
        Some("0") => Err(Failure::usage(format!(
            "{} has no table {table}; `tidegate sql -c .tables` lists them",
            node.base()
        ))),
        Some(_) => Ok(()),
        None => Err(Failure::usage(node.unexpected("", status, &text))),
    }
}

/// Watches until each node has ended one more pass, or its request is lost. Nodes without a verdict at the deadline
/// come back as they are.
async fn wait(
    node: &Node,
    waiting: &Passes,
    deadline: Instant,
    output: Output,
) -> Result<Vec<Finding>, Failure> {
    let bar = progress_bar(output);
    let mut rows_before = None;
    loop {
        let status: Status = get(node, "/status").await?;
        let asked = waiting.replicas(&status);
        let rows: u64 = asked.iter().filter_map(|r| r.pass_rows).sum();
        // The pass before tells how much there is, roughly.
        let before = *rows_before.get_or_insert_with(|| {
            let proofs = asked.iter().filter_map(|r| Some(r.proof.as_ref()?.rows));
            proofs.sum::<u64>()
        });
        bar.set_length(before.max(rows).max(1));
        bar.set_position(rows);
        let found = waiting.judge(&status, Instant::now());
        if found.ended || Instant::now() > deadline {
            bar.finish_and_clear();
            return Ok(found.nodes);
        }
        tokio::time::sleep(PERIOD).await;
    }
}

/// What a verdict says of one table.
fn of_table(found: &Finding, table: &str) -> Finding {
    let differing = found.tables().unwrap_or_default();
    if found.verdict != Verdict::Diverged || differing.iter().any(|t| t.eq_ignore_ascii_case(table))
    {
        return found.clone();
    }
    let others = differing.iter().map(|name| match name.as_str() {
        "" => "the schema, sequences, header values, or tables that were not compared",
        name => name,
    });
    let others = others.collect::<Vec<_>>().join(", ");
    let (verdict, detail) = if names_missing_table(&found.detail, table) {
        (
            Verdict::Diverged,
            format!("no such table on this node: {table}"),
        )
    } else if found.tables().is_none() {
        let why = "the database differs, but no tables were named: try again without --table";
        (Verdict::Inconclusive, why.to_owned())
    } else if differing.iter().any(String::is_empty) {
        (
            Verdict::Inconclusive,
            format!("{table} is not among the reported differences: {others}"),
        )
    } else {
        (
            Verdict::Equal,
            format!("{table} is equal; these differ: {others}"),
        )
    };
    Finding {
        verdict,
        detail,
        ..found.clone()
    }
}

fn exit_of(verdicts: &[Finding], expected: usize) -> Exit {
    let are_equal = verdicts.iter().all(|v| v.verdict == Verdict::Equal);
    if verdicts.iter().any(|v| v.verdict == Verdict::Diverged) {
        Exit::Failure
    } else if verdicts.len() == expected && expected > 0 && are_equal {
        Exit::Success
    } else {
        Exit::Inconclusive
    }
}

fn progress_bar(output: Output) -> ProgressBar {
    if output == Output::Json || !std::io::stderr().is_terminal() {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template(
        "comparing {bar:40.green/dim} {human_pos} of about {human_len} rows, {eta} left",
    );
    ProgressBar::new(1).with_style(style.expect("the template is a constant"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(word: &str) -> Finding {
        read(&json!({"node": "n2", "verdict": word})).unwrap()
    }

    #[test]
    fn only_a_verdict_from_every_node_is_a_yes() {
        assert_eq!(exit_of(&[verdict("equal")], 1), Exit::Success);
        assert_eq!(exit_of(&[verdict("equal")], 2), Exit::Inconclusive);
        assert_eq!(exit_of(&[], 0), Exit::Inconclusive);
        let mixed = [verdict("equal"), verdict("inconclusive")];
        assert_eq!(exit_of(&mixed, 2), Exit::Inconclusive);
        let differs = [verdict("inconclusive"), verdict("diverged")];
        assert_eq!(exit_of(&differs, 2), Exit::Failure);
    }

    #[test]
    fn one_tables_answer_is_its_own() {
        let of_table =
            |found: &Value, table| of_table(&read(found).unwrap(), table).verdict.as_str();
        let pass = json!({"verdict": "diverged", "detail": "row 3", "differing": ["note"]});
        assert_eq!(of_table(&pass, "Note"), "diverged");
        assert_eq!(of_table(&pass, "other"), "equal");
        let schema = json!({"verdict": "diverged", "differing": ["", "note"]});
        assert_eq!(of_table(&schema, "other"), "inconclusive");
        let many: Vec<String> = (0..100).map(|n| format!("t{n}")).collect();
        let many = json!({"verdict": "diverged", "differing": many});
        assert_eq!(of_table(&many, "other"), "equal");
        let doubt = json!({"verdict": "inconclusive", "differing": []});
        assert_eq!(of_table(&doubt, "other"), "inconclusive");
    }

    #[test]
    fn a_dry_run_says_what_a_repair_of_each_node_does() {
        let differs = json!({"node": "n2", "verdict": "diverged", "repair": "fetches 2 rows of t"});
        let repairs = |verdicts: &[Finding]| {
            let found = Found {
                verdicts: verdicts.to_vec(),
                ..Found::default()
            };
            repair::preview(&found, None)
        };
        let said = repairs(&[verdict("equal"), read(&differs).unwrap()]);
        assert_eq!(said, "a repair of n2 fetches 2 rows of t");
        assert!(repairs(&[verdict("equal")]).contains("nothing"));
    }
}
