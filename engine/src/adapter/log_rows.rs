//! The INSERT by which a copy writes a row of the capture table.
//!
//! That table has AUTOINCREMENT, but capture numbers its rows without the counter. Keeping the counter would cost each
//! batch one more page, so the table has none while this statement is compiled.

use std::sync::Arc;

use tc::schema::{BTreeTable, Schema, Table};
use turso_core as tc;

use crate::names::CAPTURE_TABLE;

pub(crate) const INSERT_LOG_ROW: &str = "INSERT INTO turso_cdc\
    (change_id, change_time, change_txn_id, change_type, table_name, id) VALUES (?, ?, ?, ?, ?, ?)";

/// Prepares [`INSERT_LOG_ROW`].
pub(super) fn prepare(connection: &Arc<tc::Connection>) -> tc::Result<tc::Statement> {
    let root = tc::NamespaceId::ROOT;
    let Some(table) = connection
        .current_schema()
        .get_btree_table(root, CAPTURE_TABLE)
    else {
        return connection.prepare(INSERT_LOG_ROW);
    };
    let mut table = BTreeTable::clone(&table);
    table.has_autoincrement = false;
    let mut other = Arc::new(Table::BTree(Arc::new(table)));
    let mut exchange = |schema: &mut Schema| {
        if let Some(place) = schema.table_mut(root, CAPTURE_TABLE) {
            std::mem::swap(place, &mut other);
        }
    };
    connection.with_schema_mut(&mut exchange)?;
    let statement = connection.prepare(INSERT_LOG_ROW);
    connection.with_schema_mut(exchange)?;
    statement
}
