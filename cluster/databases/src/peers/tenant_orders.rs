//! These orders concern one name, and are carried out by the primary of its home.

use serde::{Deserialize, Serialize};

/// Each order is answered with JSON. Releases up to 0.3.0 know none of them.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum TenantOrder {
    /// Lists or erases the ids of a dropped database.
    Erase(crate::model::erasure::Request),
    /// The home asks each shard for its rows of the name.
    Rows,
    /// The home has each shard record the erasure of these ids.
    RecordErasure(Vec<crate::model::name::Id>),
    /// The home has each shard finish that erasure, and say what remains.
    FinishErasure(Vec<crate::model::name::Id>),
    /// Suspends or resumes the database.
    Access(crate::model::account::Access),
}
