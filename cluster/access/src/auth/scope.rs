//! The databases that a token may use, and how old a state of them it may read.
//!
//! Rights follow names, whether or not a database has the name.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tidegate_engine::Freshness;

use super::Role;

/// The database that every cluster has.
pub(super) const DEFAULT: &str = "default";
const NAME_BYTES_MAX: usize = 64;
const PATTERNS_MAX: usize = 256;

/// A set of database names, and a level of freshness. As text it is the list of names, such as `shop,blog_*`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scope {
    extent: Extent,
    #[serde(default, skip_serializing_if = "Freshness::is_auto")]
    freshness: Freshness,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Extent {
    All,
    Default,
    #[serde(serialize_with = "write_grants", deserialize_with = "read_grants")]
    Listed(Arc<[Grant]>),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Grant {
    name: String,
    is_prefix: bool,
    role_max: Role,
}

fn write_grants<S: Serializer>(grants: &[Grant], to: S) -> Result<S::Ok, S::Error> {
    grants.serialize(to)
}

fn read_grants<'a, D: Deserializer<'a>>(from: D) -> Result<Arc<[Grant]>, D::Error> {
    Vec::deserialize(from).map(Into::into)
}

impl Scope {
    /// Every database.
    pub const ALL: Self = Self::of(Extent::All);
    /// Only `default`.
    pub const DEFAULT: Self = Self::of(Extent::Default);

    const fn of(extent: Extent) -> Self {
        Self {
            extent,
            freshness: Freshness::Auto,
        }
    }

    /// The same databases, with reads of this level.
    #[must_use]
    pub fn with_freshness(self, freshness: Freshness) -> Self {
        Self { freshness, ..self }
    }

    /// Its reads are at least this fresh.
    pub fn freshness(&self) -> Freshness {
        self.freshness
    }

    /// True if both name their databases alike.
    pub fn has_names_of(&self, other: &Self) -> bool {
        self.extent == other.extent
    }

    /// That of a token which names no database.
    pub fn implied_by(role: Role) -> Self {
        match role {
            Role::Admin => Self::ALL,
            _ => Self::DEFAULT,
        }
    }

    /// Exactly these names, each with its highest role. Neither `*` nor an upper-case letter matches anything: an issuer
    /// may take `Shop` and `shop` for two tenants.
    pub(super) fn of_names(names: impl IntoIterator<Item = (String, Role)>) -> Self {
        let grant = |(name, role_max)| Grant {
            name,
            is_prefix: false,
            role_max,
        };
        Self::of(Extent::Listed(names.into_iter().map(grant).collect()))
    }

    fn grants(&self) -> &[Grant] {
        match &self.extent {
            Extent::Listed(grants) => grants,
            Extent::All | Extent::Default => &[],
        }
    }

    /// Returns the names that a JWT lists.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.grants().iter().map(|it| it.name.as_str())
    }

    /// Returns a JWT's scope with only the names that pass, or `None` if all fail.
    pub(super) fn retaining(mut self, passes: impl Fn(&str) -> bool) -> Option<Self> {
        if !self.names().all(&passes) {
            let kept = self.grants().iter().filter(|it| passes(&it.name));
            let kept: Arc<[Grant]> = kept.cloned().collect();
            if kept.is_empty() {
                return None;
            }
            self.extent = Extent::Listed(kept);
        }
        Some(self)
    }

    /// Returns whether it has this very name, and not only a pattern that covers it.
    pub fn lists(&self, name: &str) -> bool {
        (self.grants().iter()).any(|it| !it.is_prefix && it.name == name)
    }

    /// True if the database may at least be read.
    pub fn allows(&self, name: &str) -> bool {
        self.role_in(name, Role::Read).is_some()
    }

    /// What a token of this role may do in a database.
    pub fn role_in(&self, name: &str, role: Role) -> Option<Role> {
        match &self.extent {
            Extent::All => Some(role),
            Extent::Default => name.eq_ignore_ascii_case(DEFAULT).then_some(role),
            Extent::Listed(grants) => grants
                .iter()
                .filter(|grant| grant.covers(name))
                .map(|grant| grant.role_max.min(role))
                .max(),
        }
    }
}

impl Grant {
    fn covers(&self, name: &str) -> bool {
        // The tenant `d*` does not get `default` by accident.
        let is_prefix = self.is_prefix && !name.eq_ignore_ascii_case(DEFAULT);
        let compared = if is_prefix {
            self.name.len()
        } else {
            name.len()
        };
        let folded = name.bytes().map(|byte| byte.to_ascii_lowercase());
        folded.take(compared).eq(self.name.bytes())
    }

    fn parse(pattern: &str) -> Result<Self, String> {
        let name = pattern.strip_suffix('*').unwrap_or(pattern);
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
        if pattern.is_empty() || name.len() > NAME_BYTES_MAX || !name.bytes().all(is_allowed) {
            return Err(format!(
                "`{pattern}` is not a database name or pattern: use 1 to {NAME_BYTES_MAX} of a-z, 0-9, `_` and `-`, \
                 with `*` only at the end"
            ));
        }
        Ok(Self {
            name: name.to_ascii_lowercase(),
            is_prefix: name != pattern,
            role_max: Role::Schema,
        })
    }
}

impl FromStr for Scope {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.split(',').count() > PATTERNS_MAX {
            return Err(format!(
                "a token names at most {PATTERNS_MAX} databases: use a pattern such as `blog_*`"
            ));
        }
        let grants: Arc<[Grant]> = text
            .split(',')
            .map(Grant::parse)
            .collect::<Result<_, _>>()?;
        Ok(match grants.iter().any(|grant| grant.name.is_empty()) {
            true => Self::ALL,
            false => Self::of(Extent::Listed(grants)),
        })
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.extent {
            Extent::All => f.write_str("*"),
            Extent::Default => f.write_str(DEFAULT),
            Extent::Listed(grants) => {
                let pattern = |it: &Grant| it.name.clone() + if it.is_prefix { "*" } else { "" };
                f.write_str(&Vec::from_iter(grants.iter().map(pattern)).join(","))
            }
        }
    }
}
