//! An index that has an expression both alone and within another term or its condition.
//!
//! With `ON t (d ->> 'k') WHERE d ->> 'k' IS NOT NULL`, the engine counts one reading of `d` as answered twice. It then
//! takes the index to cover a query that reads `d` elsewhere too, and panics. So the query gets a condition that is always
//! true and reads the column often enough.

use turso_parser::ast::*;

use super::forms::bare;
use super::moved_indexes::has_indexed_expression;
use super::no_hash_join::add;
use super::scope::Scope;
use crate::error::Result;
use crate::names::{quote, same};
use crate::object_traits::IndexedTerm;
use crate::walk::{self, Reach};

/// True if one of these terms of an index is a part of another one, or of its condition.
pub(crate) fn are_nested(terms: &[&Expr], condition: Option<&Expr>) -> bool {
    let indexed = Vec::from_iter(terms.iter().map(|it| IndexedTerm::of(it)));
    let has_part = |whole: &Expr| {
        let own = IndexedTerm::of(whole);
        walk::any(bare(whole), Reach::Own, |part| {
            let part = IndexedTerm::of(part);
            part != own && indexed.contains(&part)
        })
    };
    !indexed.is_empty() && terms.iter().copied().chain(condition).any(has_part)
}

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &[SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    let mut readings = Vec::new();
    for source in scope.sources() {
        let indexes = source
            .table
            .iter()
            .flat_map(|it| scope.facts.indexes_of(it));
        for index in indexes.filter(|it| it.has_nested_terms) {
            let is_input = |name: &str| index.computed_from.iter().any(|it| same(it, name));
            let columns = source.columns.iter().flat_map(|it| it.iter());
            for column in columns.filter(|it| is_input(&it.name)) {
                let column = format!("+{}.{}", quote(&source.name), quote(&column.name));
                // Each reads it twice, and the terms and the condition can each count once too often.
                let count = index.expressions.len() / 2 + 1;
                readings.extend(vec![format!("{column} IS {column}"); count]);
            }
        }
    }
    if readings.is_empty() || !has_indexed_expression(core, order_by, scope) {
        return Ok(false);
    }
    match core {
        OneSelect::Select { where_clause, .. } => add(where_clause, &readings.join(" AND ")),
        OneSelect::Values(_) => Ok(false),
    }
}
