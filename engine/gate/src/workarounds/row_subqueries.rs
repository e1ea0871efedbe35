//! `(a, b) = (SELECT x, y …)`, where the engine forgets the affinities and collations of `x` and `y`.
//!
//! Where they matter, the comparison moves into a SELECT that has the first row of the subquery as its columns. An
//! aggregate would come to belong to that SELECT, so beside one the subquery is asked once for each of its columns.

use turso_parser::ast::*;

use super::comparisons::conversion;
use super::expr_of;
use super::forms::{bare, is_column, is_volatile, pair};
use super::parsed::clause;
use super::planner::summarizes;
use super::scope::Scope;
use crate::error::Result;
use crate::refusals::EVALUATED_TWICE;
use crate::types::{Affinity, Collation, ColumnType};
use crate::walk::{self, Reach};
use crate::weights::count_copy;

pub(super) fn is_suspect(expr: &Expr) -> bool {
    let is_row = |side: &Expr| pair(bare(side)).is_some() || is_subquery(side);
    matches!(expr, Expr::Binary(left, operator, right)
        if operator.is_comparison() && is_row(left) && is_row(right) && (is_subquery(left) || is_subquery(right)))
}

/// Rewrites an expression, before its parts. Of two subqueries, the walk then comes to the other one.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>, copied: &mut usize) -> Result<bool> {
    if !is_suspect(expr) {
        return Ok(false);
    }
    let (has_aggregate, Expr::Binary(left, _, right)) = (summarizes(expr), &mut *expr) else {
        return Ok(false);
    };
    let (of_left, of_right) = (members(left, scope), members(right, scope));
    if of_left.len() < 2
        || !of_left
            .iter()
            .zip(&of_right)
            .any(|(l, r)| is_mistaken(l, r))
    {
        return Ok(false);
    }
    if has_aggregate {
        let collations =
            Vec::from_iter(of_left.iter().zip(&of_right).map(|(l, r)| collation(l, r)));
        return take_apart(
            if is_subquery(right) { right } else { left },
            &collations,
            copied,
        );
    }
    let (side, members, name) = match is_subquery(right) {
        true => (right, of_right, "~right"),
        false => (left, of_left, "~left"),
    };
    let columns = Vec::from_iter((0..members.len()).map(|at| format!("\"{name}{at}\"")));
    let with = format!("WITH \"{name}\" ({}) AS {}", columns.join(", "), bare(side));
    // A computed value must not get the collation BINARY of a column.
    let values = columns.iter().zip(members).map(|(column, member)| {
        match member.kind == ColumnType::default() {
            true => format!("ifnull({column}, NULL)"),
            false => column.clone(),
        }
    });
    **side = expr_of(&format!("({})", Vec::from_iter(values).join(", ")))?;
    *expr = expr_of(&format!(
        "({with} SELECT {expr} FROM (SELECT 1) LEFT JOIN (SELECT * FROM \"{name}\" LIMIT 1))"
    ))?;
    Ok(true)
}

/// Turns a subquery into a row of scalar subqueries, which keep their affinities.
fn take_apart(query: &mut Expr, collations: &[Collation], copied: &mut usize) -> Result<bool> {
    if is_volatile(&*query) {
        return Err(EVALUATED_TWICE.refuse("a subquery beside a row value with an aggregate"));
    }
    let columns = Vec::from_iter((0..collations.len()).map(|at| format!("\"~{at}\"")));
    let (all, text) = (columns.join(", "), bare(query).to_string());
    count_copy(copied, text.len() * columns.len())?;
    let values = columns.iter().zip(collations).map(|(column, collation)| {
        let collate = clause("COLLATE", collation.name().as_ref());
        format!("(WITH \"~row\" ({all}) AS {text} SELECT {column} FROM \"~row\") {collate}")
    });
    *query = expr_of(&format!("({})", Vec::from_iter(values).join(", ")))?;
    Ok(true)
}

/// Returns the collation by which SQLite compares two members.
fn collation(left: &Member, right: &Member) -> Collation {
    let has_own = left.is_column || left.kind.collation != Collation::Binary;
    match left.has_collate || has_own && !right.has_collate {
        true => left.kind.collation,
        false => right.kind.collation,
    }
}

/// One value of a row.
struct Member {
    kind: ColumnType,
    /// The type that the engine takes it to have.
    known: ColumnType,
    /// It is a column, so its collation decides if it is on the left.
    is_column: bool,
    /// It has a COLLATE clause, which decides on either side.
    has_collate: bool,
}

fn members(side: &Expr, scope: &mut Scope<'_>) -> Vec<Member> {
    if let Expr::Subquery(query) = bare(side) {
        let columns = scope.columns_of(query).unwrap_or_default();
        let members = columns.iter().map(|column| Member {
            kind: column.kind,
            known: ColumnType::default(),
            is_column: column.kind.affinity != Affinity::None,
            has_collate: false,
        });
        return members.collect();
    }
    let members = pair(bare(side)).unwrap_or_default().iter().map(|value| {
        let kind = scope.kind_of(value);
        Member {
            kind,
            known: kind,
            is_column: counts_as_column(value),
            has_collate: walk::any(value, Reach::Own, |it| matches!(it, Expr::Collate(..))),
        }
    });
    members.collect()
}

/// A column keeps its collation under CAST and unary plus.
fn counts_as_column(value: &Expr) -> bool {
    match bare(value) {
        Expr::Cast { expr, .. } | Expr::Unary(UnaryOperator::Positive, expr) => {
            counts_as_column(expr)
        }
        other => is_column(other),
    }
}

fn is_mistaken(left: &Member, right: &Member) -> bool {
    let is_lost = |it: &Member| it.kind.collation != it.known.collation;
    let collates = match left.is_column || left.kind.collation != Collation::Binary {
        true => left.kind != left.known && left.kind.collation != right.known.collation,
        false => is_lost(right),
    };
    let (one, other) = (left.kind.affinity, right.kind.affinity);
    collates
        || one != other
            && conversion(one, other) != conversion(left.known.affinity, right.known.affinity)
}

fn is_subquery(expr: &Expr) -> bool {
    matches!(bare(expr), Expr::Subquery(_))
}
