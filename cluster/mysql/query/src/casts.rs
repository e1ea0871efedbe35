//! CAST and CONVERT.

use sqlparser::ast::{DataType, Expr};
use tidegate_mysql_functions::exact::DOUBLE_DIGITS;
use tidegate_mysql_functions::fit::{ALL_DIGITS, ColumnLimit, Fit};
use tidegate_mysql_schema::column_limits;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::Form;
use tidegate_mysql_schema::types::{Content, MysqlError, flags};

use super::Translator;
use super::convert::Purpose;
use super::sql::{Sql, Trait, compose};
use super::typed::Typed;
use super::value_type::Type;

impl Translator<'_> {
    pub(super) fn cast(&mut self, expr: &Expr, to: &DataType) -> Result<Typed, MysqlError> {
        let inner = self.expression(expr)?;
        let returned = super::json::returns(expr, to).then(|| ColumnType::read(to));
        match returned {
            // A column gets the DECIMAL of a JSON_VALUE without further zeros.
            Some(Ok(to)) if to.class() == Class::Decimal && self.keeps_scales() => {
                let digits = compose(
                    "mysql_decimal({}, 0, 'at most', {}, 0)",
                    &[&inner.sql, &to.decimals()],
                );
                Ok(Typed::of_digits(digits.marked(Trait::Wide), to.decimals()).over([&inner]))
            }
            _ => {
                let mut made = self.cast_to(inner, to)?;
                made.is_stored_as_text = returned.is_some() && made.class.is_time();
                Ok(made)
            }
        }
    }

    fn cast_to(&mut self, mut inner: Typed, to: &DataType) -> Result<Typed, MysqlError> {
        use DataType as T;
        if is_number(to) {
            inner = self.checked_digits(inner);
        }
        let to = match to {
            T::Binary(None) => return Ok(self.binary_of(inner)),
            T::Unsigned | T::UnsignedInteger => {
                let mut unsigned = Type::of(Class::Integer);
                unsigned.kind.flags |= flags::UNSIGNED;
                if !self.site.is_in_schema {
                    unsigned.form = Form::Unsigned;
                }
                unsigned
            }
            T::Signed | T::SignedInteger | T::BigInt(None) | T::Int(None) | T::Integer(None) => {
                Type::of(Class::Integer)
            }
            T::Char(_) | T::Character(_) | T::Text => {
                let text = self.recoded(&inner, None, false)?;
                return self.cut(text, to);
            }
            T::Binary(_) => return self.cut(self.binary_of(inner), to),
            T::JSON => Type {
                cast_from: Some(inner.class),
                ..Type::of(Class::Json)
            },
            T::Date => Type::of(Class::Date),
            sized => return self.cast_to_size(&inner, &ColumnType::read(sized)?),
        };
        Ok(self.cast_value(&inner, to))
    }

    /// To a type without limits. Bytes that are not UTF-8 are kept in a text, for a column to refuse them.
    pub(super) fn cast_value(&mut self, value: &Typed, to: Type) -> Typed {
        let content = value.may_be_blob().then_some(Content::Bytes);
        Typed {
            content: content.or(value.content).filter(|_| to.is_string()),
            ..Typed::of(self.convert(value, &to, Purpose::Cast), to).over([value])
        }
    }

    /// A string within the length of a CAST, if that has one.
    pub(super) fn cut(&mut self, mut string: Typed, to: &DataType) -> Result<Typed, MysqlError> {
        if matches!(
            to,
            DataType::Char(None) | DataType::Character(None) | DataType::Text
        ) {
            return Ok(string);
        }
        let (declared, is_text) = (ColumnType::read(to)?, string.class == Class::Text);
        if let Some(size) = declared.size.filter(|_| !self.site.is_in_schema) {
            let whole = if is_text { string.sql } else { string.blob() };
            string.sql = compose("mysql_cast_length({}, {})", &[&whole, &Sql::number(size)]);
            if is_text {
                string.kind.length = Type::declared(&declared).kind.length;
                return Ok(string);
            }
        }
        self.cast_to_size(&string, &declared)
    }

    /// It cuts, and never fails.
    pub(super) fn cast_to_size(
        &mut self,
        value: &Typed,
        declared: &ColumnType,
    ) -> Result<Typed, MysqlError> {
        let mut to = Type::declared(declared).computed();
        let mut size = declared.size.and_then(|size| u32::try_from(size).ok());
        if to.class == Class::Decimal
            && size > Some(DOUBLE_DIGITS as u32)
            && !self.site.is_in_schema
        {
            (to.form, size) = (Form::Decimal, size.map(|size| size + ALL_DIGITS));
        }
        let length = declared.size.unwrap_or(u64::from(u32::MAX));
        let limit = match to.class {
            Class::Moment | Class::Time => return Ok(self.cast_value(value, to)),
            Class::Integer if declared.word == "year" => return Ok(self.as_year(value)),
            Class::Decimal if !self.site.is_in_schema => {
                let (number, size) = (
                    self.convert(value, &to, Purpose::Cast),
                    Sql::number(declared.size.unwrap_or(10)),
                );
                let sql = compose(
                    "mysql_decimal_cast({}, {}, {})",
                    &[&number, &size, &to.scale()],
                );
                return Ok(Typed::of(sql, to).over([value]));
            }
            Class::Double if declared.word == "float" => ColumnLimit::Single,
            Class::Decimal => {
                ColumnLimit::Decimal(size.unwrap_or(10), to.kind.decimals.into(), true)
            }
            Class::Double => ColumnLimit::Double,
            Class::Text => ColumnLimit::Letters(length),
            Class::Bytes => ColumnLimit::Bytes(length, declared.word == "binary"),
            Class::Integer | Class::Date | Class::Json | Class::Null => {
                return Err(MysqlError::unsupported(&format!(
                    "CAST to {}",
                    declared.text()
                )));
            }
        };
        let rule = match column_limits::bounds(declared) {
            Some(bounds) => lax(limit).print_within(bounds),
            None => lax(limit).print(),
        };
        let converted = self.convert(value, &to, Purpose::Cast);
        let fitted = compose("mysql_fit({}, {})", &[&converted, &self.bind_text(&rule)]);
        Ok(Typed::of(fitted, to).over([value]))
    }

    /// A time with the digits of this type behind the second.
    pub(super) fn limited_to(&mut self, time: Sql, to: &Type) -> Sql {
        let fit = lax(ColumnLimit::Time(to.kind.decimals.min(6).into()));
        // Without a column it raises no warning.
        let rule = Fit {
            column: String::new(),
            ..fit
        }
        .print();
        compose("mysql_fit({}, {})", &[&time, &self.bind_text(&rule)])
    }
}

fn is_number(to: &DataType) -> bool {
    use DataType as T;
    matches!(
        to,
        T::Signed | T::SignedInteger | T::Unsigned | T::UnsignedInteger
    ) || ColumnType::read(to).is_ok_and(|to| to.class().is_number() && to.word != "year")
}

fn lax(room: ColumnLimit) -> Fit {
    Fit {
        room,
        strict: false,
        no_zero_date: false,
        no_zero_in_date: false,
        zero_generates: false,
        for_null: None,
        column: "cast".into(),
    }
}
