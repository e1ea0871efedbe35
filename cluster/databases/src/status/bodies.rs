//! The JSON bodies of `/admin/v1/databases` and `/admin/v1/shards`, for the server and the commands.
//!
//! The rules of `tidegate_node::bodies` apply to them.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::Role;
use tidegate_node::bodies::given;
use tidegate_node::bodies::status::Status;

use super::shards::ShardReport;
pub use crate::model::account::Access;
use crate::model::name::{Id, Name};
use crate::model::records::Row;
use crate::peers::listed::Listed;
pub use crate::peers::tenant_answers::{DatabaseUsage, Erased, SignedUp, TokenList};

/// The request of `POST databases/enable`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnableDatabases {}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateDatabase {
    pub name: Name,
    /// The largest size, in bytes.
    pub size_limit: Option<u64>,
    /// Choosing a shard needs the role `admin`. The default is the shard with the most free space.
    pub shard: Option<Name>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DropDatabase {
    pub name: Name,
}

/// Give one of `size_limit`, `sync` and `strict_quotes`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetDatabase {
    pub name: Name,
    /// The largest size, in bytes. Null removes the limit.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub size_limit: Option<Option<u64>>,
    /// Whether embedded replicas are served. Null follows `sync.enabled`.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub sync: Option<Option<bool>>,
    /// Whether a string in double quotes is an error. Null follows `sql.strict_quotes`.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub strict_quotes: Option<Option<bool>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForkDatabase {
    /// The new database.
    pub name: Name,
    /// The database to copy, which may be `default`.
    pub from: Name,
    /// A time or position in the archive, such as `5m ago`. It needs the role `admin`.
    pub at: Option<String>,
    /// The default is the shard with the most free space.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Name>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RestoreDatabase {
    pub name: Name,
    /// A time or position in the archive. Without it, a dropped database is brought back.
    pub at: Option<String>,
}

/// Give exactly one of `to`, `cancel` and `reclaim`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveDatabase {
    pub name: Name,
    /// Begins a move to this shard.
    pub to: Option<Name>,
    /// Cancels the move.
    #[serde(default)]
    pub cancel: bool,
    /// Takes the database back from a lost shard, and gives up what was written there.
    #[serde(default)]
    pub reclaim: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddShard {
    pub name: Name,
    /// The peer address of one of its nodes.
    pub url: String,
    /// Puts the cluster in the place of a lost shard.
    #[serde(default)]
    pub replace: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveShard {
    pub name: Name,
    /// Gives up its dropped databases, or all its databases if it does not answer.
    #[serde(default)]
    pub accept_loss: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DrainShard {
    pub name: Name,
    /// Lets the shard take databases again.
    #[serde(default)]
    pub cancel: bool,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct DatabaseList {
    /// The cluster can have named databases.
    pub enabled: bool,
    /// False if a primary did not confirm the list.
    pub current: bool,
    /// The databases that the token may use.
    pub databases: Vec<Listed>,
    /// The shards whose databases are missing from the list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_shards: Option<Vec<Name>>,
}

impl DatabaseList {
    /// The shards that did not answer.
    pub fn silent(&self) -> &[Name] {
        self.silent_shards.as_deref().unwrap_or_default()
    }
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShardList {
    /// The shard of the node that answers.
    pub shard: Option<Name>,
    pub shards: Vec<ShardReport>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "Status")]
pub struct StatusWithShards {
    #[serde(flatten)]
    pub status: Status,
    /// Only `?shards` adds them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shards: Option<Vec<ShardReport>>,
}

#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct NewToken {
    /// The default is `app`.
    #[schemars(with = "String")]
    pub label: Option<String>,
    /// The default is `write`.
    #[schemars(with = "String", extend("enum" = ["read", "write", "schema"]))]
    pub role: Option<Role>,
    /// The lifetime, in seconds.
    pub expires_in: Option<NonZeroU32>,
    /// 32 to 128 random letters, digits, `_` or `-`. With it, a repeated call returns the same token.
    #[schemars(with = "String")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Signup {
    pub name: Name,
    pub template: Option<Name>,
    /// The largest size, in bytes.
    pub size_limit: Option<u64>,
    #[serde(default)]
    pub token: NewToken,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CreateToken {
    pub name: Name,
    #[serde(default)]
    pub token: NewToken,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeTokens {
    pub name: Name,
    pub label: Option<String>,
    #[serde(default)]
    pub all: bool,
    #[serde(default)]
    pub jwts: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfirmTokens {
    pub name: Name,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct IssuedToken {
    pub message: String,
    pub token: String,
    pub user: String,
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(extend("x-nullable" = true))]
    pub database: Option<Option<Row>>,
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(extend("x-nullable" = true))]
    pub shard: Option<Option<Name>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EraseDatabase {
    pub name: Name,
    pub id: Option<Id>,
    pub confirm: Option<BTreeSet<Id>>,
    #[serde(default)]
    pub inherited: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetAccess {
    pub name: Name,
    // The word is checked after the caller's rights.
    #[schemars(with = "Access")]
    pub access: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct UsageList {
    /// Every node has contributed.
    pub complete: bool,
    pub databases: Vec<DatabaseUsage>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Migrated {
    pub name: Name,
    pub applied: Vec<String>,
    pub pending: Vec<String>,
    pub version: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recorded: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub destructive: BTreeMap<String, Vec<String>>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Migrations {
    pub name: Name,
    pub files: Vec<MigrationRecord>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct MigrationRecord {
    pub name: String,
    /// It covers the file once that is applied, and until then the statements that have run.
    pub checksum: String,
    pub state: String,
    pub statements: usize,
    pub at: String,
    #[serde(skip)]
    pub is_removed: bool,
}
