//! Carries out the membership changes that [`super::membership`] plans.
//!
//! The node that took the request repeats it until it is done. The coordinator takes one step each time and never
//! waits for a member to catch up, so a change does not hold up a failover, and survives a change of coordinator.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use openraft::ChangeMembers;

use super::membership::{self, Change, Cluster, Newcomer, Step};
use super::quorum::MemberId;
use super::wire::{Greeting, Looked, Progress, Question, RECOVERY_ADVICE};
use super::{ANSWER_MAX, Control, Probed, Wish};
use crate::orders::{Outcome, Told};

/// A request that is not done after this time reports what it waits for.
const CHANGE_MAX: Duration = Duration::from_secs(30);
/// A single probe may fail because members are busy.
const NO_QUORUM_MAX: u32 = 3;
/// The pause before a request that waits is repeated.
const PAUSE: Duration = Duration::from_millis(200);
/// No step is based on an older probe.
const PROBE_AGE_MAX: Duration = Duration::from_millis(500);

impl Control {
    /// Changes the membership, from any member. [`Outcome::Failed`] means that the change may be partly made;
    /// repeating the request continues it.
    pub async fn change_membership(&self, change: Change) -> Told {
        if *self.removed.borrow() {
            let removed = format!("{} was removed from the cluster: ask a member", self.name);
            let why = self.outranked().unwrap_or(removed);
            return Told::new(Outcome::Refused, why);
        }
        let mut records = self.records().into_values();
        let removes = match &change {
            Change::Remove { node } if records.any(|r| r.member.name == *node) => Some(node),
            _ => None,
        };
        let (deadline, mut has_begun) = (Instant::now() + CHANGE_MAX, false);
        let mut without_quorum = 0;
        let why = loop {
            let progress = self.request_step(&change).await;
            without_quorum = match progress {
                Progress::NoQuorum(_) => without_quorum + 1,
                _ => 0,
            };
            let why = match progress {
                Progress::Done(text) => {
                    tracing::info!(?change, "the membership change is complete");
                    return Told::new(Outcome::Done, text);
                }
                // The answer to the last step was lost.
                Progress::NotAMember(_) if removes.is_some() => {
                    let node = removes.map_or("", String::as_str);
                    return Told::new(Outcome::Done, format!("{node} is no longer a member"));
                }
                Progress::Refused(why) | Progress::NotAMember(why) => break why,
                Progress::NoQuorum(why) if without_quorum >= NO_QUORUM_MAX => break why,
                Progress::Stepped => {
                    has_begun = true;
                    "the cluster keeps changing".to_owned()
                }
                Progress::InDoubt(why) => {
                    has_begun = true;
                    tokio::time::sleep(PAUSE).await;
                    why
                }
                Progress::Waiting(why) | Progress::NoQuorum(why) => {
                    tokio::time::sleep(PAUSE).await;
                    why
                }
            };
            if Instant::now() >= deadline || self.parts.tasks.stopping().is_cancelled() {
                break why;
            }
        };
        match has_begun {
            false => Told::new(Outcome::Refused, why),
            true => Told::new(
                Outcome::Failed,
                format!(
                    "{why}.\nThe change may be partly made, which is safe: see `tidegate members`, and repeat the \
                     command to finish it"
                ),
            ),
        }
    }

    async fn request_step(&self, change: &Change) -> Progress {
        if self.coordinates() {
            return self.probe_and_step(change.clone()).await;
        }
        let Some((leader, _)) = self.look_at_coordinator().await else {
            return match self.missing_quorum(&self.probe().await) {
                Some(why) => Progress::NoQuorum(why),
                None => Progress::Waiting("the cluster has no coordinator".to_owned()),
            };
        };
        let (url, question) = (self.url(&leader), Question::Change(change.clone()));
        let deadline = self.step_max() * 2 + ANSWER_MAX * 3;
        let answer = self.parts.links.ask(&url, &question, deadline).await;
        answer.unwrap_or_else(|error| Progress::InDoubt(format!("{}: {error}", leader.name)))
    }

    /// On the coordinator. Probes outside its queue, because members that are down make that slow.
    pub(super) async fn probe_and_step(&self, change: Change) -> Progress {
        if !self.coordinates() {
            return Progress::Waiting("the coordinator has changed".to_owned());
        }
        let met = match &change {
            Change::Add { node, url } => match self.meet_newcomer(node, url).await {
                Ok(greeting) => Some((greeting, url.clone())),
                Err(refused) => return refused,
            },
            _ => None,
        };
        let looked = self.probe().await;
        if let Some(why) = self.missing_quorum(&looked) {
            return Progress::NoQuorum(why);
        }
        if let Some((greeting, url)) = met
            .clone()
            .filter(|(met, _)| self.has_lost_its_disk(met, &looked))
        {
            let admitted =
                self.wish(|answer| Wish::Admit(greeting.introduction, Some(url), answer));
            return admitted
                .await
                .map_or_else(Progress::InDoubt, |_| Progress::Stepped);
        }
        let newcomer = met.map(|(greeting, url)| Newcomer {
            id: greeting.introduction.id,
            record: greeting.record(url),
            members: greeting.members,
        });
        let probed = Probed {
            change,
            running: looked.iter().map(|(id, l)| (*id, l.running())).collect(),
            newcomer,
            at: Instant::now(),
        };
        let (answer, answered) = tokio::sync::oneshot::channel();
        let busy = || Progress::Waiting("the coordinator is busy".to_owned());
        match self.wishes.try_send(Wish::Change(Box::new(probed), answer)) {
            Ok(()) => answered.await.unwrap_or_else(|_| busy()),
            Err(_) => busy(),
        }
    }

