//! Every member probes every other one. That tells who is down, why no primary is elected, whether the others can dial
//! this member, and whether it was removed: Raft sends nothing to a removed member, not even the entry that removes it.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_node::bodies::status::{ProbedControl, ProbedMember, Status};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::founding::Member;
use super::membership::{self, Records};
use super::quorum::{MemberId, Quorum};
use super::reach::{Fitness, Reach};
use super::wire::{Looked, Word, WordCall};
use super::{ANSWER_MAX, Control};

const PERIOD: Duration = Duration::from_secs(1);
/// A member that is cut off says so with each of its probes, which take two periods at most.
const CUT_OFF_FOR: Duration = Duration::from_secs(5);

impl Control {
    /// Probes until this node stops.
    pub(super) async fn keep_probing(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let probing = async {
            let mut reach = Reach::default();
            loop {
                let members = self.records().into_keys();
                let mut looked = self.probe().await;
                self.note_removal(&looked);
                self.note_primary(&looked);
                if let Some(epoch) = looked
                    .values()
                    .filter_map(|looked| looked.outranked_by)
                    .max()
                {
                    self.meet(epoch, "a member");
                }
                let reports = looked
                    .iter()
                    .map(|(id, looked)| (*id, looked.unreached.contains(&self.id)));
                self.note_fitness(reach.judge(
                    self.id,
                    &self.quorum(),
                    &reports.collect(),
                    Instant::now(),
                ));
                let probes = members.map(|id| (id, looked.remove(&id)));
                self.probes.send_replace(probes.collect());
                self.note_outlook();
                tokio::time::sleep(PERIOD).await;
            }
        };
        stop.run_until_cancelled(probing).await;
        Ok(())
    }

    /// The members that answer, this one included. What a member of another history says has no meaning here.
    pub(super) async fn probe(&self) -> BTreeMap<MemberId, Looked> {
        let mut asking = JoinSet::new();
        for (id, record) in self.records() {
            if id != self.id {
                let looked = self.look_at(id, &record.member);
                asking.spawn(async move { Some((id, looked.await?)) });
            }
        }
        let others = asking.join_all().await.into_iter().flatten();
        let others =
            others.filter(|(_, it)| it.outranked_by.is_some() || !self.meets_rival(&it.trail));
        self.refresh_report().await;
        let own = self.looked(self.agreed().epoch);
        others.chain([(self.id, own)]).collect()
    }

    pub(super) fn look_at(
        &self,
        to: MemberId,
        member: &Member,
    ) -> impl Future<Output = Option<Looked>> + use<> {
        let (links, addresses, member) = (
            self.parts.links.clone(),
            self.addresses.clone(),
            member.clone(),
        );
        let is_cut_off = self.is_unfit() && !*self.removed.borrow();
        let (epoch, cut_off) = (self.agreed().epoch, is_cut_off.then_some(self.id));
        let word = Word {
            to,
            call: WordCall::Look {
                epoch,
                cut_off,
                trail_end: Some(self.applied.borrow().trail.end()),
            },
        };
        async move {
            for url in addresses.all_of(&member) {
                if let Some(looked) = links.probe(&url, &word, ANSWER_MAX).await {
                    addresses.answered(&member, &url);
                    return Some(looked);
                }
            }
            None
        }
    }

    /// The members that answered the last probe.
    pub(super) fn last_answers(&self) -> BTreeMap<MemberId, Looked> {
        let probes = self.probes.borrow().clone();
        probes
            .into_iter()
            .filter_map(|(id, looked)| Some((id, looked?)))
            .collect()
    }

    /// Returns the latest epoch that a member knew to be granted at the last probe.
    pub(super) fn latest_grant(&self) -> u64 {
        let probes = self.probes.borrow();
        let grants = probes.values().flatten().filter_map(|it| it.primary);
        grants.map(|(epoch, _)| epoch).max().unwrap_or(0)
    }

    /// The members that the last probe did not reach.
    pub(super) fn unreached(&self) -> BTreeSet<MemberId> {
        let probes = self.probes.borrow();
        probes
            .iter()
            .filter(|(_, looked)| looked.is_none())
            .map(|(id, _)| *id)
            .collect()
    }

    pub(super) fn note_cut_off(&self, member: MemberId) {
        if self.records().contains_key(&member) {
            let mut all = self.cut_off.lock();
            all.insert(member, Instant::now());
        }
    }

    /// True while a member says that no majority can dial it.
    pub(super) fn is_cut_off(&self, member: MemberId) -> bool {
        let all = self.cut_off.lock();
        all.get(&member)
            .is_some_and(|said| said.elapsed() < CUT_OFF_FOR)
    }

    /// `reached`: what follows from the others' probes alone.
    pub(super) fn note_fitness(&self, reached: Fitness) {
        let mut was = reached;
        self.fitness.send_if_modified(|known| {
            // Read under the lock, so that no late probe undoes a removal.
            let now = if *self.removed.borrow() {
                Fitness::Unfit
            } else {
                reached
            };
            was = std::mem::replace(known, now);
            was != now
        });
        if let Some(why) = self.unreachable().filter(|_| was != Fitness::Unfit) {
            tracing::error!("{why}");
        }
    }

