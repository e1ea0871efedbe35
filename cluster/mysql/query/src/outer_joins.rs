//! `x LEFT JOIN (a JOIN b ON p LEFT JOIN c ON r) ON q`, as libraries write the relations of a relation.
//!
//! The engine has no brackets in FROM, and a subquery there would hide the indexes. So each table gets a LEFT JOIN of
//! its own, which takes a row only if the tables behind it have rows to go with it. The tables of an outer join in the
//! brackets decide on no row, and follow the others.

use sqlparser::ast::{JoinConstraint, TableFactor, TableWithJoins};
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::joins::{Kind, in_brackets, kind_of, unsupported_brackets};
use super::lookups::conjuncts;
use super::scope::row_id;
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::Bond;
use super::{Scoped, Translator, Within};

/// The optional side of a LEFT JOIN.
#[derive(Default)]
struct Optional {
    /// The tables of its inner joins, each with its place among the sources.
    tables: Vec<(usize, Sql)>,
    /// The terms of its own ON, and of those joins.
    conditions: Vec<Sql>,
    /// The optional sides of its LEFT JOINs.
    further: Vec<Optional>,
}

impl Translator<'_> {
    pub(super) fn left_join_of_several(
        &mut self,
        inner: &TableWithJoins,
        on: &JoinConstraint,
    ) -> Result<Sql, MysqlError> {
        let mut side = Optional::default();
        self.gather_joins(inner, &mut side)?;
        side.conditions.extend(self.terms_of(on)?);
        self.left_joins(&side, &Sql::number(1))
    }

    fn gather_joins(
        &mut self,
        joined: &TableWithJoins,
        side: &mut Optional,
    ) -> Result<(), MysqlError> {
        self.gather(&joined.relation, side)?;
        for join in &joined.joins {
            let (kind, on) = kind_of(join)?;
            let mut further = Optional::default();
            let into = match kind {
                Kind::Inner => &mut *side,
                Kind::Left => &mut further,
                Kind::Right => return Err(unsupported_brackets()),
            };
            self.gather(&join.relation, into)?;
            into.conditions.extend(self.terms_of(on)?);
            side.further.extend((kind == Kind::Left).then_some(further));
        }
        Ok(())
    }

    fn gather(&mut self, factor: &TableFactor, side: &mut Optional) -> Result<(), MysqlError> {
        if let Some(inner) = in_brackets(factor) {
            return self.gather_joins(inner, side);
        }
        let at = self.sources().len();
        side.tables.push((at, self.factor(factor)?));
        self.note_outer(Kind::Left, at);
        Ok(())
    }

    /// Writes the joins of a side, which has no row unless the condition `is_reached` holds.
    fn left_joins(&self, side: &Optional, is_reached: &Sql) -> Result<Sql, MysqlError> {
        let Optional {
            tables,
            conditions,
            further,
        } = side;
        let alias = |at: usize| &self.sources()[at].alias;
        let all = || tables.iter().map(|it| &it.1).chain(conditions);
        self.spend(tables.len() * all().map(Sql::len).sum::<usize>())?;
        let mut open = Vec::from_iter(further);
        while let Some(later) = open.pop() {
            let is_read = |(at, _): &(usize, Sql)| all().any(|it| it.reads_column_of(alias(*at)));
            if later.tables.iter().any(is_read) {
                return Err(unsupported(
                    "an ON that reads the optional table of an outer join in them",
                ));
            }
            open.extend(&later.further);
        }
        if tables.len() > 1 && all().any(|sql| sql.has(Trait::Random)) {
            return Err(unsupported("a random value"));
        }
        let has_first = || {
            let source = &self.sources()[tables[0].0];
            let table = self.context.definitions.table(&source.table);
            let table = table.ok_or_else(|| unsupported("a view or a subquery first"))?;
            let row = [names::quote(&source.alias), row_id(table).to_owned()];
            Ok::<_, MysqlError>(compose("{}.{} IS NOT NULL", &[&row[0], &row[1]]))
        };
        // A condition belongs to the last of the tables that it names.
        let last_named = |sql: &Sql| {
            tables
                .iter()
                .rposition(|it| sql.reads_column_of(alias(it.0)))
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
        for (at, (_, table)) in tables.iter().enumerate() {
            let guard = if at == 0 {
                is_reached.clone()
            } else {
                has_first()?
            };
            sql += compose(
                " LEFT JOIN {} ON {}{}",
                &[table, &all_of(&|last| last == at), &guard],
            );
            if at + 1 < tables.len() {
                let later = Vec::from_iter(tables[at + 1..].iter().map(|it| it.1.clone()));
                sql += compose(
                    " AND EXISTS (SELECT 1 FROM {} WHERE {}1)",
                    &[&later.joined(", "), &all_of(&|last| last > at)],
                );
            }
        }
        for later in further {
            sql += self.left_joins(later, &has_first()?)?;
        }
        Ok(sql)
    }

    /// The conditions that an ON joins with AND.
    fn terms_of(&mut self, on: &JoinConstraint) -> Result<Vec<Sql>, MysqlError> {
        let terms = match on {
            JoinConstraint::On(condition) => conjuncts(condition),
            JoinConstraint::None => Vec::new(),
            _ => return Err(unsupported("USING or NATURAL")),
        };
        let term = |term| {
            Ok(self
                .in_clause(Within::On, |this| this.condition(term))?
                .within(Bond::And))
        };
        terms.into_iter().map(term).collect()
    }
}

fn unsupported(what: &str) -> MysqlError {
    MysqlError::unsupported(&format!("LEFT JOIN of tables in parentheses with {what}"))
}
