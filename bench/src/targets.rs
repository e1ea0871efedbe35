//! What was measured, beside what is wanted.

use std::fmt::Write as _;

use anyhow::Result;

use crate::bare::Bare;
use crate::lag::{Lag, Percentiles};
use crate::lane::LaneKind;
use crate::large::Large;
use crate::shape::Shape;
use crate::socket::Socket;
use crate::suite::{CLIENTS, Idle, Part, Pass, Results, Sample};
use crate::turns::Meetings;

/// The targets that this suite can judge.
pub(crate) fn targets(out: &mut String, results: &Results) -> Result<()> {
    out.push_str(
        "\n## Targets\n\n[LIMITS.md](LIMITS.md) says why a target is missed.\n\n\
         | benchmark | target | measured | | build |\n|---|---|---|---|---|\n",
    );
    let costs = &results.costs;
    let mut rows = |part: Part, verdicts: Vec<Option<Verdict>>| -> Result<()> {
        for verdict in verdicts.into_iter().flatten() {
            let mark = if verdict.met { "met" } else { "**missed**" };
            let build = results.build(part);
            writeln!(
                out,
                "| {} | {} | {} | {mark} | {build} |",
                verdict.target, verdict.wanted, verdict.measured
            )?;
        }
        Ok(())
    };
    let throughput = vec![
        against_sqlite(results, 16, 3.0),
        against_sqlite(results, 64, 6.0),
        longest_wait(results),
        plateau(results),
        lone_insert(results),
        read_latency(results),
        read_rate(results),
        beside_sqlite(results, Shape::Read, [1.0, 1.2, 1.4]),
    ];
    rows(Part::Throughput, throughput)?;
    rows(
        Part::Mixed,
        vec![beside_sqlite(results, Shape::Read10, [1.0; 3])],
    )?;
    rows(Part::Socket, vec![socket_target(results)])?;
    let replica = vec![
        cost(
            "writes with a replica, 16 clients, pinned",
            &costs.replica_pinned,
            95,
        ),
        cost(
            "the same, sharing both cores and the disk",
            &costs.replica,
            80,
        ),
    ];
    rows(Part::Replica, replica)?;
    let tls = vec![
        cost("writes over TLS, 16 clients, pinned", &costs.tls_pinned, 95),
        cost("the same, sharing both cores with the load", &costs.tls, 95),
    ];
    rows(Part::Tls, tls)?;
    let archive = "writes while the replica archives, 16 clients";
    rows(Part::Archive, vec![cost(archive, &costs.archive, 98)])?;
    rows(Part::Lag, vec![lag_target(results), lone_target(results)])?;
    let pass = results.pass.as_ref();
    rows(Part::Pass, vec![pass.map(pass_rate), pass.map(pass_cost)])?;
    rows(Part::Idle, vec![results.idle.as_ref().map(idle_target)])?;
    let bare = results.bare.iter().flat_map(bare_targets);
    rows(Part::Bare, bare.map(Some).collect())?;
    let large = results.large.last().into_iter().flat_map(large_targets);
    rows(Part::Large, large.map(Some).collect())?;
    let updates = results.updates.last().into_iter().flat_map(update_targets);
    rows(Part::Updates, updates.map(Some).collect())
}

struct Verdict {
    target: &'static str,
    wanted: String,
    measured: String,
    met: bool,
}

impl Verdict {
    fn at_least(target: &'static str, measured: &[f64], wanted: f64, unit: &str) -> Self {
        let met = measured.iter().all(|figure| *figure >= wanted);
        Self::new(target, measured, format!("≥ {wanted} {unit}"), met)
    }

    fn at_most(target: &'static str, measured: &[f64], wanted: f64, unit: &str) -> Self {
        let met = measured.iter().all(|figure| *figure <= wanted);
        Self::new(target, measured, format!("≤ {wanted} {unit}"), met)
    }

    fn new(target: &'static str, measured: &[f64], wanted: String, met: bool) -> Self {
        let told = |figure: &f64| format!("{figure:.*}", if *figure < 10.0 { 2 } else { 0 });
        let measured = measured.iter().map(told).collect::<Vec<_>>().join(" / ");
        Self {
            target,
            wanted,
            measured,
            met,
        }
    }
}