    async fn meet_newcomer(&self, node: &str, url: &str) -> Result<Greeting, Progress> {
        let greeting = self.who_is_at(url).await.map_err(|why| {
            Progress::Refused(format!(
                "{why}. Start {node} in managed mode first, and give its peer address"
            ))
        })?;
        self.require_own_data(&greeting)
            .await
            .map_err(Progress::Refused)?;
        let (records, members) = (self.records(), &greeting.members);
        let is_left_behind =
            !members.is_empty() && !members.iter().any(|id| records.contains_key(id));
        if is_left_behind && greeting.cluster.is_some() {
            return Err(Progress::Refused(format!(
                "{node} still belongs to this cluster's former members: stop it, delete only control/ from its data \
                 directory, and start it. It then quarantines the writes that only it has"
            )));
        }
        Ok(greeting)
    }

    /// True for a node in no Raft group that has the name of a member, which does not answer.
    fn has_lost_its_disk(&self, node: &Greeting, looked: &BTreeMap<MemberId, Looked>) -> bool {
        let (node, records) = (&node.introduction, self.records());
        let mut named = records
            .iter()
            .filter(|(_, record)| record.member.name == node.name)
            .peekable();
        !node.is_member
            && named.peek().is_some()
            && named.all(|(id, _)| *id != node.id && !looked.contains_key(id))
    }

    /// Says so if the last probes have reached no majority.
    pub(super) fn lost_quorum(&self) -> Option<String> {
        self.outranked()
            .or_else(|| self.missing_quorum(&self.last_answers()))
    }

    pub(super) fn missing_quorum(&self, looked: &BTreeMap<MemberId, Looked>) -> Option<String> {
        let (records, quorum) = (self.records(), self.quorum());
        if records.is_empty() {
            return Some(format!("{} is not a member of a cluster yet", self.name));
        }
        if quorum.is_met(|id| looked.contains_key(&id)) {
            return None;
        }
        let is_down = |id: &MemberId| quorum.contains(*id) && !looked.contains_key(id);
        let down = records.iter().filter(|(id, _)| is_down(id));
        let mut down: Vec<&str> = down.map(|(_, r)| r.member.name.as_str()).collect();
        down.sort_unstable();
        Some(format!(
            "no quorum: {} cannot reach {}, and a change needs a majority of the voters. {RECOVERY_ADVICE}",
            self.name,
            down.join(", ")
        ))
    }

    /// In the coordinator's queue, so that no other change or election runs beside it.
    pub(super) async fn step(&self, probed: Probed) -> Progress {
        if probed.at.elapsed() > PROBE_AGE_MAX {
            return Progress::Waiting("the coordinator is busy".to_owned());
        }
        let change = probed.change.clone();
        let cluster = tokio::time::timeout(self.step_max(), self.committed(probed)).await;
        let Ok(Some(cluster)) = cluster else {
            return Progress::Waiting("the coordinator cannot confirm its quorum".to_owned());
        };
        let is_member = |node: &str| cluster.records.values().any(|r| r.member.name == node);
        let (members, progress) = match membership::next(&change, &cluster) {
            Step::Done(text) => return Progress::Done(text),
            Step::Refuse(why) => {
                return match &change {
                    Change::Remove { node } if !is_member(node) => Progress::NotAMember(why),
                    _ => Progress::Refused(why),
                };
            }
            Step::Wait(why) => return Progress::Waiting(why),
            Step::Resign => return self.resign().await,
            Step::Store(records) => (ChangeMembers::SetNodes(records), Progress::Stepped),
            Step::SetVoters(voters) => (ChangeMembers::ReplaceAllVoters(voters), Progress::Stepped),
            Step::Remove(id) => {
                let (name, tolerance) = (&cluster.records[&id].member.name, cluster.tolerance());
                let done = format!("{name} is no longer a member. {tolerance}");
                (
                    ChangeMembers::RemoveNodes([id].into()),
                    Progress::Done(done),
                )
            }
        };
        tracing::info!(?change, step = ?members, "changing the membership");
        let changed = self.raft.change_membership(members, true);
        match tokio::time::timeout(self.step_max(), changed).await {
            Ok(Ok(_)) => progress,
            Ok(Err(error)) => Progress::InDoubt(error.to_string()),
            Err(_) => Progress::InDoubt("a majority of the voters has not confirmed".to_owned()),
        }
    }

    /// `None` unless this member is the coordinator, and its member list is committed and applied.
    async fn committed(&self, probed: Probed) -> Option<Cluster> {
        let members = self.members().await.ok()?;
        let applied = self.raft.ensure_linearizable().await.ok()?;
        let is_applied =
            applied >= members.listed && self.members().await.ok()?.listed == members.listed;
        is_applied.then(|| Cluster {
            state: self.agreed(),
            quorum: members.quorum,
            records: members.records,
            running: probed.running,
            coordinator: self.id,
            ack: self.asked().ack,
            newcomer: probed.newcomer,
        })
    }

    /// openraft 0.9 cannot transfer leadership, and a leader that loses its vote goes on leading. So it stops sending
    /// heartbeats until the others have elected another. The primary's lease does not depend on it.
    async fn resign(&self) -> Progress {
        let (config, mut metrics) = (self.raft.runtime_config(), self.raft.metrics());
        config.heartbeat(false);
        let replaced = metrics.wait_for(|m| m.current_leader.is_some_and(|id| id != self.id));
        drop(tokio::time::timeout(self.step_max(), replaced).await);
        config.heartbeat(true);
        Progress::Waiting(format!("{} is still the coordinator", self.name))
    }

    /// Longer than a Raft election.
    pub(super) fn step_max(&self) -> Duration {
        (self.terms.lease * 2).max(self.steps(12))
    }
}
