//! The JSON bodies of `/admin/v1/databases` and `/admin/v1/shards`, for the server and the commands.
//!
//! A node refuses a request with a field that it does not know, so a new field must be left out while it is unused. A new
//! field of an answer needs a default, because commands also read the answers of earlier releases.
//! `cluster/src/openapi/databases.json` has the schemas.

use serde::{Deserialize, Deserializer, Serialize};

use super::shards::ShardReport;
use crate::model::name::Name;
use crate::peers::listed::Listed;

/// The request of `POST databases/enable`.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EnableDatabases {}

/// The request of `POST databases/create`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CreateDatabase {
    /// The database.
    pub name: Name,
    /// Its largest size, in bytes.
    pub size_limit: Option<u64>,
    /// Its shard. The default is the one with the most free space.
    pub shard: Option<Name>,
}

impl CreateDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name, size_limit: Option<u64>, shard: Option<Name>) -> Self {
        Self {
            name,
            size_limit,
            shard,
        }
    }
}

/// The request of `POST databases/drop`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DropDatabase {
    /// The database.
    pub name: Name,
}

impl DropDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name) -> Self {
        Self { name }
    }
}

/// The request of `POST databases/set`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SetDatabase {
    /// The database.
    pub name: Name,
    /// Its largest size, in bytes. `null` removes a setting, and one that is left out stays.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub size_limit: Option<Option<u64>>,
    /// Whether it serves embedded replicas.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub sync: Option<Option<bool>>,
    /// Whether a string in double quotes is an error.
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    pub strict_quotes: Option<Option<bool>>,
}

impl SetDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name, size_limit: Option<Option<u64>>, sync: Option<Option<bool>>) -> Self {
        Self {
            name,
            size_limit,
            sync,
            strict_quotes: None,
        }
    }
}

/// The request of `POST databases/fork`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ForkDatabase {
    /// The new database.
    pub name: Name,
    /// The database to copy.
    pub from: Name,
    /// A time or position in its archive.
    pub at: Option<String>,
    /// The shard of the new database. The default is the one with the most free space.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Name>,
}

impl ForkDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name, from: Name, at: Option<String>) -> Self {
        Self {
            name,
            from,
            at,
            shard: None,
        }
    }
}

/// The request of `POST databases/restore`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RestoreDatabase {
    /// The database.
    pub name: Name,
    /// A time or position in its archive. Without one, a dropped database is brought back.
    pub at: Option<String>,
}

impl RestoreDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name, at: Option<String>) -> Self {
        Self { name, at }
    }
}

/// The request of `POST databases/move`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MoveDatabase {
    /// The database.
    pub name: Name,
    /// Begins a move to this shard.
    pub to: Option<Name>,
    /// Cancels the move.
    #[serde(default)]
    pub cancel: bool,
    /// Takes the database back from a lost shard.
    #[serde(default)]
    pub reclaim: bool,
}

impl MoveDatabase {
    /// Takes the fields in their order.
    pub fn new(name: Name, to: Option<Name>, cancel: bool, reclaim: bool) -> Self {
        Self {
            name,
            to,
            cancel,
            reclaim,
        }
    }
}

/// The request of `POST shards/add`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddShard {
    /// The shard.
    pub name: Name,
    /// The peer address of one of its nodes.
    pub url: String,
    /// Puts the cluster in the place of a lost shard.
    #[serde(default)]
    pub replace: bool,
}

impl AddShard {
    /// Takes the fields in their order.
    pub fn new(name: Name, url: String, replace: bool) -> Self {
        Self { name, url, replace }
    }
}

/// The request of `POST shards/remove`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RemoveShard {
    /// The shard.
    pub name: Name,
    /// Gives up the databases that it still has.
    #[serde(default)]
    pub accept_loss: bool,
}

impl RemoveShard {
    /// Takes the fields in their order.
    pub fn new(name: Name, accept_loss: bool) -> Self {
        Self { name, accept_loss }
    }
}

/// The request of `POST shards/drain`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DrainShard {
    /// The shard.
    pub name: Name,
    /// Lets the shard take databases again.
    #[serde(default)]
    pub cancel: bool,
}

impl DrainShard {
    /// Takes the fields in their order.
    pub fn new(name: Name, cancel: bool) -> Self {
        Self { name, cancel }
    }
}

/// The answer to `GET databases`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct DatabaseList {
    /// The cluster can have named databases.
    pub enabled: bool,
    /// Every primary has confirmed the list.
    pub current: bool,
    /// The databases that the token may use.
    pub databases: Vec<Listed>,
    /// If there are shards: those whose databases are missing from the list.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_shards: Option<Vec<Name>>,
}

impl DatabaseList {
    /// Takes the fields in their order.
    pub fn new(
        enabled: bool,
        current: bool,
        databases: Vec<Listed>,
        silent_shards: Option<Vec<Name>>,
    ) -> Self {
        Self {
            enabled,
            current,
            databases,
            silent_shards,
        }
    }

    /// The shards that did not answer.
    pub fn silent(&self) -> &[Name] {
        self.silent_shards.as_deref().unwrap_or_default()
    }
}

/// The answer to `GET shards`.
#[derive(Debug, Serialize, Deserialize)]
pub struct ShardList {
    /// The shard of the node that answers.
    pub shard: Option<Name>,
    /// All shards.
    pub shards: Vec<ShardReport>,
}

impl ShardList {
    /// Takes the fields in their order.
    pub fn new(shard: Option<Name>, shards: Vec<ShardReport>) -> Self {
        Self { shard, shards }
    }
}

/// Tells a field that is `null` from one that is left out.
fn given<'a, D: Deserializer<'a>, T: Deserialize<'a>>(from: D) -> Result<Option<T>, D::Error> {
    T::deserialize(from).map(Some)
}
