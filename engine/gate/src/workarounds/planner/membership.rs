//! `x IN (…)` in time that does not grow with the list.
//!
//! For a value that it does not find, the engine reads the whole list in search of a NULL, which would make the result
//! NULL. NULL sorts first, so a list with one is left at its first entry. Where false and NULL are the same, as in WHERE,
//! a NULL is therefore added. Elsewhere, and for NOT IN, the test becomes such a condition of a CASE.

use turso_parser::ast::*;

use super::terms::{
    Own, bracketed, calls_volatile, contains, hide, is_constant, is_subquery, summarizes,
    unbracketed, values,
};
use crate::error::Result;
use crate::walk::{self, Visitor};
use crate::workarounds::forms::{is_column, pair};
use crate::workarounds::latest::is_window;
use crate::workarounds::no_hash_join::reads_outside;
use crate::workarounds::scope::Scope;
use crate::workarounds::{expr_of, select_of};

/// The engine compares a shorter list of values one by one about as fast as it searches a table of them.
pub(super) const LONG_LIST: usize = 32;

/// Each level of nested tests doubles those inside it.
const COPIES_INSIDE_MAX: usize = 4;

/// Turns each test into one that [`add_null`] can speed up.
pub(super) fn as_conditions(
    expr: &mut Expr,
    is_condition: bool,
    scope: &mut Scope<'_>,
) -> Result<bool> {
    each_test(expr, is_condition, &mut |test, is_condition| {
        let listed = as_subquery(test, is_condition, scope);
        Ok(listed
            | match test {
                Expr::InSelect { not: false, .. } if is_condition => {
                    bound_first_member(test, scope)
                }
                _ => as_case(test, scope)?,
            })
    })
}

/// Adds a NULL to the subquery of each IN that is a condition.
pub(super) fn add_null(expr: &mut Expr, is_condition: bool, scope: &mut Scope<'_>) -> Result<bool> {
    each_test(expr, is_condition, &mut |test, is_condition| {
        let Expr::InSelect {
            lhs,
            not: false,
            rhs,
        } = test
        else {
            return Ok(false);
        };
        // The engine turns a correlated one into a join.
        if !is_condition || reads_outside(rhs, scope)? {
            return Ok(false);
        }
        let width = pair(unbracketed(lhs)).map_or(1, <[_]>::len);
        if scope
            .columns_of(rhs)
            .is_none_or(|columns| columns.len() != width)
        {
            return Ok(false);
        }
        let nulls = vec![Box::new(Expr::Literal(Literal::Null)); width];
        if rhs.limit.is_some() || !rhs.order_by.is_empty() {
            let is_column = |value: &Expr| matches!(value, Expr::Id(_) | Expr::Qualified(..));
            let is_plain = matches!(&rhs.body.select, OneSelect::Select { columns, .. } if values(columns).all(is_column));
            if !is_plain || !rhs.body.compounds.is_empty() {
                return Ok(false);
            }
            **rhs = select_of(&format!("SELECT * FROM ({rhs})"))?;
        }
        if let (OneSelect::Values(rows), true) =
            (&mut rhs.body.select, rhs.body.compounds.is_empty())
        {
            // Types and collations are taken from the first row.
            rows.push(nulls);
            return Ok(true);
        }
        // They are taken from the last SELECT.
        let nulls = select_of(&format!("SELECT {}", vec!["NULL"; width].join(", ")))?;
        let select = std::mem::replace(&mut rhs.body.select, nulls.body.select);
        let operator = CompoundOperator::UnionAll;
        rhs.body
            .compounds
            .insert(0, CompoundSelect { operator, select });
        Ok(true)
    })
}

/// A long list of constants becomes VALUES, unless an index may be searched by it.
fn as_subquery(test: &mut Expr, is_condition: bool, scope: &Scope<'_>) -> bool {
    let Expr::InList { lhs, not, rhs } = test else {
        return false;
    };
    let Some(column) = Own::of(lhs, scope) else {
        return false;
    };
    let may_seek = is_condition && !*not && (column.table.is_none() || column.is_indexed(scope));
    if rhs.len() < LONG_LIST || may_seek || !rhs.iter().all(|value| is_constant(value)) {
        return false;
    }
    *test = Expr::in_select(std::mem::take(lhs), *not, as_values(std::mem::take(rhs)));
    true
}

/// Does the same, and adds the NULL, for a condition by whose list no index is searched after all.
pub(super) fn as_unsearched(term: &mut Expr) -> bool {
    let Expr::InList {
        lhs,
        not: false,
        rhs,
    } = term
    else {
        return false;
    };
    if rhs.len() < LONG_LIST || !is_column(lhs) || !rhs.iter().all(|value| is_constant(value)) {
        return false;
    }
    rhs.push(Box::new(Expr::Literal(Literal::Null)));
    *term = Expr::in_select(std::mem::take(lhs), false, as_values(std::mem::take(rhs)));
    hide(term);
    true
}

