//! Switchovers whose target nobody has named: before a drain or a stop, away from damage, and back to a preferred member.
//!
//! This only chooses whom to ask for. The coordinator carries it out like an operator's switchover, so a choice from
//! outdated answers loses nothing.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tidegate_node::config::ClusterConfig;
use tidegate_node::status::readiness::DISK_FREE_MIN;
use tidegate_node::status::{NodeStatus, State, Verdict};
use tokio_util::sync::CancellationToken;

use super::preference::{Candidacy, SwitchBack};
use super::quorum::MemberId;
use super::wire::{Answer, Looked};
use super::{Control, low_disk_failover, membership};

/// How often a primary looks for a preferred member.
const PERIOD: Duration = Duration::from_millis(250);
/// How often a handover looks at the other members. Statements that wait for a primary are tried again sooner.
const STEP: Duration = Duration::from_millis(100);
/// When a whole cluster is stopped, the others say so by then. A switchover that they cut short would leave no primary to
/// finish the archives.
const SIGNAL_SKEW: Duration = Duration::from_millis(250);

/// A primary looks for damage this often. Each failed handover stops writes for a moment, and doubles the pause.
const DAMAGE_PAUSE_MIN: Duration = Duration::from_millis(500);
const DAMAGE_PAUSE_MAX: Duration = Duration::from_secs(60);

/// True for a replica that has stalled or differs from its primary, also where another state hides that.
pub(crate) fn is_doubtful(status: &NodeStatus) -> bool {
    status.stalled.is_some()
        || status
            .proof
            .as_ref()
            .is_some_and(|it| it.verdict == Verdict::Diverged)
}

/// A member that could take over.
struct Successor {
    id: MemberId,
    name: String,
    candidacy: Candidacy,
}

impl Control {
    /// Applies `cluster.priorities` and `cluster.switch_back_after`. Call it before the node takes a role.
    pub fn prefer(self: &Arc<Self>, config: &ClusterConfig) {
        let priority = config.priorities.get(&self.name).copied();
        self.priority
            .store(priority.unwrap_or(0), Ordering::Relaxed);
        if let Some(after) = config.switch_back_after {
            let (control, stop) = (self.clone(), self.parts.tasks.stopping());
            self.parts.tasks.spawn("switch back", async move {
                stop.run_until_cancelled(control.keep_switching_back(after))
                    .await;
                Ok::<(), Infallible>(())
            });
        }
    }

    pub(super) fn candidacy(&self) -> Candidacy {
        let are_named_ready = self.named().is_none_or(|it| it.is_ready());
        let is_damaged = self.parts.engine.damage().is_some();
        let is_fit = !self.is_unfit() && !is_damaged;
        let is_edited = self.is_edited();
        let status = self.parts.status.borrow();
        let has_space = status.disk.free_bytes >= low_disk_failover::ENOUGH;
        Candidacy {
            priority: self.priority.load(Ordering::Relaxed),
            is_draining: status.draining,
            is_ready: status.state == State::Ready && are_named_ready && is_fit && has_space,
            started_ms: self.started_ms,
            is_damaged,
            is_doubtful: is_doubtful(&status) || is_edited,
            is_last_resort: false,
            is_stalled: false,
            syncs_commits: Some(self.syncs_commits),
        }
    }

    /// True if another program has changed this member's file, and nothing has proven it since. A ready member is
    /// proven, and its probes touch no file.
    pub(super) fn is_edited(&self) -> bool {
        let is_ready = self.parts.status.borrow().state == State::Ready;
        !is_ready && (self.parts.engine.get()).is_some_and(|it| it.edit().is_some())
    }

    /// Has the best of the in-sync replicas lead: an operator's wish, from any member.
    pub async fn move_to_any(&self) -> Result<String, String> {
        self.move_to_best(self.agreed().primary, self.probe().await)
            .await
    }

    /// Hands the role over, and waits until writes no longer depend on this node. `None` if it is not the primary.
    pub async fn step_aside(&self) -> Option<Result<String, String>> {
        if self.agreed().primary != Some(self.id) || *self.removed.borrow() {
            return None;
        }
        if membership::is_paused(&self.records()) {
            return Some(Err("automatic failover is paused".to_owned()));
        }
        tokio::time::sleep(SIGNAL_SKEW).await;
        let looked = self.probe().await;
        if !self
            .quorum()
            .is_met(|id| id != self.id && looked.contains_key(&id))
        {
            return Some(Err("the other members have no quorum without it".to_owned()));
        }
        let (before, answering): (_, Vec<_>) = (self.agreed(), looked.keys().copied().collect());
        let moved = self.move_to_best(Some(self.id), looked).await;
        if self.agreed().epoch > before.epoch || moved.is_ok() {
            // A new epoch begins with only those that were level. This node may be the coordinator that admits the rest.
            let is_settled = || {
                let now = self.agreed();
                let mut expected = answering.iter().filter(|id| before.in_sync.contains(id));
                now.epoch > before.epoch
                    && expected.all(|id| now.in_sync.contains(id))
                    && self.is_attached()
            };
            let deadline = Instant::now() + self.terms.lease;
            while !is_settled() && Instant::now() < deadline {
                tokio::time::sleep(STEP / 4).await;
            }
            tokio::time::sleep(STEP).await;
        }
        Some(moved)
    }

