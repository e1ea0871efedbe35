//! A join to a subquery by a computed key, as MySQL's texts need it: `mysql_key(d.name, …) = mysql_key(t.name, …)`.
//!
//! The engine builds an index only on a column of a subquery, and otherwise runs the subquery again for each outer row.
//! So the key becomes one of its columns.

use turso_parser::ast::*;

use crate::error::Result;
use crate::index_shapes::keyed_column;
use crate::names;
use crate::types::Affinity;
use crate::walk;
use crate::workarounds::forms::is_column;
use crate::workarounds::parsed::select_of;
use crate::workarounds::planner::terms::{conjuncts_mut, contains, has_type, hide};

/// Returns whether it has changed the SELECT.
pub(super) fn apply(core: &mut OneSelect) -> Result<bool> {
    let OneSelect::Select {
        columns,
        from: Some(from),
        where_clause,
        ..
    } = core
    else {
        return Ok(false);
    };
    // A star would show the new column.
    if columns
        .iter()
        .any(|it| !matches!(it, ResultColumn::Expr(..)))
        || from.joins.iter().any(|it| has_type(it, JoinType::NATURAL))
    {
        return Ok(false);
    }
    let (mut subqueries, mut sought) = (Vec::new(), Vec::new());
    for source in walk::sources(from) {
        match source {
            SelectTable::Select {
                alias: Some(alias),
                lateral: false,
                ..
            } => subqueries.push(alias.name().clone()),
            SelectTable::Table(name, alias, Some(_)) => {
                sought.push(alias.as_ref().map_or(&name.name, As::name).clone())
            }
            _ => {}
        }
    }
    let is_among =
        |all: &[Name], name: &Name| all.iter().any(|it| names::same(it.as_str(), name.as_str()));
    let mut keys: Vec<(Name, Expr)> = Vec::new();
    for term in walk::join_conditions(from)
        .chain(where_clause.as_mut())
        .flat_map(|it| conjuncts_mut(it))
    {
        let Expr::Binary(left, Operator::Equals, right) = term else {
            continue;
        };
        let (Some(one), Some(other)) = (source_of(left).cloned(), source_of(right).cloned()) else {
            continue;
        };
        if names::same(one.as_str(), other.as_str())
            || is_among(&sought, &one)
            || is_among(&sought, &other)
        {
            continue;
        }
        for (side, source) in [(left, one), (right, other)]
            .into_iter()
            .filter(|it| is_among(&subqueries, &it.1))
        {
            let column =
                Expr::Qualified(source.clone(), Name::exact(format!("~key{}", keys.len())));
            keys.push((source, std::mem::replace(&mut **side, column)));
        }
    }
    // The engine would take a few terms on a subquery to leave a single row, for which it builds no index.
    let is_keyed = |name: &Name| {
        keys.iter()
            .any(|it| names::same(it.0.as_str(), name.as_str()))
    };
    for term in walk::join_conditions(from)
        .chain(where_clause.as_mut())
        .flat_map(|it| conjuncts_mut(it))
    {
        let is_link = matches!(term, Expr::Binary(left, Operator::Equals, right) if is_column(left) && is_column(right));
        let is_of_other = |it: &Expr| {
            is_column(it) && !matches!(it, Expr::Qualified(source, _) if is_keyed(source))
        };
        if !keys.is_empty() && !is_link && !contains(term, is_of_other) {
            hide(term);
        }
    }
    for source in walk::sources(from) {
        let SelectTable::Select {
            select,
            alias: Some(alias),
            ..
        } = source
        else {
            continue;
        };
        let own = keys
            .iter()
            .enumerate()
            .filter(|it| names::same(it.1.0.as_str(), alias.name().as_str()));
        let added = String::from_iter(own.map(|(at, (_, key))| format!(", {key} AS \"~key{at}\"")));
        if !added.is_empty() {
            *select = select_of(&format!(
                "SELECT *{added} FROM ({select}) AS {}",
                alias.name()
            ))?;
        }
    }
    Ok(!keys.is_empty())
}

/// Returns the source of the column whose key an expression is. Such a key is a blob, and NULL for NULL.
fn source_of(key: &Expr) -> Option<&Name> {
    let column = match key {
        Expr::Cast { expr, type_name }
            if Affinity::of_type(type_name.as_ref()) == Affinity::Blob && type_name.is_some() =>
        {
            match &**expr {
                Expr::FunctionCall { name, args, .. }
                    if name.as_str() == "lower" && args.len() == 1 =>
                {
                    &*args[0]
                }
                _ => return None,
            }
        }
        other => {
            keyed_column(other)
                .filter(|it| matches!(it.1, Expr::Literal(_)))?
                .0
        }
    };
    match column {
        Expr::Qualified(source, _) => Some(source),
        _ => None,
    }
}
