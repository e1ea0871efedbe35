//! ORDER BY and LIMIT.

use sqlparser::ast::{Expr, LimitClause, OrderBy, OrderByExpr, OrderByKind, Value};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_mysql_values::moments::may_lack_fraction;

use super::aggregates::is_descending;
use super::naming::operand;
use super::sql::{Joined, Sql, compose};
use super::typed::{Bond, Output, Shape, Typed};
use super::{Scoped, Translator, Within, padding};

/// Two counts up to this have a sum within 64 bits.
const HALF: i64 = i64::MAX / 2;

/// A value to sort by, and whether in descending order.
pub type Sorted = (Typed, bool);

impl Translator<'_> {
    /// The values behind ORDER BY.
    pub(super) fn order_by(
        &mut self,
        order: &OrderBy,
        outputs: &[Output],
    ) -> Result<Vec<Sorted>, MysqlError> {
        let terms = order_terms(order)?;
        let mut parts = Vec::with_capacity(terms.len());
        for term in terms {
            let typed = match self.output_named_by(&term.expr, outputs, Within::OrderBy)? {
                Some(typed) => typed,
                None if Self::constant_number(&term.expr).is_some() => continue,
                None => {
                    self.scope().aliases_first = is_name(&term.expr);
                    self.in_clause(Within::OrderBy, |this| this.expression(&term.expr))?
                }
            };
            if typed.class == Class::Null {
                continue;
            }
            self.spend(typed.size())?;
            parts.push((typed, is_descending(term)));
        }
        Ok(parts)
    }

    /// Returns the result column whose position a term of ORDER BY or GROUP BY is. Other terms give `None`.
    pub fn output_named_by(
        &mut self,
        term: &Expr,
        outputs: &[Output],
        clause: Within,
    ) -> Result<Option<Typed>, MysqlError> {
        let is_number =
            matches!(operand(term), Expr::Value(it) if matches!(it.value, Value::Number(..)));
        let position = Self::constant_number(term).filter(|_| is_number);
        let Some(position) = position.and_then(|at| usize::try_from(at).ok()) else {
            return Ok(None);
        };
        match position.checked_sub(1).and_then(|at| outputs.get(at)) {
            Some((_, typed)) => Ok(Some(typed.clone())),
            None => self.in_clause(clause, |it| Err(it.unknown_column(&position.to_string()))),
        }
    }

    /// ` ORDER BY …` or nothing, and the conditions that it needs in WHERE.
    pub fn order_clause(&self, order: &[Sorted]) -> (Sql, Vec<Typed>) {
        let mut expected = Vec::new();
        let text = order_text(order, |at, typed| match typed.class {
            _ if let Some(mark) = self.sorted_mark(typed) => match self.follows_index(typed) {
                true => {
                    expected.push(padding::expectation(typed, &mark));
                    padding::stored(typed)
                }
                false => self.sort_key(typed),
            },
            _ if let Some(key) = typed.own_key() => key,
            Class::Json if !self.site.is_in_schema => typed.json_key(),
            // Equal instants are neighbours in both forms.
            Class::Moment if at + 1 == order.len() && self.is_indexed(typed) => {
                term(typed).bare().clone()
            }
            Class::Text | Class::Moment if self.trusts_index(typed) => {
                expected.extend(self.expectation(typed));
                term(typed)
            }
            _ => self.sort_key(typed),
        });
        (text, expected)
    }

    /// What a value is sorted by.
    pub(super) fn sort_key(&self, typed: &Typed) -> Sql {
        let typed = &*self.among_rows(typed);
        match typed.class {
            _ if let Some(mark) = self.sorted_mark(typed) => padding::call("key", typed, &mark),
            _ if let Some(key) = typed.own_key() => key,
            // An ENUM is sorted by the order of its members.
            _ if typed.members.is_some() => typed.number(),
            Class::Bytes => typed.blob(),
            _ if typed.needs_folding() || may_lack_fraction(typed) => typed.identity(),
            _ => term(typed),
        }
    }

    /// For an order by a binary column with an index: a query for the numbers of the rows that can be among the first
    /// `count`. The index holds NULLs, texts and blobs apart, each in order, so it gives the first of each. So it
    /// does for the members of an ENUM.
    pub fn first_of_each_form(
        &self,
        rows: &Sql,
        condition: Option<&Typed>,
        order: &[Sorted],
        count: &Sql,
    ) -> Option<Sql> {
        if let ([(first, _), rest @ ..], None) = (order, condition)
            && let Some(ranges) = self.ranges_of_members(first)
            && rest.iter().all(|(typed, _)| typed.is_repeatable())
        {
            let rest = order_text(rest, |_, typed| self.sort_key(typed));
            let each = ranges.iter().map(|range| {
                compose(
                    "SELECT * FROM ({} WHERE {}{} LIMIT {})",
                    &[rows, range, &rest, count],
                )
            });
            return Some(Vec::from_iter(each).joined(" UNION ALL "));
        }
        let is_split = |typed: &Typed| {
            typed.class == Class::Bytes && self.is_indexed(typed) && typed.sql.as_stored().is_none()
        };
        let (column, _) = order.iter().find(|(typed, _)| is_split(typed))?;
        let values = order.iter().map(|(typed, _)| typed);
        if !values.chain(condition).all(Typed::is_repeatable) {
            return None;
        }
        let mut conditions = Vec::from_iter(condition.cloned());
        let order = order_text(order, |_, typed| match typed.class {
            _ if typed.sql == column.sql => column.sql.clone(),
            _ if self.sorted_mark(typed).is_some() => self.sort_key(typed),
            _ if let Some(key) = typed.own_key() => key,
            Class::Text | Class::Moment if self.trusts_index(typed) => {
                conditions.extend(self.expectation(typed));
                term(typed)
            }
            _ => self.sort_key(typed),
        });
        let condition = Sql::from_iter(conditions.iter().map(|c| c.within(Bond::And) + " AND "));
        let forms = ["IS NULL", "< x''", ">= x''"].map(|form| {
            let column = &column.sql;
            compose(
                "SELECT * FROM ({rows} WHERE {condition}{column} {form}{order} LIMIT {count})",
                &[&rows, &condition, &column, &form, &order, &count],
            )
        });
        Some(forms.joined(" UNION ALL "))
    }

    /// What rows with a value are grouped by. What that needs in WHERE is added to `conditions`.
    pub(super) fn group_key(&self, typed: &Typed, conditions: &mut Vec<Typed>) -> Sql {
        let typed = &*self.among_rows(typed);
        if let Some(key) = typed.own_key() {
            return key;
        }
        let is_at_risk = self.is_folded(typed) || may_lack_fraction(typed);
        if is_at_risk
            && self.trusts_index(typed)
            && let Some(expected) = self.expectation(typed)
        {
            conditions.push(expected);
            return term(typed);
        }
        match self.is_folded(typed) {
            // The engine finds a column of the select list by its term.
            true if typed.origin.is_some() => compose("{}, {}", &[&typed.folded(), &term(typed)]),
            true => typed.folded(),
            false if may_lack_fraction(typed) => typed.identity(),
            false => term(typed),
        }
    }

    /// True for text that has to be told apart behind a NUL. A unique key holds no two texts that differ only there.
    pub(super) fn is_folded(&self, typed: &Typed) -> bool {
        typed.needs_folding() && !self.is_unique(typed)
    }

    /// How many rows a LIMIT reaches, with those that it skips.
    pub(super) fn rows_reached(&mut self, limit: &LimitClause) -> Result<Sql, MysqlError> {
        let (count, offset) = self.count_and_offset(limit)?;
        Ok(match offset {
            Some(offset) if count.as_number() != Some("-1") => compose(
                "min({count}, {HALF}) + min({offset}, {HALF})",
                &[&count, &HALF, &offset],
            ),
            _ => count,
        })
    }

    pub(super) fn limit(&mut self, limit: &LimitClause) -> Result<Sql, MysqlError> {
        Ok(match self.count_and_offset(limit)? {
            (count, None) => compose(" LIMIT {count}", &[&count]),
            (count, Some(offset)) => compose(" LIMIT {count} OFFSET {offset}", &[&count, &offset]),
        })
    }

    fn count_and_offset(&mut self, limit: &LimitClause) -> Result<(Sql, Option<Sql>), MysqlError> {
        let (count, offset) = match limit {
            LimitClause::OffsetCommaLimit { offset, limit } => (Some(limit), Some(offset)),
            LimitClause::LimitOffset {
                limit,
                offset,
                limit_by,
            } if limit_by.is_empty() => {
                (limit.as_ref(), offset.as_ref().map(|offset| &offset.value))
            }
            LimitClause::LimitOffset { .. } => return Err(MysqlError::unsupported("LIMIT BY")),
        };
        let count = count.map_or(Ok(Sql::number(-1)), |count| self.row_count(count))?;
        Ok((
            count,
            offset.map(|offset| self.row_count(offset)).transpose()?,
        ))
    }

    /// A number of LIMIT or OFFSET.
    pub fn row_count(&mut self, count: &Expr) -> Result<Sql, MysqlError> {
        // 18446744073709551615 means all.
        let number = tidegate_mysql_schema::definition::constant_of(count);
        if number.is_some_and(|n| n.parse::<u64>().is_ok_and(|n| i64::try_from(n).is_err())) {
            return Ok(Sql::number(-1));
        }
        let typed = self.expression(count)?;
        Ok(match typed.shape {
            Shape::Given(given) | Shape::Number(given) => self.bind(Parameter::Number(given)),
            Shape::Constant => typed.sql,
            _ => return Err(MysqlError::unsupported("an expression in LIMIT")),
        })
    }
}

