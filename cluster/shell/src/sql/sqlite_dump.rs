//! What `sqlite3 .dump` writes that no node takes.
//!
//! After an ANALYZE a dump has the planner's statistics, which nobody misses: they are passed over. A
//! virtual table comes as a row written into the schema, and the pragma for that says nothing of the
//! table, which is what the user must decide about.

use super::split::{Item, Token, Tokens};

/// Tokens that tell what a statement is about: `INSERT INTO main.sqlite_stat1`.
const HEAD: usize = 5;

/// True for a statement that makes or fills the tables of statistics.
pub fn is_statistics(sql: &str) -> bool {
    let head = head(sql);
    let head: Vec<&str> = head.iter().map(String::as_str).collect();
    match head.as_slice() {
        ["analyze", table, ..] => is_schema(table),
        ["insert", "into", table, ..] => table.starts_with("sqlite_stat"),
        _ => false,
    }
}

/// True for the statements of a dump, by `sqlite3` or by any release. A migration can begin in the same words, but it
/// alters, drops or updates something.
pub(super) fn is_dump(items: &[Item<'_>]) -> bool {
    let [keys, begin, rest @ ..] = items else {
        return false;
    };
    keys.text == "PRAGMA foreign_keys=OFF;"
        && begin.text == "BEGIN TRANSACTION;"
        && !(rest.iter()).any(|item| super::begins_with(item.text, &["ALTER", "DROP", "UPDATE"]))
}

/// True for `PRAGMA writable_schema`, which goes before and after virtual tables.
pub fn is_writable_schema(sql: &str) -> bool {
    head(sql).starts_with(&["pragma".to_owned(), "writable_schema".to_owned()])
}

/// The name of the virtual table that a statement writes into the schema.
pub fn virtual_table(sql: &str) -> Option<String> {
    let head = head(sql);
    if !head.starts_with(&["insert".to_owned(), "into".to_owned()]) || !is_schema(head.get(2)?) {
        return None;
    }
    let literals = Tokens::new(sql).filter(|(_, token)| *token == Token::Literal);
    let literals: Vec<String> = literals.map(|(range, _)| bare(&sql[range])).collect();
    let created = literals.last()?.trim_start().to_ascii_uppercase();
    let name = literals.get(1)?;
    created
        .starts_with("CREATE VIRTUAL TABLE")
        .then(|| name.clone())
}

/// The warning about statements of statistics.
pub fn passed_over(count: usize) -> String {
    let s = if count == 1 { "" } else { "s" };
    format!("{count} statement{s} about the statistics of ANALYZE skipped: a node keeps none")
}

/// True for a statement that makes one of the tables in which a virtual one keeps its rows.
pub fn makes_part_of(sql: &str, table: &str) -> bool {
    // CREATE TABLE IF NOT EXISTS 'notes_data'
    let mut words = Tokens::new(sql).take(HEAD + 1);
    let part = format!("{table}_");
    words.any(|(range, _)| bare(&sql[range]).starts_with(&part))
}

/// What to do about virtual tables, in a sentence.
pub fn without(tables: &[String]) -> String {
    let names: Vec<String> = tables.iter().map(|name| format!("`{name}`")).collect();
    let first = &tables[0];
    let (are, them) = match tables.len() {
        1 => ("is a virtual table", "it"),
        _ => ("are virtual tables", "them"),
    };
    format!(
        "{} {are} (FTS5, R-Tree and others), which such a dump cannot create. For FTS5, use \
         `tidegate import` with the file itself. Otherwise, in a copy of the \
         database put the rows into an ordinary table (CREATE TABLE {first}_rows AS SELECT * FROM \
         {first}), drop {them} and the triggers that write to {them}, and dump that copy",
        names.join(", ")
    )
}

fn is_schema(table: &str) -> bool {
    ["sqlite_schema", "sqlite_master"].contains(&table)
}

/// The first words in small letters, without quotes and without `main.`.
fn head(sql: &str) -> Vec<String> {
    let tokens = Tokens::new(sql).take(HEAD);
    let tokens = tokens.map(|(range, _)| bare(&sql[range]).to_ascii_lowercase());
    tokens
        .filter(|word| word != "main" && word != ".")
        .collect()
}

/// A name or literal without its quotes.
fn bare(token: &str) -> String {
    match token.chars().next() {
        Some(quote @ ('\'' | '"' | '`')) if token.len() > 1 => {
            let inside = &token[1..token.len() - 1];
            inside.replace(&quote.to_string().repeat(2), &quote.to_string())
        }
        _ => token.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn statistics_are_told_from_other_statements() {
        for sql in [
            "ANALYZE sqlite_schema;",
            "analyze \"sqlite_master\";",
            "INSERT INTO sqlite_stat1 VALUES('t','i','2 1');",
            "INSERT INTO main.\"sqlite_stat4\" VALUES(1);",
        ] {
            assert!(is_statistics(sql), "{sql}");
        }
        for sql in [
            "ANALYZE;",
            "ANALYZE t;",
            "INSERT INTO t VALUES ('sqlite_stat1')",
        ] {
            assert!(!is_statistics(sql), "{sql}");
        }
    }

    #[test]
    fn a_virtual_table_is_known_by_its_name() {
        let insert = |sql: &str| {
            format!(
                "INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)\
                 VALUES('table','it''s','it''s',0,'{sql}');"
            )
        };
        let sql = insert("CREATE VIRTUAL TABLE \"it''s\" USING fts5(body)");
        assert_eq!(virtual_table(&sql).as_deref(), Some("it's"));
        assert_eq!(virtual_table(&insert("CREATE TABLE t(a)")), None);
        assert_eq!(virtual_table("INSERT INTO t VALUES (1, 'a')"), None);
        assert!(is_writable_schema("PRAGMA writable_schema=ON;"));
        let part = "CREATE TABLE IF NOT EXISTS 'notes_data'(id INTEGER PRIMARY KEY, block BLOB);";
        assert!(makes_part_of(part, "notes") && !makes_part_of(part, "data"));
    }
}
