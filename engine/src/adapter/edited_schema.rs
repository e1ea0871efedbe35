//! The only code that changes the engine's in-memory schema.
//!
//! Several workarounds compile or run a statement under another schema than the stored one. A COMMIT can hand that
//! schema to all connections, so it must not outlast the statement. Each [`Edit`] yields its own inverse, and
//! [`EditedSchema`] applies the inverses when it is dropped. Saving the whole schema instead would copy every table
//! for each such statement.

use std::mem::{replace, take};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use tc::schema::{BTreeTable, ForeignKey, Index, Schema, Table, Trigger, View};
use turso_core as tc;

use super::Connection;
use super::translate::{contain, from_core_error};
use crate::error::{Error, Result};
use crate::names;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

/// A temporary change. It has no effect if its object is missing.
///
/// The first four replace whole objects, so statements may be compiled under them, but no schema statement may run.
pub(super) enum Edit {
    Table(String, Arc<Table>),
    View(String, Arc<View>),
    Index(Arc<Index>),
    /// Replaces all triggers of a table. They fire in the given order.
    Triggers(String, Vec<Arc<Trigger>>),
    /// Adds a trigger, which fires before the others of its table.
    AddTrigger(Box<Trigger>),
    /// Sets whether an index is unique.
    Unique(String, bool),
    /// Replaces the keys of a table if they are still `old`: a rollback may have brought back another table of its name.
    Keys {
        table: String,
        old: Vec<Arc<ForeignKey>>,
        new: Vec<Arc<ForeignKey>>,
    },
}

/// A connection whose schema is restored when this guard is dropped. No transaction may commit before that.
#[must_use]
struct EditedSchema<'c> {
    connection: &'c mut Connection,
    inverses: Vec<Inverse>,
    /// The version of the schema, if whole objects were replaced. They must not be put back into another version.
    version: Option<u32>,
}

enum Inverse {
    Edit(Edit),
    RemoveTrigger(String),
}

impl Connection {
    /// Applies the edits in order. The engine copies a shared schema first, so the caller should hold no reference to it.
    fn edit_schema(&mut self, edits: Vec<Edit>) -> Result<EditedSchema<'_>> {
        let mut edited = EditedSchema {
            connection: self,
            inverses: Vec::with_capacity(edits.len()),
            version: None,
        };
        if edits.is_empty() {
            return Ok(edited);
        }
        edited.connection.change_schema_for_good(|schema| {
            edited.version = edits
                .iter()
                .any(Edit::is_whole)
                .then_some(schema.schema_version);
            for edit in edits {
                edited.inverses.extend(edit.apply(schema)?);
            }
            Ok(())
        })?;
        Ok(edited)
    }

    /// Compiles one statement under the edits.
    pub(super) fn prepare_under(&mut self, edits: Vec<Edit>, sql: &str) -> Result<tc::Statement> {
        self.run_under(edits, |it| it.inner.prepare(sql).map_err(from_core_error))
    }

    /// Calls `run` under the edits.
    pub(super) fn run_under<T>(
        &mut self,
        edits: Vec<Edit>,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let mut edited = self.edit_schema(edits)?;
        let outcome = run(&mut edited);
        edited.restore()?;
        outcome
    }

    /// Calls `run` while these tables have no triggers. The connection must never write to them in another way.
    pub(crate) fn without_triggers<'t, T>(
        &mut self,
        tables: impl Iterator<Item = &'t str>,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let schema = self.inner.current_schema();
        let with_triggers = tables.filter(|it| schema.get_triggers_for_table(ROOT, it).count() > 0);
        let edits = with_triggers.map(|it| Edit::Triggers(it.to_owned(), Vec::new()));
        let edits = edits.collect();
        drop(schema);
        self.run_under(edits, run)
    }

    /// Calls `run` under the edits. It shares no prepared statement with the code before and after it.
    pub(super) fn run_apart_under<T>(
        &mut self,
        edits: Vec<Edit>,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        self.cache.clear();
        let outcome = self.run_under(edits, run);
        self.cache.clear();
        outcome
    }

    /// Calls `run` under the edits, and fails if the engine has discarded them meanwhile.
    pub(super) fn run_strictly_under<T>(
        &mut self,
        edits: Vec<Edit>,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let mut edited = self.edit_schema(edits)?;
        let done = run(&mut edited);
        if !edited.restore()? && done.is_ok() {
            return Err(Error::Corrupt(
                "the schema was replaced during a statement".into(),
            ));
        }
        done
    }

    /// Makes a change that nothing takes back. A failure may leave half of it, and therefore retires the connection.
    pub(super) fn change_schema_for_good<T>(
        &mut self,
        change: impl FnOnce(&mut Schema) -> tc::Result<T>,
    ) -> Result<T> {
        let changed = contain(|| self.inner.with_schema_mut(change)?);
        self.broken |= changed.is_err();
        changed
    }
}

