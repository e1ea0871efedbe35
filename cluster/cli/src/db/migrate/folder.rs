//! Decides the format of a folder, and reads its files in the order in which they apply (ADR 410).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use encoding_rs::Encoding;
use serde::{Deserialize, Serialize};
use tidegate_databases::migration_text::markers::{
    Markers, has_comment_in_string, has_tool_marker,
};
use tidegate_databases::migration_text::{Format, digits_of, padded, version_of};

use super::names::{is_for_a_tool, is_undo, may_be_undo, time_of};
use crate::{Failure, text};

const JOURNAL: &str = "meta/_journal.json";
/// Files that are passed over are found down to this depth of subfolders.
const DEPTH_MAX: usize = 8;

/// A file, as the route takes it.
#[derive(Serialize)]
pub(super) struct File {
    pub name: String,
    pub sql: String,
    drizzle_time: Option<i64>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub plain: bool,
    #[serde(skip)]
    path: String,
}

pub(super) struct Folder {
    pub format: Format,
    pub files: Vec<File>,
    pub passed_over: Vec<String>,
}

#[derive(Deserialize)]
struct Journal {
    entries: Vec<Entry>,
}

#[derive(Deserialize)]
struct Entry {
    tag: String,
    when: i64,
}

struct Reader<'a> {
    dir: &'a Path,
    encoding: Option<&'static Encoding>,
    /// The operator has named the format.
    is_told: bool,
    /// The relative paths of all SQL files.
    paths: BTreeSet<String>,
    /// The names of those that are directly in the folder, in lower case.
    stems: BTreeSet<String>,
    /// A tool would read these files, which are not SQL.
    foreign: BTreeSet<String>,
}

impl Folder {
    pub fn read(
        dir: &Path,
        encoding: Option<&'static Encoding>,
        told: Option<Format>,
    ) -> Result<Self, Failure> {
        let mut reader = Reader {
            dir,
            encoding,
            is_told: told.is_some(),
            paths: BTreeSet::new(),
            stems: BTreeSet::new(),
            foreign: BTreeSet::new(),
        };
        reader
            .list("")
            .map_err(|it| reader.wrong(&it.to_string()))?;
        let format = told.map_or_else(|| reader.format(), Ok)?;
        let mut files = match format {
            Format::Drizzle => reader.of_drizzle()?,
            Format::Prisma => reader.of_prisma()?,
            Format::Dbmate | Format::NpmSqlite => reader.of_marking_tool(format)?,
            _ => reader.of_plain()?,
        };
        if files.is_empty() {
            return Err(reader.wrong("the folder has no .sql files of its format"));
        }
        match told {
            Some(Format::Dbmate) => files.sort_by(|a, b| a.path.cmp(&b.path)),
            Some(Format::Prisma) => files.sort_by(|a, b| a.name.cmp(&b.name)),
            _ => {}
        }
        for file in &files {
            reader.paths.remove(&file.path);
        }
        if told.is_none() {
            reader.check_rest(format)?;
        }
        Ok(Self {
            format,
            files,
            passed_over: Vec::from_iter(reader.paths),
        })
    }

    /// Finds a file by its name or its path, for a flag.
    pub fn find(&mut self, flag: &str, given: &str) -> Result<&mut File, Failure> {
        let is_meant = |it: &&mut File| {
            Path::new(given).ends_with(&it.name) || Path::new(given).ends_with(&it.path)
        };
        let found = self.files.iter_mut().find(is_meant);
        found.ok_or_else(|| {
            Failure::usage(format!(
                "{flag}: `{given}` is not among the folder's migrations"
            ))
        })
    }
}

/// Returns the name under which a file would be recorded, unless no format takes it.
fn name_of(path: &str) -> Option<&str> {
    match path.split_once('/') {
        Some((name, rest)) => (rest == "migration.sql").then_some(name),
        None => Some(&path[..path.len() - ".sql".len()]),
    }
}

/// dbmate and npm's `sqlite` take only such files.
fn is_numbered(path: &str) -> bool {
    !digits_of(path).is_empty() && path.ends_with(".sql") && !path.contains('/')
}

fn leading_number(name: &str) -> Vec<u64> {
    Vec::from_iter(digits_of(name).parse().ok())
}

