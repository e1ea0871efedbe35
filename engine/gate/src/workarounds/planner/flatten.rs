//! Views, subqueries in FROM and WITH tables that only filter and join, merged into the SELECT that reads them.
//!
//! `SELECT title FROM (SELECT * FROM posts WHERE score > 0) WHERE id = 7` becomes
//! `SELECT p.title AS title FROM posts AS p WHERE p.score > 0 AND p.id = 7`. The tables get new names, and every column
//! its table's name, so that no name comes to mean something else. A computed column has a collation of its own in the
//! subquery and none outside, so it may only be read as a whole result.

use turso_parser::ast::*;

use super::names_used::{self, Meaning};
use super::terms::{
    calls_volatile, contains, has_type, is_plain_join, is_subquery, prepend, select_behind,
    summarizes, values,
};
use crate::error::Result;
use crate::names;
use crate::types::Collation;
use crate::walk::{self, Node, Reach};
use crate::workarounds::columns::Column;
use crate::workarounds::compound_collations::compares;
use crate::workarounds::forms::{alias_of, bare};
use crate::workarounds::latest::{keep_name, name_stars};
use crate::workarounds::renaming::Renaming;
use crate::workarounds::scope::{Scope, Source};

/// The engine's search for a join order grows quickly with the tables.
const TABLES_MAX: usize = 12;

/// A subquery whose names are all qualified by new aliases.
struct Inner {
    results: Vec<Expr>,
    from: FromClause,
    filter: Option<Box<Expr>>,
    /// Of its tables.
    columns: Vec<String>,
}

/// Merges one source, if any can be. `number` makes the new aliases unique.
pub(crate) fn merge_one(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    number: usize,
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        from: Some(from), ..
    } = core
    else {
        return Ok(false);
    };
    let count = from.joins.len() + 1;
    if count > TABLES_MAX || !from.joins.iter().all(is_plain_join) {
        return Ok(false);
    }
    let selects: Vec<Option<Select>> = walk::sources(from)
        .map(|source| select_behind(source, scope))
        .collect();
    for (at, select) in selects.into_iter().enumerate() {
        let Some(select) = select.filter(|select| is_simple(select, count)) else {
            continue;
        };
        let (mut merged, mut sorted) = (core.clone(), order_by.to_vec());
        if merge(&mut merged, &mut sorted, (at, select), number, scope)? {
            *core = merged;
            order_by.clone_from_slice(&sorted);
            return Ok(true);
        }
    }
    Ok(false)
}

/// True for a compound whose SELECTs must keep their subqueries. It compares by the first of them that has a collation.
/// Each column of a subquery has one, but not the row id or the expression that would take its place.
pub(super) fn may_change_collation(select: &Select, scope: &mut Scope<'_>) -> bool {
    if !compares(select) {
        return false;
    }
    let arms = walk::cores_of(&select.body).filter_map(|core| scope.columns_of_arm(select, core));
    let arms: Vec<_> = arms.collect();
    arms.windows(2).any(|pair| {
        let mut columns = pair[0].iter().zip(pair[1].iter());
        columns.any(|(one, next)| {
            one.kind.collation == Collation::Binary && next.kind.collation != Collation::Binary
        })
    })
}

fn is_simple(select: &Select, beside: usize) -> bool {
    let Select {
        with: None,
        body,
        order_by,
        limit: None,
    } = select
    else {
        return false;
    };
    let OneSelect::Select {
        distinctness: None,
        columns,
        from: Some(from),
        where_clause,
        group_by: None,
        window_clause,
    } = &body.select
    else {
        return false;
    };
    let is_row = |value: &Expr| {
        !summarizes(value) && !contains(value, |part| is_subquery(part) || calls_volatile(part))
    };
    body.compounds.is_empty()
        && order_by.is_empty()
        && window_clause.is_empty()
        && values(columns).all(is_row)
        && !where_clause
            .as_deref()
            .is_some_and(|filter| contains(filter, calls_volatile))
        && from.joins.len() + beside <= TABLES_MAX
        && from.joins.iter().all(is_plain_join)
}

fn merge(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    (at, select): (usize, Select),
    number: usize,
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        from: Some(from), ..
    } = core
    else {
        return Ok(false);
    };
    name_subqueries(from, number);
    let sources = scope.sources_of(from);
    let is_view = matches!(walk::sources(from).nth(at), Some(SelectTable::Table(..)));
    let is_outer = at
        .checked_sub(1)
        .is_some_and(|join| has_type(&from.joins[join], JoinType::LEFT));
    let Some(columns) = sources.get(at).and_then(|source| source.columns.clone()) else {
        return Ok(false);
    };
    let may_read = |table: &str| {
        !is_view
            && !sources
                .iter()
                .any(|source| names::same(&source.name, table))
    };
    let Some(inner) = qualified(select, number, &may_read, scope)? else {
        return Ok(false);
    };
    let names = columns.iter().map(|column| column.name.as_str());
    if inner.results.len() != columns.len()
        || has_twins(names)
        || is_outer && !inner.from.joins.is_empty()
    {
        return Ok(false);
    }
    scope.push(sources.clone());
    let done = substitute(core, order_by, (at, &inner, is_outer), &sources, scope);
    scope.pop();
    Ok(done? && splice(core, at, inner, is_outer))
}

