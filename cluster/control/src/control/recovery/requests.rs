//! The order to recover: asks the survivors, and has each leave its Raft group.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tidegate_node::bodies::admin::RecoveryPlan;
use tidegate_node::identity;
use tidegate_node::status::State;
use tokio::task::JoinSet;

use super::plan::{Archived, Findings, Survivor};
use super::{INTENTION, Intention};
use crate::control::Control;
use crate::control::quorum::MemberId;
use crate::control::wire::{Answer, Question};
use crate::orders::Outcome;
use crate::roles::damage::loses_commits;

/// A node that does not answer within this time is given up.
const SURVEY_MAX: Duration = Duration::from_secs(3);
const SHUTDOWN_MAX: Duration = Duration::from_secs(5);

impl Control {
    /// Plans a recovery, and begins it if its loss is accepted and it is no dry run. `archived_epoch`: the
    /// latest epoch that the archive names.
    pub async fn recover(
        &self,
        archived: Archived,
        archived_epoch: u64,
        accepts_loss: bool,
        is_dry_run: bool,
    ) -> (Outcome, RecoveryPlan) {
        let planned = async {
            let (roster, group) = self.roster()?;
            let mut answers = self.survey(&roster).await?;
            if answers.values().any(|node| node.holds_lease) {
                // A lease outlasts the members that granted it.
                tokio::time::sleep(self.terms.lease).await;
                answers = self.survey(&roster).await?;
            }
            let findings = Findings {
                answers,
                own: self.name.clone(),
                quorum: self.quorum(),
                roster,
                group,
                archived,
                archived_epoch,
                has_databases: self.named().is_some(),
            };
            findings.plan()
        };
        let plan = match planned.await {
            Ok(plan) => plan,
            Err(message) => {
                let refusal = RecoveryPlan {
                    message,
                    ..RecoveryPlan::default()
                };
                return (Outcome::Refused, refusal);
            }
        };
        let (intention, loss) = (plan.intention, plan.loss);
        let account = format!("{}\n{loss}", plan.account);
        let (outcome, message) = if is_dry_run {
            (Outcome::Done, account)
        } else if !accepts_loss {
            let advice = "Nothing was changed. Start a lost member, or repeat the command with --accept-loss";
            (Outcome::Refused, format!("{account}\n{advice}"))
        } else {
            tracing::warn!(
                "recovering from a lost quorum: {}",
                account.replace('\n', "; ")
            );
            match self.begin(&intention).await {
                Ok(_) => (Outcome::Done, account),
                Err(why) => (
                    Outcome::Failed,
                    format!("{account}\n{why}: repeat the command"),
                ),
            }
        };
        let plan = RecoveryPlan {
            message,
            survivors: Some(intention.founders.into_keys().collect()),
            lost: Some(intention.lost.into_keys().collect()),
            loss: Some(loss),
            epoch: Some(intention.first_epoch),
        };
        (outcome, plan)
    }

    /// The addresses and the ids of the members that this node knows: from its group, or from a recovery that has formed
    /// none yet.
    fn roster(&self) -> Result<(BTreeMap<String, String>, BTreeSet<MemberId>), String> {
        let records = self.records();
        if !records.is_empty() {
            let all = records
                .values()
                .map(|r| (r.member.name.clone(), self.url(&r.member)));
            let roster: BTreeMap<_, _> = all.collect();
            if roster.contains_key(&self.name) {
                return Ok((roster, records.into_keys().collect()));
            }
        } else if let Some(Intention {
            founders,
            lost,
            former_ids,
            ..
        }) = self.outset.intention.clone()
        {
            return Ok((
                founders.into_iter().chain(lost).collect(),
                former_ids.into_iter().collect(),
            ));
        }
        Err(format!(
            "{} is not a member of a cluster: send the command to a survivor that is",
            self.name
        ))
    }

