//! Removes the backups of a cluster that no longer runs. Retention cannot: only a cluster's own nodes apply it.

use super::folder::{BASES, COPIES, EXAMS, Folder, KEPT, LINKS, NOTES, RENEW};
use super::found::BASE;
use crate::Error;

/// Removes a cluster's archive, and with `copies` its on-demand backups. Says how many objects that were.
///
/// The order leaves no damage if it is interrupted: the newest base backup can be restored until it is the last to
/// go, and then the cluster holds nothing.
pub fn remove(folder: &Folder, copies: bool) -> Result<usize, Error> {
    let mut segments = names(folder, &folder.below(LINKS))?;
    // A segment sorts before its pieces, which must outlast it.
    segments.sort_by_cached_key(|name| (name.contains('.'), std::cmp::Reverse(name.clone())));
    let (mut manifests, mut rest) = (Vec::new(), Vec::new());
    for kind in [BASES, COPIES].into_iter().take(if copies { 2 } else { 1 }) {
        for backup in names(folder, &folder.below(kind))? {
            let (manifest, pieces): (Vec<_>, _) = names(folder, &backup)?
                .into_iter()
                .partition(|n| n.ends_with(BASE));
            manifests.extend(manifest);
            rest.extend(pieces);
        }
    }
    for kind in [RENEW, EXAMS, NOTES] {
        rest.extend(names(folder, &folder.below(kind))?);
    }
    let ordered = [segments, names(folder, &folder.below(KEPT))?, manifests].concat();
    for name in &ordered {
        folder.site().remove(name)?;
    }
    folder.remove_all(&rest)?;
    // Removing a name also removes its directory, if that is empty now.
    for below in [
        folder.below(BASES),
        folder.below(COPIES),
        folder.cluster().to_owned(),
    ] {
        folder.site().remove(&format!("{below}/probe"))?;
    }
    Ok(ordered.len() + rest.len())
}

/// The whole names of what lies directly below, in order.
fn names(folder: &Folder, below: &str) -> Result<Vec<String>, Error> {
    let mut names = folder.site().names(below)?;
    names.sort_unstable();
    Ok(names.iter().map(|name| format!("{below}/{name}")).collect())
}
