//! `tidegate top`: what a node is running, who waits for whom, and which statements cost the most.
//!
//! `screen` lays a sample out, `cells` makes text safe and fit, and `live` owns the terminal.

mod cells;
mod live;
mod screen;

use std::fmt::Write;
use std::io::IsTerminal;
use std::time::Duration;

use clap::{Args, ValueEnum};
use serde::Deserialize;
use serde_json::{Value, json};
use tidegate_node::bodies::activity::{Activity, Statistics};

use super::address::{CLIENT_DEFAULT, Node};
use super::database::DatabaseAddress;
use super::{Exit, Failure, Output, write_out};
use screen::View;
use tidegate_node::config::units;

/// Shorter intervals would only load the node.
const INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Which node, and what to show.
#[derive(Args)]
pub struct TopArgs {
    #[command(flatten)]
    address: DatabaseAddress,
    /// Print one sample and exit; the default when the output is no terminal
    #[arg(long)]
    once: bool,
    /// Time between two samples
    #[arg(long, value_name = "TIME", default_value = "1s", value_parser = interval)]
    interval: Duration,
    /// Order of the statement statistics
    #[arg(long, value_enum, default_value_t)]
    sort: Sort,
    /// Most statement shapes to show
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=1000))]
    limit: u16,
    /// Also list idle MySQL connections
    #[arg(long)]
    idle: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
enum Sort {
    #[default]
    Total,
    Calls,
    Mean,
    P99,
    Rows,
    Errors,
    Scanned,
}

/// What a node has answered.
#[derive(Debug, Default, Deserialize)]
struct Sample {
    #[serde(flatten)]
    activity: Activity,
    /// Only for an administrator.
    statistics: Option<Statistics>,
}

/// Shows samples until it is told to quit, or one.
pub async fn run(args: TopArgs, output: Output) -> Result<Exit, Failure> {
    let node = args.address.node(CLIENT_DEFAULT)?;
    let answer = fetch(&node, args.sort, args.limit).await?;
    if output == Output::Json {
        write_out(format!("{}\n", escaped(&answer)).as_bytes())?;
        return Ok(Exit::Success);
    }
    let is_terminal = std::io::stdout().is_terminal();
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let has_color = is_terminal && !is_dumb && std::env::var_os("NO_COLOR").is_none();
    let view = View::new(read(answer)?, node.base(), args.sort, args.idle);
    if args.once || is_dumb || !is_terminal || !std::io::stdin().is_terminal() {
        let width = is_terminal.then(|| live::size().0);
        let lines = view.report(width).into_iter();
        let text: String = lines
            .map(|line| line.print(width, has_color) + "\n")
            .collect();
        write_out(text.as_bytes())?;
    } else {
        live::run(&node, view, &args, has_color).await?;
    }
    Ok(Exit::Success)
}

/// The node's sessions, with its statistics if the caller may see them.
async fn fetch(node: &Node, sort: Sort, limit: u16) -> Result<Value, Failure> {
    let mut answer = node.get_json("/admin/v1/activity").await?;
    let statistics = match answer["sees_all"] == true {
        true => {
            let path = format!("/admin/v1/statements?sort={}&limit={limit}", sort.name());
            node.get_json(&path).await?
        }
        false => json!(null),
    };
    if let Some(answer) = answer.as_object_mut() {
        answer.insert("statistics".to_owned(), statistics);
    }
    Ok(answer)
}

fn read(answer: Value) -> Result<Sample, Failure> {
    serde_json::from_value(answer)
        .map_err(|error| Failure::failed(format!("the node's answer cannot be read: {error}")))
}

/// JSON may hold control characters above U+001F as they are, and a terminal would obey some.
fn escaped(json: &Value) -> String {
    let mut out = String::new();
    for c in json.to_string().chars() {
        match cells::is_unsafe(c) {
            true => write!(out, "\\u{:04x}", u32::from(c)).expect("a string grows"),
            false => out.push(c),
        }
    }
    out
}

fn interval(text: &str) -> Result<Duration, String> {
    match units::duration(text)? {
        interval if interval < INTERVAL_MIN => Err(format!("must be at least {INTERVAL_MIN:?}")),
        interval => Ok(interval),
    }
}

impl Sort {
    fn name(self) -> &'static str {
        ["total", "calls", "mean", "p99", "rows", "errors", "scanned"][self as usize]
    }

    fn next(self) -> Self {
        let all = Self::value_variants();
        all[(self as usize + 1) % all.len()]
    }
}
