//! The manual's procedures for a cluster that is in no emergency, and how the operator runs commands.
//!
//! A command may fail while faults last. Once they have ended, repeating it must work.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::plan::{Course, Offer};
use super::shape::Shape;
use super::site::SHARDS;
use super::{Drill, load};
use crate::checker::guarantees::Rule;
use crate::paths::text;

/// Longer than any command waits by itself.
const COMMAND_MAX: Duration = Duration::from_secs(90);
/// Under a fault the operator does not wait so long.
const PATIENCE: Duration = Duration::from_secs(8);
const REPEAT_MAX: Duration = Duration::from_secs(60);
const REPEAT_PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Procedure {
    Restart,
    Switchover,
    PauseFailover,
    NeverPrimary,
    ReplaceMember,
    Compact,
    BaseBackup,
    OnDemandBackup,
    Dump,
    RecoverTable,
    LoseObject,
    ReplaceDisk,
    ManualFailover,
    /// A majority is lost, and `tidegate recover` follows.
    Recover,
    /// The same, but the machines come back at once with empty disks.
    RecoverDisks,
    RecoverByHand,
    ReplaceCluster,
    RestoreAtStartup,
    FillWithRows,
    DisturbMoves,
    Reclaim,
    RollingUpdate,
    /// One disk goes back to a snapshot.
    RollBackOne,
    /// The same happens while another data member is down.
    RollBackAlone,
    RollBackTwo,
    /// The disks of both shards go back to one moment.
    RollBackAll,
    /// A disk is replaced by a copy that was made file by file while its node ran.
    PutCopyBack,
    RepairStall,
    /// A majority goes back and writes, and then the others return with later terms.
    RivalReturns,
    /// The same happens, but all members start together after the majority has written.
    RivalsStartTogether,
    /// A member that was replaced returns with an old disk of another, and then the real voters start.
    RetiredReturns,
}

impl Procedure {
    /// The first release that has its commands.
    fn since(self) -> Offer {
        match self {
            Self::Restart | Self::Switchover | Self::ReplaceDisk | Self::ManualFailover => {
                Offer::Serve
            }
            Self::OnDemandBackup | Self::LoseObject | Self::ReplaceCluster => Offer::Backup,
            // These need the reserve of disk space, and a read lock that stops writes.
            Self::FillWithRows | Self::Dump => Offer::Db,
            Self::Recover | Self::RecoverDisks => Offer::Db,
            Self::RepairStall => Offer::Backfill,
            _ if self.rolls_back() => Offer::Backfill,
            _ => Offer::Changes,
        }
    }

    /// It concerns the first shard only.
    pub fn needs_default(self) -> bool {
        matches!(
            self,
            Self::RecoverTable | Self::LoseObject | Self::RepairStall
        )
    }

    /// The next one may rely on what this one has left in doubt.
    pub fn needs_settling(self) -> bool {
        use Procedure::{BaseBackup, Compact, Dump, OnDemandBackup, Restart, Switchover};
        !matches!(
            self,
            Restart | Switchover | Compact | BaseBackup | OnDemandBackup | Dump
        )
    }

    /// An earlier release need not open what this one has restored, end a stall, or withstand a rollback.
    pub fn needs_update(self) -> bool {
        matches!(self, Self::ReplaceCluster | Self::RepairStall) || self.rolls_back()
    }

    fn rolls_back(self) -> bool {
        use Procedure::{PutCopyBack, RollBackAll, RollBackAlone, RollBackOne, RollBackTwo};
        matches!(
            self,
            RollBackOne | RollBackAlone | RollBackTwo | RollBackAll | PutCopyBack
        ) || matches!(
            self,
            Self::RivalReturns | Self::RivalsStartTogether | Self::RetiredReturns
        )
    }

    pub fn replaces_machines(self) -> bool {
        matches!(
            self,
            Self::ReplaceMember
                | Self::Recover
                | Self::RecoverByHand
                | Self::ReplaceCluster
                | Self::RetiredReturns
        )
    }

