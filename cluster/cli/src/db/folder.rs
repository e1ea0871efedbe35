//! Reads a folder of migrations, in the order in which they apply.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use encoding_rs::Encoding;
use serde::Deserialize;
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Iso8601;

use crate::{Failure, text};

#[derive(Deserialize)]
struct Journal {
    entries: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    tag: String,
    when: i64,
}

/// Returns the files as the route takes them.
pub(super) fn read(dir: &Path, encoding: Option<&'static Encoding>) -> Result<Vec<Value>, Failure> {
    let wrong = |why: &dyn std::fmt::Display| Failure::usage(format!("{}: {why}", dir.display()));
    let read = |path: &Path| {
        text::read_script(
            &path.to_string_lossy(),
            encoding,
            &format!("{}:", path.display()),
        )
    };
    let (journal, mut found) = (dir.join("meta/_journal.json"), Vec::new());
    let mut stems = BTreeSet::new();
    for entry in std::fs::read_dir(dir).map_err(|it| wrong(&it))? {
        let name = entry.map_err(|it| wrong(&it))?.file_name();
        let lower = name.to_string_lossy().to_ascii_lowercase();
        if !lower.starts_with('.') {
            stems.extend(lower.strip_suffix(".sql").map(str::to_owned));
        }
    }
    if journal.exists() {
        let journal: Journal = serde_json::from_str(&read(&journal)?)
            .map_err(|it| wrong(&format!("meta/_journal.json: {it}")))?;
        for stem in &stems {
            let is_listed = journal
                .entries
                .iter()
                .any(|it| it.tag.eq_ignore_ascii_case(stem));
            if !is_listed && !is_undo(stem, &stems) {
                return Err(wrong(&format!(
                    "{stem}.sql is not in meta/_journal.json: add it there, or move it out of the folder"
                )));
            }
        }
        for Entry { tag, when } in journal.entries {
            found.push((dir.join(format!("{tag}.sql")), tag, Some(when)));
        }
    } else {
        for entry in std::fs::read_dir(dir).map_err(|it| wrong(&it))? {
            let entry = entry.map_err(|it| wrong(&it))?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let (lower, inner) = (
                name.to_ascii_lowercase(),
                entry.path().join("migration.sql"),
            );
            if name.starts_with('.') {
                continue;
            }
            if inner.exists() {
                let time = time_of(&name);
                found.push((inner, name, time));
            } else if let Some(stem) = lower.strip_suffix(".sql") {
                if is_undo(stem, &stems) {
                    continue;
                }
                if may_be_undo(stem) {
                    return Err(wrong(&format!(
                        "{name} may be an undo file: end its name in .down.sql to skip it, or in .up.sql to run it"
                    )));
                }
                found.push((entry.path(), name[..stem.len()].to_owned(), None));
            }
        }
        found.sort_by_cached_key(|it| (padded(&it.1), it.1.clone()));
        let mut versions = BTreeMap::new();
        for (_, name, _) in &found {
            let version = version_of(name);
            if !version.is_empty()
                && let Some(other) = versions.insert(version, name)
            {
                return Err(wrong(&format!(
                    "`{other}` and `{name}` have the same version: remove or renumber the one that has not run"
                )));
            }
        }
    }
    if found.is_empty() {
        return Err(wrong(&"the folder has no .sql files"));
    }
    let mut files = Vec::new();
    for (path, name, time) in found {
        let sql = read(&path)?;
        files.push(json!({"name": name, "sql": sql, "drizzle_time": time}));
    }
    Ok(files)
}

const UNDO_WORDS: [&str; 5] = ["down", "downgrade", "undo", "rollback", "revert"];

/// Tells whether a name in lower case follows a tool's convention for undo files, or has a forward twin.
fn is_undo(stem: &str, stems: &BTreeSet<String>) -> bool {
    let is_flyway = stem.strip_prefix('u').is_some_and(|rest| {
        rest.starts_with(|it: char| it.is_ascii_digit()) && rest.contains("__")
    });
    let has_twin = stem.rsplit_once(['_', '-']).is_some_and(|(base, word)| {
        UNDO_WORDS.contains(&word)
            && ["", "_up", "-up"]
                .iter()
                .any(|end| stems.contains(&format!("{base}{end}")))
    });
    is_flyway || has_twin || stem.split('.').any(|it| UNDO_WORDS.contains(&it))
}

fn may_be_undo(stem: &str) -> bool {
    let mut words = stem
        .split(|it: char| !it.is_alphabetic())
        .filter(|it| !it.is_empty());
    let ends = [words.next(), words.next_back()];
    ends[1] != Some("up") && ends.iter().flatten().any(|it| UNDO_WORDS.contains(it))
}

/// Returns the leading numbers of a name, such as 1 and 2 for `V1.2__a`.
fn version_of(name: &str) -> Vec<u64> {
    name.trim_start_matches(['V', 'v'])
        .split(['_', '.', '-', ' ', '('])
        .map_while(|it| it.parse().ok())
        .collect()
}

/// Pads each number, so that 2 sorts before 10. An underscore sorts first, so that `1_a` precedes `1.1_a`.
fn padded(name: &str) -> Vec<u8> {
    let (name, mut key) = (name.replace('_', " "), Vec::new());
    for run in name
        .as_bytes()
        .chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit())
    {
        if run[0].is_ascii_digit() {
            key.resize(key.len() + 32_usize.saturating_sub(run.len()), b'0');
        }
        key.extend_from_slice(run);
    }
    key
}

/// Drizzle begins the name of a folder with the time in UTC.
fn time_of(name: &str) -> Option<i64> {
    let text = format!("{}T{}Z", name.get(..8)?, name.get(8..14)?);
    Some(
        OffsetDateTime::parse(&text, &Iso8601::DEFAULT)
            .ok()?
            .unix_timestamp()
            * 1000,
    )
}