fn cost(target: &'static str, meetings: &Option<Meetings>, percent: u8) -> Option<Verdict> {
    meetings.as_ref().map(|meetings| Verdict {
        target,
        wanted: format!("≥ {percent} % of those without"),
        measured: meetings.to_string(),
        met: 100.0 * meetings.share().0 >= f64::from(percent),
    })
}

fn bare_targets(bare: &Bare) -> [Verdict; 4] {
    let (applied, written) = (
        bare.applied / bare.applied_bare,
        bare.written / bare.written_bare,
    );
    let unit = "× the bare engine's rate";
    [
        Verdict::at_least("catching up", &[applied], 0.8, unit),
        Verdict::at_least(
            "catching up when keys repeat",
            &[bare.repeated_times],
            10.0,
            "× the rate of writing",
        ),
        Verdict::at_least("INSERTs of 1,000 rows", &[written], 0.87, unit),
        Verdict::at_most(
            "bytes written by those INSERTs",
            &[bare.bytes_share],
            1.6,
            "× those without capture",
        ),
    ]
}

fn large_targets(large: &Large) -> [Verdict; 4] {
    let copies = |target, took: f64| {
        Verdict::at_most(
            target,
            &[took / large.copied],
            2.0,
            "× a copy with its sync",
        )
    };
    [
        copies("a new replica, until verified", large.joined),
        copies("`import`", large.imported),
        Verdict::at_most(
            "memory for a new replica",
            &[large.joined_mib],
            64.0,
            "MB over idle",
        ),
        Verdict::at_least(
            "restore of a base backup",
            &[large.megabytes / large.restored],
            100.0,
            "MB/s",
        ),
    ]
}

fn update_targets(large: &Large) -> [Verdict; 3] {
    let updates = large.updates.iter();
    let updates: Vec<_> = updates
        .map(|[answered, applied]| applied / answered)
        .collect();
    // The difference of two restores. That of the INSERTs is within the noise, so it gives no rate.
    let replayed = large.replayed.iter().skip(1);
    let replayed: Vec<_> = replayed
        .map(|(rows, took)| *rows as f64 / took.max(1.0))
        .collect();
    [
        Verdict::at_most(
            "a tenth of the rows in one transaction",
            &[large.transaction_mib],
            256.0,
            "MB over idle",
        ),
        Verdict::at_most(
            "three large UPDATEs, until the replica has each",
            &updates,
            1.5,
            "× the primary's time",
        ),
        Verdict::at_least("restore of changes: UPDATEs", &replayed, 50_000.0, "rows/s"),
    ]
}

fn against_sqlite(results: &Results, clients: u64, factor: f64) -> Option<Verdict> {
    let rate = |lane| median(rates(&results.throughput, lane, Shape::Insert, clients));
    let (ours, sqlite) = (rate(LaneKind::Single)?, rate(LaneKind::Sqlite)?);
    Some(Verdict {
        target: if clients == 16 {
            "durable INSERTs, 16 clients"
        } else {
            "durable INSERTs, 64 clients"
        },
        wanted: format!("≥ {factor} × SQLite"),
        measured: format!("{:.1} × ({ours:.0}/s against {sqlite:.0}/s)", ours / sqlite),
        met: ours >= factor * sqlite,
    })
}

fn longest_wait(results: &Results) -> Option<Verdict> {
    let slowest = |clients| {
        let own = select(
            &results.throughput,
            LaneKind::Single,
            Shape::Insert,
            clients,
        );
        own.map(|s| s.load.slowest_us as f64 / 1e3).reduce(f64::max)
    };
    let (sixteen, sixty_four) = (slowest(16)?, slowest(64)?);
    Some(Verdict {
        target: "slowest INSERT, 16 and 64 clients",
        wanted: "≤ 100 ms".into(),
        measured: format!("{sixteen:.1} ms, {sixty_four:.1} ms"),
        met: sixteen.max(sixty_four) <= 100.0,
    })
}

