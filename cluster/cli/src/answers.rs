//! Reads a node's answers as the types that the server has written them from.
//!
//! `--output json` prints an answer as it came, so that it keeps the fields of a later release.

use serde::de::DeserializeOwned;
use serde_json::Value;
use tidegate_databases::bodies::{DatabaseList, ShardList};
use tidegate_shell::Failure;
use tidegate_shell::address::Node;

pub(crate) fn read<T: DeserializeOwned>(answer: &Value) -> Result<T, Failure> {
    T::deserialize(answer).map_err(|error| {
        Failure::failed(format!(
            "the node's answer cannot be read ({error}): use the command of the node's release"
        ))
    })
}

pub(crate) async fn get<T: DeserializeOwned>(node: &Node, path: &str) -> Result<T, Failure> {
    read(&node.get_json(path).await?)
}

/// `query` is empty, or begins with `?`.
pub(crate) async fn databases(node: &Node, query: &str) -> Result<DatabaseList, Failure> {
    get(node, &format!("/admin/v1/databases{query}")).await
}

pub(crate) async fn shards(node: &Node) -> Result<ShardList, Failure> {
    get(node, "/admin/v1/shards").await
}
