//! `tidegate scrub`: has one node verify its files now, and shows the progress and the result.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use serde_json::{Value, json};
use tidegate_engine::damage;
use tidegate_engine::disk::DATABASE_FILE;
use tidegate_node::config::units;
use tidegate_shell::meter::Meter;

use super::address::Node;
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
    let request = json!({
        "database": args.address.database(),
        "all": args.all,
        "pages_only": args.pages_only,
        "accept": args.accept,
        "bytes_per_second": args.rate,
    });
    let (status, report) = node.order("scrub", &request).await?;
    if status != 202 {
        return Ok(roles::tell(status, &report, output));
    }
    let report = follow(&node, report, output).await?;
    match output {
        Output::Json => println!("{report}"),
        Output::Text => {
            let text = summary(&report, &args);
            println!("{}", terminal::inert(&text, &std::io::stdout()));
        }
    }
    Ok(
        match (number(&report, "damaged"), number(&report, "unfinished")) {
            (0, 0) => Exit::Success,
            (0, _) => Exit::Inconclusive,
            _ => Exit::Failure,
        },
    )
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
async fn follow(node: &Node, mut report: Value, output: Output) -> Result<Value, Failure> {
    let mut meter = Meter::new(output);
    while report["step"] != "done" {
        meter.show(&progress(&report));
        tokio::time::sleep(POLL_EVERY).await;
        let next = node.get_json("/admin/v1/scrub").await.ok();
        report = next
            .filter(|it| it["id"] == report["id"])
            .ok_or_else(|| Failure {
                exit: Exit::Inconclusive,
                message: format!("{} no longer reports this scrub: run it again", node.base()),
            })?;
    }
    Ok(report)
}

fn progress(report: &Value) -> String {
    let word = |field: &str| report[field].as_str().unwrap_or_default();
    let mut line = format!("{:.16}  {:<7}  ", word("database"), word("step"));
    line.extend(bar(
        number(report, "bytes"),
        number(report, "expected_bytes"),
    ));
    let done: u64 = ["sound", "damaged", "unfinished"]
        .map(|it| number(report, it))
        .iter()
        .sum();
    match (number(report, "databases"), report["seconds_left"].as_u64()) {
        (1, Some(left)) => format!("{line}, {left} s left"),
        (1, None) => line,
        (all, _) => format!("{done}/{all}  {line}"),
    }
}

fn summary(report: &Value, args: &ScrubArgs) -> String {
    let mut lines = Vec::new();
    if args.accept {
        lines.push(match number(report, "accepted") {
            0 => "nothing was accepted".to_owned(),
            count => format!("accepted {} without a repair", databases(count)),
        });
    }
    lines.extend(items(report, "findings").iter().map(finding));
    lines.extend(items(report, "edits").iter().map(edit));
    let (sound, all) = (number(report, "sound"), number(report, "databases"));
    let effort = format!(
        "{} in {:.1} s",
        size(number(report, "read_bytes")),
        number(report, "took_ms") as f64 / 1e3
    );
    lines.push(match (sound == all, args.pages_only) {
        (true, _) if !items(report, "edits").is_empty() => {
            format!("nothing else is wrong in {}, {effort}", databases(all))
        }
        (true, true) => format!("sound: every page of {}, {effort}", databases(all)),
        (true, false) => format!(
            "sound: every page and index of {}, {effort}",
            databases(all)
        ),
        (false, _) => format!("{sound} of {} sound, {effort}", databases(all)),
    });
    if let pages @ 1.. = number(report, "new_checksums") {
        lines.push(format!(
            "{pages} pages had no checksum to compare, and have one now"
        ));
    }
    if number(report, "damaged") > 0 {
        lines.push(
            "`tidegate status` shows whether the node heals by itself, or what to do".to_owned(),
        );
    }
    lines.join("\n")
}

fn finding(found: &Value) -> String {
    let name = found["database"].as_str().unwrap_or_default();
    let first = Vec::from_iter(items(found, "pages").iter().filter_map(Value::as_u64));
    let count = match number(found, "damaged_pages") {
        pages @ 2.. if first.is_empty() => format!(" ({pages} pages in all)"),
        pages @ 2.. => format!(
            " ({pages} pages in all: {})",
            damage::name_pages(&first, pages)
        ),
        _ => String::new(),
    };
    let damage = found["detail"]
        .as_str()
        .map(|it| format!("DAMAGED     {name}: {it}{count}"));
    let error = found["error"]
        .as_str()
        .map(|it| format!("unfinished  {name}: {it}"));
    Vec::from_iter(damage.into_iter().chain(error)).join("\n")
}

fn edit(found: &Value) -> String {
    let [name, detail, at] =
        ["database", "detail", "restore_at"].map(|it| found[it].as_str().unwrap_or_default());
    format!("EDITED      {name}: {detail}. Keep that with --accept, or restore with --at {at}")
}

fn items<'v>(report: &'v Value, field: &str) -> &'v [Value] {
    report[field].as_array().map_or(&[], Vec::as_slice)
}

fn databases(count: u64) -> String {
    match count {
        1 => "1 database".to_owned(),
        _ => format!("{count} databases"),
    }
}

fn number(report: &Value, field: &str) -> u64 {
    report[field].as_u64().unwrap_or_default()
}
