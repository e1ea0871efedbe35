//! LIKE and REGEXP.

use sqlparser::ast::{Expr, FunctionArguments};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::declared::{TYPED, table_of_word};
use tidegate_mysql_schema::definition::{bare, constant_of};
use tidegate_mysql_schema::types::{Escape, MysqlError};
use tidegate_mysql_values::strings::Strings;

use super::Translator;
use super::calls::arguments;
use super::mixed_collations::has_collate;
use super::sql::{Sql, compose};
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
        let head = head_of(pattern).filter(|_| !negated);
        let (given, pattern) = (self.expression(expr)?, self.expression(pattern)?);
        let pattern = self.read_beside(&given, pattern)?.with_bits_as_bytes();
        let head = head.map(|head| self.expression(head)).transpose()?;
        let head = head.map(|it| self.read_beside(&given, it)).transpose()?;
        let given = self
            .beside_collate(given, has_collate(std::slice::from_ref(&pattern)))
            .with_bits_as_bytes();
        let has_no_case = |word: String| !word.contains(|c: char| c.is_ascii_alphabetic());
        let survives_folding =
            escape.is_none_or(|escape| constant_of(escape).is_some_and(has_no_case));
        let written = escape.map_or(Some("\\".to_owned()), constant_of);
        let written = written.map(|text| Escape::Written(text.chars().next()));
        let escape = escape.map(|escape| self.expression(escape)).transpose()?;
        let strings = Strings::of([&given, &pattern]);
        let (text, like) = (strings.argument(&given), strings.argument(&pattern));
        let not = if negated { "NOT " } else { "" };
        let collation = self.collation_between(&[&given, &pattern]);
        let known = match escape.as_ref().map(|escape| &escape.shape) {
            Some(Shape::Given(at)) => Some(Escape::Given(*at)),
            _ => written,
        };
        let range = known.filter(|_| !negated).and_then(|escape| {
            let sides = (&given, &pattern, head.as_ref().unwrap_or(&pattern));
            self.range_of_pattern(sides, escape, collation)
        });
        let escape = escape
            .filter(|escape| !escape.sql.is_null())
            .map_or(Sql::fixed("'\\'"), |escape| escape.sql);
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

    pub(super) fn sounds_like(&mut self, left: &Expr, right: &Expr) -> Result<Typed, MysqlError> {
        let both = self.expressions([left, right])?;
        let left = self.call_of_values("soundex", &both[..1])?;
        let right = self.call_of_values("soundex", &both[1..])?;
        self.compare(&left, "=", &right)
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

/// Returns the `?` or the string with which a call begins: that of `CONCAT(?, '%')`, or of a program's text variable.
fn head_of(pattern: &Expr) -> Option<&Expr> {
    let Expr::Function(call) = pattern else {
        return None;
    };
    let FunctionArguments::List(list) = &call.args else {
        return None;
    };
    let name = bare(&call.name).to_ascii_lowercase();
    match (name.as_str(), arguments(list).ok()?.as_slice()) {
        ("concat", &[first @ Expr::Value(_), ..]) => Some(first),
        ("concat", &[first, ..]) => head_of(first),
        (TYPED, &[Expr::Identifier(word), value @ Expr::Value(_)]) => {
            let kind = table_of_word(&word.value)?.columns[0].kind.word;
            (kind.ends_with("char") || kind.ends_with("text")).then_some(value)
        }
        _ => None,
    }
}
