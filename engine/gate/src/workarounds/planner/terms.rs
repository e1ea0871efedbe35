//! Parts of conditions and of SELECTs that several rules look for.

use tidegate_sql::affinity::Affinity as Stored;
use turso_parser::ast::*;

use crate::error::Result;
use crate::names;
use crate::schema_facts::key;
use crate::types::ColumnType;
pub(super) use crate::walk::is_subquery;
use crate::walk::{self, Reach};
use crate::workarounds::aggregates::calls_aggregate;
use crate::workarounds::expr_of;
use crate::workarounds::forms::{alias_of, pair, volatility};
use crate::workarounds::latest::is_window;
use crate::workarounds::scope::Scope;

/// A column of a source of the innermost FROM clause.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Own {
    pub source: usize,
    /// The table of the schema, if the source is one.
    pub table: Option<String>,
    pub name: String,
    pub kind: ColumnType,
}

impl Own {
    pub fn of(expr: &Expr, scope: &Scope<'_>) -> Option<Self> {
        let found = scope.column(unbracketed(expr))?;
        let table = scope.source_of(&found)?.table.clone();
        (found.frame + 1 == scope.depth()).then_some(Self {
            source: found.source,
            table,
            name: found.column.name,
            kind: found.column.kind,
        })
    }

    /// The same for a term of ORDER BY, which can be the position or the alias of a result.
    pub fn sorted(term: &Expr, results: &[ResultColumn], scope: &Scope<'_>) -> Option<Self> {
        match result_meant(term, results) {
            Some(at) => Self::of(value_at(results, at)?, scope),
            // An alias in brackets means the result too.
            None if matches!(term, Expr::Parenthesized(_)) => None,
            None => Self::of(term, scope),
        }
    }

    /// True when it is the row id or the first column of an index.
    pub fn is_indexed(&self, scope: &Scope<'_>) -> bool {
        let table = self.table.as_deref();
        table.is_some_and(|table| scope.facts.is_ordered_by(table, &[&self.name]))
    }

    /// True for a column of a table, unless it is REAL: IN can round a large integer for such a column, and `=` does not.
    pub fn is_stored_exactly(&self, scope: &Scope<'_>) -> bool {
        let table = self.table.as_deref().and_then(|it| scope.facts.table(it));
        table.is_some_and(|table| {
            let declared = table.declared_types.get(&key(&self.name));
            declared.is_none_or(|it| Stored::of(&it.name) != Stored::Real)
        })
    }

    /// With the name of its source.
    pub fn text(&self, scope: &Scope<'_>) -> String {
        let source = &scope.sources()[self.source].name;
        format!("{}.{}", names::quote(source), names::quote(&self.name))
    }
}

pub(super) fn contains(expr: &Expr, is_it: impl Fn(&Expr) -> bool) -> bool {
    walk::any(expr, Reach::Subqueries, is_it)
}

pub(super) fn calls_volatile(expr: &Expr) -> bool {
    volatility(expr).is_some()
}

/// What stands in brackets, or alone.
pub(super) fn unbracketed(expr: &Expr) -> &Expr {
    match expr {
        Expr::Parenthesized(values) if values.len() == 1 => unbracketed(&values[0]),
        other => other,
    }
}

/// The operands of a chain of AND, or of OR.
pub(super) fn operands(expr: &Expr, of: Operator) -> Vec<&Expr> {
    match unbracketed(expr) {
        Expr::Binary(left, operator, right) if *operator == of => {
            [operands(left, of), operands(right, of)].concat()
        }
        other => vec![other],
    }
}

pub(crate) fn conjuncts(condition: &Option<Box<Expr>>) -> Vec<&Expr> {
    condition
        .as_deref()
        .map(|all| operands(all, Operator::And))
        .unwrap_or_default()
}

/// The terms of [`conjuncts`], in the same order.
pub(super) fn conjuncts_mut(condition: &mut Expr) -> Vec<&mut Expr> {
    if pair(condition).is_some() {
        return vec![condition];
    }
    match condition {
        Expr::Binary(left, Operator::And, right) => {
            let mut terms = conjuncts_mut(left);
            terms.extend(conjuncts_mut(right));
            terms
        }
        Expr::Parenthesized(inner) => inner.iter_mut().flat_map(|it| conjuncts_mut(it)).collect(),
        other => vec![other],
    }
}

pub(super) fn bracketed(expr: Expr) -> Expr {
    Expr::Parenthesized(vec![Box::new(expr)])
}

/// Puts a term behind `IS TRUE`, where the engine searches no index by it.
pub(super) fn hide(term: &mut Expr) {
    let inner = bracketed(std::mem::take(term));
    *term = Expr::binary(inner, Operator::Is, Expr::Literal(Literal::True));
}

/// Puts a condition in front of the others.
pub(crate) fn prepend(condition: &mut Option<Box<Expr>>, first: Expr) {
    *condition = Some(Box::new(match condition.take() {
        Some(rest) => Expr::binary(bracketed(first), Operator::And, bracketed(*rest)),
        None => first,
    }));
}

pub(super) fn prepend_text(condition: &mut Option<Box<Expr>>, first: &str) -> Result<()> {
    expr_of(first).map(|first| prepend(condition, first))
}

/// True for a value that is the same for all rows, and has neither a type nor a collation.
pub(super) fn is_constant(expr: &Expr) -> bool {
    match expr {
        Expr::Literal(_) | Expr::Variable(_) => true,
        Expr::Unary(_, inner) => is_constant(inner),
        Expr::Binary(left, _, right) => is_constant(left) && is_constant(right),
        Expr::Parenthesized(values) => matches!(values.as_slice(), [one] if is_constant(one)),
        Expr::FunctionCall { args, .. } => {
            !calls_volatile(expr) && !summarizes(expr) && args.iter().all(|arg| is_constant(arg))
        }
        _ => false,
    }
}

