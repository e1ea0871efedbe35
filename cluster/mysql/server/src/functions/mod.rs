//! Runs a query that calls stored functions.
//!
//! The engine cannot call this server. So a step fails with the calls whose results it lacks, and runs again once they
//! are known. Only its last round gives rows, warnings and variables.

mod deferring;
mod reach;
mod spans;

use std::collections::HashMap;

use tidegate_engine::locking::Isolation;
use tidegate_engine::{ResultSet, Value};
use tidegate_mysql_dialect::{Definitions, MysqlError, Outline, Step, Translation};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::stored::{Call, Results, Stop, calls_in};
use tidegate_mysql_schema::declared::RESULTS;
use tidegate_mysql_schema::program::{Kind, unknown};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::Begin;

use crate::error::{ends_connection, ends_transaction, is_interrupted};
use crate::function_results::{Calls, Usage};
use crate::locks::is_locking;
use crate::planning::Schema;
use crate::program_state::Span;
use crate::reading::Reading;
use crate::run::{CONCURRENT_TRIES, Frame};
use crate::session::Session;
use crate::transaction::lost;
use deferring::deferred_forms;
use reach::Reach;

/// What holds a query and the statements of its functions together.
enum Bracket {
    Nothing,
    Frame(Frame),
    /// A snapshot stands in for this READ COMMITTED transaction, which has not written yet.
    Snapshot(Box<Reading>),
}

/// Returns true for a step that needs the results of stored functions.
pub(crate) fn calls_functions(step: &Step) -> bool {
    step.parameters.first() == Some(&RESULTS) && !step.explains()
}

impl Session {
    /// Takes the steps of such a query.
    pub(crate) async fn take_with_functions(
        &mut self,
        made: &Translation,
        steps: &[Step],
        given: &[Value],
        schema: &Schema,
    ) -> Result<Answer, MysqlError> {
        // A SET gets here in a lost transaction, which the end of a bracket would forget.
        if self.lost.is_some() {
            return Err(lost());
        }
        let (mut calls, reach) = self.calls_of(steps, &schema.definitions)?;
        let reads = reach.reads || !made.outline.reads_no_table;
        // A locking read has a frame of its own.
        let bracket = match reach.writes || (reads && !steps.iter().any(is_locking)) {
            true => self.open_bracket(reach.writes).await?,
            false => Bracket::Nothing,
        };
        let sees_commits =
            self.is_in_concurrent_transaction() && self.transaction.reading.is_none();
        if sees_commits && reach.reads && !reach.has_effects && self.programs.within().is_none() {
            calls.unconfirmed = Some(Vec::new());
        }
        // Rows that have been sent could not be taken back.
        let is_for_client = std::mem::take(&mut self.is_for_client);
        self.stored_calls = Some(calls);
        let answer = self.take(made, given, schema.read_at).await;
        (self.stored_calls, self.is_for_client) = (None, is_for_client);
        let keeps = answer.as_ref().err().is_none_or(|error| {
            matches!(bracket, Bracket::Frame(Frame::Savepoint))
                && self.leaves_undoing_to_caller(error)
        });
        let closed = self.close_bracket(bracket, keeps).await;
        answer.and_then(|answer| closed.map(|()| answer))
    }

