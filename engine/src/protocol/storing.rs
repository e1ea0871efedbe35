//! The mark that a database gets before it holds a form which the previous release would misread.

use super::{MARKER, Members, Protocol};
use crate::engine::Engine;
use crate::error::Result;
use crate::log::logged::{self, Ledger};
use crate::log::meta;
use crate::log::slots::{SlotState, slots};
use crate::threads::commit::{CommitFailure, commit};

impl Engine {
    /// Returns the other members of this node's cluster.
    pub fn members(&self) -> &Members {
        &self.options().members
    }

    /// Refuses a feature with `older_member` unless every member has this protocol. Blocks.
    ///
    /// Just after a start, [`Members`] may lack a replica that only its slot names.
    pub fn require_members(&self, protocol: Protocol, feature: &str) -> Result<()> {
        let _pass = self.store().gate().enter();
        let slots = slots(&mut *self.store().kept_reader()?)?.into_iter();
        let replicas = slots
            .filter(|it| it.state == SlotState::Active)
            .map(|it| it.node);
        self.members().require(protocol, replicas, feature)
    }

    /// Lets this database hold forms that releases before `protocol` would misread. A primary calls it before it writes
    /// the first such form, and is refused with `older_member` unless every member has that protocol. Blocks.
    ///
    /// The mark is a hidden table, so it reaches replicas, archives and other shards before the form does. From then on,
    /// earlier releases neither open the database nor replicate it.
    pub fn begin_storing(&self, protocol: Protocol, feature: &str) -> Result<()> {
        if self.needed_protocol() >= protocol {
            return Ok(());
        }
        self.require_members(protocol, feature)?;
        self.with_own_connection(move |connection, shared| {
            connection.execute("BEGIN IMMEDIATE", &[])?;
            let ledger = Ledger::begin(connection)?;
            if meta::needed_protocol(connection)? < protocol {
                let marker = format!("{MARKER}{} (id INTEGER PRIMARY KEY)", protocol.0);
                logged::run_ddl(connection, &marker)?;
                commit(connection, ledger, shared).map_err(CommitFailure::into_error)?;
                shared.refresh_facts(connection);
            }
            Ok(())
        })
    }
}
