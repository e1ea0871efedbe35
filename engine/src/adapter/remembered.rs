//! What was read of the schema, kept for as long as the schema stays.
//!
//! Every schema statement raises the schema's version, so a committed version means one schema. One that is not
//! committed may be given again after a rollback: what a writing transaction reads is not kept.

use std::any::Any;
use std::sync::Arc;

use tidegate_sql::schema_rows::SchemaRows;

use super::Connection;
use super::statements::first_word;
use super::translate::contain;
use crate::error::Result;

pub(super) struct Remembered {
    version: i64,
    found: Arc<dyn Any + Send + Sync>,
}

impl Connection {
    /// Reads the schema from the file again, for all connections.
    pub(crate) fn reload_schema(&mut self) -> Result<()> {
        self.clear_statements();
        self.schemas.forget();
        contain(|| self.inner.force_reparse_schema())
    }

    /// Keeps the schema table as this connection sees it now.
    pub(crate) fn keep_schema(&mut self, rows: SchemaRows) {
        let version = rows.version;
        self.own_schema = self.schemas.keep(&self.inner, rows).then_some(version);
    }

    /// Before each statement: a transaction can also end outside of one.
    pub(super) fn check_own_schema(&mut self) {
        if self
            .own_schema
            .is_some_and(|own| !self.inner.is_in_write_tx() || self.last_schema_version() < own)
        {
            self.end_own_schema(false);
        }
    }

    /// After each statement.
    pub(super) fn settle_own_schema(&mut self, sql: &str, has_succeeded: bool) {
        let is = |word| first_word(sql).eq_ignore_ascii_case(word);
        if self.own_schema.is_some() && (!has_succeeded || is("ROLLBACK") || self.is_autocommit()) {
            self.end_own_schema(has_succeeded && is("COMMIT"));
        }
    }

    fn end_own_schema(&mut self, is_committed: bool) {
        self.own_schema = None;
        self.schemas.end(&self.inner, is_committed);
    }

    /// The version of the schema under which this connection's last statement ran.
    pub(crate) fn last_schema_version(&self) -> i64 {
        self.inner.current_schema().schema_version.into()
    }

    /// True when something is kept for that version.
    pub(crate) fn remembers_schema(&self) -> bool {
        self.remembered
            .as_ref()
            .is_some_and(|it| it.version == self.last_schema_version())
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
