//! Statements that are accepted and change nothing, and those that cannot be.

use sqlparser::ast::{ObjectType, Statement};
use tidegate_mysql_functions::errors;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan};

use crate::conditional::excused;

/// Whatever has no translation.
pub(super) fn without_effect(statement: &Statement) -> Result<Plan, MysqlError> {
    match statement {
        // The engine keeps its statistics itself.
        Statement::Analyze(_) | Statement::OptimizeTable { .. } | Statement::Flush { .. } => {
            Ok(Plan::Nothing)
        }
        Statement::Drop {
            object_type: ObjectType::Database | ObjectType::Schema,
            ..
        } => Err(MysqlError::unsupported(
            "DROP DATABASE on a cluster with one database (drop its tables, or run `tidegate db enable`)",
        )),
        Statement::Drop { object_type, .. } => {
            Err(MysqlError::unsupported(&format!("DROP {object_type}")))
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
        return Err(MysqlError::of(
            errors::DBACCESS_DENIED,
            format!(
                "Can't create database '{name:.100}' (this cluster has only '{}': run `tidegate db enable` to allow more)",
                context.database
            ),
        ));
    }

    let message = format!("Can't create database '{name}'; database exists");
    excused(
        if_not_exists,
        MysqlError::of(errors::DB_CREATE_EXISTS, message),
    )
}
