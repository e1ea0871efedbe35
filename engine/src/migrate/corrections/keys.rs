//! Indexes whose keys or words another build has computed (ADR 312).
//!
//! A build has one set of weights, and finds no entry that was made with another. Those entries are not replicated, so
//! each node rebuilds them as it opens its copy. What is replicated waits until all members have one fingerprint: the
//! words of FULLTEXT keys, and the definition of a unique index in which rows collide.

use super::{Corrected, local::replace_colliding};
use crate::adapter::Connection;
use crate::engine::Engine;
use crate::error::Result;
use crate::log::logged::Ledger;
use crate::log::meta;
use crate::search::schema::LOGGED;
use crate::search::words::{self, Changes, Making};
use crate::statement_gate::search::SearchTable;
use crate::statement_gate::unsupported_by;
use crate::threads::commit::{CommitFailure, commit};
use crate::threads::members;
use crate::threads::shared::Shared;

impl Engine {
    /// The indexes that wait for [`Self::renew_keys`]. Blocks.
    pub fn outdated_keys(&self) -> Result<Vec<String>> {
        let _pass = self.store().gate().enter();
        let mut kept = self.store().kept_reader()?;
        let (reader, facts) = (&mut *kept, self.shared().facts.get());
        let mut outdated = meta::colliding(reader)?;
        outdated.extend(
            Changes::of(reader, facts.of_gate(), Making::Renewed)?
                .made
                .iter()
                .map(described),
        );
        Ok(outdated)
    }

    /// The replicas of this node that may have another [`crate::keys_fingerprint`]. Blocks.
    pub fn members_with_other_keys(&self) -> Result<Vec<String>> {
        let _pass = self.store().gate().enter();
        members::with_other_keys(&mut self.store().reader()?)
    }

    /// On a primary: drops the indexes of FULLTEXT keys that it cannot keep up for the members that read them. Blocks.
    pub fn drop_foreign_words(&self) -> Result<()> {
        if !self
            .shared()
            .facts
            .get()
            .of_gate()
            .search_tables()
            .any(SearchTable::has_foreign_words)
        {
            return Ok(());
        }
        self.in_logged_transaction(|connection, shared| {
            words::settle(
                connection,
                shared.facts.get().of_gate(),
                LOGGED,
                Making::Nothing,
            )
        })
    }

    /// On a primary: rebuilds the [`Self::outdated_keys`]. Writes wait meanwhile. It is refused while there are
    /// [`Self::members_with_other_keys`]. Blocks.
    pub fn renew_keys(&self) -> Result<Corrected> {
        self.in_logged_transaction(renew)
    }

    fn in_logged_transaction<T: Send + 'static>(
        &self,
        work: fn(&mut Connection, &Shared) -> Result<T>,
    ) -> Result<T> {
        self.with_own_connection(move |connection, shared| {
            connection.execute("BEGIN IMMEDIATE", &[])?;
            let ledger = Ledger::begin(connection)?;
            let done = work(connection, shared)?;
            commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
            shared.refresh_facts(connection);
            Ok(done)
        })
    }
}

fn renew(connection: &mut Connection, shared: &Shared) -> Result<Corrected> {
    let others = members::with_other_keys(connection)?;
    if !others.is_empty() {
        return Err(unsupported_by("this version's collation data", &others));
    }
    let mut corrected = Corrected {
        duplicates: replace_colliding(connection, LOGGED)?,
        ..Corrected::default()
    };
    let changes = Changes::of(connection, shared.facts.get().of_gate(), Making::Renewed)?;
    changes.run(connection, LOGGED)?;
    corrected.rebuilt.extend(changes.made.iter().map(described));
    Ok(corrected)
}

fn described(words: &SearchTable) -> String {
    let (table, _) = words.content().unwrap_or_default();
    let columns = words
        .declaration
        .columns
        .iter()
        .map(|column| column.name.as_str());
    format!("FULLTEXT {table}({})", Vec::from_iter(columns).join(", "))
}
