//! Lets nodes in that have no part in the consensus.
//!
//! One whose disk was replaced takes the place of its former self; one that is new follows, and has
//! no vote. It takes several commits, and the member that leads the consensus may be lost between two of
//! them; the newcomer belongs to it by then and does not ask again. So the member that leads next finishes
//! what it finds begun.

use std::collections::BTreeSet;

use openraft::ChangeMembers;

use super::founding::{self, Introduction, Unfinished};
use super::membership::{self, Record};
use super::quorum::MemberId;
use super::wire::{Answer, Greeting, Question};
use super::{ANSWER_MAX, Control};

impl Control {
    /// See the module's head. On the member that leads the consensus. `given`: the address that an operator names.
    pub(super) async fn admit(&self, newcomer: &Introduction, given: Option<String>) -> Answer {
        let members = self.members().await?;
        if members.all.contains_key(&newcomer.id) {
            return Ok("already a member".to_owned());
        }
        let (name, former) = (&newcomer.name, members.named(&newcomer.name));
        // Nobody is asked to list a node again that was a member before.
        let known = former.map(|(_, former)| self.url(former));
        let url = given.or(known).or(self.addresses.listed_at(name)).ok_or_else(|| {
            format!(
                "{} does not list {name} in its cluster.peers: run `tidegate members add {name} PEER_URL`",
                self.name
            )
        })?;
        let found = self.who_is_at(&url).await?;
        if found.introduction.id != newcomer.id {
            return Err(format!(
                "another node with the name {} answers at {url}: give each its own node.id",
                found.introduction.name
            ));
        }
        self.require_own_data(&found).await?;
        let is_new = former.is_none();
        let record = Record {
            never_primary: former.is_some_and(|(id, _)| members.is_never_primary(id)),
            failover_paused: membership::is_paused(&members.records),
            ..found.record(url)
        };
        let added = self.raft.add_learner(newcomer.id, record, false).await;
        added.map_err(|error| error.to_string())?;
        if is_new {
            tracing::info!(node = newcomer.name, "a new member joined");
            return Ok("admitted".to_owned());
        }
        self.give_place(newcomer.id).await?;
        Ok("admitted in place of the earlier member of that name".to_owned())
    }

    /// Takes out a member that will not come back; one without a vote gets its vote. On the member
    /// that leads the consensus.
    pub(super) async fn take_out(&self, name: &str) -> Answer {
        let members = self.members().await?;
        let (id, member) = members
            .named(name)
            .ok_or_else(|| format!("no member is named {name}"))?;
        let at_its_address = self.who_is_at(&self.url(member)).await;
        if at_its_address.is_ok_and(|found| found.introduction.id == id) {
            return Err(format!(
                "{name} is running, and would join again at once: stop it first"
            ));
        }
        if self.agreed().in_sync.contains(&id) {
            return Err(format!(
                "{name} may hold acknowledged writes that no other member has. The primary removes it from the \
                 in-sync set as soon as others hold them: try again in a moment"
            ));
        }
        if !members.quorum.contains(id) {
            let alone = ChangeMembers::RemoveNodes(BTreeSet::from([id]));
            self.change(alone).await?;
            return Ok(format!("{name} is no longer a member"));
        }
        let (voters, others): (BTreeSet<_>, BTreeSet<_>) = members
            .all
            .keys()
            .filter(|member| **member != id)
            .partition(|member| members.quorum.contains(**member));
        let heir = others.iter().find(|id| !members.is_never_primary(**id));
        let heir = heir.ok_or_else(|| {
            format!(
                "{name} is a voter, and no other member can take its vote: use `tidegate members add`, `promote` \
                 and `remove`"
            )
        })?;
        let heirs_name = members.all[heir].name.clone();
        self.change(ChangeMembers::ReplaceAllVoters(
            voters.into_iter().chain([*heir]).collect(),
        ))
        .await?;
        Ok(format!(
            "{name} is no longer a member, and {heirs_name} has its vote"
        ))
    }

    /// Finishes what a former leader of the consensus had begun.
    pub(super) async fn finish_changes(&self) -> Result<(), String> {
        let members = self.members().await?;
        match founding::unfinished(&members.all, members.quorum.sets()) {
            None => Ok(()),
            Some(Unfinished::Voters(voters)) => {
                // A member that loses its vote may be meant to stay as a read replica.
                let voters = ChangeMembers::ReplaceAllVoters(voters);
                let changed = self.raft.change_membership(voters, true).await;
                changed.map(drop).map_err(|error| error.to_string())
            }
            Some(Unfinished::Twins(twin)) => {
                for (id, member) in members.all.iter().filter(|(_, m)| m.name == twin.name) {
                    for url in self.addresses.all_of(member) {
                        if self
                            .who_is_at(&url)
                            .await
                            .is_ok_and(|found| found.introduction.id == *id)
                        {
                            return self.give_place(*id).await;
                        }
                    }
                }
                Err(format!("no member named {} answers", twin.name))
            }
        }
    }

    /// Has a member take the place of all others of its name.
    async fn give_place(&self, id: MemberId) -> Result<(), String> {
        let members = self.members().await?;
        let name = members.all.get(&id).map(|member| member.name.clone());
        let name = name.ok_or("it is no longer a member")?;
        let twins = members.all.iter().filter(|(_, m)| m.name == name);
        let former: BTreeSet<MemberId> =
            twins.map(|(twin, _)| *twin).filter(|t| *t != id).collect();
        let (with_vote, without): (BTreeSet<_>, BTreeSet<_>) = former
            .into_iter()
            .partition(|former| members.quorum.contains(*former));
        if !with_vote.is_empty() {
            let voters = members.all.keys().copied();
            let stay = voters.filter(|v| members.quorum.contains(*v) && !with_vote.contains(v));
            let voters = stay.chain([id]).collect();
            self.change(ChangeMembers::ReplaceAllVoters(voters)).await?;
        }
        if !without.is_empty() {
            self.change(ChangeMembers::RemoveNodes(without)).await?;
        }
        tracing::warn!(
            node = name,
            "a member came back without its data: it rejoins as a new member"
        );
        Ok(())
    }

    async fn change(&self, change: ChangeMembers<MemberId, Record>) -> Result<(), String> {
        let changed = self.raft.change_membership(change, false).await;
        changed.map(drop).map_err(|error| error.to_string())
    }

    /// An error if a newcomer holds the data of another cluster, which it would never replicate into.
    pub(super) async fn require_own_data(&self, newcomer: &Greeting) -> Result<(), String> {
        let Some(theirs) = &newcomer.cluster else {
            return Ok(());
        };
        let primary = self
            .agreed()
            .primary
            .and_then(|id| self.records().remove(&id));
        let ours = match (self.cluster(), primary) {
            (None, Some(primary)) => self.who_is_at(&self.url(&primary.member)).await?.cluster,
            (ours, _) => ours,
        };
        match ours.filter(|ours| ours != theirs) {
            None => Ok(()),
            Some(ours) => Err(format!(
                "{} holds the data of cluster {theirs}, not of {ours}: start it with an empty data directory",
                newcomer.introduction.name
            )),
        }
    }

    /// Two nodes may have one name; where it is dialled one of them answers.
    pub(super) async fn who_is_at(&self, url: &str) -> Result<Greeting, String> {
        let question = Question::Meet {
            name: self.name.clone(),
        };
        let found = self.parts.links.ask(url, &question, ANSWER_MAX).await;
        found.map_err(|error| format!("cannot reach {url}: {error}"))
    }
}
