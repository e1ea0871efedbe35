//! Brings the cluster to rest as the manual says, and reads it for the checker.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rusqlite::Connection;
use serde_json::Value;

use super::clock::eventually;
use super::plan::Offer;
use super::{Drill, canaries, load, receipts, stamps};
use crate::checker::guarantees::{Epoch, Keys, Rule};
use crate::client::{Outcome, as_integer, integer};
use crate::node::tidegate;
use crate::paths::text;
use crate::wire::Wire;
use crate::workload::bank::{BALANCE, BALANCED};

pub(super) const WELL_MAX: Duration = Duration::from_secs(75);
/// The operator looks why there is no primary after this time.
const ELECTION_MAX: Duration = Duration::from_secs(10);
/// With `backup.every = 1s`, a write is archived within this time also by a slow store on a busy machine.
pub(super) const ARCHIVING_MAX: Duration = Duration::from_secs(18);
const PERIOD: Duration = Duration::from_millis(250);

/// The rows of a plain SQLite file.
pub(super) struct Rows {
    ledger: Keys,
    pub all: Keys,
}

impl Drill {
    /// Ends the faults, waits for every node, and shows the checker what the cluster holds.
    pub(super) async fn settle(&mut self) -> Result<()> {
        let before = self.site.turn_to(0);
        if self.site.shape.has_shards {
            self.wait_for_shards().await?;
        }
        self.wait_until_well().await?;
        self.check_stream().await?;
        self.check_backfill().await?;
        let held = self.load.hold().await;
        self.check_customer().await?;
        let mut writes = self.load.writes.records();
        self.load
            .syncers
            .judge(&mut self.checker, &mut writes, |write| Some(write.key));
        let (rows, history) = self.read_cluster().await?;
        self.audit_tenants(&history).await?;
        self.check_bulk(&history).await?;
        self.checker
            .missed(&self.load.readers.take_misses(), &rows.ledger);
        self.checker.live(&writes, &rows.all, &history);
        self.note_end_of_update();
        self.check_alarms();
        if self.site.shape.offer >= Offer::Changes {
            self.check_consumer(&rows).await?;
            self.check_staging().await?;
        }
        self.check_keyed().await?;
        self.check_pusher().await?;
        if self.site.shape.has_receipts() {
            self.check_receipts().await?;
        }
        if self.site.shape.has_archive {
            self.check_archive(&rows.all).await?;
        }
        self.step(format!("calm, with {} rows", rows.all.len()));
        (self.calm, self.has_lost_disk) = (self.now(), false);
        drop(held);
        self.site.turn_to(before);
        Ok(())
    }

    /// Ends the faults, and waits until every member is ready and in sync. Gives the primary.
    pub(super) async fn wait_until_well(&mut self) -> Result<String> {
        self.end_faults()?;
        let (began, mut helped) = (Instant::now(), Instant::now());
        loop {
            for member in self.site.members.clone() {
                self.require_alive(&member)?;
            }
            let why = match self.site.primary().await {
                Some(primary) => match self.unwell(&primary).await {
                    None => {
                        if self.site.shard == 0 {
                            self.checker.causes.well(self.began.elapsed());
                        }
                        return Ok(primary);
                    }
                    Some(why) => why,
                },
                None if helped.elapsed() > ELECTION_MAX => {
                    self.help_election().await?;
                    helped = Instant::now();
                    "there is no primary".to_owned()
                }
                None => "there is no primary".to_owned(),
            };
            ensure!(
                began.elapsed() < WELL_MAX,
                "missed deadline: the faults have ended, but {why}"
            );
            tokio::time::sleep(PERIOD).await;
        }
    }

    /// Waits for the other members to replace a primary that is down.
    pub(super) async fn wait_for_successor(&self) -> Result<()> {
        let deadline = Instant::now() + WELL_MAX;
        while self.site.primary().await.is_none() {
            ensure!(Instant::now() < deadline, "missed deadline: no failover");
            tokio::time::sleep(PERIOD).await;
        }
        Ok(())
    }

