//! An archive of random statements, and what comes back from it.
//!
//! A replica has the archive go on, by the production functions and with a clock of this test. The node that writes is
//! killed at any step, and closes its database while it reads. Primaries are replaced and lose what nobody else had.
//! What was live is noted after each state that is read; a restored second must be exactly the last of these that the
//! archive had been given, even one that a failover abandoned later. In every other round two write at a time.

pub mod damaged;
pub mod forged;
pub mod racing;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use tidegate_backup::archive::{Archive, Pace};
use tidegate_backup::base::Maker;
use tidegate_backup::destination::{self, Access, Destination};
use tidegate_backup::folder::{BASES, Folder};
use tidegate_backup::plan::{Plan, Target};
use tidegate_backup::restore::{self, Becomes};
use tidegate_backup::retention;
use tidegate_backup::survey::inspect;
use tidegate_backup::verification;
use tidegate_e2e::rng::Rng;
use tidegate_e2e::served::Served;
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::log::meta::{self, ClusterId};
use tidegate_engine::testing::Replica;
use tidegate_engine::{ReadView, Store, names};
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::standing;

use crate::generator::{Generator, Schema};
use crate::round::{may_change_schema, read_schema};

/// Turns of the archive, each a second or more after the last.
const TURNS: usize = 120;
/// Seconds restored afterwards.
const RESTORES: usize = 50;
const PACE: Pace = Pace {
    every: Duration::from_secs(5),
    base_every: Duration::from_secs(60),
    keep: Duration::ZERO,
    exam_every: Duration::ZERO,
};
/// 2026-01-01, in milliseconds.
const BEGUN_MS: i64 = 1_767_225_600_000;

/// What a state held.
struct Live {
    position: u64,
    second: i64,
    dump: String,
    is_abandoned: bool,
}

/// What came of one seed.
#[derive(Default)]
pub struct Tally {
    pub restored: usize,
    pub proven: usize,
    pub failovers: usize,
    pub killed: usize,
}

struct World {
    dir: PathBuf,
    generator: Generator,
    schema: Schema,
    primary: Option<Served>,
    /// Feeds the archive.
    writer: Replica,
    /// Takes over, and hears less.
    other: (PathBuf, Option<Replica>),
    archive: Archive,
    /// Another one that believes it is its turn.
    rival: Option<Archive>,
    /// The other one has been killed since the rival began, and has lost states that only the rival can still write.
    is_rival_ahead: bool,
    maker: Maker,
    clock_ms: i64,
    began: Instant,
    live: Vec<Live>,
    nodes: usize,
    tally: Tally,
}

/// Archives random statements, and restores random seconds.
pub fn run(seed: u64) -> Result<Tally> {
    let dir = tempfile::tempdir()?;
    let mut world = World::new(seed, dir.path())?;
    world.rival = match seed.is_multiple_of(2) {
        true => Some(world.new_archive()?),
        false => None,
    };
    let played = world.play(TURNS, 4);
    played.with_context(|| format!("seed {seed}"))?;
    let restored = world.restore_some(&mut Rng::new(seed));
    restored.with_context(|| format!("seed {seed}"))?;
    Ok(world.tally)
}

impl World {
    fn new(seed: u64, dir: &Path) -> Result<Self> {
        let mut generator = Generator::new(seed);
        let mut primary = Served::open_clearing(&dir.join("n0"))?;
        for sql in generator.beginning() {
            primary.run(&sql)?;
        }
        let mut reader = primary.store().reader()?;
        let cluster = meta::cluster_id(&mut reader)?.context("a cluster")?;
        reader.close()?;
        let [first, second] = ["n1", "n2"].map(|node| dir.join(node));
        let maker = Maker {
            cluster: cluster.to_string(),
            cluster_name: "test".to_owned(),
            node: "n1".to_owned(),
        };
        let mut world = Self {
            writer: joined(&first, cluster)?,
            other: (second.clone(), Some(joined(&second, cluster)?)),
            archive: Archive::new(&archive_in(dir)?, maker.clone(), PACE, false, dir),
            rival: None,
            is_rival_ahead: false,
            dir: dir.to_owned(),
            schema: Schema::default(),
            primary: Some(primary),
            generator,
            maker,
            clock_ms: BEGUN_MS,
            began: Instant::now(),
            live: Vec::new(),
            nodes: 3,
            tally: Tally::default(),
        };
        world.look_at_schema()?;
        Ok(world)
    }

