//! Foreign keys of one connection, changed for the length of a closure.
//!
//! The guard in `edited_schema` takes each change of the schema back, however the closure ends.

use std::sync::Arc;

use tc::schema::{ForeignKey, Schema, Table};
use turso_core as tc;
use turso_parser::ast::RefAct;

use super::Connection;
use super::edited_schema::Edit;
use crate::error::Result;
use crate::names;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// Gives the form that a key takes for a while, if that is another one.
type Change = fn(&Schema, &ForeignKey) -> Option<ForeignKey>;

impl Connection {
    /// True while foreign keys are enforced.
    pub(crate) fn has_foreign_keys(&self) -> bool {
        self.inner.foreign_keys_enabled()
    }

    /// Runs statements with the actions of foreign keys, RESTRICT too, but ignores the violations that the engine
    /// counts in them: the caller has to look for orphans. Foreign keys must be on.
    pub fn ignoring_counted_violations<T>(&mut self, run: impl FnOnce(&mut Self) -> T) -> T {
        // A statement that has run before calls the progress handler too late.
        self.cache.clear();
        self.ignores_violations = true;
        let outcome = run(self);
        self.ignores_violations = false;
        outcome
    }

    /// True within [`Self::ignoring_counted_violations`].
    pub(crate) fn ignores_violations(&self) -> bool {
        self.ignores_violations
    }

    /// Runs statements with the actions of foreign keys, but without RESTRICT and without any check.
    pub(crate) fn with_actions_only<T>(
        &mut self,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let lenient = |_: &Schema, key: &ForeignKey| {
            let [on_delete, on_update] =
                [key.on_delete, key.on_update].map(|action| match action {
                    RefAct::Restrict => RefAct::NoAction,
                    other => other,
                });
            Some(ForeignKey {
                deferred: true,
                on_delete,
                on_update,
                ..key.clone()
            })
        };
        let edits = edits(&self.inner.current_schema(), lenient);
        self.run_apart_under(edits, |c| c.ignoring_counted_violations(run))
    }

    /// Switches the checks and actions of foreign keys, also inside a transaction.
    pub(crate) fn enforce_foreign_keys(&mut self, on: bool) {
        self.inner.set_foreign_keys_enabled(on);
    }

    /// A pooled connection with the setting of the session that takes it, whatever the last one has left.
    pub(crate) fn for_session(mut self, foreign_keys: bool) -> Self {
        // Any switch has all its statements compiled again.
        if self.has_foreign_keys() != foreign_keys {
            self.enforce_foreign_keys(foreign_keys);
        }
        self
    }

    /// Runs statements without foreign keys.
    pub(crate) fn without_foreign_keys<T>(&mut self, run: impl FnOnce(&mut Self) -> T) -> T {
        let were_on = self.has_foreign_keys();
        self.inner.set_foreign_keys_enabled(false);
        let outcome = run(self);
        self.inner.set_foreign_keys_enabled(were_on);
        outcome
    }

    /// Compiles writes to a table without CHECKs, foreign keys and triggers, as a replica runs them. It keeps none of them.
    pub(crate) fn compile_as_replica(&mut self, table: &str, statements: &[String]) -> Result<()> {
        let (table, schema) = (crate::ddl::fold(table), self.inner.current_schema());
        let has_triggers = schema.get_triggers_for_table(ROOT, &table).next().is_some();
        // A schema that is shared would be copied.
        drop(schema);
        let edits = Vec::from_iter(has_triggers.then(|| Edit::Triggers(table, Vec::new())));
        let compile = |it: &mut Self| {
            statements.iter().try_for_each(|sql| {
                drop(it.cache.take(sql));
                it.take_statement(sql).map(drop)
            })
        };
        let were_ignored = self.inner.check_constraints_ignored();
        self.inner.set_check_constraints_ignored(true);
        let outcome = self.without_foreign_keys(|it| it.run_under(edits, compile));
        self.inner.set_check_constraints_ignored(were_ignored);
        outcome
    }

    /// Runs statements that write rows, with each key in a form that the engine can enforce. ALTER TABLE would
    /// store that form, and COMMIT may hand it to other connections: neither may run here.
    pub fn with_regular_keys<T>(&mut self, run: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let edits = edits(&self.inner.current_schema(), reordered);
        self.run_under(edits, run)
    }

    /// The same with each key deferred. Their violations stay in the transaction's count.
    pub(crate) fn with_deferred_keys<T>(
        &mut self,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let deferred = |_: &Schema, key: &ForeignKey| {
            (!key.deferred).then(|| ForeignKey {
                deferred: true,
                ..key.clone()
            })
        };
        let edits = edits(&self.inner.current_schema(), deferred);
        self.run_apart_under(edits, run)
    }

    /// Sets what [`Connection::has_kept_rows`] answers, until the next statement.
    pub(crate) fn set_kept_rows(&mut self, kept: bool) {
        self.kept_rows = kept;
    }
}

fn edits(schema: &Schema, change: Change) -> Vec<Edit> {
    let mut found = Vec::new();
    for table in schema.tables(ROOT) {
        let Table::BTree(table) = table.as_ref() else {
            continue;
        };
        let declared = &table.foreign_keys;
        if declared.iter().all(|key| change(schema, key).is_none()) {
            continue;
        }
        let changed = |key: &Arc<ForeignKey>| change(schema, key).map_or(key.clone(), Arc::new);
        let keys = declared.iter().map(changed);
        found.push(Edit::Keys {
            table: table.name.clone(),
            old: declared.clone(),
            new: keys.collect(),
        });
    }
    found
}

/// The key with its pairs in the order of the parent's unique index, if that is another one. The engine finds
/// the index in no other order.
fn reordered(schema: &Schema, key: &ForeignKey) -> Option<ForeignKey> {
    let named = &key.parent_columns;
    if named.len() < 2 || named.len() != key.child_columns.len() {
        return None;
    }
    let place_of = |name: &str| named.iter().position(|column| names::same(column, name));
    let orders = schema
        .get_indices(key.parent_namespace, &key.parent_table)
        .filter(|index| index.unique && index.where_clause.is_none())
        .filter_map(|index| {
            let places = index.columns.iter().map(|column| place_of(&column.name));
            places.collect::<Option<Vec<usize>>>()
        })
        .filter(|order| order.len() == named.len() && (0..named.len()).all(|i| order.contains(&i)));
    // The declared order is the least of all.
    let order = orders.min().filter(|order| !order.is_sorted())?;
    let in_order = |columns: &[String]| order.iter().map(|&i| columns[i].clone()).collect();
    Some(ForeignKey {
        child_columns: in_order(&key.child_columns),
        parent_columns: in_order(named),
        ..key.clone()
    })
}
