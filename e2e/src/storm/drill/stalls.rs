//! A replica stalls, and the manual's one command must bring it back.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;

use super::Drill;
use super::clock::eventually;
use crate::checker::stored::DATABASE_FILE;

const REPAIR_MAX: Duration = Duration::from_secs(90);

impl Drill {
    /// "A stalled replica". The result is false if the replica has taken a snapshot instead of stalling.
    pub(super) async fn repair_stall(&mut self) -> Result<bool> {
        let (primary, mut replicas) = (self.wait_until_well().await?, self.site.with_rows());
        replicas.retain(|it| *it != primary);
        let node = self.one_of(&replicas);
        if !self.stall(&node, &primary).await? {
            return Ok(false);
        }
        self.step(format!("{node} has stalled"));
        let deadline = Instant::now() + REPAIR_MAX;
        loop {
            let primary =
                eventually(async || self.site.primary().await.context("a primary")).await?;
            let via = self.one_of(&self.site.with_rows());
            let url = self.site.url(&via);
            let mut command = vec!["converge", "--repair", "--from", &primary, "--url", &url];
            command.extend(self.site.shape.has_shards.then_some("--local"));
            let (code, said) = self.attempt(&command).await?;
            // A named database that is dropped meanwhile may leave the command without a verdict.
            if code == 0 || self.site.client(&node).is_ready().await {
                return Ok(true);
            }
            ensure!(
                Instant::now() < deadline,
                "missed deadline: {node} is not repaired: {said}"
            );
            self.end_faults()?;
        }
    }

    /// The primary creates a table that the replica has already, and whose pages have the right checksums there.
    async fn stall(&mut self, node: &str, primary: &str) -> Result<bool> {
        let table = format!("clash_{} (v)", self.steps.len());
        self.terminate(node)?;
        let (client, sql) = (self.site.client(primary), format!("CREATE TABLE {table}"));
        if !client
            .with_patience(REPAIR_MAX)
            .execute(&sql, &[])
            .await
            .is_acknowledged()
        {
            return self.site.start(node).map(|()| false);
        }
        let dir = self.site.dir.join(node);
        Connection::open(dir.join(DATABASE_FILE))?.execute_batch(&sql)?;
        tidegate_engine::damage::write_sums(&dir)?;
        self.site.start(node)?;
        eventually(async || {
            let status = self.site.status(node).await;
            let has_stalled = status["state"] == "stalled";
            ensure!(
                has_stalled || status["ready"] == true,
                "{node} is {}",
                status["state"]
            );
            Ok(has_stalled)
        })
        .await
    }
}
