//! A node of 0.4.0 runs whatever it is sent, so it gets only files that need none of the later checks.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_databases::migration_text::markers::{UpPart, may_expect_keys_off};
use tidegate_databases::migration_text::tokens::tokens;
use tidegate_databases::migration_text::undoing::is_named_like_undo;
use tidegate_databases::migration_text::{Format, version_of};

use super::folder::{File, Folder};
use super::summary::texts;
use crate::Failure;

pub(super) fn refusal(why: &str) -> Failure {
    Failure::failed(format!(
        "a node runs 0.4.0, which {why}: finish the upgrade first"
    ))
}

pub(super) fn check(
    folder: &Folder,
    pending: &Value,
    records: &[Value],
    is_mysql: bool,
) -> Result<(), Failure> {
    let pending = BTreeSet::from_iter(texts(pending));
    if pending.is_empty() {
        return Ok(());
    }
    let present = BTreeSet::from_iter(folder.files.iter().map(|it| it.name.as_str()));
    let oldest = present
        .iter()
        .map(|it| version_of(it))
        .filter(|it| !it.is_empty())
        .min();
    for record in records {
        let name = record["name"].as_str().unwrap_or_default();
        if record["state"] != "applied" && record["statements"] != 0 {
            return Err(refusal(&format!("could resume `{name}` with other values")));
        }
        let version = version_of(name);
        if !present.contains(name) && (version.is_empty() || Some(version) >= oldest) {
            return Err(refusal(&format!(
                "could run the missing `{name}` again under another name"
            )));
        }
    }
    let mut files = folder
        .files
        .iter()
        .filter(|it| pending.contains(it.name.as_str()));
    files.try_for_each(|it| check_file(folder, it, is_mysql))
}

fn check_file(
    folder: &Folder,
    File { name, sql, .. }: &File,
    is_mysql: bool,
) -> Result<(), Failure> {
    let up =
        UpPart::of(sql, Format::Plain).map_err(|why| Failure::failed(format!("{name}: {why}")))?;
    if up.undo_marker(is_mysql).is_some()
        || is_named_like_undo(name, folder.files.iter().map(|it| it.name.as_str()))
    {
        return Err(refusal(&format!("could run an undo part in `{name}`")));
    }
    let has_other_keys = match folder.format {
        Format::Drizzle => false,
        Format::Plain => may_expect_keys_off(sql),
        _ => true,
    };
    if has_other_keys && !is_mysql && may_change_parents(&up.sql) {
        return Err(refusal(&format!(
            "would run `{name}` with another foreign key setting than its tool"
        )));
    }
    Ok(())
}

fn may_change_parents(sql: &str) -> bool {
    let all = Vec::from_iter(tokens(&format!(";{sql}"), false));
    all.windows(3).any(|it| match it[1].as_str() {
        "update" | "delete" => it[0] != "on",
        "replace" => it[2] != "(",
        "drop" => it[2] == "table",
        _ => false,
    })
}