/// True when it has an aggregate or a window function outside its subqueries.
pub(crate) fn summarizes(expr: &Expr) -> bool {
    walk::any(expr, Reach::Own, calls_aggregate) || contains(expr, is_window)
}

/// The expressions of the results, without stars.
pub(crate) fn values(results: &[ResultColumn]) -> impl Iterator<Item = &Expr> {
    results.iter().filter_map(|result| match result {
        ResultColumn::Expr(value, _) => Some(value.as_ref()),
        _ => None,
    })
}

/// The result at a position, unless a star comes before it.
pub(super) fn value_at(results: &[ResultColumn], at: usize) -> Option<&Expr> {
    values(results.get(..=at)?).nth(at)
}

/// The result that a term of ORDER BY names by its position or alias.
pub(crate) fn result_meant(term: &Expr, results: &[ResultColumn]) -> Option<usize> {
    match term {
        Expr::Literal(Literal::Numeric(number)) => number.parse::<usize>().ok()?.checked_sub(1),
        Expr::Id(name) => {
            let is_it = |alias: &Name| names::same(alias.as_str(), name.as_str());
            results
                .iter()
                .position(|result| alias_of(result).is_some_and(is_it))
        }
        _ => None,
    }
}

/// A comparison of a column with something else, turned so that the column is on the left.
pub(super) fn comparison<'e>(
    term: &'e Expr,
    scope: &Scope<'_>,
) -> Option<(Own, Operator, &'e Expr)> {
    let Expr::Binary(left, operator, right) = unbracketed(term) else {
        return None;
    };
    let turned = match operator {
        Operator::Equals => Operator::Equals,
        Operator::Less => Operator::Greater,
        Operator::LessEquals => Operator::GreaterEquals,
        Operator::Greater => Operator::Less,
        Operator::GreaterEquals => Operator::LessEquals,
        _ => return None,
    };
    match Own::of(left, scope) {
        Some(column) => Some((column, *operator, right)),
        None => Some((Own::of(right, scope)?, turned, left)),
    }
}

/// The column and the constant of an equality.
pub(super) fn equality<'e>(term: &'e Expr, scope: &Scope<'_>) -> Option<(Own, &'e Expr)> {
    let (column, operator, value) = comparison(term, scope)?;
    (operator == Operator::Equals && is_constant(value)).then_some((column, value))
}

/// The columns that a condition sets equal to constants, with the texts of those.
pub(super) fn equalities(filter: &Option<Box<Expr>>, scope: &Scope<'_>) -> Vec<(Own, String)> {
    conjuncts(filter)
        .into_iter()
        .filter_map(|term| equality(term, scope))
        .map(|(column, value)| (column, value.to_string()))
        .collect()
}

/// The only table of the innermost FROM clause and the text of its row id, unless a column hides that.
pub(super) fn row_id_of(scope: &Scope<'_>) -> Option<(String, String)> {
    let [source] = scope.sources() else {
        return None;
    };
    let (table, columns) = (source.table.clone()?, source.columns.as_deref()?);
    let is_hidden = columns.iter().any(|it| names::is_rowid_alias(&it.name));
    (!is_hidden).then(|| (table, format!("{}._rowid_", names::quote(&source.name))))
}

/// True when a condition reads an indexed column, so that the engine may have a better plan than a rule.
pub(super) fn reads_indexed(term: &Expr, scope: &Scope<'_>) -> bool {
    contains(term, |part| {
        Own::of(part, scope).is_some_and(|column| column.is_indexed(scope))
    })
}

/// True for a join that only pairs rows by its ON: neither RIGHT nor FULL, USING nor NATURAL.
pub(super) fn is_plain_join(join: &JoinedSelectTable) -> bool {
    !has_type(join, JoinType::RIGHT | JoinType::NATURAL)
        && !matches!(join.constraint, Some(JoinConstraint::Using(_)))
}

pub(super) fn has_type(join: &JoinedSelectTable, types: JoinType) -> bool {
    matches!(join.operator, JoinOperator::TypedJoin(Some(kind)) if kind.intersects(types))
}

pub(super) fn descends(term: &SortedColumn) -> bool {
    term.order == Some(SortOrder::Desc)
}

pub(super) fn nulls_lead(term: &SortedColumn) -> bool {
    match term.nulls {
        Some(NullsOrder::First) => true,
        Some(NullsOrder::Last) => false,
        None => !descends(term),
    }
}

/// How many rows a LIMIT needs, with those that it skips. Negative means all.
pub(super) fn rows_needed(limit: &Limit) -> Option<String> {
    let is_known = is_constant(&limit.expr) && limit.offset.as_deref().is_none_or(is_constant);
    let count = &limit.expr;
    is_known.then(|| match &limit.offset {
        None => count.to_string(),
        Some(offset) => format!(
            "CASE WHEN ({count}) + 0 BETWEEN 0 AND 1e9 AND ({offset}) + 0 < 1e9 \
             THEN CAST(({count}) + max(({offset}) + 0, 0) AS INTEGER) ELSE -1 END"
        ),
    })
}

/// The SELECT of a subquery in FROM, or a copy of a view's.
pub(super) fn select_behind(source: &SelectTable, scope: &Scope<'_>) -> Option<Select> {
    match source {
        SelectTable::Select { select, .. } => Some(select.clone()),
        // The names in a view must not come to mean WITH tables.
        SelectTable::Table(name, _, None) if scope.with_tables() == 0 => scope
            .facts
            .view(name.name.as_str())
            .map(|(select, _)| select.clone()),
        _ => None,
    }
}
