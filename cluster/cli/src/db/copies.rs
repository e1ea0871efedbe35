//! The inputs of `tidegate db import`, `fork` and `restore`.

use std::path::Path;

use serde_json::Value;
use tidegate_backup::at::At;
use tidegate_databases::{Name, check_import_size};
use tidegate_shell::Failure;
use tidegate_shell::address::Node;

use crate::answers;

/// Checks `--at`, which the primary interprets.
pub(super) fn at(text: &str) -> Result<String, String> {
    At::parse(text).map(|_| text.to_owned())
}

/// Sends a file. Status and JSON of the answer.
pub(super) async fn import(node: &Node, name: &Name, file: &Path) -> Result<(u16, Value), Failure> {
    let bytes = read(file).map_err(|why| Failure::usage(format!("{}: {why}", file.display())))?;
    // An answer that comes during the upload may be lost with the connection.
    if !answers::databases(node, &format!("?local&name={name}"))
        .await?
        .enabled
    {
        return Err(Failure::failed(
            "this cluster has only the database `default`: run `tidegate db enable` first",
        ));
    }
    let (status, text) = node
        .upload(&format!("/admin/v1/databases/import?name={name}"), bytes)
        .await?;
    let answer = serde_json::from_str(&text)
        .map_err(|_| Failure::failed(format!("{} answered {status}: {text}", node.base())))?;
    Ok((status, answer))
}

/// Only the file itself is sent, so it must hold every commit and stay as it is.
fn read(file: &Path) -> Result<Vec<u8>, Box<dyn std::error::Error>> {
    let file = file.canonicalize()?;
    let before = file.metadata()?;
    if !before.is_file() {
        return Err("it is not a regular file".into());
    }
    check_import_size(before.len()).map_err(|error| error.message)?;
    let bytes = std::fs::read(&file)?;
    let has = |suffix: &str| {
        let mut path = file.clone().into_os_string();
        path.push(suffix);
        std::fs::metadata(path).is_ok_and(|found| found.len() > 0)
    };
    if has("-wal") || has("-journal") || file.metadata()?.modified()? != before.modified()? {
        return Err("it is in use, or has a -wal or -journal file: import a copy made with `sqlite3 FILE '.backup COPY'`".into());
    }
    Ok(bytes)
}
