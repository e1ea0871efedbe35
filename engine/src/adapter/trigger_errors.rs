//! Errors in the triggers and foreign key actions of a statement with OR IGNORE.
//!
//! The engine compiles OR IGNORE into jumps, also in the triggers that inherit it. But when such a program runs, it
//! also drops most errors of the programs that it calls, such as a datatype mismatch, and goes on behind a trigger that
//! has run by half. So it runs marked as ABORT, which changes nothing else. The programs of triggers cannot be reached;
//! `trace` notices when one of them has dropped an error.

use std::sync::Arc;

use turso_core as tc;
use turso_parser::ast::ResolveType;

use super::instructions::calls_programs;
use super::statements::first_word;
use super::{Connection, added_columns, held, log_rows, partial_keys, reindex};
use crate::error::Result;

impl Connection {
    /// Prepares a statement that fails when one of its triggers does.
    pub(super) fn prepare_anew(&mut self, sql: &str) -> Result<tc::Statement> {
        crate::effort::COMPILATIONS.raise();
        let is_reindex = first_word(sql).eq_ignore_ascii_case("REINDEX");
        let statement = match is_reindex {
            true => reindex::prepare(self, sql)?,
            false if sql == log_rows::INSERT_LOG_ROW => log_rows::prepare(self)?,
            false => {
                let (statement, called_bytes) = self.compile_bounded(sql)?;
                self.cache.expect(sql, called_bytes);
                statement
            }
        };
        let was_any_held = held::was_any_held();
        let other = partial_keys::prepare(self, sql, statement.get_program())?;
        // When the schema changes, the engine cannot compile the first two again, and does not if the third has no table.
        if is_reindex || other.is_some() || was_any_held {
            self.marked_under = Some(self.inner.current_schema().schema_version);
        }
        let statement = other.unwrap_or(statement);
        let program = statement.get_program();
        if let Some(edited) = added_columns::without_scan(sql, program) {
            return Ok(self.with_program(&statement, edited));
        }
        if program.resolve_type != ResolveType::Ignore || !calls_programs(program) {
            return Ok(statement);
        }
        self.marked_under = Some(self.inner.current_schema().schema_version);
        Ok(self.marked_as_abort(&statement))
    }

    /// The same program, whose errors undo the statement and no more.
    pub(super) fn marked_as_abort(&self, statement: &tc::Statement) -> tc::Statement {
        let marked = tc::PreparedProgram {
            resolve_type: ResolveType::Abort,
            ..tc::PreparedProgram::clone(statement.get_program().prepared())
        };
        self.with_program(statement, marked)
    }

    fn with_program(
        &self,
        statement: &tc::Statement,
        program: tc::PreparedProgram,
    ) -> tc::Statement {
        tc::Statement::new(
            Arc::new(program).bind(Arc::clone(&self.inner)),
            Arc::clone(statement.get_pager()),
            statement.get_query_mode(),
            0,
        )
    }

    /// A statement of the cache, unless the engine would compile it again where it must not: that loses the mark, and
    /// within a snapshot it takes the newest schema, under which nothing can run there any more.
    pub(super) fn take_current(&mut self, sql: &str) -> Option<Box<tc::Statement>> {
        if let Some(version) = self.marked_under {
            self.inner.maybe_update_schema();
            if self.inner.current_schema().schema_version != version {
                self.marked_under = None;
                self.cache.clear();
            }
        }
        let may_be_snapshot = !self.is_autocommit() && !self.inner.is_in_write_tx();
        if may_be_snapshot {
            self.inner.maybe_update_schema();
            let version = self.inner.current_schema().schema_version;
            if self.snapshot_under.replace(version) != Some(version) {
                self.cache.clear();
            }
        }
        let statement = self.cache.take(sql)?;
        let is_current = || statement.get_program().is_compatible_with(&self.inner);
        (!(may_be_snapshot || self.marked_under.is_some()) || is_current()).then_some(statement)
    }
}
