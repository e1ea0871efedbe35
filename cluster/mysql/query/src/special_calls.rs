//! Expressions with a grammar of their own: CAST, EXTRACT, TRIM, INTERVAL, words that are calls.

use sqlparser::ast::{CeilFloorKind, DateTimeField, Expr, Interval, TrimWhereField};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::types::{MysqlError, Parameter};

use super::Translator;
use super::sql::{Sql, compose};
use super::strings::Strings;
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
                data_type: Some(to),
                is_try: false,
                ..
            } => self.cast(expr, to),
            // CONVERT(x USING utf8mb4): all text is UTF-8 here.
            Expr::Convert {
                expr,
                charset: Some(charset),
                ..
            } => {
                let inner = self.expression(expr)?;
                Ok(match charset.to_string().eq_ignore_ascii_case("binary") {
                    true => inner.into_binary(),
                    false => self.cast_value(&inner, Type::of(Class::Text)),
                })
            }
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
            "utc_time" => {
                let now = self.bind(Parameter::UtcNow(0));
                return Some(Typed::new(
                    compose("substr({now}, 12)", &[&now]),
                    Class::Time,
                ));
            }
            "curtime" | "current_time" => (Parameter::TimeOfDay, Class::Time),
            "current_user" | "user" | "session_user" | "system_user" => {
                (Parameter::User, Class::Text)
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

    pub(super) fn add_interval(
        &mut self,
        day: &Typed,
        interval: &Interval,
        back: bool,
    ) -> Result<Typed, MysqlError> {
        let unit = interval.leading_field.as_ref().map(unit_of);
        let unit = unit.ok_or_else(|| MysqlError::unsupported("INTERVAL without a unit"))?;
        if !UNITS.contains(&unit.as_str()) {
            let message = format!("You have an error in your SQL syntax near '{unit}'");
            return Err(MysqlError::of(errors::PARSE_ERROR, message));
        }
        let amount = self.expression(&interval.value)?;
        Ok(self.added(day, &amount, &unit, back))
    }

    /// `mysql_add(day, amount, unit)`
    pub(super) fn added(&mut self, day: &Typed, amount: &Typed, unit: &str, back: bool) -> Typed {
        let is_simple = !unit.contains('_');
        let amount_text = match (back, is_simple) {
            (false, true) if unit != "SECOND" => amount.count(),
            (true, true) if unit != "SECOND" => compose("-{}", &[&amount.count()]),
            (false, _) => amount.operand(),
            (true, true) => compose("-{}", &[&amount.number()]),
            (true, false) => compose("'-' || {}", &[&amount.text()]),
        };
        let is_day = matches!(
            unit,
            "DAY" | "WEEK" | "MONTH" | "QUARTER" | "YEAR" | "YEAR_MONTH"
        );
        let class = match day.class {
            Class::Date if is_day => Class::Date,
            Class::Date | Class::Moment => Class::Moment,
            Class::Time => Class::Time,
            _ => Class::Text,
        };
        // A number that is no date would be read as a time.
        let start = match day.class.is_number() && day.is_repeatable() {
            true => compose(
                "CASE WHEN mysql_date({n}) NOTNULL THEN {n} END",
                &[&day.sql],
            ),
            false => day.sql.clone(),
        };
        let sql = compose(
            "mysql_add({}, {amount_text}, '{unit}')",
            &[&start, &amount_text, &unit],
        );
        let digits = match (class, amount.class) {
            (Class::Moment, _) if unit.ends_with("MICROSECOND") => 6,
            (Class::Moment, Class::Decimal) if unit == "SECOND" => {
                day.kind.decimals.max(amount.kind.decimals).min(6)
            }
            (Class::Moment, _) => day.kind.decimals,
            _ => 0,
        };
        let sql = match digits {
            0 => sql,
            digits => compose("mysql_moment({sql}, {digits})", &[&sql, &digits]),
        };
        let mut moved = Typed::new(sql, class).over([day, amount]);
        moved.holds_time = class == Class::Text;
        moved.with_decimals(digits)
    }

    fn extract(&mut self, field: &DateTimeField, inner: &Typed) -> Result<Typed, MysqlError> {
        let unit = unit_of(field).to_ascii_lowercase();
        // Units of two words are their digits side by side.
        let digits = match unit.as_str() {
            "year_month" => "%Y%m",
            "day_hour" => "%e%H",
            "day_minute" => "%e%H%i",
            "day_second" => "%e%H%i%s",
            "hour_minute" => "%k%i",
            "hour_second" => "%k%i%s",
            "minute_second" => "%i%s",
            _ => "",
        };
        if !digits.is_empty() {
            let sql = compose(
                "CAST(mysql_date_format({}, '{digits}') AS INTEGER)",
                &[&inner.sql, &digits],
            );
            return Ok(Typed::new(sql, Class::Integer).over([inner]));
        }
        let known = [
            "year",
            "month",
            "day",
            "hour",
            "minute",
            "second",
            "microsecond",
            "quarter",
            "week",
        ];
        if !known.contains(&unit.as_str()) {
            return Err(MysqlError::unsupported(&format!("EXTRACT({unit})")));
        }
        let of = match unit.as_str() {
            "hour" | "minute" | "second" | "microsecond" => inner.clock(),
            _ => inner.sql.clone(),
        };
        let sql = compose("mysql_{unit}({of})", &[&unit, &of]);
        Ok(Typed::new(sql, Class::Integer).over([inner]))
    }

    fn substring(
        &mut self,
        expr: &Expr,
        from: Option<&Expr>,
        length: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        let text = self.expression(expr)?.with_bits_as_bytes();
        let from = from.map(|from| self.expression(from)).transpose()?;
        let length = length.map(|length| self.expression(length)).transpose()?;
        let strings = Strings::of([&text]);
        let mut sql = compose("mysql_substring({}", &[&strings.argument(&text)]);
        for part in [&from, &length].into_iter().flatten() {
            sql += compose(", {}", &[&part.count()]);
        }
        sql += ")";
        Ok(strings.result(sql).over([&text]).over(&from).over(&length))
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
    let class = match prefix {
        "_binary" | "_hex" => Class::Bytes,
        _ => Class::Text,
    };
    let inner = inner.as_sent();
    Typed {
        ty: Type {
            is_hex: prefix == "_hex",
            collation: inner.collation,
            ..Type::of(class)
        },
        ..inner
    }
}

/// What may stand behind INTERVAL and a number.
const UNITS: [&str; 20] = [
    "MICROSECOND",
    "SECOND",
    "MINUTE",
    "HOUR",
    "DAY",
    "WEEK",
    "MONTH",
    "QUARTER",
    "YEAR",
    "SECOND_MICROSECOND",
    "MINUTE_MICROSECOND",
    "MINUTE_SECOND",
    "HOUR_MICROSECOND",
    "HOUR_SECOND",
    "HOUR_MINUTE",
    "DAY_MICROSECOND",
    "DAY_SECOND",
    "DAY_MINUTE",
    "DAY_HOUR",
    "YEAR_MONTH",
];

/// `DAY`, `HOUR_MINUTE`
pub(super) fn unit_of(field: &DateTimeField) -> String {
    match field {
        DateTimeField::Custom(name) => name.value.to_ascii_uppercase(),
        DateTimeField::Week(_) => "WEEK".into(),
        other => other.to_string().to_ascii_uppercase(),
    }
}