fn plateau(results: &Results) -> Option<Verdict> {
    let rate = |clients| {
        median(rates(
            &results.throughput,
            LaneKind::Single,
            Shape::Insert,
            clients,
        ))
    };
    let best = CLIENTS.iter().filter_map(|&c| rate(c)).fold(0.0, f64::max);
    let last = rate(256)?;
    let own = select(&results.throughput, LaneKind::Single, Shape::Insert, 256);
    let errors: u64 = own.map(|s| s.load.errors).sum();
    Some(Verdict {
        target: "INSERTs at 256 clients",
        wanted: "≥ 95 % of the best rate, 0 errors".into(),
        measured: format!(
            "{:.0} % ({last:.0}/s), {errors} errors",
            100.0 * last / best
        ),
        met: last >= 0.95 * best && errors == 0,
    })
}

pub(crate) fn floor(rounds: &[u64]) -> Option<f64> {
    median(rounds.iter().map(|&us| us as f64))
}

fn lag_target(results: &Results) -> Option<Verdict> {
    let floor = floor(&results.fsync_us)?;
    let of = |lags: &[Lag], pick: fn(&Percentiles) -> u64| {
        let picked = lags.iter().map(|lag| pick(&lag.acknowledged_to_applied));
        median(picked.map(|us| us as f64))
    };
    let both = |lags| Some((of(lags, |p| p.p50_us)?, of(lags, |p| p.p99_us)?));
    let (p50, p99) = both(&results.lag_loaded)?;
    let apart = both(&results.lag_apart).map_or_else(String::new, |(p50, p99)| {
        let (p50, p99) = (p50 / 1e3, p99 / 1e3);
        format!("; {p50:.2} and {p99:.2} ms in all with the replica's files in memory")
    });
    let above = |us: f64| (us - floor).max(0.0) / 1e3;
    Some(Verdict {
        target: "commit to applied, 16 clients, over the fsync floor",
        wanted: "p50 ≤ 2 ms, p99 ≤ 8 ms".into(),
        measured: format!("p50 {:.2} ms, p99 {:.2} ms{apart}", above(p50), above(p99)),
        met: above(p50) <= 2.0 && above(p99) <= 8.0,
    })
}

fn lone_target(results: &Results) -> Option<Verdict> {
    let floor = floor(&results.fsync_rested_us)?;
    let sent = results.lag_lone.iter();
    let p50 = median(sent.map(|lag| lag.sent_to_applied.p50_us as f64))?;
    Some(Verdict {
        target: "a lone write, sent to applied",
        wanted: "≤ 2 fsyncs + 1 ms".into(),
        measured: format!("p50 {:.2} ms (fsync {:.2} ms)", p50 / 1e3, floor / 1e3),
        met: p50 <= 2.0 * floor + 1_000.0,
    })
}

fn read_latency(results: &Results) -> Option<Verdict> {
    let p50 = |shape| {
        let own = select(&results.throughput, LaneKind::Single, shape, 1);
        median(own.map(|s| s.load.p50_us as f64))
    };
    let (read, empty) = (p50(Shape::Read)?, p50(Shape::Empty)?);
    Some(Verdict {
        target: "point SELECT, 1 client, p50",
        wanted: "≤ 1.5 × an empty reply".into(),
        measured: format!("{:.2} × ({read} µs against {empty} µs)", read / empty),
        met: read <= 1.5 * empty,
    })
}

fn read_rate(results: &Results) -> Option<Verdict> {
    let rate = |shape| median(rates(&results.throughput, LaneKind::Single, shape, 16));
    let (read, empty) = (rate(Shape::Read)?, rate(Shape::Empty)?);
    Some(Verdict {
        target: "point SELECT, 16 clients",
        wanted: "≥ 70 % of the rate of an empty reply".into(),
        measured: format!(
            "{:.0} % ({read:.0}/s of {empty:.0}/s)",
            100.0 * read / empty
        ),
        met: read >= 0.7 * empty,
    })
}

