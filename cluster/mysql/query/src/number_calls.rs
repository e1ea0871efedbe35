//! Numeric functions whose SQL depends on the types of their arguments.

use sqlparser::ast::BinaryOperator as Op;
use tidegate_mysql_functions::convert;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_values::numbers;
use tidegate_mysql_values::numbers::{operation, shortened, unary};
use tidegate_sql::value::Value;

use super::Translator;
use super::arithmetic::FREE;
use super::precision::INTEGER_DIGITS;
use super::sql::{Joined, Sql, compose};
use super::typed::{Shape, Typed};

impl Translator<'_> {
    /// `None` for any other call.
    pub(super) fn number_call(&self, name: &str, args: &[Typed]) -> Option<Typed> {
        let double = |function: &str| {
            let numbers = Vec::from_iter(args.iter().map(Typed::number)).joined(", ");
            Typed::new(compose("{}({})", &[&function, &numbers]), Class::Double)
        };
        let is_new = !self.site.is_in_schema;
        Some(match (name, args) {
            ("abs", [a]) => self.absolute(&self.open_numeric(a)),
            ("ceil" | "ceiling", [a]) => self.whole("ceil", a),
            ("floor", [a]) => self.whole("floor", a),
            ("round", [a]) => self.rounded(name, a, &Typed::new(Sql::number(0), Class::Integer)),
            ("round" | "truncate", [a, places]) => self.rounded(name, a, places),
            ("mod", [a, b]) => self.arithmetic(a, &Op::Modulo, b),
            ("bit_count", [a]) if self.has_byte_bits(a) => Typed::new(
                compose("mysql_byte_bits({}, 'count', 0)", &[&a.blob()]),
                Class::Integer,
            ),
            ("bit_count", [a]) => Typed::new(
                compose("mysql_bit_count({})", &[&numbers::whole(a)]),
                Class::Integer,
            ),
            ("exp" | "degrees", [_]) => self.finite(double(name)),
            ("pow" | "power", [_, _]) if is_new => double("mysql_pow"),
            ("ln" | "log", [_]) | ("log", [_, _]) if is_new => double("mysql_log"),
            ("log2" | "log10" | "cot", [_]) if is_new => double(&format!("mysql_{name}")),
            ("log", [_]) => double("ln"),
            ("log", [base, a]) => Typed::new(
                compose("(ln({}) / ln({}))", &[&a.number(), &base.number()]),
                Class::Double,
            ),
            _ => return None,
        })
    }

    fn absolute(&self, value: &Typed) -> Typed {
        if let Some((only, scale)) = self.opened(&[value], None) {
            return self.reopened(self.absolute(&only[0]), scale);
        }
        let made = match value.class {
            Class::Integer if value.is_unsigned() => plain_integer(value),
            Class::Integer if value.may_be_digits() => {
                Typed::unsigned(Sql::of_digits(unary("abs", value)))
            }
            // The difference makes a double of the least integer, at which `abs` has an error of its own.
            Class::Integer if value.whole_digits() > INTEGER_DIGITS && !self.site.is_in_schema => {
                self.in_range(
                    Typed::new(compose("abs(0 - {})", &[&value.operand()]), Class::Integer),
                    false,
                )
            }
            Class::Decimal if value.needs_digits() => {
                Typed::of_digits(unary("abs", value), value.scale())
            }
            class => Typed::new(compose("abs({})", &[&value.sql]), class)
                .with_decimals(value.kind.decimals),
        };
        made.with_magnitude(value.whole_digits())
    }

    /// CEIL or FLOOR.
    pub(super) fn whole(&self, function: &str, given: &Typed) -> Typed {
        let value = self.numeric(&given.with_closed_scale());
        if given.class == Class::Time && value.class == Class::Decimal {
            // A double as in MySQL 8, whose zero has a sign.
            return Typed::new(
                compose("{}({} * 1.0)", &[&function, &given.number()]),
                Class::Double,
            )
            .over([given]);
        }
        let digits = value.whole_digits() + 1;
        let in_engine = compose("{}({})", &[&function, &value.sql]);
        let made = match (value.class, shortened(function, &value, &Sql::number(0))) {
            (Class::Integer, _) => plain_integer(&value),
            (Class::Decimal, Some(exact)) if digits > INTEGER_DIGITS => Typed::of_digits(exact, 0),
            (Class::Decimal, None) if digits > INTEGER_DIGITS => {
                Typed::new(in_engine, Class::Decimal).with_decimals(0)
            }
            (Class::Decimal, exact) => Typed::new(
                compose("CAST({} AS INTEGER)", &[&exact.unwrap_or(in_engine)]),
                Class::Integer,
            ),
            _ => Typed::new(compose("({} + 0.0)", &[&in_engine]), Class::Double),
        };
        made.with_magnitude(digits).over([given])
    }

    /// ROUND or TRUNCATE. A constant number of places is the scale of the result, but adds none to a DECIMAL. A table's
    /// definition keeps the zeros with which its rows were stored.
    fn rounded(&self, name: &str, value: &Typed, places: &Typed) -> Typed {
        if value.class.is_time() {
            return self.rounded_time(name, value, places);
        }
        if let Some((only, scale)) = self.opened(&[value], None)
            && value.is_repeatable()
        {
            let made = self.rounded(name, &only[0], places);
            let scale = compose("min({}, {})", &[&made.scale(), &scale]);
            let digits = operation(&made.as_digits(), 0, "at most", &scale, 0);
            return self.with_open_scale(digits, scale);
        }
        if value.members.is_some() {
            return self
                .rounded(name, &self.numeric(value), places)
                .with_decimals(FREE);
        }
        let is_stored_remainder = value.is_remainder && self.site.is_write && value.scale() > 0;
        let adds_none = value.class == Class::Decimal && !self.is_in_definition();
        if (adds_none || is_stored_remainder)
            && Self::known_places(places) > Some(value.scale().into())
        {
            let places = Typed::new(Sql::number(value.scale()), Class::Integer);
            return self.rounded_number(name, value, &places);
        }
        self.rounded_number(name, value, places)
    }

    fn rounded_number(&self, name: &str, value: &Typed, places: &Typed) -> Typed {
        let (value, known) = (self.numeric(value), Self::known_places(places));
        let scale = match known {
            Some(places) if places <= 30 || value.class != Class::Decimal => {
                places.clamp(0, FREE.into()) as u8
            }
            _ => value.kind.decimals,
        };
        let call = |how: &str| {
            compose(
                "mysql_{}({}, {}{})",
                &[&name, &value.sql, &places.count(), &how],
            )
        };
        let made = match (value.class, shortened(name, &value, &places.count())) {
            (Class::Integer, _) if known >= Some(0) && places.shape == Shape::Constant => {
                plain_integer(&value)
            }
            (Class::Integer, Some(exact)) => {
                self.in_range(Typed::unsigned(Sql::of_digits(exact)), value.is_unsigned())
            }
            (Class::Integer, None) => {
                self.in_range(Typed::new(call(""), Class::Integer), value.is_unsigned())
            }
            (Class::Decimal, _) if known.is_none() && !self.site.is_in_schema => {
                let count = match places.is_constant() && self.is_in_definition() {
                    true => places.count(),
                    false => compose("min({}, {})", &[&places.count(), &scale]),
                };
                let mut made = Typed::of_digits(
                    operation(&value.with_all_digits(), scale, name, &count, 0),
                    scale,
                );
                made.has_own_scale = places.is_constant();
                made
            }
            (Class::Decimal, Some(exact)) => Typed::of_digits(exact, scale.min(30)),
            (Class::Decimal, None) => {
                Typed::new(call(""), Class::Decimal).with_decimals(scale.min(30))
            }
            _ => {
                let is_told = name == "round" || !self.site.is_in_schema;
                Typed::new(call(if is_told { ", 1" } else { "" }), Class::Double)
                    // A table's definition keeps the zeros with which its rows were stored.
                    .with_decimals(if self.is_in_definition() { scale } else { FREE })
            }
        };
        made.with_magnitude(value.whole_digits() + 1)
    }

    /// As in MySQL 8, a double whose zero has a sign. MariaDB rounds the time itself.
    fn rounded_time(&self, name: &str, time: &Typed, places: &Typed) -> Typed {
        let double = Typed::new(compose("({} * 1.0)", &[&time.number()]), Class::Double);
        let mut made = self.rounded(name, &double, places).with_decimals(FREE);
        if time.class == Class::Time && time.is_repeatable() {
            made.sql = compose("(abs({}) * sign({}))", &[&made.sql, &double.sql]);
        }
        made
    }

    fn known_places(places: &Typed) -> Option<i64> {
        match places.constant() {
            Some(Value::Real(real)) if places.class == Class::Double => {
                Some(real.round_ties_even() as i64)
            }
            constant => convert::integer(&constant?),
        }
    }
}

/// The number of a BIT, a YEAR or any other integer, without the way that it prints.
fn plain_integer(value: &Typed) -> Typed {
    // A bare constant in ORDER BY would be a position.
    let mut made = Typed::new(compose("coalesce({}, NULL)", &[&value.sql]), Class::Integer);
    made.form = value.form;
    made.with_sign(value.is_unsigned())
}
