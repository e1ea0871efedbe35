//! Statements about storage and definitions that the parser does not know, or knows in part.

use sqlparser::tokenizer::Token;

use crate::types::{Context, MysqlError, Plan, unknown_table};
use crate::{catalogue, upgrade};

/// `None` for a statement that is the parser's.
pub fn plan(words: &[Token], context: &Context<'_>) -> Option<Result<Plan, MysqlError>> {
    let [Token::Word(first), Token::Word(second), rest @ ..] = words else {
        return None;
    };
    // There is no binary log.
    if let [_, _, Token::Word(_), ..] = words
        && ["LOCAL", "NO_WRITE_TO_BINLOG"].contains(&second.value.to_ascii_uppercase().as_str())
    {
        return plan(&[&words[..1], rest].concat(), context);
    }
    let [first, second] = [first, second].map(|word| word.value.to_ascii_uppercase());
    Some(match (first.as_str(), second.as_str()) {
        ("CHECK" | "ANALYZE" | "OPTIMIZE" | "REPAIR", "TABLE" | "TABLES") => {
            check_options(rest).map(|()| checked(&first.to_lowercase(), rest, context))
        }
        ("LOAD", _) | ("CHECKSUM", "TABLE") => {
            Err(MysqlError::unsupported(&format!("{first} {second}")))
        }
        ("HANDLER" | "XA" | "PREPARE" | "GRANT" | "REVOKE", _) => {
            Err(MysqlError::unsupported(&first))
        }
        ("CREATE" | "ALTER" | "DROP" | "RENAME", "USER" | "ROLE") => Err(MysqlError::unsupported(
            &format!("{first} {second} (use `tidegate token`)"),
        )),
        _ => return None,
    })
}

/// The answer of CHECK TABLE and its like. The engine looks after its storage, so a table only has to exist.
fn checked(operation: &str, names: &[Token], context: &Context<'_>) -> Plan {
    let mut found = Vec::new();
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
            && let Some(table) = context.definitions.table(table)
        {
            found.push(table);
            tell("status", "OK");
        } else {
            tell("Error", &unknown_table(database, table).message);
            tell("status", "Operation failed");
        }
    }
    let is_word = |token: &Token, text: &str| matches!(token, Token::Word(word) if word.value.eq_ignore_ascii_case(text));
    let mut pairs = names.windows(2);
    let is_for_upgrade = pairs.any(|pair| is_word(&pair[0], "FOR") && is_word(&pair[1], "UPGRADE"));
    if is_for_upgrade && !found.is_empty() && found.len() == listing.rows.len() {
        return upgrade::check_for_upgrade(&found, context);
    }
    Plan::Rows {
        columns: listing.wire_columns(),
        rows: listing.rows,
    }
}

/// Behind a table's name stand only words that say how thoroughly it is checked.
fn check_options(names: &[Token]) -> Result<(), MysqlError> {
    const OPTIONS: &str = "ALL CHANGED EXTENDED FAST FOR MEDIUM PERSISTENT QUICK UPGRADE USE_FRM ;";
    for name in names.split(|token| *token == Token::Comma) {
        let length = if name.get(1) == Some(&Token::Period) {
            3
        } else {
            1
        };
        for word in name.iter().skip(length).map(Token::to_string) {
            if !OPTIONS
                .split(' ')
                .any(|known| known.eq_ignore_ascii_case(&word))
            {
                return Err(MysqlError::unsupported(&format!(
                    "{word:.64} behind the table's name"
                )));
            }
        }
    }
    Ok(())
}
