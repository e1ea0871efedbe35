//! `(a, b) NOT IN (SELECT …)` where `a` is NULL.
//!
//! The engine stops at the first NULL of the pair and then compares with whatever stood in the
//! place of the others before: with the row before this one. A DELETE with such a condition deletes
//! rows that it should keep. With NULL in the last place, all others have their values, and the
//! answer is right. So the cases before are taken apart: with NULL in `a`, a row of the SELECT
//! whose other columns equal the rest of the pair makes the answer NULL, and without such a row
//! the pair is in none of them.
//!
//! Where only the truth of `IN` counts, as in WHERE, false and NULL are the same, and the engine's
//! answer will do.

use std::collections::HashSet;
use std::fmt::Write;

use turso_parser::ast::*;

use super::expr_of;
use super::forms::{arm_alone, pair};
use super::parsed::typed_as;
use super::scope::Scope;
use crate::error::Result;
use crate::refusals;
use crate::types::Collation;
use crate::walk;

/// Members of a row value. Each one more multiplies the copies of the SELECT.
const MEMBERS_MAX: usize = 3;
/// Bytes that copies of SELECTs may add to a statement: as much as a statement may have.
const COPIED_BYTES_MAX: usize = 1 << 20;

/// Rewrites the pairs of a statement.
#[derive(Default)]
pub(super) struct Pairs {
    /// Where the expressions stand of which only the truth counts.
    conditions: HashSet<usize>,
    /// Those that were taken apart before: a trigger's text is read again.
    done: HashSet<usize>,
    copied: usize,
}

impl Pairs {
    /// Notes the conditions of a SELECT.
    pub fn note_core(&mut self, core: &OneSelect) {
        let OneSelect::Select {
            from,
            where_clause,
            group_by,
            ..
        } = core
        else {
            return;
        };
        for join in from.iter().flat_map(|from| &from.joins) {
            if let Some(JoinConstraint::On(on)) = &join.constraint {
                self.note_condition(Some(on));
            }
        }
        self.note_condition(where_clause.as_deref());
        let having = group_by.as_ref().and_then(|group| group.having.as_deref());
        self.note_condition(having);
    }

    /// Notes an expression of which only the truth counts, and those of which it is made.
    pub fn note_condition(&mut self, condition: Option<&Expr>) {
        match condition {
            Some(Expr::Binary(left, Operator::And | Operator::Or, right)) => {
                self.note_condition(Some(left));
                self.note_condition(Some(right));
            }
            Some(Expr::Parenthesized(values)) if values.len() == 1 => {
                self.note_condition(Some(&values[0]));
            }
            Some(found @ Expr::InSelect { not: false, .. }) => {
                self.conditions.insert(address(found));
            }
            _ => {}
        }
    }

    /// Notes the conditions of a CASE, and a pair in what [`test`] makes of one. Called before its parts are walked.
    pub fn note_done(&mut self, expr: &Expr) {
        if let Expr::Case {
            base: None,
            when_then_pairs,
            ..
        } = expr
        {
            when_then_pairs
                .iter()
                .for_each(|(when, _)| self.note_condition(Some(when)));
        }
        if let Expr::Case {
            base: None,
            when_then_pairs,
            else_expr: Some(rest),
        } = expr
            && let Expr::InSelect { lhs, .. } = rest.as_ref()
            && let Some(members) = pair(lhs)
            && members.len() == when_then_pairs.len() + 1
            && when_then_pairs.iter().all(|(when, _)| is_null_test(when))
        {
            self.done.insert(address(rest));
        }
    }

    /// Rewrites an expression whose parts are rewritten.
    pub fn fix(&mut self, expr: &mut Expr, scope: &mut Scope<'_>) -> Result<bool> {
        let Expr::InSelect { lhs, not, rhs } = &*expr else {
            return Ok(false);
        };
        let Some(members) = pair(lhs) else {
            return Ok(false);
        };
        if self.conditions.contains(&address(expr)) || self.done.contains(&address(expr)) {
            return Ok(false);
        }
        if members.len() > MEMBERS_MAX {
            return Err(refusals::ROW_VALUE_IN.refuse(""));
        }
        let query = Query::of(rhs, scope);
        let members = Vec::from_iter(members.iter().map(|it| Member::of(it, &query, scope)));
        self.copied += query.size() << members.len();
        if self.copied > COPIED_BYTES_MAX {
            return Err(refusals::ROW_VALUE_IN.refuse(""));
        }
        let columns: Vec<usize> = (0..members.len()).collect();
        *expr = expr_of(&test(&members, &columns, *not, &query))?;
        Ok(true)
    }
}

