//! `ORDER BY rank LIMIT n` on one FTS5 table.
//!
//! The engine computes all result columns of every row before it sorts. So the search function sorts instead, and only
//! the rows that are returned are read from the content table and marked up.

use turso_parser::ast::*;

use super::plan::{Order, Output, ROW_ID, slot_name};
use super::sources::{Read, qualified};
use crate::names;
use crate::walk::{self, Reach};
use crate::workarounds::latest::is_window;

/// The order in which the search can give its rows in place of ORDER BY. The SELECT has been rewritten.
pub(super) fn of(core: &OneSelect, order_by: &[SortedColumn], read: &Read<'_>) -> Option<Order> {
    // Windows change the order of rows. So may subqueries, which the engine can turn into joins.
    let reorders = walk::has_select(core) || walk::any(core, Reach::Own, is_window);
    let OneSelect::Select {
        distinctness: None,
        columns,
        from: Some(from),
        group_by: None,
        ..
    } = core
    else {
        return None;
    };
    // Rows with equal scores come by ascending id.
    let is_id = |term: &SortedColumn| {
        *term.expr == qualified(&read.alias, ROW_ID) && term.order != Some(SortOrder::Desc)
    };
    let (first, _) = order_by
        .split_first()
        .filter(|(_, rest)| from.joins.is_empty() && !reorders && rest.iter().all(is_id))?;
    let aliased = columns
        .iter()
        .find_map(|column| match (column, &*first.expr) {
            (ResultColumn::Expr(value, Some(alias)), Expr::Id(name))
                if alias.is_explicit() && names::same(alias.name().as_str(), name.as_str()) =>
            {
                Some(value)
            }
            _ => None,
        });
    let key = &**aliased.unwrap_or(&first.expr);
    let is_key = |(slot, output): &(usize, &Output)| {
        matches!(output, Output::Rank | Output::Bm25(_))
            && *key == qualified(&read.alias, &slot_name(*slot))
    };
    let found = read.plan.outputs.iter().enumerate().find(is_key);
    found.map(|(output, _)| Order {
        output,
        descends: first.order == Some(SortOrder::Desc),
    })
}
