//! The INSERT by which a copy writes a row of the capture table.
//!
//! That table has AUTOINCREMENT, but capture numbers its rows without the counter. Keeping the counter would cost each
//! batch one more page, so the table has none while this statement is compiled.

use std::sync::Arc;

use turso_core as tc;

use super::Connection;
use super::edited_schema::Edit;
use crate::error::Result;
use crate::names::CAPTURE_TABLE;

pub(crate) const INSERT_LOG_ROW: &str = "INSERT INTO turso_cdc\
    (change_id, change_time, change_txn_id, change_type, table_name, id) VALUES (?, ?, ?, ?, ?, ?)";

/// Prepares [`INSERT_LOG_ROW`].
pub(super) fn prepare(connection: &mut Connection) -> Result<tc::Statement> {
    let table = connection
        .inner
        .current_schema()
        .get_btree_table(tc::NamespaceId::ROOT, CAPTURE_TABLE);
    let edit = table.map(Arc::unwrap_or_clone).map(|mut table| {
        table.has_autoincrement = false;
        Edit::table(CAPTURE_TABLE, table)
    });
    connection.prepare_under(Vec::from_iter(edit), INSERT_LOG_ROW)
}
