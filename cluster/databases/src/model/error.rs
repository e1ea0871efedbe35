//! The errors that several modules give.

use std::fmt::Display;

use tidegate_front::error::WireError;
use tidegate_node::mounted::Unavailable;

use super::name::Name;

pub(crate) type Result<T, E = WireError> = std::result::Result<T, E>;

/// Between nodes only: the caller should look for the primary again.
pub(crate) const NOT_LEADING: &str = "NOT_LEADING";
/// The end of a message of [`not_ready`].
pub(crate) const TRY_AGAIN: &str = ". Nothing was run; try again";

pub(crate) fn not_ready(why: impl Display) -> Unavailable {
    Unavailable {
        code: "TIDEGATE_NOT_READY",
        message: format!("{why}{TRY_AGAIN}"),
    }
}

pub(crate) fn unknown(name: impl Display) -> Unavailable {
    Unavailable {
        code: "TIDEGATE_UNKNOWN_DATABASE",
        message: format!("database `{name}` does not exist: see `tidegate db list`"),
    }
}

pub(crate) fn refused(why: impl Into<String>) -> WireError {
    WireError::new("TIDEGATE_REFUSED", why)
}

pub(crate) fn not_enabled() -> WireError {
    refused("this cluster has only the database `default`: run `tidegate db enable` first")
}

pub(crate) fn in_doubt(why: impl Display) -> WireError {
    WireError::new(
        "TIDEGATE_INDETERMINATE",
        format!("{why}: the change may or may not take effect. Check `tidegate db list`"),
    )
}

pub(super) fn elsewhere(name: impl Display) -> Unavailable {
    not_ready(format!("database `{name}` has moved to another shard"))
}

pub(crate) fn exists(name: impl Display) -> WireError {
    WireError::new(
        "TIDEGATE_DATABASE_EXISTS",
        format!("database `{name}` already exists: drop it first, or choose another name"),
    )
}

pub(crate) fn too_many() -> WireError {
    WireError::new(
        "TIDEGATE_OVERLOADED",
        "too many databases are being created. Nothing was changed; try again",
    )
}

pub(crate) fn not_empty() -> tidegate_front::error::WireError {
    refused(
        "only a new cluster can become a shard: without named databases, and without tables in `default`",
    )
}

pub(crate) fn full(shard: &Name, max: usize) -> tidegate_front::error::WireError {
    refused(format!(
        "shard {shard} has reached its limit of {max} databases (databases.max): choose another"
    ))
}
