//! Reads a folder of migrations, in the order in which they apply.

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
    if journal.exists() {
        let journal: Journal = serde_json::from_str(&read(&journal)?)
            .map_err(|it| wrong(&format!("meta/_journal.json: {it}")))?;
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
            if name.starts_with('.') || lower.ends_with(".down.sql") {
                continue;
            }
            if inner.exists() {
                let time = time_of(&name);
                found.push((inner, name, time));
            } else if let Some(stem) = lower.strip_suffix(".sql") {
                found.push((entry.path(), name[..stem.len()].to_owned(), None));
            }
        }
        found.sort_by_cached_key(|it| (padded(&it.1), it.1.clone()));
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
