//! What a session puts aside while a program runs, and what ends a program from outside.

use std::collections::BTreeMap;
use std::mem::{replace, take};
use std::sync::Arc;
use std::time::Instant;

use tidegate_engine::{Cause, Value};
use tidegate_front::error::WireError;
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Body, Machine};
use tidegate_mysql_schema::program::{Kind, Program};

use crate::error::{closing, interrupted};
use crate::session::Session;
use crate::transaction::lost;

/// The most programs that run inside each other.
const DEPTH_MAX: usize = 16;
/// A program runs with its own values of these variables.
const SETTINGS: [&str; 3] = ["sql_mode", "collation_connection", "character_set_client"];

impl Session {
    /// Returns the compiled body of a program. A trigger needs its table.
    pub(crate) fn body_of(
        &self,
        program: &Arc<Program>,
        table: Option<&Table>,
    ) -> Result<Arc<Body>, MysqlError> {
        self.server.bodies.get(program, table)
    }

    pub(crate) fn program_depth(&self) -> usize {
        self.programs.running.len()
    }

    /// Fails if the running statement was killed or has reached its time limit. What cleans up after it can then run.
    pub(crate) fn check_stop(&self) -> Result<(), MysqlError> {
        match self.activity.take_due_stop() {
            Some(why) => Err(self.refusal(&WireError::new("SQLITE_INTERRUPT", why))),
            None if self.activity.is_terminated() => Err(interrupted("its session was killed")),
            None => self.check_write_time(),
        }
    }

    /// Fails if the running program must end.
    pub(super) fn check_program(&self) -> Result<(), MysqlError> {
        self.check_stop()?;
        if self
            .programs
            .deadline
            .is_some_and(|it| it <= Instant::now())
        {
            self.activity.note_interruption(Some(Cause::TimeLimit));
            return Err(self.refusal(&WireError::new(
                "SQLITE_INTERRUPT",
                "a stored program has reached sql.statement_timeout",
            )));
        }
        match self.programs.within().is_none() && self.server.front.stopping.is_cancelled() {
            true => Err(closing("the earlier statements of this CALL have run")),
            false => Ok(()),
        }
    }

    /// Starts the time limit again, except inside a trigger or a function.
    pub(super) fn renew_deadline(&mut self) {
        if self.programs.within().is_none() {
            let limit = self
                .server
                .front
                .engine
                .get()
                .map(|it| it.options().statement_time_max);
            self.programs.deadline = limit
                .filter(|it| !it.is_zero())
                .and_then(|it| Instant::now().checked_add(it));
        }
    }

    /// Runs a trigger or a function, and leaves the state of the calling statement as it was.
    pub(super) async fn run_within_statement(
        &mut self,
        program: &Arc<Program>,
        machine: &mut Machine<'_>,
    ) -> Result<Option<Value>, MysqlError> {
        let memory = self.take_result_memory();
        let counts = (
            self.last_id,
            self.row_count,
            self.found_rows,
            self.empty_page.take(),
        );
        let planning = (
            self.variant,
            self.wording.take(),
            self.schema_read_at.take(),
            self.own_lock_wait,
        );
        let flags = (
            self.is_for_client,
            self.is_for_variables,
            take(&mut self.may_stream),
            self.is_half_way,
        );
        let kept = (
            take(&mut self.assigned),
            take(&mut self.diagnostics),
            take(&mut self.restoring),
        );
        let variables = take(&mut self.programs.variables);
        let staged = self.user_variables.replace_staged(BTreeMap::new());
        let result = match self.run_program(program, machine).await {
            // A handler has caught the error that ended the transaction, and the caller's next write would commit.
            Ok(_) if self.lost.is_some() => Err(lost()),
            result => result,
        };
        self.user_variables.replace_staged(staged);
        self.programs.variables = variables;
        (
            self.last_id,
            self.row_count,
            self.found_rows,
            self.empty_page,
        ) = counts;
        (
            self.variant,
            self.wording,
            self.schema_read_at,
            self.own_lock_wait,
        ) = planning;
        (
            self.is_for_client,
            self.is_for_variables,
            self.may_stream,
            self.is_half_way,
        ) = flags;
        (self.assigned, self.diagnostics, self.restoring) = kept;
        self.shared_memory.merge(memory);
        result
    }

    /// Runs a body with its program's settings, and with its database as the selected one.
    pub(super) async fn run_program(
        &mut self,
        program: &Arc<Program>,
        machine: &mut Machine<'_>,
    ) -> Result<Option<Value>, MysqlError> {
        self.check_nesting(program)?;
        if let Some(load) = &self.programs.load {
            load.check(machine.body)?;
        }
        if let Some(kind) = self.programs.within() {
            machine.body.check_within(kind)?;
        }
        self.renew_deadline();
        let settings =
            SETTINGS.map(|name| self.variables.system(name).unwrap_or_default().to_owned());
        let (surroundings, enforces_grouping) =
            (self.selection.surroundings.clone(), self.enforces_grouping);
        let own = Some(self.own_database().to_owned());
        if let Some(others) = &mut self.selection.surroundings
            && others.selected != own
        {
            Arc::make_mut(others).selected.clone_from(&own);
        }
        let database = replace(&mut self.database, own);
        self.programs.running.push(program.clone());
        let of_callers = self.programs.handles_errors;
        self.programs.handles_errors =
            of_callers || (self.programs.within().is_some() && machine.body.handles_errors());
        let result = match self.take_settings([
            program.sql_mode.as_str(),
            program.collation.as_str(),
            "utf8mb4",
        ]) {
            Ok(()) => {
                self.enforces_grouping &= self.variables.modes().only_full_group_by;
                self.interpret(machine).await
            }
            Err(error) => Err(error),
        };
        self.programs.running.pop();
        self.programs.handles_errors = of_callers;
        (
            self.database,
            self.selection.surroundings,
            self.enforces_grouping,
        ) = (database, surroundings, enforces_grouping);
        self.take_settings(settings.each_ref().map(String::as_str))?;
        result
    }

    /// Returns what the running statement calls its database.
    pub(super) fn own_database(&self) -> &str {
        match &self.selection.surroundings {
            Some(others) => &others.own,
            None => &self.server.config.database,
        }
    }

    fn take_settings(&mut self, values: [&str; 3]) -> Result<(), MysqlError> {
        for (name, value) in SETTINGS.into_iter().zip(values) {
            if self.variables.system(name) != Some(value) {
                self.variables.set(name, Some(&Value::from(value)))?;
            }
        }
        Ok(())
    }

    fn check_nesting(&self, program: &Program) -> Result<(), MysqlError> {
        let is_running = self
            .programs
            .running
            .iter()
            .any(|it| it.kind == program.kind && it.name == program.name);
        match program.kind {
            Kind::Procedure if is_running => {
                let message = format!(
                    "Recursive limit 0 was exceeded for routine {} (use a loop or WITH RECURSIVE)",
                    program.name
                );
                Err(MysqlError::of(errors::SP_RECURSION_LIMIT, message))
            }
            _ if is_running => Err(MysqlError::of(
                errors::SP_NO_RECURSION,
                "Recursive stored functions and triggers are not allowed.",
            )),
            _ if self.program_depth() >= DEPTH_MAX => Err(MysqlError::unsupported(&format!(
                "stored programs that are nested over {DEPTH_MAX} deep"
            ))),
            _ => Ok(()),
        }
    }
}
