//! `DELETE FROM t` that frees the table's pages and logs one statement (ADR 341).
//!
//! It leaves no keys in the log, from which transactions take their locks and check their replays. So it is only for a
//! write outside a transaction, to a table without locked rows.

use tidegate_sql::builtins::DEFINITIONS_TABLE;
use turso_parser::ast::Stmt;

use crate::adapter::Connection;
use crate::ddl::parse_one;
use crate::error::Result;
use crate::log::logged::{self, CLEARED, Ledger};
use crate::names;
use crate::statement_gate::{Kind, SchemaFacts, SessionValues, Verb};
use crate::threads::known::Known;
use crate::threads::statement::{self, Reply, RunLimits, Statement};
use crate::threads::write::{self, Gate};

/// Runs any statement as [`write::run`] does, by clearing its table where that has the same effect.
pub(super) fn run(
    connection: &mut Connection,
    ledger: &mut Ledger,
    gate: Gate<'_>,
    statement: &Statement,
    limits: RunLimits,
    rows_min: u32,
) -> Result<Reply> {
    let (known, facts) = (&*statement.inspected, gate.facts.of_gate());
    if let Some(table) = known.emptied.get_or_init(|| emptied(known, facts))
        && is_large(connection, table, rows_min)?
    {
        known.outline.check_duties(statement.cancel.is_translated)?;
        let outcome = clear(connection, table, statement, limits);
        connection.take_half_written();
        // It has no statement journal, and may have stopped between two trees or before its record.
        if outcome.is_err() && !connection.is_broken() && !connection.is_autocommit() {
            connection.execute("ROLLBACK", &[])?;
        }
        if let Some(reply) = outcome? {
            return Ok(reply);
        }
    }
    write::run(connection, ledger, gate, statement, limits)
}

/// The table that a statement empties, if nothing depends on the single rows.
fn emptied(known: &Known, facts: &SchemaFacts) -> Option<String> {
    let is_plain =
        matches!(&known.kind, Kind::Write(info) if !info.returning && !info.sets_off_more);
    if known.outline.verb != Verb::Delete || !is_plain || known.outline.tracing.is_some() {
        return None;
    }
    let Stmt::Delete {
        with: None,
        tbl_name,
        indexed: None,
        where_clause: None,
        ..
    } = parse_one(&known.sql).ok()?
    else {
        return None;
    };
    let table = tbl_name.name.as_str();
    let is_ordinary = facts.table(table).is_some()
        && !names::is_internal(table)
        && !names::is_reserved(table)
        // Its readers follow it by the keys in the log.
        && !names::same(table, DEFINITIONS_TABLE)
        && facts.search_table(table).is_none()
        && facts.shadow_table(table).is_none()
        && facts.children_of(table).next().is_none();
    is_ordinary.then(|| table.to_owned())
}

fn is_large(connection: &mut Connection, table: &str, rows_min: u32) -> Result<bool> {
    let sql = format!(
        "SELECT 1 FROM {} NOT INDEXED LIMIT 1 OFFSET ?",
        names::quote(table)
    );
    let skipped = i64::from(rows_min) - 1;
    Ok(!connection.query_all(&sql, &[skipped.into()])?.is_empty())
}

/// `None`, and no change, if the engine would go row by row.
fn clear(
    connection: &mut Connection,
    table: &str,
    statement: &Statement,
    limits: RunLimits,
) -> Result<Option<Reply>> {
    let own = Statement {
        rewritten: Some(format!("{CLEARED}{}", names::quote(table))),
        ..statement.clone()
    };
    let result = connection.without_capture(|connection| {
        // With some foreign keys it compiles only on the usual path.
        let clears = connection.only_clears_trees(own.sql()).unwrap_or(false);
        clears.then(|| statement::run(connection, &own, limits))
    });
    let Some(mut result) = result.transpose()? else {
        return Ok(None);
    };
    logged::log_ddl(connection, own.sql())?;
    let changes = i64::try_from(result.changes).unwrap_or(i64::MAX);
    let values = SessionValues {
        changes,
        total_changes: statement.values.total_changes + changes,
        ..statement.values
    };
    result.rows_written = result.changes;
    result.last_insert_rowid = Some(values.last_insert_rowid);
    Ok(Some(Reply { result, values }))
}
