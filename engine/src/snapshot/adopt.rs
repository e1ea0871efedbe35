//! Taking over a SQLite file that another program made.
//!
//! Rows that are already in a file were never captured, so nothing of what follows in this
//! system protects them from a property that would not replicate. A file is therefore
//! examined before it becomes a database of ours, and what it holds is either kept exactly or
//! named: a list of objections, all of them, with what to do about each.
//!
//! The file itself is not touched. Everything happens on a copy, because a write-ahead log beside
//! the file has to be recovered, facts of its header that no longer hold have to be found again, and
//! names have to be spelled as the engine looks them up. A hot rollback journal cannot be recovered:
//! only SQLite can play it back, so that file is refused with the sentence that says how.
//!
//! The rows of every table are counted before the engine sees the copy. Then it gets the internal
//! tables, and only then every row is read and everything is checked: what our own first write
//! destroys is missed here, and not by the file's owner. That is done without the engine, which takes
//! several times as long; where something seems wrong the engine reads all rows again and finds the words
//! for it. An accepted copy is put into an empty data directory by one rename. Its rows have no log: the floor that the first opening sets says so, and
//! replicas start from a snapshot.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use crate::checks::file_check::{self, Found, Table};
use crate::disk::{self, DATABASE_FILE};
use crate::error::{Error, Result};
use crate::names;
use crate::progress::{Progress, Step};
use crate::schema::{key_indexes, spelling};
pub use crate::statement_gate::Objection;
use crate::store::Store;
use crate::store::staging::Staging;

mod bad_text;
mod contents;
mod convert;
mod original;
mod search;
mod strings;
mod vectors;

pub use contents::{BrokenReference, TableCount};
use original::Original;

/// What was found in a file.
#[derive(Debug, Clone, Default)]
pub struct Report {
    /// The file.
    pub path: PathBuf,
    /// Its size, that of a write-ahead log beside it included.
    pub bytes: u64,
    /// Bytes of a page.
    pub page_bytes: u32,
    /// Bytes of a write-ahead log that was recovered into the copy.
    pub log_bytes: u64,
    /// Tables with their rows. Empty when objections kept the file from being opened.
    pub tables: Vec<TableCount>,
    /// What would not replicate. The file is taken only when there is nothing here.
    pub objections: Vec<Objection>,
    /// Foreign keys that point nowhere. They are kept as they are.
    pub broken_references: Vec<BrokenReference>,
}

impl Report {
    /// True when the file can be taken over.
    pub fn is_acceptable(&self) -> bool {
        self.objections.is_empty()
    }

    /// Rows of all tables.
    pub fn rows(&self) -> u64 {
        self.tables.iter().map(|t| t.rows).sum()
    }
}

/// Examines a file without taking it over. Needs space for a copy in the directory for
/// temporary files.
pub fn inspect(path: &Path) -> Result<Report> {
    inspect_shown(path, &Progress::default())
}

/// The same for a caller that watches it.
pub fn inspect_shown(path: &Path, progress: &Progress) -> Result<Report> {
    let name = format!("tidegate-inspect-{:016x}", disk::nonce()?);
    let scratch = std::env::temp_dir().join(name);
    let outcome = inspect_in(path, &scratch, progress);
    std::fs::remove_dir_all(&scratch).ok();
    outcome
}

/// Examines a file and, when nothing speaks against it, makes it the database of a data
/// directory that has none. Look at [`Report::is_acceptable`]: a file with objections is
/// reported, not taken, and the directory stays as it was.
pub fn import(path: &Path, data_dir: &Path) -> Result<Report> {
    import_shown(path, data_dir, &Progress::default())
}

/// The same for a caller that watches it.
pub fn import_shown(path: &Path, data_dir: &Path, progress: &Progress) -> Result<Report> {
    if data_dir.join(DATABASE_FILE).exists() {
        return Err(Error::refused(
            "data_dir_not_empty",
            format!(
                "{} already holds a database; import into an empty directory",
                data_dir.display()
            ),
        ));
    }
    let original = Original::open(path)?;
    let staging = Staging::begin(data_dir, original.bytes())?;
    let report = take(path, &original, &staging, progress)?;
    if report.is_acceptable() {
        staging.install()?;
    }
    Ok(report)
}

