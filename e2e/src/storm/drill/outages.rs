//! All members lose power together while they commit with `--overlap-syncs`.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use tokio::sync::oneshot;

use super::Drill;
use super::canaries::Database;
use super::damage::LOG_FILE;
use super::dense::keep_updating;
use super::plan::Course;
use super::route::Stop;
use super::tally::FAILED;
use crate::checker::guarantees::Rule;
use crate::checker::stored::DATABASE_FILE;
use crate::lab::Tracer;
use crate::node::signal;
use crate::paths::contains;

/// The power is cut after this time even if no replica has received the held commit.
const OFFER_MAX: Duration = Duration::from_secs(1);
const PERIOD: Duration = Duration::from_millis(20);
const SETUP: &str = "CREATE TABLE IF NOT EXISTS outages (mark TEXT)";

impl Drill {
    /// Cuts the power of a cluster that is well, which must then recover by itself.
    pub(super) async fn outage(&mut self) -> Result<()> {
        let named = u64::from(self.site.shape.has_databases && self.tenants.is_none());
        let database = self.weighted(&[(Database::Default, 2), (Database::Named, named)]);
        let mut due = self.agreed_canary(database).await?;
        let old = self.wait_until_well().await?;
        let folder = self.folder_of(&old, database).await?;
        let mark = format!("outage-{:016x}", self.rng.next_u64());
        let mut moment = "any moment";
        if self.owed("at", &[("a held sync", 70), (moment, 30)]) != moment {
            due += self.update_canary(&old, database).await;
            if self.kill_in_sync(&old, database, &folder, &mark).await? {
                moment = "a held sync";
            }
        } else {
            let (stop, stopped) = oneshot::channel();
            let writer = tokio::spawn(keep_updating(self.site.targets(), database, stopped));
            self.pause(500).await;
            self.kill_together(None)?;
            drop(stop);
            due += writer.await?;
        }
        let kind = self.cut_all_power(&folder)?;
        let holders = self.holders(&folder, &mark);
        self.latest = format!("a shared {kind} at {moment} of {old}, with {mark} on {holders:?}");
        self.step(format!("outage: {}", self.latest));
        self.count_if(kind == "power cut", Stop::Outage);
        if self.site.shape.course != Course::Random {
            self.tally.owe(Stop::Outage.names());
        }
        let mut down = self.site.members.clone();
        while !down.is_empty() {
            let node = down.remove(self.rng.below(down.len() as u64) as usize);
            // The others sometimes have the time to elect without the last one.
            let is_late = down.is_empty() && self.rng.percent(20);
            self.pause(if is_late { 8_000 } else { 200 }).await;
            self.site.start(&node)?;
        }
        let recovered = self.recover_canary(database, due).await;
        let mut circumstances = vec![format!("kind: {kind}"), format!("at: {moment}")];
        if recovered.is_ok() {
            self.compare_marks(database).await?;
        }
        if !holders.is_empty() && !holders.contains(&old) {
            let winner = match self.site.primary().await {
                Some(new) if new == old => "old primary",
                Some(new) if holders.contains(&new) => "replica ahead",
                Some(_) => "other replica",
                None => "nobody",
            };
            circumstances.extend(["replica ahead".to_owned(), format!("won: {winner}")]);
        }
        self.check_alarms();
        let is_well = recovered.is_ok() && self.checker.is_content();
        self.tally
            .note(&circumstances, if is_well { "recovered" } else { FAILED });
        self.disturbed = self.now();
        recovered
    }

    /// Ends all members while the primary commits the mark. The result is false if its sync could not be held.
    async fn kill_in_sync(
        &mut self,
        primary: &str,
        database: Database,
        folder: &Path,
        mark: &str,
    ) -> Result<bool> {
        // Another client's commit would be held in place of the marked one.
        let _held = self.load.hold().await;
        let client = self.client_of(primary, database);
        client.execute(SETUP, &[]).await;
        let pid = self.site.pid(primary).context("the primary runs")?;
        let tracer = Tracer::hold_syncs(
            pid,
            &self.site.dir.join(primary).join(folder).join(LOG_FILE),
        );
        let is_held = tracer.is_some();
        let sql = format!("INSERT INTO outages VALUES ('{mark}')");
        let writer = tokio::spawn(async move { client.execute(&sql, &[]).await });
        let deadline = Instant::now() + OFFER_MAX;
        while self.holders(folder, mark).iter().all(|it| it == primary) && Instant::now() < deadline
        {
            tokio::time::sleep(PERIOD).await;
        }
        self.pause(100).await;
        self.kill_together(tracer)?;
        if writer.await?.is_acknowledged() && is_held {
            let what = format!("{primary} has acknowledged {mark} without a sync");
            self.checker.violated(Rule::EveryWrite, what);
        }
        Ok(is_held)
    }

    /// All members are stopped first, because a replica that saw its stream end would undo the commit.
    fn kill_together(&mut self, tracer: Option<Tracer>) -> Result<()> {
        let mut processes = Vec::new();
        for node in self.site.members.clone() {
            self.require_alive(&node)?;
            processes.extend(self.site.take(&node));
        }
        let signalled = ["STOP", "KILL"].into_iter().try_for_each(|name| {
            let mut pids = processes.iter().filter_map(|it| it.pid());
            pids.try_for_each(|pid| signal(pid, name))
        });
        // A process cannot be reaped while it is traced.
        drop(tracer);
        signalled
    }

    /// Gives the kind of the outage, which is a kill where a disk has no cache.
    fn cut_all_power(&mut self, folder: &Path) -> Result<&'static str> {
        let mut is_cut = true;
        for node in self.site.members.clone() {
            let written = Vec::from_iter(self.rng.percent(15).then(|| folder.join(LOG_FILE)));
            is_cut &= self.cut_power(&node, &written)?;
        }
        Ok(if is_cut { "power cut" } else { "kill" })
    }

    /// The result is false where a disk has no cache.
    pub(super) fn cut_power(&mut self, node: &str, written: &[PathBuf]) -> Result<bool> {
        let is_cut = self.site.machine(node).disk.cut_power(written)?;
        if !is_cut {
            for what in ["Outage", "kind: power cut"] {
                self.tally.note_need(what, "root and a loop device");
            }
        }
        Ok(is_cut)
    }

    /// The members whose files contain the mark.
    fn holders(&self, folder: &Path, mark: &str) -> Vec<String> {
        let mut nodes = self.site.with_rows();
        nodes.retain(|node| {
            let dir = self.site.dir.join(node).join(folder);
            contains(&dir.join(LOG_FILE), mark) || contains(&dir.join(DATABASE_FILE), mark)
        });
        nodes
    }

    /// Each interrupted commit must come to be on all members or on none.
    async fn compare_marks(&mut self, database: Database) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let primary = self.wait_until_well().await?;
            self.client_of(&primary, database).execute(SETUP, &[]).await;
            let mut all = Vec::new();
            for node in self.site.with_rows() {
                let client = self.client_of(&node, database);
                all.push(
                    client
                        .execute("SELECT mark FROM outages", &[])
                        .await
                        .rows()
                        .ok(),
                );
            }
            if all.iter().all(|it| it.is_some() && *it == all[0]) {
                return Ok(());
            }
            if Instant::now() > deadline {
                self.checker.violated(
                    Rule::CommittedState,
                    format!("the members have different marks: {all:?}"),
                );
                return Ok(());
            }
            tokio::time::sleep(PERIOD * 10).await;
        }
    }
}
