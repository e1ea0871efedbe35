//! Names, which clients choose, and ids, which everything else goes by. Only an id becomes a path.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_replica::ids::ClusterId;

/// The name of the database that every cluster has.
pub const DEFAULT: &str = "default";

const NAME_BYTES_MAX: usize = 64;

/// Parts of Hrana's paths, and MySQL's system schemas.
const RESERVED: [&str; 8] = [
    "v1",
    "v2",
    "v3",
    "v3-protobuf",
    "information_schema",
    "mysql",
    "performance_schema",
    "sys",
];

/// A name is folded to lower case.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(try_from = "String")]
#[schemars(extend("pattern" = "^[A-Za-z0-9_-]{1,64}$"))]
pub struct Name(String);

/// A database keeps its id for life. A name that is used again gets a new id.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(try_from = "String", into = "String")]
#[schemars(inline)]
pub struct Id([u8; 16]);

impl Name {
    /// Checks and folds it.
    pub fn parse(text: &str) -> Result<Self, WireError> {
        let invalid = |why: String| Err(WireError::new(ErrorCode::Malformed, why));
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        if !(1..=NAME_BYTES_MAX).contains(&text.len()) || !text.bytes().all(is_allowed) {
            let shown: String = text.chars().take(NAME_BYTES_MAX + 1).collect();
            return invalid(format!(
                "{shown:?} is not a database name: use 1 to {NAME_BYTES_MAX} of a-z, 0-9, `_` and `-`"
            ));
        }
        let name = text.to_ascii_lowercase();
        if RESERVED.contains(&name.as_str()) {
            return invalid(format!(
                "the database name `{name}` is reserved: choose another"
            ));
        }
        Ok(Self(name))
    }

    /// Its text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Id {
    /// The catalog's, in every cluster.
    pub const CATALOG: Self = Self([0; 16]);

    /// Returns a new id for a restored copy. It keeps the second half, which identifies the lineage (ADR 387).
    pub(crate) fn descendant(self) -> tidegate_engine::Result<Self> {
        let mut id = Self::random()?;
        id.0[8..].copy_from_slice(&self.0[8..]);
        Ok(id)
    }

    pub(crate) fn shares_lineage(self, other: Self) -> bool {
        self.0[8..] == other.0[8..]
    }

    /// A new one.
    pub fn random() -> tidegate_engine::Result<Self> {
        ClusterId::random().map(Self::from)
    }

    /// From 32 hexadecimal digits.
    pub fn parse(text: &str) -> Option<Self> {
        ClusterId::parse(text).map(Self::from)
    }

    /// What its file, its handshakes and its archive call it. The catalog's derives from the id of the `cluster`.
    pub fn cluster_id(self, cluster: &str) -> ClusterId {
        ClusterId::from_bytes(match self {
            Self::CATALOG => {
                xxhash_rust::xxh3::xxh3_128(format!("catalog of {cluster}").as_bytes())
                    .to_be_bytes()
            }
            Self(bytes) => bytes,
        })
    }
}

impl From<ClusterId> for Id {
    fn from(id: ClusterId) -> Self {
        Self(*id.as_bytes())
    }
}

impl TryFrom<String> for Name {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).map_err(|error| error.message)
    }
}

impl TryFrom<String> for Id {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        Self::parse(&text).ok_or("a database id has 32 hexadecimal digits")
    }
}

impl From<Id> for String {
    fn from(id: Id) -> Self {
        id.to_string()
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ClusterId::from_bytes(self.0).fmt(f)
    }
}

pub(crate) fn random() -> u64 {
    getrandom::u64().expect("the kernel gives random bytes")
}
