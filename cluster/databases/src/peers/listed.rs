//! Shards list their databases to each other in the form that operators get.

use schemars::JsonSchema;
use serde::Serialize;

use super::shard_messages::Progress;
use crate::model::account::Access;
use crate::model::ledger::Fault;
use crate::model::load::Load;
use crate::model::name::Name;
use crate::model::records::Row;

/// A line of `tidegate db list`.
#[derive(Debug, Clone, Serialize, serde::Deserialize, JsonSchema)]
#[schemars(rename = "ListedDatabase")]
pub struct Listed {
    /// What the catalog says.
    #[serde(flatten)]
    pub row: Row,
    /// The access is left out if the shard has not told it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access: Option<Access>,
    /// Its engine is open on this node.
    pub open: bool,
    /// Of its file here.
    pub bytes: u64,
    /// Here, lately.
    pub load: Load,
    /// Its head here.
    pub position: Option<u64>,
    /// What is wrong with this node's copy.
    pub fault: Option<Fault>,
    /// The shard of this node, if there are shards.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shard: Option<Name>,
    /// Of its move, on the primary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// It has moved, and its new shard may not list it yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub in_transit: bool,
}

impl Listed {
    pub fn is_suspended(&self) -> bool {
        self.access.is_some_and(|it| it != Access::Full)
    }

    pub(crate) fn order(&self, other: &Self) -> std::cmp::Ordering {
        (&self.row.name, self.row.dropped_ms).cmp(&(&other.row.name, other.row.dropped_ms))
    }
}

/// Of a list, in one answer. Each may have the text of a fault.
pub(crate) const PAGE_ROWS: usize = 250;
