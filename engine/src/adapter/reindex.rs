//! REINDEX of a UNIQUE constraint on a generated column.
//!
//! The engine gives the key of such an index no expression, as it does that of a CREATE INDEX, and then panics where it
//! would read the column. So the keys have their expressions while the statement is compiled.

use std::sync::Arc;

use tc::schema::{Index, Schema};
use turso_core as tc;

use super::Connection;
use super::edited_schema::Edit;
use crate::error::Result;

/// Prepares a REINDEX.
pub(super) fn prepare(connection: &mut Connection, sql: &str) -> Result<tc::Statement> {
    connection.inner.maybe_update_schema();
    let edits = completed(&connection.inner.current_schema());
    connection.prepare_under(edits, sql)
}

/// The indexes that lack an expression, with it.
fn completed(schema: &Schema) -> Vec<Edit> {
    let complete = |index: &Arc<Index>| {
        let table = schema.get_btree_table(tc::NamespaceId::ROOT, &index.table_name)?;
        let (mut index, mut has_changed) = (Index::clone(index), false);
        for key in index.columns.iter_mut().filter(|key| key.expr.is_none()) {
            let generated = table.columns().get(key.pos_in_table)?.generated_expr();
            key.expr = generated.cloned().map(Box::new);
            has_changed |= key.expr.is_some();
        }
        has_changed.then(|| Edit::Index(Arc::new(index)))
    };
    schema.all_indexes().filter_map(complete).collect()
}
