//! The actions of foreign keys for children that hold their parent's row id as text.
//!
//! The engine's actions compare by the type of the child's column, and so miss `'1'` in a column without a type and
//! `'01'` in a TEXT column. Triggers that exist only in one connection's in-memory schema apply them to those rows.

use tc::schema::{BTreeTable, ForeignKey, Schema, Table, Trigger};
use turso_core as tc;
use turso_parser::ast::RefAct;

use super::Connection;
use super::edited_schema::Edit;
use super::watch::parse_trigger;
use crate::error::Result;
use crate::names;

const ROOT: tc::NamespaceId = tc::NamespaceId::ROOT;

impl Connection {
    /// Runs statements that write rows, with the triggers in place. As with [`Connection::with_regular_keys`],
    /// neither a schema statement nor COMMIT may run here.
    pub(crate) fn with_actions_on_text<T>(
        &mut self,
        run: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        let triggers = triggers(&self.inner.current_schema());
        self.run_apart_under(triggers.into_iter().map(Edit::add_trigger).collect(), run)
    }
}

fn triggers(schema: &Schema) -> Vec<Trigger> {
    let mut definitions = Vec::new();
    for table in schema.tables(ROOT) {
        if let Table::BTree(child) = table.as_ref() {
            let keys = child.foreign_keys.iter();
            definitions.extend(keys.filter_map(|key| actions(schema, child, key)).flatten());
        }
    }
    let numbered = definitions.iter().enumerate();
    numbered
        .filter_map(|(n, text)| {
            parse_trigger(&format!("CREATE TRIGGER _tidegate_action_{n} {text}")).ok()
        })
        .collect()
}

/// The text after the name of each trigger that a key needs.
fn actions(schema: &Schema, child: &BTreeTable, key: &ForeignKey) -> Option<Vec<String>> {
    let [name] = &*key.child_columns else {
        return None;
    };
    let (_, column) = child.get_column(name)?;
    let parent = schema.get_btree_table(ROOT, &key.parent_table)?;
    let (_, id) = parent.get_rowid_alias_column()?;
    let id = id.name.as_deref()?;
    let is_to_id = key
        .parent_columns
        .iter()
        .all(|named| names::same(named, id));
    if !is_to_id || column.affinity().is_numeric() {
        return None;
    }
    let default = column.default.as_ref();
    let default = default.map_or("NULL".to_owned(), |value| format!("({value})"));
    let [parent, child, name, id] = [&*parent.name, &child.name, name, id].map(names::quote);
    // `+` takes the column's type away, and CAST gives the comparison a numeric one.
    let missed = format!("typeof({name}) = 'text' AND +{name} = CAST(OLD.{id} AS INTEGER)");
    let set = |value: &str| format!("UPDATE {child} SET {name} = {value}");
    let events = [
        (
            format!("DELETE ON {parent}"),
            key.on_delete,
            format!("DELETE FROM {child}"),
        ),
        (
            format!("UPDATE ON {parent} WHEN OLD.{id} <> NEW.{id}"),
            key.on_update,
            set(&format!("NEW.{id}")),
        ),
    ];
    let definitions = events.into_iter().filter_map(|(event, action, cascade)| {
        let command = match action {
            RefAct::Cascade => cascade,
            RefAct::SetNull => set("NULL"),
            RefAct::SetDefault => set(&default),
            RefAct::NoAction | RefAct::Restrict => return None,
        };
        Some(format!("AFTER {event} BEGIN {command} WHERE {missed}; END"))
    });
    Some(definitions.collect())
}
