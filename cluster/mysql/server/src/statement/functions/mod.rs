//! Runs a query that calls stored functions.
//!
//! The engine cannot call this server. So a step fails with the calls whose results it lacks, and runs again once they
//! are known. Only its last round gives rows, warnings and variables.

mod deferring;
mod reach;

use std::collections::HashMap;

use tidegate_engine::{ResultSet, StatementOptions, Value};
use tidegate_mysql_dialect::{Definitions, MysqlError, Outline, Step, Translation};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::stored::{Call, Results, Stop, calls_in};
use tidegate_mysql_schema::declared::RESULTS;
use tidegate_mysql_schema::program::{Kind, unknown};
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use super::function_results::{Calls, Usage};
use super::programs::Interpreter;
use crate::environment::Environment;
use crate::error::{ends_connection, ends_transaction, is_interrupted, lost};
use crate::locks::is_locking;
use crate::plans::Schema;
use crate::transaction::engine::Request;
use crate::transaction::frames::{Bracket, CONCURRENT_TRIES, Frame};
use deferring::deferred_forms;
use reach::Reach;

/// Returns true for a step that needs the results of stored functions.
pub(crate) fn calls_functions(step: &Step) -> bool {
    step.parameters.first() == Some(&RESULTS) && !step.explains()
}

