//! A primary takes the step in one transaction.

use super::{Corrected, correct};
use crate::adapter::Connection;
use crate::engine::Engine;
use crate::error::Result;
use crate::log::logged::{self, Ledger};
use crate::threads::commit::{CommitFailure, commit};
use crate::threads::shared::Shared;

impl Engine {
    /// The functions that keep the results of release 0.2.0, because an index, a generated column or the content of an
    /// FTS5 table of that release calls them. Blocks.
    pub fn held_functions(&self) -> Result<Vec<String>> {
        let _pass = self.store().gate().enter();
        Ok(self.store().kept_reader()?.newest_held_functions())
    }

    /// On a primary: ends the holding of functions, and rebuilds the indexes that this changes. Writes wait meanwhile.
    /// Blocks.
    pub fn correct_functions(&self) -> Result<Corrected> {
        self.with_own_connection(in_transaction)
    }

    /// Runs logged work while writes wait, and rolls back what it does not commit.
    pub(crate) fn with_own_connection<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection, &Shared) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let shared = self.shared().clone();
        self.with_permit(move |_| {
            shared.check_writable()?;
            let mut connection = shared.store.capturing(false)?;
            let outcome = work(&mut connection, &shared);
            if !connection.is_broken() && !connection.is_autocommit() {
                connection.execute("ROLLBACK", &[])?;
            }
            shared.retire(connection);
            outcome
        })
    }
}

fn in_transaction(connection: &mut Connection, shared: &Shared) -> Result<Corrected> {
    connection.execute("BEGIN IMMEDIATE", &[])?;
    let ledger = Ledger::begin(connection)?;
    if connection.held_functions().is_empty() {
        return Ok(Corrected::default());
    }
    let corrected = correct(connection, run_logged)?;
    commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
    shared.refresh_facts(connection);
    Ok(corrected)
}

fn run_logged(connection: &mut Connection, sql: &str) -> Result<()> {
    // REINDEX leaves the schema as it is, but replicas must run it too.
    if !logged::run_ddl(connection, sql)? {
        logged::log_ddl(connection, sql)?;
    }
    Ok(())
}
