//! A store that misbehaves at each request of an archive's life in turn.
//!
//! The life has three base backups, log segments of one and of several pieces, a restart of the writer, a copy on demand,
//! and retention. It runs the production functions on a clock of its own, with short pieces. After every turn the state
//! that the archive claims is read back whole, unless the turn failed or raised the alarm; at the end the alarm is off,
//! and every state has been restored and compared.
//!
//! An ordinary run takes a seeded sample. The large size runs every case.

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result, ensure};
use tidegate_backup::archive::{Archive, Pace};
use tidegate_backup::base::{Base, Maker};
use tidegate_backup::bucket::Bucket;
use tidegate_backup::destination::{self, Access, Destination};
use tidegate_backup::encrypted::Encrypted;
use tidegate_backup::folder::{BASES, COPIES, Folder};
use tidegate_backup::found::Writer;
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::survey::inspect;
use tidegate_backup::{restore, retention};
use tidegate_e2e::rng::Rng;
use tidegate_e2e::s3::{Fault, Store};
use tidegate_e2e::served::Served;
use tidegate_e2e::sizes::{first_seed, sized};
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::log::meta;
use tidegate_engine::testing::Replica;
use tidegate_replica::archive::reading::{Reader, standing};

use super::repairs::{flip, objects, piece};
use super::{files, text};

const FAULTS: [Fault; 8] = [
    Fault::Lost,
    Fault::Unanswered,
    Fault::Garbled,
    Fault::Refused(409),
    Fault::Refused(500),
    Fault::KeptBut(500),
    Fault::Refused(503),
    Fault::Slow,
];
/// Cases of an ordinary run.
const SAMPLE: usize = 48;
const WORKERS: usize = 4;
const PIECE_BYTES: usize = 40 << 10;
const PACE: Pace = Pace {
    every: Duration::from_secs(10),
    base_every: Duration::from_secs(100),
    keep: Duration::ZERO,
    exam_every: Duration::ZERO,
};
/// 2026-01-01.
const BEGUN_MS: i64 = 1_767_225_600_000;
const DAY_MS: i64 = 86_400_000;
/// What is committed, and in which second. A base backup is taken with the state after each long pause.
const LIFE: [(&str, i64); 6] = [
    ("CREATE TABLE t (a)", 0),
    ("INSERT INTO t VALUES (1)", 1),
    ("INSERT INTO t VALUES (randomblob(50000))", 200),
    ("INSERT INTO t VALUES (2)", 201),
    ("UPDATE t SET a = randomblob(50000) WHERE rowid = 2", 400),
    ("DELETE FROM t WHERE a = 2", 401),
];
/// The first state that retention keeps.
const KEPT: usize = 3;
/// One fault costs fewer turns than this.
const TURNS_MAX: usize = 12;

/// A replica at each state of the life.
struct States {
    maker: Maker,
    all: Vec<(Replica, Fingerprint)>,
}

struct Life<'a> {
    dir: &'a Path,
    states: &'a States,
    destination: Destination,
    /// The same objects, read without the server.
    direct: Folder,
    archive: Archive,
    now: Instant,
    /// Turns and commands that failed or had the alarm on.
    alarms: usize,
}

#[derive(Debug, Clone, Copy)]
struct Case {
    is_encrypted: bool,
    fault: Option<(usize, Fault)>,
}

struct Outcome {
    requests: usize,
    has_misbehaved: bool,
    alarms: usize,
}

impl States {
    fn new(dir: &Path) -> Result<Self> {
        let mut primary = Served::open(&dir.join("primary"))?;
        let cluster = meta::cluster_id(&mut primary.store().reader()?)?.context("a cluster")?;
        let mut replicas = Vec::new();
        for index in 0..LIFE.len() {
            let replica = Replica::open(&dir.join(index.to_string()))?;
            meta::set_cluster_id(&mut replica.store.internal()?, cluster)?;
            replicas.push(replica);
        }
        for (index, (sql, second)) in LIFE.into_iter().enumerate() {
            primary.run(sql)?;
            for replica in &mut replicas[index..] {
                replica.limits.committed_ms = BEGUN_MS + second * 1000;
                replica.follow(primary.store())?;
            }
        }
        primary.stop();
        let with_rows = |replica: Replica| {
            let holds = Reader::first(&replica.store, &|| false)?.holds;
            Ok((replica, holds.context("digests")?))
        };
        Ok(Self {
            maker: Maker {
                cluster: cluster.to_string(),
                cluster_name: "test".to_owned(),
                node: "n1".to_owned(),
            },
            all: replicas.into_iter().map(with_rows).collect::<Result<_>>()?,
        })
    }
}

