//! A list of values of a unique key of several columns: `a = ? AND b IN (…)`, `(a, b) IN (…)`, or
//! `a = ? AND b = ? OR …`.
//!
//! The engine searches by a list only in the first column of an index, and plans each alternative of an OR by itself.
//! So a subquery joins the list to the key and returns row ids. The key is unique, so they are no more than the list.

use turso_parser::ast::*;

use super::terms::{
    Own, bracketed, comparison, conjuncts, conjuncts_mut, contains, equalities, equality,
    is_constant, is_subquery, operands, row_id_of, unbracketed, values,
};
use crate::error::Result;
use crate::names;
use crate::types::Affinity;
use crate::walk::{self, Reach};
use crate::workarounds::expr_of;
use crate::workarounds::forms::pair;
use crate::workarounds::no_hash_join::reads_outside;
use crate::workarounds::scope::Scope;

/// Columns, and a query for the values that a condition allows in them.
struct List {
    columns: Vec<Own>,
    query: String,
}

/// True when a SELECT may be read by row ids. Without ORDER BY, their order would decide which rows a LIMIT keeps.
pub(super) fn may_read(
    from: &FromClause,
    order_by: &[SortedColumn],
    limit: Option<&Limit>,
    scope: &Scope<'_>,
) -> bool {
    let SelectTable::Table(name, _, None) = &*from.select else {
        return false;
    };
    !order_by.is_empty() || limit.is_none() && has_row_ids(name, scope)
}

/// True when a write may go by row ids. A subquery in SET can see which rows were written first.
pub(super) fn may_write(statement: &Stmt, scope: &Scope<'_>) -> bool {
    match statement {
        Stmt::Update(update) => {
            has_row_ids(&update.tbl_name, scope)
                && !update
                    .sets
                    .iter()
                    .any(|set| contains(&set.expr, is_subquery))
        }
        Stmt::Delete { tbl_name, .. } => has_row_ids(tbl_name, scope),
        _ => false,
    }
}

/// A WITHOUT ROWID table keeps the order of its key.
fn has_row_ids(name: &QualifiedName, scope: &Scope<'_>) -> bool {
    let table = scope.facts.table(name.name.as_str());
    table.is_some_and(|it| !it.is_without_rowid)
}

/// `filter` is that of one table without INDEXED BY.
pub(super) fn apply(filter: &mut Option<Box<Expr>>, scope: &mut Scope<'_>) -> Result<bool> {
    let Some((table, row_id)) = row_id_of(scope) else {
        return Ok(false);
    };
    let keys = scope.facts.unique_keys(&table);
    // A comparison with an outer row may find fewer rows than the list has.
    let is_outer = |part: &Expr| scope.column(part).is_some() && !scope.is_column_here(part);
    if keys.iter().all(|key| key.len() == 1)
        || scope.depth() > 1 && walk::any(&*filter, Reach::Own, is_outer)
    {
        return Ok(false);
    }
    let known = equalities(filter, scope);
    let is_known = |name: &String| known.iter().any(|(it, _)| names::same(&it.name, name));
    // The engine finds a single row without help.
    if keys.iter().any(|key| key.iter().all(is_known))
        || known.iter().any(|(it, _)| names::is_rowid_alias(&it.name))
    {
        return Ok(false);
    }
    let found = conjuncts(filter)
        .into_iter()
        .enumerate()
        .find_map(|(at, term)| {
            let list = List::of(term, scope)?;
            let is_given = |name: &String| {
                is_known(name) || list.columns.iter().any(|it| names::same(&it.name, name))
            };
            let key = keys
                .iter()
                .filter(|key| key.iter().all(is_given))
                .min_by_key(|key| key.len())?;
            (key.len() > 1).then(|| (at, list.row_ids(&table, key, &known)))
        });
    let (Some((listed, query)), Some(condition)) = (found, filter.as_deref_mut()) else {
        return Ok(false);
    };
    for (at, term) in conjuncts_mut(condition).into_iter().enumerate() {
        if at == listed {
            *term = expr_of(&format!("{row_id} IN ({query})"))?;
        } else if comparison(term, scope).is_some_and(|(.., value)| is_constant(value)) {
            // The engine would prefer an index for this comparison to the row ids.
            let inner = bracketed(std::mem::take(term));
            *term = Expr::binary(inner, Operator::Is, Expr::Literal(Literal::True));
        }
    }
    Ok(true)
}

