//! What a catalog records of the shards, and of the homes of names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::name::{Id, Name};

/// The shard that has `default`, and is the home of every name that was never passed on. All others tell it where names
/// go, which makes its records the directory.
pub static FIRST: LazyLock<Name> = LazyLock::new(|| Name::parse("s1").expect("a valid name"));

/// With those that were removed.
pub const SHARDS_MAX: usize = 128;
/// In the directory, with the names of dropped databases.
pub const NAMES_MAX: usize = 1_000_000;

/// One shard. Any shard may change this record; [`Self::merged`] makes them agree.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    /// Its name.
    pub name: Name,
    /// Rises whenever its catalog ceases to be believed. What it says under an earlier one is refused.
    pub incarnation: u64,
    /// The id of its cluster, and the incarnation with which that took the name.
    pub cluster: Versioned<String>,
    /// The names and peer addresses of its nodes that hold data.
    pub nodes: Versioned<Vec<(String, String)>>,
    /// Whether it takes databases.
    pub standing: Versioned<Standing>,
}

/// A value whose later versions sort higher.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Versioned<T> {
    /// Its version.
    pub version: u64,
    /// The value.
    pub value: T,
}

/// See [`Shard::standing`].
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum Standing {
    /// It takes databases.
    Open,
    /// It serves those that it has.
    Draining,
    /// It is no shard any more.
    Removed,
}

/// The shard whose catalog this is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Own {
    /// Its name.
    pub name: Name,
    /// The incarnation under which it has last compared its names with all shards.
    pub incarnation: u64,
    /// The epoch in which it did. A loss in a later one needs another comparison.
    pub epoch: u64,
}

/// Where a name is.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Home {
    /// The shard.
    pub shard: Name,
    /// Rises with each change of the shard.
    pub number: u64,
    /// The database that went there with the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<Id>,
    /// This shard has passed the name on or received it, and has yet to tell the home and the directory.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_pending: bool,
}

/// All those records. Empty in a cluster without shards.
#[derive(Debug, Clone, Default)]
pub struct Map {
    /// This shard.
    pub own: Option<Own>,
    /// All, by name.
    pub shards: BTreeMap<Name, Shard>,
    /// The names that were ever here; on the first shard, all that have left it.
    pub homes: BTreeMap<Name, Home>,
    /// Those that are pending.
    pub pending: BTreeSet<Name>,
}

impl<T: PartialEq> Versioned<T> {
    /// Makes this the latest value.
    pub fn set(&mut self, value: T) {
        if self.value != value {
            (self.version, self.value) = (self.version + 1, value);
        }
    }
}

impl Shard {
    /// The newer parts of both, whatever the order in which records meet.
    #[must_use]
    pub fn merged(&self, other: &Self) -> Self {
        let mut merged = std::cmp::max_by_key(self, other, |it| &it.cluster).clone();
        merged.incarnation = self.incarnation.max(other.incarnation);
        if self.cluster == other.cluster {
            merged.nodes = (&self.nodes).max(&other.nodes).clone();
            merged.standing = (&self.standing).max(&other.standing).clone();
        }
        merged
    }

    /// The same in its next incarnation. That follows the clock, so that it also outranks one that was forgotten.
    #[must_use]
    pub fn doubted(&self, now_ms: i64) -> Self {
        Self {
            incarnation: (self.incarnation + 1).max(now_ms.unsigned_abs()),
            ..self.clone()
        }
    }

    /// The same with another standing. A removal is final.
    #[must_use]
    pub fn with_standing(&self, standing: Standing) -> Self {
        let mut changed = self.clone();
        match standing {
            _ if self.is_removed() => {}
            Standing::Removed => {
                changed.standing = Versioned {
                    version: u64::MAX,
                    value: standing,
                }
            }
            _ => changed.standing.set(standing),
        }
        changed
    }

    /// See [`Standing::Removed`].
    pub fn is_removed(&self) -> bool {
        self.standing.value == Standing::Removed
    }
}

impl Home {
    /// Of two records of one name, the greater is right.
    pub fn rank(&self) -> (u64, &Name) {
        (self.number, &self.shard)
    }
}

impl Map {
    /// This shard's name. A cluster without shards would be the first.
    pub fn name(&self) -> &Name {
        self.own.as_ref().map_or(&FIRST, |own| &own.name)
    }

    /// Where a name is, as far as this catalog knows.
    pub fn home(&self, name: &Name) -> Home {
        let original = || Home {
            shard: FIRST.clone(),
            number: 0,
            id: None,
            is_pending: false,
        };
        self.homes.get(name).cloned().unwrap_or_else(original)
    }

    /// True if this shard is the home of a name.
    pub fn holds(&self, name: &Name) -> bool {
        self.homes.get(name).map_or(&*FIRST, |home| &home.shard) == self.name()
    }

    /// Those that are not removed.
    pub fn members(&self) -> impl Iterator<Item = &Shard> {
        self.shards.values().filter(|it| !it.is_removed())
    }

    /// The same without this one.
    pub fn others(&self) -> Vec<Name> {
        self.members()
            .map(|it| &it.name)
            .filter(|it| *it != self.name())
            .cloned()
            .collect()
    }

    /// False for a cluster that was removed or replaced, or that was restored from a shard's archive.
    pub fn includes(&self, cluster: &str) -> bool {
        self.shards
            .get(self.name())
            .is_none_or(|it| it.cluster.value == cluster && !it.is_removed())
    }

    /// False while this shard may have forgotten that it passed a name on, or may have been deprived of one.
    pub fn is_compared(&self) -> bool {
        self.own.as_ref().is_none_or(|own| {
            self.shards
                .get(&own.name)
                .is_some_and(|it| it.incarnation == own.incarnation)
        })
    }

    /// The records that change by another shard's list.
    pub fn news(&self, theirs: &[Shard]) -> Vec<Shard> {
        let merged = theirs
            .iter()
            .map(|it| self.shards.get(&it.name).unwrap_or(it).merged(it));
        merged
            .filter(|it| self.shards.get(&it.name) != Some(it))
            .collect()
    }

    pub(crate) fn put_home(&mut self, name: Name, home: Home) {
        if home.is_pending {
            self.pending.insert(name.clone())
        } else {
            self.pending.remove(&name)
        };
        self.homes.insert(name, home);
    }
}