fn inspect_in(path: &Path, scratch: &Path, progress: &Progress) -> Result<Report> {
    let original = Original::open(path)?;
    let staging = Staging::begin(scratch, original.bytes())?;
    take(path, &original, &staging, progress)
}

/// Makes a copy, and a database of ours out of it unless something speaks against that.
fn take(
    path: &Path,
    original: &Original,
    staging: &Staging,
    progress: &Progress,
) -> Result<Report> {
    progress.begin(Step::Copying, original.bytes());
    let copied = original.copy_to(&staging.database_path(), progress)?;
    let mut report = Report {
        path: path.to_owned(),
        bytes: copied.bytes,
        page_bytes: copied.header.as_ref().map_or(0, |h| h.page_bytes),
        log_bytes: copied.log_bytes,
        objections: copied.objections(),
        ..Report::default()
    };
    if !report.is_acceptable() {
        // What cannot be read here is among the objections.
        report
            .objections
            .extend(bad_text::find(&copied).unwrap_or_default());
        return Ok(report);
    }
    let examined = copied.tables().and_then(|mut tables| {
        report.objections = convert::convert(staging.dir(), &copied, &mut tables)?;
        match report.is_acceptable() {
            true => examine(staging.dir(), &tables, progress, &mut report),
            false => Ok(()),
        }
    });
    match examined {
        Err(error) if is_about_the_file(&error) => {
            let whole = "the file";
            report.objections.push(contents::unreadable(whole, &error));
        }
        examined => examined?,
    }
    if report.is_acceptable() {
        copied.vector_indexes.declare(staging.dir())?;
    }
    Ok(report)
}

/// Has the engine open the copy, and checks what is in it then.
fn examine(
    dir: &Path,
    tables: &[TableCount],
    progress: &Progress,
    report: &mut Report,
) -> Result<()> {
    let store = Store::open(dir)?;
    let known = file_check::tables(&mut store.reader()?);
    let known = match known {
        Err(error) if is_about_the_file(&error) => None,
        known => Some(known?),
    };
    let changed = match &known {
        Some(_) => strings::find(&mut store.internal()?)?,
        None => HashMap::new(),
    };
    store.close()?;
    strings::store(&dir.join(DATABASE_FILE), &changed)?;
    let is_sound = match &known {
        Some(known) => is_sound(&file_check::read(dir, known, progress)?, known, tables),
        None => false,
    };
    let store = Store::open(dir)?;
    let mut connection = store.internal()?;
    match is_sound {
        true => report.tables = tables.to_vec(),
        false => contents::read_rows(&mut connection, tables, report)?,
    }
    let has_more_rules = |known: &Vec<Table>| known.iter().any(|table| table.has_more_rules);
    if report.is_acceptable() && (!is_sound || known.as_ref().is_some_and(has_more_rules)) {
        contents::ask_engine(&mut connection, is_sound, report)?;
    }
    if report.is_acceptable() {
        report.broken_references = contents::broken_references(&mut connection)?;
        spelling::fold_sequences(&mut connection)?;
        key_indexes::make_all(&mut connection)?;
        search::complete(&mut connection, report)?;
    }
    drop(connection);
    match report.is_acceptable() {
        true => store.close(),
        false => Ok(()),
    }
}

/// The engine can make nothing of what is in it.
fn is_about_the_file(error: &Error) -> bool {
    matches!(
        error,
        Error::Corrupt(_) | Error::Sql { .. } | Error::Panicked(_)
    )
}

/// Nothing seems wrong, and every row that was counted in the file is there.
fn is_sound(found: &Found, known: &[Table], tables: &[TableCount]) -> bool {
    let rows = |name: &str| {
        let at = known
            .iter()
            .position(|table| names::same(&table.name, name));
        at.and_then(|at| found.rows.get(at).copied())
    };
    let is_there = |table: &TableCount| rows(&table.name) == Some(table.rows);
    found.doubt.is_none() && tables.iter().all(is_there)
}
