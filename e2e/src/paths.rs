//! Paths as tests need them.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// A path as an argument of a command.
pub fn text(path: &Path) -> Result<&str> {
    path.to_str().context("a path in UTF-8")
}

/// Every file below a directory.
pub fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        match path.is_dir() {
            true => found.extend(files(&path)?),
            false => found.push(path),
        }
    }
    Ok(found)
}

/// Tells whether a file exists and has this text among its bytes.
pub fn contains(file: &Path, text: &str) -> bool {
    std::fs::read(file).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(text))
}
