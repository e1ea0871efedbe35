//! Old disks begin a second history while the other members are down, and then the two histories meet.
//!
//! Each history gets rows of its own in the ledger, by which the checker tells which one has gone on.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use super::Drill;
use super::inspection::WELL_MAX;
use super::procedures::Procedure;
use super::rollbacks::{FLOOR_LAG, WRITES_MIN};
use crate::checker::guarantees::{Keys, Rule};
use crate::checker::losses::Rollback;
use crate::checker::rivals::Rivals;
use crate::client::as_integer;

/// A history gets so many rows of its own at a time.
const MARKS: i64 = 8;
/// Their keys lie below this one, where no other writer has any.
const MARKS_BELOW: i64 = -1_000_000;
/// After so many elections, a history has later terms and epochs than one that begins from the snapshots.
const ELECTIONS: usize = 3;
const PERIOD: Duration = Duration::from_millis(200);

impl Drill {
    /// Plays one of the procedures in which two histories meet. No other fault interrupts it, because the winner must be certain.
    pub(super) async fn let_rivals_meet(&mut self, way: Procedure) -> Result<()> {
        self.settle().await?;
        let was_spared = std::mem::replace(&mut self.is_spared, true);
        // Members compare only histories that have had an election under this release before they parted.
        let (primary, mut replicas) = (self.wait_until_well().await?, self.site.with_rows());
        replicas.retain(|it| *it != primary);
        let next = self.one_of(&replicas);
        self.switch_over(&next).await?;
        self.wait_until_well().await?;
        self.await_writes(WRITES_MIN).await?;
        match way {
            Procedure::RetiredReturns => self.revive_retired().await?,
            _ => self.outvote(way == Procedure::RivalsStartTogether).await?,
        }
        self.is_spared = was_spared;
        self.require_live_archive().await
    }

    /// A majority goes back and writes. Its history must go on when the others return with their later terms.
    async fn outvote(&mut self, starts_together: bool) -> Result<()> {
        let (mut majority, mut absent) = (self.site.members.clone(), Vec::new());
        while absent.len() + 2 < majority.len() {
            absent.push(majority.remove(self.rng.below(majority.len() as u64) as usize));
        }
        let (since, snapshots) = (self.now(), self.snapshot(&majority).await?);
        self.step(format!("the disks of {majority:?} are copied"));
        for _ in 0..ELECTIONS {
            let primary = self.wait_until_well().await?;
            self.step(format!("SIGKILL {primary}, for an election"));
            self.kill(&primary)?;
            self.wait_for_successor().await?;
        }
        self.wait_until_well().await?;
        let losing = self.mark(&absent).await?;
        tokio::time::sleep(FLOOR_LAG).await;

        self.kill_all(&self.site.members.clone())?;
        // No write may be under way in both histories.
        let held = self.load.hold().await;
        self.step(format!("the disks of {majority:?} go back to {since:.1?}"));
        for (node, snapshot) in majority.iter().zip(&snapshots) {
            snapshot.put_back(&self.site.machine(node).disk)?;
        }
        let discarded = since..self.now();
        (self.checker.causes).rolled_back(Rollback::OfMajority, discarded);
        self.note_discarded().await?;
        drop(held);
        self.start_all(&majority)?;
        let winning = self.mark(&majority).await?;
        self.await_writes(WRITES_MIN).await?;
        tokio::time::sleep(FLOOR_LAG).await;

        if starts_together {
            self.kill_all(&majority)?;
        }
        self.start_all(&[absent, majority.clone()].concat())?;
        self.judge_meeting(&majority, Rivals { winning, losing })
            .await
    }

