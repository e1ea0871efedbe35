//! Tells those who derive something from the schema which part of it to read again.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};

use crate::change::Seq;
use crate::codec;
use crate::ddl::fold;
use crate::engine::Engine;
use crate::log::meta;
use crate::names;
use crate::threads::facts::Facts;
use crate::threads::shared::Role;
use crate::value::Value;

/// No more of the log is searched for written rows.
const LOG_ROWS_MAX: i64 = 1_000;

/// One committed version of a node's schema.
#[derive(Clone)]
pub struct SchemaState {
    facts: Arc<Facts>,
    engine: Weak<Engine>,
    /// The node's role at that time, and the head of its log.
    role: Role,
    head: Seq,
}

impl Engine {
    /// The newest.
    pub fn schema_state(self: &Arc<Self>) -> SchemaState {
        SchemaState {
            role: self.role(),
            head: self.own_head(),
            facts: self.shared().facts.get(),
            engine: Arc::downgrade(self),
        }
    }

    fn own_head(&self) -> Seq {
        self.shared().head.borrow().seq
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
    /// `None` if that is not known.
    pub fn tables_changed_since(&self, earlier: &Self) -> Option<Vec<String>> {
        let facts = self.facts.of_gate();
        let changed = facts
            .tables_changed_since(earlier.facts.of_gate())?
            .into_iter()
            .filter(|name| !names::is_auxiliary(name));
        let declared = |name: String| facts.table(&name).map_or(name, |table| table.name.clone());
        self.engine
            .ptr_eq(&earlier.engine)
            .then(|| changed.map(declared).collect())
    }

    /// The ids of the rows of a table that were written since this state was taken. `None` if the log does not tell
    /// that quickly.
    pub async fn rows_written_since(&self, table: &str) -> Option<BTreeSet<i64>> {
        let engine = self.engine.upgrade()?;
        let (from, to) = (self.head.to_sql(), engine.own_head().to_sql());
        let ids = match self.role {
            _ if !(0..=LOG_ROWS_MAX).contains(&(to - from)) => None,
            Role::Primary => captured(&engine, table, from, to).await,
            Role::Replica => applied(&engine, table, from).await,
            _ => None,
        };
        ids.filter(|_| engine.role() == self.role)
    }
}

/// Up to the end of the log: a replica has a new schema before it announces its head.
async fn applied(engine: &Arc<Engine>, table: &str, from: i64) -> Option<BTreeSet<i64>> {
    // If a part was trimmed, the floor is among the rows.
    let sql = format!(
        "SELECT keys FROM {} WHERE to_seq > ?1 UNION ALL SELECT value FROM {} WHERE key = ?2 AND value > ?1",
        names::KEYS_TABLE,
        names::META_TABLE
    );
    let log = engine
        .session()
        .read_own(&sql, [from.into(), meta::FLOOR.into()])
        .await;
    let mut ids = BTreeSet::new();
    for row in log.ok()?.rows {
        let [Value::Blob(keys)] = row.as_slice() else {
            return None;
        };
        ids.extend(
            codec::decode_keys(keys)
                .ok()?
                .remove(&fold(table))
                .unwrap_or_default(),
        );
    }
    Some(ids)
}

async fn captured(engine: &Arc<Engine>, table: &str, from: i64, to: i64) -> Option<BTreeSet<i64>> {
    if from == to {
        return Some(BTreeSet::new());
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
