//! Statements that are accepted and change nothing, and those that cannot be.

use sqlparser::ast::Statement;
use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::definition::counts_case;
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan, unknown_database};

use super::alter_syntax::Reader;

/// Whatever has no translation.
pub(super) fn without_effect(statement: &Statement) -> Result<Plan, MysqlError> {
    match statement {
        // The engine keeps its statistics itself.
        Statement::Analyze(_) | Statement::OptimizeTable { .. } | Statement::Flush { .. } => {
            Ok(Plan::Nothing)
        }
        other => {
            let text = other.to_string();
            let words: Vec<&str> = text.split_whitespace().take(2).collect();
            Err(MysqlError::unsupported(&words.join(" ")))
        }
    }
}

/// There is one database. It exists already, and others cannot be made.
pub(super) fn create_database(
    statement: &Statement,
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let (name, if_not_exists) = match statement {
        Statement::CreateDatabase {
            db_name,
            if_not_exists,
            ..
        } => (db_name.to_string(), *if_not_exists),
        Statement::CreateSchema {
            schema_name,
            if_not_exists,
            ..
        } => (schema_name.to_string(), *if_not_exists),
        _ => return Err(MysqlError::unsupported("this statement")),
    };
    let name = name.trim_matches('`');
    if !name.eq_ignore_ascii_case(context.database) {
        return Err(MysqlError {
            number: 1044,
            ..unknown_database(name)
        });
    }
    if if_not_exists {
        return Ok(Plan::Nothing);
    }
    let message = format!("Can't create database '{name}'; database exists");
    Err(MysqlError::new(1007, "HY000", message))
}

/// The database has no settings, so only those are accepted that it behaves by. `words` are those behind
/// `ALTER DATABASE`.
pub fn alter_database(words: &[Token], context: &Context<'_>) -> Result<Plan, MysqlError> {
    let change = Reader::new(words)
        .database()
        .map_err(|error| syntax(&error))?;
    if let Some(name) = change
        .name
        .filter(|name| !name.eq_ignore_ascii_case(context.database))
    {
        return Err(unknown_database(&name));
    }
    if let Some(other) = change.other {
        return Err(MysqlError::unsupported(&format!(
            "ALTER DATABASE with {other}"
        )));
    }
    change.charset.check()?;
    if counts_case(&change.charset.resolved().1) {
        let what = "a case-sensitive collation for the database: name it in each CREATE TABLE";
        return Err(MysqlError::unsupported(what));
    }
    Ok(Plan::Nothing)
}
