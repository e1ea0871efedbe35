//! A value on its way into a JSON document, and out of one.

use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::wire;

use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::Family;

/// The marks that tell our functions what a value is.
const PLAIN: u8 = 0;
const DOCUMENT: u8 = 1;
const TRUTH: u8 = 2;
const OPAQUE: u8 = 3;
const FLOAT: u8 = 4;

/// The `cast_from` of the result of JSON_EXTRACT, which was made of no value.
pub const EXTRACTED: Class = Class::Null;

impl Typed {
    fn with_mark(&self) -> (Sql, u8) {
        match self.family() {
            Family::Json => (self.sql.clone(), DOCUMENT),
            Family::Integer if self.is_truth => (self.sql.clone(), TRUTH),
            Family::Bit => (self.opaque(), OPAQUE),
            Family::Year => (self.argument(), PLAIN),
            Family::Double if self.sql.as_open_scale().is_some() => (self.text(), DOCUMENT),
            Family::Float => (self.double_text(), DOCUMENT),
            Family::Integer if self.may_be_digits() => (self.argument(), DOCUMENT),
            // Without its origin it has no ZEROFILL.
            Family::Decimal => (
                Self {
                    origin: None,
                    ..self.clone()
                }
                .text(),
                DOCUMENT,
            ),
            _ => (self.sql.clone(), PLAIN),
        }
    }

    /// The number by which MySQL names the type of bytes in a document.
    fn type_number(&self) -> u8 {
        match (self.kind.wire, self.kind.length) {
            _ if self.origin.is_none() => 15,
            (wire::BLOB, ..=0xFF) => 249,
            (wire::BLOB, 0x100..=0xFFFF) => 252,
            (wire::BLOB, 0x1_0000..=0xFF_FFFF) => 250,
            (wire::BLOB, _) => 251,
            (own @ (wire::BIT | wire::STRING), _) => own,
            _ => 15,
        }
    }

    /// MySQL's string for bytes.
    fn opaque(&self) -> Sql {
        let number = self.type_number();
        let bytes = self.clone().with_bits_as_bytes();
        compose(
            "('base64:type{}:' || mysql_to_base64({}))",
            &[&number, &bytes.sql],
        )
    }

    /// A whole number ends in `.0`.
    fn double_text(&self) -> Sql {
        let template = match self.is_repeatable() {
            true => "(mysql_text({x}) || iif({x} = round({x}) AND abs({x}) < 1e15, '.0', ''))",
            false => "mysql_text({})",
        };
        compose(template, &[&self.operand()])
    }

    /// Returns the value as a document prints it: a datetime or a time has six digits behind the second, and a double a point.
    pub fn as_in_document(&self) -> Self {
        let template = match self.family() {
            Family::Double if self.sql.as_open_scale().is_none() => {
                return Self::new(self.double_text(), Class::Json).over([self]);
            }
            Family::Moment => "mysql_moment({}, 6)",
            Family::Time => "mysql_time_format({}, '%H:%i:%s.%f')",
            _ => return self.clone(),
        };
        Self {
            sql: compose(template, &[&self.sql]),
            ..self.clone()
        }
    }

    /// The two arguments by which a function takes it into a document.
    pub fn marked(&self) -> Sql {
        let (value, mut mark) = self.with_mark();
        // A string's mark is the number of its type, for where MySQL's way to print it is needed.
        match self.class {
            Class::Moment | Class::Time => mark = wire::DATETIME,
            Class::Double if self.family() == Family::Float && self.has_json_functions => {
                mark = FLOAT
            }
            Class::Bytes => mark = self.type_number(),
            _ => {}
        }
        compose("{}, {}", &[&value, &mark])
    }

    /// As an argument of the engine's JSON aggregates, which would print a double with 15 digits.
    pub fn in_json(&self) -> Sql {
        match self.with_mark() {
            (value, PLAIN) if self.class == Class::Double => {
                compose("json(mysql_text({}))", &[&value])
            }
            (value, PLAIN) if self.class == Class::Bytes => compose(
                "json(mysql_json_extract(mysql_json_array({}, 0), '$[0]'))",
                &[&value],
            ),
            (value, PLAIN | OPAQUE) => value,
            _ => compose("json({})", &[&self.json_text()]),
        }
    }

