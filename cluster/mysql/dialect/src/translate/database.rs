//! ALTER DATABASE.

use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::definitions::DATABASE_ROW;
use tidegate_mysql_schema::grammar::syntax;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan, unknown_database};

use super::alter_syntax::Reader;
use super::create::row_steps;

/// The database's only setting is the default collation of new tables. `words` are those behind `ALTER DATABASE`.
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
    let wanted = change.charset.resolved();
    if !change.charset.is_given() || wanted == context.definitions.charset().resolved() {
        return Ok(Plan::Nothing);
    }
    Ok(Plan::Run(row_steps(
        DATABASE_ROW,
        Some(format!("{} {}", wanted.0, wanted.1)),
    )))
}
