//! The aggregates of a SELECT, and the columns that stand beside them.

use turso_parser::ast::*;

use super::forms::{alias_of, bare, is_extreme};
use super::scope::{self, Found, InScope, Scope};
use crate::error::Result;
use crate::functions::is_aggregate;
use crate::names;
use crate::walk::{self, Reach, Visitor};

/// The aggregates of one SELECT, each once, in the order of its text.
#[derive(Debug, Default)]
pub(super) struct Aggregates {
    pub found: Vec<Expr>,
}

impl Aggregates {
    /// The last `max(x)` or `min(x)`: with several of them, SQLite takes the row of that one.
    pub fn extreme(&self) -> Option<&Expr> {
        self.found.iter().rev().find(|found| match found {
            Expr::FunctionCall { name, args, .. } => is_extreme(name, args.len()),
            _ => false,
        })
    }
}

impl Visitor for Aggregates {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        if !calls_aggregate(expr) {
            return walk::parts(expr, self);
        }
        if !self.found.contains(expr) {
            self.found.push(expr.clone());
        }
        Ok(())
    }

    /// A subquery has aggregates of its own.
    fn select(&mut self, _: &mut Select) -> Result<()> {
        Ok(())
    }
}

/// True for a call of an aggregate that is no window function.
pub(crate) fn calls_aggregate(expr: &Expr) -> bool {
    let (name, arguments, tail) = match expr {
        Expr::FunctionCall {
            name,
            args,
            filter_over,
            ..
        } => (name, args.len(), filter_over),
        Expr::FunctionCallStar { name, filter_over } => (name, 0, filter_over),
        _ => return false,
    };
    let is_known = is_extreme(name, arguments) || is_aggregate(name.as_str());
    is_known && tail.over_clause.is_none()
}

/// Looks for columns whose value hangs on which row of the group is taken: outside aggregates, and
/// neither grouped by nor told by the key that is.
pub(super) struct Beside<'a, 'f> {
    scope: &'a mut Scope<'f>,
    /// The FROM clause that is grouped.
    frame: usize,
    group: Vec<Expr>,
    grouped: Vec<Found>,
    /// Sources whose key is grouped by: all rows of a group have the same row of them.
    settled: Vec<usize>,
    aliases: Vec<Name>,
    pub found: bool,
}

impl<'a, 'f> Beside<'a, 'f> {
    /// For the innermost FROM clause, its GROUP BY and the aliases of its results.
    pub fn new(scope: &'a mut Scope<'f>, group: &[Expr], aliases: Vec<Name>) -> Self {
        let grouped: Vec<Found> = group.iter().filter_map(|expr| scope.column(expr)).collect();
        let frame = scope.depth() - 1;
        let is_key = |found: &&Found| {
            let source = scope.sources().get(found.source);
            let table = source.and_then(|source| scope.facts.table(source.table.as_deref()?));
            found.frame == frame && table.is_some_and(|t| t.is_row_id(&found.column.name))
        };
        Self {
            settled: grouped.iter().filter(is_key).map(|f| f.source).collect(),
            frame,
            group: group.to_vec(),
            grouped,
            aliases,
            found: false,
            scope,
        }
    }

    /// A star shows every column of its tables.
    pub fn star(&mut self, column: &ResultColumn) {
        let mut sources = self.scope.sources().iter().enumerate();
        let mut is_open = |of: &dyn Fn(&str) -> bool| {
            sources.any(|(i, source)| of(&source.name) && !self.settled.contains(&i))
        };
        self.found |= match column {
            ResultColumn::Star => is_open(&|_| true),
            ResultColumn::TableStar(table) => is_open(&|name| names::same(name, table.as_str())),
            ResultColumn::Expr(..) => false,
        };
    }

    fn column(&mut self, expr: &Expr) {
        let Some(found) = self.scope.column(expr) else {
            let is_alias = matches!(expr, Expr::Id(name) if self.aliases.contains(name));
            self.found |= !is_alias && self.scope.has_unknown(self.frame);
            return;
        };
        let same = |other: &Found| {
            (other.frame, other.source) == (found.frame, found.source)
                && names::same(&other.column.name, &found.column.name)
        };
        self.found |= found.frame == self.frame
            && !self.settled.contains(&found.source)
            && !self.grouped.iter().any(same);
    }
}

impl Visitor for Beside<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        let is_here = self.scope.depth() == self.frame + 1;
        if is_here && (self.group.contains(expr) || calls_aggregate(expr)) {
            return Ok(());
        }
        if matches!(
            expr,
            Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
        ) {
            self.column(expr);
        }
        walk::parts(expr, self)
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Beside<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}

/// True when the aggregates of a SELECT decide which row its other columns come from.
pub(super) fn needs_row(aggregates: &Aggregates, core: &OneSelect) -> bool {
    aggregates.extreme().is_some() || (!aggregates.found.is_empty() && is_one_group(core))
}

/// True for a SELECT that makes groups of its rows, or one group of them all.
pub(super) fn has_groups(core: &OneSelect) -> bool {
    matches!(core, OneSelect::Select { columns, group_by, window_clause, .. }
        if group_by.is_some()
            || walk::any(columns, Reach::Own, calls_aggregate)
            || walk::any(window_clause, Reach::Own, calls_aggregate))
}

/// True for HAVING without GROUP BY.
fn is_one_group(core: &OneSelect) -> bool {
    matches!(core, OneSelect::Select { group_by: Some(group), .. } if group.exprs.is_empty())
}

/// True for a SELECT whose other columns may have to be picked from one row of each group.
pub(super) fn may_pick(core: &OneSelect, order_by: &[SortedColumn]) -> bool {
    let OneSelect::Select {
        columns,
        group_by,
        window_clause,
        ..
    } = core
    else {
        return false;
    };
    let mut outside = OneSelect::Select {
        distinctness: None,
        columns: columns.clone(),
        from: None,
        where_clause: None,
        group_by: group_by.clone(),
        window_clause: window_clause.clone(),
    };
    let mut aggregates = Aggregates::default();
    outside_from(&mut outside, &mut order_by.to_vec(), &mut aggregates).is_ok()
        && needs_row(&aggregates, core)
}

/// Walks what a SELECT makes of its groups.
pub(super) fn outside_from(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    v: &mut impl Visitor,
) -> Result<()> {
    let OneSelect::Select {
        columns,
        group_by,
        window_clause,
        ..
    } = core
    else {
        return Ok(());
    };
    walk::columns(columns, v)?;
    if let Some(group) = group_by {
        walk::optional(&mut group.having, v)?;
    }
    for definition in window_clause {
        walk::window(&mut definition.window, v)?;
    }
    // A term that is an alias means that column of the result, whatever else has its name.
    let is_alias = |term: &SortedColumn| {
        let Expr::Id(name) = bare(&term.expr) else {
            return false;
        };
        let mut aliases = columns.iter().filter_map(alias_of);
        aliases.any(|alias| names::same(alias.as_str(), name.as_str()))
    };
    let terms = order_by.iter_mut().filter(|term| !is_alias(term));
    for term in terms {
        walk::expr(&mut term.expr, v)?;
    }
    Ok(())
}
