//! The one conversion between types, for comparing, storing, CAST, and the branches of CASE and UNION.
//!
//! Defaults and ALTER TABLE store. Each match names every [`Family`], so a new one does not compile until each pair
//! is decided. This is the part that depends on the value's type. The limits of a column or of a CAST, such as its
//! range and length, are then applied by `mysql_fit`, which sees only a text or a number.

use tidegate_mysql_functions::fit::Fit;
use tidegate_mysql_functions::read_date::COMPARED;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::{MysqlError, Parameter, wire};
use tidegate_mysql_values::numbers;

use super::Translator;
use super::sql::{Sql, Trait, compose};
use super::typed::{Shape, Typed};
use super::value_type::{Family, Type};

/// What a value is converted for.
#[derive(Debug, Clone, Copy)]
pub enum Purpose<'p> {
    /// To be compared with this one, as the type that [`compared_as`] gives.
    Compare(&'p Typed),
    /// To be written to a column.
    Store,
    /// CAST, or an argument of a function.
    Cast,
    /// To be one of several values of a result, as the type that [`Type::merged`] gives.
    Merge,
}

/// The type as which two values are compared.
pub(super) fn compared_as(a: &Typed, b: &Typed) -> Result<Type, MysqlError> {
    // Of two sides, the later of these decides.
    let rank = |side: &Typed| match side.family() {
        Family::Json => 0,
        Family::Text | Family::Bytes | Family::Hex | Family::Members => 1,
        Family::Integer | Family::Bit | Family::Decimal | Family::Float | Family::Double => 2,
        Family::Year => 3,
        Family::Time => 4,
        Family::Date | Family::Moment => 5,
        Family::Null => 6,
    };
    let (low, high) = if rank(a) <= rank(b) { (a, b) } else { (b, a) };
    if low.is_year() && (high.is_day() || high.class == Class::Time) {
        return Err(MysqlError::unsupported(
            "comparing a YEAR with a date or a TIME",
        ));
    }
    if low.family() == Family::Bit && high.class == Class::Time {
        return Err(MysqlError::unsupported("comparing a BIT with a TIME"));
    }
    let is_json_truth = low.class == Class::Json && matches!(high.shape, Shape::Truth(_));
    Ok(if is_json_truth { low } else { high }.ty.clone())
}

