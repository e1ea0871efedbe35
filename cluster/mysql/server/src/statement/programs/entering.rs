//! How a program begins and ends, and what ends it from outside.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_programs::Machine;
use tidegate_mysql_schema::program::Program;

use super::Interpreter;
use crate::error::{closing, lost};

impl Interpreter<'_> {
    /// Fails if the running program must end.
    pub(super) fn check_program(&self) -> Result<(), MysqlError> {
        self.environment.check_stop(self.session)?;
        self.session.check_program_deadline()?;
        match self.environment.within().is_none()
            && self.session.server().front.stopping.is_cancelled()
        {
            true => Err(closing("the earlier statements of this CALL have run")),
            false => Ok(()),
        }
    }

    /// Starts the time limit again, except inside a trigger or a function.
    pub(super) fn renew_deadline(&mut self) {
        if self.environment.within().is_none() {
            self.session.renew_program_deadline();
        }
    }

    /// Runs a trigger or a function, whose counts and warnings its caller does not see.
    pub(super) async fn run_within_statement(
        &mut self,
        program: &Arc<Program>,
        machine: &mut Machine<'_>,
    ) -> Result<Option<Value>, MysqlError> {
        let (memory, of_caller) = (
            self.transaction.take_result_memory(),
            self.session.branch_history(),
        );
        let result = self.run_program(program, machine).await;
        self.session.resume_history(of_caller);
        self.transaction.keep_result_memory(memory);
        match result {
            // A handler has caught the error that ended the transaction, and the caller's next write would commit.
            Ok(_) if self.transaction.is_lost() => Err(lost()),
            result => result,
        }
    }

    /// Runs a body with its program's settings, and with its database as the selected one.
    pub(super) async fn run_program(
        &mut self,
        program: &Arc<Program>,
        machine: &mut Machine<'_>,
    ) -> Result<Option<Value>, MysqlError> {
        let environment = self
            .environment
            .in_program(self.session, program, machine.body)?;
        self.renew_deadline();
        let (of_caller, database) = (
            self.session.caller_settings(),
            self.environment.own_database(self.session).to_owned(),
        );
        let result = match self.session.enter_program(program, database) {
            Ok(()) => {
                Interpreter::new(self.session, self.transaction, &environment)
                    .interpret(machine)
                    .await
            }
            Err(error) => Err(error),
        };
        self.session.leave_program(of_caller)?;
        result
    }
}
