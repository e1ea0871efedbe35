//! Subqueries that read the columns of a group.
//!
//! `SELECT count(*) FROM t GROUP BY g HAVING (SELECT n FROM s WHERE s.g = t.g) > 0`: the engine runs the subquery
//! when the group is complete, and reads `t.g` from wherever the scan stands by then. The same happens in ORDER
//! BY, beside window functions, beside an aggregate before IN, and where a subquery holds an aggregate of the
//! group. So the groups are made first, with every column and aggregate that is read later:
//!
//! ```sql
//! SELECT "~g0"."count(*)" AS "count(*)"
//! FROM (SELECT count(*) AS "count(*)", t.g AS "~v0" FROM t GROUP BY g) AS "~g0"
//! WHERE (SELECT n FROM s WHERE s.g = "~g0"."~v0") > 0
//! ```
//!
//! A SELECT also has one group when its only aggregate stands in a subquery, as in
//! `SELECT (SELECT max(t.n) + count(*) FROM s) FROM t`.
//!
//! A name without a table stays as it is and is passed on under that name, so that a subquery's own columns and
//! aliases hide it as before. Both SELECTs then pass the other rewrites like any that a client wrote.

use std::collections::BTreeSet;

use turso_parser::ast::*;

use super::aggregates::{calls_aggregate, outside_from};
use super::forms::{alias_of, bare, is_column};
use super::latest::{is_window, keep_name, name_stars};
use super::scope::{self, InScope, Scope};
use super::select_of;
use crate::error::{Error, Result};
use crate::names;
use crate::walk::{self, Reach, Visitor};

/// Rewrites a SELECT before its parts are looked at.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let mut contents = Contents::default();
    outside_from(core, order_by, &mut contents)?;
    let OneSelect::Select { from, group_by, .. } = &*core else {
        return Ok(false);
    };
    let has_groups = group_by.as_ref().is_some_and(|by| !by.exprs.is_empty());
    let is_grouped = has_groups || contents.aggregate;
    if !contents.subquery || !(is_grouped || contents.inner_aggregate) {
        return Ok(false);
    }
    let sources = from.as_ref().map(|from| scope.sources_of(from));
    scope.push(sources.unwrap_or_default());
    let split = match is_grouped || owns_inner_aggregate(core, scope)? {
        true => split(core.clone(), order_by.to_vec(), contents.window, scope),
        false => Ok(None),
    };
    scope.pop();
    let Some((outer, sorted)) = split? else {
        return Ok(false);
    };
    *core = outer;
    order_by.clone_from_slice(&sorted);
    Ok(true)
}

/// The aggregates among the results that read a column, which may be one of an outer SELECT.
pub(super) fn aggregates_of_columns(core: &OneSelect) -> Vec<&Expr> {
    let mut found = Vec::new();
    if let OneSelect::Select { columns, .. } = core {
        walk::each(columns, Reach::Own, |expr| {
            if calls_aggregate(expr) && walk::any(expr, Reach::Subqueries, is_column) {
                found.push(expr);
            }
        });
    }
    found
}

/// True when a subquery among the results returns an aggregate of the innermost FROM clause.
fn owns_inner_aggregate(core: &OneSelect, scope: &mut Scope<'_>) -> Result<bool> {
    let mut owner = Owner {
        lifting: Lifting::new(scope),
        owns: false,
    };
    if let OneSelect::Select { columns, .. } = core {
        walk::columns(&mut columns.clone(), &mut owner)?;
    }
    Ok(owner.owns)
}

/// Searches only the results of subqueries, where no name can mean an alias.
struct Owner<'a, 'f> {
    lifting: Lifting<'a, 'f>,
    owns: bool,
}

impl Visitor for Owner<'_, '_> {
    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.lifting.scope)
    }
}

impl<'f> InScope<'f> for Owner<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.lifting.scope
    }

    fn finish(&mut self, core: &mut OneSelect, _: &mut [SortedColumn]) -> Result<()> {
        for aggregate in aggregates_of_columns(core) {
            self.owns |= self.lifting.owns(aggregate)?;
        }
        Ok(())
    }
}

