//! A backfill that faults interrupt. Once it has been resumed to its end, it must have changed each row once.

use std::time::Duration;

use anyhow::Result;
use tokio::task::JoinHandle;

use super::Drill;
use crate::checker::guarantees::Rule;

pub(super) const SETUP: [&str; 2] = [
    "CREATE TABLE IF NOT EXISTS backfilled (id INTEGER PRIMARY KEY, times INTEGER, mark INTEGER)",
    "INSERT OR IGNORE INTO backfilled SELECT value, 0, 0 FROM generate_series(1, 60)",
];
const ALL_CHANGED: &str = " 60 rows changed";
/// A disaster may take back the last ranges of an earlier backfill, but only together with their record.
const WRONG_ROWS: &str = "SELECT id, times FROM backfilled WHERE times <> \
    (SELECT count(*) FROM tidegate_backfill WHERE next_key IS NULL OR next_key > backfilled.id)";
/// Counts the rows that each backfill was the last to change. Changing a row twice is no progress.
const PROGRESS: &str = "SELECT mark, count(*) FROM backfilled GROUP BY mark ORDER BY mark";
/// After so many runs of the command, the rest waits until the faults have ended.
const ATTEMPTS: usize = 3;
/// The command is killed after this time.
const PATIENCE: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_secs(1);

/// A backfill that has not been checked.
pub(super) struct Backfill {
    sql: String,
    /// Tells whether a run has failed.
    running: JoinHandle<bool>,
}

impl Drill {
    /// Begins one in half of the episodes. Each run of the command goes through any node.
    pub(super) fn maybe_begin_backfill(&mut self) {
        let mut rng = self.side_choices();
        if rng.percent(50) || self.backfill.is_some() {
            return;
        }
        // The mark makes it another backfill than the earlier ones.
        let sql = format!(
            "UPDATE backfilled SET times = times + 1, mark = {}",
            self.steps.len()
        );
        let (nodes, mut attempts) = (self.site.with_rows(), Vec::new());
        for _ in 0..ATTEMPTS {
            let url = self
                .site
                .url(&nodes[rng.below(nodes.len() as u64) as usize]);
            attempts.push(self.site.run(&command(&url, &sql), PATIENCE));
        }
        let running = tokio::spawn(async move {
            for (failures, attempt) in attempts.into_iter().enumerate() {
                if matches!(attempt.await, Ok((0, _))) {
                    return failures > 0;
                }
                tokio::time::sleep(PAUSE).await;
            }
            true
        });
        self.step(format!("backfill: {sql}"));
        self.backfill = Some(Backfill { sql, running });
    }

    /// Runs the command once more, which must resume the backfill or do nothing.
    pub(super) async fn check_backfill(&mut self) -> Result<()> {
        let Some(Backfill { sql, running }) = self.backfill.take() else {
            return Ok(());
        };
        let outcome = if running.await? { "resumed" } else { "at once" };
        self.count(format!("Backfill: {outcome}"));
        let said = self.finish_backfill(&sql).await?;
        let wrong = self.execute(WRONG_ROWS).await?;
        if !wrong.is_empty() || !said.contains(ALL_CHANGED) {
            let what =
                format!("a backfill says {said:?}, and has not changed these rows once: {wrong:?}");
            self.checker.violated(Rule::CommittedState, what);
        }
        Ok(())
    }

    /// Resumes the backfill for as long as it advances, however slow the machine is. Gives the command's output.
    async fn finish_backfill(&mut self, sql: &str) -> Result<String> {
        loop {
            let before = self.execute(PROGRESS).await?;
            let primary = self.wait_until_well().await?;
            let url = self.site.url(&primary);
            let outcome = self.insist_calmly(&command(&url, sql), &[]).await;
            if outcome.is_ok() || self.execute(PROGRESS).await? == before {
                return outcome;
            }
            self.step("the backfill is slow, but advances");
        }
    }
}

fn command<'a>(url: &'a str, sql: &'a str) -> [&'a str; 5] {
    ["backfill", url, "--rows=2", "--command", sql]
}