/// Gives the tables of the subquery new aliases. `may_read` says which tables outside it may name.
fn qualified(
    select: Select,
    number: usize,
    may_read: &dyn Fn(&str) -> bool,
    scope: &mut Scope<'_>,
) -> Result<Option<Inner>> {
    let mut core = select.body.select;
    let OneSelect::Select {
        columns,
        from: Some(from),
        ..
    } = &mut core
    else {
        return Ok(None);
    };
    name_subqueries(from, number);
    let sources = scope.sources_of(from);
    let is_known =
        |source: &Source| source.columns.is_some() && !source.is_function && !source.is_recursive;
    if !sources.iter().all(is_known)
        || has_twins(sources.iter().map(|source| source.name.as_str()))
        || name_stars(columns, &sources).is_err()
    {
        return Ok(None);
    }
    let aliases: Vec<Name> = (sources.iter())
        .map(|source| Name::exact(format!("{}~{number}", source.name)))
        .collect();
    let all_columns = sources
        .iter()
        .flat_map(|source| source.columns.as_deref().unwrap_or_default());
    let all_columns = all_columns.map(|column| column.name.clone()).collect();
    scope.push(sources);
    let is_certain = names_used::visit(
        &mut core,
        &mut [],
        scope,
        &mut |name, meaning| match meaning {
            Meaning::Column(found) => {
                *name = column_of(&aliases[found.source], &found.column);
                true
            }
            Meaning::Outside(table) => may_read(table),
            Meaning::Alias(_) => false,
        },
    );
    scope.pop();
    let (
        true,
        OneSelect::Select {
            columns,
            from: Some(mut from),
            where_clause,
            ..
        },
    ) = (is_certain?, core)
    else {
        return Ok(None);
    };
    for (source, new) in walk::sources(&mut from).zip(aliases) {
        if let SelectTable::Table(_, alias, _) | SelectTable::Select { alias, .. } = source {
            *alias = Some(As::As(new));
        }
    }
    Ok(Some(Inner {
        results: values(&columns).cloned().collect(),
        from,
        filter: where_clause,
        columns: all_columns,
    }))
}

/// Puts the subquery's results in the place of its columns.
fn substitute(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    (at, inner, is_outer): (usize, &Inner, bool),
    sources: &[Source],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let OneSelect::Select {
        columns,
        group_by,
        distinctness,
        ..
    } = core
    else {
        return Ok(false);
    };
    let aliases: Vec<Name> = columns.iter().filter_map(alias_of).cloned().collect();
    let computes = !is_outer
        && group_by.is_none()
        && distinctness.is_none()
        && !values(columns).any(summarizes);
    let own = sources[at].columns.clone().unwrap_or_default();
    let result_of = |column: &Column| {
        own.iter()
            .position(|c| c.name == column.name)
            .map(|i| &inner.results[i])
    };
    let is_column =
        |value: &Expr| matches!(value, Expr::Qualified(table, _) if table.as_str().contains('~'));
    let mut computed = 0;
    let mut uses_alias = false;
    if name_stars(columns, sources).is_err() {
        return Ok(false);
    }
    let whole: Vec<usize> = values(columns)
        .map(|value| std::ptr::from_ref(value).addr())
        .collect();
    let declared: Vec<Option<Column>> = values(columns)
        .map(|value| scope.column(value).map(|found| found.column))
        .collect();
    let is_certain =
        names_used::visit(core, order_by, scope, &mut |name, meaning| match meaning {
            Meaning::Column(found) if found.source == at => {
                result_of(&found.column).is_some_and(|value| {
                    let is_whole = whole.contains(&std::ptr::from_ref(name).addr());
                    computed += usize::from(!is_column(value));
                    name.clone_from(value);
                    is_column(value) || computes && is_whole && !contains(value, has_subtype)
                })
            }
            Meaning::Column(found) => {
                *name = column_of(
                    &Name::exact(sources[found.source].name.clone()),
                    &found.column,
                );
                true
            }
            Meaning::Outside(_) => true,
            Meaning::Alias(alias) => {
                uses_alias = true;
                let is_it = |name: &str| names::same(name, alias);
                aliases.iter().any(|known| is_it(known.as_str()))
                    && !inner.columns.iter().any(|column| is_it(column))
            }
        })?;
    let OneSelect::Select { columns, .. } = core else {
        return Ok(false);
    };
    for (column, declared) in columns.iter_mut().zip(declared) {
        match (alias_of(column).is_none(), declared, &mut *column) {
            (true, Some(declared), ResultColumn::Expr(_, alias)) => {
                *alias = Some(As::As(Name::exact(declared.name)))
            }
            _ => keep_name(column),
        }
    }
    let has_twins = has_twins(columns.iter().filter_map(alias_of).map(Name::as_str));
    // All results have aliases now, and one that is used must still mean the same result.
    let is_mistakable = has_twins
        && order_by
            .iter()
            .any(|term| matches!(bare(&term.expr), Expr::Id(_)));
    Ok(is_certain && !is_mistakable && !(uses_alias && (has_twins || computed > 0)))
}

