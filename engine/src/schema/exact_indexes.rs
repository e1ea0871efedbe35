//! The choice between the two spellings of an index that the engine computes wrongly for rare values (ADR 320).

use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::error::{Error, Result};
use crate::statement_gate::ExactIndex;

/// The exact spelling, if the index needs it for the rows that its table has.
pub(crate) fn if_needed(
    connection: &mut Connection,
    index: Option<ExactIndex>,
) -> Result<Option<Stmt>> {
    let Some(ExactIndex { statement, query }) = index else {
        return Ok(None);
    };
    match connection.prepare(&query) {
        // CREATE INDEX says what is wrong with it.
        Err(Error::Sql { .. }) => return Ok(None),
        outcome => outcome?,
    }
    Ok(connection.query_all(&query, &[])?.pop().map(|_| statement))
}
