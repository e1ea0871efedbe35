//! One inspected statement, and how a thread runs it.
//!
//! Readers, the writer and interactive transactions all run clients' statements through
//! [`run`]: bounded in time, in memory and in the size of the result, and cancelled when nobody waits
//! for the answer.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_sql::ErrorCode;

use crate::activity::{KILLED, TIME_LIMIT};
use crate::adapter::{Bindings, Connection, Row};
use crate::error::{Error, Result};
use crate::functions::report::Report;
use crate::functions::rules::{self, writing_anew};
use crate::functions::stored;
use crate::memory::Reservation;
use crate::result::{Params, ResultSet};
use crate::statement_gate::{KeyedWrite, Kind, SessionValues, Verb};
use crate::statement_options::OnWarning;
use crate::streaming::NO_RESULT_MEMORY;
use crate::supervision::{stop_at, supervise};
use crate::threads::cancel::{Cancel, Reason};
use crate::threads::known::Known;
use crate::threads::plans::{Plans, Text};
use crate::threads::quoted_strings;
use crate::threads::rows::Rows;
use crate::value::Value;

/// How often an idle thread looks whether memory was released, while a read waits for that.
pub(crate) const MEMORY_POLL: Duration = Duration::from_millis(5);
/// A read in a transaction waits this long for memory: its locks may hold up others.
const MEMORY_WAIT_MAX: Duration = Duration::from_secs(2);

/// A statement on its way through the engine.
#[derive(Clone)]
pub(crate) struct Statement {
    /// What the gate found out about it.
    pub(crate) inspected: Arc<Known>,
    /// The text to run, when it differs from the gate's (session values put in).
    pub(crate) rewritten: Option<String>,
    /// It is set if the result is to carry a report.
    pub(crate) report: Option<OnWarning>,
    /// Values of its parameters.
    pub(crate) params: Params,
    /// False when only the number of changes is of interest.
    pub(crate) want_rows: bool,
    /// What the session's functions answer.
    pub(crate) values: SessionValues,
    /// Stops it.
    pub(crate) cancel: Arc<Cancel>,
}

/// A statement's answer with what it does to its session.
#[derive(Debug, Clone)]
pub(crate) struct Reply {
    /// The answer.
    pub(crate) result: ResultSet,
    /// What the session's functions answer from now on.
    pub(crate) values: SessionValues,
}

/// Bounds for one run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RunLimits {
    /// Zero means none.
    pub(crate) time_max: Duration,
    /// Bytes of values in the result.
    pub(crate) result_bytes_max: usize,
}

impl Statement {
    /// The text to run.
    pub(crate) fn sql(&self) -> &str {
        self.rewritten.as_deref().unwrap_or(&self.inspected.sql)
    }