    /// How often each is drawn for such a cluster. A tour has every one whose weight is not zero.
    pub fn weights(shape: Shape) -> Vec<(Self, u64)> {
        let [lone, pair, managed, archives] = [
            shape.nodes == 1,
            shape.nodes == 2,
            shape.is_managed(),
            shape.has_archive,
        ]
        .map(u64::from);
        let shards = u64::from(shape.has_shards);
        let spare_holder = u64::from(shape.is_managed() && !shape.has_witness);
        let rivals = u64::from(shape.can_have_rivals());
        let mut choices = vec![
            (Self::Restart, 2),
            (Self::Switchover, 2 * (pair + managed)),
            (Self::PauseFailover, managed),
            (Self::NeverPrimary, spare_holder),
            (Self::ReplaceMember, 2 * managed),
            (Self::Compact, 1),
            (Self::BaseBackup, archives),
            (Self::OnDemandBackup, archives),
            (Self::Dump, 2),
            (Self::RecoverTable, archives),
            (Self::LoseObject, archives),
            (Self::ReplaceDisk, 2 * (pair + managed)),
            (Self::ManualFailover, 6 * pair),
            (Self::Recover, 3 * managed),
            (Self::RecoverDisks, 2 * managed),
            (Self::RecoverByHand, 3 * managed),
            (Self::ReplaceCluster, archives + 6 * shards),
            (Self::RestoreAtStartup, 9 * lone),
            (Self::FillWithRows, 3 * lone + pair),
            (Self::DisturbMoves, 12 * shards),
            (Self::Reclaim, 4 * shards),
            (Self::RollBackOne, 2 * (pair + managed)),
            (
                Self::RollBackAlone,
                managed + 6 * u64::from(shape.has_witness),
            ),
            (Self::RollBackTwo, 2 * managed),
            (Self::RollBackAll, 3),
            (Self::PutCopyBack, 2),
            (Self::RepairStall, u64::from(shape.has_spare_copy())),
            (Self::RivalReturns, 2 * rivals),
            (Self::RivalsStartTogether, 2 * rivals),
            (
                Self::RetiredReturns,
                3 * rivals * u64::from(shape.nodes == 3),
            ),
        ];
        choices.retain(|(it, _)| it.since() <= shape.offer);
        choices
    }
}

impl Drill {
    pub(super) fn choose_procedure(&mut self) -> Procedure {
        let mut choices = Procedure::weights(self.site.shape);
        choices.retain(|(it, _)| !it.needs_update() || self.site.outdated().is_empty());
        self.weighted(&choices)
    }

    pub(super) async fn carry_out(&mut self, procedure: Procedure) -> Result<()> {
        let what = match self.site.shape.has_shards
            && !matches!(procedure, Procedure::DisturbMoves | Procedure::Reclaim)
        {
            true => format!("{procedure:?} of {}", SHARDS[self.site.shard]),
            false => format!("{procedure:?}"),
        };
        self.step(format!("procedure: {what}"));
        let mut nodes = self.site.with_rows();
        let needs_replica = matches!(procedure, Procedure::Switchover | Procedure::NeverPrimary);
        if needs_replica && self.site.shape.course != Course::Random {
            let primary = self.site.primary().await;
            nodes.retain(|it| Some(it) != primary.as_ref());
        }
        let node = self.one_of(&nodes);
        let has_happened = self.follow_manual(procedure, &node).await?;
        self.count_if(has_happened, procedure);
        Ok(())
    }