/// The SELECT as two, and its ORDER BY. `None` where the engine answers it rightly.
fn split(
    mut core: OneSelect,
    mut order_by: Vec<SortedColumn>,
    has_window: bool,
    scope: &mut Scope<'_>,
) -> Result<Option<(OneSelect, Vec<SortedColumn>)>> {
    let OneSelect::Select {
        distinctness,
        columns,
        group_by,
        window_clause,
        ..
    } = &mut core
    else {
        return Ok(None);
    };
    if scope.has_unknown(scope.depth() - 1) {
        return Ok(None);
    }
    name_stars(columns, scope.sources())?;
    columns.iter_mut().for_each(keep_name);
    let mut lifting = Lifting::new(scope);
    let results = lifting.results(columns)?;
    // Among the results the engine runs a subquery for each row before it groups, which is right.
    lifting.signs.correlated &= has_window;
    let mut having = group_by.as_mut().and_then(|by| by.having.take());
    walk::optional(&mut having, &mut lifting)?;
    let mut windows = std::mem::take(window_clause);
    for definition in &mut windows {
        walk::window(&mut definition.window, &mut lifting)?;
    }
    for term in &mut order_by {
        if !is_alias(&term.expr, &results) {
            walk::expr(&mut term.expr, &mut lifting)?;
        }
    }
    if !lifting.signs.correlated && !lifting.signs.late {
        return Ok(None);
    }
    let lifted = lifting.lifted.into_iter();
    columns.extend(lifted.map(|(expr, name)| named(expr, name)));
    group_by.take_if(|by| by.exprs.is_empty());
    let distinct = distinctness.take();
    let text = format!("SELECT 1 FROM ({core}) AS {}", names::quote(&lifting.table));
    let OneSelect::Select { from, .. } = select_of(&text)?.body.select else {
        return Ok(None);
    };
    let outer = OneSelect::Select {
        distinctness: distinct,
        columns: results,
        from,
        where_clause: having,
        group_by: None,
        window_clause: windows,
    };
    Ok(Some((outer, order_by)))
}

/// True for a term of ORDER BY that means a result by its name.
fn is_alias(term: &Expr, results: &[ResultColumn]) -> bool {
    let mut aliases = results.iter().filter_map(alias_of);
    matches!(bare(term), Expr::Id(name) if aliases.any(|alias| same(alias, name)))
}

fn same(one: &Name, other: &Name) -> bool {
    names::same(one.as_str(), other.as_str())
}

fn named(expr: Expr, name: Name) -> ResultColumn {
    ResultColumn::Expr(Box::new(expr), Some(As::As(name)))
}

/// What a SELECT's own expressions hold.
#[derive(Default)]
struct Contents {
    subquery: bool,
    aggregate: bool,
    /// A subquery calls an aggregate.
    inner_aggregate: bool,
    window: bool,
}

impl Visitor for Contents {
    fn expr(&mut self, expr: &mut Expr) -> Result<()> {
        self.subquery |= matches!(expr, Expr::InTable { .. });
        if calls_aggregate(expr) {
            // It would move into the inner SELECT with its aggregate, which would then be split again without end.
            if walk::any(&*expr, Reach::Own, is_window) {
                return Err(Error::sql("misuse of window function within an aggregate"));
            }
            self.aggregate = true;
        }
        self.window |= is_window(expr);
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        self.inner_aggregate |= walk::any(select, Reach::Subqueries, calls_aggregate);
        self.subquery = true;
        Ok(())
    }
}

fn contents_of(expr: &mut Expr) -> Result<Contents> {
    let mut contents = Contents::default();
    walk::expr(expr, &mut contents).map(|()| contents)
}

/// What the subqueries of an expression do.
#[derive(Debug, Clone, Copy, Default)]
struct Signs {
    /// One reads the group, or a column of the group stands before its IN.
    correlated: bool,
    /// That one also needs an aggregate, so that it cannot run before the group is complete.
    late: bool,
}

/// Moves the columns and aggregates of a group into the inner SELECT.
struct Lifting<'a, 'f> {
    scope: &'a mut Scope<'f>,
    /// The FROM clause that is grouped.
    frame: usize,
    /// The name of the inner SELECT.
    table: String,
    /// What it has to give, and under which names.
    lifted: Vec<(Expr, Name)>,
    /// The aliases of the results, and whether a subquery in each is correlated.
    aliases: Vec<(Name, bool)>,
    signs: Signs,
    is_before_in: bool,
    /// While the owner of an aggregate is looked for: the FROM clauses that it reads.
    frames_read: Option<BTreeSet<usize>>,
}

impl<'a, 'f> Lifting<'a, 'f> {
    fn new(scope: &'a mut Scope<'f>) -> Self {
        let frame = scope.depth() - 1;
        Self::of_frame(scope, frame)
    }

    fn of_frame(scope: &'a mut Scope<'f>, frame: usize) -> Self {
        Self {
            scope,
            frame,
            table: format!("~g{frame}"),
            lifted: Vec::new(),
            aliases: Vec::new(),
            signs: Signs::default(),
            is_before_in: false,
            frames_read: None,
        }
    }

