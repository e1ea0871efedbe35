//! DROP TABLE outside a transaction, where every other table survives it (ADR 364).

use super::children::{changed_since, has_actions, reached_child};
use super::refusals;
use crate::adapter::Connection;
use crate::ddl::DdlEffect;
use crate::error::Result;
use crate::log::logged;
use crate::statement_gate::{Kind, SchemaFacts};
use crate::threads::statement::Statement;

/// Has `run` run a statement, and refuses a DROP TABLE that changes another table, unless its session has asked for that.
pub(crate) fn run<T>(
    connection: &mut Connection,
    facts: &SchemaFacts,
    statement: &Statement,
    run: impl FnOnce(&mut Connection) -> Result<T>,
) -> Result<T> {
    let is_guarded = matches!(statement.inspected.kind, Kind::Ddl(_))
        && connection.has_foreign_keys()
        && !statement.cancel.drops_cascade();
    let parent = match is_guarded.then(|| DdlEffect::of(statement.sql())) {
        Some(Ok(DdlEffect::DropTable(name))) if has_actions(facts, &name) => name,
        _ => return run(connection),
    };
    // A cascade can take long, and holds the write lock.
    if let Some(child) = reached_child(connection, facts, &parent)? {
        return Err(refusals::unasked(&parent, &child.name));
    }
    // The actions of the table's keys to itself can still fire triggers.
    let head = logged::head(connection)?;
    let done = run(connection)?;
    let Some(other) = changed_since(connection, facts, head, &parent)?.pop_first() else {
        return Ok(done);
    };
    // A schema statement shares its transaction with no other.
    connection.execute("ROLLBACK", &[])?;
    Err(refusals::unasked(&parent, &other))
}
