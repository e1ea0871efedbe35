//! Defaults in the form that their columns store: `'2020-1-1'` of a DATETIME is `2020-01-01 00:00:00`.

use sqlparser::ast::{Expr, Value as Literal};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::exact::Exact;
use tidegate_mysql_functions::fit::Misfit;
use tidegate_mysql_functions::warnings::quietly;
use tidegate_mysql_functions::{convert, read_date, wide};
use tidegate_sql::value::Value;

use super::super::column_limits::{bounds, fit_for};
use super::super::column_type::Class;
use super::super::types::{Modes, MysqlError};
use super::{ColumnDefinition, DefaultValue, Form, Unconverted, default_value};

/// Dumps and older applications declare zero dates, whatever the session's `sql_mode` is.
const MODES: Modes = Modes {
    no_zero_date: false,
    no_zero_in_date: false,
    no_auto_value_on_zero: true,
    ..Modes::DEFAULT
};

/// The only zero that a YEAR(2) does not take for 2000.
const INVALID_YEAR: &str = "0000";

impl ColumnDefinition {
    /// What stands behind DEFAULT. A number with an exponent is a double, and is converted as one.
    pub fn declared_default(&self, value: &Expr) -> Result<Option<DefaultValue>, MysqlError> {
        if let Some(computed) =
            super::computed::computed_of(value).or_else(|| self.converted_now(value))
        {
            return Ok(Some(computed));
        }
        if let (Expr::Value(literal), "bit") = (value, self.kind.word)
            && let Some(default) = default_of_bits(&literal.value, self.kind.size.unwrap_or(1))
        {
            return Ok(Some(default));
        }
        let written = value.to_string();
        let double = written.parse::<f64>().ok();
        let Some(double) =
            double.filter(|double| double.is_finite() && written.contains(['e', 'E']))
        else {
            return default_value(value);
        };
        let number = match self.kind.class() {
            Class::Integer if matches!(self.kind.word, "bit" | "year") => double.trunc(),
            Class::Integer => double.round_ties_even(),
            Class::Double => return default_value(value),
            _ => double,
        };
        Ok(Some(DefaultValue::Text(convert::print_double(number))))
    }

    /// Checks the default that a statement declares, and writes it as MySQL reports it.
    pub fn settle_default(&mut self) -> Result<(), MysqlError> {
        if let Some(DefaultValue::Bytes(bytes)) = &self.default {
            self.default = Some(self.default_of_bytes(bytes)?);
        }
        let Some(DefaultValue::Text(text)) = &self.default else {
            return Ok(());
        };
        if self.inexact_default().is_some() {
            return Ok(());
        }
        let members = &self.kind.members;
        if !members.is_empty()
            && !members.contains(text)
            && text.parse::<f64>().is_ok_and(|number| number != 0.0)
        {
            return Err(self.invalid_default("it has to name its members"));
        }
        let value = self.converted(text);
        let value = value.map_err(|misfit| self.invalid_default(&misfit.message))?;
        let text = match (self.kind.class(), &value) {
            // Their print would have digits that were not declared.
            (Class::Double | Class::Json, _) | (_, Value::Null | Value::Blob(_)) => return Ok(()),
            (_, Value::Integer(0)) if self.form == Form::Year => INVALID_YEAR.into(),
            (Class::Decimal, Value::Integer(whole)) if self.kind.decimals() > 0 => {
                format!("{whole}.{}", "0".repeat(self.kind.decimals().into()))
            }
            (Class::Decimal, Value::Real(number)) => {
                convert::print_fixed(*number, self.kind.decimals().into())
            }
            _ => convert::text(&value).unwrap_or_default().into_owned(),
        };
        self.default = Some(DefaultValue::Text(text));
        Ok(())
    }

    /// Returns the default of a FLOAT or a DOUBLE as a number is printed. The definition keeps the declared digits.
    pub(super) fn floating_default(&self) -> Option<DefaultValue> {
        let (Class::Double, Some(DefaultValue::Text(text))) = (self.kind.class(), &self.default)
        else {
            return None;
        };
        let number = text.parse().ok().filter(|it: &f64| it.is_finite())?;
        Some(DefaultValue::Text(match self.kind.scale {
            Some(_) => convert::print_scaled(number, self.kind.decimals()),
            None => convert::print_double(number),
        }))
    }

    /// What a hexadecimal constant means for this column.
    fn default_of_bytes(&self, bytes: &[u8]) -> Result<DefaultValue, MysqlError> {
        if self.kind.class().is_number() {
            let shifted =
                |number: u64, byte: &u8| Some(number.checked_mul(256)? | u64::from(*byte));
            let number = bytes.iter().try_fold(0, shifted);
            let number = number.ok_or_else(|| self.invalid_default("it is out of range"))?;
            return Ok(DefaultValue::Text(number.to_string()));
        }
        if !self.kind.members.is_empty()
            && let Ok(name) = std::str::from_utf8(bytes)
        {
            return Ok(DefaultValue::Text(name.into()));
        }
        match fit_for(self, &MODES, true).apply(convert::from_bytes(bytes.to_vec())) {
            Ok(Value::Blob(bytes)) => Ok(DefaultValue::Bytes(bytes)),
            Ok(value) => Ok(DefaultValue::Text(
                convert::text(&value).unwrap_or_default().into_owned(),
            )),
            Err(misfit) => Err(self.invalid_default(&misfit.message)),
        }
    }

    pub(super) fn invalid_default(&self, why: &str) -> MysqlError {
        let message = format!("Invalid default value for '{}' ({why})", self.name);
        MysqlError::of(errors::INVALID_DEFAULT, message)
    }

