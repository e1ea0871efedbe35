//! Decides whether a recovery may begin, who takes part, and what it loses. Pure.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Intention, beyond, next_generation};
use crate::control::quorum::{MemberId, Quorum};

/// What a node says of itself to the one that plans a recovery.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Survivor {
    pub id: MemberId,
    pub name: String,
    /// The members of its Raft group; none if it belongs to no group.
    pub group: BTreeSet<MemberId>,
    /// The epoch of a recovery that has left it behind.
    pub outranked_by: Option<u64>,
    pub holds_lease: bool,
    /// The latest epoch that it knows its group to have granted.
    pub epoch: u64,
    /// The cluster of its data, and the epoch and position where that ends.
    pub data: Option<(String, (u64, u64))>,
    /// That data was rolled back or has diverged, so no first election would count it.
    pub is_unsound: bool,
    /// The highest position that it knows a primary to have had.
    pub heard_of: u64,
    /// Why an earlier attempt waits.
    pub held: Option<String>,
}

/// What the backup destination holds of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Archived {
    /// No destination is set.
    Nothing,
    /// Why it cannot be read.
    Unreadable(String),
    /// Its latest state.
    Until {
        /// The epoch and position of that state.
        reach: (u64, u64),
        /// When it was committed, for people.
        time: String,
    },
}

/// The cluster as the node that takes the order finds it.
pub(super) struct Findings {
    /// That node.
    pub own: String,
    /// The members that it knows, with their addresses.
    pub roster: BTreeMap<String, String>,
    /// The ids of the group that has lost its quorum.
    pub group: BTreeSet<MemberId>,
    pub quorum: Quorum,
    /// Those that answered, and other peers that did.
    pub answers: BTreeMap<String, Survivor>,
    pub archived: Archived,
    /// The latest epoch that the archive names.
    pub archived_epoch: u64,
    /// Their archives may be ahead where that of `default` is not.
    pub has_databases: bool,
}

/// A recovery that can begin.
pub(super) struct Plan {
    pub intention: Intention,
    /// What it does, for people.
    pub account: String,
    /// What it loses or may lose. The lost members were a majority, and may have gone on by themselves, so no survivor can
    /// know that this is nothing.
    pub loss: String,
}

impl Findings {
    pub fn plan(&self) -> Result<Plan, String> {
        let survivors = self.survivors();
        self.require_emergency(&survivors)?;
        let (best, reach) = furthest(&survivors)?;
        let epochs = survivors
            .values()
            .map(|s| s.epoch.max(s.outranked_by.unwrap_or(0)));
        let known = epochs
            .chain([reach.0, self.archived_epoch])
            .max()
            .unwrap_or(0);
        let roster = self.roster.clone().into_iter();
        let (founders, lost): (BTreeMap<_, _>, BTreeMap<_, _>) =
            roster.partition(|(name, _)| survivors.contains_key(name));
        let mut account = format!(
            "survivors: {}\nlost: {}\n",
            described(&survivors),
            names(lost.keys())
        );
        let held = survivors
            .values()
            .find_map(|survivor| survivor.held.as_ref());
        let (line, end, catches_up) = match &self.archived {
            Archived::Nothing => ("there is no archive".to_owned(), reach, false),
            Archived::Unreadable(why) => {
                (format!("the archive cannot be read: {why}"), reach, true)
            }
            Archived::Until { reach: end, time } if *end > reach => {
                let line = format!(
                    "the archive reaches position {} ({time}), and {best} catches up from it",
                    end.1
                );
                (line, *end, true)
            }
            Archived::Until { reach: end, .. } if self.has_databases => (
                format!(
                    "the archive of `default` ends at position {}, which {best} holds; it catches up from those of the named databases",
                    end.1
                ),
                reach,
                true,
            ),
            Archived::Until { reach: end, .. } => (
                format!("the archive ends at position {}, which {best} holds", end.1),
                reach,
                false,
            ),
        };
        account += &line;
        let heard_of = survivors
            .values()
            .map(|survivor| survivor.heard_of)
            .max()
            .unwrap_or(0);
        let later = beyond(end);
        let loss = match held {
            Some(why) => format!(
                "{why}. Commits after position {} would then be lost",
                reach.1
            ),
            None if heard_of > end.1 => {
                format!("{later} are lost: the primary had reached position {heard_of} at least")
            }
            None => format!(
                "{later}, if any, are lost: the survivors cannot know whether there were some"
            ),
        };
        let intention = Intention {
            by: self.own.clone(),
            founders,
            lost,
            former_ids: survivors.values().map(|survivor| survivor.id).collect(),
            first_epoch: next_generation(known),
            catches_up: catches_up.then(|| best.to_owned()),
            must_reach: (held.is_none() && catches_up).then_some(end),
        };
        Ok(Plan {
            intention,
            account,
            loss,
        })
    }

    /// The members that answer, and nodes that have replaced one and belong to no group.
    fn survivors(&self) -> BTreeMap<&String, &Survivor> {
        let is_ours = |(name, node): &(&String, &Survivor)| {
            // It may have joined after this node last heard, so its own id need not be known here.
            let is_stranger = !node.group.is_empty() && node.group.is_disjoint(&self.group);
            self.roster.contains_key(*name) && node.name == **name && !is_stranger
        };
        self.answers.iter().filter(is_ours).collect()
    }