    /// The results of the outer SELECT. The inner one keeps its own in their places and with their aliases, which
    /// WHERE and GROUP BY may name. It also computes them, where it can: a JSON value stays one only there.
    fn results(&mut self, columns: &mut [ResultColumn]) -> Result<Vec<ResultColumn>> {
        let mut results = Vec::new();
        let mut aliases: Vec<(Name, bool)> = Vec::new();
        for (i, column) in columns.iter_mut().enumerate() {
            let alias = alias_of(column).cloned();
            let ResultColumn::Expr(expr, name_within) = column else {
                continue;
            };
            let mut trial = Lifting::new(self.scope);
            walk::expr(&mut expr.as_ref().clone(), &mut trial)?;
            let signs = trial.signs;
            self.signs.correlated |= signs.correlated;
            let is_outer = signs.late || contents_of(expr)?.window;
            let is_free = |name: &Name| {
                !self.scope.is_column_here(&Expr::Id(name.clone()))
                    && !aliases.iter().any(|(taken, _)| same(taken, name))
            };
            let name = alias.clone().filter(|name| !is_outer && is_free(name));
            let name = name.unwrap_or_else(|| Name::exact(format!("~{i}")));
            let mut result = self.column_called(name.clone());
            if is_outer {
                result = std::mem::replace(expr.as_mut(), Expr::Literal(Literal::Null));
                walk::expr(&mut result, self)?;
            }
            *name_within = Some(As::As(name));
            aliases.extend(alias.clone().map(|alias| (alias, signs.correlated)));
            results.push(ResultColumn::Expr(Box::new(result), alias.map(As::As)));
        }
        self.aliases = aliases;
        Ok(results)
    }

    fn column_called(&self, name: Name) -> Expr {
        Expr::Qualified(Name::exact(self.table.clone()), name)
    }

    fn is_in_subquery(&self) -> bool {
        self.scope.depth() > self.frame + 1
    }

    fn lift(&mut self, expr: &mut Expr) {
        if let Expr::Id(name) = &*expr {
            if !self.lifted.iter().any(|(_, taken)| same(taken, name)) {
                let within = Name::exact(name.as_str().to_owned());
                self.lifted.push((expr.clone(), within));
            }
            return;
        }
        let known = self.lifted.iter().position(|(known, _)| known == expr);
        let at = known.unwrap_or_else(|| {
            let name = Name::exact(format!("~v{}", self.lifted.len()));
            self.lifted.push((expr.clone(), name));
            self.lifted.len() - 1
        });
        *expr = self.column_called(self.lifted[at].1.clone());
    }

    /// An aggregate belongs to the innermost SELECT whose columns it reads.
    fn owns(&mut self, aggregate: &Expr) -> Result<bool> {
        if self.frames_read.is_some() {
            return Ok(false);
        }
        if !self.is_in_subquery() {
            return Ok(true);
        }
        let depth = self.scope.depth();
        let mut search = Lifting::of_frame(self.scope, self.frame);
        search.frames_read = Some(BTreeSet::new());
        walk::parts(&mut aggregate.clone(), &mut search)?;
        let read = search.frames_read.unwrap_or_default();
        Ok(read.range(..depth).next_back() == Some(&self.frame))
    }

    fn name(&mut self, expr: &mut Expr) {
        let frame = self.scope.column(expr).map(|found| found.frame);
        if let Some(read) = &mut self.frames_read {
            // A name that is not known may be a column of the subquery, such as one of a PRAGMA function.
            read.insert(frame.unwrap_or(self.frame + 1));
            return;
        }
        let is_read_later = self.is_in_subquery() || self.is_before_in;
        if frame == Some(self.frame) {
            self.signs.correlated |= is_read_later;
            return self.lift(expr);
        }
        if let (Expr::Id(name), true) = (&*expr, frame.is_none_or(|frame| frame < self.frame)) {
            let alias = self.aliases.iter().find(|(alias, _)| same(alias, name));
            self.signs.correlated |=
                alias.is_some_and(|(_, correlated)| is_read_later || *correlated);
        }
    }
}

impl Visitor for Lifting<'_, '_> {
    fn parts(&mut self, expr: &mut Expr) -> Result<()> {
        if calls_aggregate(expr) && self.owns(expr)? {
            self.signs.late |= self.is_in_subquery();
            self.lift(expr);
            return Ok(());
        }
        let is_here = !self.is_in_subquery();
        match expr {
            Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..) => self.name(expr),
            Expr::InSelect { lhs, .. } | Expr::InTable { lhs, .. } if is_here => {
                let has_aggregate = contents_of(lhs)?.aggregate;
                let before = std::mem::take(&mut self.signs.correlated);
                let was_before_in = std::mem::replace(&mut self.is_before_in, true);
                walk::parts(expr, self)?;
                self.is_before_in = was_before_in;
                self.signs.late |= has_aggregate && self.signs.correlated;
                self.signs.correlated |= before;
            }
            _ => walk::parts(expr, self)?,
        }
        Ok(())
    }

    fn select(&mut self, select: &mut Select) -> Result<()> {
        scope::select(select, self)
    }

    fn with_tables(&mut self) -> Option<&mut dyn walk::WithTables> {
        Some(self.scope)
    }
}

impl<'f> InScope<'f> for Lifting<'_, 'f> {
    fn scope(&mut self) -> &mut Scope<'f> {
        self.scope
    }
}
