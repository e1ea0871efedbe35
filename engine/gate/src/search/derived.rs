//! MATCH on a column that a view, a subquery or a WITH table takes from an FTS5 table.
//!
//! SQLite merges such a SELECT into its reader, and then searches. Here the condition moves into a copy of the SELECT,
//! and so do the auxiliary functions that are called on its columns.

use turso_parser::ast::*;

use super::sources::qualified;
use crate::error::{Error, Result};
use crate::names;
use crate::schema_facts::key;
use crate::walk::{self, Reach};
use crate::weights::weight_of;
use crate::workarounds::latest::{keep_name, name_stars};
use crate::workarounds::parsed::expr_of;
use crate::workarounds::planner::{conjuncts, merge_one, prepend, summarizes, values};
use crate::workarounds::scope::Scope;
use crate::workarounds::{aliases, views};

/// Sources that are merged into one SELECT. A MATCH that is left then fails.
const MERGED_MAX: usize = 8;

/// Refuses a MATCH that no FTS5 table has taken. The table of an unknown column may yet be created.
pub(super) fn check_left(expr: &Expr, scope: &Scope<'_>) -> Result<()> {
    let is_known =
        |it: &Expr| !matches!(it, Expr::Id(_) | Expr::Qualified(..)) || scope.column(it).is_some();
    match matched(expr, scope).is_some_and(is_known) {
        true => Err(unmatched()),
        false => Ok(()),
    }
}

fn unmatched() -> Error {
    Error::sql(
        "unable to use function MATCH in the requested context: it needs a column of an FTS5 table. Move it into the \
         SELECT that reads that table",
    )
}

/// Rewrites a SELECT before its names are visible. `with`: the WITH tables as they were written, the innermost last.
pub(super) fn push_down(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    with: &[CommonTableExpr],
    scope: &mut Scope<'_>,
) -> Result<()> {
    for round in 0..MERGED_MAX {
        let OneSelect::Select {
            from: Some(from), ..
        } = &*core
        else {
            break;
        };
        let (sources, count) = (scope.sources_of(from), from.joins.len() + 1);
        if sources.len() != count {
            break;
        }
        scope.push(sources);
        for at in 0..count {
            push_into(at, core, order_by, with, scope)?;
        }
        let is_left = (0..count).any(|at| is_searched(at, core, scope));
        scope.pop();
        // A query that another table gives, or a MATCH beside OR, needs the FTS5 table in this very SELECT.
        if !is_left || !merge_one(core, order_by, scope.depth() * MERGED_MAX + round, scope)? {
            break;
        }
    }
    Ok(())
}

/// True for the column that has its FTS5 table's name, for which `=` means MATCH.
fn is_hidden(column: &Expr, scope: &Scope<'_>) -> bool {
    scope
        .column(column)
        .is_some_and(|it| it.column.is_search_table)
}

fn matched<'e>(expr: &'e Expr, scope: &Scope<'_>) -> Option<&'e Expr> {
    match expr {
        Expr::Binary(left, Operator::Equals, right) => [&**left, &**right]
            .into_iter()
            .find(|it| is_hidden(it, scope)),
        Expr::Like {
            lhs,
            op: LikeOperator::Match,
            ..
        } => Some(lhs),
        _ => None,
    }
}

/// The place of a column among those of the source `at`.
fn place_in(at: usize, column: &Expr, scope: &Scope<'_>) -> Option<usize> {
    let found = scope
        .column(column)
        .filter(|it| it.source == at && it.frame + 1 == scope.depth())?;
    let mut all = scope.sources()[at].columns.as_deref()?.iter();
    all.position(|it| it.name == found.column.name)
}

fn is_searched(at: usize, core: &OneSelect, scope: &Scope<'_>) -> bool {
    scope.sources()[at].table.is_none()
        && walk::any(core, Reach::Own, |expr| {
            matched(expr, scope).is_some_and(|it| place_in(at, it, scope).is_some())
        })
}

fn push_into(
    at: usize,
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    with: &[CommonTableExpr],
    scope: &mut Scope<'_>,
) -> Result<()> {
    let (
        true,
        OneSelect::Select {
            columns,
            from: Some(from),
            where_clause,
            ..
        },
    ) = (is_searched(at, core, scope), &mut *core)
    else {
        return Ok(());
    };
    let source = walk::sources(from).nth(at).ok_or_else(unmatched)?;
    let select = select_behind(source, with, scope)?.ok_or_else(unmatched)?;
    let mut inner = Inner::of(select, at, scope)?;
    let is = |join: &JoinedSelectTable, side| matches!(join.operator, JoinOperator::TypedJoin(Some(kind)) if kind.contains(side));
    if from.joins.iter().any(|join| is(join, JoinType::RIGHT)) {
        return Err(unmatched());
    }
    let is_optional = at > 0 && is(&from.joins[at - 1], JoinType::LEFT);
    for (place, join) in (1..).zip(&mut from.joins) {
        let filters = place == at || !is_optional && !is(join, JoinType::LEFT);
        if let (true, Some(JoinConstraint::On(on))) = (filters, &mut join.constraint) {
            inner.take_terms(on, scope)?;
        }
    }
    if let Some(filter) = where_clause.as_mut().filter(|_| !is_optional) {
        inner.take_terms(filter, scope)?;
    }
    if !scope.has_unknown(scope.depth() - 1) {
        name_stars(columns, scope.sources())?;
        columns.iter_mut().for_each(keep_name);
        walk::each_mut(core, Reach::Own, |expr| inner.take_call(expr, scope));
        walk::each_mut(order_by, Reach::Own, |expr| inner.take_call(expr, scope));
    }
    if let OneSelect::Select {
        from: Some(from), ..
    } = core
        && let Some(source) = walk::sources(from).nth(at)
    {
        *source = SelectTable::Select {
            select: inner.select,
            alias: Some(As::As(Name::exact(scope.sources()[at].name.clone()))),
            lateral: false,
        };
    }
    Ok(())
}

