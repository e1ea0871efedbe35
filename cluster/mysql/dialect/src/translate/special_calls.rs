//! Expressions with a grammar of their own: CAST, EXTRACT, TRIM, INTERVAL, words that are calls.

use sqlparser::ast::{CeilFloorKind, DataType, DateTimeField, Expr, Interval, TrimWhereField};
use tidegate_mysql_schema::column_type::{Class, ColumnType, kind_of};
use tidegate_mysql_schema::types::{Content, MysqlError, Parameter};

use super::Translator;
use super::calls::whole;
use super::strings::Strings;
use super::typed::{Shape, Typed};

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
                    false => as_text(&inner),
                })
            }
            Expr::Extract { field, expr, .. } => {
                let inner = self.expression(expr)?;
                self.extract(field, &inner)
            }
            Expr::Ceil {
                expr,
                field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
            } => self.expression(expr).map(|inner| whole("ceil", &inner)),
            Expr::Floor {
                expr,
                field: CeilFloorKind::DateTimeField(DateTimeField::NoDateTime),
            } => self.expression(expr).map(|inner| whole("floor", &inner)),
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
            Expr::Tuple(_) => Err(MysqlError::new(
                1241,
                "21000",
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
                return Some(Typed::new(format!("substr({now}, 1, 10)"), Class::Date));
            }
            "utc_time" => {
                let now = self.bind(Parameter::UtcNow(0));
                return Some(Typed::new(format!("substr({now}, 12)"), Class::Time));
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

    pub(super) fn cast(&mut self, expr: &Expr, to: &DataType) -> Result<Typed, MysqlError> {
        let inner = self.expression(expr)?;
        let made = match to {
            DataType::Unsigned | DataType::UnsignedInteger => Typed::new(
                format!("mysql_unsigned({})", as_whole(&inner)),
                Class::Integer,
            ),
            DataType::Signed
            | DataType::SignedInteger
            | DataType::BigInt(None)
            | DataType::Int(None)
            | DataType::Integer(None) => Typed::new(
                format!("mysql_signed({})", as_whole(&inner)),
                Class::Integer,
            ),
            DataType::Binary(None) => return Ok(inner.into_binary()),
            DataType::Char(None) | DataType::Character(None) | DataType::Text => as_text(&inner),
            DataType::JSON => Typed::new(format!("mysql_json({})", inner.text()), Class::Json),
            DataType::Date => Typed::new(format!("mysql_date({})", inner.sql), Class::Date),
            DataType::Datetime(digits) => {
                let digits = digits.unwrap_or(0).min(6);
                Typed::new(
                    format!("mysql_moment({}, {digits})", inner.sql),
                    Class::Moment,
                )
                .with_decimals(u8::try_from(digits).unwrap_or(0))
            }
            DataType::Time(None, _) => {
                Typed::new(format!("mysql_time({})", inner.clock()), Class::Time)
            }
            other => {
                let to = ColumnType::read(other)?;
                let fit = options_of_cast(&to)?;
                let value = match inner.digits() {
                    Some(digits) if to.class() == Class::Decimal => digits.to_owned(),
                    // Without the noise of a sum in floating point.
                    None if inner.is_wide() && !self.is_write => inner.text(),
                    _ => inner.operand(),
                };
                let sql = format!("mysql_fit({value}, {})", self.bind_text(&fit.print()));
                let made = Typed::new(sql, to.class());
                Typed {
                    kind: to.kind(false),
                    binary: to.class() == Class::Bytes,
                    ..made
                }
            }
        };
        Ok(made.over([&inner]))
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
            return Err(MysqlError::new(1064, "42000", message));
        }
        let amount = self.expression(&interval.value)?;
        Ok(self.added(day, &amount, &unit, back))
    }

    /// `mysql_add(day, amount, unit)`
    pub(super) fn added(&mut self, day: &Typed, amount: &Typed, unit: &str, back: bool) -> Typed {
        let is_simple = !unit.contains('_');
        let amount_text = match (back, is_simple) {
            (false, _) => amount.operand(),
            (true, true) => format!("-{}", amount.number()),
            (true, false) => format!("'-' || {}", amount.text()),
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
        let sql = format!("mysql_add({}, {amount_text}, '{unit}')", day.sql);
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
            digits => format!("mysql_moment({sql}, {digits})"),
        };
        Typed::new(sql, class)
            .over([day, amount])
            .with_decimals(digits)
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
            let sql = format!(
                "CAST(mysql_date_format({}, '{digits}') AS INTEGER)",
                inner.sql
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
        let sql = format!("mysql_{unit}({of})");
        Ok(Typed::new(sql, Class::Integer).over([inner]))
    }

    fn substring(
        &mut self,
        expr: &Expr,
        from: Option<&Expr>,
        length: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        let text = self.expression(expr)?;
        let from = from.map(|from| self.expression(from)).transpose()?;
        let length = length.map(|length| self.expression(length)).transpose()?;
        let strings = Strings::of([&text]);
        let mut sql = format!("mysql_substring({}", strings.argument(&text));
        for part in [&from, &length].into_iter().flatten() {
            sql.push_str(&format!(", {}", part.number()));
        }
        sql.push(')');
        Ok(strings.result(sql).over([&text]).over(&from).over(&length))
    }

    fn trim(
        &mut self,
        expr: &Expr,
        place: Option<&TrimWhereField>,
        what: Option<&Expr>,
    ) -> Result<Typed, MysqlError> {
        let text = self.expression(expr)?;
        let sides = match place {
            None | Some(TrimWhereField::Both) => 3,
            Some(TrimWhereField::Leading) => 1,
            Some(TrimWhereField::Trailing) => 2,
        };
        let what = what.map(|what| self.expression(what)).transpose()?;
        let strings = Strings::of(std::iter::once(&text).chain(&what));
        let cut = what
            .as_ref()
            .map_or("' '".to_owned(), |what| strings.argument(what));
        let sql = format!("mysql_trim({}, {cut}, {sides})", strings.argument(&text));
        Ok(strings.result(sql).over([&text]).over(&what))
    }
}

/// For a cast to an integer: a text ends at its point, and halves of a double go to the even neighbour.
fn as_whole(inner: &Typed) -> String {
    match inner.class_as_number() {
        Class::Text | Class::Bytes => format!("CAST({} AS INTEGER)", inner.sql),
        // A bound number may be a DECIMAL.
        Class::Double if !matches!(inner.shape, Shape::Number(_)) => {
            format!("mysql_round({}, 0, 1)", inner.sql)
        }
        _ => inner.number(),
    }
}

/// `CAST(x AS CHAR)`. Bytes that are not UTF-8 are kept, for a column to refuse them.
fn as_text(inner: &Typed) -> Typed {
    let content = inner.may_be_blob().then_some(Content::Bytes);
    Typed {
        content: content.or(inner.content),
        ..Typed::new(format!("mysql_text({})", inner.text()), Class::Text).over([inner])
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
    Typed {
        class,
        kind: kind_of(class),
        is_hex: prefix == "_hex",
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

/// What a cast to a type with a size does: it cuts, and never fails.
fn options_of_cast(to: &ColumnType) -> Result<tidegate_mysql_functions::fit::Fit, MysqlError> {
    use tidegate_mysql_functions::fit::{ColumnLimit, Fit};
    let size = to.size.and_then(|size| u32::try_from(size).ok());
    let room = match to.class() {
        Class::Decimal => ColumnLimit::Decimal(size.unwrap_or(10), u32::from(to.decimals()), true),
        Class::Double => ColumnLimit::Double,
        Class::Date => ColumnLimit::Date,
        Class::Time => ColumnLimit::Time(size.unwrap_or(0)),
        Class::Moment => ColumnLimit::Moment(size.unwrap_or(0)),
        Class::Text => ColumnLimit::Letters(to.size.unwrap_or(u64::from(u32::MAX))),
        Class::Bytes => {
            ColumnLimit::Bytes(to.size.unwrap_or(u64::from(u32::MAX)), to.word == "binary")
        }
        _ => return Err(MysqlError::unsupported(&format!("CAST to {}", to.text()))),
    };
    Ok(Fit {
        room,
        strict: false,
        no_zero_date: false,
        no_zero_in_date: false,
        zero_generates: false,
        for_null: None,
        column: "cast".into(),
    })
}

/// `DAY`, `HOUR_MINUTE`
pub(super) fn unit_of(field: &DateTimeField) -> String {
    match field {
        DateTimeField::Custom(name) => name.value.to_ascii_uppercase(),
        DateTimeField::Week(_) => "WEEK".into(),
        other => other.to_string().to_ascii_uppercase(),
    }
}
