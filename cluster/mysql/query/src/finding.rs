//! Searches in the parser's tree.

use std::ops::ControlFlow;

use sqlparser::ast::{Expr, GroupByExpr, Query, Select, Visit, Visitor};

/// True if the test holds for an expression in this part. It also gets the number of queries around the expression.
pub fn any_expression(part: &impl Visit, test: &dyn Fn(&Expr, usize) -> bool) -> bool {
    part.visit(&mut Search { test, queries: 0 }).is_break()
}

pub(super) fn has_group_by(select: &Select) -> bool {
    !matches!(&select.group_by, GroupByExpr::Expressions(terms, _) if terms.is_empty())
}

/// One type for all searches, because the walk is compiled for each.
struct Search<'t> {
    test: &'t dyn Fn(&Expr, usize) -> bool,
    queries: usize,
}

impl Visitor for Search<'_> {
    type Break = ();

    fn pre_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.queries += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &Query) -> ControlFlow<()> {
        self.queries -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &Expr) -> ControlFlow<()> {
        match (self.test)(expr, self.queries) {
            true => ControlFlow::Break(()),
            false => ControlFlow::Continue(()),
        }
    }
}