impl Translator<'_> {
    /// `value` as a value of the type `to`.
    pub fn convert(&mut self, value: &Typed, to: &Type, purpose: Purpose<'_>) -> Sql {
        use Family as F;
        let is_stored = matches!(purpose, Purpose::Store);
        match to.family() {
            _ if value.is_document() && to.class.is_number() => match purpose {
                Purpose::Compare(_) => value.json_compared(),
                Purpose::Store => self.convert(&value.json_stored_as(to.class), to, purpose),
                _ => self.convert(&value.json_as(to.class), to, purpose),
            },
            F::Integer | F::Bit | F::Decimal | F::Float | F::Double | F::Time | F::Members
                if matches!(purpose, Purpose::Store | Purpose::Cast)
                    && let Some(short) = value.short_year() =>
            {
                self.convert(&short, to, purpose)
            }
            _ if is_stored && value.is_stored_as_text && value.class.is_time() => {
                self.convert(&Typed::new(value.operand(), Class::Text), to, purpose)
            }
            F::Text | F::Bytes if is_stored && self.is_printed_short(value, to) => {
                compose("mysql_short_double({})", &[&value.sql])
            }
            F::Json if matches!(purpose, Purpose::Cast) => {
                let is_parsed = value.class == Class::Text && !self.site.is_in_schema;
                compose(
                    "mysql_json({}{})",
                    &[&value.json_text(), &if is_parsed { ", 1" } else { "" }],
                )
            }
            F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double => match purpose {
                Purpose::Store | Purpose::Cast if value.sql.as_open_scale().is_some() => {
                    self.convert(&value.with_closed_scale(), to, purpose)
                }
                _ if value.holds_time => {
                    // MySQL stores the result of date arithmetic, and casts it to an integer, as the text that it is.
                    let is_cast = matches!(purpose, Purpose::Cast) && to.class == Class::Integer;
                    let is_text =
                        (is_cast || matches!(purpose, Purpose::Store)) && !value.is_parsed_time;
                    let read = match is_text {
                        true => Typed::new(value.operand(), Class::Text),
                        false => Typed::new(value.number(), Class::Double),
                    };
                    self.convert(&read, to, purpose)
                }
                // Seconds are rounded as a time: 59.9 of them are not 60.
                Purpose::Store | Purpose::Cast
                    if to.family() == F::Integer
                        && value.class.is_time()
                        && self.time_digits(value) > 0 =>
                {
                    // Generated columns hold some computed times without their fraction.
                    let whole = match (purpose, &value.shape) {
                        (Purpose::Store, Shape::Made)
                            if self.is_in_definition()
                                && !value.is_rounded
                                && !value.sql.has(Trait::HexNumber) =>
                        {
                            value.whole_number()
                        }
                        _ => self.cast_value(value, Type::of(value.class)).number(),
                    };
                    self.convert(&Typed::new(whole, Class::Integer), to, purpose)
                }
                Purpose::Compare(other) => self.compared_number(value, other),
                Purpose::Store => stored_number(value, to),
                Purpose::Cast => self.cast_number(value, to),
                Purpose::Merge if to.may_be_digits() && value.may_be_digits() => value.operand(),
                Purpose::Merge if to.class == Class::Double && value.class != Class::Double => {
                    self.cast_number(value, to)
                }
                Purpose::Merge => value.number(),
            },
            F::Text | F::Bytes | F::Hex | F::Json | F::Members => to_string(value, to, purpose),
            F::Date | F::Moment => self.convert_to_day(&self.in_session_zone(value), to, purpose),
            F::Time => self.convert_to_time(&self.in_session_zone(value), to, purpose),
            F::Null => value.operand(),
        }
    }

    /// True for a double that a TEXT or a BLOB takes in MySQL's notation.
    fn is_printed_short(&self, value: &Typed, to: &Type) -> bool {
        value.family() == Family::Double
            && value.sql.has(Trait::HexNumber)
            && value.sql.as_open_scale().is_none()
            && to.kind.wire == wire::BLOB
            && !self.site.is_in_schema
    }

    /// [`Typed::number`], which in a strict write fails for a string that is none.
    pub(super) fn checked_number(&self, value: &Typed) -> Sql {
        // A plan that defers needs a warning, which it can hold back.
        match self.needs_check(value) && !self.defers() {
            true => compose("mysql_expect_number({})", &[&value.sql]).marked(Trait::Warns),
            false => value.number(),
        }
    }

    /// The same check of a string that stays one, with all its digits.
    pub(super) fn checked_digits(&self, value: Typed) -> Typed {
        if !self.needs_check(&value) {
            return value;
        }
        let check = if self.defers() {
            "number"
        } else {
            "expect_number"
        };
        let sql = compose("mysql_{}({}, 1)", &[&check, &value.sql]);
        Typed::new(sql, Class::Text).over([&value])
    }

    fn needs_check(&self, value: &Typed) -> bool {
        matches!(value.family(), Family::Text | Family::Bytes)
            && !value.holds_time
            && self.site.refuses_words
            && !self.site.is_in_schema
    }

    /// A column as ALTER TABLE hands it to its new type, where that differs from INSERT … SELECT.
    pub fn altered(&self, value: Typed, to: &Type) -> Typed {
        use Family as F;
        let whole = |sql: Sql| Typed::new(compose("CAST({} AS INTEGER)", &[&sql]), Class::Integer);
        let is_checked = self.context.modes.strict && !self.site.is_in_schema;
        match (value.family(), to.family()) {
            (F::Float | F::Year, F::Text | F::Bytes)
            | (F::Decimal, F::Members)
            | (F::Float | F::Double, F::Date | F::Time | F::Moment) => {
                Typed::new(compose("mysql_text({})", &[&value.text()]), Class::Text)
            }
            (F::Text | F::Bytes, F::Bit) if is_checked => {
                whole(compose("mysql_expect_number({}, 1)", &[&value.sql]))
            }
            (F::Text | F::Bytes, F::Bit) => whole(value.operand()),
            (F::Date | F::Time | F::Moment, F::Bit) => whole(value.number()),
            _ => value,
        }
    }

    fn compared_number(&mut self, value: &Typed, other: &Typed) -> Sql {
        use Family as F;
        let is_year = other.is_year() && value.is_constant();
        if value.family() == F::Year && other.family() == F::Year {
            return value.full_year();
        }
        match value.family() {
            F::Integer | F::Decimal | F::Float | F::Double | F::Text | F::Bytes | F::Hex
                if is_year =>
            {
                self.beside_year(value, other)
            }
            F::Text | F::Bytes => match value.shape {
                // Beside a DECIMAL, an empty string is no number either.
                Shape::Given(_) if self.site.refuses_words && other.class == Class::Decimal => {
                    compose("mysql_number(mysql_number({}, 2))", &[&value.sql])
                }
                Shape::Given(given) if self.site.refuses_words => {
                    self.bind(Parameter::Fitted(given, Fit::of_operand().into()))
                }
                Shape::Given(given) => self.bind(Parameter::Number(given)),
                _ => self.checked_number(value),
            },
            F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double | F::Null => {
                value.number()
            }
            F::Hex | F::Members | F::Json | F::Date | F::Time | F::Moment => value.number(),
        }
    }

    /// A constant beside a YEAR is the year that would be stored for it, if there is one.
    fn beside_year(&mut self, constant: &Typed, year: &Type) -> Sql {
        let (number, rule) = (constant.number(), self.bind_text(&Fit::of_year().print()));
        // What follows the digits of a year raises no warning.
        let number = match constant.family() {
            Family::Text if !constant.holds_time => compose(
                "iif(CAST({text} AS REAL) BETWEEN 1 AND 99 OR CAST({text} AS REAL) BETWEEN 1901 AND 2155, CAST({text} AS REAL), {})",
                &[&constant.sql, &number],
            ),
            _ => number,
        };
        let given = if constant.is_hex {
            &number
        } else {
            &constant.sql
        };
        let digits = if year.kind.is_short_year() {
            " % 100"
        } else {
            ""
        };
        compose(
            "(CASE WHEN {number} >= 0 AND {number} < 99.5 OR {number} BETWEEN 1901 AND 2155 THEN mysql_fit({}, {}){} ELSE {number} END)",
            &[&number, given, &rule, &digits],
        )
    }

    fn cast_number(&self, value: &Typed, to: &Type) -> Sql {
        use Family as F;
        let is_plain =
            value.class == Class::Integer && !value.may_be_digits() && !to.may_be_digits();
        if to.class == Class::Integer && !is_plain && !self.site.is_in_schema {
            // A negative number keeps its 64 bits. In a definition a fraction becomes 0.
            let wraps = to.is_unsigned() && !self.is_in_definition();
            let number = match value.class {
                Class::Double if wraps => compose("mysql_wide({}, 0)", &[&value.whole_number()]),
                Class::Time | Class::Moment => {
                    compose("CAST({} AS INTEGER)", &[&value.time_digits()])
                }
                _ => numbers::whole(value),
            };
            return compose(
                "mysql_wide_cast({}, {})",
                &[
                    &number,
                    &(u8::from(to.is_unsigned())
                        + 2 * u8::from(value.class == Class::Decimal && !wraps)),
                ],
            );
        }
        if to.class == Class::Integer {
            let function = if to.is_unsigned() {
                "unsigned"
            } else {
                "signed"
            };
            return compose("mysql_{}({})", &[&function, &value.whole_number()]);
        }
        match value.family() {
            _ if to.class == Class::Double => compose("({} * 1.0)", &[&value.number()]),
            F::Decimal => value.with_all_digits(),
            F::Hex => value.exact_number(),
            F::Date | F::Time | F::Moment => value.time_digits(),
            F::Members => value.number(),
            F::Integer | F::Year | F::Bit | F::Float | F::Double | F::Null => value.operand(),
            F::Text | F::Bytes | F::Json => value.operand(),
        }
    }

    fn convert_to_day(&mut self, value: &Typed, to: &Type, purpose: Purpose<'_>) -> Sql {
        use Family as F;
        let readable = match value.family() {
            F::Time => Typed::new(self.date_argument(value), Class::Moment)
                .with_decimals(value.kind.decimals),
            F::Year if !matches!(purpose, Purpose::Store) => {
                let day = compose("(substr(10000 + {}, 2) || '-00-00')", &[&value.full_year()]);
                Typed::new(day, Class::Date)
            }
            // MySQL rounds the fraction before it drops the time.
            F::Json
                if value.cast_from == Some(Class::Moment)
                    && to.class == Class::Date
                    && matches!(purpose, Purpose::Store) =>
            {
                Typed::new(
                    compose(
                        "mysql_moment({}, 0)",
                        &[&self.document_as_time(value, true, purpose)],
                    ),
                    Class::Text,
                )
            }
            F::Json => Typed::new(self.document_as_time(value, true, purpose), Class::Text),
            F::Bit if matches!(purpose, Purpose::Cast) => value.clone().with_bits_as_bytes(),
            F::Double if matches!(purpose, Purpose::Cast | Purpose::Store) => {
                Typed::new(self.time_operand(value), Class::Decimal)
            }
            F::Decimal if value.may_be_digits() => value.clone(),
            // A double cannot hold a datetime with its fraction.
            F::Decimal if value.is_long_constant() => {
                Typed::new(self.time_operand(value), Class::Text)
            }
            F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double => value.clone(),
            F::Text | F::Bytes | F::Hex | F::Members | F::Date | F::Moment => value.clone(),
            F::Null => return value.operand(),
        };
        let digits = to.kind.decimals.min(6);
        let has_form = value.class == to.class && value.kind.decimals == to.kind.decimals;
        match purpose {
            Purpose::Compare(other) => self.moment_beside(&readable, other),
            Purpose::Store => self.in_its_form(&readable),
            Purpose::Merge if has_form => value.operand(),
            Purpose::Cast | Purpose::Merge => {
                let modes = match value.class.is_time() {
                    true => Sql::EMPTY,
                    false => self.optional(self.zero_modes()),
                };
                match to.class == Class::Date {
                    true => compose("mysql_date({}{})", &[&readable.sql, &modes]),
                    false => compose("mysql_moment({}, {}{})", &[&readable.sql, &digits, &modes]),
                }
            }
        }
    }

    fn convert_to_time(&mut self, value: &Typed, to: &Type, purpose: Purpose<'_>) -> Sql {
        use Family as F;
        let readable = match value.family() {
            F::Date => self.time_argument(value),
            F::Json => self.document_as_time(value, false, purpose),
            F::Text
                if value.is_parsed_time
                    || (value.holds_time && !matches!(purpose, Purpose::Store)) =>
            {
                self.time_argument(value)
            }
            F::Bit if matches!(purpose, Purpose::Cast) => value.clone().with_bits_as_bytes().sql,
            F::Decimal | F::Double => self.time_operand(value),
            F::Integer | F::Year | F::Bit | F::Float => value.operand(),
            F::Text | F::Bytes | F::Hex | F::Members | F::Time | F::Moment => value.operand(),
            F::Null => return value.operand(),
        };
        match purpose {
            Purpose::Store => readable,
            Purpose::Cast if !self.site.is_in_schema => {
                compose("mysql_time({}, {})", &[&readable, &to.kind.decimals])
            }
            Purpose::Cast => self.limited_to(compose("mysql_time({})", &[&readable]), to),
            Purpose::Merge if value.kind.decimals == to.kind.decimals => readable,
            Purpose::Merge => self.limited_to(readable, to),
            // As texts, 101 hours would come before 12.
            Purpose::Compare(_) if value.class == Class::Time => value.number(),
            Purpose::Compare(_) => match value.shape {
                Shape::Given(given) => {
                    compose("mysql_as_number({})", &[&self.bind(Parameter::Span(given))])
                }
                // A number that is no time and no datetime is compared as a number. A strict write refuses it.
                _ if value.class.is_number()
                    && value.is_repeatable()
                    && !value.may_be_digits()
                    && !self.site.refuses_words
                    && !self.is_in_definition() =>
                {
                    compose(
                        "iif({n} BETWEEN -1e10 AND 1e10, {n}, mysql_as_number(mysql_time({}, {})))",
                        &[&value.number(), &readable, &COMPARED],
                    )
                }
                _ if !self.site.is_in_schema => compose(
                    "mysql_as_number(mysql_time({}, {}))",
                    &[&readable, &COMPARED],
                ),
                _ => {
                    // What is no time counts as zero.
                    let mut longest = to.clone();
                    longest.kind.decimals = 6;
                    compose(
                        "mysql_as_number({})",
                        &[&self.limited_to(readable, &longest)],
                    )
                }
            },
        }
    }
}