impl EditedSchema<'_> {
    /// Restores the schema. Returns false if an edit was gone, as after a rollback that brought back another schema.
    fn restore(mut self) -> Result<bool> {
        self.undo()
    }

    fn undo(&mut self) -> Result<bool> {
        let inverses = take(&mut self.inverses);
        if inverses.is_empty() {
            return Ok(true);
        }
        self.connection.change_schema_for_good(|schema| {
            if self.version.is_some_and(|it| it != schema.schema_version) {
                return Ok(false);
            }
            let mut were_there = true;
            for inverse in inverses.into_iter().rev() {
                were_there &= match inverse {
                    Inverse::Edit(edit) => edit.apply(schema)?.is_some(),
                    Inverse::RemoveTrigger(name) => schema.remove_trigger(ROOT, &name).is_ok(),
                };
            }
            Ok(were_there)
        })
    }
}

impl Drop for EditedSchema<'_> {
    fn drop(&mut self) {
        if self.inverses.is_empty() {
            return;
        }
        // The holder has left early, and so cannot discard the statements that it compiled under the edits.
        let cleared = contain(|| {
            self.connection.cache.clear();
            Ok(())
        });
        self.connection.broken |= self.undo().and(cleared).is_err();
    }
}

impl Deref for EditedSchema<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.connection
    }
}

impl DerefMut for EditedSchema<'_> {
    fn deref_mut(&mut self) -> &mut Connection {
        self.connection
    }
}

impl Edit {
    pub(super) fn table(name: &str, table: BTreeTable) -> Self {
        Self::Table(name.to_owned(), Arc::new(Table::BTree(Arc::new(table))))
    }

    pub(super) fn add_trigger(trigger: Trigger) -> Self {
        Self::AddTrigger(Box::new(trigger))
    }

    fn is_whole(&self) -> bool {
        matches!(
            self,
            Self::Table(..) | Self::View(..) | Self::Index(_) | Self::Triggers(..)
        )
    }

    /// Returns `None` if the object is missing.
    fn apply(self, schema: &mut Schema) -> tc::Result<Option<Inverse>> {
        let inverse = match self {
            Self::Table(name, new) => {
                (schema.table_mut(ROOT, &name)).map(|place| Self::Table(name, replace(place, new)))
            }
            Self::View(name, new) => {
                (schema.view_mut(ROOT, &name)).map(|place| Self::View(name, replace(place, new)))
            }
            Self::Index(new) => {
                index_mut(schema, &new.name).map(|place| Self::Index(replace(place, new)))
            }
            Self::Triggers(table, new) => {
                let old = Vec::from_iter(schema.get_triggers_for_table(ROOT, &table).cloned());
                for trigger in &old {
                    schema.remove_trigger(ROOT, &trigger.name)?;
                }
                for trigger in new.into_iter().rev() {
                    schema.add_trigger(ROOT, Arc::unwrap_or_clone(trigger), &table)?;
                }
                Some(Self::Triggers(table, old))
            }
            Self::AddTrigger(trigger) => {
                let (name, table) = (trigger.name.clone(), trigger.table_name.clone());
                schema.add_trigger(ROOT, *trigger, &table)?;
                return Ok(Some(Inverse::RemoveTrigger(name)));
            }
            Self::Unique(name, new) => index_mut(schema, &name)
                .map(|index| Self::Unique(name, replace(&mut Arc::make_mut(index).unique, new))),
            Self::Keys { table, old, new } => keys_mut(schema, &table)
                .filter(|keys| keys.iter().map(Arc::as_ptr).eq(old.iter().map(Arc::as_ptr)))
                .map(|keys| Self::Keys {
                    table,
                    old: new.clone(),
                    new: replace(keys, new),
                }),
        };
        Ok(inverse.map(Inverse::Edit))
    }
}

fn index_mut<'s>(schema: &'s mut Schema, name: &str) -> Option<&'s mut Arc<Index>> {
    schema
        .all_indexes_mut()
        .find(|index| names::same(&index.name, name))
}

fn keys_mut<'s>(schema: &'s mut Schema, table: &str) -> Option<&'s mut Vec<Arc<ForeignKey>>> {
    match Arc::make_mut(schema.table_mut(ROOT, table)?) {
        Table::BTree(table) => Some(&mut Arc::make_mut(table).foreign_keys),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
