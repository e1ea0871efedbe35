//! The two log tables of the schema `mysql`, which have only a description. `mariadb-dump` fails without it.

use std::sync::LazyLock;

use sqlparser::ast::Statement;
use sqlparser::parser::Parser;

use crate::definition::Table;
use crate::grammar::GRAMMAR;
use crate::types::Context;

const DEFINITIONS: &str = "\
    CREATE TABLE general_log (event_time TIMESTAMP(6) NOT NULL, user_host MEDIUMTEXT NOT NULL, \
    thread_id BIGINT UNSIGNED NOT NULL, server_id INT UNSIGNED NOT NULL, command_type VARCHAR(64) NOT NULL, \
    argument MEDIUMBLOB NOT NULL) ENGINE=CSV CHARSET=utf8mb3; \
    CREATE TABLE slow_log (start_time TIMESTAMP(6) NOT NULL, user_host MEDIUMTEXT NOT NULL, \
    query_time TIME(6) NOT NULL, lock_time TIME(6) NOT NULL, rows_sent INT NOT NULL, rows_examined INT NOT NULL, \
    db VARCHAR(512) NOT NULL, last_insert_id INT NOT NULL, insert_id INT NOT NULL, server_id INT UNSIGNED NOT NULL, \
    sql_text MEDIUMBLOB NOT NULL, thread_id BIGINT UNSIGNED NOT NULL) ENGINE=CSV CHARSET=utf8mb3";

static TABLES: LazyLock<Vec<Table>> = LazyLock::new(|| {
    let statements = Parser::parse_sql(GRAMMAR, DEFINITIONS).unwrap_or_default();
    Vec::from_iter(statements.iter().filter_map(|statement| match statement {
        Statement::CreateTable(create) => Table::read(create).ok(),
        _ => None,
    }))
});

/// Returns none for any other schema.
pub(super) fn of<'c>(context: &Context<'c>) -> &'c [Table] {
    match context.database == "mysql" && context.definitions.tables().next().is_none() {
        true => TABLES.as_slice(),
        false => &[],
    }
}
