//! Turns measurements into `report.md` and its charts. Nothing here measures.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;

use crate::charts::charts;
use crate::lag::{Lag, Percentiles};
use crate::lane::LaneKind;
use crate::shape::Shape;
use crate::spread::Spread;
use crate::suite::{CLIENTS, Part, Results, SHAPES, Sample};
use crate::targets::{floor, median, rates, select, targets};
use crate::{changes, growth, large};

pub(crate) const LANES: [LaneKind; 4] = [
    LaneKind::Sqlite,
    LaneKind::Single,
    LaneKind::Secured,
    LaneKind::Pair,
];

/// Writes `report.md`, `results.json` and the charts into a directory.
pub fn write(results: &Results, directory: &Path) -> Result<()> {
    std::fs::create_dir_all(directory.join("plots"))?;
    std::fs::write(
        directory.join("results.json"),
        serde_json::to_string_pretty(results)? + "\n",
    )?;
    std::fs::write(directory.join("report.md"), markdown(results)?)?;
    for (name, chart) in charts(results) {
        std::fs::write(directory.join("plots").join(name), chart.svg())?;
    }
    Ok(())
}

/// What [`write()`] wrote.
pub fn read(directory: &Path) -> Result<Results> {
    let text = std::fs::read_to_string(directory.join("results.json"))?;
    Ok(serde_json::from_str(&text)?)
}

fn markdown(results: &Results) -> Result<String> {
    let mut out = String::new();
    let machine = results.machine.iter();
    let machine: Vec<_> = machine
        .map(|(name, value)| format!("{name} {value}"))
        .collect();
    writeln!(
        out,
        "# Report\n\nNodes and clients share one disk and one machine: {}.",
        machine.join(", ")
    )?;
    for shape in SHAPES {
        shape_table(&mut out, results, shape)?;
    }
    lag_table(&mut out, results)?;
    large::table(&mut out, &results.large, results.build(Part::Large))?;
    large::updates_table(&mut out, &results.updates, results.build(Part::Updates))?;
    growth::table(&mut out, &results.growth, results.build(Part::Growth))?;
    if let Some(measured) = &results.changes {
        changes::section(&mut out, measured, results.build(Part::Changes))?;
    }
    targets(&mut out, results)?;
    if !results.failures.is_empty() {
        out.push_str("\n## Parts that failed\n\n");
        for failure in &results.failures {
            writeln!(out, "- {failure}")?;
        }
    }
    Ok(out)
}

fn shape_table(out: &mut String, results: &Results, shape: Shape) -> Result<()> {
    let title = match shape {
        Shape::Insert | Shape::Append => "One durable INSERT per request",
        Shape::Read => "One SELECT by key per request",
        Shape::Read10 => "Ten SELECTs by key per request",
        Shape::Mixed => "One INSERT per four SELECTs",
        Shape::Empty => "An empty reply",
    };
    let samples = results.throughput.iter().filter(|s| s.load.shape == shape);
    let errors: u64 = samples.map(|s| s.load.errors).sum();
    writeln!(
        out,
        "\n## {title}\n\nBuild: {}. Requests per second (range of the rounds); p50 and p99 in ms. Errors: {errors}.\n\n\
         | clients | {} |\n|--:|--:|--:|--:|--:|",
        results.build(Part::of(shape)),
        LANES.map(LaneKind::name).join(" | "),
    )?;
    for clients in CLIENTS {
        let cells = LANES.map(|lane| {
            let of = |pick: fn(&Sample) -> f64| {
                median(select(&results.throughput, lane, shape, clients).map(pick)).unwrap_or(0.0)
            };
            let rate = Spread::of(&rates(results, lane, shape, clients));
            format!(
                "{}; {:.2}, {:.2}",
                rate.map_or_else(|| "0".to_owned(), |rate| format!("{rate:.0}")),
                of(|s| s.load.p50_us as f64 / 1e3),
                of(|s| s.load.p99_us as f64 / 1e3),
            )
        });
        writeln!(out, "| {clients} | {} |", cells.join(" | "))?;
    }
    out.push_str(match shape {
        Shape::Insert => {
            "\n![INSERTs per second](plots/insert_rate.svg)\n\n![Latency of INSERTs](plots/insert_p99.svg)\n"
        }
        Shape::Read => "\n![SELECTs per second](plots/read_rate.svg)\n",
        _ => "",
    });
    Ok(())
}

type Span = fn(&Lag) -> Percentiles;

fn lag_table(out: &mut String, results: &Results) -> Result<()> {
    writeln!(
        out,
        "\n## Commit on the primary to applied on the replica\n\nBuild: {}. Appending and syncing 12 KiB, as a small \
         commit does, takes {} µs, or {} µs after a pause of 5 ms.\n\n\
         | load | probes | from | p50 ms | p99 ms | slowest ms |\n|---|--:|---|--:|--:|--:|",
        results.build(Part::Lag),
        floor(&results.fsync_us).unwrap_or(0.0),
        floor(&results.fsync_rested_us).unwrap_or(0.0),
    )?;
    for (load, lags) in [
        ("none", &results.lag_lone),
        ("16 clients", &results.lag_loaded),
        ("16 clients, replica's files in memory", &results.lag_apart),
    ] {
        let parts: [(&str, Span); 3] = [
            ("sent to acknowledged", |l| l.sent_to_acknowledged),
            ("acknowledged to applied", |l| l.acknowledged_to_applied),
            ("sent to applied", |l| l.sent_to_applied),
        ];
        for (from, part) in parts {
            let of = |pick: fn(Percentiles) -> u64| {
                median(lags.iter().map(|l| pick(part(l)) as f64 / 1e3)).unwrap_or(0.0)
            };
            writeln!(
                out,
                "| {load} | {} | {from} | {:.2} | {:.2} | {:.2} |",
                lags.iter().map(|l| l.probes).sum::<u64>(),
                of(|p| p.p50_us),
                of(|p| p.p99_us),
                of(|p| p.slowest_us)
            )?;
        }
    }
    Ok(())
}
