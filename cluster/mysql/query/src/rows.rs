//! Comparisons of rows: `(a, b) = (1, 2)`, `ROW(a, b) < (SELECT …)`, `(a, b) IN (…)`.

use sqlparser::ast::{Expr, FunctionArguments, LimitClause, Query, SetExpr};
use tidegate_mysql_functions::expect::SEVERAL_ROWS;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::calls::arguments;
use super::finding::has_group_by;
use super::sets::{column_at, numbered};
use super::sql::{Joined, Sql, Trait, compose};
use super::typed::{Bond, Output, Typed, not_as_wide};

impl Translator<'_> {
    /// The values of an operand: several for a row or a subquery of several columns, otherwise one.
    pub(super) fn row_of(&mut self, expr: &Expr) -> Result<Vec<Typed>, MysqlError> {
        match expr {
            Expr::Nested(inner) => self.row_of(inner),
            Expr::Tuple(parts) => self.expressions(parts),
            Expr::Function(call) if bare(&call.name).eq_ignore_ascii_case("row") => {
                match &call.args {
                    FunctionArguments::List(list) => self.expressions(arguments(list)?),
                    _ => Err(MysqlError::unsupported("this form of ROW()")),
                }
            }
            Expr::Subquery(query) => self.nested_once_more(|this| this.first_row(query)),
            single => Ok(vec![self.expression(single)?]),
        }
    }

    /// The values of a subquery's only row, each as a subquery of its own.
    pub(super) fn first_row(&mut self, query: &Query) -> Result<Vec<Typed>, MysqlError> {
        let (sql, outputs, has_digits) = self.query_with_digits(query, false)?;
        let sql = as_operand(query, sql);
        if outputs.len() > 1 && sql.has(Trait::Random) {
            return Err(MysqlError::unsupported("a row with a random value"));
        }
        self.spend(sql.len() * outputs.len())?;
        let is_checked = !self.site.is_in_schema && may_have_several_rows(query, &outputs);
        let values = outputs.iter().enumerate().map(|(at, (_, value))| {
            let read = match is_checked {
                true => column_of_only_row(&sql, at, outputs.len()),
                false => column_of(&sql, at, outputs.len()),
            };
            Typed::of(value.read_from(read, has_digits), value.computed()).with_form_of_digits()
        });
        Ok(values.collect())
    }

    /// `left operator right`, of rows or of single values.
    pub(super) fn compare_rows(
        &mut self,
        left: &[Typed],
        operator: &str,
        right: &[Typed],
    ) -> Result<Typed, MysqlError> {
        if left.len() != right.len() {
            return Err(not_as_wide(left.len()));
        }
        let (sql, bond) = match (left, right, operator) {
            ([a], [b], _) => {
                // A quotient is compared with all its digits. A table's definition keeps the rule of its stored rows.
                let is_stored = self.is_in_definition();
                let compared = |side: &Typed, other| match is_stored || side.digits().is_none() {
                    true => side.clone().rounded_beside(other),
                    false => side.clone(),
                };
                let both = (
                    self.read_beside(b, compared(a, b))?,
                    self.read_beside(a, compared(b, a))?,
                );
                return self.compare(&both.0, operator, &both.1);
            }
            (_, _, "=" | "IS") => (self.all_equal(left, operator, right)?, Bond::And),
            (_, _, "<>") => {
                let equal = self.all_equal(left, "=", right)?;
                (compose("(NOT ({}))", &[&equal]), Bond::Whole)
            }
            _ => {
                // In a row, 24 beside a YEAR is not 2024.
                let plain = |it: &Typed| Typed {
                    origin: it.origin.clone().filter(|_| {
                        !it.is_year() || left.iter().chain(right).any(|part| part.class.is_time())
                    }),
                    ..it.clone()
                };
                let [left, right] = [left, right].map(|row| Vec::from_iter(row.iter().map(plain)));
                (self.rows_ordered(&left, operator, &right)?, Bond::And)
            }
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(bond)
            .over(left)
            .over(right))
    }

    /// `(a, b) IN ((1, 2), (3, 4))`
    pub(super) fn row_in_list(
        &mut self,
        row: &[Typed],
        list: &[Expr],
        not: &str,
    ) -> Result<Typed, MysqlError> {
        let mut tests = Vec::with_capacity(list.len());
        for other in list {
            let other = self.row_of(other)?;
            tests.push(self.compare_rows(row, "=", &other)?);
        }
        let any = Vec::from_iter(tests.iter().map(Typed::operand)).joined(" OR ");
        let sql = compose("{}({})", &[&not, &any]);
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over(&tests))
    }

    /// `row IN (query)` by two searches, for a row that the engine's IN would not compare as MySQL does.
    pub(super) fn row_exists(
        &mut self,
        row: &[Typed],
        query: &Sql,
        columns: &[Typed],
        not: &str,
    ) -> Result<Typed, MysqlError> {
        let is_random =
            query.has(Trait::Random) || row.iter().any(|part| part.sql.has(Trait::Random));
        if is_random || row.iter().any(|part| part.aggregate) {
            return Err(MysqlError::unsupported(
                "this row IN a subquery, with an aggregate or a random value",
            ));
        }
        let (rows, equal) = (
            numbered(query, columns.len()),
            self.all_equal(row, "=", columns)?,
        );
        let sql = compose(
            "{}CASE WHEN EXISTS (SELECT 1 FROM ({rows}) WHERE {equal}) THEN 1 \
             WHEN NOT EXISTS (SELECT 1 FROM ({rows}) WHERE ({equal}) IS NULL) THEN 0 END",
            &[&not, &rows, &equal],
        );
        Ok(Typed::new(sql, Class::Integer).bound(Bond::Operator))
    }

    fn all_equal(
        &mut self,
        left: &[Typed],
        operator: &str,
        right: &[Typed],
    ) -> Result<Sql, MysqlError> {
        let pairs = left.iter().zip(right);
        let tests = pairs.map(|(a, b)| Ok(self.compare(a, operator, b)?.sql));
        Ok(tests
            .collect::<Result<Vec<_>, MysqlError>>()?
            .joined(" AND "))
    }

    /// The first pair that differs decides. `operator` is `<`, `<=`, `>` or `>=`.
    fn rows_ordered(
        &mut self,
        left: &[Typed],
        operator: &str,
        right: &[Typed],
    ) -> Result<Sql, MysqlError> {
        let strictly = operator.trim_end_matches('=');
        let mut rest: Option<Sql> = None;
        for (a, b) in left.iter().zip(right).rev() {
            let [a, b] = &[a, b].map(|side| side.clone().without_year());
            let sql = match rest {
                None => self.compare(a, operator, b)?.sql,
                Some(rest) => {
                    // The first test is for an index.
                    let reaches = self.compare(a, &format!("{strictly}="), b)?.sql;
                    let passes = self.compare(a, strictly, b)?.sql;
                    compose("{} AND ({} OR {})", &[&reaches, &passes, &rest])
                }
            };
            self.spend(sql.len())?;
            rest = Some(sql);
        }
        Ok(rest.unwrap_or_default())
    }
}

