//! The files of a plain folder must be named in one way, because each tool passes over the files that are named otherwise.

use tidegate_databases::migration_text::{digits_of, version_of};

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

/// Fails for a pending file that is not named as the newest applied file is, or else as the first file.
pub(super) fn check_naming(all: &[File], applied: &[&File], pending: &[&File]) -> Result<()> {
    let mut models = applied.iter().rev().chain(pending);
    let model = models.find_map(|it| Some((pattern_of(&it.name)?, &it.name)));
    for file in pending.iter().filter(|it| !it.plain && all.len() > 1) {
        let why = match (pattern_of(&file.name), model) {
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
