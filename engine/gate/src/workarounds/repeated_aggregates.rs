//! A subquery that returns one aggregate in two spellings, such as `count(a)` and `COUNT(a)`.
//!
//! The engine computes the aggregate once, does not recognize the second spelling afterwards, and takes it for an
//! aggregate of the outer query. It then never runs the subquery. A SELECT in FROM is not examined in that way.

use std::collections::HashMap;

use turso_parser::ast::*;

use super::aggregates::calls_aggregate;
use super::compound_values::put_in_from;
use super::forms::query_of;
use crate::error::Result;
use crate::schema_facts::key;
use crate::walk::{self, Reach};

pub(super) fn is_suspect(expr: &Expr) -> bool {
    let query = query_of(expr).filter(|query| query.body.compounds.is_empty());
    let Some(OneSelect::Select { columns, .. }) = query.map(|query| &query.body.select) else {
        return false;
    };
    let mut seen = HashMap::new();
    walk::any(columns, Reach::Own, |call| {
        calls_aggregate(call) && *seen.entry(words_of(call)).or_insert(call) != call
    })
}

/// Rewrites an expression, before its parts.
pub(super) fn fix(expr: &mut Expr) -> Result<bool> {
    let (true, Expr::Subquery(query) | Expr::Exists(query) | Expr::InSelect { rhs: query, .. }) =
        (is_suspect(expr), expr)
    else {
        return Ok(false);
    };
    put_in_from(query, "*")?;
    Ok(true)
}

/// The functions, columns and strings of an expression, sorted. Equivalent expressions have the same.
fn words_of(call: &Expr) -> Vec<String> {
    let mut words = Vec::new();
    walk::each(call, Reach::Own, |part| match part {
        Expr::FunctionCall { name, .. }
        | Expr::Id(name)
        | Expr::Qualified(_, name)
        | Expr::DoublyQualified(_, _, name) => words.push(key(name.as_str())),
        Expr::Literal(Literal::String(text)) => words.push(text.clone()),
        _ => {}
    });
    words.sort();
    words
}
