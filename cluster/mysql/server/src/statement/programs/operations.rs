//! Carries out the operations that a machine hands out, and gives it what they raise.

use std::collections::HashMap;
use std::mem::take;

use tidegate_engine::Value;
use tidegate_engine::memory::Reservation;
use tidegate_mysql_dialect::{Column, MysqlError};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::errors::Code;
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_programs::{Condition, Expression, Item, Machine, Operation, Signal, Target};
use tidegate_mysql_schema::declared::Fitting;
use tidegate_mysql_wire::value::kind_of;
use tidegate_mysql_wire::variables::text_of;

use super::Interpreter;
use crate::statement::Boxed;
use crate::statement_memory::cover;

pub(super) const NO_DATA: &str = "No data - zero rows fetched, selected, or processed";

/// An open cursor has all rows of its query.
struct Cursor {
    columns: Vec<Column>,
    rows: std::vec::IntoIter<Vec<Value>>,
    _memory: Reservation,
}

type Cursors = HashMap<usize, Cursor>;

impl Interpreter<'_> {
    /// Runs a body to its end, and returns the value of its RETURN. The warnings of its last statement stay raised.
    pub(super) fn interpret<'a>(
        &'a mut self,
        machine: &'a mut Machine<'_>,
    ) -> Boxed<'a, Option<Value>> {
        Box::pin(async move {
            let (mut cursors, mut memory) = (Cursors::new(), Reservation::default());
            let mut left = take(&mut self.session.history_mut().diagnostics.raised);
            while let Some(operation) = machine.advance() {
                // The connection notices meanwhile whether its client has gone.
                tokio::task::coop::consume_budget().await;
                self.check_program()?;
                self.environment
                    .stay_busy(self.session, self.transaction)
                    .await?;
                cover(&mut memory, machine.values.iter())?;
                // These two may commit, so only their parts have spans.
                let needs_span = !matches!(operation, Operation::Run(_) | Operation::Call(_));
                let (running, open) = (&mut *machine, &mut cursors);
                let done = self
                    .execution()
                    .perform(needs_span, move |this| {
                        Box::pin(async move {
                            this.interpreter().operate(running, open, operation).await
                        })
                    })
                    .await;
                let error = match done {
                    Ok(Some(result)) => return Ok(Some(result)),
                    done => done.err(),
                };
                let is_statement = matches!(
                    operation,
                    Operation::Run(_)
                        | Operation::Select(..)
                        | Operation::Open(_)
                        | Operation::Call(_)
                );
                if !is_statement
                    && error.is_none()
                    && self.session.history().diagnostics.raised.count == 0
                {
                    // As in MySQL 8, the caller's handlers see no warning that a later statement has followed.
                    if !matches!(
                        operation,
                        Operation::Jump(_) | Operation::Resume | Operation::Diagnostics { .. }
                    ) {
                        left = Warnings::default();
                    }
                    continue;
                }
                if is_statement {
                    self.renew_deadline();
                }
                left.clone_from(&self.session.history().diagnostics.raised);
                self.session.conclude(error.as_ref());
                if error.is_some() {
                    self.session.history_mut().row_count = -1;
                }
                if machine.raise(conditions(&left, error.clone())) {
                    left = Warnings::default();
                } else if let Some(error) = error {
                    return Err(error);
                }
            }
            self.session.history_mut().diagnostics.raised = left;
            Ok(None)
        })
    }

    async fn operate(
        &mut self,
        machine: &mut Machine<'_>,
        cursors: &mut Cursors,
        operation: &Operation,
    ) -> Result<Option<Value>, MysqlError> {
        match operation {
            Operation::Run(leaf) => {
                let answer = self
                    .run_leaf(&leaf.statement, &machine.given(leaf), false)
                    .await?;
                self.keep_result(answer, 0)?;
            }
            Operation::Set(target, value) => {
                self.assign_expression(machine, target, value, None).await?;
                if matches!(target, Target::User(_)) {
                    self.session.history_mut().row_count = 0;
                }
            }
            Operation::Select(query, targets) => {
                self.select_into(machine, query, targets).await?;
            }
            Operation::Jump(to) => machine.jump(*to),
            Operation::Branch { test, ways, end } => {
                let way = self.untyped_value(machine, test).await?.value.as_integer();
                machine.jump(*way.and_then(|it| ways.get(it as usize)).unwrap_or(end));
            }
            Operation::Declare(at) => drop(cursors.remove(at)),
            Operation::Open(at) if cursors.contains_key(at) => {
                return Err(MysqlError::of(
                    errors::SP_CURSOR_ALREADY_OPEN,
                    "Cursor is already open",
                ));
            }
            Operation::Open(at) => {
                let query = &machine.body.cursors[*at];
                let (columns, rows) = self
                    .query_leaf(&query.statement, &machine.given(query))
                    .await?;
                let mut memory = Reservation::default();
                cover(&mut memory, rows.iter().flatten())?;
                cursors.insert(
                    *at,
                    Cursor {
                        columns,
                        rows: rows.into_iter(),
                        _memory: memory,
                    },
                );
            }
            Operation::Fetch(at, targets) => {
                let cursor = cursors.get_mut(at).ok_or_else(not_open)?;
                if cursor.columns.len() != targets.len() {
                    return Err(MysqlError::of(
                        errors::SP_WRONG_NO_OF_FETCH_ARGS,
                        "Incorrect number of FETCH variables",
                    ));
                }
                let row = cursor
                    .rows
                    .next()
                    .ok_or_else(|| MysqlError::of(errors::SP_FETCH_NO_DATA, NO_DATA))?;
                self.assign_cells(machine, targets, row, &cursor.columns)
                    .await?;
            }
            Operation::Close(at) => drop(cursors.remove(at).ok_or_else(not_open)?),
            Operation::Signal(signal) => self.signal(machine, signal).await?,
            Operation::Diagnostics {
                is_stacked,
                number,
                items,
            } => {
                self.get_diagnostics(machine, *is_stacked, number.as_ref(), items)
                    .await?
            }
            Operation::Call(call) => Box::pin(self.call_procedure(machine, call)).await?,
            Operation::Return(at, value) => {
                let result = &machine.body.locals[*at];
                return self
                    .typed_value(machine, value, result, Fitting::Write)
                    .await
                    .map(Some);
            }
            Operation::Resume => machine.resume(),
            Operation::Fail(error) => return Err(error.clone()),
        }
        Ok(None)
    }

    pub(super) async fn assign_cells(
        &mut self,
        machine: &mut Machine<'_>,
        targets: &[Target],
        row: Vec<Value>,
        columns: &[Column],
    ) -> Result<(), MysqlError> {
        for ((target, value), column) in targets.iter().zip(row).zip(columns) {
            self.assign_cell(machine, target, value, column.kind)
                .await?;
        }
        Ok(())
    }

    async fn item_value(
        &mut self,
        machine: &Machine<'_>,
        item: Option<&Expression>,
    ) -> Result<Option<Value>, MysqlError> {
        let Some(expression) = item else {
            return Ok(None);
        };
        let value = self.untyped_value(machine, expression).await?;
        Ok(Some(value.digits.map_or(value.value, Value::Text)))
    }

    async fn signal(&mut self, machine: &Machine<'_>, signal: &Signal) -> Result<(), MysqlError> {
        let number = self.item_value(machine, signal.number.as_ref()).await?;
        let message = self.item_value(machine, signal.message.as_ref()).await?;
        let Condition { error, level } = machine.signalled(signal, number, message)?;
        let Some(level) = level else {
            return Err(error);
        };
        let code = Code::signalled(error.number, error.state);
        self.session
            .history_mut()
            .diagnostics
            .raised
            .push(level, code, || error.message);
        self.session.history_mut().row_count = 0;
        Ok(())
    }

    async fn get_diagnostics(
        &mut self,
        machine: &mut Machine<'_>,
        is_stacked: bool,
        number: Option<&Expression>,
        items: &[(Target, Item)],
    ) -> Result<(), MysqlError> {
        let all = match machine.caught() {
            _ if !is_stacked => machine.conditions.clone(),
            Some(caught) => vec![caught.clone()],
            None => {
                return Err(MysqlError::of(
                    errors::GET_STACKED_DA_WITHOUT_ACTIVE_HANDLER,
                    "GET STACKED DIAGNOSTICS when handler not active",
                ));
            }
        };
        let number = self.item_value(machine, number).await?;
        let chosen =
            number.and_then(|it| all.get(text_of(&it).parse::<usize>().ok()?.checked_sub(1)?));
        for (target, item) in items {
            let value = match (item, chosen) {
                (Item::Count, _) => Value::Integer(all.len() as i64),
                (Item::Rows, _) => Value::Integer(self.session.history().row_count),
                (Item::Number, Some(it)) => Value::Integer(it.error.number.into()),
                (Item::State, Some(it)) => Value::from(it.error.state),
                (Item::Message, Some(it)) => Value::from(it.error.message.as_str()),
                (_, None) => {
                    self.session.history_mut().diagnostics.warn(
                        errors::DA_INVALID_CONDITION_NUMBER,
                        "Invalid condition number",
                    );
                    break;
                }
            };
            let kind = kind_of([&value].into_iter());
            self.assign_cell(machine, target, value, kind).await?;
        }
        Ok(())
    }
}

fn conditions(warnings: &Warnings, error: Option<MysqlError>) -> Vec<Condition> {
    let warnings = warnings
        .kept
        .iter()
        .map(|(level, code, message)| Condition {
            error: MysqlError::of(*code, message.as_str()),
            level: Some(*level),
        });
    warnings
        .chain(error.map(|error| Condition { error, level: None }))
        .collect()
}

fn not_open() -> MysqlError {
    MysqlError::of(errors::SP_CURSOR_NOT_OPEN, "Cursor is not open")
}
