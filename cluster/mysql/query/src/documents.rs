//! Values other than JSON and text where a function takes a document.
//!
//! MySQL refuses them all, and MariaDB reads their text. They are passed as bytes, for which the functions follow
//! MariaDB. Those that release 0.2.0 lacks take no such scalar with a path.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::sql::{Sql, compose};
use super::typed::{Shape, Typed};
use super::value_type::Family;

fn is_foreign(value: &Typed) -> bool {
    // Drivers also bind text as bytes.
    !matches!(value.family(), Family::Json | Family::Text | Family::Null)
        && !matches!(value.shape, Shape::Given(_))
}

pub(super) fn is_binary(value: &Typed) -> bool {
    value.class == Class::Bytes || value.family() == Family::Bit
}

/// MySQL takes it for a binary string, unless it has a sign.
fn is_double_literal(value: &Typed) -> bool {
    let is_bound = value.sql.as_parameter().is_some() && !matches!(value.shape, Shape::Number(_));
    value.class == Class::Double
        && (is_bound || value.sql.as_number().is_some_and(|it| !it.starts_with('-')))
}

fn binary_string() -> MysqlError {
    MysqlError::of(
        errors::INVALID_JSON_CHARSET,
        "Cannot create a JSON value from this binary string; CONVERT it to utf8mb4",
    )
}

fn wrong_type(name: &str) -> MysqlError {
    MysqlError::of(
        errors::INVALID_TYPE_FOR_JSON,
        format!("A document of {name} must be JSON or a string that holds it."),
    )
}

impl Translator<'_> {
    /// `None` for any other call.
    pub(super) fn call_of_documents(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Option<Typed>, MysqlError> {
        // How many of the first arguments are documents.
        let documents = match (name.strip_prefix("json_"), args.len()) {
            (None | Some("array" | "object" | "valid" | "quote"), _) | (_, 0) => return Ok(None),
            (Some("contains" | "overlaps"), 2..) => 2,
            (Some("merge" | "merge_patch" | "merge_preserve"), count) => count,
            _ => 1,
        };
        let adds_bytes =
            documents == 1 && is_binary(&args[0]) && args.iter().skip(2).any(is_binary);
        if !adds_bytes && !args[..documents].iter().any(is_foreign) {
            return Ok(None);
        }
        let is_bit = |arg: &Typed| arg.family() == Family::Bit;
        if args[documents..].iter().any(is_bit) {
            return Err(wrong_type(name));
        }
        let mut args = Vec::from_iter(args.iter().cloned().map(Typed::with_bits_as_bytes));
        if let ("json_pretty", [number]) = (name, &args[..])
            && number.class.is_number()
        {
            return Ok(Some(Typed::new(
                compose("mysql_text({})", &[&number.text()]),
                Class::Text,
            )));
        }
        args[0] = match name {
            "json_merge" | "json_merge_preserve" | "json_search" | "json_array_insert" => {
                self.container(name, &args[0])?
            }
            _ => Typed::new(args[0].blob(), Class::Text).over([&args[0]]),
        };
        for value in &mut args[documents..] {
            // MariaDB prints fewer digits than MySQL.
            if value.family() == Family::Float {
                *value = Typed::new(value.text(), Class::Json).over([&*value]);
            }
        }
        let mut made = self.plain_call(name, &args)?;
        made.is_stored_as_text = true;
        made.cast_from = Some(Class::Bytes);
        Ok(Some(made))
    }

    /// A string beside bytes, which MariaDB garbles unless it is ASCII.
    pub(super) fn unless_garbled(&self, string: Sql) -> Sql {
        match !self.site.is_in_schema && self.site.clause != super::Within::GeneratedColumn {
            true => self.only_ascii(&Typed::new(string, Class::Text), &binary_string()),
            false => string,
        }
    }

    /// The result of JSON_OBJECT, whose keys may be bytes.
    pub(super) fn checked_object(&self, object: Sql, args: &[Typed]) -> Result<Sql, MysqlError> {
        let values = || args.iter().skip(1).step_by(2);
        let keys = || args.iter().step_by(2);
        // MariaDB prints these in another way.
        let needs_mysql = values().any(|it| matches!(it.family(), Family::Bit | Family::Float));
        if needs_mysql && keys().any(is_double_literal) {
            Err(MysqlError::unsupported(
                "a key with an exponent beside a FLOAT or a BIT (quote the key)",
            ))
        } else if !keys().any(is_binary) {
            Ok(object)
        } else if needs_mysql {
            Err(binary_string())
        } else if values().any(|it| it.is_string()) {
            Ok(self.unless_garbled(object))
        } else {
            Ok(object)
        }
    }

    /// A document that has to be an array or an object, unless it is JSON or text.
    pub(super) fn container(&self, name: &str, value: &Typed) -> Result<Typed, MysqlError> {
        match (is_foreign(value), value.is_string()) {
            (true, false) => Err(wrong_type(name)),
            (true, true) if !self.site.is_in_schema => Ok(Typed::new(
                compose("mysql_json_container({})", &[&value.sql]),
                Class::Text,
            )
            .over([value])),
            _ => Ok(value.clone()),
        }
    }
}
