//! What must hold: at each turn, at each write, and in the end.

use anyhow::{Result, ensure};
use tidegate_databases::Name;

use super::world::World;

/// Who has last written a database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reign {
    epoch: u64,
    shard: usize,
    shard_epoch: u64,
    number: u64,
}

impl World {
    pub fn write(&mut self, at: usize, name: &Name) -> Result<()> {
        let shard = &mut self.shards[at];
        let Some(row) = shard.serves(name) else {
            return Ok(());
        };
        let reign = Reign {
            epoch: row.travel.epoch(shard.epoch),
            shard: at,
            shard_epoch: shard.epoch,
            number: shard.stored.view.map.home(name).number,
        };
        let id = row.id;
        let last = self.reigns.insert(id, reign).unwrap_or(reign);
        ensure!(
            last == reign || last.epoch < reign.epoch,
            "the epoch of {name} does not rise: {last:?}, then {reign:?}"
        );
        let (has, due) = (
            shard.stored.files.entry(id).or_default(),
            self.due.entry(name.clone()).or_default(),
        );
        ensure!(
            has.is_superset(due),
            "{name} on {} lacks {:?}",
            shard.name,
            &*due - has
        );
        has.insert(self.turn);
        due.insert(self.turn);
        Ok(())
    }

    pub fn check_owners(&self) -> Result<()> {
        for name in &self.names {
            let owners = self.shards.iter().filter(|it| {
                it.serves(name).is_some()
                    || it.is_trusted() && it.is_free() && it.stored.view.map.holds(name)
            });
            ensure!(owners.count() < 2, "{name} has two owners");
        }
        Ok(())
    }

    /// The directory's hints lead to a home for each name, which serves what is due.
    pub fn check_end(&self) -> Result<()> {
        ensure!(self.disaster.is_none(), "a disaster does not end");
        for shard in self.shards.iter().filter(|it| !it.is_down) {
            ensure!(
                shard.is_free() && shard.stored.view.map.pending.is_empty(),
                "{} does not come to rest",
                shard.name
            );
        }
        for name in &self.names {
            let follow = |at: usize, _| {
                if self.shards[at].is_down {
                    at
                } else {
                    self.index(&self.view(at).map.home(name).shard)
                }
            };
            let home = &self.shards[self.shards.iter().fold(0, follow)];
            let view = &home.stored.view;
            ensure!(
                home.is_trusted() && view.map.holds(name),
                "the directory does not lead to {name}, but to {}",
                home.name
            );
            ensure!(view.incoming(name).is_none(), "{name} does not arrive");
            let has = home
                .serves(name)
                .map(|row| home.writes(row.id))
                .unwrap_or_default();
            ensure!(
                self.due.get(name).is_none_or(|due| has.is_superset(due)),
                "in the end {name} lacks writes"
            );
        }
        Ok(())
    }
}
