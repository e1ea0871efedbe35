//! Rows that the engine does not count for the LIMIT and OFFSET of a compound without ORDER BY.
//!
//! The SELECTs of such a compound share one counter, and two kinds of rows pass it by:
//!
//! - Behind IN, a UNION or EXCEPT collects its rows directly in the index that IN searches.
//! - In a UNION ALL, the rows of VALUES and of an aggregate without GROUP BY are returned without being counted.
//!
//! The compound does not move into a FROM clause as a whole. It would there have the affinity and collation of its first
//! SELECT, and IN takes those of the last.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::aggregates::calls_aggregate;
use super::columns::result_name;
use super::compound_limits::is_recursive;
use super::compound_values::put_in_from;
use super::scope::Scope;
use super::select_of;
use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::walk::{self, Reach};

pub(super) fn is_suspect(select: &Select) -> bool {
    !select.body.compounds.is_empty() && select.limit.is_some() && select.order_by.is_empty()
}

/// Rewrites the compound behind an IN, before its parts.
pub(super) fn fix_in(expr: &mut Expr) -> Result<bool> {
    let Expr::InSelect { rhs, .. } = expr else {
        return Ok(false);
    };
    let is_distinct = |arm: &CompoundSelect| arm.operator != CompoundOperator::UnionAll;
    let last = rhs.body.compounds.iter().rposition(is_distinct);
    let Some(last) = last.filter(|_| is_suspect(rhs)) else {
        return Ok(false);
    };
    let appended = rhs.body.compounds.split_off(last + 1);
    if appended.is_empty() {
        // The rows are in this order already, as in SQLite, and the engine counts those that it sorts.
        rhs.order_by = select_of("SELECT 1 ORDER BY 1")?.order_by;
    } else {
        let distinct = std::mem::replace(&mut rhs.body.compounds, appended);
        nest(&mut rhs.body.select, distinct)?;
    }
    Ok(true)
}

/// Rewrites a UNION ALL, before its parts.
pub(super) fn fix_arms(select: &mut Select, scope: &mut Scope<'_>) -> Result<bool> {
    let last = select.body.compounds.last();
    let appends = last.is_some_and(|arm| arm.operator == CompoundOperator::UnionAll);
    if !appends || !is_suspect(select) || is_recursive(select, scope) {
        return Ok(false);
    }
    keep_equal_names(&mut select.body)?;
    let mut changed = false;
    for arm in walk::cores(&mut select.body) {
        if is_uncounted(arm) {
            nest(arm, Vec::new())?;
            changed = true;
        }
    }
    Ok(changed)
}

fn is_uncounted(arm: &OneSelect) -> bool {
    match arm {
        OneSelect::Values(_) => true,
        OneSelect::Select { group_by, .. } => {
            group_by.as_ref().is_none_or(|by| by.exprs.is_empty())
                && walk::any(arm, Reach::Own, calls_aggregate)
        }
    }
}

/// A subquery numbers columns of equal names. Where that would show, a first SELECT without rows gives the names.
fn keep_equal_names(body: &mut SelectBody) -> Result<()> {
    let (OneSelect::Select { columns, .. }, true) = (&body.select, is_uncounted(&body.select))
    else {
        return Ok(());
    };
    let named = columns.iter().map(|column| match column {
        ResultColumn::Expr(value, alias) => Some(format!(
            "NULL AS {}",
            names::quote(&result_name(value, alias.as_ref()))
        )),
        _ => None,
    });
    let named: Vec<String> = named.collect::<Option<_>>().unwrap_or_default();
    if BTreeSet::from_iter(named.iter().map(|it| key(it))).len() < named.len() {
        let empty = select_of(&format!("SELECT {} WHERE 0", named.join(", ")))?;
        let first = CompoundSelect {
            operator: CompoundOperator::UnionAll,
            select: std::mem::replace(&mut body.select, empty.body.select),
        };
        body.compounds.insert(0, first);
    }
    Ok(())
}

/// Replaces `first` with `SELECT * FROM (first compounds)`.
fn nest(first: &mut OneSelect, compounds: Vec<CompoundSelect>) -> Result<()> {
    let select = std::mem::replace(first, OneSelect::Values(Vec::new()));
    let mut query = Select {
        with: None,
        body: SelectBody { select, compounds },
        order_by: Vec::new(),
        limit: None,
    };
    put_in_from(&mut query, "*")?;
    *first = query.body.select;
    Ok(())
}
