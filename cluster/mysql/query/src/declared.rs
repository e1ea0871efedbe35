//! The calls by which stored programs read and assign values of a declared type.

use sqlparser::ast::{Expr, Value as Literal};
use tidegate_mysql_schema::column_type::Class;
use tidegate_mysql_schema::declared::{Fitting, TYPED, table_of_word};
use tidegate_mysql_schema::definition::{Form, Table};
use tidegate_mysql_schema::types::{Content, MysqlError};

use super::sql::{Sql, compose};
use super::typed::{Origin, Typed};
use super::value_type::Type;
use super::{Translator, Within};

/// Returns true for the name of such a call.
pub(super) fn is_declared_call(name: &str) -> bool {
    name == TYPED || Fitting::named(name).is_some()
}

impl Translator<'_> {
    pub(super) fn declared_call(
        &mut self,
        name: &str,
        args: &[&Expr],
    ) -> Result<Typed, MysqlError> {
        let refused = || MysqlError::unsupported(&format!("this form of {name}()"));
        self.statement.has_unchecked_types = true;
        let (table, expr) = match args {
            _ if self.is_in_definition() => return Err(refused()),
            [Expr::Identifier(word), expr] => {
                self.spend(word.value.len())?;
                (table_of_word(&word.value).ok_or_else(refused)?, *expr)
            }
            _ => return Err(refused()),
        };
        let (value, column) = (self.expression(expr)?, &table.columns[0]);
        let ty = Type::of_column(&table, column);
        if name != TYPED {
            let fit = self.statement.fit.ok_or_else(refused)?;
            let is_strict = self.context.modes.strict;
            let sql = fit(self, &table, &value, is_strict)?;
            return Ok(Typed::of(compose("({})", &[&sql]), ty).over([&value]));
        }
        if !matches!(expr, Expr::Value(it) if matches!(it.value, Literal::Placeholder(_))) {
            return Ok(self.read_as(&table, value.operand()).over([&value]));
        }
        // A blob is bound as text if it is UTF-8.
        let template = match column.form {
            Form::Bytes => "CAST({x} AS BLOB)",
            _ if ty.may_be_digits() => {
                "CASE typeof({x}) WHEN 'text' THEN CAST({x} AS BLOB) ELSE {x} END"
            }
            _ => "({x})",
        };
        Ok(Typed {
            content: value
                .content
                .filter(|it| ty.class == Class::Text && *it == Content::Plain),
            ..self.read_as(&table, compose(template, &[value.sql.bare()]))
        })
    }

    /// Reads a value in the stored form of the table's first column.
    pub(super) fn read_as(&self, table: &Table, stored: Sql) -> Typed {
        let field = self.source_of(table, "").fields.swap_remove(0);
        let sql = match &field.decoding {
            Some(around) => Sql::decoded(around, stored),
            None => stored,
        };
        Typed {
            // The engine would be expected to know the collation of a string that has an origin.
            origin: (!field.ty.is_string()).then(Origin::default),
            ..Typed::of(sql, field.ty)
        }
    }

    /// Returns true in an expression that a table's definition holds.
    pub(super) fn is_in_definition(&self) -> bool {
        self.site.is_in_schema
            || matches!(self.site.clause, Within::Check | Within::GeneratedColumn)
    }
}
