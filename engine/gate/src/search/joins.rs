//! `*`, USING and NATURAL beside an FTS5 table. They go by the names of columns, which what is stored does not have.

use turso_parser::ast::*;

use super::sources::qualified;
use crate::error::{Error, Result};
use crate::names;
use crate::workarounds::scope::Source;

/// Lists the columns of each `*` that covers an FTS5 table or a merged column.
pub(super) fn expand_stars(
    columns: &mut Vec<ResultColumn>,
    sources: &[Source],
    is_search: impl Fn(&Source) -> bool,
) -> Result<()> {
    let mut expanded = Vec::new();
    for column in std::mem::take(columns) {
        let only = match &column {
            ResultColumn::Star => None,
            ResultColumn::TableStar(name) => {
                let mut sources = sources.iter().filter(|source| is_search(source));
                let Some(found) = sources.find(|s| names::same(&s.name, name.as_str())) else {
                    expanded.push(column);
                    continue;
                };
                Some(std::slice::from_ref(found))
            }
            ResultColumn::Expr(..) => {
                expanded.push(column);
                continue;
            }
        };
        for source in only.unwrap_or(sources) {
            if !is_search(source) && source.merged.is_empty() {
                expanded.push(ResultColumn::TableStar(Name::exact(source.name.clone())));
                continue;
            }
            let all = source.columns.as_deref().ok_or_else(needs_on)?.iter();
            let shown = all.filter(|column| only.is_some() || !is_merged(source, &column.name));
            expanded.extend(shown.map(|column| {
                ResultColumn::Expr(qualified(&source.name, &column.name).into(), None)
            }));
        }
    }
    *columns = expanded;
    Ok(())
}

/// Writes USING and NATURAL as ON. There is one source for each table of the clause.
pub(super) fn spell_out(from: &mut FromClause, sources: &[Source]) -> Result<()> {
    for (at, join) in (1..).zip(&mut from.joins) {
        let right = &sources[at];
        let mut kind = match join.operator {
            JoinOperator::TypedJoin(Some(kind)) => kind,
            _ => JoinType::INNER,
        };
        let is_natural = kind.contains(JoinType::NATURAL);
        if !is_natural && right.merged.is_empty() {
            continue;
        }
        let has_unknown = sources[..=at].iter().any(|source| source.columns.is_none());
        if kind.contains(JoinType::RIGHT) || (is_natural && has_unknown) {
            return Err(needs_on());
        }
        let mut condition = Expr::Literal(Literal::Numeric("1".into()));
        for name in &right.merged {
            let mut left = sources[..at].iter();
            let left = left.find(|source| has_column(source, name));
            let left = left.or(sources.first().filter(|_| at == 1));
            let equal = Expr::binary(
                qualified(&left.ok_or_else(needs_on)?.name, name),
                Operator::Equals,
                qualified(&right.name, name),
            );
            condition = Expr::binary(condition, Operator::And, equal);
        }
        kind.remove(JoinType::NATURAL);
        join.operator = JoinOperator::TypedJoin(Some(kind).filter(|kind| !kind.is_empty()));
        join.constraint = Some(JoinConstraint::On(condition.into()));
    }
    Ok(())
}

/// True when a source is known to have this column.
pub(super) fn has_column(source: &Source, name: &str) -> bool {
    let mut columns = source.columns.as_deref().unwrap_or_default().iter();
    columns.any(|column| names::same(&column.name, name))
}

/// True when USING or NATURAL has merged this column with one to its left.
pub(super) fn is_merged(source: &Source, name: &str) -> bool {
    source.merged.iter().any(|merged| names::same(merged, name))
}

fn needs_on() -> Error {
    Error::sql("USING or NATURAL is not supported in this join with an FTS5 table; use ON")
}
