//! What an open transaction holds. It can leave its thread with all of that.

use std::sync::Arc;

use crate::activity::WriteLockHold;
use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::Error;
use crate::gate::Pass;
use crate::log::logged::Ledger;
use crate::threads::facts::Facts;
use crate::threads::jobs::WriteLock;
use crate::threads::loan::Lendable;
use crate::threads::rebuilds::Rebuild;

/// All of a transaction, apart from the thread that it was on.
pub(crate) struct Detached {
    pub(super) connection: Lendable,
    pub(super) id: u64,
    pub(super) foreign_keys: bool,
    pub(super) facts: Arc<Facts>,
    pub(super) state: State,
}

impl Detached {
    /// Returns one that its first statement begins.
    pub(crate) fn new(
        connection: Connection,
        id: u64,
        foreign_keys: bool,
        facts: Arc<Facts>,
    ) -> Self {
        Self {
            connection: Lendable(Some(Box::new(connection))),
            id,
            foreign_keys,
            facts,
            state: State::default(),
        }
    }

    /// The schema under which its last statement was inspected.
    pub(crate) fn facts(&self) -> &Facts {
        &self.facts
    }

    pub(crate) fn is_writing(&self) -> bool {
        self.state.writing.is_some()
    }

    pub(crate) fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    pub(crate) fn into_connection(self) -> Connection {
        *self.connection.0.expect("it is not lent")
    }
}

/// What it holds.
#[derive(Default)]
pub(super) struct State {
    /// Begun for the client, but not yet for the engine.
    pub(super) pending: bool,
    pub(super) read_only: bool,
    /// The outermost savepoint opened the transaction, so its RELEASE commits.
    pub(super) opened_by_savepoint: bool,
    pub(super) savepoints: Vec<String>,
    /// From the first read on, until the write lock is held.
    pub(super) reading: Option<Reading>,
    pub(super) writing: Option<Writing>,
    pub(super) changed_schema: bool,
    /// It began with [`BEGIN_WHOLE`](crate::locking::BEGIN_WHOLE).
    pub(super) is_whole: bool,
    /// It may hold a part of a schema statement.
    pub(super) is_doomed: bool,
    /// Its facts were compared with the schema under the write lock, or in a snapshot that it cannot leave.
    pub(super) has_checked_facts: bool,
    /// See [`Lent::failure`](crate::threads::loan::Lent::failure).
    pub(super) failure: Option<Error>,
    pub(super) rebuild: Rebuild,
}

/// A snapshot that others may have moved on from.
pub(super) struct Reading {
    pub(super) head: Seq,
    pub(super) _pass: Pass,
}

/// The write lock, and what is owed to the log.
pub(super) struct Writing {
    pub(super) ledger: Ledger,
    pub(super) hold: Option<WriteLockHold>,
    /// None on the writer, which needs no loan.
    pub(super) _permit: Option<WriteLock>,
}