    pub(super) async fn unwell(&self, primary: &str) -> Option<String> {
        let status = self.site.status(primary).await;
        for name in &self.site.members {
            let own = self.site.status(name).await;
            if own["ready"] != true || own["link"]["attached"] == false {
                return Some(format!("{name} is not ready"));
            }
            let members = status["control"]["members"]
                .as_array()
                .into_iter()
                .flatten();
            let mut members = members.filter(|member| member["node"] == **name);
            let lags = |member: &Value| member["in_sync"] != true && member["is_witness"] != true;
            if members.any(|member| lags(member) || member["votes"] == false) {
                return Some(format!("{name} is not in sync, or has no vote"));
            }
        }
        let is_lowered = !status["control"]["waits_for_only"].is_null();
        is_lowered.then(|| "writes wait for too few replicas".to_owned())
    }

    /// "No primary is elected", and a switchover of a static pair that broke off.
    pub(super) async fn help_election(&mut self) -> Result<()> {
        let mut furthest = None;
        for name in self.site.with_rows() {
            let status = self.site.status(&name).await;
            furthest = furthest.max(Some((status["applied_seq"].as_u64(), name)));
        }
        let url = self.site.url(&furthest.context("a member with rows")?.1);
        match self.site.shape.is_managed() {
            true if !self.has_lost_disk => Ok(()),
            false if self.site.shape.nodes == 1 => Ok(()),
            _ => self
                .command(&["promote", &url, "--accept-loss", "any"])
                .await
                .map(drop),
        }
    }

    /// The feed's consumer must come to hold the ledger.
    async fn check_consumer(&mut self, rows: &Rows) -> Result<()> {
        let deadline = Instant::now() + ARCHIVING_MAX;
        while !self.load.consumer.keys().is_superset(&rows.ledger) && Instant::now() < deadline {
            tokio::time::sleep(PERIOD).await;
        }
        // A write that its client gave up on may still arrive.
        let copy = self.load.consumer.keys();
        if copy != rows.ledger
            && (!copy.is_superset(&rows.ledger) || copy != self.read_cluster().await?.0.ledger)
        {
            let (has, live) = (copy.len(), rows.ledger.len());
            self.checker.violated(
                Rule::CommittedState,
                format!("the feed's consumer has {has} rows of {live}"),
            );
        }
        Ok(())
    }

    async fn check_receipts(&mut self) -> Result<()> {
        for node in [self.site.with_rows(), self.site.others.clone()].concat() {
            let mut found = self.over_mysql(Some(&node), receipts::violations).await?;
            if self.site.shape.has_stamps() {
                found.extend(self.over_mysql(Some(&node), stamps::violation).await?);
            }
            for what in found {
                self.checker
                    .violated(Rule::CommittedState, format!("on {node}, {what}"));
            }
        }
        Ok(())
    }

    /// The feed's consumer of the table that is cleared must come to hold its rows.
    async fn check_staging(&mut self) -> Result<()> {
        let deadline = Instant::now() + ARCHIVING_MAX;
        while Instant::now() < deadline {
            let rows = self.execute("SELECT id FROM staging").await?;
            let live: Keys = rows.iter().filter_map(|row| as_integer(&row[0])).collect();
            if live == self.load.staging_consumer.keys() {
                return Ok(());
            }
            tokio::time::sleep(PERIOD).await;
        }
        let what = "the feed's consumer of a cleared table has other rows".to_owned();
        self.checker.violated(Rule::CommittedState, what);
        Ok(())
    }

    /// Runs a statement that may run twice on the primary.
    pub(super) async fn execute(&mut self, sql: &str) -> Result<Vec<Vec<Value>>> {
        let mut outcome = Outcome::Indeterminate(String::new());
        for _ in 0..5 {
            let primary = self.wait_until_well().await?;
            outcome = self
                .site
                .client(&primary)
                .with_patience(ARCHIVING_MAX)
                .execute(sql, &[])
                .await;
            if outcome.is_acknowledged() {
                break;
            }
        }
        outcome.rows().with_context(|| sql.to_owned())
    }

    /// Runs what may run twice on a MySQL connection to a node, or to the primary.
    pub(super) async fn over_mysql<T>(
        &mut self,
        node: Option<&str>,
        work: impl AsyncFn(&mut Wire) -> Result<T>,
    ) -> Result<T> {
        let deadline = Instant::now() + WELL_MAX;
        loop {
            let primary = self.wait_until_well().await?;
            let attempt = async { work(&mut load::connect(node.unwrap_or(&primary)).await?).await };
            match tokio::time::timeout(WELL_MAX, attempt)
                .await
                .context("missed deadline")?
            {
                Err(_) if Instant::now() < deadline => tokio::time::sleep(PERIOD).await,
                result => return result,
            }
        }
    }

