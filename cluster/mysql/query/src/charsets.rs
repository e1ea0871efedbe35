//! Between bytes and the text of a column in another character set than UTF-8, in which MySQL would store it.
//!
//! Text is UTF-8 here in every column. So bytes that meet such a column are decoded, as those of a dump with
//! `--default-character-set=binary` are, and its text is encoded where its bytes are asked for.

use sqlparser::ast::{DataType, Expr};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::expect::FOREIGN_BYTES;
use tidegate_mysql_schema::column_type::{Class, ColumnType};
use tidegate_mysql_schema::definition::bare;
use tidegate_mysql_schema::introducer::Introducer;
use tidegate_mysql_schema::types::MysqlError;
use tidegate_sql::names;

use super::derivation::{Derivation, Rank};
use super::mixed_collations::has_collate;
use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::Type;
use super::{Translator, Within};

impl Translator<'_> {
    fn sends_bytes(&self) -> bool {
        let client = self.variable("character_set_client");
        client.is_some_and(|name| name.eq_ignore_ascii_case("binary"))
    }

    /// A value that is stored in a column of this character set.
    pub fn decoded_for(&self, charset: Introducer, value: Typed) -> Result<Typed, MysqlError> {
        let call = match charset {
            Introducer::Utf8 | Introducer::Binary => return Ok(value),
            _ if value.class != Class::Bytes
                && !(matches!(value.shape, Shape::Given(_)) && self.sends_bytes()) =>
            {
                return Ok(value);
            }
            _ if self.site.is_in_schema => return Ok(value),
            Introducer::Latin1 => "mysql_from_latin1({})",
            Introducer::Ascii => "mysql_expect_ascii({})",
            Introducer::Foreign => {
                return Err(MysqlError::of(errors::NOT_SUPPORTED_YET, FOREIGN_BYTES));
            }
        };
        let shape = match value.is_constant() {
            true => Shape::Constant,
            false => Shape::Made,
        };
        let text = Typed::new(compose(call, &[&value.sql]), Class::Text);
        Ok(text.shaped(shape).over([&value]))
    }

    /// `CONVERT(x USING charset)`, and a CAST that names a character set.
    pub(super) fn using(
        &mut self,
        expr: &Expr,
        to: Option<&DataType>,
        charset: &str,
    ) -> Result<Typed, MysqlError> {
        let value = self.expression(expr)?;
        let is_char =
            matches!(expr, Expr::Function(call) if bare(&call.name).eq_ignore_ascii_case("char"));
        match (charset, to) {
            ("binary", None | Some(DataType::Char(None))) => Ok(self.binary_of(value)),
            ("binary", Some(to)) => self.cut(
                self.binary_of(value),
                &DataType::Binary(ColumnType::read(to)?.size),
            ),
            _ => {
                let text = self.recoded(&value, Some(charset), is_char)?;
                self.cut(text, to.unwrap_or(&DataType::Text))
            }
        }
    }

    /// A value as text in a character set, or in that of the connection. `is_char` is for the bytes of `CHAR(…)`.
    pub(super) fn recoded(
        &mut self,
        value: &Typed,
        charset: Option<&str>,
        is_char: bool,
    ) -> Result<Typed, MysqlError> {
        let rank = if is_char {
            Rank::Constant
        } else {
            Rank::Implicit
        };
        let derivation = match charset {
            Some(name) if Introducer::of(name.as_bytes()).is_none() => {
                return Err(MysqlError::of(
                    errors::UNKNOWN_CHARACTER_SET,
                    format!("Unknown character set: '{name}'"),
                ));
            }
            Some(name) => Derivation::of_charset(rank, name),
            None if self.sends_bytes() => return Ok(self.binary_of(value.clone())),
            None => Derivation {
                rank,
                ..Derivation::default()
            },
        };
        // A client that logs in with another character set may still send UTF-8.
        let name = derivation.charset().unwrap_or("utf8mb4").to_owned();
        let value = value.clone().with_bits_as_bytes();
        let mut text = self.cast_value(&value, Type::in_charset(derivation));
        if !self.site.is_in_schema && value.class == Class::Bytes {
            let invalid = match (is_char, self.context.modes.strict) {
                // MySQL keeps the bytes, and marks them only on their way to the client.
                _ if name == "ascii" && (self.site.is_write || self.site.depth > 1) => "refuse",
                (false, _) => "mark",
                (true, true) => "null",
                (true, false) => "cut",
            };
            text.sql = compose(
                "mysql_from_charset({}, '{}', '{}')",
                &[&value.sql, &name, &invalid],
            );
            text.content = None;
        } else if !self.site.is_in_schema
            && name != "utf8mb4"
            && value.derivation.charset() != Some(&name)
        {
            text.sql = compose("mysql_in_charset({}, '{}')", &[&text.sql, &name]);
        }
        let is_national = ["chinese", "japanese"]
            .iter()
            .any(|it| self.collation_name(&text.derivation).contains(it));
        if is_national && charset.is_some() && self.site.clause == Within::OrderBy {
            text.sql = self.only_ascii(
                &text,
                &MysqlError::unsupported(&format!(
                    "sorting by the collation of {name} (store a sort key)"
                )),
            );
        }
        Ok(if value.is_string() {
            self.weighed(text)
        } else {
            text
        })
    }

    /// The same text, or this error for a character beyond ASCII.
    pub(super) fn only_ascii(&self, text: &Typed, error: &MysqlError) -> Sql {
        match !self.site.is_in_schema {
            true => compose(
                "mysql_only_ascii({}, {})",
                &[&text.sql, &names::literal(&error.text())],
            ),
            false => text.sql.clone(),
        }
    }

    /// `BINARY x`
    pub(super) fn binary_of(&self, value: Typed) -> Typed {
        self.own_bytes(&value).unwrap_or(value).into_binary()
    }

    /// The bytes of a text whose character set is not UTF-8.
    pub(super) fn own_bytes(&self, text: &Typed) -> Option<Typed> {
        if text.class != Class::Text {
            return None;
        }
        match (text.charset(), text.derivation.charset()) {
            (Introducer::Ascii | Introducer::Foreign, Some(name))
                if name != "ascii" && !self.site.is_in_schema =>
            {
                let sql = compose(
                    "mysql_to_charset({}, {})",
                    &[&text.sql, &names::literal(name)],
                );
                Some(Typed::new(sql, Class::Bytes).over([text]))
            }
            _ => Some(text.as_sent()).filter(|sent| sent.class == Class::Bytes),
        }
    }

    /// A value that is compared with `other`. Constant bytes yield to the character set of a column.
    pub(super) fn read_beside(&self, other: &Typed, value: Typed) -> Result<Typed, MysqlError> {
        match matches!(value.shape, Shape::Given(_)) {
            true if value.class == Class::Text
                && other.origin.is_none()
                && other.rank() == Rank::Implicit
                && other.derivation.charset() == Some("ascii") =>
            {
                let error = MysqlError::of(
                    errors::CANT_AGGREGATE_2COLLATIONS,
                    "Illegal mix of collations: ascii cannot hold this string",
                );
                Ok(Typed {
                    sql: self.only_ascii(&value, &error),
                    ..value
                }
                .shaped(Shape::Constant))
            }
            true => self.decoded_for(other.charset(), value),
            false => Ok(self.beside_collate(value, has_collate(std::slice::from_ref(other)))),
        }
    }
}
