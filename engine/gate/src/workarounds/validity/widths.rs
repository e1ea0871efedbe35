//! Row values, subqueries and the SELECTs of a compound must have as many columns as their place takes.

use turso_parser::ast::*;

use super::Check;
use crate::walk;
use crate::workarounds::forms::position;
use crate::workarounds::scope::Scope;

impl Check<'_, '_> {
    /// Checks the operands of one expression, without their own parts.
    pub(super) fn check_operands(&mut self, expr: &Expr) {
        let (compared, single): (Vec<&Expr>, Vec<&Expr>) = match expr {
            Expr::Binary(left, operator, right) if operator.is_comparison() => {
                (vec![left, right], vec![])
            }
            Expr::Between {
                lhs, start, end, ..
            } => (vec![lhs, start, end], vec![]),
            Expr::InList { lhs, rhs, .. } => (
                std::iter::once(lhs).chain(rhs).map(|it| &**it).collect(),
                vec![],
            ),
            Expr::InSelect { lhs, rhs, .. } => {
                if let (Some(wanted), Some(given)) = (self.width(lhs), self.width_of(rhs)) {
                    self.compare_columns(given, wanted);
                }
                return;
            }
            Expr::Case {
                base,
                when_then_pairs,
                else_expr,
            } => {
                let whens = base
                    .iter()
                    .chain(when_then_pairs.iter().map(|it| &it.0))
                    .map(|it| &**it);
                let thens = when_then_pairs
                    .iter()
                    .map(|it| &it.1)
                    .chain(else_expr)
                    .map(|it| &**it);
                match base {
                    Some(_) => (whens.collect(), thens.collect()),
                    None => (vec![], whens.chain(thens).collect()),
                }
            }
            Expr::Binary(left, _, right)
            | Expr::Like {
                lhs: left,
                rhs: right,
                ..
            } => (vec![], vec![left, right]),
            Expr::Parenthesized(members) if members.len() > 1 => {
                (vec![], members.iter().map(|it| &**it).collect())
            }
            Expr::Cast { expr: inner, .. }
            | Expr::IsNull(inner)
            | Expr::NotNull(inner)
            | Expr::Unary(_, inner) => (vec![], vec![inner]),
            Expr::FunctionCall {
                args, filter_over, ..
            } => {
                let args = args.iter().map(|it| &**it);
                (vec![], args.chain(terms_of(filter_over)).collect())
            }
            Expr::FunctionCallStar { filter_over, .. } => (vec![], terms_of(filter_over).collect()),
            _ => return,
        };
        single.into_iter().for_each(|it| self.expect_width(it, 1));
        if let Some(width) = compared.first().and_then(|it| self.width(it)) {
            compared[1..]
                .iter()
                .for_each(|it| self.expect_width(it, width));
        }
    }

    pub(super) fn expect_width(&mut self, expr: &Expr, wanted: usize) {
        match (self.width(expr), expr) {
            (Some(given), Expr::Subquery(_)) => self.compare_columns(given, wanted),
            (Some(given), _) if given != wanted => self.report("row value misused".into()),
            _ => {}
        }
    }

    pub(super) fn check_compound(&mut self, select: &Select) {
        let widths =
            Vec::from_iter(walk::cores_of(&select.body).map(|core| self.width_of_core(core)));
        let mut known = widths.iter().flatten();
        if known
            .next()
            .is_some_and(|first| known.any(|it| it != first))
        {
            self.report(
                "the SELECTs of a compound do not have the same number of result columns".into(),
            );
        }
        for (at, term) in select.order_by.iter().enumerate() {
            if let Some(position) = position(&term.expr) {
                self.check_position("ORDER", at, position, widths[0]);
            }
        }
    }

    pub(super) fn check_column_list(&mut self, table: &CommonTableExpr) {
        let (name, wanted) = (table.tbl_name.as_str(), table.columns.len());
        if let Some(given) = self
            .width_of(&table.select)
            .filter(|it| wanted > 0 && *it != wanted)
        {
            self.report(format!(
                "table {name} has {given} values for {wanted} columns"
            ));
        }
    }

    pub(super) fn check_position(
        &mut self,
        clause: &str,
        at: usize,
        position: i64,
        count: Option<usize>,
    ) {
        let Some(count) = count else {
            return;
        };
        if !usize::try_from(position).is_ok_and(|it| (1..=count).contains(&it)) {
            let term = at + 1;
            self.report(format!(
                "{clause} BY term out of range: term {term} should be between 1 and {count}"
            ));
        }
    }

    /// Returns the number of results of the innermost SELECT, if it is known.
    pub(super) fn count_of(&self, results: &[ResultColumn]) -> Option<usize> {
        let sources = self.scope.sources();
        let count = |result: &ResultColumn| match result {
            ResultColumn::Expr(..) => Some(1),
            _ if !self.knows_columns => None,
            ResultColumn::Star => Scope::star(sources).map(|it| it.len()),
            ResultColumn::TableStar(table) => {
                let named = sources
                    .iter()
                    .filter(|it| crate::names::same(&it.name, table.as_str()));
                named.map(|it| Some(it.columns.as_ref()?.len())).sum()
            }
        };
        results.iter().map(count).sum()
    }

    fn compare_columns(&mut self, given: usize, wanted: usize) {
        if given != wanted {
            self.report(format!(
                "sub-select returns {given} columns - expected {wanted}"
            ));
        }
    }

    fn width(&mut self, expr: &Expr) -> Option<usize> {
        match expr {
            Expr::Parenthesized(values) if values.len() == 1 => self.width(&values[0]),
            Expr::Parenthesized(values) => Some(values.len()),
            Expr::Collate(inner, _) => self.width(inner),
            Expr::Subquery(query) => self.width_of(query),
            _ => Some(1),
        }
    }

    fn width_of(&mut self, select: &Select) -> Option<usize> {
        let mark = self.scope.with_tables();
        self.scope.add_with_tables(select.with.as_ref());
        let width = self.width_of_core(&select.body.select);
        self.scope.forget(mark);
        width
    }

    fn width_of_core(&mut self, core: &OneSelect) -> Option<usize> {
        let (columns, from) = match core {
            OneSelect::Values(rows) => return rows.first().map(Vec::len),
            OneSelect::Select { columns, from, .. } => (columns, from),
        };
        if columns
            .iter()
            .all(|it| matches!(it, ResultColumn::Expr(..)))
        {
            return Some(columns.len());
        }
        let sources = self.scope.sources_of(from.as_ref()?);
        self.scope.push(sources);
        let width = self.count_of(columns);
        self.scope.pop();
        width
    }
}

/// Returns the condition of a call's FILTER, and the terms of its window.
fn terms_of(tail: &FunctionTail) -> impl Iterator<Item = &Expr> {
    let window = tail.over_clause.iter().filter_map(|over| match &**over {
        Over::Window(window) => Some(window),
        Over::Name(_) => None,
    });
    let terms = window.flat_map(|it| {
        it.partition_by
            .iter()
            .chain(it.order_by.iter().map(|it| &it.expr))
    });
    tail.filter_clause.iter().chain(terms).map(|it| &**it)
}
