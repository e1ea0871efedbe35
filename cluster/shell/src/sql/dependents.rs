//! What else changes when a table is restored: the objects declared on it, and the FTS5 tables that index it.

use tidegate_engine::names::same;

use super::client::Client;
use super::split::{Token, Tokens};
use super::values::literal;
use super::{Failure, ask};

/// The SQL of a table, its indexes and its triggers.
pub async fn definitions(client: &mut Client, table: &str) -> Result<Vec<String>, Failure> {
    let sql = format!(
        "SELECT sql FROM sqlite_schema WHERE lower(tbl_name) = lower({}) ORDER BY rowid",
        literal(&table.into())
    );
    let rows = ask(client, &sql).await?.rows;
    let texts = rows.iter().filter_map(|row| row[0].as_text());
    Ok(texts.map(str::to_owned).collect())
}

/// The other FTS5 tables whose external content is one of these tables, or a view that names one.
pub async fn search_tables(client: &mut Client, tables: &[String]) -> Result<Vec<String>, Failure> {
    let sql = "SELECT name, sql, type FROM sqlite_schema WHERE type = 'view' OR sql LIKE 'CREATE VIRTUAL%'";
    let rows = ask(client, sql).await?.rows;
    let (views, searches): (Vec<_>, Vec<_>) = rows
        .iter()
        .map(|row| [0, 1, 2].map(|at| row[at].as_text().unwrap_or_default()))
        .partition(|[_, _, kind]| *kind == "view");
    let has = |names: &[String], name: &str| names.iter().any(|known| same(known, name));
    let mut changed = tables.to_vec();
    while let Some([name, ..]) = views.iter().find(|[name, sql, _]| {
        !has(&changed, name) && words(sql).iter().any(|word| has(&changed, word))
    }) {
        changed.push((*name).to_owned());
    }
    let stale = searches.iter().filter(|[name, sql, _]| {
        !has(tables, name) && content(sql).is_some_and(|content| has(&changed, &content))
    });
    Ok(stale.map(|[name, ..]| (*name).to_owned()).collect())
}

/// The value of the FTS5 option `content`, whose name may be abbreviated.
fn content(sql: &str) -> Option<String> {
    let words = words(sql);
    let option = words
        .windows(3)
        .find(|three| three[1] == "=" && "content".starts_with(&three[0].to_ascii_lowercase()))?;
    Some(option[2].clone())
}

/// The tokens of a statement, without their quotes.
fn words(sql: &str) -> Vec<String> {
    let unquoted = |text: &str, token: Token| match token {
        Token::Literal | Token::Name => {
            let (inner, close) = text[1..].split_at(text.len() - 2);
            inner.replace(&close.repeat(2), close)
        }
        _ => text.to_owned(),
    };
    Tokens::new(sql)
        .map(|(range, token)| unquoted(&sql[range], token))
        .collect()
}
