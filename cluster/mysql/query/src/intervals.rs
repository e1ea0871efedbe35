//! Date functions that take the name of a unit or a type: INTERVAL, EXTRACT, TIMESTAMPDIFF, GET_FORMAT.

use sqlparser::ast::{DateTimeField, Expr, FunctionArguments, Interval};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::parse_date::Parsed;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::calls::arguments;
use super::date_arguments::seconds;
use super::sql::compose;
use super::string_calls::bits_of;
use super::typed::Typed;
use super::value_type::Type;

/// Units of one part.
const SIMPLE: [&str; 9] = [
    "MICROSECOND",
    "SECOND",
    "MINUTE",
    "HOUR",
    "DAY",
    "WEEK",
    "MONTH",
    "QUARTER",
    "YEAR",
];

/// The others, each with the format of its digits.
const COMPOUND: [(&str, &str); 11] = [
    ("SECOND_MICROSECOND", "%s%f"),
    ("MINUTE_MICROSECOND", "%i%s%f"),
    ("MINUTE_SECOND", "%i%s"),
    ("HOUR_MICROSECOND", "%k%i%s%f"),
    ("HOUR_SECOND", "%k%i%s"),
    ("HOUR_MINUTE", "%k%i"),
    ("DAY_MICROSECOND", "%e%H%i%s%f"),
    ("DAY_SECOND", "%e%H%i%s"),
    ("DAY_MINUTE", "%e%H%i"),
    ("DAY_HOUR", "%e%H"),
    ("YEAR_MONTH", "%Y%m"),
];

/// The first argument of GET_FORMAT.
const TYPES: [&str; 4] = ["DATE", "TIME", "DATETIME", "TIMESTAMP"];

impl Translator<'_> {
    /// `None` for any other call.
    pub(super) fn call_with_unit(
        &mut self,
        name: &str,
        args: &[&Expr],
    ) -> Result<Option<Typed>, MysqlError> {
        Ok(Some(match (name, args) {
            ("date_add" | "adddate" | "date_sub" | "subdate", [day, Expr::Interval(interval)]) => {
                let day = self.expression(day)?;
                self.add_interval(&day, interval, matches!(name, "date_sub" | "subdate"))?
            }
            ("adddate" | "subdate", [day, amount]) => {
                let (day, amount) = (self.expression(day)?, self.expression(amount)?);
                self.added(&day, &amount, "DAY", name == "subdate")
            }
            ("timestampadd", [unit, amount, day]) => {
                let (amount, day) = (self.expression(amount)?, self.expression(day)?);
                self.added(&day, &amount, keyword(unit, &SIMPLE)?, false)
            }
            ("timestampdiff", [unit, from, to]) => {
                let both = [self.expression(from)?, self.expression(to)?];
                let [from, to] = both.each_ref().map(|side| self.date_argument(side));
                let sql = compose(
                    "mysql_diff('{}', {}, {})",
                    &[&keyword(unit, &SIMPLE)?, &from, &to],
                );
                Typed::new(sql, Class::Integer).over(&both)
            }
            ("get_format", [kind, standard]) => {
                let standard = self.expression(standard)?;
                let sql = compose(
                    "mysql_get_format('{}', {})",
                    &[&keyword(kind, &TYPES)?, &standard.text()],
                );
                Typed::new(sql, Class::Text).over([&standard])
            }
            ("str_to_date", [text, format]) if let Some(parsed) = standard_format(format) => {
                let (text, format) = (self.expression(text)?, self.expression(format)?);
                self.str_to_date(&text, &format, format.is_constant().then_some(parsed))
            }
            _ => return Ok(None),
        }))
    }

    pub(super) fn add_interval(
        &mut self,
        day: &Typed,
        interval: &Interval,
        back: bool,
    ) -> Result<Typed, MysqlError> {
        let unit = interval.leading_field.as_ref();
        let unit =
            unit_of(unit.ok_or_else(|| MysqlError::unsupported("INTERVAL without a unit"))?)?;
        let amount = self.expression(&interval.value)?;
        Ok(self.added(day, &amount, unit, back))
    }

    fn added(&mut self, day: &Typed, amount: &Typed, unit: &str, back: bool) -> Typed {
        // A TIME that gains days is one of today.
        let has_days = is_of_days(unit) || matches!(unit, "DAY_HOUR" | "DAY_MINUTE" | "DAY_SECOND");
        if day.class == Class::Time && has_days && !self.is_in_definition() {
            let mut today = Type::of(Class::Moment);
            today.kind.decimals = day.kind.decimals;
            let today = self.cast_value(day, today);
            return self.added(&today, amount, unit, back);
        }
        // A result that is a string has MySQL's form, and so needs its count.
        let has_mysqls_form = amount.class.is_time()
            && (!self.is_in_definition()
                || !day.class.is_time()
                    && (!day.is_constant() || (1..6).contains(&self.time_digits(day))));
        let whole = match has_mysqls_form {
            true => self.rounded_count(amount),
            false => amount.clone(),
        };
        // For these units both servers read an unsigned number as a signed one.
        let count = match unit {
            "MICROSECOND" | "MONTH" | "YEAR" => bits_of(&whole),
            _ => whole.count(),
        };
        let by = match (back, SIMPLE.contains(&unit)) {
            (false, _) if unit == "SECOND" => seconds(amount),
            (true, _) if unit == "SECOND" && amount.is_string() && !self.site.is_in_schema => {
                compose("mysql_seconds({}, -1)", &[&seconds(amount)])
            }
            (true, _) if unit == "SECOND" => compose("-{}", &[&amount.number()]),
            (false, true) => count,
            (true, true) => compose("-{}", &[&count]),
            (false, false) => amount.clone().with_bits_as_bytes().text(),
            (true, false) => compose("'-' || {}", &[&amount.clone().with_bits_as_bytes().text()]),
        };
        self.note_date_column(day);
        let (function, start, class) = match day.class {
            Class::Date if is_of_days(unit) => ("add", day.operand(), Class::Date),
            Class::Date | Class::Moment => ("add", day.operand(), Class::Moment),
            Class::Time => ("add", day.operand(), Class::Time),
            _ if !self.site.is_in_schema => ("add_to_date", self.date_argument(day), Class::Text),
            _ => ("add", day.operand(), Class::Text),
        };
        let digits: (&[&Typed], u8) = match unit {
            "SECOND" if amount.sql.as_open_scale().is_some() => (&[day, amount], 0),
            "SECOND" => (&[day], self.second_digits(amount)),
            _ if unit.ends_with("MICROSECOND") => (&[day], 6),
            _ => (&[day], 0),
        };
        self.timed_like(
            function,
            &[start, by, compose("'{}'", &[&unit])],
            class,
            digits,
        )
        .over([day, amount])
    }

    pub(super) fn extract(
        &mut self,
        field: &DateTimeField,
        value: &Typed,
    ) -> Result<Typed, MysqlError> {
        let unit = unit_of(field)?;
        let sql = match COMPOUND.iter().find(|(name, _)| *name == unit) {
            _ if !is_of_days(unit) && !value.is_day() && !self.site.is_in_schema => compose(
                "mysql_extract({}, '{}')",
                &[&self.time_argument(value), &unit],
            ),
            Some((_, format)) => compose(
                "CAST(mysql_date_format({}, '{}') AS INTEGER)",
                &[&self.date_argument(value), format],
            ),
            None => {
                return self
                    .plain_date_call(&unit.to_ascii_lowercase(), std::slice::from_ref(value));
            }
        };
        Ok(Typed::new(sql, Class::Integer).over([value]))
    }
}