    /// Asks the members, and the other listed peers, of which one may be a primary.
    async fn survey(
        &self,
        roster: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, Survivor>, String> {
        let mut nodes: BTreeMap<_, _> = self.addresses.listed().iter().cloned().collect();
        nodes.extend(roster.clone());
        nodes.remove(&self.name);
        let mut asking = JoinSet::new();
        for (name, url) in nodes {
            let links = self.parts.links.clone();
            asking.spawn(async move {
                let answer: Result<Result<Survivor, String>, _> =
                    links.ask(&url, &Question::Survey, SURVEY_MAX).await;
                (name, url, answer)
            });
        }
        let mut answers = BTreeMap::from([(self.name.clone(), self.survivor().await?)]);
        for (name, url, answer) in asking.join_all().await {
            match answer {
                Ok(survivor) => drop(answers.insert(name, survivor?)),
                Err(error) if roster.contains_key(&name) && self.who_is_at(&url).await.is_ok() => {
                    return Err(format!(
                        "{name} is running, but cannot take part ({error}): try again"
                    ));
                }
                Err(_) => {}
            }
        }
        Ok(answers)
    }

    /// What a recovery would find on this node.
    pub(in crate::control) async fn survivor(&self) -> Result<Survivor, String> {
        let busy = || format!("{} is opening its database: try again", self.name);
        let (mut data, mut is_rolled_back) = (None, false);
        if !self.is_witness() {
            let engine = self.parts.engine.get().ok_or_else(busy)?;
            is_rolled_back = engine.rolled_back().is_some() || loses_commits(engine.damage());
            let own = identity::standing(engine).await.map_err(|_| busy())?;
            let reach = (own.history.epoch().get(), own.seq.get());
            data = own.cluster.map(|id| (id.to_string(), reach));
        }
        let status = self.parts.status.borrow().clone();
        let group: BTreeSet<MemberId> = self.records().into_keys().collect();
        let is_member = !group.is_empty();
        Ok(Survivor {
            id: self.id,
            name: self.name.clone(),
            group,
            outranked_by: *self.outranked_by.borrow(),
            holds_lease: self.parts.lease.is_valid(),
            epoch: self.agreed().epoch,
            data,
            is_unsound: is_rolled_back || status.state == State::Diverged,
            heard_of: status.primary_head.map_or(0, |head| head.seq),
            held: self
                .outset
                .held
                .clone()
                .filter(|_| !is_member && !self.outset.expects_group),
        })
    }

    /// This node goes last, so that it can answer, and take the order again if another does not follow.
    async fn begin(&self, intention: &Intention) -> Answer {
        for (name, url) in intention
            .founders
            .iter()
            .filter(|(name, _)| **name != self.name)
        {
            let question = Question::Recover(intention.clone());
            let answer: Result<Answer, _> = self.parts.links.ask(url, &question, SURVEY_MAX).await;
            answer.map_err(|error| format!("{name} did not answer ({error})"))??;
        }
        self.leave_for(intention.clone()).await
    }

    /// Stores the intention, and has the node start again.
    pub(in crate::control) async fn leave_for(&self, intention: Intention) -> Answer {
        if !intention.former_ids.contains(&self.id) {
            return Err(format!("{} has changed since it was asked", self.name));
        }
        let (files, _one) = (self.files.clone(), self.leaving.lock().await);
        let stored =
            tokio::task::spawn_blocking(move || files.replace(INTENTION, &intention)).await;
        let stored = stored.map_err(std::io::Error::other).flatten();
        stored.map_err(|error| {
            format!("{} cannot write to its data directory ({error})", self.name)
        })?;
        self.has_left.send_replace(true);
        Ok(String::new())
    }

    /// Ends when this member has left its group for a recovery, or its log after a fork. The node must then stop, and start again.
    pub async fn left(&self) {
        // The sender lives in self.
        self.has_left
            .subscribe()
            .wait_for(|has_left| *has_left)
            .await
            .ok();
    }

    /// After the node has stopped: nothing of this member writes to `control/` any more.
    pub async fn close(&self) {
        drop(tokio::time::timeout(SHUTDOWN_MAX, self.raft.shutdown()).await);
        let files = self.files.clone();
        tokio::task::spawn_blocking(move || files.close())
            .await
            .ok();
    }
}
