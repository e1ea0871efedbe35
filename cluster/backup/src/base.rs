//! What a backup says of itself: `base.json`.

use serde::{Deserialize, Serialize};
use tidegate_engine::Seq;
use tidegate_engine::checks::digest::RangeDigest;
use tidegate_engine::checks::fingerprint::Fingerprint;
use tidegate_engine::snapshot::Content;
use tidegate_node::status::NodeStatus;
use tidegate_replica::archive::line::Mark;
use tidegate_replica::archive::reading::Reading;
use xxhash_rust::xxh3::xxh3_128;

/// The version of this form.
pub const FORMAT: u32 = 2;
/// The one before, and on the way from a node: contents are as they are.
pub const PLAIN: u32 = 1;

/// See the module's head. Hashes are written as 32 hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Base {
    /// [`FORMAT`], or an earlier one.
    pub format: u32,
    /// The cluster's id.
    pub cluster: String,
    /// Its name, for people.
    pub cluster_name: String,
    /// The node that gave it.
    pub node: String,
    /// The version of that node.
    pub version: String,
    /// The epoch of its history.
    pub epoch: u64,
    /// The opening under which its newest transaction was written.
    #[serde(default)]
    pub opening: String,
    /// The position of the state.
    pub position: u64,
    /// When the newest transaction in it was committed, by the primary's clock: whole seconds, in milliseconds
    /// since 1970.
    pub committed_ms: i64,
    /// Length of the database.
    pub bytes: u64,
    /// Hash of all of it.
    pub hash: String,
    /// What it holds.
    #[serde(flatten)]
    pub holds: Holds,
    /// Hash of the way to it, if log segments lead here; see [`LogSegment::way`](super::segment::LogSegment::way).
    #[serde(default)]
    pub follows: String,
    /// Hash of each piece, in order; empty while it is on its way.
    #[serde(default)]
    pub pieces: Vec<String>,
    /// With what their names begin.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub upload: String,
    /// Hash of everything above, as this program writes it.
    #[serde(default)]
    pub seal: String,
}

/// What a committed state holds, as digests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holds {
    /// Every object of the schema.
    pub schema: String,
    /// Counters, and numbers in the header.
    pub finals: String,
    /// Every table.
    pub tables: Vec<Table>,
}

/// A table in it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Table {
    /// Its name.
    pub name: String,
    /// How many rows it has.
    pub rows: u64,
    /// Their digest.
    pub hash: String,
}

/// Who made a part of an archive, and of what.
#[derive(Debug, Clone)]
pub struct Maker {
    /// The cluster's id.
    pub cluster: String,
    /// Its name, for people.
    pub cluster_name: String,
    /// The node.
    pub node: String,
}

impl Maker {
    /// A node that says this of itself.
    pub fn of(status: &NodeStatus) -> Self {
        Self {
            cluster: status.cluster_id.clone(),
            cluster_name: status.cluster_name.clone(),
            node: status.node.clone(),
        }
    }
}

impl Base {
    /// Of a state whose pages and digests were read.
    pub fn new(maker: &Maker, reading: &Reading, follows: &str) -> Result<Self, String> {
        let (Some(copy), Some(holds)) = (&reading.copy, &reading.holds) else {
            return Err("a base backup needs pages and digests".to_owned());
        };
        Ok(Self::of(maker, reading, holds, follows).with(copy.content()))
    }

    /// Of a state whose pages are still to come.
    pub(crate) fn of(maker: &Maker, reading: &Reading, holds: &Fingerprint, follows: &str) -> Self {
        Self {
            format: PLAIN,
            cluster: maker.cluster.clone(),
            cluster_name: maker.cluster_name.clone(),
            node: maker.node.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            epoch: reading.mark.epoch.get(),
            opening: reading.opening.to_string(),
            position: reading.mark.at.get(),
            committed_ms: reading.committed_ms,
            bytes: 0,
            hash: String::new(),
            holds: Holds::of(holds),
            follows: follows.to_owned(),
            pieces: Vec::new(),
            upload: String::new(),
            seal: String::new(),
        }
    }

    /// With the length and hash of its pages.
    pub(crate) fn with(self, content: Content) -> Self {
        Self {
            bytes: content.bytes,
            hash: hex(content.hash),
            ..self
        }
    }

    /// Its name.
    pub fn mark(&self) -> Mark {
        Mark::new(self.position, self.epoch)
    }

    /// Hash of the way to this state: an archive that begins with it begins with its seal.
    pub fn way(&self) -> &str {
        match self.follows.is_empty() {
            true => &self.seal,
            false => &self.follows,
        }
    }

    /// Complete: nothing in it may change any more.
    pub fn sealed(self) -> Self {
        Self {
            seal: self.expected_seal(),
            ..self
        }
    }

    /// True when nothing was changed since.
    pub fn is_whole(&self) -> bool {
        self.seal == self.expected_seal()
    }

    fn expected_seal(&self) -> String {
        seal(&Self {
            seal: String::new(),
            ..self.clone()
        })
    }

    /// Length and hash of the database.
    pub fn content(&self) -> Result<Content, String> {
        Ok(Content {
            bytes: self.bytes,
            hash: number(&self.hash)?,
        })
    }

    /// What the database must hold.
    pub fn fingerprint(&self) -> Result<Fingerprint, String> {
        self.holds.fingerprint(self.position, self.committed_ms)
    }
}

impl Holds {
    /// In this form.
    pub fn of(holds: &Fingerprint) -> Self {
        let table = |(name, digest): &(String, RangeDigest)| Table {
            name: name.clone(),
            rows: digest.rows,
            hash: hex(digest.hash),
        };
        Self {
            schema: hex(holds.schema),
            finals: hex(holds.finals),
            tables: holds.tables.iter().map(table).collect(),
        }
    }

    /// Rows of all tables.
    pub fn rows(&self) -> u64 {
        self.tables
            .iter()
            .map(|table| table.rows)
            .fold(0, u64::saturating_add)
    }

    /// As the engine compares it.
    pub fn fingerprint(&self, position: u64, committed_ms: i64) -> Result<Fingerprint, String> {
        let tables = self.tables.iter().map(|table| {
            let digest = RangeDigest {
                rows: table.rows,
                hash: number(&table.hash)?,
            };
            Ok((table.name.clone(), digest))
        });
        Ok(Fingerprint {
            position: Seq::new(position),
            committed_ms,
            schema: number(&self.schema)?,
            finals: number(&self.finals)?,
            tables: tables.collect::<Result<_, String>>()?,
        })
    }
}

/// Hash of what is written of something, its own seal left empty.
pub fn seal(open: &impl Serialize) -> String {
    let text = serde_json::to_vec(open).expect("texts and numbers are JSON");
    hex(xxh3_128(&text))
}

/// A hash as text.
pub fn hex(hash: u128) -> String {
    format!("{hash:032x}")
}

fn number(text: &str) -> Result<u128, String> {
    u128::from_str_radix(text, 16).map_err(|_| format!("`{text}` is not a hash"))
}
