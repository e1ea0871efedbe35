//! Expressions with a grammar of their own: CAST, EXTRACT, TRIM, INTERVAL, words that are calls.

use sqlparser::ast::{CeilFloorKind, DateTimeField, Expr, TrimWhereField};
use sqlparser::parser::ParserError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::grammar::DECIMAL_VARIABLE;
use tidegate_mysql_schema::types::{MysqlError, Parameter};
use tidegate_mysql_values::strings::Strings;

use super::Translator;
use super::derivation::{Derivation, Rank};
use super::mixed_collations::has_collate;
use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::Type;

impl Translator<'_> {
    pub(super) fn special(&mut self, expr: &Expr) -> Result<Typed, MysqlError> {
        match expr {
            Expr::Cast {
                expr,
                data_type,
                format: None,
                ..
            } => self.cast(expr, data_type),
            Expr::Convert {
                expr,
                data_type,
                charset: Some(charset),
                ..
            } => self.using(expr, data_type.as_ref(), &bare(charset).to_lowercase()),
            Expr::Convert {
                expr,
                data_type: Some(to),
                is_try: false,
                ..
            } => self.cast(expr, to),
            Expr::Extract { field, expr, .. } => {
                let inner = self.expression(expr)?;
                self.extract(field, &inner)
            }
            Expr::Ceil {
                expr,
                field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
            } => self
                .expression(expr)
                .map(|inner| self.whole("ceil", &inner)),
            Expr::Floor {
                expr,
                field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
            } => self
                .expression(expr)
                .map(|inner| self.whole("floor", &inner)),
            Expr::Position { expr, r#in } => {
                let both = [self.expression(expr)?, self.expression(r#in)?];
                self.call_of_values("locate", &both)
            }
            Expr::Substring {
                expr,
                substring_from,
                substring_for,
                ..
            } => self.substring(expr, substring_from.as_deref(), substring_for.as_deref()),
            Expr::Trim {
                expr,
                trim_where,
                trim_what,
                trim_characters: None,
            } => self.trim(expr, trim_where.as_ref(), trim_what.as_deref()),
            Expr::TypedString(typed) => {
                let text = typed.value.value.clone().into_string();
                let text = text.ok_or_else(|| MysqlError::unsupported("this constant"))?;
                self.time_constant(&text, ColumnType::read(&typed.data_type)?.class())
            }
            Expr::Prefixed { prefix, value } if prefix.value == DECIMAL_VARIABLE => {
                self.decimal_variable(value)
            }
            Expr::Prefixed { prefix, value } => {
                let inner = self.expression(value)?;
                Ok(introduced(&prefix.value.to_ascii_lowercase(), inner))
            }
            Expr::AnyOp {
                left,
                compare_op,
                right,
                ..
            } => self.quantified(left, compare_op, right, false),
            Expr::AllOp {
                left,
                compare_op,
                right,
            } => self.quantified(left, compare_op, right, true),
            Expr::MatchAgainst {
                columns,
                match_value,
                opt_search_modifier,
            } => self.relevance(columns, &match_value.value, opt_search_modifier.as_ref()),
            Expr::MemberOf(test) => self.member_of(test),
            Expr::Interval(_) => Err(MysqlError::unsupported("INTERVAL outside of a sum")),
            Expr::Tuple(_) => Err(MysqlError::of(
                errors::OPERAND_COLUMNS,
                "Operand should contain 1 column(s)",
            )),
            _ => Err(MysqlError::unsupported("this expression")),
        }
    }

    /// Words that are calls without brackets, and the session's values.
    pub(super) fn bare_word(&mut self, word: &str) -> Result<Option<Typed>, MysqlError> {
        if word.starts_with('@') {
            return Err(MysqlError::unsupported("variables inside a query"));
        }
        let name = word.to_ascii_lowercase();
        let is_call = matches!(
            name.as_str(),
            "current_timestamp"
                | "current_date"
                | "current_time"
                | "localtime"
                | "localtimestamp"
                | "utc_timestamp"
                | "utc_date"
                | "utc_time"
                | "current_user"
        );
        Ok(if is_call {
            self.moment_call(&name, 0)
        } else {
            None
        })
    }

    /// `NOW(digits)` and its like: one value for the whole statement.
    pub(super) fn moment_call(&mut self, name: &str, digits: u8) -> Option<Typed> {
        let (parameter, class) = match name {
            "now" | "current_timestamp" | "localtime" | "localtimestamp" | "sysdate" => {
                (Parameter::Now(digits), Class::Moment)
            }
            "utc_timestamp" => (Parameter::UtcNow(digits), Class::Moment),
            "curdate" | "current_date" => (Parameter::Today, Class::Date),
            "utc_date" => {
                let now = self.bind(Parameter::UtcNow(0));
                return Some(Typed::new(
                    compose("substr({now}, 1, 10)", &[&now]),
                    Class::Date,
                ));
            }
            "curtime" | "current_time" if digits == 0 => (Parameter::TimeOfDay, Class::Time),
            "curtime" | "current_time" | "utc_time" => {
                let now = self.bind(match name {
                    "utc_time" => Parameter::UtcNow(digits),
                    _ => Parameter::Now(digits),
                });
                let time = Typed::new(compose("substr({now}, 12)", &[&now]), Class::Time);
                return Some(time.with_decimals(digits));
            }
            "current_user" | "user" | "session_user" | "system_user" => {
                let ty = Type::in_charset(Derivation::of_charset(Rank::System, "utf8mb3"));
                return Some(Typed::of(self.bind(Parameter::User), ty).shaped(Shape::Constant));
            }
            _ => return None,
        };
        let sql = self.bind(parameter);
        Some(
            Typed::new(sql, class)
                .with_decimals(digits)
                .shaped(Shape::Constant),
        )
    }

    fn substring(
        &mut self,
        expr: &Expr,
        from: Option<&Expr>,
        length: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        if from.is_none() {
            let why = "SUBSTRING needs a position".to_owned();
            return Err(ParserError::ParserError(why).into());
        }
        let text = self.expression(expr)?.with_bits_as_bytes();
        let mut counts = self.expressions(Vec::from_iter(from.into_iter().chain(length)))?;
        self.counts_alike(&mut counts);
        let strings = Strings::of([&text]);
        let mut sql = compose("mysql_substring({}", &[&strings.argument(&text)]);
        for part in &counts {
            sql += compose(", {}", &[&part.count()]);
        }
        sql += ")";
        Ok(strings.result(sql).over([&text]).over(&counts))
    }

    fn trim(
        &mut self,
        expr: &Expr,
        place: Option<&TrimWhereField>,
        what: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        let text = self.expression(expr)?.with_bits_as_bytes();
        let sides: u8 = match place {
            None | Some(TrimWhereField::Both) => 3,
            Some(TrimWhereField::Leading) => 1,
            Some(TrimWhereField::Trailing) => 2,
        };
        let what = what.map(|what| self.expression(what)).transpose()?;
        let what = what.map(Typed::with_bits_as_bytes);
        let text = self.beside_collate(text, has_collate(what.as_slice()));
        let what = what.map(|it| self.beside_collate(it, has_collate(std::slice::from_ref(&text))));
        let strings = Strings::of(std::iter::once(&text).chain(&what));
        let cut = what
            .as_ref()
            .map_or(Sql::fixed("' '"), |what| strings.argument(what));
        let sql = compose(
            "mysql_trim({}, {cut}, {sides})",
            &[&strings.argument(&text), &cut, &sides],
        );
        Ok(strings.result(sql).over([&text]).over(&what))
    }
}

/// `_utf8mb4 'x'`, `_binary 'x'`, and `_hex ?`, which the scanner writes for a hexadecimal literal.
fn introduced(prefix: &str, inner: Typed) -> Typed {
    if !inner.is_string() {
        return inner;
    }
    if !matches!(prefix, "_binary" | "_hex") {
        return Typed {
            ty: Type::in_charset(Derivation::of_charset(
                Rank::Constant,
                prefix.trim_start_matches('_'),
            )),
            ..inner
        };
    }
    let inner = inner.as_sent();
    Typed {
        ty: Type {
            is_hex: prefix == "_hex",
            collation: inner.collation,
            ..Type::of(Class::Bytes)
        },
        ..inner
    }
}