    /// The rows and the history on which all nodes agree.
    pub(super) async fn read_cluster(&mut self) -> Result<(Rows, Vec<Epoch>)> {
        let (file, deadline) = (self.site.dir.join("live.db"), Instant::now() + WELL_MAX);
        loop {
            let url = self
                .wait_until_well()
                .await
                .map(|primary| self.site.url(&primary))?;
            let equal = match self.site.shape.nodes {
                1 => (0, String::new()),
                _ => tidegate(&["converge", "--url", &url], WELL_MAX).await?,
            };
            ensure!(equal.0 != 1, "the nodes differ: {}", equal.1);
            std::fs::remove_file(&file).ok();
            let can_copy = self.site.shape.offer >= Offer::Changes;
            let copied = match can_copy {
                true => {
                    tidegate(
                        &["backup", &url, "--database=default", "--file", text(&file)?],
                        WELL_MAX,
                    )
                    .await?
                }
                false => (0, String::new()),
            };
            let history = tidegate(&["history", &url, "--output", "json"], WELL_MAX).await?;
            match [&equal, &copied, &history]
                .into_iter()
                .find(|(code, _)| *code != 0)
            {
                None if can_copy => return Ok((self.rows_of(&file)?, epochs(&history.1)?)),
                None => return Ok((self.select_rows().await?, epochs(&history.1)?)),
                Some((_, said)) if Instant::now() > deadline => {
                    bail!("missed deadline: the cluster cannot be read: {said}")
                }
                Some(_) => tokio::time::sleep(PERIOD).await,
            }
        }
    }

    /// Reads the history of the primary, once all members follow it.
    pub(super) async fn history(&mut self) -> Result<Vec<Epoch>> {
        let primary = self.wait_until_well().await?;
        let command = ["history", &self.site.url(&primary), "--output", "json"];
        eventually(async || epochs(&tidegate(&command, WELL_MAX).await?.1)).await
    }

    /// Reads a release that cannot give a copy of its database.
    async fn select_rows(&mut self) -> Result<Rows> {
        let mut keys = async |sql: &str| -> Result<Keys> {
            let rows = self.execute(sql).await?;
            Ok(rows.iter().filter_map(|row| as_integer(&row[0])).collect())
        };
        let ledger = keys("SELECT id FROM ledger").await?;
        let all = &ledger | &keys("SELECT id FROM bank_transfers").await?;
        let balanced = BALANCED.replace('?', &BALANCE.to_string());
        if self.execute(&balanced).await? != [[integer(1)]] {
            let what = "the balances are not what the transfers make".to_owned();
            self.checker.violated(Rule::CommittedState, what);
        }
        Ok(Rows { ledger, all })
    }

    pub(super) fn rows_of(&mut self, file: &Path) -> Result<Rows> {
        let database = Connection::open(file)?;
        let canary = canaries::stored(&database)?;
        if !canary.is_empty() {
            self.checker.saw("a restore", &canary);
        }
        // The first states of an archive are from before the tables.
        let keys = |table: &str| -> Result<Keys> {
            let Ok(mut rows) = database.prepare(&format!("SELECT id FROM {table}")) else {
                return Ok(Keys::new());
            };
            Ok(rows
                .query_map([], |row| row.get(0))?
                .collect::<Result<_, _>>()?)
        };
        let (ledger, transfers) = (keys("ledger")?, keys("bank_transfers")?);
        if !transfers.is_empty()
            && !database.query_row(BALANCED, [BALANCE], |row| row.get::<_, bool>(0))?
        {
            let what = format!(
                "the balances in {} are not what its transfers make",
                file.display()
            );
            self.checker.violated(Rule::CommittedState, what);
        }
        Ok(Rows {
            all: &ledger | &transfers,
            ledger,
        })
    }
}

fn epochs(history: &str) -> Result<Vec<Epoch>> {
    let epoch = |line: &Value| {
        Some(Epoch {
            epoch: line["epoch"].as_u64()?,
            first_seq: line["first_seq"].as_u64()?,
            why: line["why"].as_str()?.to_owned(),
        })
    };
    let history = first_json(history)?;
    let all = history["epochs"].as_array().context("epochs")?;
    all.iter()
        .map(|line| epoch(line).context("an epoch"))
        .collect()
}

/// What a command has printed before any message.
pub(super) fn first_json(said: &str) -> Result<Value> {
    serde_json::from_str(said.lines().next().unwrap_or_default()).with_context(|| said.to_owned())
}
