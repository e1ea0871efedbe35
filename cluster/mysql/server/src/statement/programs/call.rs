//! CALL: its procedure, its parameters and its result sets.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;
use tidegate_mysql_programs::{Body, Call, Expression, Machine};
use tidegate_mysql_schema::declared::Fitting;
use tidegate_mysql_schema::program::{Kind, Mode, Program, unknown};
use tidegate_mysql_wire::login::can;
use tidegate_mysql_wire::reply::{Answer, status};
use tidegate_mysql_wire::value::column;

use super::Interpreter;
use crate::statement_memory::cover;

/// The most result sets of one CALL.
const RESULTS_MAX: usize = 10_000;

impl Interpreter<'_> {
    pub(super) async fn call_procedure(
        &mut self,
        caller: &mut Machine<'_>,
        call: &Call,
    ) -> Result<(), MysqlError> {
        let program = self.find_procedure(call).await?;
        check_arguments(&program, call, self.environment.own_database(self.session))?;
        let body = self.session.body_of(&program, None)?;
        let (of_caller, called, compiled) = (&*caller, &*program, &*body);
        let values = self
            .execution()
            .perform(true, move |this| {
                Box::pin(async move {
                    this.interpreter()
                        .argument_values(of_caller, call, called, compiled)
                        .await
                })
            })
            .await?;
        let mut callee = Machine::new(&body, values);
        self.session.history_mut().row_count = 0;
        self.run_program(&program, &mut callee).await?;
        let (mut columns, mut row) = (Vec::new(), Vec::new());
        for (at, argument) in call.arguments.iter().enumerate() {
            if program.parameters[at].mode == Mode::In {
                continue;
            }
            let value = Expression::of_local(at, &body.locals[at]);
            if let Some(target) = &argument.target {
                self.assign_expression(caller, target, &value, Some(&callee))
                    .await?;
            } else {
                let (cell, kind) = self
                    .scalar_leaf(&value.leaf.statement, &callee.given(&value.leaf))
                    .await?;
                columns.push(column(body.locals[at].column.name.as_str(), kind));
                row.push(cell);
            }
        }
        if row.is_empty() || self.session.client().can & can::PS_MULTI_RESULTS == 0 {
            return Ok(());
        }
        self.keep_result(
            Answer::Rows {
                columns,
                rows: vec![row],
            },
            status::OUT_PARAMETERS,
        )
    }

    async fn argument_values(
        &mut self,
        caller: &Machine<'_>,
        call: &Call,
        program: &Program,
        body: &Body,
    ) -> Result<Vec<Value>, MysqlError> {
        let mut values = Vec::new();
        for (at, argument) in call.arguments.iter().enumerate() {
            let value = match program.parameters[at].mode {
                Mode::Out => Value::Null,
                _ => {
                    self.typed_value(
                        caller,
                        &argument.value,
                        &body.locals[at],
                        Fitting::Assignment,
                    )
                    .await?
                }
            };
            values.push(value);
        }
        Ok(values)
    }

    async fn find_procedure(&mut self, call: &Call) -> Result<Arc<Program>, MysqlError> {
        if let Some(named) = &call.database
            && !self.session.root().proper_name(named).eq_ignore_ascii_case(
                self.session
                    .root()
                    .proper_name(self.environment.own_database(self.session)),
            )
        {
            return Err(MysqlError::unsupported(&format!(
                "a procedure of another database (`{named:.64}`)"
            )));
        }
        let definitions = Box::pin(self.execution().definitions_for_call(&call.name)).await?;
        let found = definitions.program(Kind::Procedure, &call.name).cloned();
        found.ok_or_else(|| {
            unknown(
                Kind::Procedure,
                self.environment.own_database(self.session),
                &call.name,
            )
        })
    }

    /// Keeps the rows of an answer, if it has any, until the CALL ends.
    pub(super) fn keep_result(&mut self, answer: Answer, flags: u16) -> Result<(), MysqlError> {
        drop(self.transaction.take_result_memory());
        let Answer::Rows { rows, .. } = &answer else {
            return Ok(());
        };
        if self.environment.within().is_some()
            || self.session.client().can & (can::MULTI_RESULTS | can::MULTI_STATEMENTS) == 0
        {
            return Err(MysqlError::of(
                errors::SP_BADSELECT,
                "This stored program can't return a result set in the given context",
            ));
        }
        if self.session.history().results.len() >= RESULTS_MAX {
            return Err(MysqlError::unsupported(&format!(
                "over {RESULTS_MAX} result sets of one CALL"
            )));
        }
        let mut memory = Reservation::default();
        cover(&mut memory, rows.iter().flatten())?;
        self.session
            .history_mut()
            .results
            .push((answer, flags, memory));
        Ok(())
    }
}

fn check_arguments(program: &Program, call: &Call, database: &str) -> Result<(), MysqlError> {
    let (name, expected, found) = (
        &program.name,
        program.parameters.len(),
        call.arguments.len(),
    );
    if expected != found {
        let message = format!(
            "Incorrect number of arguments for PROCEDURE {database}.{name}; expected {expected}, got {found}"
        );
        return Err(MysqlError::of(errors::SP_WRONG_NO_OF_ARGS, message));
    }
    let mut pairs = program.parameters.iter().zip(&call.arguments);
    match pairs.position(|(parameter, it)| {
        parameter.mode != Mode::In && it.target.is_none() && !it.is_bound
    }) {
        None => Ok(()),
        Some(at) => {
            let message = format!(
                "OUT or INOUT argument {} for routine {database}.{name} is not a variable or NEW pseudo-variable in BEFORE trigger",
                at + 1
            );
            Err(MysqlError::of(errors::SP_NOT_VAR_ARG, message))
        }
    }
}
