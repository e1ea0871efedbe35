//! One copy of one database is damaged, and clients, peers and the archive meet the damage.
//!
//! `choice` says what a seed damages, `meeting` who meets it, and `healing` what must happen afterwards.

mod choice;
mod healing;
mod meeting;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::json;

use super::Drill;
use super::canaries::Database;
use super::faults::Kind;
use super::route::Stop;
use super::tally::FAILED;
use super::tenants::LASTING;
use crate::checker::canary::{MARK, PAD};
use crate::checker::guarantees::Rule;
use crate::checker::stored::DATABASE_FILE;
use crate::lab::{Aim, Harm, Part, Tracer, Wound};
use crate::paths::files;
use choice::{Choice, Meeting, Moment};

pub(super) const LOG_FILE: &str = "tidegate.db-wal";
pub(super) const SUMS_FILE: &str = "incoming-sums/pages";
/// A node logs one of these when it finds that its bytes are not those that it wrote.
const ALARMS: [&str; 2] = ["the database is damaged:", "another program has changed"];
/// A checkpoint that a reader holds up is given up after so many writes.
const WRITES_TO_CHECKPOINT: usize = 10;
const COMMAND_MAX: Duration = Duration::from_secs(15);
const ELECTION_MAX: Duration = Duration::from_secs(25);
const PERIOD: Duration = Duration::from_millis(200);

/// One damage, from its injection until the cluster is well.
struct Case {
    choice: Choice,
    node: String,
    is_primary: bool,
    since: Duration,
    /// The directory of the damaged copy.
    dir: PathBuf,
    /// The canary must keep so many updates.
    updates: i64,
    wound: Option<Wound>,
    tracer: Option<Tracer>,
}

impl Drill {
    /// Damages a cluster that is well, and counts the outcome. Nothing is counted if the chosen part does not exist.
    pub(super) async fn damage(&mut self) -> Result<()> {
        self.damage_for(Stop::Damage).await
    }

    /// Does the same with the kind of damage that this stop of a tour asks for.
    pub(super) async fn damage_for(&mut self, stop: Stop) -> Result<()> {
        let choice = match stop {
            Stop::DamagedPages => self.choose_damaged_pages(),
            _ => self.choose_damage(),
        };
        let mut case = self.open_case(choice).await?;
        self.check_alarms();
        let is_done = self.inflict(&mut case).await?;
        self.site.start(&case.node)?;
        if !is_done {
            return Ok(());
        }
        let role = ["replica", "primary"][usize::from(case.is_primary)];
        let (choice, at) = (&case.choice, case.wound.as_ref().map_or(0, |it| it.at));
        self.latest = format!("{choice} at byte {at} on the {role} {}", case.node);
        self.step(format!("damage: {}", self.latest));
        let is_slow = self.must_heal(&case) && self.slow_down(Kind::SlowDisk, &case.node, 20);
        let timer = tokio::spawn(healing::time(self.site.client(&case.node), case.record()));
        let outcome = self.follow(&mut case).await;
        self.count(format!("{stop:?}"));
        self.alarms_read
            .insert(case.node.clone(), self.site.log(&case.node).len());
        self.check_alarms();
        if let Err(error) = &outcome {
            let rule = [Rule::WayOut, Rule::Heals][usize::from(self.must_heal(&case))];
            self.checker.violated(rule, format!("{error:#}"));
        }
        let word = outcome.as_ref().ok().filter(|_| self.checker.is_content());
        let word = *word.unwrap_or(&FAILED);
        self.step(format!("outcome: {word}"));
        let mut circumstances = Vec::from_iter(is_slow.then(|| "disk: slow".to_owned()));
        circumstances.extend(case.choice.circumstances(role));
        self.tally.note(&circumstances, word);
        self.disturbed = self.now();
        timer.abort();
        if let Ok(time) = timer.await
            && word == healing::HEALED
            && !is_slow
            && !case.choice.has_second_fault
        {
            self.tally.note_healing(role, time.as_secs_f64());
        }
        Ok(())
    }

    /// No node may report damage that the drill has not done to it.
    pub(super) fn check_alarms(&mut self) {
        for node in self.site.everyone() {
            if let Some(line) = self.alarm_of(&node) {
                let what = format!("{node} has a sound disk, and logs {line}");
                self.checker.violated(Rule::NoFalseDamage, what);
            }
        }
    }

