//! Certificates for nodes that speak TLS with each other.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::node::tidegate;
use crate::waiting::DEADLINE;

/// A CA for the cluster `tidegate`, as the default is, with a folder of files for each of these
/// nodes; `*` makes the folder `all`, which serves every node. `client` is for clients that call 127.0.0.1.
pub async fn certificates(dir: &Path, nodes: &[&str]) -> Result<PathBuf> {
    let dir = dir.join("certs");
    let at = dir.to_str().context("UTF-8")?;
    let mut words = vec!["certs", "init", at, "--cluster", "tidegate"];
    words.extend(["--client-host", "127.0.0.1"]);
    for node in nodes {
        words.extend(["--node", node]);
    }
    let (code, said) = tidegate(&words, DEADLINE).await?;
    ensure!(code == 0, "{said}");
    Ok(dir)
}

/// The flags that give a node the files of this folder.
pub fn flags(folder: &Path) -> Vec<String> {
    let files = [
        ("--tls-peer-cert", "tls.crt"),
        ("--tls-peer-key", "tls.key"),
        ("--tls-peer-ca", "ca.crt"),
    ];
    let pairs =
        files.map(|(flag, file)| [flag.to_owned(), folder.join(file).display().to_string()]);
    pairs.into_iter().flatten().collect()
}
