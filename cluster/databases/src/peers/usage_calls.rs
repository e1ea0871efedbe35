//! These questions concern usage and suspensions.

use serde::{Deserialize, Serialize};

use crate::model::name::Name;
use crate::model::usage::Cursor;

#[derive(Serialize, Deserialize)]
pub(crate) enum UsageCall {
    /// The answer is a page of the node's book. A caller from another shard names its own.
    Counts(Cursor, Option<Name>),
    /// The answer is a page of the shard's totals, and whether every node has contributed.
    Totals {
        only: Option<Name>,
        after: Option<Name>,
    },
    /// The answer gives the access of each name that is suspended.
    Suspensions,
}
