//! Statements about storage and definitions that the parser does not know, or knows in part.

use sqlparser::tokenizer::Token;
use tidegate_mysql_schema::catalogue;
use tidegate_mysql_schema::types::{Context, MysqlError, Plan, unknown_table};

use super::translate;

/// `None` for a statement that is the parser's.
pub(super) fn plan(words: &[Token], context: &Context<'_>) -> Option<Result<Plan, MysqlError>> {
    let [Token::Word(first), Token::Word(second), rest @ ..] = words else {
        return None;
    };
    let [first, second] = [first, second].map(|word| word.value.to_ascii_uppercase());
    Some(match (first.as_str(), second.as_str()) {
        ("CHECK" | "ANALYZE" | "OPTIMIZE" | "REPAIR", "TABLE" | "TABLES") => {
            Ok(checked(&first.to_lowercase(), rest, context))
        }
        ("CREATE", "TRIGGER" | "PROCEDURE" | "FUNCTION" | "EVENT" | "DEFINER") => {
            let what = "triggers, procedures, functions and events in MySQL's language";
            Err(MysqlError::unsupported(what))
        }
        ("ALTER", "DATABASE" | "SCHEMA") => translate::alter_database(rest, context),
        ("ALTER", "TABLE") => translate::alter_table(rest, context),
        _ => return None,
    })
}

/// The answer of CHECK TABLE and its like. The engine looks after its storage, so a table only has to exist.
fn checked(operation: &str, names: &[Token], context: &Context<'_>) -> Plan {
    let mut listing = catalogue::Listing::new("Table Op Msg_type Msg_text");
    for name in names.split(|token| *token == Token::Comma) {
        let (database, table) = match name {
            [Token::Word(database), Token::Period, Token::Word(table), ..] => {
                (database.value.as_str(), &table.value)
            }
            [Token::Word(table), ..] => (context.database, &table.value),
            _ => continue,
        };
        let name = format!("{database}.{table}");
        let mut tell = |kind: &str, text: &str| {
            listing.push(vec![
                name.as_str().into(),
                operation.into(),
                kind.into(),
                text.into(),
            ]);
        };
        if database.eq_ignore_ascii_case(context.database)
            && context.definitions.table(table).is_some()
        {
            tell("status", "OK");
        } else {
            tell("Error", &unknown_table(database, table).message);
            tell("status", "Operation failed");
        }
    }
    Plan::Rows {
        columns: listing.wire_columns(),
        rows: listing.rows,
    }
}
