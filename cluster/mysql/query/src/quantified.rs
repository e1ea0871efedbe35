//! Comparisons with ANY and ALL of a subquery.

use sqlparser::ast::{BinaryOperator as Op, Expr, Query};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_mysql_values::strings::Strings;

use super::Translator;
use super::rows::as_operand;
use super::sql::{Sql, Trait, compose};
use super::typed::Typed;

impl Translator<'_> {
    /// `left op ALL (…)`, or with ANY. As in MySQL, `left` is compared with the largest or the smallest value.
    pub(super) fn quantified(
        &mut self,
        left: &Expr,
        op: &Op,
        right: &Expr,
        is_all: bool,
    ) -> Result<Typed, MysqlError> {
        let Expr::Subquery(query) = right else {
            return Err(MysqlError::unsupported("ANY and ALL without a subquery"));
        };
        // ANY holds where the opposite does not hold for ALL.
        let tests: &[(&str, &str)] = match (op, is_all) {
            (Op::NotEq, true) | (Op::Eq, false) => return self.in_subquery(left, query, is_all),
            (Op::Eq, true) | (Op::NotEq, false) => &[(">=", "max"), ("<=", "min")],
            (Op::Gt, true) | (Op::LtEq, false) => &[(">", "max")],
            (Op::GtEq, true) | (Op::Lt, false) => &[(">=", "max")],
            (Op::Lt, true) | (Op::GtEq, false) => &[("<", "min")],
            (Op::LtEq, true) | (Op::Gt, false) => &[("<=", "min")],
            _ => return Err(MysqlError::unsupported("this operator with ANY or ALL")),
        };
        let left = self.expression(left)?;
        // Beside a YEAR, a constant gets its century.
        if left.is_year() && is_one_row(query) {
            let right = self.expression(right)?;
            let (a, b) = self.ordered(&left, &right)?;
            let sql = compose("({} {} {})", &[&a, &Sql::from(op.to_string()), &b]);
            return Ok(Typed::new(sql, Class::Integer).over([&left, &right]));
        }
        let (sql, field) = self.subquery_of_one(query)?;
        if sql.has(Trait::Random) || left.sql.has(Trait::Random) {
            return Err(MysqlError::unsupported("a random value with ANY or ALL"));
        }
        let sql = as_operand(query, sql);
        self.spend(4 * sql.len())?;
        let right = field.unqualified();
        let (a, mut b) = self.ordered(&left, &right)?;
        if left.is_string() && right.is_string() {
            b += Strings::of([&left, &right]).collation();
        }
        let tests = tests.iter().map(|(sign, extreme)| {
            compose(
                "{a} {sign} (SELECT {extreme}({b}) FROM ({sql})) AND ",
                &[&a, &sign, &extreme, &b, &sql],
            )
        });
        let sql = compose(
            "({}(NOT EXISTS ({sql}) OR {}(SELECT CASE WHEN count({}) = count(*) THEN 1 END FROM ({sql}))))",
            &[
                &if is_all { "" } else { "NOT " },
                &sql,
                &Sql::from_iter(tests),
                &right.sql,
            ],
        );
        Ok(Typed::new(sql, Class::Integer).over([&left]))
    }
}

/// True for a SELECT without tables and without a clause that could drop its row.
fn is_one_row(query: &Query) -> bool {
    query.limit_clause.is_none()
        && query.fetch.is_none()
        && query.body.as_select().is_some_and(|select| {
            select.from.is_empty() && select.selection.is_none() && select.having.is_none()
        })
}