    /// Tells whether the procedure has taken effect.
    async fn follow_manual(&mut self, procedure: Procedure, node: &str) -> Result<bool> {
        let url = self.site.url(node);
        match procedure {
            Procedure::Restart => self.restart(node).await?,
            Procedure::Switchover => return self.switch_over(node).await,
            Procedure::PauseFailover => {
                self.insist(&["members", "pause", "--url", &url], &[])
                    .await?;
                self.strike().await?;
                self.pause(5_000).await;
                self.insist(&["members", "resume", "--url", &url], &[])
                    .await?;
            }
            Procedure::NeverPrimary => {
                let command = ["members", "never-primary", node, "--url", &url, "--off"];
                let (code, _) = self.attempt(&command[..5]).await?;
                self.pause(3_000).await;
                self.insist(&command, &[]).await?;
                return Ok(code == 0);
            }
            Procedure::ReplaceMember => self.replace_member().await?,
            Procedure::Compact => self.insist(&["compact", &url], &[]).await?,
            Procedure::BaseBackup if self.tenants.is_some() => {
                // Databases keep moving, and the command rightly reports each one that it may have missed.
                let moved = "run it again: database `";
                self.insist(&["backup", "base", &url, "--all"], &[moved])
                    .await?;
            }
            Procedure::BaseBackup => self.insist(&["backup", "base", &url], &[]).await?,
            Procedure::OnDemandBackup => self.insist(&["backup", &url], &[]).await?,
            Procedure::Dump => return Ok(self.dump(node).await),
            Procedure::RecoverTable => self.recover_table(&url).await?,
            Procedure::LoseObject => return self.lose_object().await,
            Procedure::ReplaceDisk => self.replace_disk().await?,
            Procedure::ManualFailover => return self.fail_over_by_hand(false).await,
            Procedure::Recover | Procedure::RecoverDisks | Procedure::RecoverByHand => {
                self.lose_quorum(procedure).await?;
            }
            Procedure::ReplaceCluster => self.replace_cluster().await?,
            Procedure::RestoreAtStartup => self.restore_at_startup().await?,
            Procedure::FillWithRows => self.fill_with_rows().await?,
            Procedure::DisturbMoves => return self.disturb_moves().await,
            Procedure::RepairStall => return self.repair_stall().await,
            Procedure::Reclaim => return self.reclaim().await,
            Procedure::RollingUpdate => self.update().await?,
            Procedure::RivalReturns
            | Procedure::RivalsStartTogether
            | Procedure::RetiredReturns => self.let_rivals_meet(procedure).await?,
            Procedure::RollBackOne
            | Procedure::RollBackAlone
            | Procedure::RollBackTwo
            | Procedure::RollBackAll
            | Procedure::PutCopyBack => return self.roll_back(procedure, node).await,
        }
        Ok(true)
    }

    /// It may fail, but must not succeed with two moments.
    async fn dump(&mut self, node: &str) -> bool {
        let dumped = tokio::time::timeout(PATIENCE, load::dump(node)).await;
        match &dumped {
            Ok(Ok([first, second])) if first != second => {
                let what = format!("the snapshots of one dump hold {first} and {second} writes");
                self.checker.violated(Rule::CommittedState, what);
            }
            Ok(Ok([count, _])) => self.step(format!("dumped {count} writes")),
            Ok(Err(error)) => self.step(format!("the dump failed: {error:.160}")),
            Err(_) => self.step("the dump was given up".to_owned()),
        }
        matches!(dumped, Ok(Ok(_)))
    }

    pub(super) async fn restart(&mut self, node: &str) -> Result<()> {
        self.attempt(&["drain", &self.site.url(node), "--wait", "1s"])
            .await?;
        self.terminate(node)?;
        self.site.start(node)
    }

    /// Makes this node the primary. Tells whether a command has succeeded in that.
    pub(super) async fn switch_over(&mut self, to: &str) -> Result<bool> {
        let deadline = Instant::now() + REPEAT_MAX;
        loop {
            let primary = self.site.primary().await;
            if primary.as_deref() == Some(to) {
                return Ok(false);
            }
            let url = self.site.url(primary.as_deref().unwrap_or(to));
            let (code, said) = self
                .attempt(&["switchover", "--to", to, "--url", &url])
                .await?;
            if code == 0 {
                return Ok(true);
            }
            ensure!(
                Instant::now() < deadline,
                "missed deadline: no switchover to {to}: {said}"
            );
            self.wait_until_well().await?;
        }
    }

    /// Adds and promotes a new member, then removes an old one.
    async fn replace_member(&mut self) -> Result<()> {
        let old = self.one_of(&self.site.members.clone());
        let stays = self
            .site
            .with_rows()
            .into_iter()
            .find(|other| *other != old);
        let stays = stays.context("another member with rows")?;
        let new = self.site.new_machine(self.site.is_witness(&old))?;
        self.add_voter(&new, &stays).await?;
        self.remove_member(&old, &stays).await
    }

    pub(super) async fn add_voter(&mut self, new: &str, via: &str) -> Result<()> {
        self.site.start(new)?;
        self.site.members.push(new.to_owned());
        let (url, peer_url) = (self.site.url(via), format!("http://{new}:9070"));
        self.insist(&["members", "add", new, &peer_url, "--url", &url], &[])
            .await?;
        self.insist(&["members", "promote", new, "--url", &url], &[])
            .await?;
        if self.site.machine(new).options.program.is_none() {
            self.checker.may_lag_until(new, self.now());
        }
        Ok(())
    }

