//! Statements about storage and definitions that the parser does not know, or knows in part.

use sqlparser::tokenizer::TokenWithSpan;

use crate::reader::Reader;
use crate::types::{Context, MysqlError, Plan, unknown_table};
use crate::{catalogue, upgrade};

const VERBS: [&str; 15] = [
    "ALTER", "ANALYZE", "CHECK", "CHECKSUM", "CREATE", "DROP", "GRANT", "HANDLER", "LOAD",
    "OPTIMIZE", "PREPARE", "RENAME", "REPAIR", "REVOKE", "XA",
];
/// They say how thoroughly a table is checked.
const OPTIONS: [&str; 7] = [
    "CHANGED",
    "EXTENDED",
    "FAST",
    "MEDIUM",
    "PERSISTENT FOR ALL",
    "QUICK",
    "USE_FRM",
];

/// `None` for a statement that is the parser's.
pub fn plan(tokens: &[TokenWithSpan], context: &Context<'_>) -> Option<Result<Plan, MysqlError>> {
    let mut reader = Reader::beginning(tokens, &VERBS, context.modes)?;
    let first = reader.text()?.to_ascii_uppercase();
    // There is no binary log.
    reader.take_one(&["LOCAL", "NO_WRITE_TO_BINLOG"]);
    let second = reader.text()?.to_ascii_uppercase();
    Some(match (first.as_str(), second.as_str()) {
        ("CHECK" | "ANALYZE" | "OPTIMIZE" | "REPAIR", "TABLE" | "TABLES") => {
            checked(&first.to_lowercase(), &mut reader, context)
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
fn checked(
    operation: &str,
    reader: &mut Reader,
    context: &Context<'_>,
) -> Result<Plan, MysqlError> {
    let mut found = Vec::new();
    let mut listing = catalogue::Listing::new("Table Op Msg_type Msg_text");
    for (database, table) in &reader.list(Reader::qualified)? {
        let database = database.as_deref().unwrap_or(context.database);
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
    while reader.take_one(&OPTIONS) {}
    let is_for_upgrade = reader.take("FOR UPGRADE");
    while reader.take_one(&OPTIONS) {}
    if !reader.is_at_end() {
        return Err(MysqlError::unsupported(&format!(
            "{:.64} behind the table's name",
            reader.peek()
        )));
    }
    if is_for_upgrade && !found.is_empty() && found.len() == listing.rows.len() {
        return Ok(upgrade::check_for_upgrade(&found, context));
    }
    Ok(Plan::Rows {
        columns: listing.wire_columns(),
        rows: listing.rows,
    })
}
