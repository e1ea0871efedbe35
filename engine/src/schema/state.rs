//! Tells those who derive something from the schema which part of it to read again.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use crate::change::Seq;
use crate::engine::Engine;
use crate::names;
use crate::threads::facts::Facts;
use crate::threads::shared::Role;

/// No more of the log is searched for written rows.
const LOG_ROWS_MAX: i64 = 1_000;

/// One committed version of a node's schema.
#[derive(Clone)]
pub struct SchemaState {
    facts: Arc<Facts>,
    engine: Weak<Engine>,
    /// Of a primary's log at that time.
    head: Option<Seq>,
}

impl Engine {
    /// The newest.
    pub fn schema_state(self: &Arc<Self>) -> SchemaState {
        SchemaState {
            head: self.own_head(),
            facts: self.shared().facts.get(),
            engine: Arc::downgrade(self),
        }
    }

    fn own_head(&self) -> Option<Seq> {
        (self.role() == Role::Primary).then(|| self.shared().head.borrow().seq)
    }
}

impl SchemaState {
    /// Its `PRAGMA schema_version`.
    pub fn version(&self) -> i64 {
        self.facts.version()
    }

    /// True when it has such a table.
    pub fn has_table(&self, name: &str) -> bool {
        self.facts.of_gate().table(name).is_some()
    }

    /// The tables that were made, altered, indexed or dropped since then; those that exist by their declared names.
    /// `None` if more may have changed.
    pub fn tables_changed_since(&self, earlier: &Self) -> Option<Vec<String>> {
        let facts = self.facts.of_gate();
        let changed = facts
            .tables_changed_since(earlier.facts.of_gate())?
            .into_iter();
        let declared = |name: String| facts.table(&name).map_or(name, |table| table.name.clone());
        self.engine
            .ptr_eq(&earlier.engine)
            .then(|| changed.map(declared).collect())
    }

    /// The ids of the rows of a table that were written since this state was taken. `None` if the log does not tell
    /// that quickly.
    pub async fn rows_written_since(&self, table: &str) -> Option<BTreeSet<i64>> {
        let engine = self.engine.upgrade()?;
        let (from, to) = (self.head?.to_sql(), engine.own_head()?.to_sql());
        if !(1..=LOG_ROWS_MAX).contains(&(to - from)) {
            return (from == to).then(BTreeSet::new);
        }
        let sql = "SELECT table_name, id FROM turso_cdc WHERE change_id > ? AND change_id <= ?";
        let log = engine
            .session()
            .read_own(sql, [from.into(), to.into()])
            .await
            .ok()?
            .rows;
        // A part of it was trimmed.
        if log.len() as i64 != to - from {
            return None;
        }
        let own = log
            .iter()
            .filter(|row| row[0].as_text().is_some_and(|it| names::same(it, table)));
        own.map(|row| row[1].as_integer()).collect()
    }
}
