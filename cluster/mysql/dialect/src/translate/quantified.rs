//! Comparisons with ANY and ALL of a subquery, and of rows.

use sqlparser::ast::{BinaryOperator as Op, Expr};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::sql::{Sql, Trait, compose};
use super::strings::Strings;
use super::typed::{Bond, Typed};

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
        let (sql, field) = self.subquery_of_one(query)?;
        if sql.has(Trait::Random) || left.sql.has(Trait::Random) {
            return Err(MysqlError::unsupported("a random value with ANY or ALL"));
        }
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

    /// `(a, b) > (1, 2)`: the first pair that differs decides. `operator` is `<`, `<=`, `>` or `>=`.
    pub(super) fn rows_ordered(
        &mut self,
        left: &[Expr],
        operator: &str,
        right: &[Expr],
    ) -> Result<Typed, MysqlError> {
        if left.len() != right.len() {
            let message = format!("Operand should contain {} column(s)", left.len());
            return Err(MysqlError::new(1241, "21000", message));
        }
        let (left, right) = (self.expressions(left)?, self.expressions(right)?);
        let strictly = operator.trim_end_matches('=');
        let mut rest: Option<Sql> = None;
        for (a, b) in left.iter().zip(&right).rev() {
            let sql = match rest {
                None => self.compare(a, operator, b)?.within(Bond::Operator),
                // The first test is for an index.
                Some(rest) => compose(
                    "{} AND ({} OR {rest})",
                    &[
                        &self
                            .compare(a, &format!("{strictly}="), b)?
                            .within(Bond::Operator),
                        &self.compare(a, strictly, b)?.within(Bond::Operator),
                        &rest,
                    ],
                ),
            };
            self.spend(sql.len())?;
            rest = Some(sql);
        }
        Ok(Typed::new(rest.unwrap_or_default(), Class::Integer)
            .bound(Bond::And)
            .over(&left)
            .over(&right))
    }
}
