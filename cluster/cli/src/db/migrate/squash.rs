//! Compares the databases with each other before a baseline. One alone does not show which files the folder once had.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::folder::Folder;
use super::summary::{some_of, texts};
use crate::db::sweep::Report;
use crate::{Exit, Failure};

/// Says which removed files a database has, and whether the baseline would be added to its history.
pub(super) fn position(folder: &Folder, baseline: &str, records: &[Value]) -> Value {
    let present = BTreeSet::from_iter(folder.files.iter().map(|it| it.name.as_str()));
    let mut names = Vec::from_iter(records.iter().filter_map(|it| it["name"].as_str()));
    let is_due = !names.is_empty() && !names.contains(&baseline);
    names.retain(|it| !present.contains(it));
    json!({"is_due": is_due, "removed": names})
}

/// Fails if a database that is due lacks the last removed file of another.
pub(super) fn check(positions: &Report) -> Result<(), Failure> {
    let exit = positions.exit();
    if !matches!(exit, Exit::Success) {
        let message =
            "--baseline needs the histories of all databases, so nothing was changed".to_owned();
        return Err(Failure { exit, message });
    }
    let all = &positions.done;
    for file in BTreeSet::from_iter(all.values().filter_map(|it| texts(&it["removed"]).last())) {
        let lacks =
            |it: &Value| it["is_due"] == true && texts(&it["removed"]).all(|name| name != file);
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
