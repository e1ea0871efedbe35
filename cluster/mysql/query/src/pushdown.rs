//! Repeats the conditions on a subquery in FROM inside of it, in the [second plan](super::deferring) of a strict write.
//!
//! MySQL does so too, and therefore never computes the rows that they reject. Behind DISTINCT, UNION and groups a
//! failure cannot be deferred instead, because the value has a say in which rows there are.

use std::sync::Arc;

use sqlparser::ast::{Expr, JoinOperator, TableFactor, TableWithJoins};
use tidegate_mysql_schema::types::MysqlError;

use super::finding::any_expression;
use super::lookups::conjuncts;
use super::order::Sorted;
use super::scope::{Field, Pushed, Scope, Source};
use super::select::field;
use super::sql::{Sql, Trait};
use super::typed::{Output, Typed};
use super::{Scoped, Translator, Within};

type Rows = Result<(Sql, Vec<Output>), MysqlError>;

impl Translator<'_> {
    /// The tables of a statement with this WHERE.
    pub fn tables_under(
        &mut self,
        from: &[TableWithJoins],
        condition: Option<&Expr>,
    ) -> Result<Sql, MysqlError> {
        self.scope().pushable = self.pushable(from, condition);
        self.from(from)
    }

    /// See [`Scope::pushable`].
    fn pushable(
        &self,
        from: &[TableWithJoins],
        condition: Option<&Expr>,
    ) -> Option<(Arc<Expr>, usize)> {
        use JoinOperator as J;
        let condition = condition.filter(|_| self.defers())?;
        let mut sources = usize::MAX;
        for tables in from {
            let mut factors = tables
                .joins
                .iter()
                .map(|join| &join.relation)
                .chain([&tables.relation]);
            if factors.any(|it| matches!(it, TableFactor::NestedJoin { .. })) {
                return None;
            }
            for join in &tables.joins {
                match join.join_operator {
                    J::Join(_) | J::Inner(_) | J::CrossJoin(_) => {}
                    J::Left(_) | J::LeftOuter(_) => sources = 1,
                    _ => return None,
                }
            }
        }
        Some((Arc::new(condition.clone()), sources))
    }

    /// The next source of this SELECT, without rows that its WHERE rejects. A first translation tells its columns.
    pub(super) fn narrowed(&mut self, alias: &str, translate: impl Fn(&mut Self) -> Rows) -> Rows {
        let (sql, outputs) = translate(self)?;
        let before = self.sources().len();
        let Some((condition, _)) = self
            .scope()
            .pushable
            .clone()
            .filter(|(_, sources)| before < *sources && !sql.has(Trait::Random))
        else {
            return Ok((sql, outputs));
        };
        let (alias, fields) = (alias.to_owned(), outputs.into_iter().map(field).collect());
        self.pushing(
            Some(Arc::new(Pushed {
                condition,
                alias,
                fields,
            })),
            translate,
        )
    }

    /// Runs with this for each outermost SELECT.
    pub(super) fn pushing(
        &mut self,
        pushed: Option<Arc<Pushed>>,
        run: impl FnOnce(&mut Self) -> Rows,
    ) -> Rows {
        let outer = std::mem::replace(&mut self.statement.pushed, pushed);
        let done = run(self);
        self.statement.pushed = outer;
        done
    }

    /// Those terms that read only what this SELECT knows before it makes groups.
    pub(super) fn pushed_conditions(
        &mut self,
        outputs: &[Output],
        groups: &[Sorted],
    ) -> Vec<Typed> {
        let reads_all_rows =
            |(_, it): &Output| it.sql.has(Trait::Window) || it.aggregate && groups.is_empty();
        let pushed = self.scope().pushed.clone();
        let Some(pushed) = pushed
            .filter(|it| it.fields.len() == outputs.len() && !outputs.iter().any(reads_all_rows))
        else {
            return Vec::new();
        };
        let known = pushed
            .fields
            .iter()
            .zip(outputs)
            .filter(|(field, (_, own))| {
                (field.ty.family(), field.ty.kind.decimals) == (own.family(), own.kind.decimals)
                    && own.digits().is_none()
                    && (groups.is_empty() || groups.iter().any(|(term, _)| term.sql == own.sql))
            });
        let fields = known.map(|(field, (_, own))| Field {
            value: Some(own.operand()),
            is_deferred: false,
            ..field.clone()
        });
        let source = Source {
            alias: pushed.alias.clone(),
            table: String::new(),
            fields: fields.collect(),
        };
        let scope = Scope {
            sources: vec![source],
            ..Scope::default()
        };
        let terms = conjuncts(&pushed.condition).into_iter();
        // A term that names anything else does not translate.
        let terms = terms
            .filter(|term| !any_expression(*term, &|_, queries| queries > 0))
            .filter_map(|term| {
                self.seeing_only(vec![scope.clone()], |this| {
                    this.in_clause(Within::Where, |this| this.condition(term))
                })
                .ok()
            });
        terms
            .filter(|term| term.is_repeatable() && !term.aggregate)
            .collect()
    }
}
