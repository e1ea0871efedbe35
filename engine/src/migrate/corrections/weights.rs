//! The indexes of keys that a node rebuilds as it opens its copy (ADR 312).

use tidegate_sql::forms::{FIRST_WEIGHTS, WEIGHTS};

use super::{local::rebuild_locally, with_tables};
use crate::adapter::Connection;
use crate::error::Result;
use crate::log::meta;

/// Gives the indexes of a copy this build's weights. After an error it must not be used.
pub(crate) fn adopt_weights(connection: &mut Connection) -> Result<()> {
    let stored = meta::weights(connection)?;
    let stored = stored.as_deref().unwrap_or(FIRST_WEIGHTS);
    if stored == WEIGHTS {
        return Ok(());
    }
    tracing::info!(
        stored,
        own = WEIGHTS,
        "rebuilding the indexes that were computed with other collation data"
    );
    // A crash half-way leaves the indexes of two builds, so the next one must rebuild whichever it is.
    connection.in_transaction(|it| meta::set_weights(it, "mixed"))?;
    for (table, index) in with_tables(connection, connection.keyed_indexes())? {
        rebuild_locally(connection, &table, &index)?;
    }
    connection.in_transaction(|it| meta::set_weights(it, WEIGHTS))
}
