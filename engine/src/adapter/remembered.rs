//! What was read of the schema, kept for as long as the schema stays.
//!
//! Every schema statement raises the schema's version, so a committed version means one schema. One that is not
//! committed may be given again after a rollback: what a writing transaction reads is not kept.

use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::Connection;
use super::translate::contain;
use crate::error::{Error, Result};

pub(super) struct Remembered {
    version: i64,
    found: Arc<dyn Any + Send + Sync>,
}

/// The tables that differ between two versions of the schema in one transaction.
pub(crate) struct SchemaSteps {
    pub(crate) from: i64,
    pub(crate) to: i64,
    /// Their folded names.
    pub(crate) tables: BTreeSet<String>,
}

impl Connection {
    /// The version of the schema as this connection sees it.
    pub(crate) fn schema_version(&mut self) -> Result<i64> {
        let version = self.query_integer("PRAGMA schema_version", &[])?;
        version.ok_or_else(|| Error::Corrupt("no schema_version".into()))
    }

    /// Reads the schema from the file again, for all connections.
    pub(crate) fn reload_schema(&mut self) -> Result<()> {
        self.clear_statements();
        contain(|| self.inner.force_reparse_schema())
    }

    /// What `read` finds, which looks at nothing but the schema. One such thing is kept at a time.
    pub(crate) fn remembered<T: Any + Send + Sync>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<Arc<T>> {
        let version = self.schema_version()?;
        let kept = self.remembered.as_ref();
        let kept = kept.filter(|kept| kept.version == version);
        if let Some(found) = kept.and_then(|kept| kept.found.clone().downcast().ok()) {
            return Ok(found);
        }
        let found = Arc::new(read(self)?);
        if !self.inner.is_in_write_tx() {
            let found = found.clone();
            self.remembered = Some(Remembered { version, found });
        }
        Ok(found)
    }
}
