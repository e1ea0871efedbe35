//! The home of a name gives these answers about it, and the node that was asked passes them on to its client.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::Role;

use crate::model::account::Access;
use crate::model::name::{Id, Name};
use crate::model::records::Row;

/// The answer to a sign-up lacks the secret, which goes no further than the node that was asked.
#[derive(Serialize, Deserialize)]
pub struct SignedUp {
    pub message: String,
    pub database: Option<Row>,
    pub shard: Option<Name>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TokenList {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    pub tokens: Vec<TenantToken>,
    /// The least `iat` of a valid JWT.
    pub jwt_not_before: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TenantToken {
    pub label: String,
    pub user: String,
    #[schemars(with = "String", extend("enum" = ["read", "write", "schema"]))]
    pub role: Role,
    /// Seconds since 1970.
    pub expires_at: Option<i64>,
    #[schemars(extend("enum" = ["active", "disabled", "expired"]))]
    pub state: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Erasure")]
pub struct Erased {
    pub message: String,
    pub ids: Vec<Id>,
    pub inherited: Vec<Id>,
    pub spared: Vec<Id>,
    pub history: Vec<Lifetime>,
    pub complete: bool,
    pub pending: Vec<String>,
    pub unreached: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct Lifetime {
    pub id: Id,
    pub created_ms: Option<i64>,
    pub dropped_ms: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct DatabaseUsage {
    pub name: Name,
    pub live: bool,
    pub access: Access,
    pub size_limit: Option<u64>,
    pub bytes: u64,
    pub requests: u64,
    pub rows_scanned: u64,
    pub rows_written: u64,
    pub bytes_returned: u64,
}
