//! Lists of values: `b IN (…)`, `(a, b) IN (…)`, and `a = ? AND b = ? OR …`.
//!
//! The engine searches by a list only in the first column of an index, and no further. For any other search, the
//! distinct values of the list become a source that is joined to the table.

use turso_parser::ast::*;

use super::bounds::{Operand, Sources, reach_of};
use crate::builtins::{AS_NUMBER, AS_TEXT};
use crate::types::{Affinity, Collation};
use crate::walk;
use crate::workarounds::columns::Column;
use crate::workarounds::forms::{arm_alone, is_column, is_volatile, pair};
use crate::workarounds::planner::terms::{
    calls_volatile, contains, is_subquery, operands, summarizes, unbracketed,
};
use crate::workarounds::scope::Scope;

/// A subquery is taken to give so many values. If it has more, running it costs about as much as their seeks.
const SUBQUERY_VALUES: f64 = 8.0;

pub(super) struct List {
    pub values: f64,
    /// The engine can search the first column of an index by the term as it stands.
    pub is_native: bool,
    pub is_subquery: bool,
    /// A query for its distinct values, in the columns `~c0`, `~c1` and so on. It is `None` unless that is certain to
    /// find the same rows.
    pub query: Option<String>,
}

/// Returns the columns of one table that a term confines to a list, and the sources that give its values.
pub(super) fn of_term(term: &Expr, scope: &mut Scope<'_>) -> Option<(Vec<Operand>, List, Sources)> {
    let (columns, list, needs) = match term {
        Expr::InList {
            lhs,
            not: false,
            rhs,
        } => {
            let columns = columns_in(lhs, scope)?;
            let mut needs = 0;
            for value in rhs.iter().filter(|it| !is_value(it)) {
                needs |= reach_of(value, scope)?.sources;
            }
            let list = List::of_rows(&columns, rhs.iter().map(|row| members(row)).collect());
            (columns, list, needs)
        }
        Expr::InSelect {
            lhs,
            not: false,
            rhs,
        } => {
            let columns = columns_in(lhs, scope)?;
            let list = List::of_query(&columns, rhs, scope)?;
            (columns, list, 0)
        }
        Expr::Binary(_, Operator::Or, _) => {
            let (columns, rows) = of_alternatives(term, scope)?;
            let list = List::of_rows(&columns, rows);
            (
                columns,
                List {
                    is_native: false,
                    ..list
                },
                0,
            )
        }
        _ => return None,
    };
    let is_exact = columns.iter().all(|it| it.own.is_stored_exactly(scope));
    let list = List {
        query: list.query.filter(|_| is_exact),
        ..list
    };
    let is_of_one = columns.iter().all(|it| it.source == columns[0].source);
    (is_of_one && (list.is_native || list.query.is_some())).then_some((columns, list, needs))
}

impl List {
    fn of_rows(columns: &[Operand], rows: Vec<Vec<&Expr>>) -> Self {
        let text = |row: &Vec<&Expr>| {
            let is_plain = row.len() == columns.len() && row.iter().all(|it| is_value(it));
            is_plain.then(|| Vec::from_iter(row.iter().map(ToString::to_string)).join(", "))
        };
        let texts: Option<Vec<String>> = rows.iter().map(text).collect();
        let texts = texts.filter(|it| !it.is_empty());
        Self {
            values: rows.len().max(1) as f64,
            is_native: is_native(columns),
            is_subquery: false,
            query: texts.and_then(|it| distinct(columns, &format!("VALUES ({})", it.join("), (")))),
        }
    }

    fn of_query(columns: &[Operand], query: &Select, scope: &mut Scope<'_>) -> Option<Self> {
        if let (OneSelect::Values(rows), [], None, None) = (
            &query.body.select,
            &query.body.compounds[..],
            &query.with,
            &query.limit,
        ) {
            let list = Self::of_rows(
                columns,
                rows.iter()
                    .map(|row| row.iter().map(|it| &**it).collect())
                    .collect(),
            );
            return list.query.is_some().then_some(list);
        }
        let whole = Expr::Exists(query.clone().into());
        let reach = reach_of(&whole, scope).filter(|it| it.sources == 0 && !it.is_outer);
        // IN takes its types and collations from the last SELECT.
        let last = arm_alone(query, walk::cores_of(&query.body).last()?);
        let given = reach.and(scope.columns_of(&last))?;
        let compares_alike = |(column, given): (&Operand, &Column)| {
            column.takes(given.kind.affinity)
                && (column.part.mark.is_none() || given.kind.collation == Collation::Binary)
        };
        if given.len() != columns.len()
            || !columns.iter().zip(given.iter()).all(compares_alike)
            || contains(&whole, |it| matches!(it, Expr::Collate(..)))
        {
            return None;
        }
        // A column of a subquery is compared without conversion, unless it is converted to a number.
        let converts_alike = |(column, given): (&Operand, &Column)| {
            column.kind.affinity != Affinity::Text || given.kind.affinity != Affinity::Blob
        };
        let text = query.to_string();
        let may_join = columns.iter().zip(given.iter()).all(converts_alike)
            && !text.contains("~values")
            && !is_volatile(query);
        Some(Self {
            values: SUBQUERY_VALUES,
            is_native: is_native(columns),
            is_subquery: true,
            query: distinct(columns, &text).filter(|_| may_join),
        })
    }
}