/// The query behind IN.
struct Query {
    text: String,
    /// The last SELECT of a compound whose SELECTs differ in their affinities. IN converts by those of that one.
    last: Option<String>,
    /// One of its SELECTs gives a column a collation.
    has_collation: bool,
}

/// A member of the row value.
struct Member {
    text: String,
    /// Its text for where another member is NULL. SQLite then compares it by its own collation, whatever the query has.
    beside_null: String,
}

impl Query {
    fn of(query: &Select, scope: &mut Scope<'_>) -> Self {
        let arms = walk::cores_of(&query.body).filter_map(|arm| scope.columns_of_arm(query, arm));
        let arms = Vec::from_iter(arms);
        let differ = arms.windows(2).any(|two| {
            (two[0].iter().zip(two[1].iter())).any(|(a, b)| a.kind.affinity != b.kind.affinity)
        });
        let last = query.body.compounds.last().filter(|_| differ);
        let has_collation = (arms.iter().flat_map(|arm| arm.iter()))
            .any(|it| it.kind.collation != Collation::Binary);
        Self {
            text: query.to_string(),
            last: last.map(|last| arm_alone(query, &last.select).to_string()),
            has_collation,
        }
    }

    /// Returns the bytes that each copy of it takes.
    fn size(&self) -> usize {
        self.text.len() + self.last.as_ref().map_or(0, String::len)
    }

    /// Returns a query for some of its columns, of which it has `width`.
    fn select(&self, columns: &str, width: usize) -> String {
        let all = Vec::from_iter((0..width).map(column)).join(", ");
        let of =
            |query: &str| format!("WITH \"~in\"({all}) AS ({query}) SELECT {columns} FROM \"~in\"");
        match &self.last {
            Some(last) => typed_as(&of(&self.text), &of(last)),
            None => of(&self.text),
        }
    }
}

impl Member {
    fn of(value: &Expr, query: &Query, scope: &mut Scope<'_>) -> Self {
        let text = value.to_string();
        let beside_null = match scope.kind_of(value).collation.name() {
            Some(name) if query.has_collation => format!("({text}) COLLATE {name}"),
            _ => text.clone(),
        };
        Self { text, beside_null }
    }
}

/// The test of the chosen members against the columns of the same places.
fn test(members: &[Member], chosen: &[usize], not: bool, query: &Query) -> String {
    let list = |of: &dyn Fn(usize) -> String| {
        let all: Vec<String> = chosen.iter().map(|i| of(*i)).collect();
        all.join(", ")
    };
    let operator = if not { "NOT IN" } else { "IN" };
    let plain = if chosen.len() == members.len() {
        let row = list(&|i| members[i].text.clone());
        format!("({row}) {operator} ({})", query.text)
    } else {
        let row = list(&|i| members[i].beside_null.clone());
        let rows = query.select(&list(&column), members.len());
        format!("({row}) {operator} ({rows})")
    };
    let [before @ .., _] = chosen else {
        return plain;
    };
    if before.is_empty() {
        return plain;
    }
    let found = i32::from(!not);
    let mut text = "CASE".to_owned();
    for at in before {
        let rest: Vec<usize> = chosen.iter().copied().filter(|i| i != at).collect();
        let rest = test(members, &rest, not, query);
        let member = &members[*at].text;
        write!(
            text,
            " WHEN ({member}) IS NULL THEN nullif({rest}, {found})"
        )
        .expect("writing to a string does not fail");
    }
    format!("{text} ELSE {plain} END")
}

fn is_null_test(expr: &Expr) -> bool {
    match expr {
        Expr::IsNull(_) => true,
        Expr::Binary(_, Operator::Is, null) => matches!(**null, Expr::Literal(Literal::Null)),
        _ => false,
    }
}

fn column(i: usize) -> String {
    format!("\"~{i}\"")
}

/// Expressions stay where they are while the walk is among their parts.
fn address(expr: &Expr) -> usize {
    std::ptr::from_ref(expr).addr()
}
