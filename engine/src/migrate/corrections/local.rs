//! Rebuilds of an index on one node alone, and the rows that collide in them.

use super::{Run, duplicates, reindex, with_tables};
use crate::adapter::Connection;
use crate::checks::index_check::Index;
use crate::error::Result;
use crate::log::meta;
use crate::schema::TableShape;

/// Rows that collide stay in the index, until [`replace_colliding`].
pub(super) fn rebuild_locally(
    connection: &mut Connection,
    table: &TableShape,
    index: &Index,
) -> Result<()> {
    connection.in_transaction(|connection| {
        let Some(found) = duplicates::find(connection, table, index)? else {
            return connection.execute(&reindex(index), &[]).map(drop);
        };
        tracing::warn!("{found}. All rows are kept: see docs/upgrading.md");
        meta::set_colliding(connection, &index.name, true)?;
        connection.execute_without_unique(&index.name, &reindex(index))
    })
}

/// Replaces the indexes in which rows still collide, inside the caller's transaction. Gives a sentence for each.
pub(super) fn replace_colliding(connection: &mut Connection, run: Run) -> Result<Vec<String>> {
    let (colliding, mut said) = (meta::colliding(connection)?, Vec::new());
    for (table, index) in with_tables(connection, connection.indexes_named(&colliding))? {
        if let Some(found) = duplicates::find(connection, &table, &index)? {
            said.push(found.keep(connection, run)?);
        }
    }
    for index in colliding {
        meta::set_colliding(connection, &index, false)?;
    }
    Ok(said)
}

/// An error if rows collide that the primary may hold for distinct forever, so that it would not replace their index.
/// Collation data is no such cause: the primary gets the same.
pub(crate) fn check_for_replica(connection: &mut Connection) -> Result<()> {
    let (colliding, keyed) = (meta::colliding(connection)?, connection.keyed_indexes());
    let mut named = connection.indexes_named(&colliding);
    named.retain(|it| !keyed.contains(it));
    if named.is_empty() {
        return Ok(());
    }
    for (table, index) in with_tables(connection, named)? {
        if let Some(found) = duplicates::find(connection, &table, &index)? {
            return Err(found.refusal());
        }
    }
    Ok(())
}
