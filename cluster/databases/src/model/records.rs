//! The records of the catalog describe databases, shards and the homes of names.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::map::{Home, Own, Shard};
use super::name::{Id, Name};
use super::travel::Travel;

/// Rows of one statement.
pub(crate) const ROWS_MAX: usize = 200;

/// One database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Database")]
pub struct Row {
    /// A name that is used again gets a new id.
    pub id: Id,
    /// Unique among those that are live.
    pub name: Name,
    /// Where it is in its life.
    pub state: State,
    /// In bytes.
    pub size_limit: Option<u64>,
    /// Whether embedded replicas are served. Null leaves that to `sync.enabled`.
    pub sync: Option<bool>,
    /// When it first became live, in milliseconds since 1970.
    pub created_ms: Option<i64>,
    /// When it ceased to be.
    pub dropped_ms: Option<i64>,
    /// Its moves between shards.
    #[serde(default, skip_serializing_if = "Travel::is_empty")]
    pub travel: Travel,
}

/// Any row of the catalog's table.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// Which shard this is.
    Own(Own),
    /// A shard.
    Shard(Shard),
    /// The shard of a name.
    Home(Name, Home),
    /// A database.
    #[serde(untagged)]
    Database(Row),
}

/// The life of a database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DatabaseState")]
pub enum State {
    /// Its files are being made and copied.
    Creating,
    /// Clients use it.
    Live,
    /// Its files are kept and replicated, so it can be brought back.
    Dropped,
    /// Its files may be deleted.
    Gone,
    /// Another shard has handed it over, and it is being opened here.
    Incoming,
    /// Another shard has it. Its files are kept as they were, so it can be reclaimed.
    Moved,
    /// Another shard has or had it, with its archive. Its files may be deleted.
    Left,
}

impl State {
    /// False once they may be deleted.
    pub fn has_files(self) -> bool {
        !matches!(self, Self::Gone | Self::Left)
    }

    /// Its archive is another shard's to write and to expire.
    pub fn is_elsewhere(self) -> bool {
        matches!(self, Self::Moved | Self::Left)
    }
}

impl Row {
    /// The same, to be moved to this shard or to none.
    #[must_use]
    pub fn bound_for(&self, to: Option<Name>) -> Self {
        Self {
            travel: Travel {
                to,
                ..self.travel.clone()
            },
            ..self.clone()
        }
    }
}

impl From<Row> for Record {
    fn from(row: Row) -> Self {
        Self::Database(row)
    }
}

impl Record {
    /// The database, if it is one.
    pub fn row(&self) -> Option<&Row> {
        match self {
            Self::Database(row) => Some(row),
            _ => None,
        }
    }

    /// It replaces the record with this key.
    pub(crate) fn key(&self) -> String {
        match self {
            Self::Own(_) => "own".to_owned(),
            Self::Shard(shard) => format!("shard {}", shard.name),
            Self::Home(name, _) => format!("name {name}"),
            Self::Database(row) => row.id.to_string(),
        }
    }
}
