//! Disasters, and the manual's ways out of them. Each tells the checker what it has destroyed.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::Drill;
use super::clock::eventually;
use super::faults::Kind;
use super::plan::Course;
use super::procedures::Procedure;
use crate::checker::guarantees::Rule;
use crate::checker::losses::Disaster;
use crate::client::Outcome;
use crate::paths::{files, text};

/// A machine that returns gets so long to meet its successor or their archive.
const MEETING_MAX: Duration = Duration::from_secs(8);
/// And clients try it for so long after that.
const TRIED_FOR: Duration = Duration::from_secs(4);
/// With `backup.every = 1s`, the nodes notice a lost object and repair the archive within this time.
const REPAIR_MAX: Duration = Duration::from_secs(25);
const QUORUM_LOST: &str = "a majority of the members was lost";

impl Drill {
    /// "Rebuild a replica or replace a disk".
    pub(super) async fn replace_disk(&mut self) -> Result<()> {
        let node = self.one_of(&self.site.members.clone());
        if !self.site.shape.is_managed() {
            self.settle().await?;
            if self.site.primary().await.as_ref() == Some(&node) {
                return self.fail_over_by_hand(true).await.map(drop);
            }
            "replica".clone_into(&mut self.site.machine(&node).options.role);
        } else if self.site.shape.has_witness || !self.checker.is_synchronous() {
            // One node may have acknowledged alone.
            self.note_destroyed(
                "a node that could acknowledge alone lost its disk",
                Duration::MAX,
                false,
            );
        }
        self.lose_disk(&node)?;
        self.site.start(&node)?;
        if self.rng.percent(30) {
            self.strike_with(Kind::EndedAtStart, &node).await?;
        }
        Ok(())
    }

    /// "Manual failover" of a static pair. The result is false if it has no primary.
    pub(super) async fn fail_over_by_hand(&mut self, loses_disk: bool) -> Result<bool> {
        let Some(old) = self.site.primary().await else {
            return Ok(false);
        };
        let new = self
            .site
            .members
            .iter()
            .find(|other| **other != old)
            .cloned();
        let new = new.context("a replica")?;
        self.end_somehow(&old)?;
        if loses_disk {
            self.lose_disk(&old)?;
            "replica".clone_into(&mut self.site.machine(&old).options.role);
        }
        self.repair()?;
        self.site.start(&new)?;
        self.promote(&new).await?;
        if self.site.shape.has_defaults && self.site.outdated().is_empty() {
            self.require_lone_writes(&new).await?;
        }
        self.pause(3_000).await;
        self.site.start(&old).map(|()| true)
    }

    /// With default settings, a pair's primary takes writes without its replica, and raises the alarm `copies` (G91).
    async fn require_lone_writes(&self, primary: &str) -> Result<()> {
        let client = self.site.client(primary).with_patience(REPAIR_MAX);
        let goes_on = eventually(async || {
            let written = client.execute("REPLACE INTO ledger VALUES (0)", &[]).await;
            written.rows()?;
            let checks = client.readyz_verbose().await;
            ensure!(checks.contains("[-]copies"), "its checks are {checks:?}");
            Ok(())
        });
        let what = format!("missed deadline: {primary} does not go on alone with an alarm");
        goes_on.await.context(what)
    }