/// One of the `count` columns of a query's first row.
pub(super) fn column_of(query: &Sql, at: usize, count: usize) -> Sql {
    match count {
        1 => compose("({})", &[query]),
        _ => compose(
            "(SELECT {} FROM ({}))",
            &[&column_at(at), &numbered(query, count)],
        ),
    }
}

/// The same, or error 1242 if it has several rows.
fn column_of_only_row(query: &Sql, at: usize, count: usize) -> Sql {
    compose(
        "mysql_expect_row((WITH \"_\"({}) AS ({}) \
         SELECT CASE WHEN count(*) > 1 THEN {} ELSE min({}) END FROM \"_\"))",
        &[
            &Vec::from_iter((0..count).map(column_at)).joined(", "),
            query,
            &SEVERAL_ROWS,
            &column_at(at),
        ],
    )
}

/// False with `LIMIT 1`, without a table, and for an aggregate of all rows.
fn may_have_several_rows(query: &Query, outputs: &[Output]) -> bool {
    let limit = match &query.limit_clause {
        Some(LimitClause::LimitOffset { limit, .. }) => limit.as_ref(),
        Some(LimitClause::OffsetCommaLimit { limit, .. }) => Some(limit),
        None => None,
    };
    match query.body.as_ref() {
        _ if limit.and_then(Translator::constant_number) == Some(1) => false,
        SetExpr::Query(inner) => may_have_several_rows(inner, outputs),
        SetExpr::Select(select) => {
            let aggregates =
                (outputs.iter()).any(|(_, typed)| typed.aggregate && !typed.sql.has(Trait::Window));
            !select.from.is_empty() && (has_group_by(select) || !aggregates)
        }
        _ => true,
    }
}

/// A query as EXISTS and a scalar subquery take it: the engine wants no UNION there.
pub(super) fn as_operand(query: &Query, sql: Sql) -> Sql {
    match query.body.as_ref() {
        SetExpr::SetOperation { .. } => compose("SELECT * FROM ({})", &[&sql]),
        _ => sql,
    }
}
