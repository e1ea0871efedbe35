//! The field `databases` of `/status`, and the alarms that follow from it.

use serde::{Deserialize, Serialize};

/// The named databases of one node, in numbers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Summary {
    /// That clients can use.
    pub live: usize,
    /// That can be brought back.
    pub dropped: usize,
    /// On this node.
    pub open: usize,
    /// On a replica: not compared with the primary's yet, or found different.
    pub unverified: usize,
    /// More than five seconds behind: here, or on the primary's slowest replica.
    pub lagging: usize,
    /// Damaged, missing, diverged or stalled on this node.
    pub faulty: usize,
    /// On a replica: those that have a fault on the primary.
    pub faulty_on_primary: usize,
    /// With quarantined changes, or quarantined as a whole.
    pub quarantined: usize,
    /// If there are shards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shard: Option<ShardSummary>,
}

/// What a node knows of its own shard. It names no database, because probes have no token.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ShardSummary {
    /// Its name.
    pub name: String,
    /// It serves no named database. The first greetings of a new primary do not count.
    pub in_doubt: bool,
    /// Databases that are leaving or arriving.
    pub moving: usize,
    /// On the primary: moves whose last attempt has failed.
    pub held_up: usize,
}

impl Summary {
    /// What needs attention, although the node may be ready. It names no database.
    pub fn alarm(&self) -> Result<String, String> {
        let counts = [
            (
                self.faulty,
                "damaged, missing, diverged or stalled on this node",
            ),
            (self.faulty_on_primary, "unusable on the primary"),
            (self.unverified, "not verified"),
            (self.lagging, "copying or lagging"),
            (
                self.quarantined,
                "with files in databases/quarantine/ or databases/ID/quarantine/ (`tidegate db list --output json` has the name of each ID; the ID of zeros is the catalog)",
            ),
        ];
        let wrong: Vec<String> = counts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!("{count} {what}"))
            .collect();
        match wrong.is_empty() {
            true => Ok("no database needs attention".to_owned()),
            false => Err(format!("databases: {}", wrong.join("; "))),
        }
    }
}

impl ShardSummary {
    /// What needs attention, although the node may be ready.
    pub fn alarm(&self) -> Result<String, String> {
        let name = &self.name;
        match self.held_up {
            _ if self.in_doubt => Err(format!(
                "{name} serves no named database here: see `tidegate shard list`"
            )),
            0 => Ok(format!("{name} serves its databases")),
            count => Err(format!(
                "moves held up on {name}: {count}; see `tidegate db list`"
            )),
        }
    }
}
