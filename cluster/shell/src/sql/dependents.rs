//! What else changes when a table is restored: the objects declared on it, the FTS5 tables that index it, and the
//! tables that refer to it.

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

/// The tables with a foreign key to this one.
pub async fn children(client: &mut Client, table: &str) -> Result<Vec<String>, Failure> {
    let sql =
        "SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND sql LIKE '%REFERENCES%'";
    let rows = ask(client, sql).await?.rows;
    let refers = |sql: &str| {
        let words = words(sql);
        (words.windows(2)).any(|two| same(&two[0], "REFERENCES") && same(&two[1], table))
    };
    let found = rows
        .iter()
        .filter(|row| row[1].as_text().is_some_and(refers));
    Ok(found
        .filter_map(|row| row[0].as_text().map(str::to_owned))
        .collect())
}

/// The FTS5 tables with external content, and the name of that content, that may be out of step after these tables
/// were restored: those that are among them without their content, and the others whose content is one of them or a
/// view that names one.
pub async fn search_tables(
    client: &mut Client,
    tables: &[String],
) -> Result<Vec<(String, String)>, Failure> {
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
    let stale = searches.iter().filter_map(|[name, sql, _]| {
        let content = content(sql).filter(|content| !content.is_empty())?;
        let is_stale = match has(tables, name) {
            true => !has(tables, &content),
            false => has(&changed, &content),
        };
        is_stale.then(|| ((*name).to_owned(), content))
    });
    Ok(stale.collect())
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
