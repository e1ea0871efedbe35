//! A column that is named through the select list, beside an index on an expression.
//!
//! The engine counts how often a statement names each column, and reads only the index if its expressions account for
//! all of them. In `SELECT * FROM e ORDER BY lower(a)` and `SELECT a AS x FROM e WHERE lower(x) = 'b'` it does not count
//! the second mention, leaves the table closed, and panics. So those columns are named again, in a condition that the
//! engine removes after it has counted.

use turso_parser::ast::*;

use super::forms::bare;
use super::no_hash_join::add;
use super::scope::Scope;
use crate::error::Result;
use crate::names;
use crate::walk::{self, Visitor};

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    let mut tables = scope.sources().iter().flat_map(|source| &source.table);
    let OneSelect::Select {
        columns,
        where_clause,
        group_by,
        ..
    } = core
    else {
        return Ok(false);
    };
    if !tables.any(|table| scope.facts.has_expression_index(table)) {
        return Ok(false);
    }
    let mut mentions = Mentions {
        columns,
        scope,
        place: Place::Condition,
        found: Vec::new(),
    };
    walk::optional(where_clause, &mut mentions)?;
    mentions.place = Place::Result;
    if let Some(group) = group_by {
        walk::optional(&mut group.having, &mut mentions)?;
    }
    let groups = group_by.iter_mut().flat_map(|group| &mut group.exprs);
    for term in groups.chain(order_by.iter_mut().map(|term| &mut term.expr)) {
        if !matches!(bare(term), Expr::Id(_)) {
            walk::expr(term, &mut mentions)?;
        }
    }
    if mentions.found.is_empty() {
        return Ok(false);
    }
    let guard = format!("(1 OR 0 IN ({}))", mentions.found.join(", "));
    add(where_clause, &guard)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    /// A column comes before an alias, and is counted.
    Condition,
    /// A name is looked up in the select list first.
    Result,
    /// Within what an alias stands for.
    Alias,
}

struct Mentions<'a, 'f> {
    columns: &'a [ResultColumn],
    scope: &'a Scope<'f>,
    place: Place,
    found: Vec<String>,
}

impl Mentions<'_, '_> {
    fn note(&mut self, expr: &Expr) {
        let found = self.scope.column(expr);
        let Some(found) = found.filter(|found| found.frame + 1 == self.scope.depth()) else {
            return;
        };
        let table = self.scope.sources()[found.source].table.as_deref();
        if table.is_some_and(|table| self.scope.facts.has_expression_index(table)) {
            self.found.push(expr.to_string());
        }
    }
}

impl Visitor for Mentions<'_, '_> {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        let name = match (&*expr, self.place) {
            (Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..), Place::Alias) => {
                self.note(expr);
                return Ok(());
            }
            (Expr::Id(name), _) => name,
            _ => return Ok(()),
        };
        match (self.scope.is_column_here(expr), self.place) {
            (true, Place::Condition) => return Ok(()),
            (true, _) => self.note(expr),
            (false, _) => {}
        }
        let meant = self.columns.iter().find_map(|column| match column {
            ResultColumn::Expr(meant, Some(As::As(alias) | As::Elided(alias))) => {
                names::same(alias.as_str(), name.as_str()).then_some(meant)
            }
            _ => None,
        });
        if let Some(meant) = meant {
            let place = std::mem::replace(&mut self.place, Place::Alias);
            walk::expr(&mut meant.clone(), self)?;
            self.place = place;
        }
        Ok(())
    }

    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}