/// JSON is plain text once it has passed through a subquery.
fn has_subtype(expr: &Expr) -> bool {
    match expr {
        Expr::FunctionCall { name, .. } => name.as_str().to_ascii_lowercase().starts_with("json"),
        Expr::Binary(_, operator, _) => *operator == Operator::ArrowRight,
        _ => false,
    }
}

/// Puts the subquery's tables in its place, and its condition where it applies to the same rows.
fn splice(core: &mut OneSelect, at: usize, inner: Inner, is_outer: bool) -> bool {
    let OneSelect::Select {
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return false;
    };
    let Inner {
        from: tables,
        mut filter,
        ..
    } = inner;
    match at.checked_sub(1).map(|join| &mut from.joins[join]) {
        None => from.select = tables.select,
        Some(join) => {
            join.table = tables.select;
            let mut on = match join.constraint.take() {
                Some(JoinConstraint::On(on)) => Some(on),
                _ => None,
            };
            if let Some(filter) = filter.take_if(|_| is_outer) {
                prepend(&mut on, *filter);
            }
            // It may name tables that now come later.
            if let Some(on) = on.take_if(|_| !tables.joins.is_empty()) {
                prepend(where_clause, *on);
            }
            join.constraint = on.map(JoinConstraint::On);
        }
    }
    from.joins.splice(at..at, tables.joins);
    if let Some(filter) = filter {
        prepend(where_clause, *filter);
    }
    true
}

/// Makes a subquery of each WITH table that only the outermost FROM clause reads, once.
pub(super) fn inline_with_tables(select: &mut Select) -> Result<bool> {
    let mut clauses = 0;
    walk::each_node(select, Reach::Subqueries, |node| {
        clauses += usize::from(matches!(node, Node::Select(Select { with: Some(_), .. })));
    });
    let tables = select
        .with
        .as_ref()
        .filter(|_| clauses == 1)
        .map_or(0, |with| with.ctes.len());
    let mut changed = false;
    for at in (0..tables).rev() {
        let Some(table) = select.with.as_ref().map(|with| with.ctes[at].clone()) else {
            break;
        };
        let is_it = |name: &Name| names::same(name.as_str(), table.tbl_name.as_str());
        let mut reads = 0;
        walk::select(
            select,
            &mut Renaming(|name: &Name| {
                reads += usize::from(is_it(name));
                None
            }),
        )?;
        let (
            OneSelect::Select {
                from: Some(from), ..
            },
            Some(with),
        ) = (&mut select.body.select, &mut select.with)
        else {
            break;
        };
        let is_unique = with
            .ctes
            .iter()
            .filter(|other| is_it(&other.tbl_name))
            .count()
            == 1;
        let mut sources = walk::sources(from);
        let source = sources.find(|source| matches!(source, SelectTable::Table(name, _, None) if name.namespace.is_none() && is_it(&name.name)));
        let is_plain = reads == 1
            && is_unique
            && table.columns.is_empty()
            && table.materialized != Materialized::Yes;
        if let (Some(source), true) = (source, is_plain) {
            let alias = match source {
                SelectTable::Table(_, Some(alias), _) => alias.name().clone(),
                _ => table.tbl_name.clone(),
            };
            *source = SelectTable::Select {
                select: table.select,
                alias: Some(As::As(alias)),
                lateral: false,
            };
            with.ctes.remove(at);
            changed = true;
        }
    }
    select.with.take_if(|with| with.ctes.is_empty());
    Ok(changed)
}

fn name_subqueries(from: &mut FromClause, number: usize) {
    for (at, source) in walk::sources(from).enumerate() {
        if let SelectTable::Select {
            alias: alias @ None,
            ..
        } = source
        {
            *alias = Some(As::As(Name::exact(format!("subquery {number}.{at}"))));
        }
    }
}

fn column_of(table: &Name, column: &Column) -> Expr {
    Expr::Qualified(table.clone(), Name::exact(column.name.clone()))
}

pub(super) fn has_twins<'n>(names: impl Iterator<Item = &'n str>) -> bool {
    let mut seen = std::collections::HashSet::new();
    !names
        .map(str::to_ascii_lowercase)
        .all(|name| seen.insert(name))
}