    /// A member of a trio is replaced. After an outage it returns with an old disk of another member, and the two write.
    /// They must give way to the two real voters. The usual writers rest from the outage on, so the checker excuses no loss.
    async fn revive_retired(&mut self) -> Result<()> {
        let mut members = self.site.members.clone();
        let [retired, old] = [3, 2].map(|among| members.remove(self.rng.below(among) as usize));
        let stays = members.pop().context("a third member")?;
        let held = self.load.hold().await;
        let snapshot = self.snapshot(std::slice::from_ref(&old)).await?.remove(0);
        let old_peers = self.site.machine(&old).peers.clone();
        self.step(format!(
            "the disk of {old} is copied, and {retired} is lost"
        ));
        self.kill(&retired)?;
        self.site.retire(&retired);
        self.site.members.retain(|it| *it != retired);
        drop(held);
        let new = self.site.new_machine(false)?;
        self.add_voter(&new, &stays).await?;
        self.remove_member(&retired, &stays).await?;
        self.wait_until_well().await?;
        let (real, former) = ([stays, new], [old.clone(), retired.clone()]);
        let winning = self.mark(&real).await?;
        tokio::time::sleep(FLOOR_LAG).await;

        let _held = self.load.hold().await;
        self.kill_all(&self.site.members.clone())?;
        self.step(format!(
            "the disk of {old} goes back, and {retired} returns"
        ));
        snapshot.put_back(&self.site.machine(&old).disk)?;
        self.site.machine(&old).peers = old_peers;
        for node in &former {
            self.checker.given_up(node, self.now());
            self.site.start_unchanged(node)?;
        }
        let losing = self.mark(&former).await?;
        tokio::time::sleep(FLOOR_LAG).await;

        if self.rng.percent(50) {
            self.kill_all(&former)?;
            (former.iter()).try_for_each(|node| self.site.start_unchanged(node))?;
        }
        self.start_all(&real)?;
        self.judge_meeting(&real, Rivals { winning, losing })
            .await?;
        self.checker.taken_back(&old, self.now());
        self.require_unready(&retired).await;
        self.terminate(&retired)?;
        self.site.retire(&retired);
        Ok(())
    }

    /// Writes new rows through these nodes by turns, and repeats each until it is acknowledged.
    async fn mark(&mut self, nodes: &[String]) -> Result<Keys> {
        self.step(format!("rows are written through {nodes:?}"));
        let last = MARKS_BELOW - MARKS * i64::try_from(self.steps.len())?;
        let keys = Keys::from_iter(last - MARKS..last);
        for (key, node) in keys.iter().zip(nodes.iter().cycle()) {
            let insert = format!("REPLACE INTO ledger VALUES ({key})");
            let client = self.site.client(node).with_patience(WELL_MAX);
            let began = Instant::now();
            while let Err(why) = client.execute(&insert, &[]).await.rows() {
                self.require_alive(node)?;
                ensure!(
                    began.elapsed() < WELL_MAX,
                    "missed deadline: {node} takes no write: {why}"
                );
                tokio::time::sleep(PERIOD).await;
            }
            tokio::time::sleep(PERIOD).await;
        }
        Ok(keys)
    }

    /// Writes through the members that must win, waits until all follow one primary, and shows the checker what that holds.
    async fn judge_meeting(&mut self, winners: &[String], mut rivals: Rivals) -> Result<()> {
        // A member that has lost wrongly may take no write, which must not hide the wrong winner.
        let written = self.mark(winners).await;
        rivals.winning.extend(written.iter().flatten());
        let select = format!("SELECT id FROM ledger WHERE id < {MARKS_BELOW}");
        let rows = self.execute(&select).await?;
        let live = rows.iter().filter_map(|row| as_integer(&row[0])).collect();
        let history = self.history().await?;
        self.checker.met(&rivals, &live, &history);
        self.step("the histories have met");
        self.disturbed = self.now();
        ensure!(
            !self.checker.has_violated(Rule::RightHistory),
            "the drill cannot go on after that meeting"
        );
        written.map(drop)
    }

    /// A machine that the winning history does not list must stop serving.
    async fn require_unready(&mut self, retired: &str) {
        let began = Instant::now();
        while self.site.client(retired).is_ready().await {
            if began.elapsed() > WELL_MAX {
                let what = format!("{retired} was removed, and stays ready");
                return self.checker.violated(Rule::RightHistory, what);
            }
            tokio::time::sleep(PERIOD).await;
        }
    }

    fn kill_all(&mut self, nodes: &[String]) -> Result<()> {
        self.step(format!("SIGKILL {nodes:?}"));
        nodes.iter().try_for_each(|node| self.kill(node))
    }

    /// Starts those of these members that are down.
    fn start_all(&mut self, nodes: &[String]) -> Result<()> {
        let down = Vec::from_iter(nodes.iter().filter(|it| !self.site.is_up(it)));
        self.step(format!("{down:?} start"));
        down.iter().try_for_each(|node| self.site.start(node))
    }
}