    /// Calls `run` with the text of its plan, and with its parameters.
    pub(super) fn run_planned<T>(
        &self,
        connection: &mut Connection,
        mut run: impl FnMut(&mut Connection, &str, Bindings<'_>) -> Result<T>,
    ) -> Result<T> {
        let text = (self.rewritten.as_deref()).map_or(Text::Inspected(self.sql()), Text::Rewritten);
        Plans::run(
            self.inspected.plans.as_ref(),
            connection,
            text,
            &|number| self.value(number),
            |connection, sql| {
                let bindings = watch(connection, self, sql)?;
                run(connection, sql, bindings)
            },
        )
    }

    /// Returns the value of a parameter by its number.
    fn value(&self, number: usize) -> Option<&Value> {
        let written = self.inspected.parameters.as_ref();
        let is_it = |name: &str| written.and_then(|it| it.number(name)) == Some(number);
        let named = self.params.named.iter().rfind(|it| is_it(&it.0));
        (named.map(|it| &it.1)).or(self.params.positional.get(number - 1))
    }

    /// Fails if a client has given no value for a parameter. The engine would take NULL.
    pub(super) fn check_parameters(&self) -> Result<()> {
        let is_checked =
            self.cancel.quotes.get().is_some() && self.inspected.outline.verb != Verb::Explain;
        let written = self.inspected.parameters.as_ref().filter(|_| is_checked);
        let Params { positional, named } = &self.params;
        let names = named.iter().map(|(name, _)| name.as_str());
        match written.and_then(|it| it.first_without_value(positional.len(), names)) {
            Some(name) => Err(Error::Sql {
                code: ErrorCode::Range,
                message: format!(
                    "no value for parameter {name}: the request has {} positional and {} named values; pass null for NULL",
                    positional.len(),
                    named.len()
                ),
            }),
            None => Ok(()),
        }
    }

    /// Bytes it occupies while it waits.
    pub(crate) fn size_bytes(&self) -> usize {
        self.sql().len() + self.params.size_bytes()
    }
}

/// Runs a statement to its end and collects its rows.
pub(crate) fn run(
    connection: &mut Connection,
    statement: &Statement,
    limits: RunLimits,
) -> Result<ResultSet> {
    run_as(connection, statement, None, limits)
}

/// The same for a write that may have to go row by row.
pub(super) fn run_as(
    connection: &mut Connection,
    statement: &Statement,
    keyed: Option<&KeyedWrite>,
    limits: RunLimits,
) -> Result<ResultSet> {
    supervised(connection, statement, limits.time_max, |connection| {
        collect(connection, statement, keyed, limits.result_bytes_max)
    })
}

/// Lets `work` run the statement, under its limits of time and memory.
pub(super) fn supervised(
    connection: &mut Connection,
    statement: &Statement,
    time_max: Duration,
    work: impl FnOnce(&mut Connection) -> Result<ResultSet>,
) -> Result<ResultSet> {
    statement.check_parameters()?;
    if !statement.cancel.start(connection.interrupt_handle()) {
        let stopped = statement.cancel.finish();
        statement.cancel.note_interrupted(stopped);
        let (limit, ran) = (time_max, Duration::ZERO);
        return Err(explain(Error::Interrupted, stopped, limit, ran));
    }
    let started = Instant::now();
    let deadline = started.checked_add(time_max);
    let deadline = deadline.filter(|_| !time_max.is_zero());
    // Dumps and transfers load their rows without foreign keys.
    let is_anew =
        matches!(statement.inspected.kind, Kind::Write(_)) && connection.has_foreign_keys();
    connection.rows_scanned = 0;
    let outcome = supervise(|| {
        stop_at(deadline, statement.cancel.clone());
        rules::set_translated(statement.cancel.is_translated);
        let is_strict = statement.report.map(|it| it == OnWarning::Fail);
        let (result, report) = Report::of(is_strict, || {
            with_stored_functions(statement, || {
                writing_anew(is_anew, || {
                    quoted_strings::around(connection, statement, work)
                })
            })
        });
        rules::set_translated(false);
        result.map(|mut result| {
            result.set_report(report);
            result
        })
    });
    statement.cancel.note_scanned(connection.rows_scanned);
    connection.forget_large_statements();
    let stopped = statement.cancel.finish();
    outcome.map_err(|error| {
        if error.code() == ErrorCode::Interrupt {
            statement.cancel.note_interrupted(stopped);
        }
        explain(error, stopped, time_max, started.elapsed())
    })
}

/// A query that lacks the results of stored functions fails with their list, so it locks none of the rows that it found.
fn with_stored_functions(
    statement: &Statement,
    work: impl FnOnce() -> Result<ResultSet>,
) -> Result<ResultSet> {
    let may_call = statement.report.is_some() && matches!(statement.inspected.kind, Kind::Read);
    let first = statement.params.positional.first().filter(|_| may_call);
    match stored::with_results(first, work) {
        (Ok(_) | Err(Error::Sql { .. } | Error::TooLarge(_)), Some(message)) => Err(Error::Sql {
            code: ErrorCode::Constraint,
            message,
        }),
        (outcome, _) => outcome,
    }
}

/// [`run`] for a read on a thread that may wait. When its result finds no memory it runs once more,
/// with memory reserved in advance.
pub(crate) fn run_waiting(
    connection: &mut Connection,
    statement: &Statement,
    mut limits: RunLimits,
) -> Result<ResultSet> {
    let started = Instant::now();
    let outcome = run(connection, statement, limits);
    let Some(bytes) = statement.cancel.take_lacking() else {
        return outcome;
    };
    let (mut memory, since) = (Reservation::default(), Instant::now());
    while !memory.try_resize(bytes) {
        if since.elapsed() > MEMORY_WAIT_MAX || statement.cancel.is_cancelled() {
            return outcome;
        }
        std::thread::sleep(MEMORY_POLL);
    }
    limits.time_max = limits.time_max.saturating_sub(started.elapsed());
    if limits.time_max.is_zero() {
        return outcome;
    }
    statement.cancel.hold_memory(memory);
    run(connection, statement, limits)
}

/// Sets how often the statement is checked, and returns its parameters.
fn watch<'s>(
    connection: &mut Connection,
    statement: &'s Statement,
    sql: &str,
) -> Result<Bindings<'s>> {
    let known = &statement.inspected.interval;
    let interval = match known.get() {
        Some(interval) => *interval,
        None => connection.interval_for(sql)?,
    };
    connection.supervise(*known.get_or_init(|| interval));
    let bindings = Bindings {
        positional: &statement.params.positional,
        named: &statement.params.named,
    };
    connection.supervise_parameters(sql, bindings);
    Ok(bindings)
}

