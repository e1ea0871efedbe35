//! Compares the databases with each other before a baseline. One alone does not show which files the folder once had.

use std::collections::BTreeSet;

use tidegate_databases::bodies::MigrationRecord;

use super::folder::Folder;
use super::summary::some_of;
use crate::db::sweep::Report;
use crate::{Exit, Failure};

/// This is where a database stands in relation to a baseline.
pub(super) struct Position {
    /// The baseline would be added to its history.
    is_due: bool,
    /// It has applied these files, which have left the folder.
    removed: Vec<String>,
}

pub(super) fn position(folder: &Folder, baseline: &str, records: Vec<MigrationRecord>) -> Position {
    let present = BTreeSet::from_iter(folder.files.iter().map(|it| &it.name));
    let is_due = !records.is_empty() && records.iter().all(|it| it.name != baseline);
    let names = records.into_iter().map(|it| it.name);
    let removed = names.filter(|it| !present.contains(it)).collect();
    Position { is_due, removed }
}

/// Fails if a database that is due lacks the last removed file of another.
pub(super) fn check(positions: &Report<Position>) -> Result<(), Failure> {
    let exit = positions.exit();
    if !matches!(exit, Exit::Success) {
        let message =
            "--baseline needs the histories of all databases, so nothing was changed".to_owned();
        return Err(Failure { exit, message });
    }
    let all = &positions.done;
    for file in BTreeSet::from_iter(all.values().filter_map(|it| it.removed.last())) {
        let lacks = |it: &Position| it.is_due && !it.removed.contains(file);
        let behind = Vec::from_iter(all.iter().filter(|it| lacks(it.1)).map(|it| it.0.as_str()));
        if !behind.is_empty() {
            return Err(Failure::failed(format!(
                "`{file}` has left the folder, and is applied in some databases but not in {}: apply the old folder \
                 first. If they do not need it, migrate them separately with --database",
                some_of(&behind)
            )));
        }
    }
    Ok(())
}
