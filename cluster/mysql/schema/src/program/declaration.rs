//! The type of a parameter, a variable or a function's result, which is read as that of a column is.

use sqlparser::tokenizer::TokenWithSpan;
use tidegate_mysql_functions::errors;

use crate::column_type::Class;
use crate::ddl::{self, Ddl};
use crate::definition::{Charset, ColumnDefinition, Table};
use crate::types::{Modes, MysqlError};
use crate::{limits, parsing};

/// Reads a type such as `VARCHAR(9) CHARACTER SET latin1`. Text always gets a character set and a collation.
pub fn declared(
    name: &str,
    type_shape: &str,
    database_collation: &str,
) -> Result<ColumnDefinition, MysqlError> {
    let tokens = parsing::tokens(type_shape)?;
    let depth = limits::depth(&tokens)?;
    limits::with_stack(depth, || of_tokens(name, tokens, database_collation))
}

pub(super) fn of_tokens(
    name: &str,
    tokens: Vec<TokenWithSpan>,
    database_collation: &str,
) -> Result<ColumnDefinition, MysqlError> {
    if parsing::is(&tokens, 0, "ROW") || parsing::is(&tokens, 0, "TYPE") {
        return Err(MysqlError::unsupported(
            "ROW and TYPE OF in a stored program",
        ));
    }
    let malformed = || {
        let message = format!("You have an error in your SQL syntax near the type of '{name:.64}'");
        MysqlError::of(errors::PARSE_ERROR, message)
    };
    let whole = [
        parsing::tokens("CREATE TABLE t (c")?,
        tokens,
        parsing::tokens(")")?,
    ]
    .concat();
    let Some(Ddl::CreateTable(create)) = ddl::read(&whole, Modes::DEFAULT)? else {
        return Err(malformed());
    };
    let default = Charset {
        name: None,
        collation: Some(database_collation.to_owned()),
    };
    let table = Table::read_with(&create, (&default, "InnoDB"), Vec::new())?;
    let ([read], []) = (&table.columns[..], &table.keys[..]) else {
        return Err(malformed());
    };
    if !read.nullable || read.default.is_some() || read.generated.is_some() || read.on_update_now {
        return Err(malformed());
    }
    let mut column = ColumnDefinition::new(name, read.kind.clone());
    if column.kind.class() == Class::Text {
        let own = Charset {
            name: read.charset.clone(),
            collation: Some(table.collation_of(read).to_owned()),
        };
        own.check()?;
        let (charset, collation) = own.resolved();
        (column.charset, column.collation) = (Some(charset), Some(collation));
    }
    Ok(column)
}

/// Returns the text that [`declared`] reads.
pub fn type_text(column: &ColumnDefinition, database_collation: &str) -> String {
    let text = column.kind.text();
    match (&column.charset, &column.collation) {
        (Some(charset), Some(collation))
            if collation != database_collation || !collation.starts_with(charset.as_str()) =>
        {
            format!("{text} CHARACTER SET {charset} COLLATE {collation}")
        }
        _ => text,
    }
}
