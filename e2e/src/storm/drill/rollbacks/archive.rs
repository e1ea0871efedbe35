//! After a rollback, a plain restore must end on the live history, or an alarm must name the way there (G27).

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::checker::guarantees::Rule;
use crate::storm::drill::Drill;
use crate::storm::drill::clock::unix_time;
use crate::storm::drill::inspection::first_json;
use crate::storm::drill::restores::green_until;
use crate::storm::drill::site::SHARDS;

const TAKE_BACK: &str = "tidegate backup take-back";
const ASK_ANOTHER: &str = "takes the archive back: ask ";
const ARCHIVING_MAX: Duration = Duration::from_secs(150);
/// The writers rest if the command takes longer, because a busy machine leaves it little time to copy.
const BESIDE_WRITES: Duration = Duration::from_secs(15);
/// A node's recoverable time is in whole seconds.
const ROUNDING: Duration = Duration::from_secs(2);
const PERIOD: Duration = Duration::from_secs(1);

impl Drill {
    /// Notes the rows of the history that is discarded, as far as it is archived. No node may be running.
    pub(in crate::storm::drill) async fn note_discarded(&mut self) -> Result<()> {
        if self.site.shape.has_archive {
            let before = self.site.turn_to(0);
            let (cluster, _) = self.archived_position().await?;
            let keys = self.restore(&cluster, None).await?.0;
            self.discarded = keys.ok().map(|keys| (cluster, keys));
            self.site.turn_to(before);
        }
        Ok(())
    }

    /// Writes a row, and waits until a plain restore has it. Until then the primary must not claim that it has.
    pub(in crate::storm::drill) async fn require_live_archive(&mut self) -> Result<()> {
        if !self.site.shape.has_archive {
            return Ok(());
        }
        let (key, began) = (-i64::try_from(self.steps.len())?, Instant::now());
        let insert = format!("INSERT OR IGNORE INTO ledger VALUES ({key}) RETURNING id");
        let mut written = Duration::ZERO;
        loop {
            // With `ack = 0`, a failover may take the row again.
            if !self.execute(&insert).await?.is_empty() || written.is_zero() {
                written = unix_time();
            }
            tokio::time::sleep(PERIOD).await;
            let primary = self.wait_until_well().await?;
            let status = self.site.status(&primary).await;
            let (cluster, _) = self.archived_position().await?;
            let restored = self.restore(&cluster, None).await?.0;
            if restored.as_ref().is_ok_and(|keys| keys.contains(&key)) {
                self.discarded = None;
                return Ok(());
            }
            let what = format!(
                "a plain restore gives {:?} rows, without the live row of @{:.1}, and {primary} says {}",
                restored.map(|keys| keys.len()),
                written.as_secs_f64(),
                status["backup"]
            );
            if green_until(&status) > Some(written + ROUNDING) {
                self.checker.violated(Rule::GreenRestores, what);
                return Ok(());
            }
            ensure!(began.elapsed() < ARCHIVING_MAX, "missed deadline: {what}");
            self.heed_archive_alarm().await?;
        }
    }

    /// Takes the archive back, if a history was discarded and the primary's alarm says so.
    pub(in crate::storm::drill) async fn heed_archive_alarm(&mut self) -> Result<()> {
        if self.checker.causes.discarded().is_none() {
            return Ok(());
        }
        let primary = self.wait_until_well().await?;
        let status = self.site.status(&primary).await;
        let problem = status["backup"]["problem"].as_str().unwrap_or_default();
        if !problem.contains(TAKE_BACK) {
            return Ok(());
        }
        self.step(format!("{primary} has the alarm {problem}"));
        let turn = self.load.turn.clone();
        let rest = tokio::spawn(async move {
            tokio::time::sleep(BESIDE_WRITES).await;
            let _held = turn.write().await;
            std::future::pending::<()>().await;
        });
        let said = self.take_back(primary).await;
        rest.abort();
        let said = said?;
        self.count("TakeBack".to_owned());
        match problem.starts_with("archive_ahead") {
            true => self.require_discarded(&said).await,
            false => Ok(()),
        }
    }

    /// Runs the command again on the new primary, if the role moves meanwhile.
    async fn take_back(&mut self, mut primary: String) -> Result<String> {
        let began = Instant::now();
        loop {
            let url = self.site.url(&primary);
            let command = ["backup", "take-back", &url, "--output=json"];
            let said = self.insist_calmly(&command, &[ASK_ANOTHER]).await?;
            if !said.contains(ASK_ANOTHER) {
                return Ok(said);
            }
            ensure!(began.elapsed() < ARCHIVING_MAX, "missed deadline: {said}");
            primary = self.wait_until_well().await?;
        }
    }

    /// The discarded history must be restorable where the command says.
    async fn require_discarded(&mut self, said: &str) -> Result<()> {
        let Some((cluster, due)) = self.discarded.take() else {
            return Ok(());
        };
        let all = first_json(said)?;
        // `default` lives on the first shard.
        let answer = all["shards"].get(SHARDS[0]).unwrap_or(&all);
        let place = answer["discarded"].as_str();
        let place = place.and_then(|it| it.get(it.rfind("discarded/")?..));
        let place = place.with_context(|| format!("nothing was set aside: {said}"))?;
        let archive = self.site.store.folder().join(place);
        let second = answer["discarded_ms"].as_u64().map(|ms| ms / 1_000);
        let keys = self.restore_from(&archive, &cluster, second).await?.0;
        if !keys.as_ref().is_ok_and(|keys| keys.is_superset(&due)) {
            let lacking = keys.map(|keys| &due - &keys);
            let what = format!("the discarded history in {place} lacks {lacking:?}");
            self.checker.violated(Rule::SameRestore, what);
        }
        Ok(())
    }
}
