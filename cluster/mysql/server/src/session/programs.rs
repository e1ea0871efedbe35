//! What a session puts aside while a stored program runs, and the time limit of its programs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::ErrorCode;
use tidegate_engine::{Cause, Value};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_programs::Body;
use tidegate_mysql_schema::program::Program;

use super::Session;
use crate::history::History;
use crate::user_variables::UserValue;

/// A program runs with its own values of these variables.
const SETTINGS: [&str; 3] = ["sql_mode", "collation_connection", "character_set_client"];

/// The settings of a program's caller.
pub(crate) struct CallerSettings {
    values: [String; 3],
    database: Option<String>,
    enforces_grouping: bool,
    has_own_mode: bool,
}

/// What a trigger or a function neither sees nor changes.
pub(crate) struct CallerHistory {
    history: History,
    staged: BTreeMap<String, UserValue>,
}

impl Session {
    /// Returns the compiled body of a program. A trigger needs its table.
    pub(crate) fn body_of(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        self.server.bodies.get(program, table)
    }

    /// Returns what [`Self::leave_program`] needs.
    pub(crate) fn caller_settings(&self) -> CallerSettings {
        CallerSettings {
            values: SETTINGS.map(|name| self.variables.system(name).unwrap_or_default().to_owned()),
            database: self.database.clone(),
            enforces_grouping: self.enforces_grouping,
            has_own_mode: self.defaults.has_own_mode(),
        }
    }

    /// Takes the settings of a program, and selects its database.
    pub(crate) fn enter_program(
        &mut self,
        program: &Program,
        database: String,
    ) -> Result<(), MysqlError> {
        self.database = Some(database);
        self.take_settings([&program.sql_mode, &program.collation, "utf8mb4"])?;
        self.note_grouping(false);
        Ok(())
    }

    pub(crate) fn leave_program(&mut self, caller: CallerSettings) -> Result<(), MysqlError> {
        self.defaults.set_own_mode(caller.has_own_mode);
        (self.database, self.enforces_grouping) = (caller.database, caller.enforces_grouping);
        self.take_settings(caller.values.each_ref().map(String::as_str))
    }

    fn take_settings(&mut self, values: [&str; 3]) -> Result<(), MysqlError> {
        for (name, value) in SETTINGS.into_iter().zip(values) {
            if self.variables.system(name) != Some(value) {
                self.variables.set(name, Some(&Value::from(value)))?;
            }
        }
        Ok(())
    }

    /// Gives a trigger or a function a history of its own, until [`Self::resume_history`].
    pub(crate) fn branch_history(&mut self) -> CallerHistory {
        let own = self.history.for_program();
        CallerHistory {
            history: std::mem::replace(&mut self.history, own),
            staged: self.user_variables.replace_staged(BTreeMap::new()),
        }
    }

    pub(crate) fn resume_history(&mut self, caller: CallerHistory) {
        self.history = caller.history;
        self.user_variables.replace_staged(caller.staged);
    }

    /// Returns the time at which `sql.statement_timeout` ends what begins now.
    pub(crate) fn deadline_from_now(&self) -> Option<Instant> {
        let limit = self.server.front.engine.get()?.options().statement_time_max;
        Instant::now()
            .checked_add(limit)
            .filter(|_| !limit.is_zero())
    }

    pub(crate) fn renew_program_deadline(&mut self) {
        self.program_deadline = self.deadline_from_now();
    }

    /// Fails once a program has run for `sql.statement_timeout` without completing a statement.
    pub(crate) fn check_program_deadline(&self) -> Result<(), MysqlError> {
        if self.program_deadline.is_none_or(|it| Instant::now() < it) {
            return Ok(());
        }
        self.activity.note_interruption(Some(Cause::TimeLimit));
        Err(self.refusal(&WireError::new(
            ErrorCode::Interrupt,
            "a stored program has reached sql.statement_timeout",
        )))
    }
}
