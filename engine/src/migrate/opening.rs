//! Runs the migrations that come before a node serves.

use super::corrections::weights::adopt_weights;
use super::{Migration, Stage, short_rows};
use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::schema::declared;
use crate::store::Store;

/// Runs the migrations of an opening. Returns false if one must run again at the next.
pub(crate) fn at_opening(connection: &mut Connection) -> Result<bool> {
    let mut is_complete = true;
    for (migration, _) in Stage::AtOpening.migrations() {
        match migration {
            Migration::InternalTables => Store::prepare_internal_tables(connection)?,
            Migration::DeclaredNames => is_complete &= complete_names(connection)?,
            Migration::Weights => adopt_weights(connection)?,
            other => unreachable!("{other:?} is of another stage"),
        }
    }
    Ok(is_complete)
}

/// Runs the migrations of a node that is about to take writes, on a capturing connection. Returns the rows written.
pub(crate) fn before_writes(connection: &mut Connection) -> Result<u64> {
    let mut all = 0;
    for (migration, name) in Stage::BeforeWrites.migrations() {
        let rows = match migration {
            Migration::ShortRows => short_rows::fill(connection)?,
            other => unreachable!("{other:?} is of another stage"),
        };
        if rows > 0 {
            tracing::info!(rows, "repaired {name}");
        }
        all += rows;
    }
    Ok(all)
}

/// Reads go on after a restart on a full disk. The names are then completed at the next.
fn complete_names(connection: &mut Connection) -> Result<bool> {
    match declared::complete(connection) {
        Err(Error::NoSpace(message)) => {
            tracing::warn!(%message, "no disk space to record declared names: some are shown in lower case");
            Ok(false)
        }
        outcome => outcome.map(|()| true),
    }
}
