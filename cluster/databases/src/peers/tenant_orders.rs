//! These orders concern one name, and are carried out by the primary of its home.

use serde::{Deserialize, Serialize};

/// Each order is answered with JSON. Releases up to 0.3.0 know none of them.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum TenantOrder {
    /// Suspends or resumes the database.
    Access(crate::model::account::Access),
}
