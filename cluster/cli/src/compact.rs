//! `tidegate compact`: starts a compaction on one node, and shows its progress until it ends.

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};
use tidegate_node::bodies::admin::{Compaction, CompactionLimits};
use tidegate_node::bodies::status::Status;

use super::address::{CLIENT_DEFAULT, Node};
use super::answers::read;
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output, roles};
use tidegate_node::config::units;
use tidegate_shell::meter::Meter;

const POLL_EVERY: Duration = Duration::from_millis(50);
const BAR_WIDTH: u64 = 16;
/// `status` suggests a compaction when this much of the database is free, and at least a tenth of it.
const WORTHWHILE_BYTES: u64 = 1_000_000;

/// Which node, and what it may cost the clients.
#[derive(Args)]
pub struct CompactArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Longest pause of writes to plan for; the copy catches up until the rest fits
    #[arg(long, value_name = "DURATION", value_parser = units::duration, default_value = "1s")]
    max_pause: Duration,
    /// How long to keep catching up and waiting for long reads before giving up
    #[arg(long, value_name = "DURATION", value_parser = units::duration, default_value = "60s")]
    wait: Duration,
    /// Size of the write-ahead log at which to give up [default: the size of the database, at least 1GiB]
    #[arg(long, value_name = "SIZE", value_parser = units::bytes)]
    max_wal: Option<u64>,
}

/// Compacts. Exit code 1 when it is refused or fails, 2 when the node is lost meanwhile.
pub async fn run(args: CompactArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(CLIENT_DEFAULT)?;
    let limits = CompactionLimits {
        max_pause_ms: Some(args.max_pause.as_millis().try_into().unwrap_or(u64::MAX)),
        wait_ms: Some(args.wait.as_millis().try_into().unwrap_or(u64::MAX)),
        max_wal_bytes: args.max_wal,
    };
    let (status, mut answer) = node.order("compact", &json!(limits)).await?;
    if status != 202 {
        return Ok(roles::tell(status, &answer, output));
    }
    let mut report: Compaction = read(&answer)?;
    let mut meter = Meter::new(output);
    while !report.has_ended() {
        show(&mut meter, &report);
        tokio::time::sleep(POLL_EVERY).await;
        (report, answer) = follow(&node, report.id).await?;
    }
    drop(meter);
    let is_done = report.step == "done";
    match output {
        Output::Json => println!("{answer}"),
        Output::Text if is_done => println!("{}", summary(&report)),
        Output::Text => {
            let why = report.message;
            return Err(Failure::failed(format!("not compacted: {why}")));
        }
    }
    Ok(if is_done {
        Exit::Success
    } else {
        Exit::Failure
    })
}

/// The line of `tidegate status` about the size of the database.
pub fn status_line(status: &Status) -> Option<String> {
    let database = status.database.as_ref()?;
    let (bytes, free) = (database.bytes, database.free_bytes?);
    let line = format!("database: {}", size(bytes));
    Some(
        match database.compaction.as_ref().filter(|it| !it.has_ended()) {
            Some(it) => format!("{line}; compaction in progress: {}", label(&it.step)),
            None if free < WORTHWHILE_BYTES.max(bytes / 10) => line,
            None => format!(
                "{line}, {} % free; `tidegate compact` would return at least {}",
                free * 100 / bytes.max(1),
                size(free)
            ),
        },
    )
}

async fn follow(node: &Node, id: u64) -> Result<(Compaction, Value), Failure> {
    let lost = |why: &str| Failure {
        exit: Exit::Inconclusive,
        message: format!(
            "{why}. No data is lost either way; `tidegate status` shows whether the database was compacted"
        ),
    };
    match node.get("/admin/v1/compact").await {
        Ok((_, text)) => match (serde_json::from_str::<Compaction>(&text), text.parse()) {
            (Ok(report), Ok(answer)) if report.id == id => Ok((report, answer)),
            _ => Err(lost(
                "the node no longer reports this compaction: it has restarted or changed its role, or the database was dropped",
            )),
        },
        Err(_) => Err(lost(&format!(
            "{} stopped answering during the compaction",
            node.base()
        ))),
    }
}

fn show(meter: &mut Meter, report: &Compaction) {
    meter.enter(label(&report.step));
    let mut line = progress(report);
    let left = meter.seconds_left(report.bytes, report.expected_bytes, Instant::now());
    line.extend(left.map(|left| format!(", {left} s left")));
    meter.draw(&line);
}

fn progress(report: &Compaction) -> String {
    let step = label(&report.step);
    let detail = match bar(report.bytes, report.expected_bytes) {
        Some(bar) => bar,
        None if report.passes == 0 => String::new(),
        None => format!("pass {}", report.passes),
    };
    format!("{:5.1} s  {step} {detail}", report.took_ms as f64 / 1e3)
}

/// A progress bar with its figures, unless nothing is expected.
pub fn bar(bytes: u64, expected: u64) -> Option<String> {
    let filled = (bytes.min(expected) * BAR_WIDTH).checked_div(expected)?;
    Some(format!(
        "{}{} {} of {}",
        "█".repeat(filled as usize),
        "░".repeat((BAR_WIDTH - filled) as usize),
        size(bytes),
        size(expected)
    ))
}

fn label(step: &str) -> &'static str {
    match step {
        "preparing" => "checking disk space",
        "copying" => "copying",
        "verifying" => "comparing the copy",
        "checkpointing" => "checkpointing",
        "checking" => "checking its pages",
        "catching_up" => "catching up",
        "waiting" => "waiting for reads to end",
        "swapping" => "swapping the files",
        "releasing" => "releasing the old file",
        _ => "working",
    }
}

fn summary(report: &Compaction) -> String {
    let (before, after) = (report.bytes_before, report.bytes_after.unwrap_or(0));
    let gain = match before.saturating_sub(after) {
        0 => "nothing to return".to_owned(),
        returned => format!(
            "{} returned ({} %)",
            size(returned),
            returned * 100 / before
        ),
    };
    format!(
        "compacted from {} to {} in {:.1} s: {gain}\nproven equal before the swap; writes paused for at most {} ms",
        size(before),
        size(after),
        report.took_ms as f64 / 1e3,
        report.longest_pause_ms.max(1),
    )
}

/// Bytes for people.
pub fn size(bytes: u64) -> String {
    match bytes {
        ..999_500 => format!("{:.0} kB", bytes as f64 / 1e3),
        999_500..999_950_000 => format!("{:.1} MB", bytes as f64 / 1e6),
        _ => format!("{:.2} GB", bytes as f64 / 1e9),
    }
}
