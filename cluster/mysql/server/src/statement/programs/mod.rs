//! Runs the bodies of stored programs in a session, with the rights of its client.
//!
//! Each leaf is answered like a client's statement, but is not routed: a program stays in its database. Only a leaf is
//! ever tried again, never a CALL.

mod assigning;
mod call;
mod dynamic;
mod entering;
mod operations;
mod select_into;

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Table};
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Machine, compile_command};
use tidegate_mysql_schema::program::Program;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::words::each_word;

use super::{Boxed, Execution};
use crate::environment::Environment;
use crate::error::lost;
use crate::session::Session;
use crate::transaction::Transaction;

/// Runs the operations of one body.
pub(super) struct Interpreter<'s> {
    session: &'s mut Session,
    transaction: &'s mut Transaction,
    environment: &'s Environment,
}

impl<'s> Interpreter<'s> {
    pub fn new(
        session: &'s mut Session,
        transaction: &'s mut Transaction,
        environment: &'s Environment,
    ) -> Self {
        Self {
            session,
            transaction,
            environment,
        }
    }

    /// Returns a new execution for the body's next statement.
    fn execution(&mut self) -> Execution<'_> {
        Execution::new(self.session, self.transaction, self.environment)
    }
}

impl Execution<'_> {
    /// Answers a statement for which `Statement::is_procedural` is true.
    pub(super) fn answer_procedural<'a>(
        &'a mut self,
        statement: &'a Statement,
        given: &'a [Value],
    ) -> Boxed<'a, Answer> {
        Box::pin(async move {
            let verb = each_word(&statement.shape).next();
            if verb.is_some_and(|verb| {
                ["PREPARE", "EXECUTE", "DEALLOCATE", "DROP"]
                    .iter()
                    .any(|it| verb.is(it))
            }) {
                return self.answer_dynamic(&statement.shape).await;
            }
            if self.transaction.is_lost() {
                return Err(lost());
            }
            let body = compile_command(&statement.shape)?;
            self.interpreter().renew_deadline();
            let mut machine = Machine::new(&body, given.to_vec());
            self.interpreter().interpret(&mut machine).await?;
            self.session.history_mut().row_count = self.session.history().row_count.max(0);
            Ok(Answer::Done {
                changes: self.session.history().row_count.cast_unsigned(),
                last_id: 0,
            })
        })
    }
}

impl Interpreter<'_> {
    /// Runs a trigger for one row. OLD and NEW have a value for each visible column, as it is stored.
    pub(super) fn run_trigger<'a>(
        &'a mut self,
        program: &'a Arc<Program>,
        table: &'a Table,
        old: Option<&'a [Value]>,
        new: Option<&'a mut [Value]>,
    ) -> Boxed<'a, ()> {
        Box::pin(async move {
            let body = self.session.body_of(program, Some(table))?;
            let (old, new) = (old.unwrap_or_default(), new.unwrap_or_default());
            let mut machine = Machine::new(&body, Vec::new());
            for field in &body.fields {
                let row = if field.is_new { &*new } else { old };
                machine.values[field.local] = row.get(field.column).cloned().unwrap_or(Value::Null);
            }
            self.run_within_statement(program, &mut machine).await?;
            for field in body.fields.iter().filter(|it| it.is_new) {
                if let Some(value) = new.get_mut(field.column) {
                    std::mem::swap(value, &mut machine.values[field.local]);
                }
            }
            Ok(())
        })
    }

    /// Runs a function. Its arguments and its result are as variables of their types store them.
    pub(super) fn run_function<'a>(
        &'a mut self,
        program: &'a Arc<Program>,
        arguments: Vec<Value>,
    ) -> Boxed<'a, Value> {
        Box::pin(async move {
            let body = self.session.body_of(program, None)?;
            let result = self
                .run_within_statement(program, &mut Machine::new(&body, arguments))
                .await?;
            result.ok_or_else(|| {
                MysqlError::of(
                    errors::SP_NORETURNEND,
                    format!("FUNCTION {} ended without RETURN", program.name),
                )
            })
        })
    }
}
