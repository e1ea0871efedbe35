//! The tables that a statement can reach, and the locks that it needs on them.

mod lookup;
mod table;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;

pub(crate) use table::{ReservingInsert, Table, add};

use crate::locking::table::{Claim, Mode, Name, Resource};

/// Why a transaction cannot be suspended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pin {
    /// It changes the schema, or how keys are checked.
    Schema,
    /// It uses a value that cannot be recorded.
    Volatile,
    /// It uses the sequences or the state of the file, which no lock covers.
    Catalog,
    /// Its journal or its locks are beyond their limit.
    Size,
    /// Its replay would take too long.
    Time,
    /// A write failed in a way that a replay would not repeat.
    Error,
}

/// What one text can reach under one schema. Only users' tables are listed.
#[derive(Debug, Default)]
pub(crate) struct Access {
    /// Read and not written.
    pub(crate) read: Vec<Name>,
    pub(crate) written: Vec<Name>,
    own_ids: Vec<Name>,
    trigger_ids: Vec<Name>,
    pub(crate) aggregates: bool,
    /// It calls a table-valued function, which may read tables that are not listed.
    pub(crate) is_open_ended: bool,
    /// A table that it writes has triggers or is an FTS5 table, so its changed rows do not tell all that it does.
    pub(crate) has_hidden_effects: bool,
    pub(crate) pin: Option<Pin>,
}

/// What has been looked up under one version of the schema.
#[derive(Default)]
pub(crate) struct Catalog {
    tables: Mutex<HashMap<String, Arc<Table>>>,
    /// The writes that replicas are known to be able to apply.
    pub(super) applicable: parking_lot::Mutex<HashSet<(String, bool)>>,
}

impl Pin {
    /// For metrics.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Schema => "schema",
            Self::Volatile => "volatile",
            Self::Catalog => "catalog",
            Self::Size => "size",
            Self::Time => "time",
            Self::Error => "error",
        }
    }
}

impl Access {
    /// The tables that it reads or writes.
    pub(crate) fn tables(&self) -> impl Iterator<Item = &Name> {
        self.written.iter().chain(&self.read)
    }

    /// True when its outcome depends on no more than [`Self::tables`].
    pub(crate) fn is_complete(&self) -> bool {
        self.pin.is_none() && !self.is_open_ended
    }

    /// False when a trigger of an INSERT chooses row ids too: it could take one that is reserved for a later row.
    pub(crate) fn may_reserve_ids(&self) -> bool {
        self.trigger_ids.is_empty()
    }

    /// For a serial transaction or a schema statement, which lock whole tables.
    pub(crate) fn table_claims(&self) -> Vec<Claim> {
        self.claims(Mode::Shared, Mode::Exclusive)
    }

    /// For a write that locks rows.
    pub(crate) fn intent_claims(&self) -> Vec<Claim> {
        match self.pin {
            Some(Pin::Schema) => self.table_claims(),
            _ => self.claims(Mode::IntentShared, Mode::IntentExclusive),
        }
    }

    /// The tables in which the engine chooses row ids. `reserves_ids`: its text takes those of its own table from the
    /// recording.
    pub(crate) fn chosen_ids(&self, reserves_ids: bool) -> Vec<Name> {
        let own = self.own_ids.iter().filter(|_| !reserves_ids);
        self.trigger_ids.iter().chain(own).cloned().collect()
    }

    /// A lock of each table, by whether it is written.
    pub(crate) fn claims(&self, read: Mode, written: Mode) -> Vec<Claim> {
        let written = self.written.iter().map(|table| (table, written));
        let all = written.chain(self.read.iter().map(|table| (table, read)));
        all.map(|(table, mode)| Resource::Table(table.clone()).claim(mode))
            .collect()
    }
}
