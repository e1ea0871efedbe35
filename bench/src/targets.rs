//! What was measured, beside what is wanted.

use std::fmt::Write as _;

use anyhow::Result;

use crate::bare::Bare;
use crate::lag::{Lag, Percentiles};
use crate::lane::LaneKind;
use crate::large::Large;
use crate::shape::Shape;
use crate::socket::Socket;
use crate::spread::{Outcome, Spread};
use crate::suite::{CLIENTS, Idle, Part, Pass, Results, Sample};
use crate::turns::Meetings;

/// The targets that this suite can judge.
pub(crate) fn targets(out: &mut String, results: &Results) -> Result<()> {
    out.push_str(
        "\n## Targets\n\nA target that lies within the range of the rounds is unresolved. \
         [LIMITS.md](LIMITS.md) says why a target is missed.\n\n\
         | benchmark | target | measured | | build |\n|---|---|---|---|---|\n",
    );
    let costs = &results.costs;
    let mut rows = |part: Part, verdicts: Vec<Option<Verdict>>| -> Result<()> {
        for verdict in verdicts.into_iter().flatten() {
            let mark = verdict.outcome;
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
    outcome: Outcome,
}

/// These judge figures of one run, and say so. `RESULTS.md` quotes none of them.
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
            measured: format!("{measured} (one run)"),
            outcome: Outcome::exact(met),
        }
    }
}

