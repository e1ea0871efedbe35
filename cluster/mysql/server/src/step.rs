//! Runs one step of a plan, and takes its result.

use std::borrow::Cow;

use tidegate_engine::{ResultSet, Value, mysql_report};
use tidegate_mysql_dialect::{
    Action, Answers, Column, MysqlError, Outline, Place, Role, Step, wire,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_schema::{Write, violation};
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::value::{column, kind_of, settle};

use super::duplicate;
use super::error::{ends_transaction, is_interrupted};
use super::functions::calls_functions;
use super::outcome::Outcome;
use super::raised::{can_warn, is_auxiliary};
use super::session::Session;
use super::takeover::Patience;
use super::transaction::Lost;

impl Session {
    pub(super) async fn step(
        &mut self,
        (step, outline): (&Step, &Outline),
        given: &[Value],
        now_us: i64,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let is_upsert = matches!(step.answers, Answers::Upserted(_));
        let wants_rows = step.must_be_empty || is_upsert || gives_rows(&step.answers);
        let sql = self.text_of(step, outline).await?;
        let bind =
            |this: &Self| this.bind((step, outline), given, &this.moment(now_us, &outcome.kept));
        let (mut patience, was_open) = (Patience::default(), self.is_in_transaction());
        let (ran, early) = loop {
            let (values, early) = bind(self)?;
            if calls_functions(step) {
                self.programs.now_us = now_us;
                let ran = Box::pin(self.in_rounds(&sql, values, outline)).await;
                break (ran, early);
            }
            if self.reads_repeatably() && !outline.reads_no_table {
                break (Box::pin(self.read_repeatably(&sql, values)).await, early);
            }
            match self.execute(&sql, values, wants_rows).await {
                // Only its snapshot has ended, which this step does not need.
                Err(refusal)
                    if ends_transaction(&refusal)
                        && self.reads_repeatably()
                        && self.has_engine_transaction() =>
                {
                    Box::pin(self.run("ROLLBACK")).await?;
                }
                Err(_) if Box::pin(self.may_try_again(&mut patience)).await => {}
                ran => break (ran, early),
            }
        };
        // A full disk or a time limit can make the engine roll all of it back.
        if was_open && !self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
        }

        let result = match ran {
            Err(refusal) if is_interrupted(&refusal) || calls_functions(step) => {
                return Err(refusal);
            }
            Err(_) if step.ignores_errors && self.lost.is_none() => return Ok(()),
            Err(refusal) => {
                return Err(self.in_mysql_words(refusal, (step, outline), &bind(self)?.0));
            }
            Ok(result) => result,
        };
        if !is_auxiliary(step) {
            add_report(&step.answers, &result, early, outcome);
        }
        self.take_result(step, result, given, outcome).await
    }

    /// With the comments that tell the engine how to run it.
    pub(super) async fn text_of<'s>(
        &mut self,
        step: &'s Step,
        outline: &Outline,
    ) -> Result<Cow<'s, str>, MysqlError> {
        let sql = reporting(step, outline);
        let may_switch = writes(step) && !step.is_ddl && step.place == Place::Inside;
        match self.pending_foreign_keys() {
            Some(on) if may_switch && self.has_engine_transaction() => {
                Ok(Box::pin(self.switched(&sql, on)).await?.into())
            }
            _ => Ok(sql),
        }
    }

    pub(super) fn in_mysql_words(
        &self,
        refusal: MysqlError,
        (step, outline): (&Step, &Outline),
        values: &[Value],
    ) -> MysqlError {
        let tables = self.server.plans.known();
        let write = || Write::of(&step.sql, values).unwrap_or_default();
        let message = match refusal.code() {
            errors::DUP_ENTRY => duplicate::told(&refusal.message, &write(), &tables),
            errors::NO_REFERENCED_ROW => {
                let write = write();
                // An UPDATE may run as an upsert, and an upsert as an UPDATE.
                let adds_rows = outline.action != Action::Update && !step.sql.starts_with("UPDATE");
                if write.deletes
                    || (!step.is_ddl
                        && violation::is_of_parent(&step.sql, adds_rows, &write.table, &tables))
                {
                    let message =
                        "Cannot delete or update a parent row: a foreign key constraint fails";
                    return MysqlError::of(errors::ROW_IS_REFERENCED, message);
                }
                duplicate::child(&write, &tables, &self.server.config.database)
            }
            _ => None,
        };
        MysqlError {
            message: message.unwrap_or(refusal.message),
            ..refusal
        }
    }

    async fn take_result(
        &mut self,
        step: &Step,
        mut result: ResultSet,
        given: &[Value],
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        if step.must_be_empty
            && let Some(row) = result.rows.first()
        {
            let message = "Cannot add or update a child row: a foreign key constraint fails";
            let named = row
                .first()
                .and_then(Value::as_text)
                .and_then(MysqlError::from_engine);
            return Err(named.unwrap_or_else(|| MysqlError::of(errors::NO_REFERENCED_ROW, message)));
        }
        match (step.role(), &step.answers) {
            (Some(Role::ChoosesId), _) => {
                if let Some(row) = result.rows.first() {
                    self.last_id = outcome.written.choose(&row[0]);
                }
                outcome.answer = Some(outcome.written.answer());
                return Ok(());
            }
            (Some(Role::CallsLockFunction), _) => {
                // From here on the statement must not be planned and run again: it would take its lock twice.
                outcome.read_at = None;
                let value = Box::pin(self.call_lock_function(&result.rows.concat())).await?;
                outcome.kept.push(value);
                return Ok(());
            }
            (Some(Role::Assigns), answers) => {
                self.assigned = result.rows.pop().unwrap_or_default();
                let Answers::Rows(columns) = answers else {
                    outcome.kept.extend_from_slice(&self.assigned);
                    return Ok(());
                };
                (result.rows.iter_mut()).for_each(|row| row.truncate(columns.len()));
            }
            (Some(Role::Matches), _) => outcome.written.add_unchanged(result.rows.len() as u64),
            (Some(Role::Explains), Answers::Rows(columns)) => {
                result.rows = Box::pin(self.explanation(&step.sql, &result.rows, columns)).await?;
            }
            _ => {}
        }
        self.note(&step.answers, result, given, outcome)
    }

    /// Takes from a step's result what the client sees, or what later steps need.
    pub(super) fn note(
        &mut self,
        answers: &Answers,
        mut result: ResultSet,
        given: &[Value],
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let first = |result: &mut ResultSet| {
            let row = result.rows.drain(..).next();
            row.and_then(|row| row.into_iter().next())
                .unwrap_or(Value::Null)
        };
        match answers {
            Answers::Nothing => {}
            Answers::Keep => outcome.kept.push(first(&mut result)),
            Answers::FoundRows => outcome.found_rows = first(&mut result).as_integer(),
            Answers::Rows(columns) => {
                outcome.found_rows.get_or_insert(result.rows.len() as i64);
                check_range(columns, &result.rows)?;
                outcome.answer = Some(shown(columns.clone(), result.rows));
            }
            Answers::RowsAsTheyCome => {
                outcome.found_rows.get_or_insert(result.rows.len() as i64);
                let columns = result.columns.iter().enumerate().map(|(at, known)| {
                    column(
                        &*known.name,
                        kind_of(result.rows.iter().filter_map(|row| row.get(at))),
                    )
                });
                outcome.answer = Some(shown(columns.collect(), result.rows));
            }
            Answers::Upserted(_) | Answers::Count | Answers::Inserted { .. } => {
                outcome.written.add(answers, &result, given);
                self.last_id = outcome.written.remembered().unwrap_or(self.last_id);
                outcome.answer = Some(outcome.written.answer());
            }
        }
        Ok(())
    }
}

