//! The steps of a rebuild that clients have sent lately, on whichever streams (ADR 415).
//!
//! A table is being rebuilt if a client has lost its `PRAGMA foreign_keys = OFF`, and a new table was filled from it. The
//! order of those steps does not matter. Statements are noted before they run, because a needless refusal costs no row.
//! The record belongs to the process, since a named database may be closed between two steps.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::ddl::{DdlEffect, fold};
use crate::names;
use crate::statement_gate::{Kind, SchemaFacts};
use crate::threads::statement::Statement;

/// A step is forgotten after this time.
const KEPT: Duration = Duration::from_secs(3600);
/// The new tables of one database. Beyond that, the oldest is forgotten.
const TABLES_MAX: usize = 64;
/// Beyond that, the database with the oldest lost PRAGMA, or with none, is forgotten.
const DATABASES_MAX: usize = 1024;

/// The keys are data directories.
static ALL: Mutex<BTreeMap<PathBuf, Steps>> = Mutex::new(BTreeMap::new());

#[derive(Default)]
struct Steps {
    lost_pragma: Option<Instant>,
    tables: VecDeque<NewTable>,
}

/// Names are folded.
struct NewTable {
    name: String,
    noted: Instant,
    sources: BTreeSet<String>,
}

pub(crate) fn note_lost_pragma(database: &Path) {
    change(database, |steps| steps.lost_pragma = Some(Instant::now()));
}

/// Notes a client's statement that is about to run.
pub(crate) fn note(database: &Path, facts: &SchemaFacts, statement: &Statement) {
    let known = &statement.inspected;
    let copied = &known.outline.named.copied;
    match &known.kind {
        _ if statement.cancel.is_translated => {}
        Kind::Write(info) if !copied.is_empty() => {
            if let Some(steps) = lock().get_mut(database) {
                steps.fill(&fold(&info.table), copied, facts);
            }
        }
        Kind::Ddl(_) => match DdlEffect::of(&known.sql) {
            Ok(DdlEffect::CreateTable(name) | DdlEffect::CreateTableAs(name)) => {
                change(database, |steps| {
                    // A migration that is repeated finds the table of its first attempt.
                    let kept = facts.table(&name).map(|_| steps.sources_of(&name));
                    steps.create(&name, kept.unwrap_or_default());
                    steps.fill(&name, copied, facts);
                })
            }
            Ok(DdlEffect::RenameTable { from, to }) => {
                change(database, |steps| steps.rename(&from, &to))
            }
            _ => {}
        },
        _ => {}
    }
}

/// Returns the copy of a table that is being rebuilt by a client that believes foreign keys to be off.
pub(super) fn copy_of(database: &Path, facts: &SchemaFacts, table: &str) -> Option<String> {
    let all = lock();
    let steps = all.get(database)?;
    steps.lost_pragma.filter(|at| at.elapsed() < KEPT)?;
    let mut copies = (steps.tables.iter().rev())
        .filter(|it| it.name != table && it.noted.elapsed() < KEPT && it.sources.contains(table));
    copies.find_map(|it| Some(facts.table(&it.name)?.name.clone()))
}

impl Steps {
    fn create(&mut self, name: &str, sources: BTreeSet<String>) {
        self.tables.retain(|it| it.name != name);
        if self.tables.len() >= TABLES_MAX {
            self.tables.pop_front();
        }
        self.tables.push_back(NewTable {
            name: name.to_owned(),
            noted: Instant::now(),
            sources,
        });
    }

    fn sources_of(&self, name: &str) -> BTreeSet<String> {
        let table = self.tables.iter().find(|it| it.name == name);
        table.map(|it| it.sources.clone()).unwrap_or_default()
    }

    /// The copy of a copy is also one of the original.
    fn fill(&mut self, name: &str, copied: &[String], facts: &SchemaFacts) {
        let mut sources = BTreeSet::from_iter(copied.iter().flat_map(|it| self.sources_of(it)));
        sources.extend(copied.iter().cloned());
        sources.retain(|it| facts.table(it).is_some() && !is_mere_child(facts, name, it));
        if let Some(table) = self.tables.iter_mut().find(|it| it.name == name) {
            table.sources.extend(sources);
        }
    }

    /// The old name stays on record, because the rename may be rolled back.
    fn rename(&mut self, from: &str, to: &str) {
        for table in &mut self.tables {
            if table.sources.contains(from) {
                table.sources.insert(to.to_owned());
            }
        }
        let sources = self.sources_of(from);
        self.create(to, sources);
    }
}

/// True for a table that refers to another, and cannot be its next version.
fn is_mere_child(facts: &SchemaFacts, table: &str, parent: &str) -> bool {
    let child = |name: &str| {
        facts
            .children_of(parent)
            .find(|it| names::same(&it.name, name))
    };
    let (Some(table), None, Some(parent)) = (child(table), child(parent), facts.table(parent))
    else {
        return false;
    };
    let is_shared = |name: &&String| table.columns.iter().any(|it| names::same(it, name));
    2 * parent.columns.iter().filter(is_shared).count() <= parent.columns.len()
}

fn change(database: &Path, change: impl FnOnce(&mut Steps)) {
    let mut all = lock();
    if all.len() >= DATABASES_MAX && !all.contains_key(database) {
        let oldest = all
            .iter()
            .min_by_key(|(_, it)| (it.lost_pragma, it.tables.back().map(|table| table.noted)));
        if let Some(oldest) = oldest.map(|(path, _)| path.clone()) {
            all.remove(&oldest);
        }
    }
    change(all.entry(database.to_owned()).or_default());
}

fn lock() -> MutexGuard<'static, BTreeMap<PathBuf, Steps>> {
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}
