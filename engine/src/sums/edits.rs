//! The evidence of an edit, which is kept until the edit is accepted (ADR 432).

use std::io::ErrorKind;
use std::path::Path;

use super::findings::{Damage, Kind, Record};
use super::table;
use crate::disk::DATABASE_FILE;
use crate::error::Result;

/// The sums from before the first edit that nobody has accepted.
const FORMER_SUMS: &str = "tidegate.db-unaccepted-sums";

/// Records that so many pages were edited, these being the first, and sets the sums aside.
pub(super) fn record(dir: &Path, pages: &[u64], count: u64) -> Result<()> {
    let pages = name_pages(pages, count);
    let detail = format!("another program has changed {DATABASE_FILE} ({pages})");
    tracing::warn!(dir = %dir.display(), pages = count, "{detail}");
    let (edit, earlier) = (
        Damage::new(Kind::Edited, detail, true),
        unaccepted_edit(dir),
    );
    if earlier.is_none() {
        forget_edit(dir)?;
    }
    Record::Unaccepted.write(dir, earlier.as_ref().unwrap_or(&edit))?;
    Record::Edited.write(dir, &edit)?;
    if !dir.join(FORMER_SUMS).try_exists()? {
        std::fs::rename(table::path_in(dir), dir.join(FORMER_SUMS))?;
    }
    Ok(table::remove(dir)?)
}

/// Returns the first edit that neither an operator nor a comparison of rows has accepted.
pub fn unaccepted_edit(dir: &Path) -> Option<Damage> {
    // Release 0.4.0 neither writes nor removes that record.
    let is_accepted = |edit: &Damage| {
        let accepted = Record::Accepted.read(dir);
        accepted.is_some_and(|it| !it.at_startup && it.found_ms > edit.found_ms)
    };
    let first = Record::Unaccepted.read(dir).filter(|it| !is_accepted(it));
    first.or_else(|| Record::Edited.read(dir))
}

/// Removes the evidence of an edit that was accepted.
pub fn forget_edit(dir: &Path) -> Result<()> {
    match std::fs::remove_file(dir.join(FORMER_SUMS)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        _ => Record::Unaccepted.remove(dir),
    }
}

/// Returns the value of `--at` that restores the last state before an edit that was found at this time. The archiver
/// dates every backup of the edited file after that second.
pub fn before_edit(found_ms: i64) -> String {
    format!("@{}", found_ms / 1000)
}

/// Names the first of so many pages.
pub fn name_pages(first: &[u64], count: u64) -> String {
    let named = Vec::from_iter(first.iter().map(u64::to_string)).join(", ");
    match (count, count.saturating_sub(first.len() as u64)) {
        (1, _) => format!("page {named}"),
        (_, 0) => format!("pages {named}"),
        (_, more) => format!("pages {named} and {more} more"),
    }
}
