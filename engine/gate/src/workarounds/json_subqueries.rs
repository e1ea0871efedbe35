//! `json_object('tags', (SELECT json_group_array(…) …))` beside GROUP BY or a window function.
//!
//! The engine runs the subquery before it sorts the rows, and sorting forgets that a text is JSON: the array becomes a
//! string. So the result passes through `json()`. If it may be another value too, it is quoted before the sort.

use turso_parser::ast::*;

use super::forms::bare;
use super::latest::is_window;
use super::parsed::expr_of;
use crate::calls::{call, is_among};
use crate::error::Result;
use crate::walk::{self, Reach};

/// Functions whose result is JSON text or NULL.
const MAKE_JSON: &str = "json json_array json_group_array json_group_object json_insert json_object json_patch \
    json_quote json_remove json_replace json_set";

/// Rewrites a SELECT, before its parts.
pub(super) fn fix(core: &mut OneSelect) -> Result<bool> {
    let has_window = walk::any(&*core, Reach::Own, is_window);
    let OneSelect::Select {
        columns, group_by, ..
    } = core
    else {
        return Ok(false);
    };
    if group_by.is_none() && !has_window {
        return Ok(false);
    }
    let results = columns.iter_mut().filter_map(|column| match column {
        ResultColumn::Expr(result, _) => Some(result),
        _ => None,
    });
    let mut changed = false;
    for result in results.chain(group_by.iter_mut().flat_map(|group| &mut group.having)) {
        walk::try_each_mut(&mut **result, Reach::Own, |expr| {
            if let Expr::FunctionCall { name, args, .. } = expr
                && let Some((first, step)) = places_of_values(name.as_str())
            {
                for value in args.iter_mut().skip(first).step_by(step) {
                    changed |= keep_json(value, true)?;
                }
            }
            Ok(())
        })?;
    }
    Ok(changed)
}

/// The first argument that a function puts into a document, and the distance to the next.
pub(super) fn places_of_values(function: &str) -> Option<(usize, usize)> {
    match function
        .to_ascii_lowercase()
        .strip_prefix("json")?
        .trim_start_matches('b')
    {
        "_array" | "_group_array" | "_quote" => Some((0, 1)),
        "_object" | "_group_object" => Some((1, 2)),
        "_insert" | "_replace" | "_set" => Some((2, 2)),
        _ => None,
    }
}

/// Rewrites the subqueries whose result can become this value. One that is compared on its way may not be quoted.
fn keep_json(value: &mut Expr, may_quote: bool) -> Result<bool> {
    let Expr::Subquery(select) = value else {
        let (parts, is_unread) = passed_on(value);
        return parts.into_iter().try_fold(false, |changed, part| {
            Ok(keep_json(part, may_quote && is_unread)? || changed)
        });
    };
    let Some(result) =
        result_of(select).filter(|it| walk::any(*it, Reach::Subqueries, may_be_json))
    else {
        return Ok(false);
    };
    *value = if is_json(result) && select.order_by.is_empty() && select.body.compounds.is_empty() {
        call("json", [std::mem::take(value)])
    } else if may_quote {
        expr_of(&format!(
            "json((SELECT nullif(json_quote({value}), 'null')))"
        ))?
    } else {
        return Ok(false);
    };
    Ok(true)
}

/// Returns the parts that can become the value of an expression, and true if none of them is compared on its way.
pub(super) fn passed_on(value: &mut Expr) -> (Vec<&mut Box<Expr>>, bool) {
    match value {
        Expr::Parenthesized(parts) => (parts.iter_mut().collect(), true),
        Expr::Unary(UnaryOperator::Positive, part) => (vec![part], true),
        Expr::Case {
            when_then_pairs,
            else_expr,
            ..
        } => {
            let results = when_then_pairs.iter_mut().map(|(_, then)| then);
            (results.chain(else_expr).collect(), true)
        }
        Expr::FunctionCall { name, args, .. } => match &*name.as_str().to_ascii_lowercase() {
            "coalesce" | "ifnull" => (args.iter_mut().collect(), true),
            "if" | "iif" if args.len() <= 3 => (args.iter_mut().skip(1).collect(), true),
            "if" | "iif" | "max" | "min" | "nullif" => (args.iter_mut().collect(), false),
            _ => (Vec::new(), false),
        },
        _ => (Vec::new(), false),
    }
}

fn result_of(select: &Select) -> Option<&Expr> {
    match &select.body.select {
        OneSelect::Select { columns, .. } => match &columns[..] {
            [ResultColumn::Expr(result, _)] => Some(bare(result)),
            _ => None,
        },
        OneSelect::Values(_) => None,
    }
}

fn is_json(expr: &Expr) -> bool {
    matches!(expr, Expr::Binary(_, Operator::ArrowRight, _))
        || matches!(expr, Expr::FunctionCall { name, .. } if is_among(MAKE_JSON, name.as_str()))
}

fn may_be_json(expr: &Expr) -> bool {
    is_json(expr)
        || matches!(expr, Expr::FunctionCall { name, .. } if is_among("json_extract", name.as_str()))
}
