//! LIKE and REGEXP.

use sqlparser::ast::Expr;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::constant_of;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::sql::{Sql, compose};
use super::strings::Strings;
use super::typed::{Bond, Shape, Typed};
use super::value_type::Collation;

impl Translator<'_> {
    /// The engine's own LIKE stops at NUL, so ours is called, with both sides in lower case where case does not count.
    pub(super) fn like(
        &mut self,
        expr: &Expr,
        pattern: &Expr,
        escape: Option<&Expr>,
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let (given, pattern) = (self.expression(expr)?, self.expression(pattern)?);
        let pattern = self.read_beside(&given, pattern)?.with_bits_as_bytes();
        let given = given.with_bits_as_bytes();
        let has_no_case = |word: String| !word.contains(|c: char| c.is_ascii_alphabetic());
        let survives_folding =
            escape.is_none_or(|escape| constant_of(escape).is_some_and(has_no_case));
        let escape = escape.map(|escape| self.expression(escape)).transpose()?;
        let strings = Strings::of([&given, &pattern]);
        let (text, like) = (strings.argument(&given), strings.argument(&pattern));
        let not = if negated { "NOT " } else { "" };
        let collation = self.collation_between(&[&given, &pattern]);
        let range = match escape.as_ref().map(|escape| &escape.shape) {
            _ if negated => None,
            None => self.range_of_pattern((&given, &pattern), None, collation),
            Some(Shape::Given(at)) => {
                self.range_of_pattern((&given, &pattern), Some(*at), collation)
            }
            Some(_) => None,
        };
        let escape = escape.map_or(Sql::fixed("'\\'"), |escape| escape.sql);
        let sql = if let (Collation::Unicode(weights), false) = (collation, strings.may_be_blob) {
            compose(
                "{}mysql_like({}, {}, {}, '{}')",
                &[&not, &text, &like, &escape, &weights.to_string()],
            )
        } else if collation == Collation::Binary {
            compose(
                "{not}mysql_like({text}, {like}, {escape})",
                &[&not, &text, &like, &escape],
            )
        } else if survives_folding && !strings.may_be_blob {
            compose(
                "{not}mysql_like(lower({text}), lower({like}), {escape})",
                &[&not, &text, &like, &escape],
            )
        } else {
            compose(
                "{not}mysql_like({text}, {like}, {escape}, 1)",
                &[&not, &text, &like, &escape],
            )
        };
        let sql = match range {
            Some(range) => compose("({} AND {})", &[&range, &sql]),
            None => sql,
        };
        Ok(Typed::new(sql, Class::Integer)
            .bound(Bond::Operator)
            .over([&given, &pattern]))
    }

    /// `REGEXP`
    pub(super) fn matches(
        &mut self,
        expr: &Expr,
        pattern: &Expr,
        negated: bool,
    ) -> Result<Typed, MysqlError> {
        let both = self.expressions([expr, pattern])?;
        let found = self.call_of_values("regexp_like", &both)?;
        Ok(match negated {
            true => Typed::new(compose("NOT {}", &[&found.sql]), Class::Integer)
                .bound(Bond::Operator)
                .over(&both),
            false => found,
        })
    }
}