    /// For `CAST(… AS JSON)`: a string is a document, and any other value becomes one.
    pub fn json_text(&self) -> Sql {
        let (value, mark) = self.with_mark();
        let template = match self.family() {
            _ if mark == TRUTH => "CASE {} WHEN 1 THEN 'true' WHEN 0 THEN 'false' END",
            Family::Double => return self.double_text(),
            // Drivers also bind text as bytes.
            Family::Bytes | Family::Hex
                if self.is_hex || !matches!(self.shape, Shape::Given(_)) =>
            {
                return compose("mysql_json_quote({})", &[&self.opaque()]);
            }
            Family::Date | Family::Bit | Family::Members => "mysql_json_quote({})",
            Family::Moment | Family::Time => {
                return compose("mysql_json_quote({})", &[&self.as_in_document().sql]);
            }
            _ => return value,
        };
        compose(template, &[&value])
    }

    /// True for JSON in a statement that may call the functions for its order and its number.
    pub fn is_document(&self) -> bool {
        self.class == Class::Json && self.has_json_functions
    }

    /// A value that is ordered as MySQL orders documents.
    pub fn json_key(&self) -> Sql {
        compose("mysql_json_key({})", &[&self.marked()])
    }

    /// A document that may equal a number. An integer stays one, with all its digits.
    pub fn json_compared(&self) -> Sql {
        compose("({} + 0)", &[&self.json_digits().sql])
    }

    /// [`Self::json_compared`] as text.
    pub fn json_digits(&self) -> Self {
        Self::new(
            compose("mysql_json_number({}, 3)", &[&self.sql]),
            Class::Text,
        )
    }

    /// True for the result of JSON_EXTRACT.
    pub fn is_extracted(&self) -> bool {
        self.cast_from == Some(EXTRACTED)
    }

    /// True for a function of a number or of bytes as a document, which only MariaDB computes.
    pub fn is_of_foreign(&self) -> bool {
        self.is_stored_as_text && self.cast_from == Some(Class::Bytes)
    }

    /// [`Self::json_as`] for a column, to which MariaDB gives the text of a document.
    pub fn json_stored_as(&self, class: Class) -> Self {
        if self.is_of_foreign() {
            return Self::new(self.operand(), Class::Text).over([self]);
        }
        self.json_as(class)
    }

    /// What a document is on its way to a number of this class; any other value as it is.
    pub fn json_as(&self, class: Class) -> Self {
        let (template, class) = match class {
            _ if !self.is_document() => return self.clone(),
            // Unlike a string, a time is no number.
            _ if self.cast_from.is_some_and(Class::is_time) => {
                ("mysql_json_number(replace({}, '\"', '['))", Class::Double)
            }
            // Halves of a DECIMAL go away from zero.
            Class::Integer if self.cast_from == Some(Class::Decimal) => (
                "mysql_decimal(mysql_json_number({}, 0), 0, 'round', 0, 0)",
                Class::Text,
            ),
            Class::Integer => ("mysql_json_number({}, 1)", Class::Text),
            Class::Decimal => ("mysql_json_number({}, 0)", Class::Text),
            _ => ("mysql_json_number({})", Class::Double),
        };
        Self::new(compose(template, &[&self.sql]), class).over([self])
    }

    /// JSON that is compared with a date or a time. MySQL looks into a string only beside a TIME column, MariaDB never.
    pub fn document_beside(&self, time: &Self) -> Sql {
        match time.class == Class::Time && time.origin.is_some() && self.is_repeatable() {
            _ if self.cast_from.is_some_and(Class::is_time) => self.unquoted(),
            true => compose(
                "iif(instr({value}, ':'), {}, {value})",
                &[&self.sql, &self.unquoted()],
            ),
            false => self.operand(),
        }
    }
}
