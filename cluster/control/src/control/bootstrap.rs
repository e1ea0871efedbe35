//! Runs until this member belongs to a Raft group: contacts the others, then forms a group or joins one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tidegate_replica::previous_release::Level;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::founding::{self, Beginning, Introduction, Member};
use super::membership::{Record, Records};
use super::recovery::Intention;
use super::wire::{Answer, Greeting, NOT_COORDINATOR, Question, RECOVERY_ADVICE};
use super::{ANSWER_MAX, Control};

/// The others are asked this often.
const PERIOD: Duration = Duration::from_millis(250);

/// Why this node is in no cluster yet.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Obstacle {
    pub why: String,
    /// A recovery cannot go on until the operator repairs the archive or accepts a further loss.
    pub awaits_decision: bool,
}

impl From<String> for Obstacle {
    fn from(why: String) -> Self {
        Self {
            why,
            awaits_decision: false,
        }
    }
}

/// Runs until this node stops; there is something to do only at its first start.
pub(super) async fn run(control: Arc<Control>, stop: CancellationToken) -> Result<(), Infallible> {
    let begun = async {
        while !control.is_admitted().await {
            let obstacle = control.try_to_begin().await.err();
            let is_new = control.joining.send_replace(obstacle.clone()) != obstacle;
            if let Some(Obstacle { why, .. }) = obstacle.filter(|_| is_new) {
                tracing::info!("not in a cluster yet: {why}");
                control
                    .parts
                    .status
                    .send_modify(|status| status.detail.clone_from(&why));
            }
            tokio::time::sleep(PERIOD).await;
        }
        control.joining.send_replace(None);
    };
    tokio::select! {
        () = begun => stop.cancelled().await,
        () = stop.cancelled() => {}
    }
    Ok(())
}

impl Control {
    /// This member as it introduces itself to a node of this name.
    pub(super) async fn greeting(&self, to: &str) -> Greeting {
        let (introduction, records) = (self.introduction(to).await, self.records());
        let leader = self.raft.metrics().borrow().current_leader;
        let coordinator = leader
            .filter(|id| *id != self.id)
            .and_then(|id| records.get(&id));
        let recovery = self
            .outset
            .intention
            .as_ref()
            .filter(|_| !introduction.is_member);
        Greeting {
            level: Level,
            coordinator: coordinator.map(|record| self.url(&record.member)),
            members: records.into_keys().collect(),
            cluster: self.cluster(),
            recovery: recovery.map(Intention::id),
            held: self.outset.held.clone().filter(|_| !introduction.is_member),
            introduction,
        }
    }

    /// The cluster whose data this node holds.
    pub(super) fn cluster(&self) -> Option<String> {
        Some(self.parts.status.borrow().cluster_id.clone()).filter(|id| !id.is_empty())
    }

    /// The others with which this node would form a Raft group: those of its recovery, or else of its list.
    fn founders(&self) -> Vec<(String, String)> {
        let Some(intention) = &self.outset.intention else {
            return self.addresses.listed().to_vec();
        };
        let others = intention
            .founders
            .iter()
            .filter(|(name, _)| **name != self.name);
        others
            .map(|(name, url)| (name.clone(), url.clone()))
            .collect()
    }

    async fn introduction(&self, to: &str) -> Introduction {
        let members = self.members().await;
        let founders = self.founders();
        let listed = founders.iter().map(|(name, _)| name);
        Introduction {
            id: self.id,
            name: self.name.clone(),
            is_witness: self.is_witness(),
            is_member: members.is_ok_and(|members| !members.all.is_empty()),
            knows_you_at: founders
                .iter()
                .find(|(name, _)| name == to)
                .map(|(_, url)| url.clone()),
            lists: listed.chain([&self.name]).cloned().collect(),
        }
    }

    /// True once a committed list names this member. One that is only in its log can still be discarded.
    async fn is_admitted(&self) -> bool {
        let id = self.id;
        let named = self.raft.with_raft_state(move |state| {
            state.membership_state.committed().get_node(&id).is_some()
        });
        named.await.unwrap_or(false)
    }

    /// Asks again if the coordinator that admitted this member was replaced before that was committed.
    async fn confirm_admission(&self, own: &Introduction) -> Result<(), String> {
        let records = self
            .records()
            .into_values()
            .filter(|record| record.member.name != self.name);
        let known: Vec<_> = records
            .map(|record| (record.member.name.clone(), self.url(&record.member)))
            .collect();
        let mut greetings = self.greet(&known).await;
        greetings.retain(|_, greeting| {
            greeting.introduction.is_member && !greeting.members.contains(&self.id)
        });
        match greetings.is_empty() {
            true => Ok(()),
            false => self.ask_to_join(own, &known, &greetings).await,
        }
    }