impl List {
    fn of(term: &Expr, scope: &mut Scope<'_>) -> Option<Self> {
        let list = match term {
            Expr::InList {
                lhs,
                not: false,
                rhs,
            } => {
                let rows = rhs.iter().map(|row| members(row)).collect();
                Self::of_rows(columns_in(lhs, scope)?, rows)
            }
            Expr::InSelect {
                lhs,
                not: false,
                rhs,
            } => Self::of_query(columns_in(lhs, scope)?, rhs, scope),
            Expr::Binary(_, Operator::Or, _) => Self::of_alternatives(term, scope),
            _ => None,
        }?;
        let is_exact = list.columns.iter().all(|it| it.is_stored_exactly(scope));
        is_exact.then_some(list)
    }

    fn of_rows(columns: Vec<Own>, rows: Vec<Vec<&Expr>>) -> Option<Self> {
        let mut texts = Vec::new();
        for row in rows {
            if row.len() != columns.len() || !row.iter().copied().all(is_constant) {
                return None;
            }
            let row: Vec<String> = row.iter().map(ToString::to_string).collect();
            texts.push(row.join(", "));
        }
        let query = format!("VALUES ({})", texts.join("), ("));
        (!texts.is_empty()).then_some(Self { columns, query })
    }

    /// The results of a SELECT must be columns that compare as those of the key do.
    fn of_query(columns: Vec<Own>, query: &Select, scope: &mut Scope<'_>) -> Option<Self> {
        if query.with.is_some() || !query.body.compounds.is_empty() {
            return None;
        }
        let results = match &query.body.select {
            OneSelect::Values(rows) if query.limit.is_none() => {
                let rows = rows.iter().map(|row| row.iter().map(|it| &**it).collect());
                return Self::of_rows(columns, rows.collect());
            }
            OneSelect::Values(_) => return None,
            OneSelect::Select { columns, .. } => columns,
        };
        let given = scope.columns_of(query)?;
        let are_alike = given
            .iter()
            .map(|it| it.kind)
            .eq(columns.iter().map(|it| it.kind))
            && given
                .iter()
                .all(|it| matches!(it.kind.affinity, Affinity::Number | Affinity::Text))
            && values(results).all(|it| {
                matches!(
                    it,
                    Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
                )
            });
        let text = query.to_string();
        (are_alike && !text.contains("~list") && !reads_outside(query, scope).ok()?).then_some(
            Self {
                columns,
                query: text,
            },
        )
    }

    /// Each alternative must consist of equalities of the same columns, in the same order.
    fn of_alternatives(term: &Expr, scope: &Scope<'_>) -> Option<Self> {
        let mut columns: Vec<Own> = Vec::new();
        let mut rows = Vec::new();
        for alternative in operands(term, Operator::Or) {
            let terms = operands(alternative, Operator::And).into_iter();
            let equal: Option<Vec<(Own, &Expr)>> = terms.map(|it| equality(it, scope)).collect();
            let (named, row): (Vec<Own>, Vec<&Expr>) = equal?.into_iter().unzip();
            if !columns.is_empty() && named != columns {
                return None;
            }
            columns = named;
            rows.push(row);
        }
        Self::of_rows(columns, rows)
    }

    /// A query for the rows that are in the list and have the `known` values in the rest of the key.
    fn row_ids(&self, table: &str, key: &[String], known: &[(Own, String)]) -> String {
        let equal = |column: &Own, value: String| {
            format!("\"~keyed\".{} = {value}", names::quote(&column.name))
        };
        let listed: Vec<String> = (0..self.columns.len())
            .map(|at| format!("\"~c{at}\""))
            .collect();
        let mut terms = Vec::new();
        for (column, name) in self.columns.iter().zip(&listed) {
            // Behind a plus sign the value has no affinity, like a constant.
            terms.push(equal(column, format!("+\"~list\".{name}")));
        }
        for (column, value) in known {
            if key.iter().any(|name| names::same(name, &column.name)) {
                terms.push(equal(column, format!("({value})")));
            }
        }
        format!(
            "WITH \"~list\"({}) AS ({}) SELECT \"~keyed\"._rowid_ FROM \"~list\" CROSS JOIN main.{} AS \"~keyed\" WHERE {}",
            listed.join(", "),
            self.query,
            names::quote(table),
            terms.join(" AND ")
        )
    }
}

/// The members of a row value, or a single value.
fn members(row: &Expr) -> Vec<&Expr> {
    match pair(unbracketed(row)) {
        Some(all) => all.iter().map(|it| &**it).collect(),
        None => vec![row],
    }
}

fn columns_in(row: &Expr, scope: &Scope<'_>) -> Option<Vec<Own>> {
    members(row)
        .into_iter()
        .map(|it| Own::of(it, scope))
        .collect()
}