fn stored_number(value: &Typed, to: &Type) -> Sql {
    use Family as F;
    let (is_bit, is_year) = (to.family() == F::Bit, to.family() == F::Year);
    match value.family() {
        // A quotient is stored with the digits that it was computed with.
        F::Decimal if !is_bit && !is_year && value.needs_digits() => value.as_digits(),
        F::Decimal if is_bit && value.may_be_digits() => numbers::whole(value),
        // Where the engine's bit operators give a negative number, MySQL's give one beyond 2^63.
        F::Integer | F::Year | F::Bit
            if value.is_unsigned()
                && value.origin.is_none()
                && !is_bit
                && !value.may_be_digits() =>
        {
            compose("mysql_unsigned({})", &[&value.sql])
        }
        F::Date | F::Time | F::Moment if is_bit => value.sql.clone(),
        F::Date | F::Moment if is_year => compose("mysql_year({})", &[&value.sql]),
        F::Date | F::Time | F::Moment if to.class == Class::Decimal => value.time_digits(),
        F::Date | F::Time | F::Moment | F::Members => value.number(),
        // Spaces behind the digits are no padding in a binary string, so the column has to see that more follows.
        F::Bytes if !is_bit && value.shape == Shape::Made && value.is_repeatable() => compose(
            "iif(mysql_right({value}, 1) = ' ', mysql_text({value}) || '_', {value})",
            &[&value.sql],
        ),
        // As digits, because the number may be beyond 2^63. A BIT reads the bytes itself.
        F::Hex if !is_bit => compose("mysql_conv(mysql_hex({}), 16, 10)", &[&value.sql]),
        F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double => value.sql.clone(),
        F::Text | F::Bytes | F::Hex | F::Json | F::Null => value.sql.clone(),
    }
}

