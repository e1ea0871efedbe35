//! Conditions on the columns of a view or subquery that cannot be merged, repeated inside it.
//!
//! Only comparisons of a column with constants are repeated. They are false for NULL, so they remove nothing but rows
//! that WHERE would remove after any kind of join. With GROUP BY or DISTINCT the column must be one whose equal values
//! are identical, so that whole groups pass or fail. The same holds for windows, which must all be partitioned by it.

use turso_parser::ast::*;

use super::flatten::has_twins;
use super::terms::{
    Own, calls_volatile, comparison, conjuncts, contains, is_constant, is_plain_join, prepend,
    select_behind, value_at, values,
};
use crate::error::Result;
use crate::types::{Affinity, Collation, ColumnType};
use crate::walk::{self, Reach};
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::columns::Column;
use crate::workarounds::latest::{keep_name, name_stars};
use crate::workarounds::scope::Scope;

/// A condition, with the column that it tests.
struct Test {
    column: Own,
    condition: Expr,
}

pub(super) fn apply(core: &mut OneSelect, scope: &mut Scope<'_>) -> Result<bool> {
    let OneSelect::Select {
        from: Some(from),
        where_clause: filter @ Some(_),
        ..
    } = core
    else {
        return Ok(false);
    };
    let is_flat = walk::sources(from).all(|source| !matches!(source, SelectTable::Sub(..)));
    if !is_flat || !from.joins.iter().all(is_plain_join) {
        return Ok(false);
    }
    let sources = scope.sources_of(from);
    scope.push(sources.clone());
    let tests: Vec<Test> = conjuncts(filter)
        .into_iter()
        .filter_map(|term| test_of(term, scope))
        .collect();
    scope.pop();
    let mut changed = false;
    for (at, (source, known)) in walk::sources(from).zip(&sources).enumerate() {
        let tests: Vec<&Test> = tests
            .iter()
            .filter(|test| test.column.source == at && test.column.table.is_none())
            .collect();
        let select = (!tests.is_empty())
            .then(|| select_behind(source, scope))
            .flatten();
        let (Some(mut select), Some(columns)) = (select, &known.columns) else {
            continue;
        };
        if push(&mut select, columns, &tests, scope)? {
            let alias = (!known.name.is_empty()).then(|| As::As(Name::exact(known.name.clone())));
            *source = SelectTable::Select {
                select,
                alias,
                lateral: false,
            };
            changed = true;
        }
    }
    Ok(changed)
}

/// With the column on the left.
fn test_of(term: &Expr, scope: &Scope<'_>) -> Option<Test> {
    let (column, condition) = match term {
        Expr::InList {
            lhs,
            not: false,
            rhs,
        } if rhs.iter().all(|value| is_constant(value)) => (Own::of(lhs, scope)?, term.clone()),
        Expr::Between {
            lhs,
            not: false,
            start,
            end,
        } if is_constant(start) && is_constant(end) => (Own::of(lhs, scope)?, term.clone()),
        _ => {
            let (column, operator, value) =
                comparison(term, scope).filter(|(.., value)| is_constant(value))?;
            (
                column,
                Expr::binary(
                    Expr::default(),
                    operator,
                    super::terms::bracketed(value.clone()),
                ),
            )
        }
    };
    Some(Test { column, condition })
}

fn push(
    select: &mut Select,
    columns: &[Column],
    tests: &[&Test],
    scope: &mut Scope<'_>,
) -> Result<bool> {
    let is_union_all =
        (select.body.compounds.iter()).all(|arm| arm.operator == CompoundOperator::UnionAll);
    let is_repeatable = !contains(&Expr::Exists(select.clone().into()), calls_volatile);
    let is_ordered = !select.order_by.is_empty();
    if select.with.is_some()
        || select.limit.is_some()
        || is_ordered
        || !is_union_all
        || !is_repeatable
        || has_twins(columns.iter().map(|c| c.name.as_str()))
    {
        return Ok(false);
    }
    let mut changed = false;
    for (arm, core) in walk::cores(&mut select.body).enumerate() {
        let OneSelect::Select {
            from: Some(from), ..
        } = core
        else {
            return Ok(false);
        };
        let sources = scope.sources_of(from);
        scope.push(sources);
        let pushed = push_into(core, (arm == 0).then_some(columns), columns, tests, scope);
        scope.pop();
        match pushed {
            Some(pushed) => changed |= pushed,
            None => return Ok(false),
        }
    }
    Ok(changed)
}

