//! Runs until this member belongs to a Raft group: contacts the others, then forms a group or joins one.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::founding::{self, Beginning, Introduction};
use super::membership::{LEVEL, Record, Records};
use super::wire::{Answer, Greeting, NOT_COORDINATOR, Question};
use super::{ANSWER_MAX, Control};

/// The others are asked this often.
const PERIOD: Duration = Duration::from_millis(250);
const NO_ANSWER: &str = "no member of the cluster answers";

/// Runs until this node stops; there is something to do only at its first start.
pub(super) async fn run(control: Arc<Control>, stop: CancellationToken) -> Result<(), Infallible> {
    let begun = async {
        let mut told = String::new();
        while !control.raft.is_initialized().await.unwrap_or(false) {
            if let Err(why) = control.try_to_begin().await
                && why != told
            {
                tracing::info!("not in a cluster yet: {why}");
                control
                    .parts
                    .status
                    .send_modify(|status| status.detail.clone_from(&why));
                control.joining.send_replace(Some(why.clone()));
                told = why;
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
        Greeting {
            introduction: self.introduction(to).await,
            level: LEVEL,
            members: self.records().into_keys().collect(),
        }
    }

    async fn introduction(&self, to: &str) -> Introduction {
        let members = self.members().await;
        let listed = self.peers.iter().map(|(name, _)| name);
        Introduction {
            id: self.id,
            name: self.name.clone(),
            is_witness: self.is_witness(),
            is_member: members.is_ok_and(|members| !members.all.is_empty()),
            knows_you_at: self.listed_at(to),
            lists: listed.chain([&self.name]).cloned().collect(),
        }
    }

    async fn try_to_begin(&self) -> Result<(), String> {
        let own = self.introduction("").await;
        let greetings = self.meet().await;
        let answers = greetings.iter();
        let answers = answers.map(|(name, greeting)| (name.clone(), greeting.introduction.clone()));
        let answers = answers.collect();
        match founding::begin(&own, &self.peers, &answers) {
            Beginning::Wait(why) => Err(why),
            Beginning::Found(members) => {
                let names: Vec<_> = members.values().map(|m| m.name.clone()).collect();
                tracing::info!(members = names.join(", "), "bootstrapping the cluster");
                let records = members.into_iter().map(|(id, member)| {
                    let record = Record {
                        level: greetings.get(&member.name).map_or(LEVEL, |g| g.level),
                        member,
                        ..Record::default()
                    };
                    (id, record)
                });
                let founded = self.raft.initialize(records.collect::<Records>()).await;
                founded.map_err(|error| error.to_string())
            }
            Beginning::Join => self.ask_to_join(&own, &answers).await,
        }
    }

    /// Everybody who answers, by the name under which this node lists it.
    async fn meet(&self) -> BTreeMap<String, Greeting> {
        let mut asking = JoinSet::new();
        for (name, url) in self.peers.clone() {
            let (links, own) = (self.parts.links.clone(), self.name.clone());
            asking.spawn(async move {
                let question = Question::Meet { name: own };
                (name, links.ask(&url, &question, ANSWER_MAX).await)
            });
        }
        let answers = asking.join_all().await;
        let met = answers
            .into_iter()
            .filter_map(|(name, answer)| Some((name, answer.ok()?)));
        met.collect()
    }

    async fn ask_to_join(
        &self,
        own: &Introduction,
        answers: &BTreeMap<String, Introduction>,
    ) -> Result<(), String> {
        let mut why = NO_ANSWER.to_owned();
        for (name, url) in &self.peers {
            if !answers.get(name).is_some_and(|peer| peer.is_member) {
                continue;
            }
            let question = Question::Admit(own.clone());
            let answer = self.parts.links.ask(url, &question, ANSWER_MAX * 5).await;
            let answer: Answer = answer.unwrap_or_else(|error| Err(error.to_string()));
            match answer {
                Ok(_) => return Ok(()),
                // Only the coordinator knows the reason.
                Err(refusal) if refusal == NOT_COORDINATOR && why != NO_ANSWER => {}
                Err(refusal) => why = refusal,
            }
        }
        Err(why)
    }
}