fn cost(target: &'static str, meetings: &Option<Meetings>, percent: u8) -> Option<Verdict> {
    let meetings = meetings.as_ref()?;
    let (share, doubt) = meetings.share();
    Some(Verdict {
        target,
        wanted: format!("≥ {percent} % of those without"),
        measured: meetings.to_string(),
        outcome: Spread::around(share, doubt).at_least(f64::from(percent) / 100.0),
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
    let rate = |lane| rates(results, lane, Shape::Insert, clients);
    let ratio = Spread::ratio(&rate(LaneKind::Single), &rate(LaneKind::Sqlite))?;
    Some(Verdict {
        target: if clients == 16 {
            "durable INSERTs, 16 clients"
        } else {
            "durable INSERTs, 64 clients"
        },
        wanted: format!("≥ {factor} × SQLite"),
        measured: format!("{ratio:.1} ×"),
        outcome: ratio.at_least(factor),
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
        let rounds: Vec<_> = own.map(|s| s.load.slowest_us as f64 / 1e3).collect();
        Spread::of(&rounds)
    };
    let (sixteen, sixty_four) = (slowest(16)?, slowest(64)?);
    Some(Verdict {
        target: "slowest INSERT of a round, 16 and 64 clients",
        wanted: "≤ 100 ms".into(),
        measured: format!("{sixteen:.1} ms, {sixty_four:.1} ms"),
        outcome: sixteen.at_most(100.0).max(sixty_four.at_most(100.0)),
    })
}

fn plateau(results: &Results) -> Option<Verdict> {
    let rate = |clients| rates(results, LaneKind::Single, Shape::Insert, clients);
    let last = rate(256);
    let mut best = last.clone();
    for clients in CLIENTS {
        for (most, other) in best.iter_mut().zip(rate(clients)) {
            *most = f64::max(*most, other);
        }
    }
    let share = Spread::ratio(&last, &best)?;
    let own = select(&results.throughput, LaneKind::Single, Shape::Insert, 256);
    let errors: u64 = own.map(|s| s.load.errors).sum();
    Some(Verdict {
        target: "INSERTs at 256 clients",
        wanted: "≥ 0.95 × the best rate, 0 errors".into(),
        measured: format!("{share} ×, {errors} errors"),
        outcome: share.at_least(0.95).max(Outcome::exact(errors == 0)),
    })
}

pub(crate) fn floor(rounds: &[u64]) -> Option<f64> {
    median(rounds.iter().map(|&us| us as f64))
}

fn lag_target(results: &Results) -> Option<Verdict> {
    let floor = floor(&results.fsync_us)?;
    let of = |lags: &[Lag], pick: fn(&Percentiles) -> u64, base: f64| {
        let picked = lags.iter().map(|lag| pick(&lag.acknowledged_to_applied));
        let above = picked.map(|us| (us as f64 - base).max(0.0) / 1e3);
        Spread::of(&above.collect::<Vec<_>>())
    };
    let both = |lags: &[Lag], base: f64| {
        Some((of(lags, |p| p.p50_us, base)?, of(lags, |p| p.p99_us, base)?))
    };
    let (p50, p99) = both(&results.lag_loaded, floor)?;
    let apart = both(&results.lag_apart, 0.0).map_or_else(String::new, |(p50, p99)| {
        format!("; {p50} and {p99} ms in all with the replica's files in memory")
    });
    Some(Verdict {
        target: "commit to applied, 16 clients, over the fsync floor",
        wanted: "p50 ≤ 2 ms, p99 ≤ 8 ms".into(),
        measured: format!("p50 {p50} ms, p99 {p99} ms{apart}"),
        outcome: p50.at_most(2.0).max(p99.at_most(8.0)),
    })
}

fn lone_target(results: &Results) -> Option<Verdict> {
    let floor = floor(&results.fsync_rested_us)? / 1e3;
    let sent = results.lag_lone.iter();
    let rounds = sent.map(|lag| lag.sent_to_applied.p50_us as f64 / 1e3);
    let p50 = Spread::of(&rounds.collect::<Vec<_>>())?;
    Some(Verdict {
        target: "a lone write, sent to applied",
        wanted: "≤ 2 fsyncs + 1 ms".into(),
        measured: format!("p50 {p50} ms (fsync {floor:.2} ms)"),
        outcome: p50.at_most(2.0 * floor + 1.0),
    })
}

fn read_latency(results: &Results) -> Option<Verdict> {
    let p50 = |shape| lone_latencies(results, LaneKind::Single, shape);
    let ratio = Spread::ratio(&p50(Shape::Read), &p50(Shape::Empty))?;
    Some(Verdict {
        target: "point SELECT, 1 client, p50",
        wanted: "≤ 1.5 × an empty reply".into(),
        measured: format!("{ratio} ×"),
        outcome: ratio.at_most(1.5),
    })
}

fn read_rate(results: &Results) -> Option<Verdict> {
    let rate = |shape| rates(results, LaneKind::Single, shape, 16);
    let ratio = Spread::ratio(&rate(Shape::Read), &rate(Shape::Empty))?;
    Some(Verdict {
        target: "point SELECT, 16 clients",
        wanted: "≥ 0.7 × the rate of an empty reply".into(),
        measured: format!("{ratio} ×"),
        outcome: ratio.at_least(0.7),
    })
}

/// Reads at 1, 16 and 64 clients, as parts of what SQLite does.
fn beside_sqlite(results: &Results, shape: Shape, wanted: [f64; 3]) -> Option<Verdict> {
    let mut parts = Vec::new();
    let mut outcome = Outcome::Met;
    for (clients, bound) in [1, 16, 64].into_iter().zip(wanted) {
        let rate = |lane| rates(results, lane, shape, clients);
        let part = Spread::ratio(&rate(LaneKind::Single), &rate(LaneKind::Sqlite))?;
        outcome = outcome.max(part.at_least(bound));
        parts.push(part.to_string());
    }
    let wanted = wanted.map(|bound| format!("{bound:.2}"));
    Some(Verdict {
        target: match shape {
            Shape::Read => "one SELECT by key a request, 1 / 16 / 64 clients",
            _ => "ten SELECTs by key a request, 1 / 16 / 64 clients",
        },
        wanted: format!("≥ {} × SQLite's rate", wanted.join(" / ")),
        measured: format!("{} ×", parts.join(" / ")),
        outcome,
    })
}

fn lone_insert(results: &Results) -> Option<Verdict> {
    let p50 = |lane| lone_latencies(results, lane, Shape::Insert);
    let ratio = Spread::ratio(&p50(LaneKind::Single), &p50(LaneKind::Sqlite))?;
    Some(Verdict {
        target: "a lone durable INSERT, p50",
        wanted: "≤ 1.3 × SQLite's".into(),
        measured: format!("{ratio} ×"),
        outcome: ratio.at_most(1.3),
    })
}

fn socket_target(results: &Results) -> Option<Verdict> {
    let of = |pick: fn(&Socket) -> u64| -> Vec<f64> {
        results.socket.iter().map(|s| pick(s) as f64).collect()
    };
    let ratio = Spread::ratio(&of(|s| s.read_us), &of(|s| s.empty_us))?;
    Some(Verdict {
        target: "point SELECT on an open WebSocket, p50",
        wanted: "≤ 1.5 × an empty reply there".into(),
        measured: format!("{ratio} ×"),
        outcome: ratio.at_most(1.5),
    })
}

fn pass_rate(pass: &Pass) -> Verdict {
    let rate = pass.rows as f64 / pass.seconds;
    Verdict {
        target: "consistency check",
        wanted: "≥ 1.5 M rows/s".into(),
        measured: format!("{:.2} M rows/s ({} rows, one run)", rate / 1e6, pass.rows),
        outcome: Outcome::exact(rate >= 1.5e6),
    }
}

fn pass_cost(pass: &Pass) -> Verdict {
    let share = pass.writes_beside / pass.writes_without;
    Verdict {
        target: "writes during consistency checks, 16 clients",
        wanted: "lose ≤ 10 %".into(),
        measured: format!("lose {:.0} % (one run)", 100.0 * (1.0 - share)),
        outcome: Outcome::exact(share >= 0.9),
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
    let mut nodes = idle.usage.iter();
    let is_quiet = nodes.all(|u| share(u.cpu_seconds) <= 1.0 && u.memory_mib <= 80.0);
    Verdict {
        target: "idle pair",
        wanted: "1 connect, ≤ 1 % of a core, ≤ 80 MB a node".into(),
        measured: format!("connects: {connects}; {}", each.join("; ")),
        outcome: Outcome::exact(idle.connects == Some(1) && is_quiet),
    }
}

/// The rate of each round.
pub(crate) fn rates(results: &Results, lane: LaneKind, shape: Shape, clients: u64) -> Vec<f64> {
    let own = select(&results.throughput, lane, shape, clients);
    own.map(|s| s.load.rate).collect()
}

/// The median latency of one client in each round, in microseconds.
fn lone_latencies(results: &Results, lane: LaneKind, shape: Shape) -> Vec<f64> {
    let own = select(&results.throughput, lane, shape, 1);
    own.map(|s| s.load.p50_us as f64).collect()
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
