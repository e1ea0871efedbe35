//! Restores the latest state of a destination when no operator is there to choose a cluster.
//!
//! Every restore begins a new cluster, so a destination collects several. A restored cluster continues at a higher
//! position and a later time than its origin. One that was started empty by mistake is later too, but at a lower
//! position; then nothing is restored.

use std::path::Path;

use tidegate_engine::snapshot::restored::JUMP;

use super::destination::{self, Access, BUCKET};
use super::folder::Folder;
use super::plan::{Plan, Point, Target};
use super::restore::{self, Becomes};
use super::{notes, succession};
use crate::Error;

/// What was restored.
#[derive(Debug, Clone)]
pub struct Restored {
    /// The cluster that wrote the archive.
    pub cluster: String,
    /// The restored state.
    pub reached: Point,
    /// The last state that was compared with digests.
    pub proven: Point,
}

/// The clusters that have backups in `to`. A directory that does not exist yet has none.
pub fn clusters(to: &str, access: &Access) -> Result<Vec<Folder>, Error> {
    let destination = destination::connect(to, access)?;
    if !to.starts_with(BUCKET)
        && matches!(
            Path::new(destination::directory(to)).try_exists(),
            Ok(false)
        )
    {
        return Ok(Vec::new());
    }
    Folder::find_all(&destination)
}

/// Restores into a data directory, or returns `None` if `to` holds no backup.
/// `named` first restores the named databases of the chosen cluster, and says whether it found their catalog.
pub fn restore_with(
    to: &str,
    access: &Access,
    data_dir: &Path,
    named: impl FnOnce(&str) -> Result<bool, Error>,
) -> Result<Option<Restored>, Error> {
    let by_hand = |error: Error| {
        Error::Failed(format!(
            "{error}. Restore the data directory with `tidegate restore`"
        ))
    };
    let mut all = Vec::new();
    for folder in clusters(to, access)? {
        if folder.is_unfinished().map_err(by_hand)? {
            tracing::warn!(
                cluster = folder.cluster(),
                "passing over a cluster whose first base backup was not finished: its commits, if any, are lost"
            );
            continue;
        }
        all.push((Plan::to(&folder, Target::End).map_err(by_hand)?, folder));
    }
    let Some((plan, folder)) = all.iter().max_by_key(|(plan, _)| plan.reached().position) else {
        return Ok(None);
    };
    let reached = plan.reached();
    if let Some((_, later)) = all
        .iter()
        .find(|(plan, _)| plan.reached().committed_ms > reached.committed_ms)
    {
        return Err(Error::NotRecoverable(format!(
            "{to} holds backups of several clusters: {} has the highest position, but {} the latest commit. Choose \
             one with `tidegate restore --cluster`",
            folder.cluster(),
            later.cluster()
        )));
    }
    let has_catalog = named(folder.cluster()).map_err(by_hand)?;
    let (into, mut warnings) = (Becomes::Node(data_dir.to_owned()), Vec::new());
    let (proven, has_databases) =
        restore::with_detours(folder, plan, &into, &mut warnings).map_err(by_hand)?;
    warnings.iter().for_each(|it| tracing::warn!("{it}"));
    if has_databases && !has_catalog {
        tracing::error!(
            "named databases were enabled, but the archive lacks their catalog: only `default` was restored"
        );
    }
    if let Err(why) = notes::note_restore(folder, reached.position) {
        tracing::warn!(%why, "the restore could not be noted in the archive, so a node that still runs will not notice");
    }
    for (other, left) in all
        .iter()
        .filter(|(_, other)| other.cluster() != folder.cluster())
    {
        warn_if_lost(left, other.reached(), reached);
    }
    Ok(Some(Restored {
        cluster: folder.cluster().to_owned(),
        reached,
        proven: proven.at,
    }))
}

/// Warns if a cluster that ends at `end` holds commits that the restored state does not.
fn warn_if_lost(folder: &Folder, end: Point, restored: Point) {
    let cluster = folder.cluster();
    let how = format!("`tidegate restore --cluster {cluster} --file FILE` has them");
    match notes::restored_at(folder) {
        Err(why) => {
            tracing::warn!(%why, "cluster {cluster} may hold commits that were not restored")
        }
        Ok(Some(at)) if at < end.position => {
            tracing::warn!("{}; {how}", succession::left_behind(cluster, at))
        }
        // Each restore adds a jump to the positions.
        _ if restored.position - end.position < JUMP / 2 => {
            tracing::warn!(
                "the restored state does not descend from cluster {cluster}, and lacks its commits: {how}"
            );
        }
        _ => {}
    }
}
