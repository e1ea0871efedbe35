//! Logs the rows that an UPDATE has evicted, which the engine does not capture (ADR 226).

use crate::adapter::Connection;
use crate::adapter::colliding::Colliding;
use crate::error::{Error, Result};
use crate::log::{DELETE_RECORD, logged};
use crate::names;
use crate::statement_gate::{Outline, Watched};
use crate::threads::keys;

/// Runs a statement with the triggers that it needs, and logs what it evicted.
pub(crate) fn run<T>(
    connection: &mut Connection,
    outline: &Outline,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    match outline.watched.cascading.is_empty() && outline.cycles.is_empty() {
        true => run_and_log(connection, outline, run),
        // It may be refused after it has run.
        false => {
            let (outcome, has_kept_rows) = keys::undone_on_error(connection, |connection| {
                match run_and_log(connection, outline, run) {
                    Err(error @ Error::Sql { .. }) if connection.has_kept_rows() => {
                        Ok((Err(error), true))
                    }
                    outcome => Ok((Ok(outcome?), false)),
                }
            })?;
            connection.set_kept_rows(has_kept_rows);
            outcome
        }
    }
}

fn run_and_log<T>(
    connection: &mut Connection,
    outline: &Outline,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    let (outcome, colliding) = connection.watching(outline, run);
    // Any other error undoes the statement.
    let may_stay = outcome
        .as_ref()
        .err()
        .is_none_or(|error| error.code().is_constraint());
    if may_stay && !connection.is_broken() && !connection.is_autocommit() {
        let has_kept_rows = connection.has_kept_rows();
        log(connection, &outline.watched, colliding)?;
        connection.set_kept_rows(has_kept_rows);
    }
    outcome
}

/// A row that still exists was not evicted, or was written again and so is in the log.
fn log(connection: &mut Connection, watched: &Watched, colliding: Colliding) -> Result<()> {
    let insert = "INSERT INTO turso_cdc (change_id, change_time, change_txn_id, change_type, table_name, id) \
                  VALUES (?1 + 1, unixepoch(), (SELECT change_txn_id FROM turso_cdc WHERE change_id = ?1), ?2, ?3, ?4)";
    for (at, id) in colliding {
        watched.check_collision(at)?;
        let table = watched.evicting[at].as_str();
        let rowid = names::quote(&connection.rowid_name(table).unwrap_or_default());
        let find = format!("SELECT 1 FROM {} WHERE {rowid} = ?", names::quote(table));
        if connection.query_all(&find, &[id.into()])?.is_empty() {
            let head = logged::head(connection)?.to_sql();
            connection.execute(
                insert,
                &[head.into(), DELETE_RECORD.into(), table.into(), id.into()],
            )?;
        }
    }
    Ok(())
}
