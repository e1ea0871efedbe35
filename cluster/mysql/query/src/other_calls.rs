//! DEFAULT(column), and the functions that encrypt, compress and convert UUIDs.

use sqlparser::ast::Expr;
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::definition::DefaultValue;
use tidegate_mysql_schema::types::{MysqlError, Parameter};

use super::Translator;
use super::calls::wrong_count;
use super::sql::{Joined, Sql, compose};
use super::typed::Typed;

impl Translator<'_> {
    /// `None` for another function.
    pub(super) fn other_call(
        &mut self,
        name: &str,
        args: &[Typed],
    ) -> Result<Option<Typed>, MysqlError> {
        let (counts, class) = match name {
            "aes_encrypt" | "aes_decrypt" if args.len() > 2 => {
                return Err(MysqlError::unsupported(
                    "AES with an initialization vector or a derived key",
                ));
            }
            "aes_encrypt" | "aes_decrypt" => (2..=2, Class::Bytes),
            "compress" | "uncompress" | "random_bytes" => (1..=1, Class::Bytes),
            "uncompressed_length" | "is_uuid" => (1..=1, Class::Integer),
            "uuid_to_bin" => (1..=2, Class::Bytes),
            "bin_to_uuid" => (1..=2, Class::Text),
            "uuid_short" => (0..=0, Class::Integer),
            _ => return Ok(None),
        };
        if !counts.contains(&args.len()) {
            return Err(wrong_count(name));
        }
        let bytes = |arg: &Typed| arg.as_sent().with_bits_as_bytes().text();
        let all = match name {
            // The parameter comes from the operating system's generator, which the engine's need not.
            "random_bytes" => vec![
                args[0].count(),
                compose(
                    "{} || {}",
                    &[&self.bind(Parameter::Uuid), &self.random_digits()],
                ),
            ],
            // A transaction that ran again would get other ids. The engine's function pins it.
            "uuid_short" => {
                self.statement.short_ids += 1;
                vec![self.random_digits(), Sql::fixed("uuid4()")]
            }
            "uuid_to_bin" | "bin_to_uuid" => vec![
                bytes(&args[0]),
                args.get(1).map_or(Sql::null(), |swaps| {
                    compose("({} <> 0)", &[&swaps.number()])
                }),
            ],
            _ => args.iter().map(bytes).collect(),
        };
        Ok(Some(Typed::new(
            compose("mysql_{}({})", &[&name, &all.joined(", ")]),
            class,
        )))
    }

    /// `DEFAULT(column)`
    pub(super) fn default_call(&mut self, name: &Expr) -> Result<Typed, MysqlError> {
        let (read, definitions) = (self.expression(name)?, self.context.definitions);
        let column = read
            .origin
            .as_ref()
            .and_then(|it| definitions.table(&it.table)?.find(&it.column));
        let Some(column) = column.filter(|_| !self.site.is_in_schema) else {
            return Err(MysqlError::unsupported(
                "DEFAULT() in a CHECK, or of anything but a table's column",
            ));
        };
        if column.needs_value() {
            let message = format!("Field '{}' doesn't have a default value", column.name);
            return Err(MysqlError::of(errors::NO_DEFAULT_FOR_FIELD, message));
        }
        let sql = match (&column.default, read.class) {
            (Some(DefaultValue::Computed(_)), _) => {
                return Err(MysqlError::unsupported(
                    "DEFAULT() of a default that is an expression",
                ));
            }
            (Some(DefaultValue::Now), Class::Date) => self.bind(Parameter::Today),
            (Some(DefaultValue::Now), Class::Time) => self.bind(Parameter::TimeOfDay),
            (Some(DefaultValue::Now), Class::Moment) => {
                self.bind(Parameter::Now(read.kind.decimals))
            }
            (Some(DefaultValue::Now), _) => self.bind(Parameter::Now(0)),
            _ => read
                .sql
                .with_stored(self.bind_value(column.stored_default())),
        };
        Ok(Typed::of(sql, read.ty))
    }
}
