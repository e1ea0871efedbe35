//! Temporary tables: ordinary ones, under names that only their connection is led to.
//!
//! The engine's own would live in one of its connections, which sessions share, and on one node, while a client
//! reads here and writes on the primary. So a temporary table is logged, copied and compared like any other.
//!
//! A session holds a [`Claim`] for each. However the session ends, its claims go with it, and the node drops the tables.
//!
//! In MySQL a rollback takes the rows of a temporary table, and leaves the table. Here one that is made in a transaction
//! is a part of it, and is made again after a rollback, before the session can miss it.

use std::sync::Arc;

use tidegate_front::session;
use tidegate_mysql_dialect::{Definitions, MysqlError, Step, Table, create_steps};
use tidegate_mysql_functions::errors;

use super::MysqlServer;

/// Of one connection; one more is refused.
const TABLES_MAX: usize = 64;

/// Keeps one table from being swept.
pub struct Claim {
    server: Arc<MysqlServer>,
    _held: session::Claim,
    /// The table's name in the engine.
    stored: String,
    /// Its definition, while a rollback may have taken it.
    unsettled: Option<Table>,
}

/// The temporary tables of one session.
#[derive(Default)]
pub(crate) struct TemporaryTables {
    /// Those in its present database.
    here: Vec<Claim>,
    elsewhere: Vec<Claim>,
    /// The last one that the open transaction has made and dropped. A sweep can see it only after the commit.
    uncommitted: Option<Claim>,
}

impl TemporaryTables {
    pub fn here(&self) -> &[Claim] {
        &self.here
    }

    pub fn all(&self) -> impl Iterator<Item = &Claim> {
        self.here.iter().chain(&self.elsewhere)
    }

    /// Returns the engine's names of those in its present database.
    pub fn names(&self) -> Vec<String> {
        self.here.iter().map(|own| own.stored.clone()).collect()
    }

    pub fn claim(&mut self, server: &Arc<MysqlServer>, name: &str) -> Result<(), MysqlError> {
        if self.all().count() >= TABLES_MAX {
            let what = format!("more than {TABLES_MAX} temporary tables in a connection");
            return Err(MysqlError::unsupported(&what));
        }
        self.here.push(Claim::new(server, name)?);
        Ok(())
    }

    /// Gives up the newest claim.
    pub fn drop_newest(&mut self) {
        self.here.pop();
    }

    /// Gives up the claims in its present database whose stored names are meant.
    pub fn drop_where(&mut self, is_meant: impl Fn(&String) -> bool) {
        for claim in self.here.extract_if(.., |claim| is_meant(&claim.stored)) {
            if claim.unsettled.is_some() {
                self.uncommitted = Some(claim);
            }
        }
    }

    /// Asks for a sweep of the tables that the last transaction has made and dropped.
    pub fn release_uncommitted(&mut self) {
        self.uncommitted = None;
    }

    /// Returns false if it had tables in an earlier database of this name. Those hid tables of the same names, which
    /// its next statement would now change.
    pub fn change_database(&mut self, server: &Arc<MysqlServer>) -> bool {
        self.elsewhere.append(&mut self.here);
        self.here = self
            .elsewhere
            .extract_if(.., |claim| claim.is_of(server))
            .collect();
        self.elsewhere
            .iter()
            .all(|claim| claim.database() != server.name())
    }

    /// Keeps the definition of the newest table, which a rollback may take.
    pub fn note_unsettled(&mut self, seen: &Definitions, next_id: Option<i64>) {
        if let Some(claim) = self.here.last_mut() {
            let table = seen.stored(&claim.stored).cloned();
            claim.unsettled = table.map(|table| Table { next_id, ..table });
        }
    }

    pub fn has_unsettled(&self) -> bool {
        self.here.iter().any(|it| it.unsettled.is_some())
    }

    pub fn note_settled(&mut self) {
        for claim in &mut self.here {
            claim.unsettled = None;
        }
    }

    /// Returns the steps that make the unsettled tables which these definitions lack.
    pub fn restoring_steps(&self, seen: &Definitions) -> Result<Vec<Step>, MysqlError> {
        let mut steps = Vec::new();
        for table in self.here.iter().filter_map(|it| it.unsettled.as_ref()) {
            if seen.stored(&table.name).is_none() {
                steps.extend(create_steps(table)?);
            }
        }
        Ok(steps)
    }
}

impl Claim {
    /// The name of its database.
    pub fn database(&self) -> Option<&str> {
        self.server.name()
    }

    /// True for a table in this server's database.
    fn is_of(&self, server: &Arc<MysqlServer>) -> bool {
        Arc::ptr_eq(&self.server, server)
    }

    fn new(server: &Arc<MysqlServer>, name: &str) -> Result<Self, MysqlError> {
        let held = (server.front.claim_temporary())
            .map_err(|it| MysqlError::of(errors::UNKNOWN_ERROR, it.message))?;
        Ok(Self {
            server: server.clone(),
            stored: format!("{}{name}", held.prefix()),
            _held: held,
            unsettled: None,
        })
    }
}
