//! Deals every fault and every procedure to the legs of a tour. Each leg has a cluster of its own.
//!
//! The tables from which a random drill draws are the only lists, so whatever joins them joins the tour.

use anyhow::Result;

use super::faults::Kind;
use super::plan::{Course, Plan, Share, can_overlap};
use super::procedures::Procedure;
use super::shape::{Needs, Shape};
use crate::node::binary;
use crate::rng::Rng;

/// A leg has at most so many procedures. Legs mostly wait, so several short ones at once end sooner than a long one.
const STOPS_MAX: usize = 4;
/// These also get a leg with a witness, where no third copy makes up for a wrong election.
const WITNESSED: [Procedure; 2] = [Procedure::RollBackAlone, Procedure::RollBackTwo];

/// What happens between two calms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    /// The procedure meets this fault. Without one, the seed may choose any.
    Episode(Option<Kind>, Procedure),
    Damage,
    /// Several pages of a node that is down are damaged at once.
    DamagedPages,
    Outage,
}

#[derive(Debug, Clone)]
pub(super) struct Leg {
    pub nodes: usize,
    pub has_witness: bool,
    pub stops: Vec<Stop>,
}

impl Plan {
    /// The number of clusters that one seed needs.
    pub fn legs(&self) -> Result<usize> {
        Ok(self.route()?.len().max(1))
    }

    /// The legs, if the episodes are planned.
    pub(super) fn route(&self) -> Result<Vec<Leg>> {
        Ok(match (self.course, self.dense) {
            (Course::Tour(share), None) => {
                let shapes = Shape::of_tour(self, self.offer()?, can_overlap(&binary()?)?);
                deal(&shapes, share, self.from.is_some(), self.seed)
            }
            (Course::Short, _) => vec![short()],
            _ => Vec::new(),
        })
    }
}

impl Leg {
    pub fn needs(&self) -> Needs {
        Needs {
            nodes: self.nodes,
            has_witness: self.has_witness,
            has_damage: self.stops.contains(&Stop::Damage),
            has_outage: self.stops.contains(&Stop::Outage),
        }
    }
}

impl Stop {
    /// The names under which the tally must come to have it.
    pub fn names(self) -> Vec<String> {
        match self {
            Self::Episode(Some(kind), it) => vec![format!("{kind:?}"), format!("{it:?}")],
            Self::Episode(None, it) => vec![format!("{it:?}")],
            Self::Damage | Self::DamagedPages | Self::Outage => vec![format!("{self:?}")],
        }
    }
}

/// The one leg of the short drill.
fn short() -> Leg {
    let stops = vec![
        Stop::Episode(Some(Kind::Killed), Procedure::Switchover),
        Stop::Episode(Some(Kind::CutOff), Procedure::Compact),
        Stop::Episode(Some(Kind::StoreMisbehaves), Procedure::ReplaceCluster),
    ];
    Leg {
        nodes: 3,
        has_witness: false,
        stops,
    }
}

/// Gives each fault and procedure to the first of these shapes that can have it. The seed decides which of them meet, but
/// not which belong to the share, so shares with different seeds still make a whole tour.
fn deal(shapes: &[Shape], share: Share, upgrades: bool, seed: u64) -> Vec<Leg> {
    let (mut rng, mut legs) = (Rng::new(seed), Vec::new());
    let (mut dealt_kinds, mut dealt_procedures) = (Vec::new(), Vec::new());
    for shape in shapes {
        let all = [Kind::weights(*shape), Kind::slow_weights(*shape)].concat();
        let mut kinds = take(all, &mut dealt_kinds, share, &mut rng);
        let all = Procedure::weights(*shape);
        let mut procedures = take(all, &mut dealt_procedures, share, &mut rng);
        procedures.resize(procedures.len().max(kinds.len()), Procedure::Restart);
        // These come last, because they may remove the last member of the earlier release.
        procedures.sort_by_key(|it| (it.needs_update(), it.replaces_machines()));
        let mut stops = vec![Vec::new(); procedures.len().div_ceil(STOPS_MAX)];
        for (procedure, leg) in procedures.into_iter().zip((0..stops.len()).cycle()) {
            stops[leg].push(Stop::Episode(kinds.pop(), procedure));
        }
        if legs.is_empty() && share.number == share.of {
            let outage = shape.loses_power().then_some(Stop::Outage);
            stops.push(
                [Stop::DamagedPages, Stop::Damage]
                    .into_iter()
                    .chain(outage)
                    .collect(),
            );
        }
        let nodes = shape.nodes;
        legs.extend(stops.into_iter().map(|stops| Leg {
            nodes,
            has_witness: false,
            stops,
        }));
    }
    if share.number == 1 && !shapes[0].has_shards && dealt_procedures.contains(&WITNESSED[0]) {
        let stops = WITNESSED.map(|it| Stop::Episode(None, it)).to_vec();
        legs.push(Leg {
            nodes: 3,
            has_witness: true,
            stops,
        });
    }
    if upgrades {
        legs.iter_mut().for_each(add_update);
    }
    legs
}

/// The share of the possible choices that no earlier shape has got, in any order.
fn take<T: Copy + PartialEq>(
    weights: Vec<(T, u64)>,
    dealt: &mut Vec<T>,
    share: Share,
    rng: &mut Rng,
) -> Vec<T> {
    let mut taken = Vec::new();
    for (choice, weight) in weights {
        if weight > 0 && !dealt.contains(&choice) {
            if dealt.len() % share.of + 1 == share.number {
                taken.insert(rng.below(taken.len() as u64 + 1) as usize, choice);
            }
            dealt.push(choice);
        }
    }
    taken
}

/// The leg begins with one half of the update, and has the other as late as possible.
fn add_update(leg: &mut Leg) {
    let update = Stop::Episode(None, Procedure::RollingUpdate);
    let may_be_mixed = |it: &&Stop| matches!(it, Stop::Episode(_, it) if !it.needs_update());
    let mixed = leg.stops.iter().take_while(may_be_mixed).count();
    leg.stops.insert(mixed, update);
    leg.stops.insert(0, update);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::plan::Offer;
    use super::*;

    #[test]
    fn the_shares_of_the_tours_have_every_fault_and_procedure_whatever_their_seeds() {
        let tours = [false, true].map(|has_shards| {
            let plan = Plan {
                has_shards,
                ..Plan::default()
            };
            Shape::of_tour(&plan, Offer::Compare, true)
        });
        let any = tours[0][0];
        let kinds = [Kind::weights(any), Kind::slow_weights(any)].concat();
        let mut all = BTreeSet::from(
            ["Damage", "DamagedPages", "Outage", "RollingUpdate"].map(str::to_owned),
        );
        all.extend(kinds.iter().map(|it| format!("{:?}", it.0)));
        all.extend((Procedure::weights(any).iter()).map(|it| format!("{:?}", it.0)));
        let mut seeds = Rng::new(1);
        for of in (1..=5).cycle().take(100) {
            let mut legs = Vec::new();
            for (shapes, number) in tours.iter().flat_map(|it| (1..=of).map(move |n| (it, n))) {
                legs.extend(deal(shapes, Share { number, of }, true, seeds.next_u64()));
            }
            let stops = legs.into_iter().flat_map(|leg| leg.stops);
            assert_eq!(BTreeSet::from_iter(stops.flat_map(Stop::names)), all);
        }
    }
}