fn is_of_days(unit: &str) -> bool {
    matches!(
        unit,
        "DAY" | "WEEK" | "MONTH" | "QUARTER" | "YEAR" | "YEAR_MONTH"
    )
}

/// What STR_TO_DATE reads by a call of GET_FORMAT.
fn standard_format(format: &Expr) -> Option<Parsed> {
    if let Expr::Function(call) = format
        && let FunctionArguments::List(list) = &call.args
        && bare(&call.name).eq_ignore_ascii_case("get_format")
    {
        return Some(
            match keyword(arguments(list).ok()?.first()?, &TYPES).ok()? {
                "DATE" => Parsed::Date,
                "TIME" => Parsed::Time(0),
                _ => Parsed::Moment(0),
            },
        );
    }
    None
}

fn unit_of(field: &DateTimeField) -> Result<&'static str, MysqlError> {
    among(
        &field.to_string(),
        SIMPLE.into_iter().chain(COMPOUND.map(|(name, _)| name)),
    )
}

fn keyword(argument: &Expr, known: &[&'static str]) -> Result<&'static str, MysqlError> {
    match argument {
        Expr::Identifier(word) => among(&word.value, known.iter().copied()),
        _ => Err(MysqlError::unsupported("this unit")),
    }
}

fn among(
    word: &str,
    mut known: impl Iterator<Item = &'static str>,
) -> Result<&'static str, MysqlError> {
    let word = word.to_ascii_uppercase();
    let name = word.strip_prefix("SQL_TSI_").unwrap_or(&word);
    known.find(|known| *known == name).ok_or_else(|| {
        MysqlError::of(
            errors::PARSE_ERROR,
            format!("You have an error in your SQL syntax near '{word}'"),
        )
    })
}