    fn play(&mut self, turns: usize, failovers_percent: u64) -> Result<()> {
        for turn in 0..turns {
            self.write()?;
            self.turn().with_context(|| format!("turn {turn}"))?;
            if (10..turns - 10).contains(&turn) && self.generator.percent(failovers_percent) {
                self.fail_over()?;
            }
        }
        // The last link is written.
        self.clock_ms += 10_000;
        let now = self.now();
        // The rival goes first, as its turn would: the other may have been killed, and have lost what it had read.
        for archive in self.rival.iter_mut().chain([&mut self.archive]) {
            read_next(archive, &self.writer, now)?;
            archive.write(now).map_err(anyhow::Error::msg)?;
            wait_made(archive);
        }
        self.forget_unwritten()
    }

    fn write(&mut self) -> Result<()> {
        loop {
            let primary = self.primary.as_mut().context("it serves")?;
            let sql = self
                .generator
                .statement(&self.schema, primary.is_in_transaction());
            let outcome = primary.run(&sql);
            if may_change_schema(&sql, &outcome) {
                self.look_at_schema()?;
            }
            if self.generator.percent(40) {
                return Ok(());
            }
        }
    }

    fn look_at_schema(&mut self) -> Result<()> {
        let primary = self.primary.as_mut().context("it serves")?;
        self.schema = read_schema(&mut |sql| Ok(primary.run(sql)?.rows))?;
        Ok(())
    }

    fn now(&self) -> Instant {
        let since = u64::try_from(self.clock_ms - BEGUN_MS).unwrap_or(0);
        self.began + Duration::from_millis(since)
    }

    fn turn(&mut self) -> Result<()> {
        self.clock_ms += if self.generator.percent(80) {
            1_000
        } else {
            4_000
        };
        let primary = self.primary.as_ref().context("it serves")?;
        self.writer.limits.committed_ms = self.clock_ms;
        self.writer.follow(primary.store())?;
        if self.generator.percent(40)
            && let Some(other) = &mut self.other.1
        {
            other.limits.committed_ms = self.clock_ms;
            other.follow(primary.store())?;
        }
        let (now, head) = (self.now(), self.writer.applier.position());
        if self.generator.percent(20) {
            // A change of role closes the database, which interrupts a reading of digests or pages.
            let read = self.archive.read(&self.writer.store, head, now, &|| true);
            read.map_err(anyhow::Error::msg)?;
        }
        read_next(&mut self.archive, &self.writer, now)?;
        let last = self.live.iter().rfind(|live| !live.is_abandoned);
        if last.is_none_or(|last| last.position < head.get()) {
            self.live.push(Live {
                position: head.get(),
                second: committed(&self.writer.store)?,
                dump: dump(&self.writer.store)?,
                is_abandoned: false,
            });
        }
        // A long step of the clock can make both due, although the rival would have been due earlier.
        if self.is_rival_ahead {
            self.rival_turn(now)?;
        }
        let is_killed = self.generator.percent(3);
        match is_killed {
            // What it has read and not written is gone, but for what another one has read.
            true => {
                wait_made(&self.archive);
                self.archive = self.new_archive()?;
            }
            false => self.archive.write(now).map_err(anyhow::Error::msg)?,
        }
        self.tally.killed += usize::from(is_killed);
        if !self.is_rival_ahead {
            self.rival_turn(now)?;
        }
        self.is_rival_ahead |= is_killed;
        if is_killed && self.rival.is_none() {
            self.forget_unwritten()?;
        }
        Ok(())
    }

    fn rival_turn(&mut self, now: Instant) -> Result<()> {
        let Some(rival) = &mut self.rival else {
            return Ok(());
        };
        read_next(rival, &self.writer, now)?;
        rival.write(now).map_err(anyhow::Error::msg)
    }