    async fn try_to_begin(&self) -> Result<(), Obstacle> {
        let own = self.introduction("").await;
        if own.is_member && self.has_yielded() {
            // It may have been removed on purpose.
            return Err(format!(
                "the history that goes on does not list {}. To take it back, stop it, delete control/ from its data \
                 directory, start it with the present members in cluster.peers, and run `tidegate members add`",
                self.name
            ).into());
        }
        if own.is_member {
            return Ok(self.confirm_admission(&own).await?);
        }
        let (founders, intention) = (self.founders(), self.outset.intention.as_ref());
        let mut greetings = self.greet(&founders).await;
        // The nodes of a recovery go only with each other, and never back to the former group.
        let recovery = intention.map(Intention::id);
        let is_member = |greeting: &Greeting| greeting.introduction.is_member;
        greetings.retain(|_, greeting| {
            greeting.recovery == recovery || recovery.is_none() && is_member(greeting)
        });
        let mut missing = founders
            .iter()
            .filter(|(name, _)| !greetings.contains_key(name));
        if let Some((name, _)) = missing.next().filter(|_| intention.is_some()) {
            return Err(format!(
                "the recovery waits for {name}. If that lasts, repeat `tidegate recover`; if the former members have a \
                 quorum again, stop this node, delete control/ from its data directory, and start it"
            ).into());
        }
        if !greetings.values().any(is_member) {
            let has_met_all = greetings.len() == founders.len();
            if self.outset.expects_group && has_met_all {
                self.has_left.send_replace(true);
            }
            let own = self.outset.held.as_ref().filter(|_| has_met_all);
            if let Some(why) = own.or(greetings
                .values()
                .find_map(|greeting| greeting.held.as_ref()))
            {
                return Err(Obstacle {
                    why: why.clone(),
                    // Without an order to recover, a node is held only until it has looked for a group.
                    awaits_decision: intention.is_some(),
                });
            }
        }
        Ok(self.found_or_join(&own, &founders, &greetings).await?)
    }

    async fn found_or_join(
        &self,
        own: &Introduction,
        founders: &[(String, String)],
        greetings: &BTreeMap<String, Greeting>,
    ) -> Result<(), String> {
        let intention = self.outset.intention.as_ref();
        let answers = greetings.iter();
        let answers = answers.map(|(name, greeting)| (name.clone(), greeting.introduction.clone()));
        let answers = answers.collect();
        let beginning = match intention.and_then(|intention| intention.founders.get(&self.name)) {
            Some(url) if founders.is_empty() => {
                let (name, url, is_witness) = (own.name.clone(), url.clone(), own.is_witness);
                Beginning::Found(
                    [(
                        own.id,
                        Member {
                            name,
                            url,
                            is_witness,
                        },
                    )]
                    .into(),
                )
            }
            _ => founding::begin(own, founders, &answers),
        };
        match beginning {
            Beginning::Wait(why) => Err(why),
            Beginning::Found(members) => {
                let names: Vec<_> = members.values().map(|m| m.name.clone()).collect();
                tracing::info!(members = names.join(", "), "bootstrapping the cluster");
                let records = members.into_iter().map(|(id, member)| {
                    let record = Record {
                        member,
                        ..Record::default()
                    };
                    (id, record)
                });
                let founded = self.raft.initialize(records.collect::<Records>()).await;
                founded.map_err(|error| error.to_string())
            }
            Beginning::Join => self.ask_to_join(own, founders, greetings).await,
        }
    }

    /// Everybody who answers, by the name under which this node lists it.
    async fn greet(&self, nodes: &[(String, String)]) -> BTreeMap<String, Greeting> {
        let mut asking = JoinSet::new();
        for (name, url) in nodes.iter().cloned() {
            let (links, own) = (self.parts.links.clone(), self.name.clone());
            asking.spawn(async move {
                let question = Question::Meet { name: own };
                // No round trip has been measured yet, and a new connection with TLS takes several.
                (name, links.ask(&url, &question, ANSWER_MAX * 2).await)
            });
        }
        let answers = asking.join_all().await;
        let met = answers
            .into_iter()
            .filter_map(|(name, answer)| Some((name, answer.ok()?)));
        met.collect()
    }

    /// Only the coordinator admits, and it may be one that this node does not list.
    async fn ask_to_join(
        &self,
        own: &Introduction,
        greeted: &[(String, String)],
        greetings: &BTreeMap<String, Greeting>,
    ) -> Result<(), String> {
        let members = || {
            greetings
                .iter()
                .filter(|(_, greeting)| greeting.introduction.is_member)
        };
        let listed = greeted
            .iter()
            .filter(|(name, _)| members().any(|(member, _)| member == name));
        let listed = listed.map(|(_, url)| url.clone());
        let mut urls: Vec<String> = listed
            .chain(members().filter_map(|(_, g)| g.coordinator.clone()))
            .collect();
        urls.sort_unstable();
        urls.dedup();
        let mut why = None;
        for url in urls {
            let question = Question::Admit(own.clone());
            let answer: Result<Answer, _> =
                self.parts.links.ask(&url, &question, ANSWER_MAX * 5).await;
            match answer {
                Ok(Ok(_)) => return Ok(()),
                Ok(Err(refusal)) if refusal != NOT_COORDINATOR => why = Some(refusal),
                // Only the coordinator knows the reason.
                _ => {}
            }
        }
        let without_coordinator = members().next().map(|(name, greeting)| {
            let cluster = greeting.cluster.as_deref().unwrap_or("without data");
            format!(
                "{name} is a member of cluster {cluster}, whose coordinator does not answer. {RECOVERY_ADVICE}. If \
                 {name} is left over from a cluster that was replaced, stop it and move its data directory away"
            )
        });
        Err(why.or(without_coordinator).unwrap_or_default())
    }
}
