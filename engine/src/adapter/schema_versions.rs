//! The versions of the schema table that a database's connections share (ADR 333).
//!
//! A committed version number means one schema. One that is not committed can be given again after a rollback, so its rows
//! are only for the connection that wrote them, and go whenever anything may have been rolled back. A version that is
//! missing costs a scan.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tidegate_sql::schema_rows::SchemaRows;
use turso_core as tc;

/// For snapshots from before the last schema statements.
const COMMITTED_MAX: usize = 8;

/// Of one database.
#[derive(Debug, Default)]
pub(super) struct SchemaVersions(Mutex<Versions>);

#[derive(Debug, Default)]
struct Versions {
    committed: BTreeMap<i64, SchemaRows>,
    /// The next writer can begin before the last one has handed in its rows.
    open: Vec<(Weak<tc::Connection>, SchemaRows)>,
}

impl SchemaVersions {
    /// The rows of the version that a connection sees.
    pub(super) fn get(&self, connection: &Arc<tc::Connection>, version: i64) -> Option<SchemaRows> {
        let all = self.0.lock();
        let own = all.place_of(connection).map(|at| &all.open[at].1);
        let own = own.filter(|rows| rows.version == version && connection.is_in_write_tx());
        own.or_else(|| all.committed.get(&version)).cloned()
    }

    /// The rows of a committed version.
    pub(super) fn committed(&self, version: i64) -> Option<SchemaRows> {
        self.0.lock().committed.get(&version).cloned()
    }

    /// Keeps what a connection sees. True if that may not be committed: then call [`Self::end`] in time.
    pub(super) fn keep(&self, connection: &Arc<tc::Connection>, rows: SchemaRows) -> bool {
        let (mut all, is_open) = (self.0.lock(), connection.is_in_write_tx());
        all.take(connection);
        if is_open {
            all.open.retain(|(owner, _)| owner.strong_count() > 0);
            all.open.push((Arc::downgrade(connection), rows));
        } else if !all.committed.contains_key(&rows.version) {
            all.commit(rows);
        }
        is_open
    }

    /// Gives a connection's own rows to all, or drops them.
    pub(super) fn end(&self, connection: &Arc<tc::Connection>, is_committed: bool) {
        let version = i64::from(connection.current_schema().schema_version);
        let mut all = self.0.lock();
        if let Some(rows) = all
            .take(connection)
            .filter(|rows| is_committed && rows.version == version)
        {
            all.commit(rows);
        }
    }

    /// Drops the committed ones.
    pub(super) fn forget(&self) {
        self.0.lock().committed.clear();
    }
}

impl Versions {
    fn place_of(&self, connection: &Arc<tc::Connection>) -> Option<usize> {
        self.open
            .iter()
            .position(|(owner, _)| owner.as_ptr() == Arc::as_ptr(connection))
    }

    fn take(&mut self, connection: &Arc<tc::Connection>) -> Option<SchemaRows> {
        self.place_of(connection)
            .map(|at| self.open.swap_remove(at).1)
    }

    fn commit(&mut self, rows: SchemaRows) {
        if self.committed.len() >= COMMITTED_MAX {
            self.committed.pop_first();
        }
        self.committed.insert(rows.version, rows);
    }
}