    fn new_archive(&self) -> Result<Archive> {
        let destination = archive_in(&self.dir)?;
        Ok(Archive::new(
            &destination,
            self.maker.clone(),
            PACE,
            false,
            &self.dir,
        ))
    }

    /// Only what the archive was given can come back from it.
    fn forget_unwritten(&mut self) -> Result<()> {
        let mut archive = self.new_archive()?;
        let (own, floor) = standing(&self.writer.store)?;
        archive
            .look(&own, floor, self.now())
            .map_err(anyhow::Error::msg)?;
        let end = archive.tip().map_or(0, |tip| tip.mark.at.get());
        self.live
            .retain(|live| live.is_abandoned || live.position <= end);
        Ok(())
    }

    /// The one that heard less leads; the others are gone, with what they alone had.
    fn fail_over(&mut self) -> Result<()> {
        self.tally.failovers += 1;
        if let Some(primary) = self.primary.take() {
            primary.stop();
        }
        let other = self.other.1.take().context("another one")?;
        let shared = other.applier.position().get();
        drop(other);
        wait_made(&self.archive);
        self.rival.iter().for_each(wait_made);
        self.forget_unwritten()?;
        for live in &mut self.live {
            live.is_abandoned |= live.position > shared;
        }
        self.primary = Some(Served::promote(&self.other.0)?);
        let mut new = || {
            self.nodes += 1;
            self.dir.join(format!("n{}", self.nodes))
        };
        let (first, second) = (new(), new());
        let cluster = ClusterId::parse(&self.maker.cluster).context("an id")?;
        self.writer = joined(&first, cluster)?;
        self.other = (second.clone(), Some(joined(&second, cluster)?));
        let primary = self.primary.as_ref().context("it serves")?;
        // Both have heard of the new epoch: nobody may open it once more.
        for replica in std::iter::once(&mut self.writer).chain(&mut self.other.1) {
            replica.limits.committed_ms = self.clock_ms;
            replica.follow(primary.store())?;
        }
        self.look_at_schema()?;
        self.archive = self.new_archive()?;
        self.is_rival_ahead = false;
        if self.rival.is_some() {
            self.rival = Some(self.new_archive()?);
        }
        self.forget_unwritten()
    }

    fn folder(&self) -> Result<Folder> {
        Ok(Folder::new(&archive_in(&self.dir)?, &self.maker.cluster))
    }

    fn restore_some(&mut self, rng: &mut Rng) -> Result<()> {
        let folder = self.folder()?;
        let found = inspect(&folder, Some(&self.dir)).map_err(anyhow::Error::msg)?;
        ensure!(found.problems.is_empty(), "{:?}", found.problems);
        ensure!(found.stretches.len() == 1, "holes: {:?}", found.stretches);
        let (first, last) = (BEGUN_MS / 1000 - 5, self.clock_ms / 1000 + 5);
        while self.tally.restored < RESTORES {
            let second = first + rng.integer_below(last - first);
            let expected = self.live.iter().rev().find(|live| live.second <= second);
            let plan = Plan::to(&folder, Target::Second(second));
            let (plan, expected) = match (plan, expected) {
                (Ok(plan), Some(expected)) => (plan, expected),
                (Err(why), None) if why.to_string().contains("not_recoverable") => continue,
                (plan, expected) => bail!(
                    "second {second}: {:?} instead of {:?}",
                    plan.map(|plan| plan.reached()),
                    expected.map(|live| live.position)
                ),
            };
            let reached = plan.reached();
            ensure!(
                reached.position == expected.position,
                "second {second}: {reached:?} instead of position {}, second {}",
                expected.position,
                expected.second
            );
            ensure!(
                plan.abandoned_by().is_some() == expected.is_abandoned,
                "second {second}: abandoned by {:?}",
                plan.abandoned_by()
            );
            let (dump, is_proven) = self.restored(&plan)?;
            ensure!(
                dump == expected.dump,
                "second {second}: other rows\n{dump}\n{}",
                expected.dump
            );
            self.tally.restored += 1;
            self.tally.proven += usize::from(is_proven);
        }
        self.examine(&folder)?;
        self.forget_old(&folder)
    }

