//! Indexes that an earlier release may have written after the step, or a machine that rounds differently.
//!
//! Such a release does not know [`CORRECTED_TABLE`], and computes entries with the engine's functions: after a downgrade,
//! or as a replica that joins later. Every release writes the file `LOCK` when it opens a directory, and this one notes
//! that file's time in the database. Where the two differ, as they also do in a snapshot or a restored copy, the indexes
//! are compared with their tables. If an index calls a function of [`rounding`], the note also holds that digest.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::{local::rebuild_locally, rounding, with_tables};
use crate::adapter::{Connection, table_exists};
use crate::checks::index_check::{Index, Sum};
use crate::disk::{LOCK_FILE, node_of};
use crate::error::{Error, Result};
use crate::log::meta;
use crate::names::CORRECTED_TABLE;
use crate::progress::Progress;
use crate::schema::TableShape;
use crate::sqlite_file::Pages;
use crate::sqlite_file::walk::Seen;

/// The note while some indexes may be another machine's.
const MIXED: &str = "mixed";

/// What an opening has to compare.
pub(crate) struct Recheck {
    /// Indexes in doubt, each with the entries that it should have.
    indexes: Vec<(TableShape, Index, Sum)>,
    /// An index is left as it is, so the next opening must compare again.
    has_skipped: bool,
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
        let machine = match named.is_empty() {
            true => String::new(),
            false => format!(" {:016x}", rounding::digest(connection)?),
        };
        let is_corrected = table_exists(connection, CORRECTED_TABLE)?;
        if !is_corrected && named.is_empty() && noted.is_none() {
            return Ok(None);
        }
        let (mut indexes, mut has_skipped) = (Vec::new(), false);
        if noted != Some(format!("{previous}{machine}")) {
            if is_corrected {
                named.extend(connection.dependent_indexes());
            }
            for (table, index) in with_tables(connection, Vec::from_iter(named))? {
                match unless_faulty(&index, index.ask(connection))? {
                    Some(entries) => indexes.push((table, index, entries)),
                    None => has_skipped = true,
                }
            }
        }
        Ok(Some(Self {
            indexes,
            has_skipped,
            machine,
        }))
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
            .retain(|(_, index, entries)| index.read(&pages, &seen).is_ok_and(|it| it != *entries));
        Ok(())
    }

    /// Rebuilds those, on this node alone. After an error the database must not be used.
    pub(crate) fn rebuild(&mut self, connect: impl Fn() -> Result<Connection>) -> Result<()> {
        for (table, index, _) in &self.indexes {
            tracing::info!(index = %index.name, "rebuilding an index that an earlier release or another machine has written");
            // A failure can leave a connection unusable.
            let connection = &mut connect()?;
            let rebuilt = set_note(connection, MIXED)
                .and_then(|()| rebuild_locally(connection, table, index));
            self.has_skipped |= unless_faulty(index, rebuilt)?.is_none();
        }
        Ok(())
    }

    /// Notes this opening. After an error the next one compares again.
    pub(crate) fn note(self, connection: &mut Connection, dir: &Path) -> Result<()> {
        match self.has_skipped {
            true => set_note(connection, MIXED),
            false => set_note(connection, &(last_opening(dir) + &self.machine)),
        }
    }
}

fn set_note(connection: &mut Connection, note: &str) -> Result<()> {
    if meta::indexes_checked(connection)?.as_deref() == Some(note) {
        return Ok(());
    }
    connection.in_transaction(|it| meta::set_indexes_checked(it, note))
}

/// `None` if the index or its rows are at fault, and not the machine: the database has to open for them to be corrected.
fn unless_faulty<T>(index: &Index, outcome: Result<T>) -> Result<Option<T>> {
    match outcome {
        Ok(done) => Ok(Some(done)),
        Err(error @ (Error::Io(_) | Error::Fatal(_) | Error::Busy | Error::TooLarge(_))) => {
            Err(error)
        }
        Err(Error::NoSpace(why)) => Err(Error::NoSpace(format!(
            "index {} comes from another machine or release, and must be rebuilt before the database opens: free some space, and restart the node ({why})",
            index.name
        ))),
        Err(error) => {
            tracing::warn!(index = %index.name, %error, "an index cannot be computed, and queries that use it may miss rows: drop it, correct the rows, and create it again");
            Ok(None)
        }
    }
}
