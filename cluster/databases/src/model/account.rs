//! An account says who may use the database of a name, and how.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_access::auth::tenants::Key;
use tidegate_engine::clock;

use super::term::Term;

/// A name without an account behaves as one with the default account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Account {
    pub tokens: Vec<Token>,
    /// JWTs that were issued before this second since 1970 are refused.
    pub jwt_not_before: Option<i64>,
    pub access: Access,
    /// Overrides `sql.strict_quotes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strict_quotes: Option<bool>,
}

/// A token gives access to one database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    pub key: Key,
    pub seal: Option<Seal>,
}

/// A seal names the history in which a token is known not to be revoked. Whatever may lose a revocation changes the
/// seal of the name, and so disables its tokens without a commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Seal {
    forced_epoch: u64,
    /// The number of the name's home.
    home: u64,
}

impl Seal {
    pub(crate) fn new(term: &Term, home: u64) -> Self {
        let forced_epoch = term.leading.as_ref().map_or(u64::MAX, |it| it.forced_epoch);
        Self { forced_epoch, home }
    }
}

impl Token {
    pub(crate) fn is_enabled(&self, now: Seal) -> bool {
        self.seal
            .is_some_and(|it| it.home == now.home && it.forced_epoch >= now.forced_epoch)
    }
}

impl Account {
    /// Returns whether an order to create this token has already been carried out.
    pub(crate) fn has(&self, key: &Key, now: Seal) -> bool {
        self.tokens.iter().any(|it| {
            it.is_enabled(now)
                && it.key.hash == key.hash
                && it.key.label == key.label
                && it.key.role == key.role
        })
    }

    /// Refuses the JWTs that were issued until now.
    pub(crate) fn revoke_jwts(&mut self) {
        self.jwt_not_before = self.jwt_not_before.max(Some(clock::now_ms() / 1000 + 1));
    }

    /// Takes the stricter suspension and the later revocation of JWTs.
    pub(crate) fn restrict_as(&mut self, other: &Self) {
        self.jwt_not_before = self.jwt_not_before.max(other.jwt_not_before);
        if self.access == Access::Full || other.access == Access::None {
            self.access = other.access;
        }
    }

    pub(crate) fn reseal(&mut self, seal: impl Fn(&Token) -> Option<Seal>) {
        for token in &mut self.tokens {
            token.seal = seal(token);
        }
    }
}

/// The access limits what every client of a database may do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "DatabaseAccess")]
pub enum Access {
    #[default]
    Full,
    ReadOnly,
    None,
}
