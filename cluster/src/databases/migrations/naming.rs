//! Refuses pending files whose names suggest that they are not meant to run.

use std::collections::BTreeMap;

use tidegate_databases::migration_text::{Format, digits_of, version_of};

use super::agreement::is_titled_alike;
use super::file::File;
use super::{Result, about, refused};

/// Returns the pattern that a name follows, as a message shows it.
fn pattern_of(name: &str) -> Option<&'static str> {
    let is_numbered = !digits_of(name).is_empty();
    let has_version = !version_of(name).is_empty();
    Some(match () {
        () if is_numbered && name.ends_with(".up") => "NUMBER_TITLE.up.sql",
        () if is_numbered && name.split('.').nth(1) == Some("do") => "NUMBER.do.TITLE.sql",
        () if is_numbered => "NUMBER_TITLE.sql",
        () if name.starts_with("R__") || has_version && name.contains("__") => "VNUMBER__TITLE.sql",
        () if has_version => "vNUMBER_TITLE.sql",
        () => return None,
    })
}

/// Some tools run `1_a.postgres.up.sql` only on the server that it names.
const DIALECTS: &str = "postgres postgresql pg cockroach mysql mariadb sqlite sqlite3 mssql";

/// Fails for a pending file that is not named as the newest applied file is, or else as the first file. Each tool passes
/// over the files that are named otherwise.
pub(super) fn check_naming(all: &[File], applied: &[&File], pending: &[&File]) -> Result<()> {
    let mut models = applied.iter().rev().chain(pending);
    let model = models.find_map(|it| Some((pattern_of(&it.name)?, &it.name)));
    for file in pending.iter().filter(|it| !it.plain && all.len() > 1) {
        let mut parts = file.name.split('.').skip(1);
        let has_dialect = parts.any(|part| DIALECTS.split(' ').any(|it| it == part));
        let why = match (pattern_of(&file.name), model) {
            _ if has_dialect && file.name.ends_with(".up") => {
                "the file is named for one dialect".to_owned()
            }
            (Some(own), Some((wanted, _))) if own == wanted => continue,
            (_, Some((wanted, model))) => format!("the file is not named {wanted} as `{model}` is"),
            (_, None) => "the file has no number".to_owned(),
        };
        let advice = format!(
            "{why}, so it may be no migration: move it out of the folder, or pass --plain-file {} to run it",
            file.name
        );
        return Err(about(&file.name, refused(advice)));
    }
    Ok(())
}

/// Fails for a pending file with the text of another, and its number or title. A file manager or a merge leaves such a copy.
pub(super) fn check_copies(
    format: Option<Format>,
    applied: &[&File],
    pending: &[&File],
) -> Result<()> {
    if pending.is_empty() {
        return Ok(());
    }
    let mut by_text = BTreeMap::<_, Vec<&File>>::new();
    for (at, file) in applied.iter().chain(pending).enumerate() {
        let earlier = by_text.entry(file.checksum()).or_default();
        let is_origin = |it: &&&File| {
            is_titled_alike(&it.name, &file.name)
                || file.number().is_some() && it.number() == file.number()
        };
        if at >= applied.len()
            && !file.plain
            && let Some(origin) = earlier.iter().find(is_origin)
            && file.has_statements(format)
        {
            let advice = format!(
                "the file is a copy of `{}`, so its changes would be made twice: remove it, or pass --plain-file {:?} to run it",
                origin.name, file.name
            );
            return Err(about(&file.name, refused(advice)));
        }
        earlier.push(file);
    }
    Ok(())
}
