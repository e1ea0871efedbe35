//! Cheap signs that a rule may apply, so that most statements skip the rules.

use turso_parser::ast::*;

use super::membership::LONG_LIST;
use super::terms::unbracketed;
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
            Expr::InSelect { .. } => true,
            Expr::InList { lhs, rhs, .. } => rhs.len() >= LONG_LIST || pair(lhs).is_some(),
            Expr::Parenthesized(_) => matches!(
                unbracketed(expr),
                Expr::Id(_) | Expr::Qualified(..) | Expr::DoublyQualified(..)
            ),
            Expr::Binary(left, operator, _) => *operator == Operator::Or || pair(left).is_some(),
            Expr::FunctionCall { name, args, .. } => is_extreme(name, args.len()),
            _ => false,
        };
    }

    pub fn select(&mut self, select: &Select) {
        let is_page = select.limit.is_some() && !select.order_by.is_empty();
        self.seen |= std::mem::replace(&mut self.has_select, true) || is_page;
    }

    pub fn table(&mut self, name: &str, facts: &SchemaFacts) {
        self.seen |= facts.is_view(name)
            || facts
                .indexes_of(name)
                .any(|it| !it.without_nulls.is_empty());
    }
}
