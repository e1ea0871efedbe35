//! The errors that several modules give.
//!
//! Inside this crate, the message of [`not_ready`] is only the reason, as logs and reports show it. [`ForClient`] adds
//! the advice where the error leaves for a client.

use std::fmt::Display;

use tidegate_engine::ErrorCode;
use tidegate_front::error::WireError;
use tidegate_node::mounted::Unavailable;
use tidegate_replica::previous_release::BEING_CREATED;

use super::name::{Id, Name};

pub(crate) type Result<T, E = WireError> = std::result::Result<T, E>;

/// An error, or a result, that can be prepared for a client.
pub(crate) trait ForClient {
    /// Adds the advice that belongs to the error's code. Call it once, where the error leaves this crate.
    fn for_client(self) -> Self;
}

impl ForClient for WireError {
    fn for_client(mut self) -> Self {
        self.message += advice(self.code);
        self
    }
}

impl ForClient for Unavailable {
    fn for_client(mut self) -> Self {
        self.message += advice(self.code);
        self
    }
}

impl<T, E: ForClient> ForClient for Result<T, E> {
    fn for_client(self) -> Self {
        self.map_err(E::for_client)
    }
}

fn advice(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::NotReady => ". Nothing was run; try again",
        _ => "",
    }
}

pub(crate) fn not_ready(why: impl Display) -> Unavailable {
    Unavailable {
        code: ErrorCode::NotReady,
        message: why.to_string(),
    }
}

pub(crate) fn unknown(name: impl Display) -> Unavailable {
    Unavailable {
        code: ErrorCode::UnknownDatabase,
        message: format!("database `{name}` does not exist: see `tidegate db list`"),
    }
}

/// Tells an operator what to do about a faulty copy on the primary.
pub(crate) fn ways_out(id: Id, name: &str, has_replicas: bool) -> String {
    ways_out_at(id, name, has_replicas, None)
}

/// Says the same with the value of `--at`, if that is known.
pub(crate) fn ways_out_at(id: Id, name: &str, has_replicas: bool, at: Option<&str>) -> String {
    let (restore, which) = match id {
        Id::CATALOG => (
            at.map_or("restore".to_owned(), |at| format!("restore --at {at}")),
            "--all".to_owned(),
        ),
        _ => (
            format!("db restore {name} --at {}", at.unwrap_or("TIME")),
            format!("--database {name}"),
        ),
    };
    let run = match has_replicas {
        true => "Run `tidegate switchover` to a node that has a sound copy. If none has, run",
        false => "Run",
    };
    format!(
        "{run} `tidegate {restore}`, or take this copy as it is with `tidegate scrub {which} --accept`"
    )
}

pub(crate) fn refused(why: impl Into<String>) -> WireError {
    WireError::new(ErrorCode::Refused, why)
}

pub(crate) fn not_enabled() -> WireError {
    refused("this cluster has only the database `default`: run `tidegate db enable` first")
}

pub(crate) fn in_doubt(why: impl Display) -> WireError {
    WireError::new(
        ErrorCode::Indeterminate,
        format!("{why}: the change may or may not take effect. Check `tidegate db list`"),
    )
}

pub(super) fn elsewhere(name: impl Display) -> Unavailable {
    not_ready(format!("database `{name}` has moved to another shard"))
}

pub(crate) fn being_created(name: &Name) -> WireError {
    not_ready(format!("database `{name}{BEING_CREATED}")).into()
}

pub(crate) fn exists(name: impl Display) -> WireError {
    WireError::new(
        ErrorCode::DatabaseExists,
        format!("database `{name}` already exists: drop it first, or choose another name"),
    )
}

pub(crate) fn too_many() -> WireError {
    WireError::new(
        ErrorCode::Overloaded,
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