    /// From each base the links lead to what the next one holds.
    fn examine(&self, folder: &Folder) -> Result<()> {
        for base in folder.list_bases(BASES).map_err(anyhow::Error::msg)? {
            verification::verify_base(folder, base, &self.dir).map_err(anyhow::Error::msg)?;
        }
        Ok(())
    }

    /// What is kept comes back as before, whatever is given up and removed.
    fn forget_old(&self, folder: &Folder) -> Result<()> {
        let keep = PACE.base_every;
        let kept = self.clock_ms - i64::try_from(keep.as_millis())?;
        let expected = self
            .live
            .iter()
            .rev()
            .find(|live| live.second <= kept / 1000);
        let expected = expected.context("a state that is kept")?;
        let day = Duration::from_secs(25 * 3600);
        let later = self.clock_ms + i64::try_from(day.as_millis())?;
        for (keep, now_ms) in [(keep, self.clock_ms), (keep + day, later)] {
            retention::expire(folder, keep, now_ms).map_err(anyhow::Error::msg)?;
            let found = inspect(folder, Some(&self.dir)).map_err(anyhow::Error::msg)?;
            ensure!(found.problems.is_empty(), "{:?}", found.problems);
            let plan = Plan::to(folder, Target::Second(kept / 1000)).map_err(anyhow::Error::msg)?;
            let (dump, _) = self.restored(&plan)?;
            ensure!(dump == expected.dump, "what is kept has other rows");
        }
        Ok(())
    }

    /// What a restored copy holds, and whether it was proven there.
    fn restored(&self, plan: &Plan) -> Result<(String, bool)> {
        let back = tempfile::tempdir_in(&self.dir)?;
        let into = Becomes::Node(back.path().join("data"));
        let proven = restore::restore(&self.folder()?, plan, &into).map_err(anyhow::Error::msg)?;
        let store = Store::open(&back.path().join("data"))?;
        let is_proven = proven.at == plan.reached();
        Ok((dump(&store)?, is_proven))
    }
}

/// A base is written beside everything else, and by nobody who was killed.
fn wait_made(archive: &Archive) {
    while archive.is_making() {
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A turn of the archive up to where it writes.
fn read_next(archive: &mut Archive, node: &Replica, now: Instant) -> Result<()> {
    if archive.is_due(now) {
        let (own, floor) = standing(&node.store)?;
        archive.look(&own, floor, now).map_err(anyhow::Error::msg)?;
    }
    let head = node.applier.position();
    let read = archive.read(&node.store, head, now, &|| false);
    read.map_err(anyhow::Error::msg)
}

fn archive_in(dir: &Path) -> Result<Destination> {
    let to = dir.join("archive");
    let to = to.to_str().context("UTF-8")?;
    destination::connect(to, &Access::default()).map_err(anyhow::Error::msg)
}

/// What says that a base is there.
fn base_file(folder: &Folder, mark: Mark) -> PathBuf {
    folder.site().place(&folder.base_name(BASES, mark)).into()
}

/// An empty replica of this cluster.
fn joined(dir: &Path, cluster: ClusterId) -> Result<Replica> {
    let replica = Replica::open(dir)?;
    meta::set_cluster_id(&mut replica.store.internal()?, cluster)?;
    Ok(replica)
}

/// The second of the newest commit: there may have been none in this turn.
fn committed(store: &Store) -> Result<i64> {
    let mut reader = store.reader()?;
    let mut view = ReadView::begin(&mut reader, store.gate())?;
    Ok(view.committed_ms()? / 1000)
}

/// Every value of every table, with hashes of the schema and of the final values.
fn dump(store: &Store) -> Result<String> {
    let mut reader = store.reader()?;
    let mut view = ReadView::begin(&mut reader, store.gate())?;
    let holds = Fingerprint::read(&mut view, &|| false)?;
    let mut text = format!("{:x} {:x}\n", holds.schema, holds.finals);
    for (table, _) in &holds.tables {
        let sql = format!("SELECT * FROM {} NOT INDEXED", names::quote(table));
        for row in view.query_all(&sql, &[])? {
            text += &format!("{table} {row:?}\n");
        }
    }
    Ok(text)
}