/// Returns true for a constant that is converted and compared as its column says. No comparison converts a blob.
fn is_value(expr: &Expr) -> bool {
    let varies = |it: &Expr| {
        is_column(it)
            || is_subquery(it)
            || calls_volatile(it)
            || pair(it).is_some()
            || matches!(it, Expr::Collate(..))
    };
    let has_type = matches!(unbracketed(expr), Expr::Cast { type_name, .. }
        if type_name.is_none() || Affinity::of_type(type_name.as_ref()) != Affinity::Blob);
    !has_type && !contains(expr, varies) && !summarizes(expr)
}

fn is_native(columns: &[Operand]) -> bool {
    matches!(columns, [only] if only.part.mark.is_none())
}

/// Values are converted and compared as their columns would do it, so that no two of them find the same row.
fn distinct(columns: &[Operand], rows: &str) -> Option<String> {
    let (mut names, mut results, mut places) = (Vec::new(), Vec::new(), Vec::new());
    for (at, column) in columns.iter().enumerate() {
        let convert = match column.kind.affinity {
            Affinity::Number => AS_NUMBER,
            Affinity::Text => AS_TEXT,
            Affinity::None | Affinity::Blob => "+",
        };
        let collation = column.kind.collation.name()?;
        names.push(format!("\"~v{at}\""));
        results.push(format!(
            "{convert}(\"~v{at}\") COLLATE {collation} AS \"~c{at}\""
        ));
        places.push((at + 1).to_string());
    }
    Some(format!(
        "WITH \"~values\"({}) AS ({rows}) SELECT {} FROM \"~values\" GROUP BY {}",
        names.join(", "),
        results.join(", "),
        places.join(", ")
    ))
}

/// Each alternative must confine the same columns to constants, in the same order. One of them may have several.
fn of_alternatives<'e>(
    term: &'e Expr,
    scope: &Scope<'_>,
) -> Option<(Vec<Operand>, Vec<Vec<&'e Expr>>)> {
    let (mut columns, mut rows) = (Vec::new(), Vec::new());
    for alternative in operands(term, Operator::Or) {
        let terms = operands(alternative, Operator::And).into_iter();
        let (named, values): (Vec<Operand>, Vec<Vec<&Expr>>) =
            terms.map(|it| confined(it, scope)).collect::<Option<_>>()?;
        let has_two_lists = values.iter().filter(|it| it.len() > 1).count() > 1;
        if has_two_lists || !columns.is_empty() && named != columns {
            return None;
        }
        columns = named;
        for at in 0..values.iter().map(Vec::len).max()? {
            rows.push(values.iter().map(|it| it[at.min(it.len() - 1)]).collect());
        }
    }
    Some((columns, rows))
}

/// Returns the column of an equality or of an IN list, and its constants, of which there is at least one.
fn confined<'e>(term: &'e Expr, scope: &Scope<'_>) -> Option<(Operand, Vec<&'e Expr>)> {
    let (column, values) = match term {
        Expr::Binary(left, Operator::Equals, right) if is_value(right) => (left, vec![&**right]),
        Expr::Binary(left, Operator::Equals, right) => (right, vec![&**left]),
        Expr::InList {
            lhs,
            not: false,
            rhs,
        } => (lhs, rhs.iter().map(|it| &**it).collect()),
        _ => return None,
    };
    let are_values = !values.is_empty() && values.iter().all(|it| is_value(it));
    Operand::of(column, scope).zip(are_values.then_some(values))
}

/// Returns the members of a row value, or a single value.
fn members(row: &Expr) -> Vec<&Expr> {
    match pair(unbracketed(row)) {
        Some(all) => all.iter().map(|it| &**it).collect(),
        None => vec![row],
    }
}

fn columns_in(row: &Expr, scope: &Scope<'_>) -> Option<Vec<Operand>> {
    members(row)
        .into_iter()
        .map(|it| Operand::of(it, scope))
        .collect()
}
