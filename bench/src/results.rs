//! Turns measurements into `RESULTS.md` and its charts. Nothing here measures.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::Result;

use crate::charts::charts;
use crate::lag::{Lag, Percentiles};
use crate::lane::LaneKind;
use crate::shape::Shape;
use crate::suite::{CLIENTS, Results, Sample, WARMUP_SECONDS};
use crate::targets::{floor, median, select, targets};
use crate::{changes, growth, large};

pub(crate) const LANES: [LaneKind; 4] = [
    LaneKind::Sqlite,
    LaneKind::Single,
    LaneKind::Secured,
    LaneKind::Pair,
];

/// Begins the last section of `RESULTS.md`, which comes from `bench/transactions.py` and is kept.
const TRANSACTIONS: &str = "\n## Interactive transactions\n";

/// Writes `RESULTS.md`, `results.json` and the charts into a directory.
pub fn write(results: &Results, directory: &Path) -> Result<()> {
    std::fs::create_dir_all(directory.join("plots"))?;
    std::fs::write(
        directory.join("results.json"),
        serde_json::to_string_pretty(results)? + "\n",
    )?;
    let page = directory.join("RESULTS.md");
    let earlier = std::fs::read_to_string(&page).unwrap_or_default();
    let kept = earlier.find(TRANSACTIONS).map_or("", |at| &earlier[at..]);
    std::fs::write(page, markdown(results)? + kept)?;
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
    out.push_str(
        "# Results\n\nWritten by `bench/run.sh` from measured data only. Configurations ran interleaved; \
         each figure is the median of the rounds. Every acknowledged INSERT was counted in the \
         table afterwards. Where a figure has a ±, two configurations alternated every 100 ms, and that is two \
         standard errors over those pairs. [LIMITS.md](LIMITS.md) says why a target is missed.\n\n",
    );
    for (name, value) in &results.machine {
        writeln!(out, "- {name}: {value}")?;
    }
    writeln!(
        out,
        "- 12 KiB appended and fsynced, as by a small commit: {} µs; after a pause of 5 ms {} µs\n",
        floor(&results.fsync_us).unwrap_or(0.0),
        floor(&results.fsync_rested_us).unwrap_or(0.0),
    )?;
    targets(&mut out, results)?;
    for shape in [
        Shape::Insert,
        Shape::Read,
        Shape::Read10,
        Shape::Mixed,
        Shape::Empty,
    ] {
        shape_table(&mut out, results, shape)?;
    }
    lag_table(&mut out, results)?;
    large::table(&mut out, &results.large)?;
    growth::table(&mut out, &results.growth)?;
    if let Some(measured) = &results.changes {
        changes::section(&mut out, measured)?;
    }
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
        Shape::Insert => "One durable INSERT per request",
        Shape::Read => "One SELECT by key per request",
        Shape::Read10 => "Ten SELECTs by key per request",
        Shape::Mixed => "One INSERT per four SELECTs",
        Shape::Empty => "An empty reply",
    };
    writeln!(
        out,
        "\n## {title}\n\n| configuration | clients | requests/s | p50 ms | p99 ms | slowest ms | \
         completed | errors | CPU % | memory MB |\n|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|"
    )?;
    for clients in CLIENTS {
        for lane in LANES {
            let own: Vec<_> = select(&results.throughput, lane, shape, clients).collect();
            if own.is_empty() {
                continue;
            }
            let of = |pick: fn(&Sample) -> f64| median(own.iter().map(|s| pick(s))).unwrap_or(0.0);
            let cpu: fn(&Sample) -> f64 = |s| {
                100.0 * s.usage.first().map_or(0.0, |u| u.cpu_seconds)
                    / (s.load.seconds + WARMUP_SECONDS)
            };
            writeln!(
                out,
                "| {} | {clients} | {:.0} | {:.2} | {:.2} | {:.1} | {} | {} | {:.0} | {:.0} |",
                lane.name(),
                of(|s| s.load.rate),
                of(|s| s.load.p50_us as f64 / 1e3),
                of(|s| s.load.p99_us as f64 / 1e3),
                of(|s| s.load.slowest_us as f64 / 1e3),
                own.iter().map(|s| s.load.completed).sum::<u64>(),
                own.iter().map(|s| s.load.errors).sum::<u64>(),
                of(cpu),
                of(|s| s.usage.first().map_or(0.0, |u| u.memory_mib)),
            )?;
        }
    }
    Ok(())
}

type Part = fn(&Lag) -> Percentiles;

fn lag_table(out: &mut String, results: &Results) -> Result<()> {
    out.push_str(
        "\n## Commit on the primary to applied on the replica\n\n| load | probes | from | p50 ms | \
         p99 ms | slowest ms |\n|---|--:|---|--:|--:|--:|\n",
    );
    for (load, lags) in [
        ("none", &results.lag_lone),
        ("16 clients", &results.lag_loaded),
        ("16 clients, replica's files in memory", &results.lag_apart),
    ] {
        let parts: [(&str, Part); 3] = [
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