fn to_string(value: &Typed, to: &Type, purpose: Purpose<'_>) -> Sql {
    use Family as F;
    let is_json = to.family() == F::Json;
    // CHAR, VARCHAR and VARBINARY store the number of a column, and TEXT and BLOB what it prints.
    let takes_number = to.kind.wire != wire::BLOB && !is_json && value.origin.is_some();
    let has_members = to.family() == F::Members;
    match (value.family(), purpose) {
        (F::Year, Purpose::Store) if takes_number => value.number(),
        (F::Float, Purpose::Store) if takes_number && value.kind.decimals >= 31 => {
            value.sql.clone()
        }
        (F::Double, Purpose::Store)
            if let Some((digits, _)) = value.sql.as_open_scale().filter(|_| !has_members) =>
        {
            digits.clone()
        }
        // A short column rounds it.
        (F::Float, Purpose::Store) if !is_json && value.origin.is_none() => value.sql.clone(),
        (F::Double, Purpose::Store)
            if !is_json && (value.kind.decimals >= 31 || value.origin.is_none()) =>
        {
            value.sql.clone()
        }
        (F::Bit, Purpose::Store)
            if value.shape == Shape::Made && value.origin.is_none() && !has_members =>
        {
            value.text()
        }
        (F::Bit, Purpose::Store) if takes_number && !has_members => value.text(),
        (F::Bit, Purpose::Store | Purpose::Cast | Purpose::Merge) if !is_json && !has_members => {
            to_string(&value.clone().with_bits_as_bytes(), to, purpose)
        }
        (F::Integer | F::Year | F::Bit | F::Decimal | F::Float | F::Double, _) => match purpose {
            Purpose::Compare(_) => match value.shape {
                Shape::Truth(on) => Sql::fixed(if on { "'true'" } else { "'false'" }),
                _ => value.operand(),
            },
            // The number of a member.
            Purpose::Store if has_members && value.class == Class::Decimal => value.number(),
            Purpose::Store if has_members => value.sql.clone(),
            Purpose::Store => value.digits().cloned().unwrap_or_else(|| value.text()),
            Purpose::Cast | Purpose::Merge => compose("mysql_text({})", &[&value.text()]),
        },
        (F::Json, Purpose::Compare(_)) if !is_json => value.unquoted(),
        (
            F::Text
            | F::Bytes
            | F::Hex
            | F::Members
            | F::Json
            | F::Date
            | F::Time
            | F::Moment
            | F::Null,
            _,
        ) => match purpose {
            Purpose::Cast => compose("mysql_text({})", &[&value.sql]),
            Purpose::Compare(_) | Purpose::Store | Purpose::Merge => value.operand(),
        },
    }
}