    fn is_attached(&self) -> bool {
        let status = self.parts.status.borrow();
        status.link.as_ref().is_some_and(|link| link.attached)
    }

    /// Tries one after the other. A replica that has just started gets a lease period to join the in-sync set.
    async fn move_to_best(
        &self,
        from: Option<MemberId>,
        mut looked: BTreeMap<MemberId, Looked>,
    ) -> Answer {
        let deadline = Instant::now() + self.terms.lease;
        let mut why =
            "no other member is in sync, has disk space and is not drained: see `tidegate status`"
                .to_owned();
        loop {
            let successors = self.successors(&looked);
            for next in &successors {
                let agreed = self.agreed();
                if agreed.primary != from {
                    return Ok(format!(
                        "another node is the primary in epoch {}",
                        agreed.epoch
                    ));
                }
                if agreed.in_sync.contains(&next.id) {
                    match self.move_to(&next.name, false).await {
                        Ok(text) => return Ok(text),
                        Err(refusal) => why = refusal,
                    }
                }
            }
            if successors.is_empty() || Instant::now() >= deadline {
                return Err(why);
            }
            tokio::time::sleep(STEP).await;
            looked = self.probe().await;
        }
    }

    /// In sync or not, the best first. Among equals that is the one that started last: a rolling restart is done with it.
    fn successors(&self, looked: &BTreeMap<MemberId, Looked>) -> Vec<Successor> {
        let primary = self.agreed().primary;
        let mut all = Vec::new();
        for (id, record) in self.records() {
            let (Some(looked), name) = (looked.get(&id), record.member.name) else {
                continue;
            };
            let candidacy = looked.candidacy;
            let has_space = looked.free_bytes.is_none_or(|free| free >= DISK_FREE_MIN);
            let may_lead = !record.member.is_witness && !record.never_primary && has_space;
            if may_lead && primary != Some(id) && !candidacy.is_draining {
                all.push(Successor {
                    id,
                    name,
                    candidacy,
                });
            }
        }
        all.sort_by_key(|Successor { candidacy: it, .. }| {
            Reverse((!it.is_damaged, it.is_ready, it.priority, it.started_ms))
        });
        all
    }

    /// Hands over whenever this node leads with a faulty copy of any database, and a sound member can take its place.
    pub(super) async fn give_way_when_damaged(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let watching = async {
            let mut pause = DAMAGE_PAUSE_MIN;
            loop {
                tokio::time::sleep(pause).await;
                let heirs = self.heirs();
                if heirs.is_empty() {
                    pause = DAMAGE_PAUSE_MIN;
                } else if let Some(to) = self.sound_successor(&heirs).await {
                    tracing::warn!(to, "a database of the primary is damaged: handing over");
                    if let Err(why) = self.move_to(&to, false).await {
                        tracing::warn!(to, "the handover did not go as asked: {why}");
                        pause = (pause * 2).min(DAMAGE_PAUSE_MAX);
                    }
                }
            }
        };
        stop.run_until_cancelled(watching).await;
        Ok(())
    }

    /// Returns the members that hold what this node's faulty copies should. `default` comes before named databases.
    fn heirs(&self) -> Vec<MemberId> {
        if self.parts.engine.damage().is_none() {
            return self.named().map(|it| it.heirs()).unwrap_or_default();
        }
        let holders = self.agreed().holders();
        holders.into_iter().flat_map(|it| it.members).collect()
    }

    async fn sound_successor(&self, heirs: &[MemberId]) -> Option<String> {
        let agreed = self.agreed();
        if !self.leads_in(agreed.epoch) || membership::is_paused(&self.records()) {
            return None;
        }
        let looked = self.probe().await;
        let next = self.successors(&looked).into_iter().find(|it| {
            heirs.contains(&it.id) && !it.candidacy.is_damaged && !it.candidacy.is_doubtful
        })?;
        self.leads_in(agreed.epoch).then_some(next.name)
    }

    async fn keep_switching_back(&self, after: Duration) {
        let mut back = SwitchBack::new(after);
        loop {
            tokio::time::sleep(PERIOD).await;
            let preferred = self.preferred(&self.last_answers());
            let seen = preferred.map(|it| (it.id, it.candidacy));
            // It may have been drained since the last probe.
            if back.is_due(self.agreed().epoch, seen, Instant::now())
                && let Some(next) = self.preferred(&self.probe().await)
                && seen == Some((next.id, next.candidacy))
            {
                match self.move_to(&next.name, false).await {
                    Ok(text) => tracing::info!("switched back to the preferred member: {text}"),
                    Err(why) => tracing::warn!(
                        to = next.name,
                        "cannot switch back to the preferred member: {why}"
                    ),
                }
            }
        }
    }

    /// On the primary: the member that should lead instead, and could.
    fn preferred(&self, looked: &BTreeMap<MemberId, Looked>) -> Option<Successor> {
        let agreed = self.agreed();
        if !self.leads_in(agreed.epoch) || membership::is_paused(&self.records()) {
            return None;
        }
        let own = self.priority.load(Ordering::Relaxed);
        // One that a member cannot reach would leave that member without a primary.
        let is_reached = |id| looked.values().all(|it| !it.unreached.contains(&id));
        self.successors(looked).into_iter().find(|it| {
            it.candidacy.is_ready
                && it.candidacy.priority > own
                && agreed.in_sync.contains(&it.id)
                && is_reached(it.id)
        })
    }
}
