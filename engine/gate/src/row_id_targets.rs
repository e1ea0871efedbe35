//! `ON CONFLICT (rowid)`. The engine knows the row id as a target only by the name of its column.

use turso_parser::ast::*;

use super::place::Place;
use super::refusals::ROW_ID_TARGET;
use super::schema_facts::{SchemaFacts, TableFacts};
use crate::error::Result;
use crate::names;

/// Rewrites an INSERT or a new trigger. Says whether it has such a target.
pub(super) fn lower(statement: &mut Stmt, facts: &SchemaFacts) -> Result<bool> {
    match statement {
        Stmt::Insert {
            tbl_name,
            body: InsertBody::Select(_, Some(first)),
            ..
        } => lower_upsert(&tbl_name.name, first, facts, Place::Statement),
        Stmt::CreateTrigger { commands, .. } => {
            let mut has_changed = false;
            for command in commands {
                if let TriggerCmd::Insert {
                    tbl_name,
                    upsert: Some(first),
                    ..
                } = command
                {
                    has_changed |= lower_upsert(tbl_name, first, facts, Place::Schema)?;
                }
            }
            Ok(has_changed)
        }
        _ => Ok(false),
    }
}

fn lower_upsert(
    name: &Name,
    first: &mut Upsert,
    facts: &SchemaFacts,
    place: Place,
) -> Result<bool> {
    let Some(table) = facts.table(name.as_str()).filter(|it| !it.is_without_rowid) else {
        return Ok(false);
    };
    let has_keys = || {
        !table.keys.is_empty()
            || facts
                .indexes_of(&table.name)
                .any(|it| it.unique_terms.is_some())
    };
    let (mut next, mut has_changed) = (Some(first), false);
    while let Some(clause) = next {
        if let Some(target) = alias_in(clause, table) {
            match &table.row_id {
                Some(column) => *target = Expr::Id(Name::from_string(names::quote(column))),
                // A trigger would outlast the creation of a unique index.
                None if place != Place::Statement || has_keys() => {
                    return Err(ROW_ID_TARGET.refuse(&table.name));
                }
                None => (clause.index, clause.next) = (None, None),
            }
            has_changed = true;
        }
        next = clause.next.as_deref_mut();
    }
    Ok(has_changed)
}

/// The target, if it names the row id by an alias.
fn alias_in<'u>(clause: &'u mut Upsert, table: &TableFacts) -> Option<&'u mut Expr> {
    let [target] = &mut clause.index.as_mut()?.targets[..] else {
        return None;
    };
    let is_alias = matches!(&*target.expr, Expr::Id(name) | Expr::Name(name)
        if names::is_rowid_alias(name.as_str()) && table.is_row_id(name.as_str()));
    is_alias.then_some(&mut *target.expr)
}
