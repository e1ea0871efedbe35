//! Statements about storage and definitions that the parser does not know, or knows in part.

use sqlparser::tokenizer::TokenWithSpan;
use tidegate_sql::names::literal;

use crate::definition::Table;
use crate::engine_text::ddl;
use crate::reader::Reader;
use crate::types::{Answers, Context, MysqlError, Plan, Step, unknown_table};
use crate::{catalogue, upgrade};

const VERBS: [&str; 14] = [
    "ALTER", "ANALYZE", "CHECK", "CHECKSUM", "CREATE", "DROP", "GRANT", "HANDLER", "LOAD",
    "OPTIMIZE", "RENAME", "REPAIR", "REVOKE", "XA",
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

/// The engine joins at most 500 queries with UNION.
const PARTS_MAX: usize = 200;

/// Gives the messages about the rows of a table that break a rule, each as the rest of a SELECT.
pub type BrokenRows = fn(&Table, &Context<'_>) -> Vec<String>;

/// `None` for a statement that is the parser's.
pub fn plan(
    tokens: &[TokenWithSpan],
    context: &Context<'_>,
    broken: BrokenRows,
) -> Option<Result<Plan, MysqlError>> {
    let mut reader = Reader::beginning(tokens, &VERBS, context.modes)?;
    let first = reader.text()?.to_ascii_uppercase();
    // There is no binary log.
    reader.take_one(&["LOCAL", "NO_WRITE_TO_BINLOG"]);
    let second = reader.text()?.to_ascii_uppercase();
    Some(match (first.as_str(), second.as_str()) {
        ("CHECK" | "ANALYZE" | "OPTIMIZE" | "REPAIR", "TABLE" | "TABLES") => {
            checked(&first.to_lowercase(), &mut reader, context, broken)
        }
        ("LOAD", "DATA") => Err(MysqlError::unsupported(
            "LOAD DATA in a prepared statement, a stored program or a migration",
        )),
        ("LOAD", _) => Err(MysqlError::unsupported(&format!("{first} {second}"))),
        ("CHECKSUM", "TABLE") => Err(MysqlError::unsupported(
            "CHECKSUM TABLE (use `tidegate compare`)",
        )),
        ("HANDLER" | "XA" | "GRANT" | "REVOKE", _) => Err(MysqlError::unsupported(&first)),
        ("CREATE" | "ALTER" | "DROP" | "RENAME", "USER" | "ROLE") => Err(MysqlError::unsupported(
            &format!("{first} {second} (use `tidegate token`)"),
        )),
        _ => return None,
    })
}

/// The answer of CHECK TABLE and its like. The engine looks after its storage, so only rules are checked.
fn checked(
    operation: &str,
    reader: &mut Reader,
    context: &Context<'_>,
    broken: BrokenRows,
) -> Result<Plan, MysqlError> {
    let tables = reader.list(Reader::qualified)?;
    while reader.take_one(&OPTIONS) {}
    let is_for_upgrade = reader.take("FOR UPGRADE");
    while reader.take_one(&OPTIONS) {}
    if !reader.is_at_end() {
        return Err(MysqlError::unsupported(&format!(
            "{:.64} behind the table's name",
            reader.peek()
        )));
    }
    let mut parts = Vec::new();
    for (database, name) in &tables {
        let database = database.as_deref().unwrap_or(context.database);
        let is_here = database.eq_ignore_ascii_case(context.database);
        let messages = match context.definitions.table(name).filter(|_| is_here) {
            Some(table) if operation == "check" => findings(table, context, is_for_upgrade, broken),
            Some(_) => vec![("status", literal("OK"))],
            None => vec![
                ("Error", literal(&unknown_table(database, name).message)),
                ("status", literal("Operation failed")),
            ],
        };
        let name = literal(&format!("{database}.{name}"));
        let select =
            |(kind, rest)| format!("SELECT {name} AS a, '{operation}' AS b, '{kind}' AS c, {rest}");
        parts.extend(messages.into_iter().map(select));
    }
    while parts.len() > PARTS_MAX {
        let joined = |some: &[String]| format!("SELECT * FROM ({})", some.join(" UNION ALL "));
        parts = parts.chunks(PARTS_MAX).map(joined).collect();
    }
    let columns = catalogue::Listing::new("Table Op Msg_type Msg_text").wire_columns();
    Ok(Plan::Run(vec![Step {
        answers: Answers::Rows(columns),
        is_ddl: false,
        ..ddl(parts.join(" UNION ALL "))
    }]))
}

/// The messages of CHECK TABLE, with their kinds.
fn findings(
    table: &Table,
    context: &Context<'_>,
    is_for_upgrade: bool,
    broken: BrokenRows,
) -> Vec<(&'static str, String)> {
    let mut checked = table.clone();
    let (kind, last) = if is_for_upgrade {
        upgrade::set_forms(&mut checked, context.definitions);
        ("error", upgrade::messages(table, context.definitions))
    } else {
        let duplicates = upgrade::duplicates(table, table, context.definitions)
            .into_iter()
            .map(|it| ("warning", it));
        (
            "warning",
            duplicates.chain([("status", literal("OK"))]).collect(),
        )
    };
    let rows = broken(&checked, context).into_iter();
    rows.map(|rest| (kind, rest)).chain(last).collect()
}