    pub(super) async fn remove_member(&mut self, old: &str, via: &str) -> Result<()> {
        let command = ["members", "remove", old, "--url", &self.site.url(via)];
        let is_primary = "is the primary";
        while self
            .insist_for(&command, &["no member is named", is_primary])
            .await?
            .contains(is_primary)
        {
            self.switch_over(via).await?;
        }
        self.site.members.retain(|member| member != old);
        self.pause(2_000).await;
        self.terminate(old)?;
        self.site.retire(old);
        Ok(())
    }

    /// Drops a table, and brings it back from the archive.
    async fn recover_table(&mut self, url: &str) -> Result<()> {
        self.settle().await?;
        let (cluster, position) = self.archived_position().await?;
        let rows = "SELECT id, v FROM spare ORDER BY id";
        let before = self.execute(rows).await?;
        self.execute("DROP TABLE IF EXISTS spare").await?;
        let (archive, at) = (
            text(self.site.store.folder())?.to_owned(),
            position.to_string(),
        );
        let state = ["restore", &archive, "--cluster", &cluster, "--at", &at];
        let table = ["--table", "spare", "--replace", "--into", url];
        self.insist(&[&state[..], &table].concat(), &["is back"])
            .await?;
        self.wait_until_well().await?;
        // Without synchronous replication a failover may take the table again.
        match self.checker.is_synchronous() {
            true => ensure!(
                self.execute(rows).await? == before,
                "the table came back with other rows"
            ),
            false => self
                .insist_calmly(&[&state[..], &table].concat(), &["is back"])
                .await
                .map(drop)?,
        }
        Ok(())
    }

    /// Runs a command once. Now and then a fault strikes while it runs.
    pub(super) async fn attempt(&mut self, command: &[&str]) -> Result<(i32, String)> {
        let is_interrupted = self.rng.percent(25) && !self.is_spared;
        let limit = if is_interrupted || !self.faults.is_empty() {
            PATIENCE
        } else {
            COMMAND_MAX
        };
        let running = tokio::spawn(self.site.run(command, limit));
        if is_interrupted {
            self.pause(300).await;
            self.strike().await?;
        }
        let ran = running
            .await?
            .unwrap_or_else(|error| (-1, error.to_string()));
        self.note_command(command, &ran);
        Ok(ran)
    }

    /// Runs a command until it succeeds, or says one of the texts in `done`.
    pub(super) async fn insist(&mut self, command: &[&str], done: &[&str]) -> Result<()> {
        self.insist_for(command, done).await.map(drop)
    }

    async fn insist_for(&mut self, command: &[&str], done: &[&str]) -> Result<String> {
        match self.attempt(command).await? {
            (code, said) if code == 0 || done.iter().any(|text| said.contains(text)) => Ok(said),
            _ => self.insist_calmly(command, done).await,
        }
    }

    /// The same after the faults have ended.
    pub(super) async fn insist_calmly(
        &mut self,
        command: &[&str],
        done: &[&str],
    ) -> Result<String> {
        self.end_faults()?;
        let deadline = Instant::now() + REPEAT_MAX;
        loop {
            let ran = self.site.run(command, COMMAND_MAX).await?;
            let is_done = ran.0 == 0 || done.iter().any(|text| ran.1.contains(text));
            if is_done || Instant::now() > deadline {
                self.note_command(command, &ran);
            }
            match is_done {
                true => return Ok(ran.1),
                false if Instant::now() > deadline => {
                    bail!(
                        "missed deadline: `{}` keeps failing: {}",
                        command.join(" "),
                        ran.1
                    )
                }
                false => tokio::time::sleep(REPEAT_PAUSE).await,
            }
        }
    }

    /// Runs a command once, and nothing interrupts it.
    pub(super) async fn command(&mut self, command: &[&str]) -> Result<(i32, String)> {
        let ran = self.site.run(command, COMMAND_MAX).await?;
        self.note_command(command, &ran);
        Ok(ran)
    }

    pub(super) fn note_command(&mut self, command: &[&str], (code, said): &(i32, String)) {
        let said: String = said
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
            .chars()
            .take(240)
            .collect();
        self.step(format!(
            "  tidegate {} -> {code}: {said}",
            command.join(" ")
        ));
    }
}
