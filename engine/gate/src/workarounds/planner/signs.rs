//! Cheap signs that a rule may apply, so that most statements skip the rules.

use turso_parser::ast::*;

use super::membership::LONG_LIST;
use super::terms::unbracketed;
use crate::index_facts::keyed_column;
use crate::schema_facts::SchemaFacts;
use crate::workarounds::forms::{is_extreme, pair};

/// Whether a sign was seen.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Signs {
    seen: bool,
    has_select: bool,
}

impl Signs {
    pub fn any(self) -> bool {
        self.seen
    }

    pub fn expr(&mut self, expr: &Expr) {
        self.seen |= match expr {
            Expr::InSelect { .. }
            | Expr::Like {
                op: LikeOperator::Like | LikeOperator::Glob,
                not: false,
                ..
            } => true,
            Expr::InList { lhs, rhs, .. } => rhs.len() >= LONG_LIST || pair(lhs).is_some(),
            Expr::Parenthesized(_) => matches!(
                unbracketed(expr),
                Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
            ),
            Expr::Binary(left, Operator::And, right) => is_list(left) || is_list(right),
            Expr::Binary(left, operator, right)
                if *operator != Operator::Equals
                    && keyed_column(left).or(keyed_column(right)).is_some() =>
            {
                true
            }
            Expr::Binary(left, operator, _) => *operator == Operator::Or || pair(left).is_some(),
            Expr::FunctionCall { name, args, .. } => is_extreme(name, args.len()),
            _ => false,
        };
    }

    pub fn select(&mut self, select: &Select) {
        let is_page = select.limit.is_some() && !select.order_by.is_empty();
        let has_joins = matches!(&select.body.select, OneSelect::Select { from: Some(from), .. } if !from.joins.is_empty());
        let grouped = match &select.body.select {
            OneSelect::Select {
                group_by: Some(group),
                ..
            } => group.exprs.as_slice(),
            _ => &[],
        };
        let mut sorted = grouped
            .iter()
            .chain(select.order_by.iter().map(|it| &it.expr));
        self.seen |= sorted.any(|term| keyed_column(term).is_some());
        self.seen |= std::mem::replace(&mut self.has_select, true) || is_page || has_joins;
    }

    pub fn table(&mut self, name: &str, facts: &SchemaFacts) {
        self.seen |= facts.is_view(name)
            || facts
                .indexes_of(name)
                .any(|it| !it.without_nulls.is_empty());
    }
}

fn is_list(expr: &Expr) -> bool {
    matches!(unbracketed(expr), Expr::InList { not: false, .. })
}
