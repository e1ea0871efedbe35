//! The catalogs of all clusters in a destination. Together they say which cluster is which shard, and whose an archive is.

use std::collections::BTreeMap;

use tidegate_backup::at::At;
use tidegate_backup::destination::Destination;
use tidegate_backup::folder::Folder;
use tidegate_backup::plan::Target;
use tidegate_backup::{Error, named};

use super::{Archived, resolve};
use crate::model::map::{Map, Shard};
use crate::model::name::Name;
use crate::model::records::{Row, State};

/// See the module's head.
#[derive(Default)]
pub struct Catalogs {
    /// By cluster id.
    pub all: BTreeMap<String, Archived>,
    /// Those that cannot be read.
    pub unreadable: BTreeMap<String, Error>,
    /// The newest record of each shard.
    map: Map,
}

impl Catalogs {
    /// `place` is at [`named::place`] of `root`.
    pub fn read(root: &Destination, place: &Destination) -> Result<Self, Error> {
        let mut found = Self::default();
        for folder in named::clusters(root, place)? {
            let cluster = folder.cluster().to_owned();
            match Archived::read(place, &cluster) {
                Ok(Some(archived)) => {
                    let news = found
                        .map
                        .news(&Vec::from_iter(archived.map.shards.values().cloned()));
                    found
                        .map
                        .shards
                        .extend(news.into_iter().map(|it| (it.name.clone(), it)));
                    found.all.insert(cluster, archived);
                }
                Ok(None) => {}
                Err(error) => found.unreadable.extend([(cluster, error)]),
            }
        }
        Ok(found)
    }

    /// The shards in service; none if there never were any.
    pub fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.map.members()
    }

    /// The shard that a cluster is now.
    pub fn serving(&self, cluster: &str) -> Option<&Name> {
        self.shards()
            .find(|it| it.cluster.value == cluster)
            .map(|it| &it.name)
    }

    /// The shard that a cluster is, was, or is a restored copy of.
    pub fn shard_of(&self, cluster: &str) -> Option<&Name> {
        self.serving(cluster)
            .or_else(|| Some(&self.all.get(cluster)?.map.own.as_ref()?.name))
            .or_else(|| {
                self.unreadable.get(cluster)?;
                let mut records = self.all.values().flat_map(|it| it.map.shards.values());
                Some(&records.find(|it| it.cluster.value == cluster)?.name)
            })
    }

    /// The cluster that was a shard at the target; the last one, unless that is a time.
    pub fn cluster_of(&self, shard: &Name, at: Option<&At>) -> Option<&str> {
        let records = self.all.values().filter_map(|it| it.map.shards.get(shard));
        let all = records.map(|it| &it.cluster);
        // A version is the time at which the cluster took the name.
        let begun = all.clone().filter(|it| match at.map(|at| at.target) {
            Some(Target::Second(second)) => it.version / 1000 <= second.unsigned_abs(),
            _ => true,
        });
        begun.max().or(all.min()).map(|it| it.value.as_str())
    }

    /// The cluster of the shard that knows best which database had a name at the target.
    pub fn owner(&self, name: &Name, at: Option<&At>) -> Result<Option<&str>, Error> {
        let (mut rows, mut unread) = (Vec::new(), Vec::new());
        for shard in self.map.shards.keys() {
            let Some(cluster) = self.cluster_of(shard, at) else {
                continue;
            };
            unread.extend(self.require(cluster).err().map(|error| (shard, error)));
            if let Some(catalog) = self.all.get(cluster) {
                let named = catalog.rows.iter().filter(|row| row.name == *name);
                rows.extend(named.map(|row| (cluster, catalog.map.home(name).number, row)));
            }
        }
        // A shard does not hear what becomes of a database that has left it.
        rows.sort_by_key(|(_, number, row)| (!row.state.is_elsewhere(), *number));
        let best = BTreeMap::from_iter(rows.iter().map(|it| (it.2.id, it)));
        let found = resolve(best.values().map(|it| it.2), name, at);
        let found = found.map(|row| best[&row.id]);
        // A shard that has it live after another's removal cannot have passed it to that one.
        let outlives = |shard: &Name| {
            found.is_some_and(|(cluster, _, row)| {
                let map = &self.all[*cluster].map;
                let is_removed = |map: &Map| map.shards.get(shard).is_some_and(Shard::is_removed);
                at.is_none()
                    && row.state == State::Live
                    && self.serving(cluster).is_some()
                    && is_removed(map)
                    && is_removed(&self.map)
            })
        };
        let Some((shard, error)) = unread.iter().find(|(shard, _)| !outlives(shard)) else {
            return Ok(found.or(rows.last()).map(|it| it.0));
        };
        let advice = match found {
Some((cluster, ..)) => format!("If it did not, add `--cluster {cluster}`; otherwise repair that catalog from a copy of the backup"),
None => "No other shard lists it: check the name, or repair that catalog from a copy of the backup".to_owned(),
};
        Err(Error::Failed(format!(
            "{error}. That is the catalog of shard {shard}, which may have had another database named `{name}`. {advice}"
        )))
    }

    /// Removes the archives of a cluster's catalog, and of the databases that no other cluster has. Counts the objects.
    pub fn remove(&mut self, cluster: &str, copies: bool) -> Result<usize, Error> {
        self.require(cluster)?;
        self.shards()
            .try_for_each(|it| self.require(&it.cluster.value))?;
        if let Some(shard) = self.shards().find(|it| {
            self.shard_of(cluster).is_some() && !self.all.contains_key(&it.cluster.value)
        }) {
            return Err(Error::Failed(format!(
                "shard {} has not archived its catalog, and may have some of these databases",
                shard.name
            )));
        }
        let Some(archived) = self.all.remove(cluster) else {
            return Ok(0);
        };
        let is_own = |row: &&Row| !row.state.is_elsewhere();
        let mut own =
            BTreeMap::from_iter(archived.rows.iter().filter(is_own).map(|row| (row.id, row)));
        // A lost shard's catalog still lists what was reclaimed from it.
        for row in self.all.values().flat_map(|it| &it.rows).filter(is_own) {
            own.remove(&row.id);
        }
        // The catalog of a database's new shard may not be archived yet.
        let homes = self.all.values().flat_map(|it| it.map.homes.values());
        let handed_on = homes
            .filter(|home| home.shard != *archived.map.name())
            .filter_map(|home| Some((home.id?, home.number)));
        for (id, number) in handed_on {
            if own
                .get(&id)
                .is_some_and(|row| archived.map.home(&row.name).number < number)
            {
                own.remove(&id);
            }
        }
        let folders: Vec<Folder> = own.values().map(|row| archived.folder(row)).collect();
        named::remove(cluster, &archived.catalog, &folders, copies)
    }

    fn require(&self, cluster: &str) -> Result<(), Error> {
        self.unreadable.get(cluster).map_or(Ok(()), |error| {
            Err(error.clone().within(&format!("cluster {cluster}")))
        })
    }
}
