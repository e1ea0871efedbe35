//! An indexed expression at a place where the cursor of its index does not stand on the row.
//!
//! The engine reads such an expression from that cursor wherever it meets it. With an index on `lower(code)`:
//!
//! - `SELECT lower(code) FROM … GROUP BY id` reads a later row, because the cursor has moved when a group is complete.
//! - `CHECK (lower(code) <> 'x')` tests the old value in an UPDATE that has found its rows by that index.
//!
//! So the expression gets a form that has the same value and that no index has.

use std::mem::{discriminant, take};

use turso_parser::ast::*;

use super::aggregates::{calls_aggregate, has_groups, outside_from};
use super::forms::{add_plus, bare, has_type, is_column, pair};
use super::indexed_json::is_json;
use super::latest::{WritingOut, group_of};
use super::scope::Scope;
use crate::error::Result;
use crate::object_traits::{IndexedTerm, Shape};
use crate::schema_facts::{SchemaFacts, key};
use crate::walk::{self, Reach, Tree, Visitor};

impl IndexedTerm {
    /// Two expressions that the engine takes for the same one give the same term.
    pub(crate) fn of(expr: &Expr) -> Self {
        let Shape(mut term) = Shape::of(bare(expr));
        walk::each_mut(&mut term, Reach::Own, |part| match part {
            Expr::Binary(left, operator, right)
                if operator.is_commutative() && left.to_string() > right.to_string() =>
            {
                std::mem::swap(left, right);
            }
            Expr::Literal(Literal::Numeric(text)) => {
                if let Ok(number) = text.parse::<f64>() {
                    *text = number.to_string();
                }
            }
            Expr::Literal(Literal::Blob(text)) => text.make_ascii_lowercase(),
            _ => {}
        });
        Self(term)
    }
}

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    let Some(mut hiding) = has_groups(core).then(|| Hiding::of(core, scope)).flatten() else {
        return Ok(false);
    };
    let group = group_of(core, scope)?;
    // The engine keeps the value by which it groups, unless that may be JSON, which it computes again.
    let kept = group
        .iter()
        .filter(|it| !walk::any(*it, Reach::Own, is_json));
    hiding.kept = kept.map(|it| resolved(it, scope)).collect();
    outside_from(core, order_by, &mut hiding)?;
    // A number or an alias in GROUP BY would now mean the new form, for which no index gives the order.
    if let OneSelect::Select {
        group_by: Some(by), ..
    } = core
        && hiding.has_changed
    {
        by.exprs = group.into_iter().map(Box::new).collect();
    }
    Ok(hiding.has_changed)
}

/// True when an index of one of a SELECT's tables has an expression that stands anywhere in that SELECT.
pub(super) fn has_indexed_expression(
    core: &OneSelect,
    order_by: &[SortedColumn],
    scope: &Scope<'_>,
) -> bool {
    let Some(hiding) = Hiding::of(core, scope) else {
        return false;
    };
    let test = |expr: &Expr| hiding.is_indexed(expr);
    walk::any(core, Reach::Own, test) || walk::any(order_by, Reach::Own, test)
}

/// True when an index of a table in the scope has an expression of this UPDATE or DELETE.
pub(super) fn is_in_write(write: &impl Tree, scope: &Scope<'_>) -> bool {
    Hiding::beside(&[], scope)
        .is_some_and(|it| walk::any(write, Reach::Own, |expr| it.is_indexed(expr)))
}

/// Rewrites the condition of one of a table's CHECK constraints.
pub(crate) fn fix_check(condition: &mut Expr, table: &str, facts: &SchemaFacts) -> Result<bool> {
    let mut hiding = Hiding {
        terms: Vec::from_iter(facts.indexes_of(table).flat_map(|index| &index.expressions)),
        kept: Vec::new(),
        results: Vec::new(),
        scope: &Scope::new(facts),
        has_changed: false,
    };
    walk::expr(condition, &mut hiding)?;
    Ok(hiding.has_changed)
}

/// Returns an expression in which all names of one column are spelled alike.
fn resolved(expr: &Expr, scope: &Scope<'_>) -> Expr {
    let mut expr = expr.clone();
    walk::each_mut(&mut expr, Reach::Own, |part| {
        // Behind USING, a name without a table can mean the columns of two tables.
        let is_merged = |name: &str| {
            let mut merged = scope.sources().iter().flat_map(|it| &it.merged);
            merged.any(|it| *it == key(name))
        };
        if let Some(found) = scope.column(part).filter(|it| !is_merged(&it.column.name)) {
            let source = Name::exact(format!("~{}.{}", found.frame, found.source));
            *part = Expr::Qualified(source, Name::exact(found.column.name));
        }
    });
    expr
}

