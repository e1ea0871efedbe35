//! The row id of NEW and OLD.
//!
//! In a trigger SQLite forgets what the columns of the row were declared as, and so does the engine.
//! Only the row id, under whatever name, stays a number to SQLite: `NEW.id = '7'` is true for row 7.
//! With a CAST it is one to the engine, too.

use turso_parser::ast::*;

use super::comparisons::class_of;
use super::forms::{bare, pair};
use super::latest::keep_name;
use super::scope::Scope;
use crate::names;
use crate::types::Affinity;
use crate::walk::{self, Node, Reach};

/// Rewrites a comparison.
pub(super) fn fix(expr: &mut Expr, scope: &mut Scope<'_>) -> bool {
    match expr {
        Expr::Binary(left, operator, right) if operator.is_comparison() => {
            sides(left, right, scope)
        }
        Expr::Between {
            lhs, start, end, ..
        } => say(lhs, &[start, end], scope) | say(start, &[lhs], scope) | say(end, &[lhs], scope),
        Expr::InList { lhs, rhs, .. } => {
            let values: Vec<&Expr> = rhs.iter().map(AsRef::as_ref).collect();
            say(lhs, &values, scope)
        }
        Expr::Case {
            base: Some(base),
            when_then_pairs,
            ..
        } => {
            let values: Vec<&Expr> = when_then_pairs.iter().map(|(when, _)| &**when).collect();
            let said = say(base, &values, scope);
            let whens = when_then_pairs.iter_mut().map(|(when, _)| when);
            whens.fold(said, |said, when| say(when, &[base], scope) | said)
        }
        Expr::InSelect { lhs, rhs, .. } => members(lhs, scope) | results(rhs, scope),
        Expr::Subquery(query) => results(query, scope),
        _ => false,
    }
}

/// Rewrites the subqueries of a FROM clause, whose columns have the types of their results.
pub(super) fn fix_sources(clause: &mut FromClause, scope: &Scope<'_>) -> bool {
    let mut changed = false;
    for source in walk::sources(clause) {
        if let SelectTable::Select { select, .. } = source {
            changed |= results(select, scope);
        }
    }
    changed
}

/// The same for WITH tables.
pub(super) fn fix_with(with: &mut Option<With>, scope: &Scope<'_>) -> bool {
    let tables = with.iter_mut().flat_map(|with| &mut with.ctes);
    tables.fold(false, |changed, table| {
        results(&mut table.select, scope) | changed
    })
}

fn sides(left: &mut Expr, right: &mut Expr, scope: &mut Scope<'_>) -> bool {
    match pair(left).or(pair(right)) {
        Some(_) => members(left, scope) | members(right, scope),
        None => say(left, &[right], scope) | say(right, &[left], scope),
    }
}

/// Of a row value, or a single value.
fn members(row: &mut Expr, scope: &Scope<'_>) -> bool {
    match row {
        Expr::Parenthesized(values) => {
            (values.iter_mut()).fold(false, |said, value| members(value, scope) | said)
        }
        value => is_row_id(value, scope) && cast(value),
    }
}

fn results(query: &mut Select, scope: &Scope<'_>) -> bool {
    // The names of the query are not in scope here, and its own tables may be called so.
    let hides_row = |node: Node<'_>| is_called(node, "new") || is_called(node, "old");
    let is_it =
        |value: &Expr| matches!(bare(value), Expr::Qualified(..)) && is_row_id(value, scope);
    let mut changed = false;
    for core in walk::cores(&mut query.body) {
        let OneSelect::Select { columns, from, .. } = core else {
            continue;
        };
        for column in columns {
            if matches!(column, ResultColumn::Expr(value, _) if is_it(value))
                && !walk::any_node(from, Reach::Own, hides_row)
            {
                keep_name(column);
                if let ResultColumn::Expr(value, _) = column {
                    changed |= cast(value);
                }
            }
        }
    }
    changed
}

/// True for a source of a FROM clause that has this name.
pub(super) fn is_called(node: Node<'_>, wanted: &str) -> bool {
    let name = match node {
        Node::Source(SelectTable::Table(name, None, _)) => &name.name,
        Node::Source(
            SelectTable::Table(_, Some(alias), _)
            | SelectTable::Select {
                alias: Some(alias), ..
            },
        ) => alias.name(),
        _ => return false,
    };
    names::same(name.as_str(), wanted)
}

/// Says that a side is a number, unless all that it is compared with are numbers anyway.
fn say(side: &mut Expr, others: &[&Expr], scope: &mut Scope<'_>) -> bool {
    let is_number = |other: &&Expr, scope: &mut Scope<'_>| {
        scope.kind_of(other).affinity == Affinity::Number
            || class_of(bare(other)) == Some(Affinity::Number)
    };
    is_row_id(side, scope) && !others.iter().all(|other| is_number(other, scope)) && cast(side)
}

fn is_row_id(expr: &Expr, scope: &Scope<'_>) -> bool {
    let found = scope.column(bare(expr));
    found
        .is_some_and(|found| found.is_trigger_row && found.column.kind.affinity == Affinity::Number)
}

fn cast(side: &mut Expr) -> bool {
    let integer = Type {
        name: "INTEGER".into(),
        size: None,
        array_dimensions: 0,
    };
    *side = Expr::cast(std::mem::take(side), Some(integer));
    true
}
