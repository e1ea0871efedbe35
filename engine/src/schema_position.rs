//! Refusing a statement that was written for a schema which has changed since.
//!
//! A caller that derives its SQL from the schema, as the MySQL listener does, names the log position at which it read
//! the schema. The engine's own schema version cannot serve: it differs from copy to copy. The primary remembers the
//! position of its last schema change, and compares the two while it holds the write lock.

use std::sync::atomic::{AtomicU64, Ordering};

use tidegate_sql::ErrorCode;

use crate::change::Seq;
use crate::error::{Error, Result};

/// No schema change lies behind this position. Zero on a node that has not been the primary.
#[derive(Default)]
pub(crate) struct LastChange(AtomicU64);

impl LastChange {
    /// Call it once the new schema is the one that sessions see, and before the write lock is released.
    pub(crate) fn set(&self, position: Seq) {
        self.0.store(position.get(), Ordering::Release);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Acquire)
    }

    /// An error if the schema has changed behind `read_at`.
    pub(crate) fn check(&self, read_at: Option<u64>) -> Result<()> {
        match read_at {
            Some(read_at) if read_at < self.get() => Err(Error::Sql {
                code: ErrorCode::SchemaChanged,
                message: "the schema has changed since this statement was translated".into(),
            }),
            _ => Ok(()),
        }
    }
}
