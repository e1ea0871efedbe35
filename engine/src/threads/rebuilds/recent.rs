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
use crate::statement_gate::{Kind, SchemaFacts, TableFacts};
use crate::threads::statement::Statement;

/// A step is forgotten after this time.
const KEPT: Duration = Duration::from_secs(3600);
/// The new tables of one database. Beyond that, only the copies that still exist are remembered.
const TABLES_MAX: usize = 64;
/// Beyond that, the database with the oldest lost PRAGMA, or with none, is forgotten.
const DATABASES_MAX: usize = 1024;

/// The keys are data directories.
static ALL: Mutex<BTreeMap<PathBuf, Steps>> = Mutex::new(BTreeMap::new());

#[derive(Default)]
struct Steps {
    lost_pragma: Option<Instant>,
    tables: VecDeque<NewTable>,
    /// When a table was last forgotten. While that is recent, any table may be new.
    overflowed: Option<Instant>,
}

/// Names are folded.
#[derive(Clone)]
struct NewTable {
    name: String,
    created: Instant,
    filled: Option<Instant>,
    sources: BTreeSet<String>,
    source_columns: BTreeSet<String>,
    /// CREATE TABLE AS made it, so it has no key that children could refer to.
    is_snapshot: bool,
    /// A transaction created or filled it under a PRAGMA that ended with its COMMIT.
    has_lost_pragma: bool,
}

pub(crate) fn note_lost_pragma(database: &Path) {
    change(database, |steps| steps.lost_pragma = Some(Instant::now()));
}

/// Notes the COMMIT of a transaction that asked at this time for foreign keys to be off.
pub(crate) fn note_ended_pragma(database: &Path, asked: Instant) {
    if let Some(steps) = lock().get_mut(database) {
        for table in &mut steps.tables {
            table.has_lost_pragma |= table.created >= asked || table.filled >= Some(asked);
        }
    }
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
                    let kept = facts.table(&name).and_then(|_| steps.table(&name).cloned());
                    let table = kept.unwrap_or_else(|| NewTable::empty(!copied.is_empty()));
                    steps.create(&name, table, facts);
                    steps.fill(&name, copied, facts);
                })
            }
            Ok(DdlEffect::RenameTable { from, to }) => {
                change(database, |steps| steps.rename(&from, &to, facts))
            }
            _ => {}
        },
        _ => {}
    }
}

/// Returns the copy of a table that is being rebuilt by a client that believes foreign keys to be off.
///
/// `is_own` tells the tables that the dropping transaction has created. A snapshot among them is an archive, because no
/// tool commits in the middle of a rebuild that it began in a transaction.
pub(super) fn copy_of(
    database: &Path,
    facts: &SchemaFacts,
    table: &str,
    is_own: impl Fn(&str) -> bool,
) -> Option<String> {
    let all = lock();
    let steps = all.get(database)?;
    let mut copies = (steps.tables.iter().rev())
        .filter(|it| it.has_lost_pragma || is_recent(steps.lost_pragma))
        .filter(|it| it.name != table && it.sources.contains(table))
        .filter(|it| !(it.is_snapshot && is_own(&it.name)));
    copies.find_map(|it| Some(it.as_copy(facts)?.name.clone()))
}

fn is_recent(step: Option<Instant>) -> bool {
    step.is_some_and(|at| at.elapsed() < KEPT)
}

impl NewTable {
    fn empty(is_snapshot: bool) -> Self {
        Self {
            name: String::new(),
            created: Instant::now(),
            filled: None,
            sources: BTreeSet::new(),
            source_columns: BTreeSet::new(),
            is_snapshot,
            has_lost_pragma: false,
        }
    }

    /// Children find their parent by its primary key or by the names of columns, so a copy has one of the two.
    fn as_copy<'f>(&self, facts: &'f SchemaFacts) -> Option<&'f TableFacts> {
        let table = facts.table(&self.name)?;
        let is_shared = |name: &String| self.source_columns.contains(&fold(name));
        let is_copy = self.filled.is_some()
            && self.created.elapsed() < KEPT
            && (!table.primary_key.is_empty() || table.columns.iter().any(is_shared));
        is_copy.then_some(table)
    }
}

impl Steps {
    fn create(&mut self, name: &str, table: NewTable, facts: &SchemaFacts) {
        self.tables
            .retain(|it| it.name != name && it.created.elapsed() < KEPT);
        if self.tables.len() >= TABLES_MAX
            && let Some(at) = self
                .tables
                .iter()
                .position(|it| it.as_copy(facts).is_none())
        {
            self.tables.remove(at);
            self.overflowed = Some(Instant::now());
        }
        self.tables.push_back(NewTable {
            name: name.to_owned(),
            created: Instant::now(),
            ..table
        });
    }

    fn table(&self, name: &str) -> Option<&NewTable> {
        self.tables.iter().find(|it| it.name == name)
    }

    /// The copy of a copy is also one of the original.
    fn fill(&mut self, name: &str, copied: &[String], facts: &SchemaFacts) {
        let earlier = copied.iter().filter_map(|it| self.table(it));
        let mut sources =
            BTreeSet::from_iter(earlier.flat_map(|it| &it.sources).chain(copied).cloned());
        sources.retain(|it| facts.table(it).is_some() && !is_mere_child(facts, name, it));
        if sources.is_empty() {
            return;
        }
        if self.table(name).is_none() && is_recent(self.overflowed) {
            self.create(name, NewTable::empty(false), facts);
        }
        if let Some(table) = self.tables.iter_mut().find(|it| it.name == name) {
            let added = sources
                .difference(&table.sources)
                .filter_map(|it| facts.table(it));
            table
                .source_columns
                .extend(added.flat_map(|it| &it.columns).map(|it| fold(it)));
            table.sources.extend(sources);
            table.filled = Some(Instant::now());
        }
    }

    /// The old name stays on record, because the rename may be rolled back.
    fn rename(&mut self, from: &str, to: &str, facts: &SchemaFacts) {
        for table in &mut self.tables {
            if table.sources.contains(from) {
                table.sources.insert(to.to_owned());
            }
        }
        let table = self.table(from).cloned();
        self.create(to, table.unwrap_or_else(|| NewTable::empty(false)), facts);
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
            .min_by_key(|(_, it)| (it.lost_pragma, it.tables.back().map(|table| table.created)));
        if let Some(oldest) = oldest.map(|(path, _)| path.clone()) {
            all.remove(&oldest);
        }
    }
    change(all.entry(database.to_owned()).or_default());
}

fn lock() -> MutexGuard<'static, BTreeMap<PathBuf, Steps>> {
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}
