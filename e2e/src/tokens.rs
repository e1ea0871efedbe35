//! Tokens for nodes that ask for one.

use std::time::Duration;

use anyhow::{Context, Result};

use crate::node::tidegate;

/// Adds one to the list in this file, and gives it.
pub async fn create(list: &str, name: &str, role: &str) -> Result<String> {
    let words = ["token", "create", name, "--role", role, "--file", list];
    let (code, said) = tidegate(&words, Duration::from_secs(30)).await?;
    let token = said
        .lines()
        .find(|line| code == 0 && line.starts_with("tgt_"));
    Ok(token.with_context(|| format!("{code}: {said}"))?.to_owned())
}