    fn require_emergency(&self, survivors: &BTreeMap<&String, &Survivor>) -> Result<(), String> {
        let votes = |id| {
            survivors
                .values()
                .any(|node| node.id == id && node.outranked_by.is_none())
        };
        if !self.quorum.sets().is_empty() && self.quorum.is_met(votes) {
            return Err(
                "the cluster has a quorum, and needs no recovery. If it elects no primary, `tidegate members` says why"
                    .to_owned(),
            );
        }
        let own = self
            .answers
            .get(&self.own)
            .and_then(|own| own.data.as_ref());
        let is_kin =
            |node: &Survivor| node.data.as_ref().map(|(id, _)| id) == own.map(|(id, _)| id);
        match self
            .answers
            .values()
            .find(|node| node.holds_lease && is_kin(node))
        {
            None => Ok(()),
            Some(primary) => Err(format!(
                "{} is the primary, so the cluster has a quorum: {} was cut off from it, or left behind",
                primary.name, self.own
            )),
        }
    }
}

/// The survivor whose data reaches furthest.
fn furthest<'a>(
    survivors: &BTreeMap<&'a String, &Survivor>,
) -> Result<(&'a str, (u64, u64)), String> {
    if let Some(node) = survivors.values().find(|node| node.is_unsound) {
        return Err(format!(
            "the data of {} was rolled back, or differs from its primary's: stop it and move its data directory away. \
             If it is the only survivor, replace the cluster from the archive with `tidegate restore`",
            node.name
        ));
    }
    let with_data = || {
        survivors
            .iter()
            .filter_map(|(name, node)| Some((name.as_str(), node.data.as_ref()?)))
    };
    let clusters: BTreeSet<&String> = with_data().map(|(_, (cluster, _))| cluster).collect();
    if clusters.len() > 1 {
        let each: Vec<String> = with_data()
            .map(|(name, (cluster, _))| format!("{name} of {cluster}"))
            .collect();
        return Err(format!(
            "the survivors hold data of different clusters ({}): stop the wrong ones first",
            each.join(", ")
        ));
    }
    let best = with_data().min_by_key(|(_, (_, reach))| std::cmp::Reverse(*reach));
    best.map(|(name, (_, reach))| (name, *reach))
        .ok_or_else(|| {
            "no survivor holds data: replace the cluster from the archive with `tidegate restore`"
                .to_owned()
        })
}

fn described(survivors: &BTreeMap<&String, &Survivor>) -> String {
    let each = survivors.iter().map(|(name, node)| match &node.data {
        Some((_, (_, position))) => format!("{name} at position {position}"),
        None => format!("{name} without data"),
    });
    each.collect::<Vec<_>>().join(", ")
}

fn names<'a>(all: impl Iterator<Item = &'a String>) -> String {
    let all: Vec<&str> = all.map(String::as_str).collect();
    if all.is_empty() {
        "none".to_owned()
    } else {
        all.join(", ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three voters in epoch 4, of which these survive, at these positions.
    fn findings(survivors: &[(MemberId, u64)], archived: Option<u64>) -> Findings {
        let survivor = |&(id, position): &(MemberId, u64)| Survivor {
            id,
            name: format!("n{id}"),
            group: [1, 2, 3].into(),
            epoch: 4,
            data: Some(("c".to_owned(), (4, position))),
            ..Survivor::default()
        };
        let until = |position| Archived::Until {
            reach: (4, position),
            time: "noon".to_owned(),
        };
        Findings {
            own: format!("n{}", survivors[0].0),
            roster: (1..=3)
                .map(|id| (format!("n{id}"), format!("http://n{id}")))
                .collect(),
            group: [1, 2, 3].into(),
            quorum: Quorum::new(vec![[1, 2, 3].into()]),
            answers: survivors
                .iter()
                .map(survivor)
                .map(|node| (node.name.clone(), node))
                .collect(),
            archived: archived.map_or(Archived::Nothing, until),
            archived_epoch: 4,
            has_databases: false,
        }
    }

    #[test]
    fn a_survivor_must_reach_the_archive_unless_it_has_failed_to_before() {
        let plan = findings(&[(1, 50)], Some(40)).plan().unwrap();
        assert!(
            plan.loss
                .contains("after position 50 or after epoch 4, if any")
                && plan.intention.catches_up.is_none()
        );
        let mut behind = findings(&[(2, 50)], Some(60));
        let plan = behind.plan().unwrap();
        assert!(
            plan.loss
                .contains("after position 60 or after epoch 4, if any")
        );
        assert_eq!(plan.intention.catches_up.as_deref(), Some("n2"));
        assert_eq!(plan.intention.must_reach, Some((4, 60)));
        behind.archived = Archived::Unreadable("not mounted".to_owned());
        assert_eq!(behind.plan().unwrap().intention.must_reach, Some((4, 50)));
        behind.answers.get_mut("n2").unwrap().held = Some("it could not".to_owned());
        assert_eq!(behind.plan().unwrap().intention.must_reach, None);
    }

    #[test]
    fn a_quorum_is_not_recovered_but_empty_replacements_take_part() {
        let mut found = findings(&[(2, 50), (3, 50)], None);
        assert!(found.plan().is_err_and(|why| why.contains("has a quorum")));
        let replaced = found.answers.get_mut("n3").unwrap();
        // The old group has begun to admit it.
        (replaced.id, replaced.group, replaced.data) = (9, [1, 2, 3, 9].into(), None);
        // A recovery whose clock was ahead.
        found.archived_epoch = 9_000_000_000_000_007;
        let intention = found.plan().unwrap().intention;
        assert_eq!(Vec::from_iter(intention.founders.keys()), ["n2", "n3"]);
        assert_eq!(intention.first_epoch, 9_000_000_001_000_000);
    }
}
