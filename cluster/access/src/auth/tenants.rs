//! Tenants' tokens are kept by the home of their database (ADR 386).
//!
//! A token is `tgd_DATABASE.SECRET`, and its user is `DATABASE~LABEL`. No name in the tokens file contains a `~`.

use std::pin::Pin;

use serde::{Deserialize, Serialize};

use super::Role;
use super::tokens::{self, Hash};

const PREFIX: &str = "tgd_";

/// A keyring is what the home of a database says about its credentials.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Keyring {
    /// The tokens that are neither revoked nor disabled.
    pub keys: Vec<Key>,
    /// JWTs that were issued before this second since 1970 are refused.
    pub jwt_not_before: Option<i64>,
}

/// A key describes a token, without its secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    /// The label is unique in its database.
    pub label: String,
    /// The role is never `admin`.
    pub role: Role,
    /// The hash of the whole token.
    pub hash: Hash,
    /// The second since 1970 at which the token expires.
    pub expires_at: Option<i64>,
}

/// A look-up gives `None` if the home does not answer.
pub type Lookup = Pin<Box<dyn Future<Output = Option<Keyring>> + Send>>;

/// A directory finds keyrings.
pub trait Directory: Send + Sync {
    /// Asks the home of a database. An unknown name has an empty keyring.
    fn look_up(&self, database: &str) -> Lookup;

    /// Returns whether the database's JWTs were ever revoked, if this node's own catalog can tell.
    fn has_revoked_jwts(&self, database: &str) -> Option<bool>;
}

impl Key {
    /// Makes a token and its key. The secret is random unless one is given.
    pub fn issue(
        database: &str,
        label: String,
        role: Role,
        expires_at: Option<i64>,
        secret: Option<String>,
    ) -> Result<(String, Self), String> {
        let secret = secret.map_or_else(tokens::secret, Ok)?;
        for (what, text, min, max) in [("label", &label, 1, 32), ("secret", &secret, 32, 128)] {
            if !is_word(text, min, max) {
                return Err(format!(
                    "`{what}` must have {min} to {max} letters, digits, `_` or `-`"
                ));
            }
        }
        if role == Role::Admin {
            return Err("the role of a tenant's token must be read, write or schema".to_owned());
        }
        let token = format!("{PREFIX}{database}.{secret}");
        let hash = tokens::hash(&token);
        Ok((
            token,
            Self {
                label,
                role,
                hash,
                expires_at,
            },
        ))
    }

    /// Returns the name under which the token logs in and is logged.
    pub fn user(&self, database: &str) -> String {
        format!("{database}~{}", self.label)
    }
}

fn is_word(text: &str, min: usize, max: usize) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    (min..=max).contains(&text.len()) && text.bytes().all(is_allowed)
}

pub(super) fn database_of_token(token: &str) -> Option<&str> {
    let (database, _) = token.strip_prefix(PREFIX)?.split_once('.')?;
    is_word(database, 1, 64).then_some(database)
}

/// Returns the database of a user, if that is the user of a tenant's token.
pub fn database_of_user(user: &str) -> Option<&str> {
    let (database, _) = user.split_once('~')?;
    is_word(database, 1, 64).then_some(database)
}
