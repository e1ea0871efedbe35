//! Restores the archive for the checker, and compares that with what the nodes say of it.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use serde_json::Value;

use super::Drill;
use super::clock::unix_time;
use super::faults::Kind;
use super::inspection::{ARCHIVING_MAX, WELL_MAX, first_json};
use super::plan::Course;
use crate::checker::guarantees::{Keys, Rule};
use crate::paths::text;

const PERIOD: Duration = Duration::from_secs(1);
/// So many of the latest restores are repeated each time, and one earlier one. A tour takes one of each.
const REPEATED: usize = 3;

impl Drill {
    /// The archive must reach these rows without a lost one, be whole, and give what it gave before.
    pub(super) async fn check_archive(&mut self, live: &Keys) -> Result<()> {
        let deadline = Instant::now() + ARCHIVING_MAX * 2;
        loop {
            let (cluster, _) = self.archived_position().await.unwrap_or_default();
            match self.restore(&cluster, None).await?.0 {
                Ok(keys) if keys.is_superset(live) && !self.checker.has_lost_any(&keys) => break,
                _ if Instant::now() < deadline => tokio::time::sleep(PERIOD).await,
                keys => {
                    let what = format!(
                        "{} rows are live, and the archive has {:?}",
                        live.len(),
                        keys.map(|k| k.len())
                    );
                    self.checker.violated(Rule::ArchiveAdvances, what);
                    break;
                }
            }
        }
        let (code, said) = self
            .site
            .run(
                &["backup", "verify", text(self.site.store.folder())?],
                WELL_MAX,
            )
            .await?;
        if code != 0 && !self.is_damaged {
            self.checker
                .violated(Rule::GreenRestores, format!("backup verify: {said}"));
        }
        let mut all = self.checker.restores();
        let is_tour = matches!(self.site.shape.course, Course::Tour(_) | Course::Short);
        let mut repeated =
            all.split_off(all.len().saturating_sub(if is_tour { 1 } else { REPEATED }));
        repeated.extend(self.rng.choose(&all).cloned());
        for (cluster, second) in repeated {
            let (keys, has_warned) = self.restore(&cluster, Some(second)).await?;
            self.checker.restored((cluster, second), keys, has_warned);
        }
        Ok(())
    }

    /// At any moment: compares what the nodes say of the archive with a restore, and restores a recent second.
    pub(super) async fn inspect_archive(&mut self) -> Result<()> {
        if !self.site.shape.has_archive || self.site.shard != 0 {
            return Ok(());
        }
        let (mut cluster, mut green) = (None, None);
        for name in self.site.with_rows() {
            let status = self.site.status(&name).await;
            cluster = cluster.or(status["cluster_id"]
                .as_str()
                .filter(|id| !id.is_empty())
                .map(str::to_owned));
            green = green.max(green_until(&status));
        }
        let Some(cluster) = cluster else {
            return Ok(());
        };
        let (now, unix, writes) = (self.now(), unix_time(), self.load.writes.records());
        let latest = self.restore(&cluster, None).await?.0;
        if let Some(until) = green {
            let age = unix.saturating_sub(until);
            self.checker
                .green(&writes, now.saturating_sub(age), &latest);
        }
        let only_crowded = self
            .faults
            .iter()
            .all(|fault| fault.kind == Kind::DisksCrowded);
        if only_crowded && now > self.disturbed + ARCHIVING_MAX {
            self.checker
                .undisturbed(&writes, now - ARCHIVING_MAX, &latest);
        }
        let second = unix.as_secs() - 1 - self.rng.below(4);
        let (keys, has_warned) = self.restore(&cluster, Some(second)).await?;
        self.checker.restored((cluster, second), keys, has_warned);
        Ok(())
    }

    /// Tells the checker what the archive holds as a disaster strikes.
    pub(super) async fn note_archived(&mut self) -> Result<()> {
        if !self.site.shape.has_archive || self.site.shard != 0 {
            return Ok(());
        }
        let (cluster, _) = self.archived_position().await?;
        if let Ok(keys) = self.restore(&cluster, None).await?.0 {
            self.checker.archived(&self.load.writes.records(), &keys);
        }
        let second = unix_time().as_secs() - 3;
        let (keys, has_warned) = self.restore(&cluster, Some(second)).await?;
        self.checker.restored((cluster, second), keys, has_warned);
        Ok(())
    }

    /// The cluster whose archive reaches furthest, which is the present one, and its last position.
    pub(super) async fn archived_position(&self) -> Result<(String, u64)> {
        let list = [
            "backup",
            "list",
            text(self.site.store.folder())?,
            "--output",
            "json",
        ];
        let listed = first_json(&self.site.run(&list, WELL_MAX).await?.1)?;
        let ends = listed
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|cluster| {
                let end = cluster["stretches"].as_array()?.last()?["to"]["position"].as_u64()?;
                Some((cluster["cluster"].as_str()?.to_owned(), end))
            });
        let known = self.site.clusters[self.site.shard].as_ref();
        ends.filter(|(cluster, _)| known.is_none_or(|it| it == cluster))
            .max_by_key(|(_, end)| *end)
            .context("the archive is empty")
    }

    /// The rows of the latest state or of a second, and whether the command warned.
    pub(super) async fn restore(
        &mut self,
        cluster: &str,
        second: Option<u64>,
    ) -> Result<(Result<Keys, String>, bool)> {
        let archive = self.site.store.folder().to_owned();
        self.restore_from(&archive, cluster, second).await
    }

    pub(super) async fn restore_from(
        &mut self,
        archive: &Path,
        cluster: &str,
        second: Option<u64>,
    ) -> Result<(Result<Keys, String>, bool)> {
        let file = self.site.dir.join("restored.db");
        std::fs::remove_file(&file).ok();
        let at = second.map(|second| format!("--at=@{second}"));
        let mut command = vec!["restore", text(archive)?, "--cluster", cluster];
        command.extend(
            ["--database=default", "--file", text(&file)?]
                .into_iter()
                .chain(at.as_deref()),
        );
        let (code, said) = self.site.run(&command, WELL_MAX).await?;
        let keys = match code {
            0 | 2 => Ok(self.rows_of(&file)?.all),
            _ => Err(said.trim().to_owned()),
        };
        Ok((keys, said.contains("warning")))
    }
}

/// The Unix time up to which a node without an alarm says that the archive reaches.
pub(super) fn green_until(status: &Value) -> Option<Duration> {
    let is_green = status["ready"] == true && status["backup"]["problem"].is_null();
    let ms = status["backup"]["recoverable_ms"].as_u64()?;
    (is_green && ms > 0).then(|| Duration::from_millis(ms))
}
