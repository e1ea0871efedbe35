//! Which archives `tidegate backup list` and `verify` look at.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_backup::Error;
use tidegate_backup::destination::Destination;
use tidegate_backup::folder::Folder;
use tidegate_databases::archived::{Archived, Catalogs};
use tidegate_databases::catalog::State;
use tidegate_databases::{DEFAULT, Name};
use tidegate_shell::Failure;

use crate::clusters;

#[derive(Default)]
pub(super) struct Chosen {
    /// Those of each `default` first, in the order of time.
    pub folders: Vec<Folder>,
    /// The names of the others, by id.
    pub labels: BTreeMap<String, String>,
    /// The named databases that are not looked at, by cluster.
    pub names: BTreeMap<String, BTreeSet<Name>>,
    pub problems: Vec<String>,
    pub catalogs: Catalogs,
}

impl Chosen {
    /// Without a name: `default`, and the others too if `takes_all`.
    pub fn find(
        root: &Destination,
        place: &Destination,
        only: Option<&Name>,
        takes_all: bool,
    ) -> Result<Self, Failure> {
        let (mut chosen, one) = (
            Self::default(),
            only.filter(|name| name.as_str() != DEFAULT),
        );
        if one.is_none() {
            let all = clusters::by_time(Folder::find_all(root).map_err(Failure::usage)?);
            chosen
                .folders
                .extend(all.into_iter().map(|dated| dated.folder));
        }
        let catalogs = Catalogs::read(root, place).map_err(Failure::usage)?;
        if only != one {
            // The `default` of a later shard is empty.
            chosen.folders.retain(|it| {
                catalogs
                    .shard_of(it.cluster())
                    .is_none_or(|it| *it == *tidegate_databases::shards::map::FIRST)
            });
        } else {
            chosen
                .problems
                .extend(catalogs.unreadable.values().map(Error::to_string));
            for (cluster, archived) in &catalogs.all {
                let added = chosen.add(&catalogs, (cluster, archived), one, takes_all);
                chosen.problems.extend(added.err().map(String::from));
            }
        }
        for shard in catalogs.shards().filter(|_| only.is_none() && takes_all) {
            if !catalogs.all.contains_key(&shard.cluster.value) {
                chosen
                    .problems
                    .push(format!("shard {} has no backup of its catalog", shard.name));
            }
        }
        chosen.catalogs = catalogs;
        if let Some(name) = one.filter(|_| chosen.folders.is_empty() && chosen.problems.is_empty())
        {
            return Err(Failure::failed(format!(
                "there is no backup of a database named `{name}`"
            )));
        }
        Ok(chosen)
    }

    fn add(
        &mut self,
        catalogs: &Catalogs,
        (cluster, archived): (&str, &Archived),
        one: Option<&Name>,
        takes_all: bool,
    ) -> Result<(), Error> {
        if one.is_none() && !takes_all {
            self.names.insert(
                cluster.to_owned(),
                archived
                    .rows
                    .iter()
                    .filter(|row| !row.state.is_elsewhere())
                    .map(|row| row.name.clone())
                    .collect(),
            );
            return Ok(());
        }
        // The catalog of a lost shard never learns that it was replaced.
        let is_replaced = archived.map.own.is_some() && catalogs.serving(cluster).is_none();
        let mut missing = Vec::new();
        for row in archived
            .rows
            .iter()
            .filter(|row| one.is_none_or(|name| *name == row.name))
        {
            let folder = archived.folder(row);
            if !folder.is_unfinished()? {
                self.push(folder, row.name.as_str());
            } else if row.state == State::Live && !is_replaced && archived.map.includes(cluster) {
                missing.push(row);
            }
        }
        catalogs.retain_unerased(&mut missing)?;
        for row in missing {
            self.problems.push(format!(
                "database `{}` of cluster {cluster} has no backup",
                row.name
            ));
        }
        if one.is_none() {
            self.push(archived.catalog.clone(), "(catalog)");
        }
        Ok(())
    }

    /// A database that has moved is in several catalogs.
    fn push(&mut self, folder: Folder, label: &str) {
        if self
            .labels
            .insert(folder.cluster().to_owned(), label.to_owned())
            .is_none()
        {
            self.folders.push(folder);
        }
    }
}