    /// The node's first report since its last damage has healed.
    fn alarm_of(&self, node: &str) -> Option<String> {
        let (log, read) = (self.site.log(node), self.alarms_read.get(node));
        let lines = log.get(*read.unwrap_or(&0)..)?.lines();
        // A line without a directory may quote another node.
        let mut lines = lines.filter(|line| line.contains(" dir="));
        let line = lines.find(|line| ALARMS.iter().any(|text| line.contains(text)));
        line.map(str::to_owned)
    }

    async fn open_case(&mut self, mut choice: Choice) -> Result<Case> {
        let primary = self.wait_until_well().await?;
        let folder = self.folder_of(&primary, choice.database).await;
        if folder.is_err() {
            choice.database = Database::Default;
        }
        let updates = self.agreed_canary(choice.database).await?;
        let mut replicas = self.site.with_rows();
        replicas.retain(|node| *node != primary);
        let replica = self.rng.choose(&replicas).filter(|_| !choice.hits_primary);
        let mut node = replica.unwrap_or(&primary).clone();
        if choice.meeting == Meeting::Base {
            // Only the uploader's damage can reach the archive.
            let status = self.site.status(&primary).await;
            let mut members = self.site.with_rows().into_iter();
            node = members
                .find(|it| status["backup"]["uploader"] == **it)
                .unwrap_or(node);
        }
        Ok(Case {
            dir: self.site.dir.join(&node).join(folder.unwrap_or_default()),
            is_primary: node == primary,
            since: self.now(),
            node,
            choice,
            updates,
            wound: None,
            tracer: None,
        })
    }

    async fn inflict(&mut self, case: &mut Case) -> Result<bool> {
        let Choice { harm, part, .. } = case.choice;
        if part == Part::Mirror {
            self.sync_canary(&case.node, case.choice.database)
                .await
                .ok();
        }
        let Some(file) = case.file(&self.site.dir) else {
            return Ok(false);
        };
        let earlier = std::fs::read(&file).unwrap_or_default();
        let root = match (part, case.choice.database) {
            (Part::Log | Part::Sums | Part::Mirror, _) | (_, Database::Catalog) => None,
            (Part::Table, database) => self.root_of(&case.node, database, "canary").await,
            (Part::Index, database) => self.root_of(&case.node, database, "canary_memo").await,
        };
        self.stir(case).await?;
        match case.choice.moment {
            Moment::Running => {}
            Moment::Stopped => self.terminate(&case.node)?,
            Moment::Killed => self.kill(&case.node)?,
        }
        if harm == Harm::Eio {
            let pid = self.site.pid(&case.node).context("the node runs")?;
            case.tracer = Tracer::attach(pid, &file, "read,pread64,preadv", "error=EIO");
            return Ok(case.tracer.is_some());
        }
        let aim = Aim {
            harm,
            part,
            root,
            mark: match case.choice.database {
                Database::Catalog => &LASTING.as_bytes()[..LASTING.len() - 1],
                _ => MARK.as_bytes(),
            },
            earlier: &earlier,
        };
        case.wound = aim.inflict(&file, &mut self.rng)?;
        case.choice.harm = case.wound.as_ref().map_or(harm, |it| it.harm);
        Ok(case.wound.is_some())
    }

    /// Writes the canary, until its newest pages are in the file that is to be damaged.
    async fn stir(&mut self, case: &mut Case) -> Result<()> {
        if case.choice.database != Database::Catalog {
            case.updates += self.update_canary(&case.node, case.choice.database).await;
            case.updates = case
                .updates
                .max(self.agreed_canary(case.choice.database).await?);
        } else if self.tenants.is_none() {
            self.write_catalog(&case.node).await;
        }
        match case.choice.part {
            Part::Log => {}
            Part::Mirror => drop(self.sync_canary(&case.node, case.choice.database).await),
            _ => self.provoke_checkpoint(case).await,
        }
        Ok(())
    }

    /// Creates a spare database, or drops it if it exists.
    async fn write_catalog(&self, node: &str) {
        let (client, body) = (
            self.client_of(node, Database::Default),
            json!({"name": "spare"}),
        );
        if let Ok((409, _)) = client.post("/admin/v1/databases/create", &body).await {
            client.post("/admin/v1/databases/drop", &body).await.ok();
        }
    }