fn select_behind(
    source: &SelectTable,
    with: &[CommonTableExpr],
    scope: &Scope<'_>,
) -> Result<Option<Select>> {
    let name = match source {
        SelectTable::Select { select, .. } => return Ok(Some(select.clone())),
        SelectTable::Table(name, ..) => name,
        _ => return Ok(None),
    };
    let text = name.name.as_str();
    if name.namespace.is_some() || !scope.is_with_table(text) {
        // Refuses a view whose names would mean WITH tables here.
        views::definition(text, scope, true)?;
        return Ok(scope.facts.view(text).map(|(select, _)| select.clone()));
    }
    let Some(at) = with
        .iter()
        .rposition(|it| names::same(it.tbl_name.as_str(), text))
    else {
        return Ok(None);
    };
    let reads = weight_of(&with[at].select).reads;
    let is_hidden = with[at..]
        .iter()
        .any(|it| reads.contains_key(&key(it.tbl_name.as_str())));
    Ok((!is_hidden).then(|| with[at].select.clone()))
}

/// The SELECT of the source `at`, with each of its results spelled out and named.
struct Inner {
    select: Select,
    at: usize,
}

impl Inner {
    /// Fails for one whose rows are not those of its tables.
    fn of(mut select: Select, at: usize, scope: &mut Scope<'_>) -> Result<Self> {
        let named = scope.sources()[at].columns.clone().unwrap_or_default();
        if select.limit.is_some()
            || select
                .body
                .compounds
                .iter()
                .any(|arm| arm.operator != CompoundOperator::UnionAll)
        {
            return Err(unmatched());
        }
        let mark = scope.with_tables();
        scope.add_with_tables(select.with.as_ref());
        for core in walk::cores(&mut select.body) {
            aliases::name_sources(core, scope.depth());
            let OneSelect::Select {
                columns,
                from: Some(from),
                group_by: None,
                ..
            } = core
            else {
                return Err(unmatched());
            };
            name_stars(columns, &scope.sources_of(from)).map_err(|_| unmatched())?;
            if values(columns).any(summarizes) || columns.len() != named.len() {
                return Err(unmatched());
            }
            for (column, named) in columns.iter_mut().zip(named.iter()) {
                if let ResultColumn::Expr(_, alias) = column {
                    *alias = Some(As::As(Name::exact(named.name.clone())));
                }
            }
        }
        scope.forget(mark);
        Ok(Self { select, at })
    }

    /// Takes each MATCH that all rows must meet.
    fn take_terms(&mut self, condition: &mut Box<Expr>, scope: &Scope<'_>) -> Result<()> {
        let mut rest = None;
        for term in conjuncts(&Some(condition.clone())).into_iter().rev() {
            let (place, query) = match term {
                Expr::Binary(lhs, Operator::Equals, rhs) if is_independent(rhs, scope) => (
                    place_in(self.at, lhs, scope).filter(|_| is_hidden(lhs, scope)),
                    &**rhs,
                ),
                Expr::Like {
                    lhs,
                    not: false,
                    op: LikeOperator::Match,
                    rhs,
                    escape: None,
                } if is_independent(rhs, scope) => (place_in(self.at, lhs, scope), &**rhs),
                _ => (None, term),
            };
            let Some(place) = place else {
                prepend(&mut rest, term.clone());
                continue;
            };
            for core in walk::cores(&mut self.select.body) {
                if let OneSelect::Select {
                    columns,
                    where_clause,
                    ..
                } = core
                    && let Some(column) = values(columns).nth(place)
                {
                    prepend(where_clause, expr_of(&format!("{column} MATCH ({query})"))?);
                }
            }
        }
        *condition = rest.unwrap_or_else(|| Expr::Literal(Literal::Numeric("1".into())).into());
        Ok(())
    }

    /// Takes a call of an auxiliary function, and leaves the name of its result.
    fn take_call(&mut self, expr: &mut Expr, scope: &Scope<'_>) {
        let Expr::FunctionCall { name, args, .. } = &*expr else {
            return;
        };
        let is_movable = super::is_auxiliary_function(name.as_str())
            && args.iter().skip(1).all(|it| is_independent(it, scope));
        let Some(place) = args
            .first()
            .filter(|_| is_movable)
            .and_then(|it| place_in(self.at, it, scope))
        else {
            return;
        };
        let mut result = String::new();
        for core in walk::cores(&mut self.select.body) {
            let mut call = expr.clone();
            if let OneSelect::Select { columns, .. } = core
                && let (Expr::FunctionCall { args, .. }, ResultColumn::Expr(table, _)) =
                    (&mut call, &columns[place])
            {
                args[0].clone_from(table);
                result = format!("~{}", columns.len());
                columns.push(ResultColumn::Expr(
                    call.into(),
                    Some(As::As(Name::exact(result.clone()))),
                ));
            }
        }
        *expr = qualified(&scope.sources()[self.at].name, &result);
    }
}

/// True for a value that reads no column of the SELECTs around it, whose names may mean others inside.
fn is_independent(value: &Expr, scope: &Scope<'_>) -> bool {
    !walk::any(value, Reach::Subqueries, |part| {
        scope.column(part).is_some()
    })
}
