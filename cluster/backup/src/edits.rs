//! Notes that make a restore warn of an edit which no operator has accepted.
//!
//! `unlogged-<time>-found` says when the primary found its file edited, and `unlogged-<time>-ended` that the edit was
//! accepted. Every base backup of the edited file is dated later than that time.

use crate::base::Base;
use crate::clock::utc;
use crate::folder::Folder;
use crate::{Error, notes};

/// Brings the notes into line with the primary's copy, which has an unaccepted edit if there is a time.
pub(crate) fn record(folder: &Folder, found_ms: Option<i64>) -> Result<(), Error> {
    let all = notes::of_history(folder)?;
    for ms in unaccepted(&all).filter(|ms| Some(*ms) != found_ms) {
        notes::put(folder, &name(ms, "ended"))?;
    }
    let missing = found_ms
        .map(|ms| name(ms, "found"))
        .filter(|it| !all.contains(it));
    missing.map_or(Ok(()), |it| notes::put(folder, &it))
}

/// Returns the warning for a restore that begins with this backup.
pub(crate) fn warning(notes: &[String], base: &Base) -> Option<String> {
    let ms = unaccepted(notes).find(|ms| *ms < base.committed_ms)?;
    Some(format!(
        "unaccepted_edit: the database's file was changed outside Tidegate before {} UTC, and the archive has no \
         record that this was accepted. The restored rows include the change; --at @{} gives the state before it",
        utc(ms),
        ms.div_euclid(1000)
    ))
}

/// Tells whether an edit was found in this second, accepted or not. Alarms and warnings name the state before it so.
pub(crate) fn was_found_in(folder: &Folder, second: i64) -> Result<bool, Error> {
    Ok(found(&notes::of_history(folder)?).any(|ms| ms.div_euclid(1000) == second))
}

/// Returns the times of the edits that the notes show as unaccepted.
pub(crate) fn unaccepted(notes: &[String]) -> impl Iterator<Item = i64> {
    found(notes).filter(move |ms| !notes.contains(&name(*ms, "ended")))
}

fn found(notes: &[String]) -> impl Iterator<Item = i64> {
    let time = |note: &String| {
        note.strip_prefix("unlogged-")?
            .strip_suffix("-found")?
            .parse::<i64>()
            .ok()
    };
    notes.iter().filter_map(time)
}

fn name(ms: i64, event: &str) -> String {
    format!("unlogged-{ms}-{event}")
}