impl Execution<'_> {
    /// Takes the steps of such a query.
    pub(super) async fn take_with_functions(
        &mut self,
        made: &Translation,
        steps: &[Step],
        given: &[Value],
        schema: &Schema,
    ) -> Result<Answer, MysqlError> {
        // A SET gets here in a lost transaction, which the end of a bracket would forget.
        if self.transaction.is_lost() {
            return Err(lost());
        }
        let (mut calls, reach) = self.calls_of(steps, &schema.definitions)?;
        let reads = reach.reads || !made.outline.reads_no_table;
        // A locking read has a frame of its own.
        let bracket = match reach.writes || (reads && !steps.iter().any(is_locking)) {
            true => {
                self.transaction
                    .open_bracket(
                        self.session,
                        reach.writes,
                        self.environment.depth(),
                        self.environment.within().is_none(),
                    )
                    .await?
            }
            false => Bracket::Nothing,
        };

        if self.transaction.sees_commits()
            && reach.reads
            && !reach.has_effects
            && self.environment.within().is_none()
        {
            calls.unconfirmed = Some(Vec::new());
        }

        self.stored_calls = Some(calls);
        let answer = self.take(made, given, schema.read_at).await;
        self.stored_calls = None;
        let keeps = answer.as_ref().err().is_none_or(|error| {
            matches!(bracket, Bracket::Frame(Frame::Savepoint(_)))
                && self.leaves_undoing_to_caller(error)
        });
        let closed = self
            .transaction
            .close_bracket(self.session, bracket, keeps)
            .await;
        answer.and_then(|answer| closed.map(|()| answer))
    }

    /// What a step of a write needs for its calls, if it has any.
    pub(super) fn calls_of_step(
        &self,
        step: &Step,
        definitions: &Definitions,
    ) -> Result<Option<Box<Calls>>, MysqlError> {
        match calls_functions(step) {
            true => Ok(Some(
                self.calls_of(std::slice::from_ref(step), definitions)?.0,
            )),
            false => Ok(None),
        }
    }

    fn calls_of(
        &self,
        steps: &[Step],
        definitions: &Definitions,
    ) -> Result<(Box<Calls>, Reach), MysqlError> {
        let (mut functions, mut are_single) = (HashMap::new(), true);
        for (name, is_single) in steps.iter().flat_map(|step| calls_in(&step.sql)) {
            if let Some(program) = definitions.program(Kind::Function, &name).cloned() {
                functions.insert(name, program);
                are_single &= is_single;
            }
        }
        let reach = Reach::of(
            self.session,
            functions.values().cloned().collect(),
            definitions,
        )?;
        if reach.has_effects && !are_single {
            return Err(MysqlError::unsupported(
                "a stored function with effects or random values in a query with tables or subqueries (assign its \
                 result to a variable first)",
            ));
        }
        let mut assigned = self.used_variables.assigned.iter();
        if let Some(name) = assigned.find(|it| reach.variables.contains(*it)) {
            return Err(shared_variable(name));
        }
        let calls = Calls {
            functions,
            are_single,
            results: Results::default(),
            usage: Usage::default(),
            unconfirmed: None,
            failures: Vec::new(),
            failure_bytes: 0,
            memory: self.session.server().front.bodies.retained(),
        };
        Ok((Box::new(calls), reach))
    }

    /// Runs the text of a step until it lacks no result.
    pub(super) async fn in_rounds(
        &mut self,
        (sql, options, outline): (&str, &StatementOptions, &Outline),
        mut values: Vec<Value>,
        now_us: i64,
        read_at: Option<u64>,
    ) -> Result<ResultSet, MysqlError> {
        let Some(mut calls) = self.stored_calls.take() else {
            return Err(MysqlError::unsupported(
                "a stored function in this statement",
            ));
        };
        let inner = &self.environment.at_time(now_us);
        let mut ran = self
            .rounds(
                (sql, options, outline),
                &mut values,
                read_at,
                &mut calls,
                inner,
            )
            .await;
        let has_failed_call = ran.as_ref().is_err_and(|it| calls.failures.contains(it));
        if has_failed_call && !self.transaction.is_lost() {
            for form in deferred_forms(sql, &calls) {
                let again = self
                    .rounds(
                        (&form, options, outline),
                        &mut values,
                        read_at,
                        &mut calls,
                        inner,
                    )
                    .await;
                if self.transaction.is_lost() || again.as_ref().err().is_none_or(is_final) {
                    ran = again;
                    break;
                }
            }
        }
        self.stored_calls = Some(calls);
        ran
    }

    /// The functions run in the `inner` environment.
    async fn rounds(
        &mut self,
        (sql, options, outline): (&str, &StatementOptions, &Outline),
        values: &mut [Value],
        read_at: Option<u64>,
        calls: &mut Calls,
        inner: &Environment,
    ) -> Result<ResultSet, MysqlError> {
        let mut tries = 0;
        while tries < CONCURRENT_TRIES {
            calls.usage.add_round()?;
            // The statement must not be planned again once it would repeat the effects of its calls.
            let has_effects = calls.are_single && calls.usage.calls > 0;
            let request = Request {
                options,
                read_at: read_at.filter(|_| !has_effects),
                is_random: outline.is_random,
                ..Request::ROWS
            };
            values[0] = calls.results.parameter();
            // A snapshot can end at any time, and is then replaced.
            let has_snapshot = !outline.reads_no_table || self.transaction.has_engine_transaction();
            let ran = match self.transaction.reads_repeatably() && has_snapshot {
                true => {
                    self.transaction
                        .read_repeatably(self.session, sql, values.to_vec(), request)
                        .await
                }
                false => {
                    self.transaction
                        .execute(self.session, sql, values.to_vec(), request)
                        .await
                }
            };
            let Err(error) = &ran else {
                if self.confirm_calls(calls, inner).await? {
                    return ran;
                }
                drop(self.transaction.take_result_memory());
                calls.clear();
                tries += 1;
                continue;
            };
            match Stop::read(&error.message) {
                Some(Stop::Asks(asked)) => {
                    for call in asked {
                        self.answer_call(call, calls, inner).await?;
                    }
                }
                Some(Stop::Failed(at)) => {
                    return Err(calls.failures.get(at).unwrap_or(error).clone());
                }
                _ => return ran,
            }
        }
        let message = "Deadlock found when trying to get lock; try restarting transaction (others keep changing what \
                       the stored functions of this query read: lock those rows, or run it before the first write)";
        Err(MysqlError::of(errors::LOCK_DEADLOCK, message))
    }

    /// Makes the calls of a query without a snapshot once more. Returns false if a commit has changed a result.
    async fn confirm_calls(
        &mut self,
        calls: &mut Calls,
        inner: &Environment,
    ) -> Result<bool, MysqlError> {
        let answered = calls
            .unconfirmed
            .as_mut()
            .map(std::mem::take)
            .unwrap_or_default();
        // The query combines this result with nothing else.
        if calls.are_single && answered.len() == 1 {
            return Ok(true);
        }
        for (program, arguments, before) in answered {
            let again = Interpreter::new(self.session, self.transaction, inner)
                .run_function(&program, arguments)
                .await;
            match again {
                Ok(value) if value == before => {}
                Err(error) if self.transaction.is_lost() || is_final(&error) => return Err(error),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    async fn answer_call(
        &mut self,
        mut call: Call,
        calls: &mut Calls,
        inner: &Environment,
    ) -> Result<(), MysqlError> {
        self.environment.check_stop(self.session)?;
        let Some(program) = calls.functions.get(&call.name).cloned() else {
            return Err(unknown(
                Kind::Function,
                &self.session.server().config.database,
                &call.name,
            ));
        };
        let used = &self.used_variables;
        let watched = match calls.are_single {
            true => &used.read_late() | &used.assigned,
            false => Default::default(),
        };
        let before: Vec<_> = watched
            .iter()
            .map(|name| (name.clone(), self.session.user_variables().get(name)))
            .collect();
        let result = Interpreter::new(self.session, self.transaction, inner)
            .run_function(&program, call.arguments.clone())
            .await;
        if let (Ok(value), Some(all)) = (&result, &mut calls.unconfirmed) {
            all.push((program, std::mem::take(&mut call.arguments), value.clone()));
        }
        for (name, value) in before {
            if result.is_ok() && self.session.user_variables().get(&name) != value {
                return Err(shared_variable(&name));
            }
        }
        match result {
            Err(error) if calls.are_single || self.transaction.is_lost() || is_final(&error) => {
                Err(error)
            }
            result => calls.add(call, result),
        }
    }
}

fn shared_variable(name: &str) -> MysqlError {
    MysqlError::unsupported(&format!(
        "changing @{name:.64} while a statement and its stored function both use it (call the function in a \
         statement of its own)"
    ))
}

/// Returns true for an error that does not follow from the arguments of a call.
fn is_final(error: &MysqlError) -> bool {
    is_interrupted(error)
        || ends_transaction(error)
        || ends_connection(error)
        || error.is(errors::LOCK_WAIT_TIMEOUT)
}