fn as_values(list: impl IntoIterator<Item = Box<Expr>>) -> Select {
    let rows = list.into_iter().map(|value| vec![value]);
    let body = SelectBody {
        select: OneSelect::Values(rows.collect()),
        compounds: Vec::new(),
    };
    Select {
        with: None,
        body,
        order_by: Vec::new(),
        limit: None,
    }
}

/// `(a, b) IN (VALUES …)` uses no index, but the `a IN (…)` that follows from it does.
fn bound_first_member(test: &mut Expr, scope: &Scope<'_>) -> bool {
    let Expr::InSelect { lhs, rhs, .. } = &*test else {
        return false;
    };
    let (Some(members), OneSelect::Values(rows), true) =
        (pair(lhs), &rhs.body.select, rhs.body.compounds.is_empty())
    else {
        return false;
    };
    let is_indexed = |member: &Expr| Own::of(member, scope).is_some_and(|c| c.is_indexed(scope));
    let Some(at) = members.iter().position(|member| is_indexed(member)) else {
        return false;
    };
    let listed = rows
        .iter()
        .map(|row| row.get(at).filter(|value| is_constant(value)).cloned());
    let Some(rhs) = listed.collect() else {
        return false;
    };
    let implied = Expr::InList {
        lhs: members[at].clone(),
        not: false,
        rhs,
    };
    *test = bracketed(Expr::binary(implied, Operator::And, std::mem::take(test)));
    true
}

/// The subquery runs a second time, to tell whether it is empty and whether it has a NULL.
fn as_case(test: &mut Expr, scope: &mut Scope<'_>) -> Result<bool> {
    let Expr::InSelect { lhs, not, rhs } = &*test else {
        return Ok(false);
    };
    let members = pair(lhs).unwrap_or(std::slice::from_ref(lhs));
    if contains(test, calls_volatile)
        || rhs.to_string().matches("AS \"~v0\"").count() > COPIES_INSIDE_MAX
        || members
            .iter()
            .any(|member| contains(member, is_subquery) || summarizes(member))
        || scope
            .columns_of(rhs)
            .is_none_or(|columns| columns.len() != members.len())
        || reads_outside(rhs, scope)?
    {
        return Ok(false);
    }
    let columns: Vec<String> = (0..members.len()).map(|at| format!("\"~v{at}\"")).collect();
    let table = format!(
        "(SELECT NULL AS {} WHERE 0 UNION ALL SELECT * FROM ({rhs}))",
        columns.join(", NULL AS ")
    );
    let missing = if let [value] = members {
        // 0 for no rows, 1 without a NULL, 2 with one.
        let state = format!("(SELECT coalesce(max(1 + (\"~v0\" IS NULL)), 0) FROM {table})");
        format!("WHEN {state} > (({value}) IS NOT NULL) THEN NULL")
    } else {
        let any_null = |of: &[String]| format!("({}) IS NULL", of.join(") IS NULL OR ("));
        let members: Vec<String> = members.iter().map(ToString::to_string).collect();
        let (left, right) = (any_null(&members), any_null(&columns));
        let not = if *not { "NOT " } else { "" };
        format!(
            "WHEN {left} OR EXISTS (SELECT 1 FROM {table} WHERE {right}) THEN {lhs} {not}IN ({rhs})"
        )
    };
    let (found, absent) = (i32::from(!*not), i32::from(*not));
    *test = expr_of(&format!(
        "CASE WHEN {lhs} IN ({rhs}) THEN {found} {missing} ELSE {absent} END"
    ))?;
    Ok(true)
}

type Rule<'r> = dyn FnMut(&mut Expr, bool) -> Result<bool> + 'r;

/// Applies a rule to each IN outside subqueries, and tells it whether only the truth of the test counts.
fn each_test(expr: &mut Expr, is_condition: bool, rule: &mut Rule<'_>) -> Result<bool> {
    let mut changed = false;
    match expr {
        Expr::InList { .. } | Expr::InSelect { .. } => return rule(expr, is_condition),
        // The engine refuses `IN (SELECT …)` in the arguments of a window function.
        _ if is_window(expr) => {}
        Expr::Binary(left, Operator::And | Operator::Or, right) => {
            changed = each_test(left, is_condition, rule)? | each_test(right, is_condition, rule)?;
        }
        Expr::Parenthesized(inner) if inner.len() == 1 => {
            return each_test(&mut inner[0], is_condition, rule);
        }
        Expr::Case {
            base: None,
            when_then_pairs,
            else_expr,
        } => {
            for (when, then) in when_then_pairs {
                changed |= each_test(when, true, rule)? | each_test(then, false, rule)?;
            }
            if let Some(otherwise) = else_expr {
                changed |= each_test(otherwise, false, rule)?;
            }
        }
        _ => walk::parts(
            expr,
            &mut Parts {
                rule,
                changed: &mut changed,
            },
        )?,
    }
    Ok(changed)
}

struct Parts<'a, 'r> {
    rule: &'a mut Rule<'r>,
    changed: &'a mut bool,
}

impl Visitor for Parts<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        *self.changed |= each_test(expr, false, self.rule)?;
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}
