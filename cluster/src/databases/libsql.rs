//! The bodies of `/v1/namespaces/…`, whose form is that of libSQL's server.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Other settings are refused unless they are null or false.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct CreateNamespace {
    /// Bytes, or a size such as `500MB`.
    #[serde(default)]
    #[schemars(extend("type" = ["string", "integer", "null"]))]
    pub max_db_size: Value,
    #[serde(flatten)]
    #[schemars(skip)]
    pub others: Map<String, Value>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ForkNamespace {
    /// A time in UTC. It needs the role `admin`.
    pub timestamp: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct DeleteNamespace {
    /// False is refused.
    pub keep_backup: Option<bool>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct NamespaceConfig {
    pub block_reads: bool,
    pub block_writes: bool,
    /// Only null is accepted.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    pub block_reason: Value,
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    pub max_db_size: Value,
    #[serde(flatten)]
    #[schemars(skip)]
    pub others: Map<String, Value>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct NamespaceStats {
    pub id: String,
    pub storage_bytes_used: u64,
    pub replication_index: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows_read_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows_written_count: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub query_count: Option<u64>,
}