/// Reads at 1, 16 and 64 clients, as parts of what SQLite does.
fn beside_sqlite(results: &Results, shape: Shape, wanted: [f64; 3]) -> Option<Verdict> {
    let mut parts = Vec::new();
    for clients in [1, 16, 64] {
        let rate = |lane| median(rates(&results.throughput, lane, shape, clients));
        parts.push(rate(LaneKind::Single)? / rate(LaneKind::Sqlite)?);
    }
    let told = |parts: &[f64]| {
        let each: Vec<_> = parts.iter().map(|part| format!("{part:.2}")).collect();
        each.join(" / ")
    };
    Some(Verdict {
        target: match shape {
            Shape::Read => "one SELECT by key a request, 1 / 16 / 64 clients",
            _ => "ten SELECTs by key a request, 1 / 16 / 64 clients",
        },
        wanted: format!("≥ {} × SQLite's rate", told(&wanted)),
        measured: format!("{} ×", told(&parts)),
        met: parts
            .iter()
            .zip(wanted)
            .all(|(part, wanted)| *part >= wanted),
    })
}

fn lone_insert(results: &Results) -> Option<Verdict> {
    let p50 = |lane| {
        let own = select(&results.throughput, lane, Shape::Insert, 1);
        median(own.map(|s| s.load.p50_us as f64))
    };
    let (ours, sqlite) = (p50(LaneKind::Single)?, p50(LaneKind::Sqlite)?);
    Some(Verdict {
        target: "a lone durable INSERT, p50",
        wanted: "≤ 1.3 × SQLite's".into(),
        measured: format!("{:.2} × ({ours} µs against {sqlite} µs)", ours / sqlite),
        met: ours <= 1.3 * sqlite,
    })
}

fn socket_target(results: &Results) -> Option<Verdict> {
    let of = |pick: fn(&Socket) -> u64| median(results.socket.iter().map(|s| pick(s) as f64));
    let (read, empty) = (of(|s| s.read_us)?, of(|s| s.empty_us)?);
    Some(Verdict {
        target: "point SELECT on an open WebSocket, p50",
        wanted: "≤ 1.5 × an empty reply there".into(),
        measured: format!("{:.2} × ({read} µs against {empty} µs)", read / empty),
        met: read <= 1.5 * empty,
    })
}

fn pass_rate(pass: &Pass) -> Verdict {
    let rate = pass.rows as f64 / pass.seconds;
    Verdict {
        target: "consistency check",
        wanted: "≥ 1.5 M rows/s".into(),
        measured: format!("{:.2} M rows/s ({} rows)", rate / 1e6, pass.rows),
        met: rate >= 1.5e6,
    }
}

fn pass_cost(pass: &Pass) -> Verdict {
    let share = pass.writes_beside / pass.writes_without;
    Verdict {
        target: "writes during consistency checks, 16 clients",
        wanted: "lose ≤ 10 %".into(),
        measured: format!("lose {:.0} %", 100.0 * (1.0 - share)),
        met: share >= 0.9,
    }
}

fn idle_target(idle: &Idle) -> Verdict {
    let share = |cpu: f64| 100.0 * cpu / idle.seconds;
    let each: Vec<_> = idle
        .usage
        .iter()
        .map(|u| format!("{:.2} % and {:.0} MB", share(u.cpu_seconds), u.memory_mib))
        .collect();
    let connects = idle.connects.map_or("unknown".into(), |n| n.to_string());
    Verdict {
        target: "idle pair",
        wanted: "1 connect, ≤ 1 % of a core, ≤ 80 MB a node".into(),
        measured: format!("connects: {connects}; {}", each.join("; ")),
        met: idle.connects == Some(1)
            && idle
                .usage
                .iter()
                .all(|u| share(u.cpu_seconds) <= 1.0 && u.memory_mib <= 80.0),
    }
}

fn rates(
    samples: &[Sample],
    lane: LaneKind,
    shape: Shape,
    clients: u64,
) -> impl Iterator<Item = f64> {
    select(samples, lane, shape, clients).map(|s| s.load.rate)
}

pub(crate) fn select(
    samples: &[Sample],
    lane: LaneKind,
    shape: Shape,
    clients: u64,
) -> impl Iterator<Item = &Sample> {
    samples
        .iter()
        .filter(move |s| s.lane == lane && s.load.shape == shape && s.load.clients == clients)
}

pub(crate) fn median(values: impl Iterator<Item = f64>) -> Option<f64> {
    let mut values: Vec<_> = values.collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len().checked_sub(1)? / 2).copied()
}
