//! Lost records, reclaims and removals, and what each may lose.

use tidegate_control::control::recovery::generation_after;
use tidegate_databases::Name;
use tidegate_databases::catalog::Record;
use tidegate_databases::shards::map::{Own, Standing};
use tidegate_databases::shards::rules;

use super::calls::Inquiry;
use super::world::{Mistake, World};

pub struct Disaster {
    /// What an operator repeats on a shard until it has an outcome.
    order: Option<(usize, Purpose)>,
    /// A shard that is down until then, and the one that has given it up.
    returning: Option<(usize, usize)>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum Purpose {
    /// Under this incarnation.
    Compare(u64),
    Inherit,
    /// From this shard.
    Reclaim(Name, usize),
}

impl World {
    pub fn strike(&mut self, at: usize, other: usize, name: Name) {
        if self.disaster.is_some() {
            return;
        }
        let (mut order, mut returning) = (None, None);
        let record = self.view(at).map.shards[&self.shards[other].name].clone();
        match self.rng.below(10) {
            0..3 => self.lose_records(at),
            _ if at == other || self.shards[other].is_down || !self.shards[at].is_free() => return,
            3..5 if at == 0 && self.view(at).map.others().len() > 1 => {
                self.tell(other, "removal");
                self.shards[other].is_down = true;
                self.due.retain(|name, _| {
                    self.shards.iter().any(|it| {
                        it.serves(name)
                            .is_some_and(|row| row.travel.to.as_ref() != Some(&record.name))
                    })
                });
                self.shards[other].copies.clear();
                self.hear(at, &[record.with_standing(Standing::Removed)]);
                order = Some((at, Purpose::Inherit));
            }
            _ if rules::reclaimable(self.view(at), &name).is_ok() => {
                self.tell(other, "given up");
                self.shards[other].is_down = true;
                self.hear(at, &[record.doubted(self.now(at).ms)]);
                (order, returning) = (Some((at, Purpose::Reclaim(name, other))), Some((other, at)));
            }
            _ => return,
        }
        self.acknowledge(at);
        self.disaster = Some(Disaster { order, returning });
    }

    /// A restore or a recovery. It may lose only the writes that no shard has any more.
    fn lose_records(&mut self, at: usize) {
        self.tell(at, "loss");
        let (ms, shard) = (self.now(at).ms, &mut self.shards[at]);
        (shard.stored, shard.epoch) = (shard.archive.clone(), generation_after(shard.epoch, ms));
        (shard.proposal, shard.inquiry) = (None, None);
        shard.copies.clear();
        let doubted = shard.stored.view.map.shards[&shard.name].doubted(ms);
        let files = self
            .shards
            .iter()
            .filter(|it| !it.is_down)
            .flat_map(|it| it.stored.files.values());
        for due in self.due.values_mut() {
            due.retain(|write| files.clone().any(|it| it.contains(write)));
        }
        if self.mistake != Some(Mistake::SkipsComparison) {
            self.hear(at, &[doubted]);
        }
    }

    pub fn purpose(&self, at: usize) -> Option<Purpose> {
        let map = &self.view(at).map;
        if !map.is_compared() {
            return Some(Purpose::Compare(map.shards[map.name()].incarnation));
        }
        let (shard, purpose) = self.disaster.as_ref()?.order.clone()?;
        (shard == at).then_some(purpose)
    }

    /// All shards have answered twice.
    pub fn conclude(&mut self, at: usize, inquiry: Inquiry) {
        let (view, now) = (self.view(at), self.now(at));
        let removed = rules::bequeathing(view);
        let deeds = inquiry
            .newest
            .values()
            .filter(|it| rules::concerns(view, it, &removed));
        let learned = deeds
            .flat_map(|it| rules::relearn(view, it.clone(), removed.contains(&it.home.shard), now));
        match inquiry.purpose {
            Purpose::Compare(incarnation) => {
                let own = Own {
                    name: view.map.name().clone(),
                    incarnation,
                    epoch: now.epoch,
                };
                return self.propose(
                    at,
                    "comparison",
                    learned.chain([Record::Own(own)]).collect(),
                );
            }
            Purpose::Inherit => self.propose(at, "inheritance", learned.collect()),
            Purpose::Reclaim(name, holder) => {
                let own = view.map.home(&name);
                let newest = inquiry
                    .newest
                    .get(&name)
                    .map(|it| &it.home)
                    .filter(|it| it.rank() > own.rank())
                    .unwrap_or(&own);
                if newest.shard == self.shards[holder].name {
                    self.propose(
                        at,
                        "reclaim",
                        rules::reclaim(view, &name, newest, now).unwrap_or_default(),
                    );
                }
            }
        }
        self.acknowledge(at);
        self.disaster.as_mut().expect("its cause").order = None;
    }

    pub fn end_disaster(&mut self) {
        let Some(disaster) = self.disaster.as_mut().filter(|it| it.order.is_none()) else {
            return;
        };
        if let Some((at, witness)) = disaster.returning.take() {
            self.shards[at].is_down = false;
            self.fail_over(at);
            // Whatever it still commits concerns no database that has been reclaimed.
            let due = self.due.clone();
            self.acknowledge(at);
            let served = due
                .into_iter()
                .filter(|(name, _)| self.shards[witness].serves(name).is_some());
            self.due.extend(served);
            self.hear(at, &self.shard_list(witness));
            self.acknowledge(at);
        }
        let mut running = self.shards.iter().filter(|it| !it.is_down);
        if running.all(|it| {
            it.is_trusted()
                && self
                    .names
                    .iter()
                    .all(|name| it.stored.view.incoming(name).is_none())
        }) {
            self.disaster = None;
            self.shards
                .iter_mut()
                .for_each(|it| it.archive = it.stored.clone());
        }
    }
}