/// Walks the expressions that no index may serve.
struct Hiding<'a, 'f> {
    /// The expressions in the indexes of its tables.
    terms: Vec<&'a IndexedTerm>,
    kept: Vec<Expr>,
    /// The results as they were written, for which aliases stand.
    results: Vec<ResultColumn>,
    scope: &'a Scope<'f>,
    has_changed: bool,
}

impl<'a, 'f> Hiding<'a, 'f> {
    fn of(core: &OneSelect, scope: &'a Scope<'f>) -> Option<Self> {
        match core {
            OneSelect::Select { columns, .. } => Self::beside(columns, scope),
            OneSelect::Values(_) => None,
        }
    }

    /// Returns `None` unless one of the innermost tables has an index on an expression.
    fn beside(results: &[ResultColumn], scope: &'a Scope<'f>) -> Option<Self> {
        let tables = scope.sources().iter().flat_map(|source| &source.table);
        let indexes = tables.flat_map(|table| scope.facts.indexes_of(table));
        let terms = Vec::from_iter(indexes.flat_map(|index| &index.expressions));
        (!terms.is_empty()).then(|| Self {
            terms,
            kept: Vec::new(),
            results: results.to_vec(),
            scope,
            has_changed: false,
        })
    }

    fn is_kept(&self, expr: &Expr) -> bool {
        let is_alike = |it: &Expr| discriminant(it) == discriminant(expr);
        self.kept.iter().any(is_alike) && self.kept.contains(&resolved(expr, self.scope))
    }

    fn is_indexed(&self, expr: &Expr) -> bool {
        let is_alike = |term: &&IndexedTerm| discriminant(&term.0) == discriminant(expr);
        if is_column(expr) || !self.terms.iter().any(is_alike) {
            return false;
        }
        let (mut expr, columns, scope) = (expr.clone(), &self.results, self.scope);
        walk::expr(&mut expr, &mut WritingOut { columns, scope }).is_ok()
            && self.terms.contains(&&IndexedTerm::of(&expr))
    }
}

impl Visitor for Hiding<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        if calls_aggregate(expr) || is_column(expr) || self.is_kept(expr) {
            return Ok(());
        }
        // The new form may be that of another index, but of each at most once.
        while self.is_indexed(expr) && disguise(expr) {
            self.has_changed = true;
        }
        walk::parts(expr, self)
    }

    /// A subquery does not use the indexes of the SELECT around it.
    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

/// Changes the form of an expression and not its value. Returns false for one that reads no column.
fn disguise(expr: &mut Expr) -> bool {
    // A `+` takes the affinity from its operand, so it goes where none counts.
    let operand = match expr {
        Expr::Binary(left, Operator::Is | Operator::IsNot, right)
            if matches!(bare(right), Expr::Literal(Literal::True | Literal::False)) =>
        {
            Some(left)
        }
        Expr::Binary(left, operator, right) if operator.is_comparison() => {
            if has_type(right) || pair(right).is_some() {
                return compare_as_rows(left, right);
            }
            Some(right)
        }
        Expr::Between {
            lhs,
            not,
            start,
            end,
        } => {
            let from = Expr::binary((**lhs).clone(), Operator::GreaterEquals, take(start));
            let to = Expr::binary(take(lhs), Operator::LessEquals, take(end));
            let both = Expr::Parenthesized(vec![Expr::binary(from, Operator::And, to).into()]);
            let both = match not {
                true => Expr::unary(UnaryOperator::Not, both),
                false => both,
            };
            *expr = Expr::Parenthesized(vec![both.into()]);
            return true;
        }
        Expr::FunctionCall { args, .. } => args.first_mut(),
        Expr::InList { lhs, rhs, .. } => rhs.first_mut().or(Some(lhs)),
        Expr::Case {
            when_then_pairs, ..
        } => when_then_pairs.first_mut().map(|(_, then)| then),
        Expr::Binary(operand, ..)
        | Expr::Cast { expr: operand, .. }
        | Expr::IsNull(operand)
        | Expr::Like { lhs: operand, .. }
        | Expr::NotNull(operand)
        | Expr::Unary(_, operand) => Some(operand),
        _ => None,
    };
    operand.map(|operand| add_plus(operand)).is_some()
}

/// `a < b` becomes `(a, 0) < (b, 0)`, which keeps the affinities and collations of both sides.
fn compare_as_rows(left: &mut Expr, right: &mut Expr) -> bool {
    for side in [left, right] {
        let mut members = match take(side) {
            Expr::Parenthesized(members) => members,
            value => vec![value.into()],
        };
        members.push(Expr::Literal(Literal::Numeric("0".into())).into());
        *side = Expr::Parenthesized(members);
    }
    true
}
