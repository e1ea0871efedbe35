//! Values other than JSON and text where a function takes a document.
//!
//! MySQL refuses them all, and MariaDB reads their text. They are accepted where MariaDB's answer follows from MySQL's
//! rules, which it does not for a path into a scalar.

use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::types::MysqlError;

use super::Translator;
use super::sql::{Joined, Sql, compose};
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
        // How many of the first arguments are documents, and how many of those cannot be scalars.
        let (documents, containers) = match (name.strip_prefix("json_"), args.len()) {
            (None | Some("array" | "object" | "valid" | "quote"), _) | (_, 0) => return Ok(None),
            (_, 1) => (1, 0),
            (Some("contains" | "overlaps"), count) => (2, usize::from(count > 2)),
            (Some("merge_patch"), count) => (count, count),
            (Some("merge" | "merge_preserve"), count) => (count, 1),
            _ => (1, 1),
        };
        if !args[..documents].iter().any(is_foreign) {
            return Ok(None);
        }
        if args[..documents].iter().any(|arg| {
            arg.family() == Family::Bit || (name == "json_type" && arg.class == Class::Double)
        }) {
            return Err(wrong_type(name));
        }
        if let ("json_pretty", [number]) = (name, args)
            && number.class.is_number()
        {
            return Ok(Some(Typed::new(
                compose("mysql_text({})", &[&number.text()]),
                Class::Text,
            )));
        }
        let mut args = args.to_vec();
        for arg in &mut args[..containers] {
            *arg = self.container(name, arg)?;
        }
        let seeks_foreign = name == "json_contains" && args.len() == 3 && is_foreign(&args[1]);
        if seeks_foreign && self.has_newest_functions() {
            args[0].sql = compose("mysql_json_container({})", &[&args[0].sql]);
        }
        let mut made = self.plain_call(name, &args)?;
        made.is_stored_as_text = true;
        if seeks_foreign {
            // MariaDB gives 0 for a missing path.
            let given = Vec::from_iter(args.iter().map(|arg| arg.operand() + " IS NOT NULL"));
            made.sql = compose(
                "coalesce({}, CASE WHEN {} THEN 0 END)",
                &[&made.sql, &given.joined(" AND ")],
            );
        }
        Ok(Some(made))
    }

    /// A string beside bytes, which MariaDB garbles unless it is ASCII.
    pub(super) fn unless_garbled(&self, string: Sql) -> Sql {
        match self.has_newest_functions() && self.site.clause != super::Within::GeneratedColumn {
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
            (true, true) if self.has_newest_functions() => Ok(Typed::new(
                compose("mysql_json_container({})", &[&value.sql]),
                Class::Text,
            )
            .over([value])),
            _ => Ok(value.clone()),
        }
    }
}
