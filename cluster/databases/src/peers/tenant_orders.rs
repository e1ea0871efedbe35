//! These orders concern one name, and are carried out by the primary of its home.

use serde::{Deserialize, Serialize};
use tidegate_access::auth::tenants::Key;

/// Each order is answered with JSON.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum TenantOrder {
    Signup(Signup),
    Tokens(TokenOrder),
    /// Lists or erases the ids of a dropped database.
    Erase(crate::model::erasure::Request),
    /// The home asks each shard for its rows of the name.
    Rows,
    /// The home has each shard record the erasure of these ids.
    RecordErasure(Vec<crate::model::name::Id>),
    /// The home has each shard finish that erasure, and say what remains.
    FinishErasure(Vec<crate::model::name::Id>),
    /// A shard asks each other one whether it may forget this row.
    Release(Box<crate::model::records::Row>),
    /// Suspends or resumes the database.
    Access(crate::model::account::Access),
    /// Overrides `sql.strict_quotes`, or follows it again.
    StrictQuotes(Option<bool>),
}

/// A database to create, and its first token.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Signup {
    pub template: Option<crate::model::name::Name>,
    pub size_limit: Option<u64>,
    pub key: Key,
}

/// An order about the tokens of one database. Each may be repeated.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum TokenOrder {
    /// Changes nothing.
    List,
    /// Adds a token.
    Create(Key),
    /// Removes the token with this label.
    Revoke(String),
    /// Removes all tokens.
    RevokeAll,
    /// Refuses the JWTs that were issued until now.
    RevokeJwts,
    /// Enables the disabled tokens.
    Confirm,
}
