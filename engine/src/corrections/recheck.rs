//! Indexes that an earlier release may have written after the step, or a machine that rounds differently.
//!
//! Such a release does not know [`CORRECTED_TABLE`], and computes entries with the engine's functions: after a downgrade,
//! or as a replica that joins later. Every release writes the file `LOCK` when it opens a directory, and this one notes
//! that file's time in the database. Where the two differ, as they also do in a snapshot or a restored copy, the indexes
//! are compared with their tables. If an index calls a function of [`rounding`], the note also holds that digest.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::{reindex, rounding, with_tables};
use crate::adapter::{Connection, table_exists};
use crate::checks::index_check::{Index, Sum};
use crate::disk::{LOCK_FILE, node_of};
use crate::error::Result;
use crate::log::meta;
use crate::names::CORRECTED_TABLE;
use crate::progress::Progress;
use crate::sqlite_file::Pages;
use crate::sqlite_file::walk::Seen;

/// What an opening has to compare.
pub(crate) struct Recheck {
    /// Indexes in doubt, each with the entries that it should have.
    indexes: Vec<(Index, Sum)>,
    /// The end of the note; empty if no index depends on the machine.
    machine: String,
}

/// Tells one opening of a data directory from the next. No earlier release opens a named database, so all its openings
/// count as one.
pub(crate) fn last_opening(dir: &Path) -> String {
    if node_of(dir).is_some() {
        return "named".to_owned();
    }
    let lock = std::fs::metadata(dir.join(LOCK_FILE));
    lock.map_or_else(
        |_| String::new(),
        |lock| format!("{}.{:09}", lock.mtime(), lock.mtime_nsec()),
    )
}

impl Recheck {
    /// `None` if there is nothing to note. `previous` is the [`last_opening`] before this one.
    pub(crate) fn of(connection: &mut Connection, previous: &str) -> Result<Option<Self>> {
        let noted = meta::indexes_checked(connection)?;
        let mut named = BTreeSet::from_iter(connection.indexes_calling(rounding::varies));
        let empty = connection.vector_indexes();
        named.retain(|(_, index)| !empty.contains(index));
        let machine = match named.is_empty() {
            true => String::new(),
            false => format!(" {:016x}", rounding::digest(connection)?),
        };
        let is_corrected = table_exists(connection, CORRECTED_TABLE)?;
        if !is_corrected && named.is_empty() && noted.is_none() {
            return Ok(None);
        }
        let mut indexes = Vec::new();
        if noted != Some(format!("{previous}{machine}")) {
            if is_corrected {
                named.extend(connection.dependent_indexes());
            }
            for (_, index) in with_tables(connection, Vec::from_iter(named))? {
                let entries = index.ask(connection)?;
                indexes.push((index, entries));
            }
        }
        Ok(Some(Self { indexes, machine }))
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.indexes.is_empty()
    }

    /// Keeps the indexes that have other entries. The database must be closed. A damaged one is left to the checks that
    /// report damage.
    pub(crate) fn compare(&mut self, database: &Path) -> Result<()> {
        let (pages, progress) = (Pages::open(database)?, Progress::default());
        let seen = Seen::new(&pages, &progress);
        self.indexes
            .retain(|(index, entries)| index.read(&pages, &seen).is_ok_and(|it| it != *entries));
        Ok(())
    }

    /// Rebuilds those, on this node alone, and notes this opening.
    pub(crate) fn finish(self, connection: &mut Connection, dir: &Path) -> Result<()> {
        if !self.indexes.is_empty() {
            // If only some are rebuilt, they are right for no machine.
            connection.in_transaction(|it| meta::set_indexes_checked(it, "mixed"))?;
        }
        let mut outcome = Ok(());
        for (index, _) in &self.indexes {
            tracing::info!(index = %index.name, "rebuilding an index that an earlier release or another machine has written");
            outcome = outcome.and(connection.execute(&reindex(index), &[]).map(drop));
        }
        outcome?;
        let opening = last_opening(dir) + &self.machine;
        if meta::indexes_checked(connection)?.as_deref() == Some(opening.as_str()) {
            return Ok(());
        }
        connection.in_transaction(|it| meta::set_indexes_checked(it, &opening))
    }
}
