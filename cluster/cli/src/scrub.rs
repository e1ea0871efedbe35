//! `tidegate scrub`: has one node verify its files now, and shows the progress and the result.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use tidegate_engine::damage;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::bodies::admin::{Scrub, ScrubEdit, ScrubFinding, ScrubOrder};
use tidegate_node::config::units;
use tidegate_shell::meter::Meter;

use super::address::Node;
use super::answers::read;
use super::compact::{bar, size};
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output, roles, terminal};

const POLL_EVERY: Duration = Duration::from_millis(100);

/// Which copies, and how thoroughly.
#[derive(Args)]
pub struct ScrubArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Scrubs every database on this node, and their catalog
    #[arg(long, conflicts_with = "database")]
    all: bool,
    /// Verifies the checksums only, without comparing indexes with their tables
    #[arg(long)]
    pages_only: bool,
    /// Bytes to read each second [default: as many as the disk gives]
    #[arg(long, value_name = "SIZE", value_parser = units::bytes)]
    rate: Option<u64>,
    /// First takes a damaged or edited file as it is. Wrong values in it are then served, and lost commits stay lost
    #[arg(long)]
    accept: bool,
    /// With --accept: the data directory of a stopped node, instead of an address
    #[arg(long, value_name = "DIR", requires = "accept",
          conflicts_with_all = ["positional", "database", "all", "pages_only", "rate"])]
    data_dir: Option<PathBuf>,
}

/// Scrubs. The exit code is 1 for damage, and 2 when a copy could not be scrubbed to its end.
pub async fn run(args: ScrubArgs, output: Output) -> Result<Exit, Failure> {
    if let Some(dir) = &args.data_dir {
        return accept_stopped(dir, output);
    }
    let node = args.address.entry()?;
    let request = ScrubOrder {
        database: args.address.database().map(Into::into),
        all: args.all,
        pages_only: args.pages_only,
        accept: args.accept,
        bytes_per_second: args.rate,
    };
    let (status, answer) = node.order("scrub", &json!(request)).await?;
    if status != 202 {
        return Ok(roles::tell(status, &answer, output));
    }
    let answer = follow(&node, answer, output).await?;
    let report: Scrub = read(&answer)?;
    match output {
        Output::Json => println!("{answer}"),
        Output::Text => {
            let text = summary(&report, &args);
            println!("{}", terminal::inert(&text, &std::io::stdout()));
        }
    }
    Ok(match (report.damaged, report.unfinished) {
        (0, 0) => Exit::Success,
        (0, _) => Exit::Inconclusive,
        _ => Exit::Failure,
    })
}

fn accept_stopped(dir: &Path, output: Output) -> Result<Exit, Failure> {
    if !dir.join(DATABASE_FILE).exists() {
        return Err(Failure {
            exit: Exit::Usage,
            message: format!(
                "{} has no {DATABASE_FILE}: name a node's data directory",
                dir.display()
            ),
        });
    }
    damage::accept(dir).map_err(Failure::failed)?;
    let message = "accepted as it is; the node computes new checksums when it starts";
    Ok(roles::tell(200, &json!({"message": message}), output))
}

/// Shows the progress, and returns the last report.
async fn follow(node: &Node, mut answer: Value, output: Output) -> Result<Value, Failure> {
    let (mut report, mut meter) = (read::<Scrub>(&answer)?, Meter::new(output));
    while report.step != "done" {
        meter.show(&progress(&report));
        tokio::time::sleep(POLL_EVERY).await;
        answer = node.get_json("/admin/v1/scrub").await.unwrap_or_default();
        report = read::<Scrub>(&answer)
            .ok()
            .filter(|it| it.id == report.id)
            .ok_or_else(|| Failure {
                exit: Exit::Inconclusive,
                message: format!("{} no longer reports this scrub: run it again", node.base()),
            })?;
    }
    Ok(answer)
}

fn progress(report: &Scrub) -> String {
    let database = report.database.as_deref().unwrap_or_default();
    let mut line = format!("{database:.16}  {:<7}  ", report.step);
    line.extend(bar(report.bytes, report.expected_bytes));
    let done = report.sound + report.damaged + report.unfinished;
    match (report.databases, report.seconds_left) {
        (1, Some(left)) => format!("{line}, {left} s left"),
        (1, None) => line,
        (all, _) => format!("{done}/{all}  {line}"),
    }
}

fn summary(report: &Scrub, args: &ScrubArgs) -> String {
    let mut lines = Vec::new();
    if args.accept {
        lines.push(match report.accepted {
            0 => "nothing was accepted".to_owned(),
            count => format!("accepted {} without a repair", databases(count)),
        });
    }
    lines.extend(report.findings.iter().map(finding));
    lines.extend(report.edits.iter().map(edit));
    let (sound, all) = (report.sound, report.databases);
    let effort = format!(
        "{} in {:.1} s",
        size(report.read_bytes),
        report.took_ms as f64 / 1e3
    );
    lines.push(match (sound == all, args.pages_only) {
        (true, _) if !report.edits.is_empty() => {
            format!("nothing else is wrong in {}, {effort}", databases(all))
        }
        (true, true) => format!("sound: every page of {}, {effort}", databases(all)),
        (true, false) => format!(
            "sound: every page and index of {}, {effort}",
            databases(all)
        ),
        (false, _) => format!("{sound} of {} sound, {effort}", databases(all)),
    });
    if let pages @ 1.. = report.new_checksums {
        lines.push(format!(
            "{pages} pages had no checksum to compare, and have one now"
        ));
    }
    if report.damaged > 0 {
        lines.push(
            "`tidegate status` shows whether the node heals by itself, or what to do".to_owned(),
        );
    }
    lines.join("\n")
}

fn finding(found: &ScrubFinding) -> String {
    let (name, first) = (&found.database, &found.pages);
    let count = match found.damaged_pages {
        pages @ 2.. if first.is_empty() => format!(" ({pages} pages in all)"),
        pages @ 2.. => format!(
            " ({pages} pages in all: {})",
            damage::name_pages(first, pages)
        ),
        _ => String::new(),
    };
    let damage = found
        .detail
        .as_ref()
        .map(|it| format!("DAMAGED     {name}: {it}{count}"));
    let error = found
        .error
        .as_ref()
        .map(|it| format!("unfinished  {name}: {it}"));
    Vec::from_iter(damage.into_iter().chain(error)).join("\n")
}

fn edit(found: &ScrubEdit) -> String {
    let (name, detail, at) = (&found.database, &found.detail, &found.restore_at);
    format!("EDITED      {name}: {detail}. Keep that with --accept, or restore with --at {at}")
}

fn databases(count: usize) -> String {
    match count {
        1 => "1 database".to_owned(),
        _ => format!("{count} databases"),
    }
}
