//! The commands by which tests take a database from a file through a cluster and back into a file.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use rusqlite::Connection;
use tidegate_e2e::Node;
use tidegate_e2e::node::{converge, tidegate};

pub use tidegate_e2e::listed::LIMIT;

pub async fn are_equal(node: &Node, more: &[&str]) -> Result<()> {
    let (code, said) = converge(node, more).await?;
    ensure!(code == 0, "{said}");
    Ok(())
}

pub async fn command(words: &[&str]) -> Result<String> {
    let (code, said) = tidegate(words, LIMIT).await?;
    ensure!(code == 0, "{words:?}: {said}");
    Ok(said)
}

pub async fn sql(node: &Node, sql: &str) -> Result<String> {
    command(&["sql", &node.client().url(), "--mode", "list", "-c", sql]).await
}

/// The file that `restore --file` makes of a new backup.
pub async fn restored_file(node: &Node, dir: &Path) -> Result<PathBuf> {
    let (backups, plain) = (dir.join("backups"), dir.join("plain.db"));
    command(&["backup", &node.client().url(), "--to", text(&backups)?]).await?;
    command(&["restore", text(&backups)?, "--file", text(&plain)?]).await?;
    Ok(plain)
}

/// The one text that C SQLite answers.
pub fn ask(sqlite: &Connection, sql: &str) -> Result<String> {
    Ok(sqlite.query_row(sql, [], |row| row.get(0))?)
}

pub fn text(path: &Path) -> Result<&str> {
    path.to_str().context("a path in UTF-8")
}
