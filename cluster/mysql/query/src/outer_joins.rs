//! `x LEFT JOIN (a JOIN b ON p) ON q`, as libraries write a relation of many to many.
//!
//! The engine has no brackets in FROM, and a subquery there would hide the indexes. So each table gets a LEFT JOIN of
//! its own, which takes a row only if the tables behind it have rows to go with it.

use sqlparser::ast::{BinaryOperator, Expr, JoinConstraint, JoinOperator, TableWithJoins};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::joins::Kind;
use super::scope::row_id;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Bond;
use super::{Scoped, Translator, Within};

impl Translator<'_> {
    /// All joins of `inner` are inner ones.
    pub(super) fn left_join_of_several(
        &mut self,
        inner: &TableWithJoins,
        on: &JoinConstraint,
    ) -> Result<Sql, MysqlError> {
        let first = self.sources().len();
        let (mut tables, mut conditions) = (vec![self.factor(&inner.relation)?], Vec::new());
        self.note_outer(Kind::Left, first);
        for join in &inner.joins {
            tables.push(self.factor(&join.relation)?);
            self.note_outer(Kind::Left, first);
            if let JoinOperator::Join(on) | JoinOperator::Inner(on) | JoinOperator::CrossJoin(on) =
                &join.join_operator
            {
                conditions.extend(self.terms_of(on)?);
            }
        }
        conditions.extend(self.terms_of(on)?);
        let sources = &self.sources()[first..];
        let table = self
            .context
            .definitions
            .table(&sources[0].table)
            .ok_or_else(unsupported)?;
        let has_first = compose(
            "{}.{} IS NOT NULL",
            &[&names::quote(&sources[0].alias), &row_id(table)],
        );
        self.spend(
            tables.len()
                * (tables.iter().chain(&conditions))
                    .map(Sql::len)
                    .sum::<usize>(),
        )?;
        if tables
            .iter()
            .chain(&conditions)
            .any(|sql| sql.has(Trait::Random))
        {
            return Err(unsupported());
        }
        // Each condition with the last of the tables that it names.
        let last_named = |sql: &Sql| {
            sources
                .iter()
                .rposition(|source| sql.reads_column_of(&source.alias))
        };
        let conditions = Vec::from_iter(
            conditions
                .iter()
                .map(|sql| (last_named(sql).unwrap_or(0), sql)),
        );
        let all_of = |is_wanted: &dyn Fn(usize) -> bool| {
            let wanted = conditions.iter().filter(|(last, _)| is_wanted(*last));
            Sql::from_iter(wanted.map(|(_, sql)| compose("{sql} AND ", &[&sql])))
        };
        let mut sql = Sql::EMPTY;
        for (at, table) in tables.iter().enumerate() {
            sql += compose(
                " LEFT JOIN {table} ON {}",
                &[&table, &all_of(&|last| last == at)],
            );
            sql += if at == 0 {
                Sql::number(1)
            } else {
                has_first.clone()
            };
            if at + 1 < tables.len() {
                let (later, theirs) = (tables[at + 1..].joined(", "), all_of(&|last| last > at));
                sql += compose(
                    " AND EXISTS (SELECT 1 FROM {later} WHERE {theirs}1)",
                    &[&later, &theirs],
                );
            }
        }
        Ok(sql)
    }

    /// The conditions that an ON joins with AND.
    fn terms_of(&mut self, on: &JoinConstraint) -> Result<Vec<Sql>, MysqlError> {
        let mut open = match on {
            JoinConstraint::On(condition) => vec![condition],
            JoinConstraint::None => Vec::new(),
            _ => return Err(unsupported()),
        };
        let mut terms = Vec::new();
        while let Some(next) = open.pop() {
            match next {
                Expr::Nested(inner) => open.push(inner),
                Expr::BinaryOp {
                    left,
                    op: BinaryOperator::And,
                    right,
                } => open.extend([&**right, &**left]),
                term => terms.push(
                    self.in_clause(Within::On, |this| this.condition(term))?
                        .within(Bond::And),
                ),
            }
        }
        Ok(terms)
    }
}

fn unsupported() -> MysqlError {
    MysqlError::unsupported(
        "LEFT JOIN of tables in brackets with USING, a random value, or a view or subquery first",
    )
}
