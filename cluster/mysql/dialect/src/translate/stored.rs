//! What a column stores for a value, or for none: the same in INSERT, UPDATE and ALTER TABLE.

use tidegate_mysql_functions::convert::from_bytes;
use tidegate_mysql_schema::column_limits;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, DefaultValue};
use tidegate_mysql_schema::types::{MysqlError, Parameter, flags, wire};
use tidegate_sql::value::Value;

use super::Translator;
use super::typed::{Shape, Typed, number_value};

/// How values are taken.
#[derive(Debug, Clone, Copy)]
pub(super) struct Manner {
    /// What does not fit is an error.
    pub strict: bool,
    /// NULL becomes the column's zero where it is not allowed.
    pub forgives_null: bool,
}

impl Translator<'_> {
    /// What a column holds that was given no value. `strict` makes it an error that there is no default.
    pub(super) fn default_of(
        &mut self,
        column: &ColumnDefinition,
        strict: bool,
    ) -> Result<String, MysqlError> {
        if strict && column.needs_value() {
            let message = format!("Field '{}' doesn't have a default value", column.name);
            return Err(MysqlError::new(1364, "HY000", message));
        }
        if let Some(number) = column.inexact_default() {
            // This fails, and only where a row takes it.
            let rule = self.fit_of(column, true, false).print();
            let (number, rule) = (self.bind_text(number), self.bind_text(&rule));
            return Ok(format!("mysql_fit({number}, {rule})"));
        }
        Ok(match &column.default {
            _ if column.auto_increment => "NULL".into(),
            Some(DefaultValue::Now) => self.now(column),
            _ => self.stored_constant(column.stored_default()),
        })
    }

    /// The time of the statement, as this column stores it.
    pub(super) fn now(&mut self, column: &ColumnDefinition) -> String {
        self.bind(match column.kind.class() {
            Class::Date => Parameter::Today,
            Class::Time => Parameter::TimeOfDay,
            Class::Moment => Parameter::Now(column.kind.decimals()),
            _ => Parameter::Now(0),
        })
    }

    /// A value as the column and its keys take it.
    pub(super) fn fitted(
        &mut self,
        column: &ColumnDefinition,
        typed: &Typed,
        manner: Manner,
    ) -> Result<String, MysqlError> {
        let sql = self.fitted_to_type(column, typed, manner)?;
        Ok(self.for_keys(column, typed, sql))
    }

    /// A value converted now, when it is bound, or by a function.
    fn fitted_to_type(
        &mut self,
        column: &ColumnDefinition,
        typed: &Typed,
        manner: Manner,
    ) -> Result<String, MysqlError> {
        let forgives = manner.forgives_null && !column.nullable && !column.auto_increment;
        let fit = self.fit_of(column, manner.strict, forgives);
        // A time that an expression makes may have other digits than its type says.
        let is_made_time = typed.class.is_time() && typed.shape == Shape::Made;
        // The engine computes in doubles where a number leaves 64 bits or has a fraction.
        let is_made_number =
            matches!(typed.class, Class::Integer | Class::Decimal) && typed.origin.is_none();
        let is_trusted = !is_made_time && !is_made_number;
        let bounds = column_limits::bounds(&column.kind);
        let sql = match typed.shape {
            _ if bounds.is_some() => {
                let rule = bounds.map(|bounds| fit.print_within(bounds));
                let rule = self.bind_text(&rule.unwrap_or_default());
                format!("mysql_fit({}, {rule})", self.converted_for(column, typed))
            }
            Shape::Given(given) | Shape::Number(given) if !is_hex_number(column, typed) => {
                return Ok(self.bind(Parameter::Fitted(given, fit)));
            }
            _ if typed.sql == "NULL" => typed.sql.clone(),
            Shape::Constant | Shape::Truth(_) if number_value(&typed.sql).is_some() => {
                // A text keeps the digits that a DECIMAL prints, and the bytes of `b'…'`.
                let value = match number_value(&typed.sql) {
                    value if !takes_text(column) => value,
                    Some(Value::Integer(bits)) if typed.kind.wire == wire::BIT => {
                        let length = typed.kind.length.div_ceil(8) as usize;
                        Some(from_bytes(bits.to_be_bytes()[8 - length..].to_vec()))
                    }
                    _ if typed.class == Class::Decimal => Some(Value::from(typed.sql.as_str())),
                    value => value,
                };
                let value = value.unwrap_or(Value::Null);
                let value = column_limits::fit_constant(&fit, typed.class, &typed.sql, value)?;
                return Ok(self.stored_constant(value));
            }
            _ if is_trusted && column_limits::fits_already(column, typed.class, &typed.kind) => {
                self.in_its_form(typed)
            }
            _ => {
                let value = self.converted_for(column, typed);
                let rule = self.bind_text(&column_limits::rule_for(&fit, typed.class));
                format!("mysql_fit({value}, {rule})")
            }
        };
        if !forgives {
            return Ok(sql);
        }
        let zero = self.stored_constant(column.stored_zero());
        Ok(match sql.as_str() {
            "NULL" => zero,
            _ => format!("coalesce({sql}, {zero})"),
        })
    }

    /// The part of a conversion that depends on the value's type: `mysql_fit` sees only a text or a number.
    fn converted_for(&mut self, column: &ColumnDefinition, typed: &Typed) -> String {
        let class = column.kind.class();
        let is_hex = is_hex_number(column, typed);
        let reads_digits = class.is_number() && !matches!(column.kind.word, "bit" | "year");
        match typed.digits() {
            // A quotient is stored with the digits that it was computed with.
            Some(digits) if reads_digits || takes_text(column) => return digits.to_owned(),
            _ => {}
        }
        let is_unsigned = typed.origin.is_none() && typed.kind.flags & flags::UNSIGNED != 0;
        match typed.class {
            // Where the engine's bit operators give a negative number, MySQL's give one beyond 2^63.
            Class::Integer if is_unsigned && column.kind.word != "bit" => {
                format!("mysql_unsigned({})", typed.sql)
            }
            // A FLOAT is stored with the digits of a double, and prints six.
            Class::Double
                if takes_text(column)
                    && typed.kind.wire == wire::FLOAT
                    && typed.kind.decimals == 31 =>
            {
                let value = typed.operand();
                format!(
                    "CASE WHEN {value} IS NOT NULL THEN mysql_text(CAST(printf('%.6g', {value}) AS REAL)) END"
                )
            }
            from if from.is_number() && takes_text(column) => typed.text(),
            Class::Date | Class::Moment if column.kind.word == "year" => {
                format!("mysql_year({})", typed.sql)
            }
            // As digits, because the number may be beyond 2^63.
            _ if is_hex => format!("mysql_conv(mysql_hex({}), 16, 10)", typed.sql),
            from if class.is_number() && (from.is_time() || typed.members.is_some()) => {
                typed.number()
            }
            Class::Date if class == Class::Time => typed.clock(),
            Class::Time if matches!(class, Class::Date | Class::Moment) => {
                let today = self.bind(Parameter::Today);
                format!("mysql_addtime(mysql_moment({today}), {})", typed.sql)
            }
            Class::Date | Class::Moment => self.in_its_form(typed),
            _ => typed.sql.clone(),
        }
    }

    fn stored_constant(&mut self, value: Value) -> String {
        match value {
            Value::Null => "NULL".into(),
            Value::Integer(number) => number.to_string(),
            other => self.bind(Parameter::Value(other)),
        }
    }
}

/// True for a column that stores the print of a number.
fn takes_text(column: &ColumnDefinition) -> bool {
    matches!(
        column.kind.class(),
        Class::Text | Class::Bytes | Class::Json
    ) && column.kind.members.is_empty()
}

/// True for a hexadecimal literal where it stands for a number. A BIT reads the bytes itself.
fn is_hex_number(column: &ColumnDefinition, typed: &Typed) -> bool {
    typed.is_hex && column.kind.class().is_number() && column.kind.word != "bit"
}
