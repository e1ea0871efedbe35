//! Joins, and the columns that they show.

use sqlparser::ast::{
    Join, JoinConstraint, JoinOperator, LimitClause, Query, SetExpr, TableFactor, TableWithJoins,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::{MysqlError, flags};
use tidegate_sql::names;

use super::finding::has_group_by;
use super::rows::{as_operand, column_of};
use super::scope::{Field, Place, Source};
use super::select::field;
use super::sql::{Joined, Sql, Trait};
use super::typed::Bond;
use super::{Scoped, Translator, Within};

const ON: &str = " ON ";
const BEHIND_OUTER_JOIN: &str = " JOIN (SELECT 1) ON ";

/// One side of a join.
struct Side {
    sql: Sql,
    /// The place of its first table among the sources.
    first: usize,
    /// In the order of `*`.
    columns: Vec<Place>,
    /// What to write behind it, as the right side of an inner join, before the condition of that join.
    before_condition: &'static str,
    /// It has a RIGHT JOIN, which to the engine takes all that is written before it for its left side.
    has_right_join: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Inner,
    Left,
    Right,
}

impl Translator<'_> {
    /// Writes FROM, and lets the innermost scope see what is in it.
    pub fn from(&mut self, from: &[TableWithJoins]) -> Result<Sql, MysqlError> {
        let mut sides = Vec::with_capacity(from.len());
        for tables in from {
            let mut side = self.side(tables)?;
            self.scope().star.append(&mut side.columns);
            sides.push(side);
        }
        // To the engine a comma binds as a join does. MySQL's binds less.
        sides.sort_by_key(|side| !side.has_right_join);
        if sides.iter().skip(1).any(|side| side.has_right_join) {
            return Err(MysqlError::unsupported(
                "RIGHT JOIN on both sides of a comma",
            ));
        }
        Ok(Vec::from_iter(sides.into_iter().map(|side| side.sql)).joined(", "))
    }

    /// The columns on the optional side of an outer join may be NULL. Its right table is the last one.
    pub(super) fn note_outer(&mut self, kind: Kind, first: usize) {
        let optional = match (kind, self.scope().sources[first..].split_last_mut()) {
            (Kind::Left, Some((last, _))) => std::slice::from_mut(last),
            (Kind::Right, Some((_, before))) => before,
            _ => return,
        };
        for field in optional.iter_mut().flat_map(|source| &mut source.fields) {
            field.ty.kind.flags &= !flags::NOT_NULL;
        }
    }

    fn side(&mut self, tables: &TableWithJoins) -> Result<Side, MysqlError> {
        let mut side = self.operand_of_join(&tables.relation)?;
        for join in &tables.joins {
            side = self.join(side, join)?;
        }
        Ok(side)
    }

    fn operand_of_join(&mut self, factor: &TableFactor) -> Result<Side, MysqlError> {
        if let Some(inner) = in_brackets(factor) {
            return self.side(inner);
        }
        let (first, sql) = (self.sources().len(), self.factor(factor)?);
        Ok(Side {
            sql,
            first,
            columns: self.columns_from(first),
            before_condition: ON,
            has_right_join: false,
        })
    }

    fn columns_from(&self, first: usize) -> Vec<Place> {
        let sources = self.sources().iter().enumerate().skip(first);
        let all =
            sources.flat_map(|(at, source)| (0..source.fields.len()).map(move |field| (at, field)));
        all.collect()
    }

    fn join(&mut self, mut left: Side, join: &Join) -> Result<Side, MysqlError> {
        let (kind, constraint) = kind_of(join)?;
        let inner = in_brackets(&join.relation);
        let first = self.sources().len();
        let whole = match (kind, inner) {
            (Kind::Left, Some(inner)) => Some(self.left_join_of_several(inner, constraint)?),
            (Kind::Right, Some(_)) => return Err(unsupported_brackets()),
            (Kind::Left, None) => self.lateral(&join.relation, constraint)?,
            _ => None,
        };
        if let Some(sql) = whole {
            left.columns.extend(self.columns_from(first));
            return Ok(Side {
                sql: left.sql + sql,
                before_condition: BEHIND_OUTER_JOIN,
                ..left
            });
        }
        let right = self.operand_of_join(&join.relation)?;
        if right.has_right_join {
            return Err(unsupported_brackets());
        }
        self.note_outer(kind, left.first);
        self.spend(left.columns.len() + right.columns.len())?;
        let (on, columns) = self.constraint(kind, constraint, &left, &right)?;
        let word = match kind {
            Kind::Inner => " JOIN ",
            Kind::Left => " LEFT JOIN ",
            Kind::Right => " RIGHT JOIN ",
        };
        // Brackets mean nothing behind an inner join. Its ON may name all of their tables, so it goes to the end.
        let before_condition = match (kind, &on) {
            (Kind::Inner, Some(_)) => " AND ",
            (Kind::Inner, None) => right.before_condition,
            _ => BEHIND_OUTER_JOIN,
        };
        let on = on.map(|on| Sql::fixed(right.before_condition) + on);
        Ok(Side {
            sql: left.sql + word + right.sql + on.unwrap_or_default(),
            first: left.first,
            columns,
            before_condition,
            has_right_join: left.has_right_join || kind == Kind::Right,
        })
    }

    /// The condition of a join, and its columns.
    fn constraint(
        &mut self,
        kind: Kind,
        constraint: &JoinConstraint,
        left: &Side,
        right: &Side,
    ) -> Result<(Option<Sql>, Vec<Place>), MysqlError> {
        // The side that keeps all its rows gives the value of a common column, and comes first.
        let (kept, other) = match kind {
            Kind::Right => (&right.columns, &left.columns),
            Kind::Inner | Kind::Left => (&left.columns, &right.columns),
        };
        let all = || [left.columns.as_slice(), &right.columns].concat();
        let common = match constraint {
            JoinConstraint::None => return Ok((None, all())),
            JoinConstraint::On(condition) => {
                self.scope().joined_from = left.first;
                let condition = self.in_clause(Within::On, |this| this.whole_condition(condition));
                self.scope().joined_from = 0;
                return Ok((Some(condition?.within(Bond::And)), all()));
            }
            JoinConstraint::Using(columns) => columns.iter().map(bare).collect(),
            JoinConstraint::Natural => {
                self.spend(kept.len().saturating_mul(other.len()))?;
                let is_listed = |at: Place| !self.field_at(at).is_invisible;
                let names = kept
                    .iter()
                    .filter(|at| is_listed(**at))
                    .map(|at| &self.field_at(*at).name);
                let common = names.filter(|name| {
                    self.named_among(other, name)
                        .is_ok_and(|at| at.is_some_and(is_listed))
                });
                Vec::from_iter(common.cloned())
            }
            JoinConstraint::UsingAlias(..) => return Err(MysqlError::unsupported("USING … AS")),
        };
        let (mut tests, mut shared) = (Vec::new(), Vec::new());
        for name in &common {
            self.spend(kept.len() + other.len())?;
            // The parser reads `a JOIN b JOIN c USING (x)` as `a JOIN (b JOIN c USING (x))`, and x may be in a.
            let mut earlier = self.columns_from(0);
            earlier.retain(|at| at.0 < left.first && !self.field_at(*at).merged);
            self.spend(earlier.len())?;
            let own = match self.named_among(kept, name)? {
                None if kind != Kind::Right => self.named_among(&earlier, name)?,
                own => own,
            };
            let found = own.zip(self.named_among(other, name)?);
            let (own, twin) = found.ok_or_else(|| self.unknown_column(name))?;
            let [a, b] = [own.min(twin), own.max(twin)]
                .map(|at| self.sources()[at.0].typed(self.field_at(at)));
            tests.push(self.compare(&a, "=", &b)?.sql);
            self.scope().sources[twin.0].fields[twin.1].merged = true;
            shared.push(own);
        }
        let shown = kept
            .iter()
            .chain(other)
            .filter(|at| !self.field_at(**at).merged);
        let mut columns = Vec::from_iter(shown.copied());
        columns.sort_by_key(|at| !shared.contains(at));
        Ok(((!tests.is_empty()).then(|| tests.joined(" AND ")), columns))
    }

    fn field_at(&self, (source, field): Place) -> &Field {
        &self.sources()[source].fields[field]
    }

    fn named_among(&self, columns: &[Place], name: &str) -> Result<Option<Place>, MysqlError> {
        let mut found = columns
            .iter()
            .filter(|at| names::same(&self.field_at(**at).name, name));
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => {
                let message = format!("Column '{name}' in from clause is ambiguous");
                Err(MysqlError::of(errors::NON_UNIQ, message))
            }
            (only, _) => Ok(only.copied()),
        }
    }

    /// `LEFT JOIN LATERAL (query) ON TRUE` for a query of at most one row: each column is a scalar subquery.
    fn lateral(
        &mut self,
        factor: &TableFactor,
        on: &JoinConstraint,
    ) -> Result<Option<Sql>, MysqlError> {
        let TableFactor::Derived {
            lateral: true,
            subquery,
            alias: Some(alias),
            sample: None,
        } = factor
        else {
            return Ok(None);
        };
        let is_always = match on {
            JoinConstraint::On(on) => self.condition(on)?.sql.as_number() == Some("1"),
            _ => false,
        };
        if !is_always || !alias.columns.is_empty() {
            return Ok(None);
        }
        let (sql, outputs) = self.naming(super::scope::Naming::Subquery, |this| {
            this.in_clause(Within::FieldList, |this| this.query(subquery, true))
        })?;
        let is_aggregated = outputs.iter().any(|(_, value)| value.aggregate);
        let (sql, fields) = (
            as_operand(subquery, sql),
            Vec::from_iter(outputs.into_iter().map(field)),
        );
        if sql.has(Trait::Random) || !has_one_row_at_most(subquery, is_aggregated) {
            return Ok(None);
        }
        self.spend(sql.len() * fields.len())?;
        let (count, name) = (fields.len(), &alias.name.value);
        let fields = fields.into_iter().enumerate().map(|(at, mut field)| {
            field.ty.kind.flags &= !flags::NOT_NULL;
            field.value = Some(column_of(&sql, at, count));
            field
        });
        self.see(Source {
            alias: name.clone(),
            table: String::new(),
            fields: fields.collect(),
        })?;
        Ok(Some(Sql::EMPTY))
    }
}

