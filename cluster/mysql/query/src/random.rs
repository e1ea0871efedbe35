//! UUID() and RAND(): a new value for each row, and one value for each call.
//!
//! A write repeats the text of a value: in its test for a change, and where a later assignment names the
//! column. So there the value is computed from a random seed, the row and the number of the call, and each
//! repetition gives the same.

use sqlparser::ast::Expr;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, Parameter};

use super::groups::rows_in;
use super::sql::{Sql, Trait, compose};
use super::typed::{Bond, Typed};
use super::{Translator, Within};

/// The engine's own function would pin a transaction, as it does not draw through `randomblob`.
const DIGITS: &str = "hex(randomblob(16))";
const RAND: &str = "(abs(random() % 9007199254740992) / 9007199254740992.0)";

impl Translator<'_> {
    /// From here on the innermost scope computes random values from this text, which tells its rows apart.
    pub fn draw_by_row(&mut self, row: Sql) {
        if let Some(scope) = self.scopes.last_mut() {
            scope.draws = Some((row, 0));
        }
    }

    /// A call of this name without arguments, if it is one of the two.
    pub(super) fn random_call(&mut self, name: &str) -> Option<Typed> {
        let (sql, class) = match name {
            "uuid" => {
                // The digits that say "version 4".
                let marked = |digest: Sql| {
                    compose(
                        "mysql_insert(mysql_insert(uuid_str(unhex({digest})), 15, 1, '4'), 20, 1, '8')",
                        &[&digest],
                    )
                };
                (marked(self.random_digits()), Class::Text)
            }
            "rand" => {
                // 52 bits, over 2^52.
                let scaled = |digest: Sql| {
                    compose(
                        "(mysql_conv(substr({digest}, 1, 13), 16, 10) / 4503599627370496.0)",
                        &[&digest],
                    )
                };
                (
                    match self.draw() {
                        Some(digest) => scaled(digest),
                        None => self.drawn_by_engine(Sql::fixed(RAND)),
                    },
                    Class::Double,
                )
            }
            _ => return None,
        };
        if let Some(variables) = &mut self.statement.variables {
            variables.is_random = true;
        }
        Some(Typed::new(sql, class))
    }

    /// `RAND(seed)`: a constant seed gives its sequence, one value for each row; any other starts one for each row.
    pub(super) fn seeded_random(&mut self, seed: &Expr) -> Result<Typed, MysqlError> {
        let seed = self.expression(seed)?;
        let is_listed = matches!(self.site.clause, Within::FieldList | Within::OrderBy);
        let place = match self.scopes.last() {
            _ if !seed.is_constant() => Sql::number(1),
            Some(scope) if scope.takes_aggregates && !scope.is_in_aggregate && is_listed => {
                Sql::fixed("row_number() OVER ()").marked(Trait::Window)
            }
            _ => {
                return Err(MysqlError::unsupported(
                    "RAND(n) outside a query's select list and ORDER BY",
                ));
            }
        };
        let sql = compose("mysql_rand({}, {})", &[&seed.number(), &place]);
        Ok(Typed::new(sql, Class::Double).over([&seed]))
    }

    /// 32 random hexadecimal digits for this call and the current row.
    pub(super) fn random_digits(&mut self) -> Sql {
        if let Some(variables) = &mut self.statement.variables {
            variables.is_random = true;
        }
        self.draw()
            .unwrap_or_else(|| self.drawn_by_engine(Sql::fixed(DIGITS)))
    }

    /// Marks a text that gives another value at each run.
    pub(super) fn drawn_by_engine(&self, sql: Sql) -> Sql {
        if let Some(lookups) = self.statement.lookups {
            lookups.is_random.get_or_init(|| ());
        }
        sql.marked(Trait::Random)
    }

    /// The same where they are computed from the row.
    fn draw(&mut self) -> Option<Sql> {
        let draws = &mut self.scopes.last_mut()?.draws;
        if self.statement.has_single_calls && draws.is_none() {
            // The query runs again after each stored function, and must draw the same values.
            *draws = Some((Sql::number(0), 0));
        }
        let (row, calls) = draws.as_mut()?;
        *calls += 1;
        let salt = compose("' {calls} ' || {row}", &[&*calls, &*row]);
        Some(compose(
            "mysql_md5({} || {salt})",
            &[&self.bind(Parameter::Uuid), &salt],
        ))
    }

    /// The engine runs a subquery once unless it reads the outer row. This is a condition that does, and is
    /// always true, for a subquery with a random value among these `parts`.
    pub(super) fn for_each_outer_row<'p>(
        &self,
        mut parts: impl Iterator<Item = &'p Sql>,
    ) -> Option<Typed> {
        let [.., outer, _] = self.scopes.as_slice() else {
            return None;
        };
        let source = outer.sources.first()?;
        if !parts.any(|sql| sql.has(Trait::Random)) {
            return None;
        }
        let column = match &outer.groups {
            Some(groups) => rows_in(groups),
            None => (outer.find_in(&source.alias, &source.fields.first()?.name)?).operand(),
        };
        Some(
            Typed::new(compose("{column} IS {column}", &[&column]), Class::Integer)
                .bound(Bond::Operator),
        )
    }
}