    pub(super) async fn promote(&mut self, new: &str) -> Result<()> {
        let (url, deadline) = (self.site.url(new), Instant::now() + MEETING_MAX * 4);
        while self.command(&["promote", &url]).await?.0 != 0
            && self
                .command(&["promote", &url, "--accept-loss", "any"])
                .await?
                .0
                != 0
        {
            ensure!(
                Instant::now() < deadline,
                "missed deadline: {new} cannot be promoted"
            );
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        Ok(())
    }

    /// "Recover from a lost quorum", by the command or by hand. The lost machines may return.
    pub(super) async fn lose_quorum(&mut self, way: Procedure) -> Result<()> {
        let keeps = self.one_of(&self.site.with_rows());
        let mut lost = self.site.members.clone();
        lost.retain(|member| *member != keeps);
        let majority = self.site.members.len() / 2 + 1;
        if lost.len() > majority && self.rng.percent(70) {
            lost.remove(self.rng.below(lost.len() as u64) as usize);
        }
        self.step(format!("lost for good: {}", lost.join(", ")));
        let by_command = way == Procedure::Recover;
        let returns = match self.site.shape.course {
            Course::Random => self.rng.percent(65),
            _ => by_command,
        };
        if way == Procedure::RecoverDisks {
            return self.lose_quorum_of_disks(&lost, &keeps).await;
        }
        for node in &lost {
            self.kill(node)?;
            self.checker.given_up(node, self.now());
        }
        self.site.members.retain(|member| !lost.contains(member));
        self.note_destroyed(QUORUM_LOST, Duration::MAX, false);
        self.note_archived().await?;
        self.repair()?;
        let mut spares = Vec::new();
        for node in &lost {
            spares.push(self.site.new_machine(self.site.is_witness(node))?);
        }
        if by_command {
            self.recover(&keeps).await?;
            for new in spares {
                self.add_voter(&new, &keeps).await?;
            }
        } else {
            self.recover_by_hand(spares, &lost).await?;
        }
        if returns {
            self.settle().await?;
            self.let_return(&lost, &keeps).await?;
        }
        lost.iter().for_each(|node| self.site.retire(node));
        Ok(())
    }

    /// The machines come back at once with empty disks, as pods do.
    async fn lose_quorum_of_disks(&mut self, lost: &[String], survivor: &str) -> Result<()> {
        lost.iter().try_for_each(|node| self.lose_disk(node))?;
        self.note_destroyed(QUORUM_LOST, Duration::MAX, false);
        self.note_archived().await?;
        self.end_faults()?;
        for node in self.site.members.clone() {
            let client = self.site.client(&node);
            let process = self.site.machine(&node).node.as_mut().context("it runs")?;
            process
                .wait_for("to listen", MEETING_MAX * 2, async || {
                    client.get("/version").await.is_ok()
                })
                .await?;
        }
        self.recover(survivor).await?;
        // One that was down at that moment has joined without a vote.
        for node in lost {
            let promote = [
                "members",
                "promote",
                node,
                "--url",
                &self.site.url(survivor),
            ];
            self.insist_calmly(&promote, &[]).await?;
        }
        Ok(())
    }

    async fn recover(&mut self, survivor: &str) -> Result<()> {
        self.site
            .members
            .clone()
            .iter()
            .try_for_each(|member| self.site.start_unchanged(member))?;
        let url = self.site.url(survivor);
        let (recovered, asks) = ("needs no recovery", "--accept-loss");
        // The store must stay well, because the checker counts on the archive.
        if self.rng.percent(30) {
            let command = ["recover", &url, asks];
            let limit = Duration::from_millis(self.rng.below(2_000));
            self.step(format!(
                "  tidegate recover {url} {asks}, interrupted after {limit:?}"
            ));
            crate::node::tidegate(&command, limit).await.ok();
            let struck = self.one_of(&self.site.members.clone());
            self.end_somehow(&struck)?;
        }
        if self
            .insist_calmly(&["recover", &url], &[recovered, asks])
            .await?
            .contains(asks)
        {
            self.insist_calmly(&["recover", &url, asks], &[recovered])
                .await?;
        }
        Ok(())
    }

    async fn recover_by_hand(&mut self, spares: Vec<String>, lost: &[String]) -> Result<()> {
        self.step(format!("recovery by hand, with {}", spares.join(", ")));
        for node in self.site.members.clone() {
            self.terminate(&node)?;
            self.forget_membership(&node)?;
        }
        self.site.members.extend(spares);
        self.end_faults()?;
        if self.rng.percent(30) {
            self.pause(1_500).await;
            let struck = self.one_of(&self.site.members.clone());
            self.end_somehow(&struck)?;
        }
        let primary = self.wait_until_well().await?;
        let url = self.site.url(&primary);
        for node in lost {
            // The command fails for a node without a slot, such as a witness.
            self.command(&["forget", node, "--url", &url]).await?;
        }
        Ok(())
    }

    /// Machines that were given up start again, unchanged. One of them may be taken back.
    async fn let_return(&mut self, lost: &[String], via: &str) -> Result<()> {
        self.allow_reset();
        self.step(format!("they return: {}", lost.join(", ")));
        lost.iter()
            .try_for_each(|node| self.site.start_unchanged(node))?;
        tokio::time::sleep(MEETING_MAX).await;
        let members = self.site.members.clone();
        for node in lost {
            let lists_one = self
                .site
                .machine(node)
                .peers
                .iter()
                .any(|peer| members.contains(peer));
            // A node of the second shard only passes writes to `default` on.
            if self.site.shard == 0 && (lists_one || self.site.shape.has_archive) {
                self.checker.could_know(node, self.now());
            }
        }
        tokio::time::sleep(TRIED_FOR).await;
        self.inspect_archive().await?;
        for node in lost {
            self.terminate(node)?;
            self.site.retire(node);
        }
        if self.site.shape.course == Course::Random && self.rng.percent(40) {
            let node = self.one_of(lost);
            self.step(format!("{node} is taken back"));
            self.checker.taken_back(&node, self.now());
            // The defaults of an earlier release would undo what the cluster may promise by now.
            if self.site.shape.has_defaults {
                self.site.machine(&node).options.program = None;
            }
            self.forget_membership(&node)?;
            self.add_voter(&node, via).await?;
            self.settle().await?;
            self.remove_member(&node, via).await?;
        }
        Ok(())
    }

    /// "Disaster recovery: replace the whole cluster".
    pub(super) async fn replace_cluster(&mut self) -> Result<()> {
        let (cluster, _) = self.archived_position().await?;
        for node in self.site.members.clone() {
            self.lose_disk(&node)?;
        }
        self.note_destroyed("every disk was lost", self.now(), true);
        self.repair()?;
        self.note_archived().await?;
        let members = self.site.with_rows();
        let node = self.one_of(&members);
        for member in members
            .iter()
            .filter(|_| !self.site.shape.is_managed())
            .collect::<Vec<_>>()
        {
            let role = if *member == node {
                "primary"
            } else {
                "replica"
            };
            role.clone_into(&mut self.site.machine(member).options.role);
        }
        let archive = text(self.site.store.folder())?.to_owned();
        let dir = text(&self.site.machine(&node).options.data_dir)?.to_owned();
        let restore = [
            "restore",
            &archive,
            "--cluster",
            &cluster,
            "--data-dir",
            &dir,
        ];
        let (code, said) = self.command(&restore).await?;
        ensure!(matches!(code, 0 | 2), "the restore failed: {said}");
        if self.site.shape.has_shards {
            self.add_shard(self.site.shard, true).await?;
        }
        Ok(())
    }

    /// "Restore at startup": a node whose volume ends with each of its lives, which may be short.
    pub(super) async fn restore_at_startup(&mut self) -> Result<()> {
        let (node, mut born) = (self.site.members[0].clone(), self.calm);
        for _ in 0..=self.rng.below(4) {
            let (logged, was_down) = (self.site.log(&node).len(), !self.site.is_up(&node));
            let at = self.now();
            let is_killed = self.end_somehow(&node)?;
            let has_warned = self.site.log(&node)[logged..].contains("may lack");
            let disaster = Disaster {
                what: match was_down || is_killed {
                    true => "a lone node was killed and lost its disk",
                    false => "a lone node stopped and lost its disk",
                },
                at,
                during: born..self.now(),
                is_told: was_down || is_killed || has_warned,
            };
            self.checker.causes.destroyed(disaster);
            self.lose_disk(&node)?;
            self.note_archived().await?;
            born = self.now();
            self.site.start(&node)?;
            if self.rng.percent(75) {
                let process = self.site.machine(&node).node.as_mut().context("it runs")?;
                process.wait_ready(MEETING_MAX).await.ok();
            }
            let life_ms_max = self.weighted(&[(400, 2), (1_500, 2), (4_000, 1)]);
            self.pause(life_ms_max).await;
        }
        Ok(())
    }

    /// "The disk is full", of the database's own rows.
    pub(super) async fn fill_with_rows(&mut self) -> Result<()> {
        self.settle().await?;
        let primary = self.site.primary().await.context("a primary")?;
        let left = (8 + self.rng.below(16)) << 20;
        self.execute("CREATE TABLE filler (id INTEGER PRIMARY KEY, v)")
            .await?;
        self.site.machine(&primary).disk.fill_but(left)?;
        let client = self.site.client(&primary).with_patience(REPAIR_MAX);
        for rows in [400, 20, 1] {
            let insert = format!(
                "INSERT INTO filler (v) SELECT zeroblob(1000) FROM generate_series(1, {rows})"
            );
            while client.execute(&insert, &[]).await.is_acknowledged() {}
        }
        self.step(format!("rows have filled the disk of {primary}"));
        if self.rng.percent(50) {
            self.end_somehow(&primary)?;
            self.site.start(&primary)?;
        }
        let delete = [
            "DELETE FROM filler WHERE id <= 500",
            "DROP TABLE IF EXISTS filler",
        ];
        for sql in &delete[self.rng.below(2) as usize..] {
            let deadline = Instant::now() + REPAIR_MAX;
            while let outcome @ (Outcome::Failed(..) | Outcome::Indeterminate(_)) =
                client.execute(sql, &[]).await
            {
                self.require_alive(&primary)?;
                ensure!(
                    Instant::now() < deadline,
                    "on a full disk, {sql} fails: {outcome:?}"
                );
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
        }
        let deadline = Instant::now() + REPAIR_MAX;
        let (code, said) = loop {
            let (code, said) = self.command(&["compact", &self.site.url(&primary)]).await?;
            // An automatic one may have come first.
            let is_busy = said.contains("already running") || said.contains("being compacted");
            if !is_busy || Instant::now() > deadline {
                break (code, said);
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        };
        if code != 0 {
            self.checker.violated(
                Rule::WayOut,
                format!("a full disk cannot be compacted: {said}"),
            );
        }
        self.site.free_disks();
        Ok(())
    }

    /// "Lost or damaged objects": the store loses one of the newest.
    pub(super) async fn lose_object(&mut self) -> Result<bool> {
        self.settle().await?;
        let (cluster, _) = self.archived_position().await?;
        let kind = if self.rng.percent(50) { "log" } else { "base" };
        let mut all = files(&self.site.store.folder().join(cluster).join(kind))?;
        all.sort_by_cached_key(|file| file.metadata().and_then(|found| found.modified()).ok());
        let Some(file) = all.iter().rev().take(3).next_back() else {
            return Ok(false);
        };
        self.step(format!("the store loses {}", file.display()));
        std::fs::remove_file(file)?;
        self.is_damaged = true;
        self.checker.object_lost();
        tokio::time::sleep(REPAIR_MAX).await;
        self.inspect_archive().await.map(|()| true)
    }

    fn lose_disk(&mut self, node: &str) -> Result<()> {
        self.step(format!("the disk of {node} is lost"));
        self.kill(node)?;
        self.has_lost_disk = true;
        self.site.machine(node).disk.wipe()
    }

    fn forget_membership(&mut self, node: &str) -> Result<()> {
        let control = self.site.machine(node).options.data_dir.join("control");
        Ok(std::fs::remove_dir_all(control)?)
    }
}
