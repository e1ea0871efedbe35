//! The bodies of consistency checks and repairs, for `default` and for named databases.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use super::given;
use crate::status::{Role, Verdict};

/// Only `default` has `role`, `epoch` and `nodes`. A repair that is refused has only `message`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CheckStarted {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub epoch: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nodes: Option<Vec<CheckedNode>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kept: Option<Vec<Kept>>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct CheckedNode {
    pub node: String,
    pub started: bool,
    pub passes_before: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Kept {
    pub node: String,
    pub database: String,
    /// The folder of the node's data directory that gets what a repair overwrites.
    pub dir: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Findings {
    /// No verdict will change any more.
    pub ended: bool,
    pub nodes: Vec<Finding>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Finding {
    // Only `tidegate converge` leaves the name empty, for a finding that concerns no single node.
    #[serde(serialize_with = "null_if_empty")]
    pub node: String,
    /// `*` stands for the databases that have no entry of their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub database: Option<String>,
    pub verdict: Verdict,
    pub detail: String,
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(extend("x-nullable" = true))]
    pub at_seq: Option<Option<u64>>,
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(extend("x-nullable" = true))]
    pub applied_seq: Option<Option<u64>>,
    #[serde(deserialize_with = "given", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Tables")]
    pub differing: Option<Option<Vec<String>>>,
    #[serde(
        default,
        deserialize_with = "given",
        skip_serializing_if = "Option::is_none"
    )]
    #[schemars(extend("x-nullable" = true))]
    pub repair: Option<Option<String>>,
    /// Only `tidegate converge` adds the shard.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<Option<String>>,
}

/// The list is null if the tables are not known.
#[derive(JsonSchema)]
pub struct Tables(pub Option<Vec<String>>);

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Comparison {
    /// Covers `default` and all named databases of the shard.
    pub all: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Agreements {
    pub databases: Vec<Agreement>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Agreement {
    pub database: String,
    pub primary: String,
    /// The nodes of a group hold the same rows. The primary's group is the first.
    pub groups: Vec<Vec<String>>,
    /// These differ from the primary, and could not be compared with other replicas.
    pub ungrouped: Vec<String>,
    /// These could not be compared with the primary.
    pub unknown: Vec<String>,
    /// A repair must name its source.
    pub needs_from: bool,
    /// Only `tidegate converge` adds the shard.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(extend("required" = ["node"]))]
pub struct RepairFrom {
    /// The node whose rows are right. It becomes the primary if the primary's differ.
    pub node: String,
    /// Covers `default` and all named databases of the shard.
    pub all: bool,
    /// The default is ten minutes, and the limit a day.
    #[schemars(with = "u64")]
    pub timeout_ms: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Repaired {
    pub primary: String,
    pub nodes: Vec<Finding>,
    pub kept: Vec<Kept>,
}

impl Finding {
    pub fn inconclusive(node: &str, detail: &str) -> Self {
        Self {
            node: node.to_owned(),
            verdict: Verdict::Inconclusive,
            detail: detail.to_owned(),
            ..Self::default()
        }
    }

    /// Returns the tables that differ, if they are known.
    pub fn tables(&self) -> Option<&[String]> {
        self.differing.as_ref()?.as_deref()
    }

    /// Returns what a repair would do, if one is possible.
    pub fn remedy(&self) -> Option<&str> {
        self.repair.as_ref()?.as_deref()
    }
}

fn null_if_empty<S: Serializer>(text: &str, to: S) -> Result<S::Ok, S::Error> {
    Some(text).filter(|it| !it.is_empty()).serialize(to)
}
