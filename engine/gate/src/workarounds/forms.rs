//! Forms of expressions and joins that several rewrites look for.

use tidegate_sql::volatility::Volatility;
use turso_parser::ast::*;

use crate::calls::is_among;
use crate::names;
use crate::types::is_numeric;
use crate::walk::{self, Reach, Tree};

/// True for `max(x)` and `min(x)`, which pick a row; with more arguments they do not.
pub(super) fn is_extreme(name: &Name, arguments: usize) -> bool {
    arguments == 1 && (names::same(name.as_str(), "max") || names::same(name.as_str(), "min"))
}

/// The members of a row value.
pub(super) fn pair(expr: &Expr) -> Option<&[Box<Expr>]> {
    match expr {
        Expr::Parenthesized(values) if values.len() > 1 => Some(values),
        _ => None,
    }
}

/// What stands in parentheses, behind COLLATE or alone.
pub(super) fn bare(expr: &Expr) -> &Expr {
    match expr {
        Expr::Parenthesized(values) if values.len() == 1 => bare(&values[0]),
        Expr::Collate(inner, _) => bare(inner),
        other => other,
    }
}

/// Puts `+` before an operand, which changes no value but takes its affinity away.
pub(super) fn add_plus(operand: &mut Expr) {
    let inner = Expr::Parenthesized(vec![std::mem::take(operand).into()]);
    *operand = Expr::unary(UnaryOperator::Positive, inner);
}

/// The position among the results that a term of GROUP BY or ORDER BY names, counted from 1. It may be out of range.
pub(crate) fn position(term: &Expr) -> Option<i64> {
    match bare(term) {
        Expr::Literal(Literal::Numeric(number)) => number.parse::<i32>().ok().map(i64::from),
        Expr::Unary(UnaryOperator::Positive, inner) => position(inner),
        Expr::Unary(UnaryOperator::Negative, inner) => position(inner).map(|it| -it),
        _ => None,
    }
}

/// True for a CAST to NUMERIC, which leaves 1.0 a real where a column of that type would store 1.
pub(super) fn is_numeric_cast(expr: &Expr) -> bool {
    matches!(expr, Expr::Cast { type_name, .. } if is_numeric(type_name.as_ref()))
}

/// True for a condition that reads nothing: it holds always, or never.
pub(super) fn is_constant(condition: &Expr) -> bool {
    match condition {
        Expr::Literal(_) => true,
        Expr::Binary(left, _, right) => is_constant(left) && is_constant(right),
        Expr::Unary(_, inner) => is_constant(inner),
        Expr::Parenthesized(values) => values.iter().all(|value| is_constant(value)),
        _ => false,
    }
}

/// True for RIGHT and FULL joins: rows of the right table stay without a partner.
pub(super) fn keeps_right(operator: JoinOperator) -> bool {
    matches!(operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(JoinType::RIGHT))
}

/// True where a WHEN can make the engine convert what the other WHENs are compared with.
pub(super) fn converts_base(pairs: &[(Box<Expr>, Box<Expr>)]) -> bool {
    pairs.len() > 1 && pairs.iter().any(|(when, _)| has_type(when))
}

/// True for what can make a comparison convert its other side.
pub(super) fn has_type(expr: &Expr) -> bool {
    matches!(
        bare(expr),
        Expr::Id(_)
            | Expr::Qualified(..)
            | Expr::DoublyQualified(..)
            | Expr::Subquery(_)
            | Expr::Cast { .. }
    )
}

/// True for a name that stands for a column, or for nothing.
pub(super) fn is_column(expr: &Expr) -> bool {
    matches!(
        expr,
        Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
    )
}

/// True when a part of a statement must not be evaluated twice.
pub(super) fn is_volatile(tree: &(impl Tree + ?Sized)) -> bool {
    walk::any(tree, Reach::Subqueries, |expr| volatility(expr).is_some())
}

/// That of the function which an expression calls.
pub(super) fn volatility(expr: &Expr) -> Option<Volatility> {
    match expr {
        Expr::FunctionCall { name, .. } => Volatility::of(name.as_str()),
        _ => None,
    }
}

/// Which argument of a date function is the time that the modifiers follow.
pub(super) fn place_of_time(expr: &Expr) -> Option<usize> {
    let Expr::FunctionCall { name, .. } = expr else {
        return None;
    };
    match name.as_str() {
        name if is_among("date datetime julianday time unixepoch", name) => Some(0),
        name => names::same(name, "strftime").then_some(1),
    }
}

/// The SELECT of a value, of EXISTS or of IN.
pub(super) fn query_of(expr: &Expr) -> Option<&Select> {
    match expr {
        Expr::Subquery(query) | Expr::Exists(query) | Expr::InSelect { rhs: query, .. } => {
            Some(query)
        }
        _ => None,
    }
}

/// The name that a result was given.
pub(super) fn alias_of(column: &ResultColumn) -> Option<&Name> {
    match column {
        ResultColumn::Expr(_, Some(As::As(name) | As::Elided(name))) => Some(name),
        _ => None,
    }
}

/// Returns one SELECT of a compound as a query of its own.
pub(super) fn arm_alone(compound: &Select, arm: &OneSelect) -> Select {
    Select {
        with: compound.with.clone(),
        body: SelectBody {
            select: arm.clone(),
            compounds: Vec::new(),
        },
        order_by: Vec::new(),
        limit: None,
    }
}

/// The column, if this is one of `excluded`.
pub(super) fn excluded(expr: &Expr) -> Option<&Name> {
    match expr {
        Expr::Qualified(table, column) if names::same(table.as_str(), "excluded") => Some(column),
        _ => None,
    }
}

/// True if a join anywhere in a tree has USING or NATURAL.
pub(super) fn merges_columns(tree: &impl Tree) -> bool {
    let merges = |join: &JoinedSelectTable| {
        matches!(join.constraint, Some(JoinConstraint::Using(_)))
            || matches!(join.operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(JoinType::NATURAL))
    };
    walk::any_node(
        tree,
        Reach::Subqueries,
        |node| matches!(node, walk::Node::From(clause) if clause.joins.iter().any(merges)),
    )
}
