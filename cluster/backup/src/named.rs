//! The archives of named databases: where they lie, and the work on them that needs no open database.

use std::path::Path;

use tidegate_engine::{Seq, clock};
use tidegate_replica::archive::line::Mark;
use tidegate_replica::ids::ClusterId;

use crate::archive::Pace;
use crate::destination::Destination;
use crate::folder::{BASES, Folder};
use crate::plan::Plan;
use crate::rivals::{Sight, rank};
use crate::{Error, gaps, removal, renewal, retention, verification};

const CLUSTERS: &str = "clusters";

/// Their destination within a cluster's. Earlier releases ignore it.
pub fn place(to: &str) -> String {
    format!("{}/databases", to.trim_end_matches('/'))
}

/// The nonce of the epoch record of this state, if the archive ends there. Reads two objects at most.
pub fn ends_at(folder: &Folder, mark: Mark) -> Result<Option<[u8; 16]>, Error> {
    let bases = folder.marks(BASES)?;
    // A later epoch may go on from any position.
    let segments = folder.list_segments(Seq::ZERO)?;
    let is_later = |it: &Mark| (it.epoch, it.at) > (mark.epoch, mark.at);
    if bases.is_empty() || segments.contains(&mark) || bases.iter().chain(&segments).any(is_later) {
        return Ok(None);
    }
    let last = segments.iter().rfind(|it| it.epoch == mark.epoch);
    let last = last.map(|it| folder.segment(*it)).transpose()?.flatten();
    let end = last
        .as_ref()
        .and_then(|it| it.link.end())
        .map(|it| it.position);
    let opening = if bases.contains(&mark) && end <= Some(mark.at.get()) {
        Some(folder.base_backup(BASES, mark)?.base.opening)
    } else {
        last.filter(|_| end == Some(mark.at.get()))
            .map(|it| it.link.opening)
    };
    Ok(opening
        .and_then(|text| u128::from_str_radix(&text, 16).ok())
        .map(u128::to_be_bytes))
}

/// Checks that the archive still reaches this epoch and position, restores it if that is due, and applies retention.
pub fn tend_at(
    folder: &Folder,
    reach: (u64, u64),
    pace: Pace,
    scratch: &Path,
) -> Result<(), Error> {
    tend_by(folder, &Plan::reaching(folder, reach)?, pace, scratch)
}

/// Returns the highest epoch that the archive has, with its highest position.
pub fn newest(folder: &Folder) -> Result<Option<(u64, u64)>, Error> {
    Ok(Sight::read(folder)?.newest.map(|it| rank(it.id.mark)))
}

fn tend_by(folder: &Folder, plan: &Plan, pace: Pace, scratch: &Path) -> Result<(), Error> {
    plan.base.require_pieces()?;
    if let Some(why) = renewal::doubt(folder, &plan.base.base) {
        return Err(Error::Damaged(why));
    }
    let since_ms = u128::try_from(clock::now_ms() - verification::last(folder)?).unwrap_or(0);
    if !pace.exam_every.is_zero() && since_ms >= pace.exam_every.as_millis() {
        verification::verify_latest(folder, scratch)?;
        verification::note_passed(folder, plan.base.base.mark())?;
    }
    if !pace.keep.is_zero() && retention::expire(folder, pace.keep, clock::now_ms())? > 0 {
        gaps::expire(folder)?;
    }
    Ok(())
}

/// Returns when the archive last passed restore verification, or else when it began, in milliseconds since 1970.
pub fn proven_ms(folder: &Folder) -> Result<Option<i64>, Error> {
    Ok(Some(verification::last(folder)?).filter(|ms| *ms > 0))
}

/// Records that their destination has a catalog of this cluster, for when there is no backup of `default` beside it.
pub fn note_cluster(destination: &Destination, cluster: &str) -> Result<(), Error> {
    destination.create(&format!("{CLUSTERS}/{cluster}"), b"\n".to_vec())?;
    Ok(())
}

/// The folders of all clusters in `root`, with those that have backups only in `named`.
pub fn clusters(root: &Destination, named: &Destination) -> Result<Vec<Folder>, Error> {
    let mut all = Folder::find_all(root)?;
    for id in named.names(CLUSTERS)? {
        if ClusterId::parse(&id).is_some() && all.iter().all(|it| it.cluster() != id) {
            all.push(Folder::new(root, &id));
        }
    }
    Ok(all)
}

/// Removes a cluster's archives, its catalog's last, and with `copies` its on-demand backups. Counts the objects.
pub fn remove(
    cluster: &str,
    catalog: &Folder,
    others: &[Folder],
    copies: bool,
) -> Result<usize, Error> {
    let removed = others
        .iter()
        .chain([catalog])
        .map(|folder| removal::remove(folder, copies))
        .sum::<Result<_, _>>()?;
    if copies {
        catalog.site().remove(&format!("{CLUSTERS}/{cluster}"))?;
    }
    Ok(removed)
}