    /// A number that MySQL stores and the engine cannot: the table is made, and a row that would take it is refused.
    pub fn inexact_default(&self) -> Option<&str> {
        let Some(DefaultValue::Text(text)) = &self.default else {
            return None;
        };
        // Lax mode makes every other number fit.
        let is_inexact = self.kind.class().is_number() && self.fitted(text, false).is_err();
        is_inexact.then_some(text.as_str())
    }

    /// The default of a date or a datetime, if it is not written in the form of the column.
    pub fn unconverted_default(&self) -> Option<Unconverted> {
        let class = self.kind.class();
        let (Class::Date | Class::Moment, Some(DefaultValue::Text(written))) =
            (class, &self.default)
        else {
            return None;
        };
        let compared = || read_date::compared(&written.as_str().into()).unwrap_or_default();
        let meant = match self.converted(written) {
            Ok(Value::Text(text)) => text,
            _ if class == Class::Date => compared().date(),
            _ => compared().whole(self.kind.decimals().min(6).into()),
        };
        (meant != *written).then(|| Unconverted {
            written: written.clone(),
            meant,
        })
    }

    /// What a row holds that was given no value. Not for `DEFAULT CURRENT_TIMESTAMP` or an expression.
    pub fn stored_default(&self) -> Value {
        match (&self.default, self.kind.members.first()) {
            // One that does not fit was declared through another protocol or an earlier release.
            (Some(DefaultValue::Text(text)), _) => self
                .converted(text)
                .unwrap_or_else(|_| text.as_str().into()),
            (Some(DefaultValue::Bytes(bytes)), _) => Value::Blob(bytes.clone()),
            _ if self.nullable => Value::Null,
            (_, Some(first)) if self.kind.word == "enum" => first.as_str().into(),
            _ => self.stored_zero(),
        }
    }

    /// [`Self::implicit_default`] as it is stored.
    pub fn stored_zero(&self) -> Value {
        let zero = match self.form {
            Form::Year => INVALID_YEAR,
            _ => self.implicit_default(),
        };
        self.converted(zero).unwrap_or_else(|_| zero.into())
    }

    /// True when a strict INSERT has to give it a value.
    pub fn needs_value(&self) -> bool {
        self.default.is_none() && !self.nullable && !self.auto_increment && self.kind.word != "enum"
    }

    /// True when the default in the engine's schema is what MySQL stores, whichever release made the table.
    pub fn has_plain_default(&self) -> bool {
        let declared = match &self.default {
            _ if self.auto_increment => return true,
            _ if self.inexact_default().is_some() => return false,
            Some(DefaultValue::Now | DefaultValue::Bytes(_) | DefaultValue::Computed(_)) => {
                return false;
            }
            Some(DefaultValue::Text(text)) => text.as_str(),
            None if self.nullable => return true,
            None if self.lacks_default => return false,
            None => self.implicit_default(),
        };
        match self.stored_default() {
            Value::Text(text) => text == declared,
            Value::Blob(_) => false,
            number => convert::number(&number) == declared.parse().ok(),
        }
    }

    fn converted(&self, text: &str) -> Result<Value, Misfit> {
        self.fitted(text, true)
    }

    fn fitted(&self, text: &str, strict: bool) -> Result<Value, Misfit> {
        let is_year = self.kind.word == "year" && text != INVALID_YEAR;
        // A definition keeps numbers as text, which means something else to a BIT, and to a date if it is 0.
        let is_number = |number: &i128| {
            self.kind.word == "bit" || (*number == 0 && (self.kind.class().is_time() || is_year))
        };
        let number = text.parse().ok().filter(is_number);
        let value = number.map_or_else(|| text.into(), wide::stored_whole);
        let fit = fit_for(self, &MODES, strict);
        quietly(|| match bounds(&self.kind) {
            Some(bounds) => fit.apply_within(&value, bounds),
            None => fit.apply(value),
        })
    }
}

impl super::Table {
    /// For a stored definition: release 0.1.0 wrote the default of a BIT as its number in quotes.
    pub(crate) fn with_numbers_of_bits(mut self) -> Self {
        for column in self
            .columns
            .iter_mut()
            .filter(|column| column.kind.word == "bit")
        {
            if let Some(DefaultValue::Bytes(digits)) = &column.default
                && digits.iter().all(u8::is_ascii_digit)
            {
                column.default = Some(DefaultValue::Text(String::from_utf8_lossy(digits).into()));
            }
        }
        self
    }
}

/// A BIT takes a string as its bytes, and rounds a fraction.
fn default_of_bits(literal: &Literal, size: u64) -> Option<DefaultValue> {
    Some(match literal {
        // MySQL rejects `BIT(1) DEFAULT '0'`. Schemas of earlier releases have it, for the number.
        Literal::SingleQuotedString(text) => {
            let unused = text.bytes().next().map_or(0, u8::leading_zeros);
            let fits = 8 * text.len() as u64 - u64::from(unused) <= size;
            fits.then(|| DefaultValue::Bytes(text.clone().into_bytes()))?
        }
        Literal::SingleQuotedByteStringLiteral(bits) => DefaultValue::Text(
            u64::from_str_radix(&format!("0{bits}"), 2)
                .ok()?
                .to_string(),
        ),
        Literal::Number(digits, _) if !digits.contains(['e', 'E']) => {
            DefaultValue::Text(Exact::read(digits).rounded(0).print(0))
        }
        _ => return None,
    })
}
