//! Compiles the texts by which a word in double quotes is told from a string (ADR 417).

use super::translate::contain;
use super::{Connection, held};
use crate::error::{Error, Result};
use crate::statement_gate::inner_queries;

impl Connection {
    /// Compiles a statement and its inner queries. Nothing runs, and the programs are not kept.
    pub(crate) fn compile(&mut self, sql: &str) -> Result<()> {
        for query in inner_queries(sql) {
            self.compile(&query)?;
        }
        let compile = |it: &mut Self| it.compile_alone(sql);
        match compile(self) {
            // The engine may reject a foreign key before it has bound the names.
            Err(Error::Sql { .. } | Error::TooLarge(_)) if self.has_foreign_keys() => {
                self.without_foreign_keys(compile)
            }
            outcome => outcome,
        }
    }

    /// Returns the version of the schema that the last statement was compiled for. It reads no page.
    pub(crate) fn compiled_schema_version(&self) -> i64 {
        self.inner.current_schema().schema_version.into()
    }

    fn compile_alone(&mut self, sql: &str) -> Result<()> {
        held::note_connection(&self.inner);
        let Err(error) = contain(|| Ok(self.compile_bounded(sql).map(drop))).flatten() else {
            return Ok(());
        };
        self.only_planned = matches!(error, Error::Panicked(_));
        Err(self.note(error))
    }
}