fn is_name(expr: &Expr) -> bool {
    match expr {
        Expr::Nested(inner) => is_name(inner),
        other => matches!(other, Expr::Identifier(_)),
    }
}

fn order_text(order: &[Sorted], mut key: impl FnMut(usize, &Typed) -> Sql) -> Sql {
    let terms = order.iter().enumerate();
    let terms = terms.map(|(at, (typed, down))| key(at, typed) + if *down { " DESC" } else { "" });
    match order.is_empty() {
        true => Sql::EMPTY,
        false => compose(" ORDER BY {}", &[&Vec::from_iter(terms).joined(", ")]),
    }
}

pub(super) fn order_terms(order: &OrderBy) -> Result<&[OrderByExpr], MysqlError> {
    match &order.kind {
        OrderByKind::Expressions(terms) if order.interpolate.is_none() => Ok(terms),
        _ => Err(MysqlError::unsupported("this ORDER BY")),
    }
}

/// As ORDER BY and GROUP BY need it: the engine knows the collation of columns only, and a number alone
/// would be a position.
fn term(typed: &Typed) -> Sql {
    let text = typed.operand();
    match (typed.class, &typed.shape) {
        (Class::Text | Class::Bytes, _) => typed.collated(),
        (Class::Time, _) => typed.number(),
        (_, Shape::Constant | Shape::Truth(_) | Shape::Number(_)) => {
            compose("({text} + 0)", &[&text])
        }
        _ => text,
    }
}
