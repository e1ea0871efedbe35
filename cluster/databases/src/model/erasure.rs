//! An erasure orders that every copy of a database is deleted.

use serde::{Deserialize, Serialize};

use super::name::{Id, Name};

/// The catalog has at most one erasure for each database.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Erasure {
    pub id: Id,
    pub name: Name,
}
