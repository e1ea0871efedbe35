//! `last_insert_rowid()` in an INSERT of several rows, where each row sees the id of the one before it.
//!
//! Such a call is left to the engine, on a connection that has been given the session's id. SQLite computes all rows
//! first if the statement has a trigger or RETURNING, reads its own table or sorts; the call then has one value.

use turso_parser::ast::*;

use super::buffers::Buffers;
use super::calls::calls;
use super::refusals::RUNNING_ID;
use super::schema_facts::{Event, SchemaFacts, key};
use super::traced::{self, Tracing};
use super::walk::{self, Reach, Tree};
use super::weights::weight_of;
use super::workarounds::parsed::{expr_of, select_of};
use crate::error::Result;

/// A second name of the engine's `last_insert_rowid()`, for which the session's value is not put in.
pub const RUNNING_ROW_ID: &str = "_tidegate_running_row_id";
const ASKED: &str = "last_insert_rowid";

/// Says whether the statement has such a call.
pub(super) fn lower(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let has_window = Buffers::of(statement, facts) == Buffers::Window;
    let Stmt::Insert {
        tbl_name,
        body: InsertBody::Select(select, upsert),
        returning,
        ..
    } = statement
    else {
        return Ok(false);
    };
    let table = key(tbl_name.name.as_str());
    let is_one_row = select.body.compounds.is_empty()
        && match &select.body.select {
            OneSelect::Values(rows) => rows.len() == 1,
            OneSelect::Select { from, .. } => from.is_none(),
        };
    if is_one_row || facts.table(&table).is_none_or(|it| it.is_without_rowid) {
        return Ok(false);
    }
    let (running, mut found) = (expr_of(&format!("{RUNNING_ROW_ID}()"))?, false);
    let mut replace = |expr: &mut Expr, by: &Expr| {
        if calls(expr, ASKED) {
            (*expr, found) = (by.clone(), true);
        }
    };
    let has_triggers = facts.triggers_of(&table, Event::Insert).next().is_some();
    if returning.is_empty()
        && !has_triggers
        && select.order_by.is_empty()
        && !reads(select, &table, facts)
    {
        each_in_later_rows(&mut select.body, |expr| replace(expr, &running))?;
    }
    // The rows of a window move the engine's id, and such a statement is traced.
    let running = match has_window {
        true => expr_of(&traced::call(ASKED, ""))?,
        false => running,
    };
    let mut next = upsert.as_deref_mut();
    while let Some(clause) = next {
        if let UpsertDo::Set { sets, where_clause } = &mut clause.do_clause {
            walk::each_mut(sets.as_mut_slice(), Reach::Own, |it| replace(it, &running));
            walk::each_mut(where_clause, Reach::Own, |it| replace(it, &running));
        }
        next = clause.next.as_deref_mut();
    }
    Ok(found)
}

/// True for such an INSERT into an FTS5 table. What is written in its place has triggers or other ids, so the call has one value.
pub(super) fn is_stale(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let is_search = matches!(statement, Stmt::Insert { tbl_name, .. } if facts.search_table(tbl_name.name.as_str()).is_some());
    Ok(is_search && lower(statement, facts)?)
}

/// Refuses such a statement beside tallies: they are triggers, so the engine would compute all rows first.
pub(super) fn check(statement: &Stmt, tracing: &Tracing) -> Result<()> {
    match statement {
        Stmt::Insert {
            body: InsertBody::Select(select, _),
            ..
        } if !tracing.tallies.is_empty() && has_call(select, RUNNING_ROW_ID) => {
            Err(RUNNING_ID.refuse(""))
        }
        _ => Ok(()),
    }
}

/// Leaves out conditions: how often SQLite computes one depends on the plan.
fn each_in_later_rows(body: &mut SelectBody, mut change: impl FnMut(&mut Expr)) -> Result<()> {
    for (at, core) in walk::cores(body).enumerate() {
        match core {
            OneSelect::Select { columns, from, .. } => {
                // A subquery is computed once for all rows of its SELECT.
                let reach = if from.is_some() {
                    Reach::Own
                } else {
                    Reach::Subqueries
                };
                walk::each_mut(columns.as_mut_slice(), reach, &mut change);
            }
            OneSelect::Values(rows) => {
                for value in rows.iter_mut().skip(usize::from(at == 0)).flatten() {
                    walk::each_mut(value, Reach::Subqueries, &mut change);
                }
            }
        }
    }
    // The engine computes all subqueries of VALUES before its first row.
    if let (OneSelect::Values(rows), []) = (&body.select, body.compounds.as_slice())
        && rows
            .iter()
            .flatten()
            .any(|it| walk::has_select(it) && has_call(it, RUNNING_ROW_ID))
    {
        let rows = rows
            .iter()
            .map(|row| Vec::from_iter(row.iter().map(ToString::to_string)).join(", "));
        *body = select_of(&format!(
            "SELECT {}",
            Vec::from_iter(rows).join(" UNION ALL SELECT ")
        ))?
        .body;
    }
    Ok(())
}

fn has_call(tree: &impl Tree, function: &str) -> bool {
    walk::any(tree, Reach::Subqueries, |expr| calls(expr, function))
}

/// Where it does so less directly, the engine notices it.
fn reads(select: &Select, table: &str, facts: &SchemaFacts) -> bool {
    let mut read = weight_of(select).reads.into_keys();
    read.any(|name| name == table || facts.read_by_view(&name).any(|it| it == table))
}