impl Life<'_> {
    fn run(&mut self) -> Result<()> {
        let (states, folder) = (
            self.states,
            Folder::new(&self.destination, &self.states.maker.cluster),
        );
        for (index, (replica, _)) in states.all.iter().enumerate() {
            if index == 4 {
                self.archive = Archive::new(
                    &self.destination,
                    states.maker.clone(),
                    PACE,
                    false,
                    self.dir,
                );
            }
            self.archive_state(replica)
                .with_context(|| format!("state {index}"))?;
        }
        let (last, _) = states.all.last().context("states")?;
        let reading = Reader::first(&last.store, &|| false)?;
        self.repeat(|| {
            folder.write_base(COPIES, &states.maker, &reading, "")?;
            Ok(())
        })?;
        self.require_restored(0..KEPT)?;
        let end_ms = BEGUN_MS + 500_000;
        self.repeat(
            || Ok(retention::expire(&folder, Duration::from_secs(200), end_ms).map(drop)?),
        )?;
        let keep = Duration::from_secs(200 + 2 * 86_400);
        self.repeat(|| Ok(retention::expire(&folder, keep, end_ms + 2 * DAY_MS).map(drop)?))?;
        self.archive_state(last)
    }

    /// As its caller would, after being told that it failed.
    fn repeat(&mut self, command: impl Fn() -> Result<(), String>) -> Result<()> {
        command().or_else(|_| {
            self.alarms += 1;
            command().map_err(Error::msg)
        })
    }

    /// Takes turns until the archive has this state, and the alarm is off.
    fn archive_state(&mut self, replica: &Replica) -> Result<()> {
        let mut last = None;
        for _ in 0..TURNS_MAX {
            self.now += 2 * PACE.every;
            let failure = self.turn(replica).err();
            while self.archive.is_busy() {
                std::thread::sleep(Duration::from_millis(1));
            }
            last = failure.or(self.archive.damage());
            self.alarms += usize::from(last.is_some());
            let claimed = self.archive.tip().filter(|_| last.is_none());
            let Some(claimed) = claimed.map(|tip| tip.mark.at) else {
                continue;
            };
            self.require_whole(claimed.get())?;
            if claimed == replica.applier.position() {
                return Ok(());
            }
        }
        anyhow::bail!("the archive does not recover: {last:?}")
    }

    /// The steps of the daemon's archiver, in its order.
    fn turn(&mut self, replica: &Replica) -> Result<(), String> {
        let (own, floor) = standing(&replica.store).map_err(|error| error.to_string())?;
        self.archive.look(&own, floor, self.now)?;
        self.archive.audit(self.now, true);
        self.archive.prepare()?;
        let head = replica.applier.position();
        self.archive
            .read(&replica.store, head, self.now, &|| false)?;
        self.archive.write(self.now)
    }

    fn require_whole(&self, position: u64) -> Result<()> {
        let found = inspect(&self.direct, Some(self.dir)).map_err(Error::msg)?;
        ensure!(
            found.problems.is_empty(),
            "no alarm, but {:?}",
            found.problems
        );
        let ends: Vec<u64> = found
            .stretches
            .iter()
            .map(|stretch| stretch.to.position)
            .collect();
        ensure!(
            ends.len() == 1 && ends[0] >= position,
            "{position} is claimed: {:?}",
            found.stretches
        );
        Ok(())
    }

    fn require_restored(&self, states: Range<usize>) -> Result<()> {
        for index in states {
            let (_, live) = &self.states.all[index];
            let plan = Plan::to(&self.direct, Target::Second(live.committed_ms / 1000));
            let back = self.dir.join(format!("back-{index}"));
            let (copy, _) = restore::stage(&self.direct, &plan.map_err(Error::msg)?, &back)
                .map_err(Error::msg)?;
            copy.prove(live).with_context(|| format!("state {index}"))?;
        }
        Ok(())
    }

    /// Without a fault the life has all the parts that it is meant to have.
    fn require_complete(&self, folder: &Path) -> Result<()> {
        let found = inspect(&self.direct, None).map_err(Error::msg)?;
        let first = self.states.all[KEPT].1.position.get();
        ensure!(found.parts.0 == 2 && found.copies.len() == 1, "{found:?}");
        ensure!(found.stretches[0].from.position == first, "{found:?}");
        let names = files(folder)?;
        let names: Vec<&str> = names.iter().filter_map(|path| path.to_str()).collect();
        let count = |kind: &str, end: &str| {
            names
                .iter()
                .filter(|name| name.contains(kind) && name.ends_with(end))
                .count()
        };
        ensure!(
            count("/base/", "base.json") == 2,
            "nothing was removed: {names:?}"
        );
        ensure!(
            count("/base/", "-0001") > 0 && count("/log/", "-0001") > 0,
            "{names:?}"
        );
        Ok(())
    }
}

