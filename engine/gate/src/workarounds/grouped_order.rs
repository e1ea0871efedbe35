//! Groups in the order of a subquery.
//!
//! `SELECT name, (SELECT body FROM post … LIMIT 1) AS last FROM person GROUP BY name ORDER BY last`: the
//! engine sorts the groups by the subquery of another row, or by NULL. What a subquery gives among the
//! results is right. So the groups are made first, with all that they are sorted by, and sorted then.

use turso_parser::ast::*;

use super::forms::alias_of;
use super::latest::{WritingOut, keep_name, name_stars};
use super::scope::Scope;
use super::select_of;
use crate::error::Result;
use crate::names;
use crate::walk;

/// Rewrites a SELECT whose parts are rewritten.
pub(super) fn fix(
    core: &mut OneSelect,
    order_by: &mut [SortedColumn],
    scope: &Scope<'_>,
) -> Result<bool> {
    if !is_suspect(core, order_by) {
        return Ok(false);
    }
    let OneSelect::Select {
        distinctness,
        columns,
        group_by: Some(group),
        ..
    } = core
    else {
        return Ok(false);
    };
    name_stars(columns, scope.sources())?;
    columns.iter_mut().for_each(keep_name);
    if columns.iter().any(|column| alias_of(column).is_none()) {
        return Ok(false);
    }
    let mut sorted = Vec::new();
    for term in order_by.iter() {
        let mut by = Sorted::by(&term.expr, columns);
        if by.place.is_none() {
            walk::expr(&mut by.expr, &mut WritingOut { columns, scope })?;
        }
        sorted.push(by);
    }
    // Within a subquery an alias could be taken for a column outside.
    for term in &mut group.exprs {
        let place = Sorted::by(term, columns).place;
        if let Some(place) = place.filter(|_| !scope.is_column_here(term)) {
            **term = Expr::Literal(Literal::Numeric((place + 1).to_string()));
        }
    }
    walk::optional(&mut group.having, &mut WritingOut { columns, scope })?;
    let distinct = match distinctness.take() {
        Some(Distinctness::Distinct) => "DISTINCT ",
        _ => "",
    };
    let mut results = Vec::new();
    let mut names_within: Vec<String> = Vec::new();
    for (i, column) in columns.iter_mut().enumerate() {
        let name = alias_of(column).map_or("", Name::as_str).to_owned();
        // GROUP BY and HAVING may name the first of equal ones.
        let is_taken = names_within.iter().any(|taken| names::same(taken, &name));
        let within = if is_taken {
            format!("~{i}")
        } else {
            name.clone()
        };
        results.push(format!(
            "\"~\".{} AS {}",
            names::quote(&within),
            names::quote(&name)
        ));
        if let (true, ResultColumn::Expr(_, alias)) = (is_taken, column) {
            *alias = Some(As::As(Name::exact(within.clone())));
        }
        names_within.push(within);
    }
    for (i, (term, by)) in order_by.iter_mut().zip(sorted).enumerate() {
        let name = match by.place {
            Some(place) => names_within.get(place).cloned().unwrap_or_default(),
            None => {
                let name = format!("~by{i}");
                let alias = As::As(Name::exact(name.clone()));
                columns.push(ResultColumn::Expr(Box::new(by.expr), Some(alias)));
                name
            }
        };
        let column = Expr::Qualified(Name::exact("~".into()), Name::exact(name));
        *term.expr = match by.collation {
            Some(collation) => Expr::collate(column, collation),
            None => column,
        };
    }
    let text = format!(
        "SELECT {distinct}{} FROM ({core}) AS \"~\"",
        results.join(", ")
    );
    *core = select_of(&text)?.body.select;
    Ok(true)
}

/// True where groups are sorted and a subquery may take part.
pub(super) fn is_suspect(core: &OneSelect, order_by: &[SortedColumn]) -> bool {
    let OneSelect::Select {
        columns,
        group_by: Some(group),
        ..
    } = core
    else {
        return false;
    };
    let names_subquery = |term: &SortedColumn| match Sorted::by(&term.expr, columns).place {
        Some(place) => columns.get(place).is_some_and(walk::has_select),
        // A larger term may name results, too.
        None => {
            !matches!(*term.expr, Expr::Id(_) | Expr::Qualified(..)) && walk::has_select(columns)
        }
    };
    !group.exprs.is_empty() && (walk::has_select(order_by) || order_by.iter().any(names_subquery))
}

/// A term of ORDER BY.
struct Sorted {
    /// The result that it means.
    place: Option<usize>,
    expr: Expr,
    collation: Option<Name>,
}

impl Sorted {
    fn by(term: &Expr, columns: &[ResultColumn]) -> Self {
        if let Expr::Collate(inner, collation) = term {
            return Self {
                collation: Some(collation.clone()),
                ..Self::by(inner, columns)
            };
        }
        let place = match term {
            Expr::Literal(Literal::Numeric(number)) => number
                .parse::<usize>()
                .ok()
                .and_then(|number| number.checked_sub(1)),
            Expr::Id(name) => columns.iter().position(|column| {
                alias_of(column).is_some_and(|alias| names::same(alias.as_str(), name.as_str()))
            }),
            _ => None,
        };
        Self {
            place,
            expr: term.clone(),
            collation: None,
        }
    }
}
