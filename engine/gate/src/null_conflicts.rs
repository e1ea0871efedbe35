//! `NOT NULL ON CONFLICT …` in an UPDATE.
//!
//! Beside a BEFORE UPDATE trigger the engine takes that clause for ABORT, and tables with generated columns or with keys
//! that replace get such a trigger while they are updated (ADR 226, 227). So the statement itself puts the default in
//! the place of NULL. Where that is not possible, `conflict_clauses` refuses an UPDATE that meets it.

use turso_parser::ast::*;

use super::schema_facts::{Event, SchemaFacts, key};
use super::workarounds::parsed::expr_of;
use crate::error::Result;

/// Makes an UPDATE replace NULL by itself. Says whether that changed it.
pub(super) fn lower(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    let Stmt::Update(Update {
        or_conflict: None,
        tbl_name,
        sets,
        ..
    }) = statement
    else {
        return Ok(false);
    };
    let table = facts.table(tbl_name.name.as_str());
    let Some(table) = table.filter(|table| !table.null_conflicts.is_empty()) else {
        return Ok(false);
    };
    // A client's trigger must see the NULL.
    let mut triggers = facts.triggers_of(&table.name, Event::Update);
    if (table.generated.is_empty() && !table.replaces) || triggers.any(|t| t.is_before) {
        return Ok(false);
    }
    let mut changed = false;
    for Set { col_names, expr } in sets {
        let values = match (col_names.len(), &mut **expr) {
            (1, value) => vec![value],
            (_, Expr::Parenthesized(values)) => values.iter_mut().map(AsMut::as_mut).collect(),
            _ => continue,
        };
        for (column, value) in col_names.iter().zip(values) {
            let mut conflicts = table.null_conflicts.iter();
            let conflict = conflicts.find(|known| known.column == key(column.as_str()));
            let Some(default) = conflict.and_then(|known| known.replacement.as_ref()) else {
                continue;
            };
            let mut call = expr_of(&format!("ifnull(NULL, {default})"))?;
            if let Expr::FunctionCall { args, .. } = &mut call {
                *args[0] = std::mem::take(value);
            }
            *value = call;
            changed = true;
        }
    }
    Ok(changed)
}
