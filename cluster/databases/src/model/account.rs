//! An account says who may use the database of a name.

use serde::{Deserialize, Serialize};

/// A name without an account behaves as one with the default account.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Account {
    pub tokens: Vec<Token>,
    /// JWTs that were issued before this second since 1970 are refused.
    pub jwt_not_before: Option<i64>,
    pub access: Access,
}

/// A token gives access to one database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Token {
    pub label: String,
}

/// The access limits what every client of a database may do.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Access {
    #[default]
    Full,
    ReadOnly,
    None,
}
