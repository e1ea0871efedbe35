//! Every member probes every other one. That tells who is down, why no primary is elected, and whether this member
//! was removed: Raft sends nothing to a removed member, not even the entry that removes it.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::founding::Member;
use super::membership::{self, Records};
use super::quorum::{MemberId, Quorum};
use super::wire::{Looked, Word, WordCall};
use super::{ANSWER_MAX, Control};

const PERIOD: Duration = Duration::from_secs(1);

impl Control {
    /// Probes until this node stops.
    pub(super) async fn keep_probing(
        self: Arc<Self>,
        stop: CancellationToken,
    ) -> Result<(), Infallible> {
        let probing = async {
            loop {
                let members = self.records().into_keys();
                let mut looked = self.probe().await;
                self.note_removal(&looked);
                let probes = members.map(|id| (id, looked.remove(&id)));
                self.probes.send_replace(probes.collect());
                tokio::time::sleep(PERIOD).await;
            }
        };
        stop.run_until_cancelled(probing).await;
        Ok(())
    }

    /// The members that answer, this one included.
    pub(super) async fn probe(&self) -> BTreeMap<MemberId, Looked> {
        let mut asking = JoinSet::new();
        for (id, record) in self.records() {
            if id != self.id {
                let looked = self.look_at(id, &record.member);
                asking.spawn(async move { Some((id, looked.await?)) });
            }
        }
        let others = asking.join_all().await.into_iter().flatten();
        let own = self.looked(self.agreed().epoch);
        others.chain([(self.id, own)]).collect()
    }

    pub(super) fn look_at(
        &self,
        to: MemberId,
        member: &Member,
    ) -> impl Future<Output = Option<Looked>> + use<> {
        let (links, url) = (self.parts.links.clone(), self.url(member));
        let epoch = self.agreed().epoch;
        let call = WordCall::Look { epoch };
        async move { links.ask(&url, &Word { to, call }, ANSWER_MAX).await.ok() }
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
        let has_changed = self
            .removed
            .send_if_modified(|known| std::mem::replace(known, is_removed) != is_removed);
        if has_changed && is_removed {
            tracing::warn!("this node was removed from the cluster, and stops replicating");
        }
    }

    /// Adds to `control` of `/status` what `ControlStatus` has no fields for: new ones would break programs that
    /// construct it.
    pub fn add_to_status(&self, control: &mut Value) {
        if !control.is_object() {
            return;
        }
        let (records, probes) = (self.records(), self.probes.borrow().clone());
        let members = control["members"].as_array_mut();
        for member in members.into_iter().flatten() {
            let named = records
                .iter()
                .filter(|(_, r)| member["node"] == r.member.name);
            let never_primary = named.clone().any(|(_, record)| record.never_primary);
            let answers = named.filter_map(|(id, _)| probes.get(id).map(Option::is_some));
            member["reachable"] = json!(answers.max());
            member["never_primary"] = json!(never_primary);
        }
        let mut answers = probes.values().flatten();
        control["no_primary"] = json!(answers.find_map(|looked| looked.no_primary.as_ref()));
        control["failover_paused"] = json!(membership::is_paused(&records));
        control["joining"] = json!(*self.joining.borrow());
        control["removed"] = json!(*self.removed.borrow());
    }
}