fn live(states: &States, case: Case) -> Result<Outcome> {
    let dir = tidegate_e2e::scratch()?;
    let store = Store::start(dir.path(), move |request| {
        case.fault
            .filter(|(at, _)| *at == request.number)
            .map(|(_, fault)| fault)
    })?;
    let access = Access {
        endpoint: Some(store.endpoint()),
        path_style: true,
        credentials: Some(store.credentials.clone()),
        ..Access::default()
    };
    let bucket = Bucket::open("shop", &access).map_err(Error::msg)?;
    let mut destination: Destination = Arc::new(bucket.with_piece_bytes(PIECE_BYTES));
    let keys = case.is_encrypted.then(|| dir.path().join("keys"));
    if let Some(keys) = &keys {
        std::fs::write(keys, "5a".repeat(32))?;
        destination = Arc::new(Encrypted::new(destination, keys).map_err(Error::msg)?);
    }
    let direct = destination::connect(
        text(store.folder())?,
        &Access {
            keys,
            ..Access::default()
        },
    );
    let mut life = Life {
        dir: dir.path(),
        states,
        direct: Folder::new(&direct.map_err(Error::msg)?, &states.maker.cluster),
        archive: Archive::new(&destination, states.maker.clone(), PACE, false, dir.path()),
        destination,
        now: Instant::now(),
        alarms: 0,
    };
    life.run()?;
    life.require_restored(KEPT..LIFE.len())?;
    if case.fault.is_none() {
        ensure!(life.alarms == 0, "an alarm without a fault");
        life.require_complete(store.folder())?;
    }
    Ok(Outcome {
        requests: store.requests(),
        has_misbehaved: store.faults() == 1,
        alarms: life.alarms,
    })
}

fn cases() -> Result<Vec<Case>> {
    let dir = tidegate_e2e::scratch()?;
    let (states, mut cases) = (States::new(dir.path())?, Vec::new());
    for is_encrypted in [false, true] {
        let requests = live(
            &states,
            Case {
                is_encrypted,
                fault: None,
            },
        )?
        .requests;
        println!("encrypted: {is_encrypted}: {requests} requests in a life");
        let faults = (0..requests).flat_map(|at| FAULTS.map(|fault| Some((at, fault))));
        cases.extend(faults.map(|fault| Case {
            is_encrypted,
            fault,
        }));
    }
    if sized(false, false, true) {
        return Ok(cases);
    }
    let mut rng = Rng::new(first_seed(1));
    Ok((0..SAMPLE)
        .filter_map(|_| rng.choose(&cases).copied())
        .collect())
}

#[test]
fn whichever_request_goes_wrong_everything_is_restored_or_the_alarm_is_on() -> Result<()> {
    let (cases, next) = (cases()?, AtomicUsize::new(0));
    let work = || -> Result<Vec<(Case, Result<Outcome>)>> {
        let dir = tidegate_e2e::scratch()?;
        let states = States::new(dir.path())?;
        let mine = std::iter::from_fn(|| cases.get(next.fetch_add(1, Ordering::Relaxed)));
        Ok(mine.map(|case| (*case, live(&states, *case))).collect())
    };
    let done: Result<Vec<_>> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..WORKERS).map(|_| scope.spawn(work)).collect();
        workers
            .into_iter()
            .map(|worker| worker.join().expect("no panic"))
            .collect()
    });
    let (mut failed, mut alarmed, mut spared) = (Vec::new(), 0, 0);
    for (case, outcome) in done?.into_iter().flatten() {
        match outcome {
            Ok(outcome) if outcome.has_misbehaved => alarmed += usize::from(outcome.alarms > 0),
            // Checks run beside the uploads, so a life may have a few requests less.
            Ok(_) => spared += 1,
            Err(why) => failed.push(format!("{case:?}: {why:#}")),
        }
    }
    println!(
        "{} lives, {spared} without their fault, {alarmed} with a passing alarm, {} failed",
        cases.len(),
        failed.len()
    );
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    ensure!(spared * 5 < cases.len(), "too few faults");
    Ok(())
}

