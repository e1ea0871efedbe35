//! Times within which a named database cannot be restored exactly.
//!
//! Commits that are archived late, as after a crash, become one state with the time of the last. That looks like a
//! database that was idle until then. So a note, written before the log segment, gives the time of the first.

use std::ops::RangeBounds;

use crate::Error;
use crate::at::described;
use crate::destination::GLIMPSE;
use crate::folder::{COPIES, Folder, NOTES};
use crate::plan::{Plan, Target};

const PREFIX: &str = "gap-";

/// The commits after `position` began at `since_ms` or later.
pub(crate) fn note(folder: &Folder, position: u64, since_ms: i64) -> Result<(), String> {
    folder
        .site()
        .create(&name(folder, position), since_ms.to_string().into_bytes())
        .map(drop)
}

/// A warning if the plan may lack commits that were made before its target.
pub fn warning(folder: &Folder, plan: &Plan, target: Target) -> Result<Option<String>, Error> {
    let (Target::Second(second), Some(next)) = (target, plan.next) else {
        return Ok(None);
    };
    let since_ms = match folder
        .site()
        .fetch(&name(folder, plan.reached().position), 0, GLIMPSE)?
    {
        Some(note) => String::from_utf8_lossy(&note.bytes).parse().unwrap_or(0),
        // An on-demand backup may lie within a gap.
        None if plan.stages.is_empty()
            && folder.is_there(&folder.base_name(COPIES, plan.end()))? =>
        {
            plan.reached().committed_ms
        }
        None => return Ok(None),
    };
    Ok((since_ms / 1000 <= second).then(|| {
        format!(
            "commits before the requested time may be missing: the next state in the archive is {}",
            described(next)
        )
    }))
}

/// Removes the notes on states that have expired.
pub(crate) fn expire(folder: &Folder) -> Result<(), Error> {
    folder.remove_all(&names(folder, ..folder.first()?.get())?)
}

/// Lists the notes on these positions.
pub(crate) fn names(folder: &Folder, range: impl RangeBounds<u64>) -> Result<Vec<String>, Error> {
    let names = folder.site().names(&folder.below(NOTES))?;
    let positions = names
        .iter()
        .filter_map(|name| name.strip_prefix(PREFIX)?.parse::<u64>().ok());
    Ok(positions
        .filter(|at| range.contains(at))
        .map(|at| name(folder, at))
        .collect())
}

fn name(folder: &Folder, position: u64) -> String {
    format!("{}/{PREFIX}{position:020}", folder.below(NOTES))
}