pub(super) fn kind_of(join: &Join) -> Result<(Kind, &JoinConstraint), MysqlError> {
    use JoinOperator as J;
    Ok(match &join.join_operator {
        J::Join(on) | J::Inner(on) | J::StraightJoin(on) | J::CrossJoin(on) => (Kind::Inner, on),
        J::Left(on) | J::LeftOuter(on) => (Kind::Left, on),
        J::Right(on) | J::RightOuter(on) => (Kind::Right, on),
        _ => return Err(MysqlError::unsupported("this join")),
    })
}

pub(super) fn in_brackets(factor: &TableFactor) -> Option<&TableWithJoins> {
    match factor {
        TableFactor::NestedJoin {
            table_with_joins,
            alias: None,
        } => Some(table_with_joins),
        _ => None,
    }
}

pub(super) fn unsupported_brackets() -> MysqlError {
    MysqlError::unsupported("RIGHT JOIN of or inside parentheses (write it as a LEFT JOIN)")
}

/// True with LIMIT 1, without FROM, for aggregates without groups, and for a SELECT of one subquery that has LIMIT 1.
fn has_one_row_at_most(query: &Query, is_aggregated: bool) -> bool {
    if let Some(LimitClause::LimitOffset {
        limit: Some(count), ..
    }) = &query.limit_clause
        && Translator::constant_number(count) == Some(1)
    {
        return true;
    }
    let SetExpr::Select(select) = query.body.as_ref() else {
        return false;
    };
    match select.from.as_slice() {
        [] => true,
        _ if is_aggregated && !has_group_by(select) => true,
        [
            TableWithJoins {
                relation: TableFactor::Derived { subquery, .. },
                joins,
            },
        ] => joins.is_empty() && has_one_row_at_most(subquery, false),
        _ => false,
    }
}