    /// Says so if this member dials the others, and no majority of them can dial it.
    fn unreachable(&self) -> Option<String> {
        (self.is_unfit() && !*self.removed.borrow()).then(|| {
            format!(
                "no majority can dial {name}, so it neither leads nor coordinates. Check its peer port and their \
                 cluster.peers; if it has moved, run `tidegate members add {name} PEER_URL`",
                name = self.name
            )
        })
    }

    /// The members in this one's log. Unlike `members`, it does not wait for Raft, whose disk may hang.
    pub(super) fn records(&self) -> Records {
        let list = self.raft.metrics().borrow().membership_config.clone();
        list.nodes().map(|(id, r)| (*id, r.clone())).collect()
    }

    /// Their voters.
    pub(super) fn quorum(&self) -> Quorum {
        let list = self.raft.metrics().borrow().membership_config.clone();
        Quorum::new(list.membership().get_joint_config().clone())
    }

    /// The log index and the ids of this member's list, if that is committed.
    pub(super) fn committed_list(&self) -> Option<(u64, BTreeSet<MemberId>)> {
        let metrics = self.raft.metrics().borrow().clone();
        let list = metrics.membership_config;
        let entry = (*list.log_id()).filter(|entry| Some(*entry) <= metrics.last_applied)?;
        Some((entry.index, list.nodes().map(|(id, _)| *id).collect()))
    }

    /// This member is removed if the newest committed list lacks it, and is newer than its own.
    fn note_removal(&self, looked: &BTreeMap<MemberId, Looked>) {
        let own = self.raft.metrics().borrow().membership_config.clone();
        let others = looked.iter().filter(|(id, _)| **id != self.id);
        let lists = others.filter_map(|(_, looked)| looked.members.as_ref());
        let Some((index, members)) = lists.max_by_key(|(index, _)| *index) else {
            return;
        };
        // A member that joins first replays lists that do not name it.
        let is_removed = own.membership().get_node(&self.id).is_some()
            && own.log_id().is_some_and(|entry| entry.index < *index)
            && !members.contains(&self.id);
        let has_changed = self.removed.send_if_modified(|known| {
            self.outranked_by.borrow().is_none()
                && std::mem::replace(known, is_removed) != is_removed
        });
        if has_changed && is_removed {
            tracing::warn!("this node was removed from the cluster, and stops replicating");
        }
    }

    /// Says so if the primary's committed list lacked this member at the last probe.
    pub(super) fn unlisted(&self) -> Option<String> {
        let (primary, probes) = (self.latest().primary?, self.probes.borrow());
        let (_, members) = probes.get(&primary)?.as_ref()?.members.as_ref()?;
        (!members.contains(&self.id)).then(|| {
            "the primary does not list this node as a member: stop it, or run `tidegate members add`".to_owned()
        })
    }

    /// Adds to `control` of `/status` what `ControlStatus` has no fields for.
    pub fn add_to_status(&self, status: &mut Status) {
        let Some(control) = &mut status.control else {
            return;
        };
        let (records, probes) = (self.records(), self.probes.borrow().clone());
        for member in &mut control.members {
            let named = records.iter().filter(|(_, r)| member.node == r.member.name);
            let never_primary = named.clone().any(|(_, record)| record.never_primary);
            let candidacy = named
                .clone()
                .find_map(|(id, _)| Some(probes.get(id)?.as_ref()?.candidacy));
            let pace = named
                .clone()
                .find_map(|(id, _)| Some(&probes.get(id)?.as_ref()?.pace));
            let round_trip = self.parts.links.round_trip(&member.url);
            let answers = named.filter_map(|(id, _)| probes.get(id).map(Option::is_some));
            member.probed = Some(ProbedMember {
                reachable: answers.max(),
                sync_seconds: pace.and_then(|it| Some(it.store?.as_secs_f64() / 2.0)),
                round_trip_seconds: round_trip.as_ref().map(Duration::as_secs_f64),
                never_primary,
                priority: candidacy.map(|it| it.priority),
                damaged: candidacy.map(|it| it.is_damaged),
            });
        }
        let mut answers = probes.values().flatten();
        let joining = self.joining.borrow().clone();
        let (outranked, unreachable) = (self.outranked(), self.unreachable());
        control.probed = Some(ProbedControl {
            no_primary: self
                .stand_off()
                .or_else(|| answers.find_map(|looked| looked.no_primary.clone())),
            stand_off: self.stand_off().is_some(),
            failover_paused: membership::is_paused(&records),
            awaits_decision: joining.as_ref().is_some_and(|it| it.awaits_decision),
            joining: joining.map(|it| it.why),
            outranked,
            unreachable,
            removed: *self.removed.borrow(),
        });
    }
}
