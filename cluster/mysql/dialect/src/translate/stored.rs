//! What a column stores for a value, or for none: the same in INSERT, UPDATE and ALTER TABLE.

use std::cell::LazyCell;
use std::sync::Arc;

use tidegate_mysql_functions::convert::from_bytes;
use tidegate_mysql_functions::fit::{ColumnLimit, Fit, TRIMMED, YEAR};
use tidegate_mysql_functions::members::collation_entry;
use tidegate_mysql_functions::warnings::{Level, Warnings};
use tidegate_mysql_functions::{errors, warnings};
use tidegate_mysql_query::convert::Purpose;
use tidegate_mysql_query::sql::{Sql, compose};
use tidegate_mysql_query::typed::{Shape, Typed};
use tidegate_mysql_query::value_type::{Collation, Type};
use tidegate_mysql_schema::column_limits;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::{ColumnDefinition, DefaultValue, Form, Table};
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::{MysqlError, Parameter, wire};
use tidegate_sql::value::Value;

use super::{Variant, Writer};

/// How values are taken.
#[derive(Debug, Clone, Copy)]
pub(super) struct Manner {
    /// What does not fit is an error.
    pub strict: bool,
    /// NULL becomes the column's zero where it is not allowed.
    pub forgives_null: bool,
}

impl Writer<'_> {
    /// Call it before values are made fit for the columns of this table.
    pub(super) fn store_into(&mut self, table: &Table) {
        self.note_work(table.columns.len());
        let others = table.columns.iter().filter_map(|column| {
            let charset = table.encoding_of(column);
            (charset != Introducer::Utf8).then(|| (column.name.clone(), charset))
        });
        self.written.charsets = others.collect();
        self.written.keeps_spaces = !table.has_current_forms();
        let with_members = table
            .columns
            .iter()
            .filter(|column| !column.kind.members.is_empty());
        let marks = with_members.map(
            |column| match Collation::named(table.collation_of(column)) {
                Collation::Unicode(weights) => (column.name.clone(), weights.to_string()),
                Collation::Nocase | Collation::Binary => (column.name.clone(), String::new()),
            },
        );
        self.written.member_marks = marks.collect();
    }

    /// What a column holds that was given no value. `strict` makes it an error that there is no default.
    pub(super) fn default_of(
        &mut self,
        column: &ColumnDefinition,
        strict: bool,
    ) -> Result<Sql, MysqlError> {
        if strict && column.needs_value() {
            return Err(MysqlError::of(
                errors::NO_DEFAULT_FOR_FIELD,
                no_default(column),
            ));
        }
        if let Some(number) = column.inexact_default() {
            // This fails, and only where a row takes it.
            let rule = self.fit_of(column, true, false).print();
            let (number, rule) = (self.bind_text(number), self.bind_text(&rule));
            return Ok(compose("mysql_fit({number}, {rule})", &[&number, &rule]));
        }
        Ok(match &column.default {
            _ if column.auto_increment => Sql::null(),
            Some(DefaultValue::Computed(computed)) => {
                self.default_without_row(column, computed, strict)?
            }
            Some(DefaultValue::Now) => self.now(column),
            // A constant default of a TIMESTAMP is in UTC.
            _ if column.form == Form::Utc => self.stored_constant(column.stored_default()),
            _ => {
                let constant = self.stored_constant(column.stored_default());
                self.encoded(column, constant, false)
            }
        })
    }

    /// The time of the statement, as this column stores it.
    pub(super) fn now(&mut self, column: &ColumnDefinition) -> Sql {
        let now = self.bind(match column.kind.class() {
            Class::Date => Parameter::Today,
            Class::Time => Parameter::TimeOfDay,
            Class::Moment => Parameter::Now(column.kind.decimals()),
            _ => Parameter::Now(0),
        });
        self.encoded(column, now, false)
    }

    /// A value as the column and its keys take it.
    pub(super) fn fitted(
        &mut self,
        column: &ColumnDefinition,
        typed: &Typed,
        manner: Manner,
    ) -> Result<Sql, MysqlError> {
        let sql = match column.kind.class() {
            Class::Bytes => self.fitted_to_type(column, &typed.as_sent(), manner)?,
            Class::Text => {
                let mut charsets = self.written.charsets.iter();
                let charset = charsets.find(|(name, _)| *name == column.name);
                let charset = charset.map_or(Introducer::Utf8, |(_, charset)| *charset);
                self.fitted_to_type(column, &self.decoded_for(charset, typed.clone())?, manner)?
            }
            // The reader gives UTC. The local time would be ambiguous in an hour that is repeated.
            Class::Moment if column.form == Form::Utc && self.has_offset(typed) => {
                return self.fitted_to_type(column, typed, manner);
            }
            Class::Moment
                if column.form == Form::Utc
                    && typed.class == Class::Moment
                    && self.statement.has_unchecked_types
                    && let Some(sql) = self.in_utc(&typed.sql) =>
            {
                return self.fitted_to_type(
                    column,
                    &Typed {
                        sql,
                        ..typed.clone()
                    },
                    manner,
                );
            }
            class if class.is_time() && self.has_offset(typed) => {
                self.fitted_to_type(column, &self.in_session_zone(typed), manner)?
            }
            _ if manner.strict
                && let Some(sql) = self.checked_for_blank(column, typed) =>
            {
                self.fitted_to_type(column, &Typed::of(sql, typed.ty.clone()), manner)?
            }
            // A copy of the invalid year stays invalid.
            _ if column.kind.word == "year" && typed.is_year() && !typed.is_loose_year() => {
                let plain = ColumnDefinition {
                    form: Form::Plain,
                    ..column.clone()
                };
                self.fitted_to_type(&plain, typed, manner)?
            }
            _ if typed.is_short_year() && column.kind.word == "year" && !column.is_loose_year() => {
                self.fitted_to_type(
                    column,
                    &Typed::new(typed.full_year(), Class::Integer),
                    manner,
                )?
            }
            // In strict mode a YEAR does not drop the rest of a stored date, whose number is out of range.
            _ if manner.strict
                && column.kind.word == "year"
                && typed.is_day()
                && typed.origin.is_some() =>
            {
                self.fitted_to_type(column, &Typed::new(typed.number(), Class::Integer), manner)?
            }
            _ => self.fitted_to_type(column, typed, manner)?,
        };
        let sql = self.encoded(column, sql, manner.strict);
        Ok(self.for_keys(column, typed, sql))
    }

    /// In strict mode only MySQL takes a blank string for zero. That fails where this column would then follow MariaDB.
    fn checked_for_blank(&self, column: &ColumnDefinition, typed: &Typed) -> Option<Sql> {
        let string = typed
            .numeric_string
            .as_ref()
            .filter(|_| !self.site().is_in_schema)?;
        let differs = match (typed.class, column.kind.class()) {
            (Class::Double, Class::Double) if column_limits::bounds(&column.kind).is_none() => {
                return Some(compose("mysql_expect_zero({}, {})", &[&typed.sql, string]));
            }
            (Class::Time, Class::Date | Class::Moment) | (Class::Date, Class::Time) => true,
            (Class::Moment, Class::Date) => typed.kind.decimals > 0,
            (from, to) => from.is_time() && to.is_number(),
        };
        let checked = "CASE WHEN typeof(mysql_number({}, 2)) <> '' THEN {} END";
        differs.then(|| compose(checked, &[string, &typed.sql]))
    }

    /// A value converted now, when it is bound, or by a function.
    fn fitted_to_type(
        &mut self,
        column: &ColumnDefinition,
        typed: &Typed,
        manner: Manner,
    ) -> Result<Sql, MysqlError> {
        let forgives = manner.forgives_null && !column.nullable && !column.auto_increment;
        let fit = self.fit_of(column, manner.strict, forgives);
        // A time that an expression makes may have other digits than its type says.
        let is_made_time = typed.class.is_time() && typed.shape == Shape::Made;
        // The engine computes in doubles where a number leaves 64 bits or has a fraction.
        let is_made_number =
            matches!(typed.class, Class::Integer | Class::Decimal) && typed.origin.is_none();
        let is_trusted = !self.statement.has_unchecked_types
            && !is_made_time
            && !is_made_number
            && (!typed.may_be_digits() || typed.form == column.form);
        let bounds = column_limits::bounds(&column.kind);
        // An ENUM may have thousands of members, and most values need no type.
        let to = LazyCell::new(|| Type::declared(&column.kind));
        let shape = match self.digits_given_for(typed) {
            Some(given) if takes_digits(column) => Shape::Number(given),
            Some(_) => return Err(MysqlError::unsupported("a general plan for this column")),
            None => typed.shape.clone(),
        };
        let sql = match shape {
            _ if bounds.is_some() => {
                let rule = bounds.map(|bounds| fit.print_within(bounds));
                let rule = self.bind_text(&rule.unwrap_or_default());
                compose(
                    "mysql_fit({}, {rule})",
                    &[&self.convert(typed, &to, Purpose::Store), &rule],
                )
            }
            Shape::Given(given) | Shape::Number(given) if !is_hex_number(column, typed) => {
                if !self.fits_by_row(&fit) {
                    return Ok(self.bind(Parameter::Fitted(given, fit)));
                }
                let rule = self.bind_text(&fit.print_for_double());
                compose(
                    "mysql_fit({}, {})",
                    &[&self.bind(Parameter::Given(given)), &rule],
                )
            }
            // Only a literal of more than 8 bytes is a parameter.
            Shape::Given(_) if manner.strict => {
                let message = format!("Out of range value for column '{}' at row 1", column.name);
                return Err(MysqlError::of(errors::WARN_DATA_OUT_OF_RANGE, message));
            }
            _ if typed.sql.is_null() => typed.sql.clone(),
            Shape::Constant | Shape::Truth(_) if typed.constant().is_some() => {
                let digits = typed.sql.as_number().unwrap_or_default();
                // A text keeps the digits that a DECIMAL prints, and the bytes of `b'…'`.
                let value = match typed.constant() {
                    value if !takes_text(column) => value,
                    Some(Value::Integer(bits)) if typed.kind.wire == wire::BIT => {
                        let length = typed.kind.length.div_ceil(8) as usize;
                        Some(from_bytes(bits.to_be_bytes()[8 - length..].to_vec()))
                    }
                    _ if typed.class == Class::Decimal => Some(Value::from(digits)),
                    value => value,
                };
                let value = value.unwrap_or(Value::Null);
                return self.fitted_constant(|| {
                    column_limits::fit_constant(&fit, typed.class, digits, value)
                });
            }
            _ if is_trusted && column_limits::fits_already(column, typed.class, &typed.kind) => {
                self.in_its_form(typed)
            }
            _ => {
                // Also in a text, an old default is the datetime that it stands for.
                let value = match self.unconverted(typed).is_some() && takes_text(column) {
                    true => self.in_its_form(typed),
                    false => self.convert(typed, &to, Purpose::Store),
                };
                let rule = self.bind_text(&column_limits::rule_for(&fit, typed.class));
                compose("mysql_fit({value}, {rule})", &[&value, &rule])
            }
        };
        if !forgives {
            return Ok(sql);
        }
        let zero = self.zero_for_null(column);
        Ok(match sql.is_null() {
            true => zero,
            false => compose("coalesce({sql}, {zero})", &[&sql, &zero]),
        })
    }

    /// True where the engine converts a parameter, so that it warns or fails only for a row that takes it. The session
    /// asks for the exact plan when one of a strict SET does not fit.
    fn fits_by_row(&self, fit: &Fit) -> bool {
        match fit.strict {
            _ if self.written.is_in_query => true,
            true => self.written.may_go_unused && self.statement.variant == Variant::Exact,
            false => self.upsert.is_updating && !self.site().is_in_schema,
        }
    }

    fn fitted_constant(
        &mut self,
        fit: impl FnOnce() -> Result<Value, MysqlError>,
    ) -> Result<Sql, MysqlError> {
        let (fitted, raised) = match self.upsert.is_updating && !self.site().is_in_schema {
            true => warnings::collect(false, fit),
            false => (fit(), Warnings::default()),
        };
        match fitted {
            Err(error) if self.written.may_go_unused && !self.site().is_in_schema => Ok(compose(
                "mysql_warn(NULL, {}, 1)",
                &[&self.bind_value(error.text())],
            )),
            Ok(value) if let [(Level::Warning, code, message), ..] = &raised.kept[..] => {
                let (value, warning) = (
                    self.stored_constant(value),
                    self.bind_value(code.text(message)),
                );
                Ok(compose("mysql_warn({}, {})", &[&value, &warning]))
            }
            fitted => Ok(self.stored_constant(fitted?)),
        }
    }

    fn zero_for_null(&mut self, column: &ColumnDefinition) -> Sql {
        let zero = self.stored_constant(column.stored_zero());
        if self.site().is_in_schema {
            return zero;
        }
        let warning = errors::BAD_NULL.text(&format!("Column '{}' cannot be null", column.name));
        compose("mysql_warn({}, {})", &[&zero, &self.bind_value(warning)])
    }

    fn stored_constant(&mut self, value: Value) -> Sql {
        match value {
            Value::Null => Sql::null(),
            Value::Integer(number) => Sql::number(number),
            other => self.bind(Parameter::Value(other)),
        }
    }

    /// The rule for values of a column, made once a statement.
    fn fit_of(&mut self, column: &ColumnDefinition, strict: bool, forgives: bool) -> Arc<Fit> {
        self.note_work(column.kind.members.len());
        let key = (column.name.clone(), strict, forgives);
        if let Some((_, fit)) = self.written.fits.get(&key).filter(|(of, _)| of == column) {
            return fit.clone();
        }
        let for_null = forgives.then(|| column.implicit_default());
        let mut fit = column_limits::fit_for(column, &self.context.modes, strict);
        if fit.room.is_year() && self.site().is_in_schema {
            fit.room = YEAR;
        }
        if let (ColumnLimit::Letters(most), true) = (&mut fit.room, self.written.keeps_spaces) {
            *most %= TRIMMED;
        }
        if let ColumnLimit::Enum(members) | ColumnLimit::Set(members) = &mut fit.room {
            members.extend(
                self.written
                    .member_marks
                    .get(&column.name)
                    .map(|mark| collation_entry(mark)),
            );
        }
        let fit = Arc::new(Fit { for_null, ..fit });
        self.written.fits.insert(key, (column.clone(), fit.clone()));
        fit
    }
}

/// For a column that a lax write gives no value.
pub(super) fn warn_without_default(column: &ColumnDefinition) {
    if column.needs_value() {
        warnings::warn_only(errors::NO_DEFAULT_FOR_FIELD, || no_default(column));
    }
}

fn no_default(column: &ColumnDefinition) -> String {
    format!("Field '{}' doesn't have a default value", column.name)
}

/// True for a column that stores the print of a number.
fn takes_text(column: &ColumnDefinition) -> bool {
    matches!(
        column.kind.class(),
        Class::Text | Class::Bytes | Class::Json
    ) && column.kind.members.is_empty()
}

/// True for a column that stores the same for a DECIMAL constant as for its digits in quotes.
fn takes_digits(column: &ColumnDefinition) -> bool {
    let class = column.kind.class();
    (takes_text(column) && class != Class::Json)
        || (class.is_number() && !matches!(column.kind.word, "year" | "bit"))
}

/// True for a hexadecimal literal where it stands for a number. A BIT reads the bytes itself.
fn is_hex_number(column: &ColumnDefinition, typed: &Typed) -> bool {
    typed.is_hex && column.kind.class().is_number() && column.kind.word != "bit"
}
