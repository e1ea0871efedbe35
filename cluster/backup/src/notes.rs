//! Notes in a cluster's archive that tell its earlier nodes that it has gone on without them.
//!
//! A note is only a name, so one listing reads all: `recovered-<first epoch>` after a lost quorum, and
//! `restored-<position>` after a restore at a start. `rivals`, `take_back` and `edits` have notes of their own.

use super::folder::{Folder, NOTES};
use crate::Error;

const RECOVERED: &str = "recovered-";
const RESTORED: &str = "restored-";

/// The first epoch of the latest recovery.
pub fn recovered_in(folder: &Folder) -> Result<Option<u64>, Error> {
    highest(folder, RECOVERED)
}

/// Notes a recovery whose epochs begin with this one.
pub fn note_recovery(folder: &Folder, epoch: u64) -> Result<(), Error> {
    note(folder, RECOVERED, epoch)
}

/// The highest position that a starting node has restored.
pub(crate) fn restored_at(folder: &Folder) -> Result<Option<u64>, Error> {
    highest(folder, RESTORED)
}

pub(crate) fn note_restore(folder: &Folder, position: u64) -> Result<(), Error> {
    note(folder, RESTORED, position)
}

fn highest(folder: &Folder, event: &str) -> Result<Option<u64>, Error> {
    let names = folder.site().names_from(&folder.below(NOTES), "")?;
    let numbers = names
        .iter()
        .filter_map(|name| name.strip_prefix(event)?.parse().ok());
    Ok(numbers.max())
}

fn note(folder: &Folder, event: &str, number: u64) -> Result<(), Error> {
    put(folder, &format!("{event}{number}"))
}

/// Lists the notes of `rivals`, `take_back` and `edits`, in order. Their names sort behind the many notes of `gaps`.
pub(crate) fn of_history(folder: &Folder) -> Result<Vec<String>, Error> {
    let mut names = folder.site().names_from(&folder.below(NOTES), "ri")?;
    names.sort_unstable();
    Ok(names)
}

pub(crate) fn remove(folder: &Folder, note: &str) -> Result<(), Error> {
    Ok(folder
        .site()
        .remove(&format!("{}/{note}", folder.below(NOTES)))?)
}

pub(crate) fn put(folder: &Folder, note: &str) -> Result<(), Error> {
    let name = format!("{}/{note}", folder.below(NOTES));
    folder.site().create(&name, b"\n".to_vec())?;
    Ok(())
}