/// `None` when the SELECT cannot stand in the place of its view. `names`: those that its results must have.
fn push_into(
    core: &mut OneSelect,
    names: Option<&[Column]>,
    columns: &[Column],
    tests: &[&Test],
    scope: &Scope<'_>,
) -> Option<bool> {
    let OneSelect::Select {
        distinctness,
        columns: results,
        from: Some(from),
        where_clause,
        group_by,
        ..
    } = core
    else {
        return None;
    };
    let has_stars = values(results).count() < results.len();
    let has_names = !has_twins(
        scope
            .sources()
            .iter()
            .map(|source| source.name.as_str())
            .chain([""]),
    );
    if has_stars
        && !(has_names
            && from.joins.iter().all(is_plain_join)
            && name_stars(results, scope.sources()).is_ok())
        || results.len() != columns.len()
    {
        return None;
    }
    // A view can give its columns other names, which must not become aliases here.
    for (result, column) in results.iter().zip(names.unwrap_or_default()) {
        let mut named = result.clone();
        keep_name(&mut named);
        if !matches!(&named, ResultColumn::Expr(_, Some(alias)) if alias.name().as_str() == column.name)
        {
            return None;
        }
    }
    let is_grouped = group_by.is_some()
        || values(results).any(|value| walk::any(value, Reach::Own, calls_aggregate));
    let groups: Vec<Own> = group_by
        .iter()
        .flat_map(|group| &group.exprs)
        .filter_map(|term| match **term {
            Expr::Literal(_) => Own::sorted(term, results, scope),
            _ => Own::of(term, scope),
        })
        .collect();
    let mut changed = false;
    for test in tests {
        let value = value_at(
            results,
            columns
                .iter()
                .position(|column| column.name == test.column.name)?,
        )?;
        let Some(inner) = Own::of(value, scope).filter(|inner| inner.kind == test.column.kind)
        else {
            continue;
        };
        if (is_grouped || distinctness.is_some()) && !is_exact(inner.kind)
            || is_grouped && !groups.contains(&inner)
            || values(results)
                .any(|value| walk::any(value, Reach::Own, |part| looks_across(part, &inner, scope)))
        {
            continue;
        }
        let mut condition = test.condition.clone();
        if let Expr::Binary(lhs, ..) | Expr::InList { lhs, .. } | Expr::Between { lhs, .. } =
            &mut condition
        {
            (**lhs).clone_from(value);
        }
        // Behind the others, which may keep it from rows that it was never meant for.
        let rest = where_clause.replace(Box::new(condition));
        rest.into_iter()
            .for_each(|rest| prepend(where_clause, *rest));
        changed = true;
    }
    Some(changed)
}

/// True for a window function that may see rows with different values of the column.
fn looks_across(expr: &Expr, column: &Own, scope: &Scope<'_>) -> bool {
    let (Expr::FunctionCall { filter_over, .. } | Expr::FunctionCallStar { filter_over, .. }) =
        expr
    else {
        return false;
    };
    match filter_over.over_clause.as_deref() {
        None => false,
        Some(Over::Window(window)) if is_exact(column.kind) => {
            let mut terms = window.partition_by.iter();
            !terms.any(|term| Own::of(term, scope).as_ref() == Some(column))
        }
        Some(_) => true,
    }
}

fn is_exact(kind: ColumnType) -> bool {
    kind.collation == Collation::Binary
        && matches!(kind.affinity, Affinity::Number | Affinity::Text)
}
