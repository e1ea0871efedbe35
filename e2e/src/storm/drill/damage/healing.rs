//! Waits until a damaged copy is sound again, and helps only where no guarantee promises that.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::{Case, PERIOD};
use crate::client::Client;
use crate::lab::{Harm, Part, Wound};
use crate::storm::drill::Drill;
use crate::storm::drill::canaries::Database;
use crate::storm::drill::clock::unix_time;

pub(super) const HEALED: &str = "healed";
const HEALING_MAX: Duration = Duration::from_secs(45);
const SLOW_HEALING_MAX: Duration = Duration::from_secs(135);
/// Where the operator may help, the cluster gets so long by itself.
const UNHELPED: Duration = Duration::from_secs(15);
const TIMER_PERIOD: Duration = Duration::from_millis(25);

/// Measures from the moment that damage is recorded until the record is gone and the node is ready.
pub(super) async fn time(node: Client, record: PathBuf) -> Duration {
    while !record.exists() {
        tokio::time::sleep(TIMER_PERIOD).await;
    }
    let found = Instant::now();
    while record.exists() || !node.is_ready().await {
        tokio::time::sleep(TIMER_PERIOD * 4).await;
    }
    found.elapsed()
}

impl Drill {
    /// Gives the outcome. No damage is left that a node could find later, so the next one is again the only one.
    pub(super) async fn heal(&mut self, case: &Case) -> Result<&'static str> {
        let database = case.choice.database;
        self.scrub(&case.node, database != Database::Default).await;
        let mut was_helped = self.wait_until_sound(case).await?;
        if self.is_slowed() {
            // A scrub that has to find the damage must not run out of time.
            self.repair()?;
        }
        if self.lurks(case) {
            self.provoke_checkpoint(case).await;
        }
        if self.lurks(case) {
            self.step(format!(
                "nothing has met the damage; {} restarts",
                case.node
            ));
            self.terminate(&case.node)?;
            self.site.start(&case.node)?;
            self.wait_for_start(case).await;
            self.scrub(&case.node, database != Database::Default).await;
        }
        was_helped |= self.wait_until_sound(case).await?;
        let (kept, due) = (self.agreed_canary(database).await?, case.updates);
        ensure!(
            kept >= due || !self.must_heal(case),
            "the canary has {kept} of {due} acknowledged updates"
        );
        // The node itself may write a page of zeros or an earlier page again, but not one with that changed bit.
        let must_be_found = matches!(case.choice.harm, Harm::Bit | Harm::Bits)
            && matches!(case.choice.part, Part::Table | Part::Index);
        ensure!(
            !(must_be_found && self.lurks(case)),
            "neither a scrub nor a restart has found the changed page"
        );
        Ok(match self.alarm_of(&case.node) {
            _ if was_helped => "healed by the operator",
            Some(_) => HEALED,
            None if case.wound.is_none() => "harmless (not needed)",
            None if self.lurks(case) => "unnoticed",
            None => "harmless (written anew)",
        })
    }

    fn lurks(&self, case: &Case) -> bool {
        case.wound.as_ref().is_some_and(Wound::remains) && self.alarm_of(&case.node).is_none()
    }

    /// Tells whether the operator had to help.
    async fn wait_until_sound(&mut self, case: &Case) -> Result<bool> {
        let (mut began, mut was_helped) = (Instant::now(), false);
        let limit = if self.is_slowed() {
            SLOW_HEALING_MAX
        } else {
            HEALING_MAX
        };
        let (is_outpaced, mut held) = (self.is_slowed() && self.tenants.is_some(), None);
        while let Err(why) = self.require_sound(case).await {
            // The tenants make databases faster than a slow disk copies them, so it can catch up only while they rest.
            if is_outpaced && held.is_none() && began.elapsed() > UNHELPED {
                self.step(format!("the writers rest, because {why:.160}"));
                held = Some(self.load.hold().await);
            }
            if self.must_heal(case) {
                self.require_alive(&case.node)?;
            } else if !was_helped && began.elapsed() > UNHELPED && self.help(case).await? {
                (began, was_helped) = (Instant::now(), true);
            }
            if began.elapsed() > limit {
                let status = self.site.status(&case.node).await;
                bail!(
                    "missed deadline: {} has not healed (ready: {}, alarms: {}): {why:#}",
                    case.node,
                    status["ready"],
                    status["alarms"]
                );
            }
            tokio::time::sleep(PERIOD + began.elapsed() / 10).await;
        }
        Ok(was_helped)
    }

    async fn require_sound(&mut self, case: &Case) -> Result<()> {
        let database = case.choice.database;
        // The damaged node is asked first, because it must serve no wrong value at any step of its healing.
        self.query_canary(&case.node, database).await?;
        let primary = self.site.primary().await.context("there is no primary")?;
        if let Some(why) = self.unwell(&primary).await {
            bail!(why);
        }
        for node in self.site.with_rows().iter().filter(|it| **it != case.node) {
            self.query_canary(node, database).await?;
        }
        self.folder_of(&case.node, database).await?;
        if case.choice.part == Part::Mirror {
            self.sync_canary(&case.node, database).await?;
        }
        if let Ok(record) = std::fs::read_to_string(case.record()) {
            bail!("its record says: {}", record.trim());
        }
        Ok(())
    }

    /// A damaged lone node must go on archiving, unless it is out of service, or says that its archive stands still.
    async fn note_stopped_archive(&mut self, case: &Case) {
        let status = self.site.status(&case.node).await;
        let backup = &status["backup"];
        self.step(format!("the archive of the damaged node: {backup}"));
        let reached = Duration::from_millis(backup["recoverable_ms"].as_u64().unwrap_or(0));
        let is_stalled = !backup["problem"].is_null() && reached + UNHELPED / 2 < unix_time();
        let fault = match status["ready"] == true {
            false => "damage that took the node out of service",
            true if is_stalled => "damage that stalled the archive, with an alarm",
            true => return,
        };
        self.checker.causes.hindered(fault.to_owned(), case.since);
    }

    /// Takes the manual's way out, if it has one for this cluster. A replica gets no help.
    async fn help(&mut self, case: &Case) -> Result<bool> {
        let (shape, primary) = (self.site.shape, self.site.primary().await);
        let other = (self.site.with_rows().into_iter()).find(|it| *it != case.node);
        match (other, primary) {
            (None, _) => {
                self.note_stopped_archive(case).await;
                drop(self.site.take(&case.node));
                self.replace_cluster().await?;
                self.end_faults()?;
                // A canary that was created in the second before the damage is not in the archive.
                self.agreed_canary(case.choice.database).await?;
            }
            (Some(_), None) if shape.is_managed() => self.help_election().await?,
            (Some(other), None) if case.is_primary => {
                drop(self.site.take(&case.node));
                self.promote(&other).await?;
                self.site.start(&case.node)?;
            }
            (Some(other), Some(primary)) if primary == case.node && !shape.is_managed() => {
                let url = self.site.url(&primary);
                let switchover = ["switchover", "--to", &other, "--url", &url];
                if self.command(&switchover).await?.0 != 0 {
                    self.fail_over_by_hand(false).await?;
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}