/// Returns the text of a step, with the request for a report if it can warn.
pub(super) fn reporting<'s>(step: &'s Step, outline: &Outline) -> Cow<'s, str> {
    match can_warn(step) {
        true => Cow::from(mysql_report::with_request(&step.sql, outline.is_strict)),
        false => Cow::from(&step.sql),
    }
}

/// Adds the warnings and counts of a step. Its parameters have raised `early`.
pub(super) fn add_report(
    answers: &Answers,
    result: &ResultSet,
    early: Warnings,
    outcome: &mut Outcome,
) {
    let report = mysql_report::read(result);
    outcome.raised.early.append(early);
    outcome.raised.by_engine.append(report.warnings);
    outcome.written.add_counts(answers, result, report.counts);
}

/// Returns the type and the limit of a column whose values can be out of range.
pub(super) fn range_of(column: &Column) -> Option<(&'static str, f64)> {
    match column.kind.wire {
        wire::LONGLONG => Some(("BIGINT", i64::MAX as f64)),
        wire::DOUBLE if column.original_name.is_empty() => Some(("DOUBLE", f64::INFINITY)),
        _ => None,
    }
}

/// Where a result is out of range, the engine goes on with a double or with infinity, and MySQL fails.
pub(super) fn check_range(columns: &[Column], rows: &[Vec<Value>]) -> Result<(), MysqlError> {
    for (at, column) in columns.iter().enumerate() {
        let Some((kind, beyond)) = range_of(column) else {
            continue;
        };
        let is_beyond = |row: &Vec<Value>| matches!(row.get(at), Some(Value::Real(real)) if real.abs() >= beyond);
        if rows.iter().any(is_beyond) {
            let message = format!("{kind} value is out of range in '{}'", column.name);
            return Err(MysqlError::of(errors::DATA_OUT_OF_RANGE, message));
        }
    }
    Ok(())
}

pub(super) fn shown(mut columns: Vec<Column>, rows: Vec<Vec<Value>>) -> Answer {
    settle(&mut columns, &rows);
    Answer::Rows { columns, rows }
}

fn gives_rows(answers: &Answers) -> bool {
    matches!(
        answers,
        Answers::Rows(_) | Answers::RowsAsTheyCome | Answers::Keep | Answers::FoundRows
    )
}

pub(super) fn writes(step: &Step) -> bool {
    !gives_rows(&step.answers)
}
