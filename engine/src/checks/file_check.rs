//! A closed database, read once from its first table to its last without the engine.
//!
//! A database that comes from elsewhere has to be sound before it takes the place of one that is there: a
//! hash says that it is what its sender had, and not that its sender had no damage. The engine's own check
//! takes several times as long as copying the file, remembers every page, and looks up every row in every
//! index. So pages, rows and indexes are read here, each once, several of them at a time.
//!
//! Where something seems not to fit, nobody is accused: the engine's slow check has the last word.

use std::num::NonZeroUsize;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::checks::index_check::{Index, Sum};
use crate::checks::integrity::{self, Integrity};
use crate::checks::trees::{Read, check_row, not_fitting, read_rest, read_table};
pub(crate) use crate::checks::trees::{Table, tables};
use crate::error::Result;
use crate::progress::{Progress, Step};
use crate::sqlite_file::Pages;
use crate::sqlite_file::walk::Seen;
use crate::store::{DATABASE_FILE, Store};

/// Tables and indexes that are read at a time, at most.
const THREADS_MAX: usize = 4;

/// What was read.
pub(crate) struct Found {
    /// Rows of each table, in their order.
    pub rows: Vec<u64>,
    /// The first thing that does not fit.
    pub doubt: Option<String>,
}

/// Checks a closed database that holds these tables.
pub(crate) fn check(dir: &Path, tables: &[Table], progress: &Progress) -> Result<Integrity> {
    let Some(doubt) = read(dir, tables, progress)?.doubt else {
        return Ok(Integrity::default());
    };
    tracing::info!(
        doubt,
        "running the engine's full integrity check, which reads every row"
    );
    let store = Store::open_as_it_is(dir)?;
    let found = integrity::check_for_damage(&mut store.reader()?)?;
    store.close()?;
    Ok(found)
}

/// Reads a closed database that holds these tables.
pub(crate) fn read(dir: &Path, tables: &[Table], progress: &Progress) -> Result<Found> {
    let mut found = Found {
        rows: Vec::with_capacity(tables.len()),
        doubt: None,
    };
    let sums = match read_parts(dir, &parts(tables), progress)? {
        Ok(sums) => sums,
        Err(doubt) => {
            found.doubt = Some(doubt);
            return Ok(found);
        }
    };
    let (mut sums, mut to_ask) = (sums.into_iter(), Vec::new());
    for table in tables {
        let of_table = sums.next().unwrap_or_default();
        found.rows.push(of_table.rows);
        for (index, expected) in table.indexes.iter().zip(of_table.sums) {
            let there = sums.next().and_then(|mut of_index| of_index.sums.pop()?);
            match (expected, there) {
                (None, Some(there)) => to_ask.push((index, there)),
                (expected, there) if expected == there => {}
                _ => found.doubt = Some(not_fitting(index)),
            }
        }
    }
    if found.doubt.is_none() && !to_ask.is_empty() {
        found.doubt = ask_engine(dir, &to_ask)?;
    }
    Ok(found)
}

/// How many threads read a database that nobody serves.
pub(crate) fn threads() -> usize {
    let processors = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    processors.min(THREADS_MAX)
}

/// What is read by one thread.
enum Part<'t> {
    Rest,
    Table(&'t Table),
    Index(&'t Index),
}

/// Every table before its indexes.
fn parts(tables: &[Table]) -> Vec<Part<'_>> {
    let mut parts = Vec::new();
    for table in tables {
        parts.push(Part::Table(table));
        parts.extend(table.indexes.iter().map(Part::Index));
    }
    parts.push(Part::Rest);
    parts
}

/// What is in each part, or the first thing that is wrong with one.
fn read_parts(
    dir: &Path,
    parts: &[Part<'_>],
    progress: &Progress,
) -> Result<Result<Vec<Read>, String>> {
    let pages = Pages::open(&dir.join(DATABASE_FILE))?;
    let bytes = pages.page_bytes() as u64 * u64::from(pages.page_count());
    progress.begin(Step::Checking, bytes);
    let seen = Seen::new(&pages, progress);
    let read = at_a_time(parts, |part| part.read(&pages, &seen));
    let read: Result<Vec<Read>, String> = read.into_iter().collect();
    Ok(match (read, seen.is_whole()) {
        (Ok(_), false) => Err("unreferenced pages".to_owned()),
        (read, _) => read,
    })
}

impl Part<'_> {
    fn read(&self, pages: &Pages, seen: &Seen<'_>) -> Result<Read, String> {
        let (name, read) = match self {
            Self::Rest => (
                "the schema and the free pages",
                read_rest(pages, seen).map(|()| Read::default()),
            ),
            Self::Table(table) => (
                table.name.as_str(),
                read_table(pages, seen, table, |row| check_row(table, row)),
            ),
            Self::Index(index) => (index.name.as_str(), read_index(pages, seen, index)),
        };
        read.map_err(|error| format!("{name}: {error}"))
    }
}

fn read_index(pages: &Pages, seen: &Seen<'_>, index: &Index) -> Result<Read> {
    Ok(Read {
        rows: 0,
        sums: vec![Some(index.read(pages, seen)?)],
    })
}

/// The first of these indexes that does not hold what the engine says it should.
fn ask_engine(dir: &Path, indexes: &[(&Index, Sum)]) -> Result<Option<String>> {
    let store = Store::open_as_it_is(dir)?;
    let mut connection = store.reader()?;
    let mut doubt = None;
    for (index, there) in indexes {
        if index.ask(&mut connection)? != *there {
            doubt = Some(not_fitting(index));
            break;
        }
    }
    drop(connection);
    store.close()?;
    Ok(doubt)
}

/// Does some of the jobs at the same time. Results are in the order of the jobs.
fn at_a_time<J: Sync, R: Send>(jobs: &[J], work: impl Fn(&J) -> R + Sync) -> Vec<R> {
    let (next, done) = (
        AtomicUsize::new(0),
        Mutex::new(Vec::with_capacity(jobs.len())),
    );
    let run = || {
        loop {
            let at = next.fetch_add(1, Ordering::Relaxed);
            let Some(job) = jobs.get(at) else {
                return;
            };
            let result = work(job);
            done.lock().push((at, result));
        }
    };
    std::thread::scope(|scope| {
        // The caller works too, so a thread that the system refuses only costs time.
        for _ in 1..threads() {
            std::thread::Builder::new().spawn_scoped(scope, run).ok();
        }
        run();
    });
    let mut done = done.into_inner();
    done.sort_unstable_by_key(|(at, _)| *at);
    done.into_iter().map(|(_, result)| result).collect()
}
