//! `a = b` beside `b = a`, where the two columns have different collations.
//!
//! The left column decides the collation, so these are two conditions. The engine takes them for one: it reads either
//! from an index or a GROUP BY that has the other, and lifts it out of an OR. `a BETWEEN b AND b` means the first alone.

use turso_parser::ast::*;

use super::forms::bare;
use super::scope::Scope;

/// The equalities that a statement has kept so far, with the frame, source and name of each column.
#[derive(Default)]
pub(super) struct Equalities(Vec<[(usize, usize, String); 2]>);

impl Equalities {
    /// Rewrites an expression after its parts. An equality that joins two tables stays, unless its mirror image has.
    pub fn fix(&mut self, expr: &mut Expr, scope: &mut Scope<'_>) -> bool {
        let Expr::Binary(left, operator @ (Operator::Equals | Operator::NotEquals), right) = expr
        else {
            return false;
        };
        let (Some(first), Some(second)) = (scope.column(bare(left)), scope.column(bare(right)))
        else {
            return false;
        };
        if scope.kind_of(left).collation == scope.kind_of(right).collation {
            return false;
        }
        let is_one_row = (first.frame, first.source) == (second.frame, second.source);
        let [own, other] = [first, second].map(|it| (it.frame, it.source, it.column.name));
        if !is_one_row && !self.0.contains(&[other.clone(), own.clone()]) {
            self.0.push([own, other]);
            return false;
        }
        let (is_negated, bound) = (*operator == Operator::NotEquals, (**right).clone());
        let between = Expr::between((**left).clone(), is_negated, bound.clone(), bound);
        *expr = Expr::Parenthesized(vec![between.into()]);
        true
    }
}
