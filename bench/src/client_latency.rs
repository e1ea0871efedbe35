//! What a client of either node of a pair sees: latency, and what becomes of clients that leave.

use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::http::Connection;
use crate::lane::{Lane, LaneKind, Placement};
use crate::load::{self, CLASSES_US, Measurement, Plan, fresh_run};
use crate::process::Usage;
use crate::shape::{self, Shape};
use crate::visits;

/// Streams that nobody closes are kept for 30 s; memory is looked at when they are gone.
const STREAMS_GONE: Duration = Duration::from_secs(35);

/// Measures a fresh pair, and gives two tables in Markdown.
pub async fn run(data_dir: &Path, seconds: f64, visits: u64) -> Result<String> {
    std::fs::create_dir_all(data_dir)?;
    let lane = Lane::start(LaneKind::Pair, data_dir, &Placement::default()).await?;
    let replica = lane.replica_port.context("a pair has a replica")?;
    shape::prepare(&mut Connection::open(lane.door).await?).await?;
    let nodes = [("primary", lane.door.port), ("replica", replica)];
    let mut out = latency_head();
    for (node, port) in nodes {
        for shape in [Shape::Read, Shape::Insert] {
            for clients in [1, 16] {
                let load = load::run(Plan {
                    door: port.into(),
                    shape,
                    clients,
                    seconds,
                    warmup_seconds: 0.5,
                    rate: None,
                    run: fresh_run(),
                });
                latency_row(&mut out, node, &load.await?)?;
            }
        }
    }
    if visits > 0 {
        let before = lane.usage()?;
        let mut rates = Vec::new();
        for (_, port) in nodes {
            rates.push(visits::run(port, visits).await?);
        }
        let after = lane.usage()?;
        tokio::time::sleep(STREAMS_GONE).await;
        visits_table(&mut out, visits, &rates, [&before, &after, &lane.usage()?])?;
    }
    lane.stop()?;
    Ok(out)
}

fn latency_head() -> String {
    let mut out =
        "| through | request | clients | per second | p50 ms | p99 ms | slowest ms | errors |"
            .to_owned();
    let mut below = 0.0;
    for end in CLASSES_US {
        let end = end as f64 / 1e3;
        match end > 1e3 {
            true => write!(out, " > {below} ms |"),
            false => write!(out, " ≤ {end} ms |"),
        }
        .expect("writing to a string");
        below = end;
    }
    let columns = out.matches('|').count() - 1;
    format!("{out}\n|{}\n", "---|".repeat(columns))
}

fn latency_row(out: &mut String, node: &str, load: &Measurement) -> Result<()> {
    let ms = |micros: u64| micros as f64 / 1e3;
    write!(
        out,
        "| {node} | {:?} | {} | {:.0} | {:.2} | {:.2} | {:.1} | {} |",
        load.shape,
        load.clients,
        load.rate,
        ms(load.p50_us),
        ms(load.p99_us),
        ms(load.slowest_us),
        load.errors
    )?;
    for count in &load.classes {
        write!(out, " {count} |")?;
    }
    out.push('\n');
    Ok(())
}

fn visits_table(
    out: &mut String,
    visits: u64,
    rates: &[f64],
    usage: [&Vec<Usage>; 3],
) -> Result<()> {
    out.push_str(
        "\n| node | clients that came and left | per second | MiB before | MiB after | MiB later |\n\
         |---|---|---|---|---|---|\n",
    );
    for (index, node) in ["primary", "replica"].iter().enumerate() {
        let memory = usage.map(|usage| usage[index].memory_mib);
        let [before, after, later] = memory;
        writeln!(
            out,
            "| {node} | {visits} | {:.0} | {before:.0} | {after:.0} | {later:.0} |",
            rates[index]
        )?;
    }
    Ok(())
}