    async fn provoke_checkpoint(&self, case: &Case) {
        if case.choice.database == Database::Catalog {
            return;
        }
        // The log gets a new header when all of it is in the database.
        let header = || {
            std::fs::read(case.dir.join(LOG_FILE))
                .ok()?
                .first_chunk::<32>()
                .copied()
        };
        let (before, client) = (header(), self.client_of(&case.node, case.choice.database));
        for _ in 0..WRITES_TO_CHECKPOINT {
            if header() != before {
                break;
            }
            client.execute(PAD, &[]).await;
            tokio::time::sleep(PERIOD / 4).await;
        }
        client.execute("DELETE FROM padding", &[]).await;
    }

    /// Gives the outcome.
    async fn follow(&mut self, case: &mut Case) -> Result<&'static str> {
        if !self.must_heal(case) {
            // The damaged copy may have been the only one of some writes.
            self.note_destroyed("the only copy was damaged", Duration::MAX, false);
            self.has_lost_disk = true;
        }
        self.disturbed = self.now();
        self.wait_for_start(case).await;
        for meeting in [case.choice.meeting, Meeting::Query] {
            if let Err(error) = self.meet(case, meeting).await {
                self.step(format!("  {meeting:?}: {:.200}", format!("{error:#}")));
            }
        }
        if let Some(_tracer) = case.tracer.take() {
            self.scrub(&case.node, case.choice.database != Database::Default)
                .await;
        }
        for node in self.site.with_rows().iter().filter(|it| **it != case.node) {
            self.query_canary(node, case.choice.database).await.ok();
        }
        if case.choice.has_second_fault {
            self.add_second_fault(case).await?;
        }
        match self.checker.is_content() {
            true => self.heal(case).await,
            false => Ok(FAILED),
        }
    }

    async fn wait_for_start(&self, case: &Case) {
        let (client, deadline) = (self.site.client(&case.node), Instant::now() + COMMAND_MAX);
        while !client.is_ready().await && !case.record().exists() && Instant::now() < deadline {
            tokio::time::sleep(PERIOD).await;
        }
    }

    /// Any fault strikes. If a tenant's copy is damaged, a member is killed, and `default` must go on taking writes.
    async fn add_second_fault(&mut self, case: &mut Case) -> Result<()> {
        if case.choice.database != Database::Named || !self.site.shape.has_spare_copy() {
            self.strike().await?;
            self.pause(4_000).await;
            return self.end_faults();
        }
        self.meet(case, Meeting::Converge).await?;
        let primary = self.site.primary().await;
        let mut members = self.site.members.clone().into_iter();
        let third = members.find(|it| *it != case.node && Some(it) != primary.as_ref());
        let killed = third.filter(|_| primary.as_ref() != Some(&case.node));
        let killed = killed.unwrap_or(case.node.clone());
        self.strike_with(Kind::Killed, &killed).await?;
        // The answer to an earlier write may still be on its way.
        tokio::time::sleep(PERIOD * 5).await;
        let (before, began) = (self.load.writes.tally().acknowledged, Instant::now());
        while self.load.writes.tally().acknowledged == before {
            if began.elapsed() > ELECTION_MAX {
                let what = format!("without {killed}, `default` takes no writes");
                self.checker.violated(Rule::OthersGoOn, what);
                break;
            }
            tokio::time::sleep(PERIOD).await;
        }
        self.end_faults()
    }

    fn must_heal(&self, case: &Case) -> bool {
        self.site.shape.has_spare_copy() && !case.choice.has_second_fault
    }
}

impl Case {
    fn file(&self, site: &Path) -> Option<PathBuf> {
        let is_database = |path: &PathBuf| {
            std::fs::read(path).is_ok_and(|bytes| bytes.starts_with(b"SQLite format 3"))
        };
        let file = match self.choice.part {
            Part::Table | Part::Index => self.dir.join(DATABASE_FILE),
            Part::Log => self.dir.join(LOG_FILE),
            Part::Sums => self.dir.join(SUMS_FILE),
            Part::Mirror => {
                let mut all = files(&site.join(&self.node).join("mirrors")).ok()?;
                all.sort_by_cached_key(|it| it.metadata().and_then(|it| it.modified()).ok());
                all.into_iter().rfind(is_database)?
            }
        };
        file.exists().then_some(file)
    }

    /// This file exists while the node knows that the copy is damaged.
    fn record(&self) -> PathBuf {
        self.dir.join("tidegate.db-damaged")
    }
}