/// Writes a base backup of this state into the folder.
fn write_base(folder: &Folder, states: &States, index: usize) -> Result<Base> {
    let reading = Reader::first(&states.all[index].0.store, &|| false)?;
    let found = folder.write_base(BASES, &states.maker, &reading, "");
    Ok(found.map_err(Error::msg)?.base)
}

#[test]
fn retention_keeps_what_precedes_a_base_backup_with_a_changed_byte() -> Result<()> {
    let (dir, place) = (tidegate_e2e::scratch()?, tidegate_e2e::scratch()?);
    let states = States::new(dir.path())?;
    let destination =
        destination::connect(text(place.path())?, &Access::default()).map_err(Error::msg)?;
    let folder = Folder::new(&destination, &states.maker.cluster);
    write_base(&folder, &states, 1)?;
    let second = write_base(&folder, &states, 3)?.mark();
    let changed = piece(place.path(), "/base/")?;
    write_base(&folder, &states, 5)?;
    let remove = |day: i64| {
        let now_ms = BEGUN_MS + day * DAY_MS;
        retention::expire(&folder, Duration::from_secs(1), now_ms).map_err(Error::msg)
    };
    let first = || folder.first().map_err(Error::msg);
    flip(&changed)?;
    ensure!(remove(1)? == 0 && first()? < second.at, "given up");
    flip(&changed)?;
    ensure!(remove(2)? == 0 && first()? == second.at);
    flip(&changed)?;
    ensure!(remove(4)? == 0, "removed");
    ensure!(objects(place.path(), "base.json")?.len() == 3);
    flip(&changed)?;
    ensure!(remove(5)? > 0 && objects(place.path(), "base.json")?.len() == 2);
    Ok(())
}

#[test]
fn expired_backups_are_removed_after_a_grace_period_that_follows_the_retention() -> Result<()> {
    const MINUTE_MS: i64 = 60_000;
    let dir = tidegate_e2e::scratch()?;
    let states = States::new(dir.path())?;
    for (keep_minutes, grace_minutes) in [(1, 5), (60, 60), (30 * 24 * 60, 24 * 60)] {
        let place = tidegate_e2e::scratch()?;
        let destination =
            destination::connect(text(place.path())?, &Access::default()).map_err(Error::msg)?;
        let folder = Folder::new(&destination, &states.maker.cluster);
        for index in [1, 3, 5] {
            write_base(&folder, &states, index)?;
        }
        let keep = Duration::from_secs(keep_minutes * 60);
        let remove = |minutes: i64| {
            let now_ms = BEGUN_MS + 40 * DAY_MS + minutes * MINUTE_MS;
            retention::expire(&folder, keep, now_ms).map_err(Error::msg)
        };
        ensure!(remove(0)? == 0 && remove(grace_minutes - 1)? == 0, "early");
        ensure!(remove(grace_minutes)? > 0, "kept for {keep:?}");
        ensure!(objects(place.path(), "base.json")?.len() == 2);
    }
    Ok(())
}

#[test]
fn a_base_backup_that_another_node_has_repaired_meanwhile_stays() -> Result<()> {
    let (dir, place) = (tidegate_e2e::scratch()?, tidegate_e2e::scratch()?);
    let states = States::new(dir.path())?;
    let destination =
        destination::connect(text(place.path())?, &Access::default()).map_err(Error::msg)?;
    let folder = Folder::new(&destination, &states.maker.cluster);
    let damaged = write_base(&folder, &states, 1)?;
    flip(&piece(place.path(), "/base/")?)?;
    let slow = Writer::start(&destination, BASES, damaged.clone()).map_err(Error::msg)?;
    let mut slow = slow.context("the damage is not seen")?;
    slow.append(&vec![0; usize::try_from(damaged.bytes)?])
        .map_err(Error::msg)?;
    let repaired = write_base(&folder, &states, 1)?;
    ensure!(repaired.upload != damaged.upload);
    ensure!(slow.complete().map_err(Error::msg)?.base.upload == repaired.upload);
    Ok(())
}