    /// What a step of a write needs for its calls, if it has any.
    pub(crate) fn calls_of_step(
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
        let reach = Reach::of(self, functions.values().cloned().collect(), definitions)?;
        if reach.has_effects && !are_single {
            return Err(MysqlError::unsupported(
                "a stored function with effects or random values in a query with tables or subqueries (assign its \
                 result to a variable first)",
            ));
        }
        let mut assigned = self.programs.variables.assigned.iter();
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
            memory: self.server.front.bodies.retained(),
        };
        Ok((Box::new(calls), reach))
    }

    async fn open_bracket(&mut self, writes: bool) -> Result<Bracket, MysqlError> {
        self.begin_implicitly().await?;
        self.pass_on_foreign_keys().await?;
        // In such a session the function's own write is refused.
        let writes = writes && !self.is_read_only() && self.read_lock.is_none();
        if writes {
            self.begin_writing().await?;
            if self.programs.span == Span::Wanted && self.programs.within().is_none() {
                self.open_span().await?;
            }
        }
        match (self.is_in_transaction(), writes) {
            (true, false) if self.transaction.reading.is_some() && !self.reads_repeatably() => {
                let memory = self.server.front.bodies.retained();
                let own = self
                    .transaction
                    .reading
                    .replace(Reading::new(Isolation::ReadCommitted, memory));
                return Ok(own
                    .map(Box::new)
                    .map_or(Bracket::Nothing, Bracket::Snapshot));
            }
            (true, false) => return Ok(Bracket::Nothing),
            (true, true) => {
                self.open_frame(Frame::Savepoint).await?;
                return Ok(Bracket::Frame(Frame::Savepoint));
            }
            (false, true) => self.open_frame(Frame::Transaction).await?,
            (false, false) => self.begin(Begin::Read).await?,
        }
        Ok(Bracket::Frame(Frame::Transaction))
    }

    async fn close_bracket(&mut self, bracket: Bracket, keeps: bool) -> Result<(), MysqlError> {
        match bracket {
            Bracket::Nothing => Ok(()),
            Bracket::Snapshot(own) => {
                self.forget_transaction().await;
                self.note_new_snapshot();
                self.transaction.reading = self.lost.is_none().then_some(*own);
                Ok(())
            }
            Bracket::Frame(frame) => self.close_frame(frame, keeps).await,
        }
    }

    /// Runs the text of a step until it lacks no result.
    pub(crate) async fn in_rounds(
        &mut self,
        sql: &str,
        mut values: Vec<Value>,
        outline: &Outline,
    ) -> Result<ResultSet, MysqlError> {
        let Some(mut calls) = self.stored_calls.take() else {
            return Err(MysqlError::unsupported(
                "a stored function in this statement",
            ));
        };
        let mut ran = self.rounds(sql, &mut values, outline, &mut calls).await;
        let has_failed_call = ran.as_ref().is_err_and(|it| calls.failures.contains(it));
        if has_failed_call && self.lost.is_none() {
            for form in deferred_forms(sql, &calls) {
                let again = self.rounds(&form, &mut values, outline, &mut calls).await;
                if self.lost.is_some() || again.as_ref().err().is_none_or(is_final) {
                    ran = again;
                    break;
                }
            }
        }
        self.stored_calls = Some(calls);
        ran
    }

    async fn rounds(
        &mut self,
        sql: &str,
        values: &mut [Value],
        outline: &Outline,
        calls: &mut Calls,
    ) -> Result<ResultSet, MysqlError> {
        let mut tries = 0;
        while tries < CONCURRENT_TRIES {
            calls.usage.add_round()?;
            if calls.are_single && calls.usage.calls > 0 {
                // The statement must not be planned again, since it would repeat the effects of its calls.
                self.schema_read_at = None;
            }
            values[0] = calls.results.parameter();
            // A snapshot can end at any time, and is then replaced.
            let has_snapshot = !outline.reads_no_table || self.has_engine_transaction();
            let ran = match self.reads_repeatably() && has_snapshot {
                true => self.read_repeatably(sql, values.to_vec()).await,
                false => self.execute(sql, values.to_vec(), true).await,
            };
            let Err(error) = &ran else {
                if self.confirm_calls(calls).await? {
                    return ran;
                }
                drop(self.take_result_memory());
                calls.clear();
                tries += 1;
                continue;
            };
            match Stop::read(&error.message) {
                Some(Stop::Asks(asked)) => {
                    for call in asked {
                        self.answer_call(call, calls).await?;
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
    async fn confirm_calls(&mut self, calls: &mut Calls) -> Result<bool, MysqlError> {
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
            match self.run_function(&program, arguments).await {
                Ok(value) if value == before => {}
                Err(error) if self.lost.is_some() || is_final(&error) => return Err(error),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    async fn answer_call(&mut self, mut call: Call, calls: &mut Calls) -> Result<(), MysqlError> {
        self.check_stop()?;
        let Some(program) = calls.functions.get(&call.name).cloned() else {
            return Err(unknown(
                Kind::Function,
                &self.server.config.database,
                &call.name,
            ));
        };
        let used = &self.programs.variables;
        let watched = used
            .read_late
            .union(&used.assigned)
            .filter(|_| calls.are_single);
        let before: Vec<_> = watched
            .map(|name| (name.clone(), self.user_variables.get(name)))
            .collect();
        let result = self.run_function(&program, call.arguments.clone()).await;
        if let (Ok(value), Some(all)) = (&result, &mut calls.unconfirmed) {
            all.push((program, std::mem::take(&mut call.arguments), value.clone()));
        }
        for (name, value) in before {
            if result.is_ok() && self.user_variables.get(&name) != value {
                return Err(shared_variable(&name));
            }
        }
        match result {
            Err(error) if calls.are_single || self.lost.is_some() || is_final(&error) => Err(error),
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
