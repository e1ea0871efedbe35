//! Finds what shows that an empty node had data before: files that a database has left, or backups.
//!
//! All backups in the destination count against a static node. Shards share their destination, and may start before
//! anything says that they are shards. Their node ids differ, however, so a managed cluster counts only the backups that
//! a node with one of its own ids has written.

use std::path::Path;

use tidegate_backup::folder::{BASES, COPIES, Folder};
use tidegate_backup::{Error, destination, latest, named};
use tidegate_databases::Id;
use tidegate_databases::archived::Archived;
use tidegate_databases::files::Files;
use tidegate_engine::Seq;
use tidegate_engine::store::has_database;
use tidegate_engine::store::high_water::HighWater;
use tidegate_node::config::{BackupConfig, Config, Mode};

/// Only this many of a cluster's latest backups are read for the ids of their writers.
const BACKUPS_READ_MAX: usize = 4;

/// Describes the evidence, if there is any. An error means that the archive could not be read. Blocks.
pub(super) fn find(config: &Config) -> Result<Option<String>, Error> {
    match (in_directory(&config.node.data_dir), &config.backup) {
        (None, Some(backup)) => in_archive(config, backup),
        (found, _) => Ok(found),
    }
}

fn in_directory(dir: &Path) -> Option<String> {
    // The opening of the database reports a mark that cannot be read.
    let mark = HighWater::open(dir).map_or(Seq::ZERO, |it| it.mark());
    if mark > Seq::ZERO {
        return Some(format!(
            "its data directory held a database that had reached position {mark}"
        ));
    }
    has_database(&Files::of(dir).dir(Id::CATALOG))
        .then(|| "its data directory holds the named databases of a cluster".to_owned())
}

fn in_archive(config: &Config, backup: &BackupConfig) -> Result<Option<String>, Error> {
    let mut all = Vec::new();
    for folder in latest::clusters(&backup.to, &backup.access)? {
        if !folder.is_unfinished()? {
            all.push(folder);
        }
    }
    let found = match config.cluster.mode {
        Mode::Static => Vec::from_iter(all.iter().map(Folder::cluster)),
        Mode::Managed => match latest_of_members(config, &all)? {
            Some(cluster) if !is_removed_shard(backup, &all, cluster)? => vec![cluster],
            _ => Vec::new(),
        },
    };
    let which = match found[..] {
        [] => return Ok(None),
        [cluster] => format!("cluster {cluster}"),
        _ => format!("{} clusters (see `tidegate backup list`)", found.len()),
    };
    Ok(Some(format!("{} holds backups of {which}", backup.to)))
}

/// Returns the cluster of the latest backup that this node or one of its peers has written.
fn latest_of_members<'a>(config: &Config, all: &'a [Folder]) -> Result<Option<&'a str>, Error> {
    let peers = &config.cluster.peers;
    let is_member = |node: &str| node == config.node.id || peers.iter().any(|(id, _)| id == node);
    let mut latest = None;
    for folder in all {
        for kind in [BASES, COPIES] {
            let marks = folder.list_bases(kind)?;
            for mark in marks.into_iter().rev().take(BACKUPS_READ_MAX) {
                let base = folder.base_backup(kind, mark)?.base;
                if is_member(&base.node) {
                    latest = latest.max(Some((base.committed_ms, folder.cluster())));
                }
            }
        }
    }
    Ok(latest.map(|(_, cluster)| cluster))
}

/// A shard that was removed had no database left, so its nodes may begin again.
fn is_removed_shard(backup: &BackupConfig, all: &[Folder], cluster: &str) -> Result<bool, Error> {
    let place = destination::connect(&named::place(&backup.to), &backup.access)?;
    for folder in all {
        let shards = match Archived::read(&place, folder.cluster()) {
            Ok(archived) => archived.map(|it| it.map.shards).unwrap_or_default(),
            Err(error @ Error::Unavailable(_)) => return Err(error),
            // A catalog that cannot be restored proves no removal.
            Err(_) => continue,
        };
        if (shards.values()).any(|it| it.is_removed() && it.cluster.value == cluster) {
            return Ok(true);
        }
    }
    Ok(false)
}
