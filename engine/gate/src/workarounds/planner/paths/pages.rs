//! The next page behind a key whose first column has few values: `(org, id) > (?, ?) ORDER BY org, id LIMIT n`.
//!
//! The engine can seek only `org >= ?`, and would pass over the earlier rows of that value. Each way to be behind the
//! key is a search of its own, so the page is among the first rows of those searches.

use turso_parser::ast::*;

use super::bounds::{Operand, Test, bit, reach_of};
use super::order::Choice;
use super::query::Query;
use super::wishes::Wish;
use crate::index_shapes::Part;
use crate::workarounds::forms::pair;
use crate::workarounds::planner::terms::{
    calls_volatile, contains, is_constant, is_subquery, operands, unbracketed,
};
use crate::workarounds::scope::Scope;

/// Below so many rows for each value, passing over them costs less than several searches.
const GROUP_ROWS_MIN: f64 = 100.0;
const ARMS_MAX: usize = 6;

/// Returns true if [`condition`] may apply, which only a sample can decide.
pub(super) fn is_possible(query: &Query<'_>, wish: &Wish) -> bool {
    let has_arms =
        |part: &Expr| pair(part).is_some() || matches!(part, Expr::Binary(_, Operator::Or, _));
    wish.limit.is_some()
        && wish.order.is_some()
        && query.terms.iter().any(|it| contains(&it.expr, has_arms))
}

/// Returns a condition on the row ids that takes the place of WHERE.
pub(super) fn condition(
    query: &Query<'_>,
    choice: &Choice,
    wish: &Wish,
    from: &FromClause,
    scope: &mut Scope<'_>,
) -> Option<String> {
    let (first, others) = query.members.split_first()?;
    let (table, order, limit) = (
        first.table.as_ref()?,
        wish.order.as_ref()?,
        wish.limit.as_ref()?,
    );
    let route = choice
        .steps
        .first()
        .filter(|it| it.source == 0)?
        .route
        .as_ref()?;
    let keys = &table.indexes[route.index?].keys;
    let [bound] = route.bounds[route.equal..] else {
        return None;
    };
    let (bound, leading) = (&query.bounds[bound], keys.get(..=route.equal)?);
    let is_wide = table
        .sample
        .rows_sharing(|part| leading.iter().any(|it| it.part == *part))
        >= GROUP_ROWS_MIN;
    // A LEFT JOIN gives at least one row for each of the first table.
    let is_limiting = query.may_rebuild && others.iter().all(|it| it.is_optional);
    if !(route.is_ordered
        && is_wide
        && is_limiting
        && matches!(bound.test, Test::Above | Test::Below))
    {
        return None;
    }
    let terms = Vec::from_iter(
        query
            .terms
            .iter()
            .filter(|it| it.on.is_none())
            .map(|it| &it.expr),
    );
    let is_own = |term: &Expr| {
        reach_of(term, scope).is_some_and(|it| it.sources & !bit(0) == 0 && !it.is_outer)
    };
    let start = &query.terms[bound.term].expr;
    let is_repeatable = |term: &Expr| {
        !contains(term, |it| {
            calls_volatile(it) || term != start && is_subquery(it)
        })
    };
    if !terms.iter().copied().all(is_own) || !terms.iter().copied().all(is_repeatable) {
        return None;
    }
    let (split, arms) = terms
        .iter()
        .enumerate()
        .find_map(|(at, it)| Some((at, arms_of(it, start, scope)?)))?;
    let rest = terms.iter().enumerate().filter(|it| it.0 != split);
    let rest = String::from_iter(rest.map(|it| format!("({}) AND ", it.1)));
    let sorted = Vec::from_iter(order.keys.iter().map(|(key, descends)| {
        let direction = if *descends == Some(true) {
            "DESC"
        } else {
            "ASC"
        };
        format!("{} {direction}", key.part.sql(table.facts, &first.alias))
    }));
    let (id, source, sorted) = (
        Part::ROW_ID.sql(table.facts, &first.alias),
        &from.select,
        sorted.join(", "),
    );
    let search = |arm: &String| {
        format!(
            "SELECT \"~id\" FROM (SELECT {id} AS \"~id\" FROM {source} WHERE {rest}{arm} ORDER BY {sorted} LIMIT {limit})"
        )
    };
    let is_plain = order.is_plain && arms.len() <= ARMS_MAX;
    is_plain.then(|| {
        format!(
            "{id} IN ({})",
            Vec::from_iter(arms.iter().map(search)).join(" UNION ALL ")
        )
    })
}

/// Returns conditions of which a row meets one if it meets the term and `start`, the inclusive bound of its first column.
fn arms_of(term: &Expr, start: &Expr, scope: &Scope<'_>) -> Option<Vec<String>> {
    let Expr::Binary(column, inclusive @ (Operator::GreaterEquals | Operator::LessEquals), value) =
        start
    else {
        return None;
    };
    let strict = if *inclusive == Operator::GreaterEquals {
        Operator::Greater
    } else {
        Operator::Less
    };
    let is_first = |side: &Expr| Operand::of(side, scope) == Operand::of(column, scope);
    match unbracketed(term) {
        // The rule for keysets has put it there.
        Expr::Binary(inner, Operator::Is, truth) if **truth == Expr::Literal(Literal::True) => {
            arms_of(inner, start, scope)
        }
        or @ Expr::Binary(_, Operator::Or, _) => {
            let alternatives = operands(or, Operator::Or);
            let Expr::Binary(left, operator, right) = alternatives[0] else {
                return None;
            };
            // A row within the bound that is not beyond it has its value.
            let equal = match left == column && right == value {
                true => format!("{column} = {value} AND "),
                false => String::new(),
            };
            let later = alternatives[1..].iter().map(|it| format!("{equal}({it})"));
            (*operator == strict && is_first(left)).then(|| {
                [alternatives[0].to_string()]
                    .into_iter()
                    .chain(later)
                    .collect()
            })
        }
        Expr::Binary(left, operator, right) if *operator == strict || operator == inclusive => {
            let (columns, values) = (pair(left)?, pair(right)?);
            let mut equal = String::new();
            let arms = columns
                .iter()
                .zip(values)
                .enumerate()
                .map(|(at, (column, value))| {
                    let operator = if at + 1 == columns.len() {
                        *operator
                    } else {
                        strict
                    };
                    let arm = format!("{equal}{column} {operator} ({value})");
                    equal += &format!("{column} = ({value}) AND ");
                    let is_column = matches!(**column, Expr::Id(_) | Expr::Qualified(..));
                    (is_column && is_constant(value)).then_some(arm)
                });
            arms.collect::<Option<_>>()
                .filter(|_| columns.len() == values.len() && is_first(&columns[0]))
        }
        _ => None,
    }
}
