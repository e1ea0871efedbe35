//! Tables that the engine must not join by hash.
//!
//! - `FROM a, b, c WHERE b.n = a.n AND a.id = (SELECT max(…) … WHERE x.id = c.id) AND c.n IN (…)`: what is joined by hash
//!   is gathered in a pass of its own, and `a` is sought there with the subquery's value before it was asked.
//! - `FROM a, b WHERE NOT EXISTS (… = a.id)`: the rows without a partner come at the end of the pass, when the tables
//!   behind them may be read no more.
//!
//! There is no such join where a subquery reads the table, so there is one that is always true. The engine makes an
//! index for the statement instead.

use turso_parser::ast::*;

use super::expr_of;
use super::forms::bare;
use super::forms::query_of;
use super::scope::{self, InScope, Scope};
use crate::error::Result;
use crate::names;
use crate::walk::{self, Reach, Tree, Visitor};

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(core: &mut OneSelect, scope: &mut Scope<'_>) -> Result<bool> {
    let OneSelect::Select {
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    let tables = scope.sources().len();
    let mut signs = Signs {
        scope,
        seeks: false,
        misses: false,
    };
    for on in walk::join_conditions(from) {
        walk::expr(on, &mut signs)?;
    }
    walk::optional(where_clause, &mut signs)?;
    if !(tables > 2 && signs.seeks || tables > 1 && signs.misses) {
        return Ok(false);
    }
    guard_of(scope, |_| true).map_or(Ok(false), |guard| add(where_clause, &guard))
}

/// A condition that is always true and reads these tables of the FROM clause.
pub(super) fn guard_of(scope: &Scope<'_>, is_read: impl Fn(&str) -> bool) -> Option<String> {
    let read = scope.sources().iter().filter_map(|source| {
        let table = scope.facts.table(source.table.as_deref()?)?;
        let row_id = names::quote(table.rowid_name());
        let row_id = format!("{}.{row_id}", names::quote(&source.name));
        is_read(&table.name).then(|| format!("(SELECT {row_id} IS {row_id} AS \"~\")"))
    });
    let guards: Vec<String> = read.collect();
    (!guards.is_empty()).then(|| guards.join(" AND "))
}

/// Adds it to what WHERE says. A stored trigger has it from before.
pub(super) fn add(where_clause: &mut Option<Box<Expr>>, guard: &str) -> Result<bool> {
    let guard = expr_of(guard)?;
    let is_guarded = |condition: &Expr| condition.to_string().ends_with(&guard.to_string());
    if where_clause.as_deref().is_some_and(is_guarded) {
        return Ok(false);
    }
    *where_clause = Some(Box::new(match where_clause.take() {
        Some(condition) => Expr::binary(Expr::Parenthesized(vec![condition]), Operator::And, guard),
        None => guard,
    }));
    Ok(true)
}

/// True where something equals a subquery, or must have no rows.
pub(super) fn is_suspect(expr: &Expr) -> bool {
    is_not_exists(expr) || subqueries(expr).next().is_some()
}

fn is_not_exists(expr: &Expr) -> bool {
    matches!(expr, Expr::Unary(UnaryOperator::Not, inner) if matches!(bare(inner), Expr::Exists(_)))
}

/// The sides of an equality that are subqueries.
fn subqueries(expr: &Expr) -> impl Iterator<Item = &Select> {
    let sides = match expr {
        Expr::Binary(left, Operator::Equals | Operator::Is, right) => [Some(left), Some(right)],
        _ => [None, None],
    };
    let sides = sides.into_iter().flatten();
    sides.filter_map(|side| match bare(side) {
        Expr::Subquery(query) => Some(query.as_ref()),
        _ => None,
    })
}

/// What the conditions of a SELECT have in them.
struct Signs<'a, 'f> {
    scope: &'a mut Scope<'f>,
    /// Something equals a subquery that reads a column outside it.
    seeks: bool,
    /// There is a NOT EXISTS.
    misses: bool,
}

impl Visitor for Signs<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.misses |= is_not_exists(expr);
        for query in subqueries(expr) {
            self.seeks |= reads_outside(query, self.scope)?;
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

/// True when a subquery is correlated.
pub(super) fn reads_outside(query: &Select, scope: &mut Scope<'_>) -> Result<bool> {
    let mut outside = Outside {
        depth: scope.depth(),
        scope,
        found: false,
    };
    walk::select(&mut query.clone(), &mut outside)?;
    Ok(outside.found)
}

/// True when one of its subqueries reads a row of the scope.
pub(super) fn is_correlated(tree: &impl Tree, scope: &mut Scope<'_>) -> bool {
    walk::any(tree, Reach::Own, |expr| {
        query_of(expr).is_some_and(|query| reads_outside(query, scope).unwrap_or(true))
    })
}

/// Looks for a column of the FROM clauses that enclose a subquery.
struct Outside<'a, 'f> {
    scope: &'a mut Scope<'f>,
    depth: usize,
    found: bool,
}

impl Visitor for Outside<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.found |= self
            .scope
            .column(expr)
            .is_some_and(|found| found.frame < self.depth);
        Ok(())
    }

    fn select(&mut self, query: &mut Select) -> Result<()> {
        scope::select(query, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Outside<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}