impl Reader<'_> {
    fn wrong(&self, why: &str) -> Failure {
        Failure::usage(format!("{}: {why}", self.dir.display()))
    }

    fn list(&mut self, prefix: &str) -> std::io::Result<()> {
        for entry in std::fs::read_dir(self.dir.join(prefix))? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = format!("{prefix}{name}");
            if name.starts_with('.') {
                continue;
            }
            if entry.path().is_dir() {
                // A subfolder such as lost+found may be unreadable, unless its number marks it as a migration.
                if prefix.matches('/').count() < DEPTH_MAX
                    && let Err(error) = self.list(&format!("{path}/"))
                    && !digits_of(&path).is_empty()
                {
                    return Err(error);
                }
            } else if let Some(stem) = path.to_ascii_lowercase().strip_suffix(".sql") {
                self.stems
                    .extend(prefix.is_empty().then(|| stem.to_owned()));
                self.paths.insert(path);
            } else if is_for_a_tool(&name) {
                self.foreign.insert(path);
            }
        }
        Ok(())
    }

    /// Fails if the folder has files that may be meant to run or to be obeyed, and that would be passed over.
    fn check_rest(&self, format: Format) -> Result<(), Failure> {
        let flag = match format {
            Format::Plain => "plain",
            Format::Dbmate => "dbmate",
            Format::Drizzle => "drizzle",
            Format::Prisma => "prisma",
            Format::NpmSqlite => "npm-sqlite",
        };
        // Users of Prisma and Drizzle keep a down.sql beside a migration.sql.
        let has_migration = |folder: &str| {
            matches!(format, Format::Prisma | Format::Drizzle)
                && self.dir.join(folder).join("migration.sql").exists()
        };
        let nested = (self.paths.iter())
            .filter(|it| it.split_once('/').is_some_and(|it| !has_migration(it.0)));
        match nested.chain(&self.foreign).next() {
            Some(path) => Err(self.wrong(&format!(
                "{path} would be passed over, although the folder's tool may run or obey it: move it, run that tool with \
                 `tidegate db each`, or pass --format {flag} to skip it"
            ))),
            None => Ok(()),
        }
    }

    fn text(&self, path: &str) -> Result<String, Failure> {
        let path = self.dir.join(path);
        text::read_script(
            &path.to_string_lossy(),
            self.encoding,
            &format!("{}:", path.display()),
        )
    }

    fn file(&self, path: String, name: String, drizzle_time: Option<i64>) -> Result<File, Failure> {
        Ok(File {
            name,
            sql: self.text(&path)?,
            drizzle_time,
            plain: false,
            path,
        })
    }

    /// Reads the files whose paths are wanted, in the order of their numbers.
    fn files(&self, is_wanted: impl Fn(&str) -> bool) -> Result<Vec<File>, Failure> {
        let mut files = Vec::new();
        for path in self.paths.iter().filter(|it| is_wanted(it)) {
            if let Some(name) = name_of(path) {
                let time = time_of(name).filter(|_| path.contains('/'));
                files.push(self.file(path.clone(), name.to_owned(), time)?);
            }
        }
        files.sort_by_cached_key(|it| (padded(&it.name), it.name.clone()));
        Ok(files)
    }

    fn is_undo(&self, path: &str) -> bool {
        !path.contains('/')
            && name_of(path).is_some_and(|it| is_undo(&it.to_ascii_lowercase(), &self.stems))
    }

    fn format(&self) -> Result<Format, Failure> {
        let has = |path: &str| self.dir.join(path).exists();
        let has_snapshot = self
            .paths
            .iter()
            .filter_map(|it| name_of(it))
            .any(|it| has(&format!("{it}/snapshot.json")));
        match (has(JOURNAL) || has_snapshot, has("migration_lock.toml")) {
            (true, true) if !has(JOURNAL) => {
                return Err(
                    self.wrong("both Drizzle and Prisma have files here: choose with --format")
                );
            }
            (true, _) => return Ok(Format::Drizzle),
            (false, true) if self.paths.iter().any(|it| it.ends_with("/migration.sql")) => {
                return Ok(Format::Prisma);
            }
            _ => {}
        }
        let files = self.files(|it| !self.is_undo(it))?;
        for (format, flag) in [
            (Format::Dbmate, "dbmate"),
            (Format::NpmSqlite, "npm-sqlite"),
        ] {
            if self.is_marked_for(format, flag, &files)? {
                return Ok(format);
            }
        }
        Ok(Format::Plain)
    }

    /// Tells whether the markers show a tool's folder. It fails if they leave open whether some file should run.
    fn is_marked_for(&self, format: Format, flag: &str, files: &[File]) -> Result<bool, Failure> {
        let (own, others): (Vec<_>, Vec<_>) = files.iter().partition(|it| is_numbered(&it.path));
        let markers = Vec::from_iter(own.iter().map(|it| Markers::of(&it.sql, format)));
        let has_pair = markers.iter().any(|it| it.has_up && it.has_down);
        let are_marked = !own.is_empty() && markers.iter().all(|it| it.has_up);
        let is_possible = others.iter().all(|it| !it.path.contains('/'))
            && BTreeSet::from_iter(own.iter().map(|it| leading_number(&it.name))).len()
                == own.len();
        // npm's `sqlite` needs no undo part. In golang-migrate's `1_a.up.sql`, `-- Up` is only a heading.
        let is_up_enough = format == Format::Dbmate
            || own
                .iter()
                .all(|it| has_tool_marker(&it.sql) && !it.name.ends_with(".up"));
        if !is_possible || !(has_pair || are_marked && is_up_enough) {
            return Ok(false);
        }
        // People also write `-- Up` and `-- Down` without a tool, and then comment out the undo statements.
        let needs_tool =
            format == Format::Dbmate || markers.iter().any(|it| it.has_up && it.has_undo);
        if !needs_tool && markers.iter().any(|it| it.has_quoted_undo) {
            return Ok(false);
        }
        let is_certain = has_pair && are_marked && needs_tool;
        if !is_certain
            && format == Format::NpmSqlite
            && let Some(file) = own.iter().find(|it| has_comment_in_string(&it.sql))
        {
            return Err(self.wrong(&format!(
                "the folder has the markers of {flag}, which would remove a line from a string in {}: pass \
                 --format {flag} to remove it, or --format plain to keep it",
                file.path
            )));
        }
        let is_doubtful = |it: &File| !is_certain || Markers::of(&it.sql, format).has_up;
        match others.into_iter().find(|it| is_doubtful(it)) {
            Some(file) => Err(self.wrong(&format!(
                "the folder has the markers of {flag}, which would pass over {}: pass --format {flag} to skip that \
                 file, or --format plain to run it",
                file.path
            ))),
            // npm's `sqlite` also takes files without markers.
            None => Ok(are_marked || format == Format::NpmSqlite),
        }
    }

    fn of_marking_tool(&self, format: Format) -> Result<Vec<File>, Failure> {
        let mut files = Vec::new();
        for file in self.files(is_numbered)? {
            let why = match (
                Markers::of(&file.sql, format).has_up,
                self.is_undo(&file.path),
            ) {
                (false, true) => continue,
                (true, true) if !self.is_told => {
                    "is named like an undo file, but has an up part: remove it, or pass --format"
                }
                (false, _) if format == Format::Dbmate => {
                    "has no `-- migrate:up`: add that line, or pass --format plain"
                }
                _ => {
                    self.check_name(&file, format)?;
                    files.push(file);
                    continue;
                }
            };
            return Err(self.wrong(&format!("{} {why}", file.path)));
        }
        self.with_distinct_versions(files, leading_number)
    }

    fn of_prisma(&self) -> Result<Vec<File>, Failure> {
        match self.paths.iter().find(|it| !self.is_told && is_numbered(it) && !self.is_undo(it)) {
            Some(path) => Err(self.wrong(&format!(
                "{path} is numbered like a migration, but Prisma would pass over it: pass --format prisma to skip that \
                 file, or --format plain to run it"
            ))),
            None => self.files(|it| it.contains('/')),
        }
    }

    fn of_drizzle(&self) -> Result<Vec<File>, Failure> {
        let (files, advice) = if self.dir.join(JOURNAL).exists() {
            let journal: Journal = serde_json::from_str(&self.text(JOURNAL)?)
                .map_err(|it| self.wrong(&format!("{JOURNAL}: {it}")))?;
            let read = |it: Entry| self.file(format!("{}.sql", it.tag), it.tag, Some(it.when));
            let files: Result<Vec<_>, _> = journal.entries.into_iter().map(read).collect();
            (files?, "is not in meta/_journal.json: add it there")
        } else {
            (
                self.files(|it| it.contains('/'))?,
                "is not a file of Drizzle's: pass --format plain to run it",
            )
        };
        let listed = BTreeSet::from_iter(files.iter().map(|it| it.name.to_ascii_lowercase()));
        match self
            .stems
            .difference(&listed)
            .find(|it| !self.is_told && !is_undo(it, &self.stems))
        {
            Some(stem) => Err(self.wrong(&format!(
                "{stem}.sql {advice}, or pass --format drizzle to skip it"
            ))),
            None => Ok(files),
        }
    }

    fn of_plain(&self) -> Result<Vec<File>, Failure> {
        let mut files = self.files(|it| !self.is_undo(it))?;
        for file in files.iter().filter(|it| !it.path.contains('/')) {
            self.check_name(file, Format::Dbmate)?;
        }
        // Flyway runs its repeatable files after the versioned ones.
        if files
            .iter()
            .any(|it| it.name.starts_with('V') && !version_of(&it.name).is_empty())
        {
            files.sort_by_key(|it| it.name.starts_with("R__"));
        }
        self.with_distinct_versions(files, version_of)
    }

    fn check_name(&self, file: &File, format: Format) -> Result<(), Failure> {
        if may_be_undo(&file.name.to_ascii_lowercase()) && !Markers::of(&file.sql, format).has_up {
            return Err(self.wrong(&format!(
                "{} may be an undo file: end its name in .down.sql to skip it, or in .up.sql to run it",
                file.path
            )));
        }
        Ok(())
    }

    fn with_distinct_versions(
        &self,
        files: Vec<File>,
        version: fn(&str) -> Vec<u64>,
    ) -> Result<Vec<File>, Failure> {
        let mut versions = BTreeMap::new();
        for File { name, .. } in files.iter().filter(|it| !version(&it.name).is_empty()) {
            if let Some(other) = versions.insert(version(name), name) {
                return Err(self.wrong(&format!(
                    "`{other}` and `{name}` have the same version: remove or renumber the one that has not run"
                )));
            }
        }
        Ok(files)
    }
}