fn collect(
    connection: &mut Connection,
    statement: &Statement,
    keyed: Option<&KeyedWrite>,
    bytes_max: usize,
) -> Result<ResultSet> {
    let mut result = ResultSet::default();
    let mut rows = Rows::new(bytes_max, statement.cancel.take_memory());
    let rows_read = &mut result.rows_read;
    let mut each = |row: &Row<'_>| {
        // The one way for a test to have a panic in the middle of a statement.
        #[cfg(test)]
        assert!(!statement.sql().contains("panic here"), "wanted by a test");
        *rows_read += 1;
        if statement.want_rows {
            let not_held = |_: &Error| statement.cancel.note_result_not_held();
            rows.push(row).inspect_err(not_held)?;
        }
        // A read goes on, to learn how much it has to wait for. A write has to be undone.
        if rows.lack_memory() && !matches!(statement.inspected.kind, Kind::Read) {
            return Err(no_result_memory());
        }
        Ok(())
    };
    let columns = &mut result.columns;
    let written = statement.inspected.parameters.as_ref();
    let tracing = statement.inspected.outline.tracing.as_ref();
    let changes = statement.run_planned(connection, |connection, sql, bindings| {
        let steps = keyed.map(|write| {
            let plans = statement.inspected.plans.as_ref();
            Plans::run(
                plans,
                connection,
                Text::Keys(&write.rows),
                &|number| statement.value(number),
                |it, rows| it.steps_of(write, rows, bindings, written),
            )
        });
        match keyed.zip(steps.transpose()?.flatten()) {
            Some(steps) => {
                connection.run_steps(steps, bindings, written, tracing, columns, &mut each)
            }
            None => {
                connection.run_rewritten(sql, bindings, written, tracing, Some(columns), &mut each)
            }
        }
    })?;
    result.changes = u64::try_from(changes).unwrap_or(0);
    let (rows, memory) = rows.finish().map_err(|bytes| {
        statement.cancel.note_lacking(bytes);
        no_result_memory()
    })?;
    result.rows = rows;
    statement.cancel.hold_memory(memory);
    Ok(result)
}

fn no_result_memory() -> Error {
    Error::Overloaded(NO_RESULT_MEMORY.into())
}

/// An interrupt has several causes; the client is told which.
pub(crate) fn explain(
    error: Error,
    stopped: Option<Reason>,
    limit: Duration,
    ran: Duration,
) -> Error {
    if !matches!(error, Error::Interrupted) {
        return error;
    }
    let message = match stopped {
        Some(Reason::ClientGone) => return Error::Interrupted,
        Some(Reason::Closing) => return Error::Closed,
        Some(Reason::Killed) => KILLED.to_owned(),
        Some(Reason::Checkpoint) => {
            "the read was stopped because it blocked a checkpoint of the write-ahead log: run it again"
                .to_owned()
        }
        None if !limit.is_zero() && ran >= limit => {
            format!("{TIME_LIMIT} of {limit:?}")
        }
        None => return Error::Interrupted,
    };
    Error::Sql {
        code: ErrorCode::Interrupt,
        message,
    }
}
