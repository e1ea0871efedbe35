//! Runs one step of a plan, and takes its result.

use tidegate_engine::statement_options::OnWarning;
use tidegate_engine::{ResultSet, StatementOptions, Value};
use tidegate_mysql_dialect::{
    Answers, Column, MysqlError, Outline, Place, Role, Step, reads_sizes,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_functions::warnings::Warnings;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::value::{column, kind_of, settle};

use super::Execution;
use super::functions::calls_functions;
use super::outcome::Outcome;
use super::raised::{can_warn, is_auxiliary};
use crate::error::{ends_transaction, is_interrupted};
use crate::history::History;
use crate::transaction::engine::Request;
use crate::transaction::streaming::check_range;
use crate::transaction::takeover::Patience;

impl Execution<'_> {
    pub(super) async fn step(
        &mut self,
        (step, outline): (&Step, &Outline),
        given: &[Value],
        (now_us, may_stream): (i64, bool),
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let is_upsert = matches!(step.answers, Answers::Upserted(_));
        let wants_rows = step.must_be_empty || is_upsert || gives_rows(&step.answers);
        let (sql, options) = (step.sql.as_str(), &self.options_of(step, outline));
        if options.repeatable.is_some() && self.transaction.has_earlier_reads() {
            Box::pin(self.transaction.pass_on_reads(self.session)).await?;
        }
        let read_at = outcome.read_at.filter(|_| step.place == Place::Inside);
        let request = Request {
            options,
            wants_rows,
            may_stream,
            read_at,
            is_random: outline.is_random,
        };
        let bind = |this: &Self| {
            this.bind(
                (step, outline),
                given,
                &this.session.moment(now_us, &outcome.kept),
            )
        };
        let (mut patience, was_open) = (Patience::default(), self.transaction.is_in_transaction());
        let (ran, early) = loop {
            let ran_ahead = self.ran_ahead.take();
            let (values, early) = bind(self)?;
            if let Some(ran) = ran_ahead {
                break (*ran, early);
            }
            if calls_functions(step) {
                let ran =
                    Box::pin(self.in_rounds((sql, options, outline), values, now_us, read_at))
                        .await;
                break (ran, early);
            }
            if outline.reads_no_table
                && reads_sizes(sql)
                && let Some(result) = Box::pin((self.transaction).read_sizes(
                    self.session,
                    sql,
                    values.clone(),
                    request,
                ))
                .await
            {
                break (Ok(result), early);
            }
            if self.transaction.reads_repeatably() && !outline.reads_no_table {
                break (
                    Box::pin(
                        self.transaction
                            .read_repeatably(self.session, sql, values, request),
                    )
                    .await,
                    early,
                );
            }
            match self
                .transaction
                .execute(self.session, sql, values, request)
                .await
            {
                // Only its snapshot has ended, which this step does not need.
                Err(refusal)
                    if ends_transaction(&refusal)
                        && self.transaction.reads_repeatably()
                        && self.transaction.has_engine_transaction() =>
                {
                    Box::pin(self.transaction.run(self.session, "ROLLBACK")).await?;
                }
                Err(_)
                    if Box::pin(self.transaction.may_try_again(self.session, &mut patience))
                        .await => {}
                ran => break (ran, early),
            }
        };
        // A full disk or a time limit can make the engine roll all of it back.
        if was_open {
            self.transaction.note_if_lost();
        }

        let result = match ran {
            Err(refusal) if is_interrupted(&refusal) || calls_functions(step) => {
                return Err(refusal);
            }
            Err(_) if step.ignores_errors && !self.transaction.is_lost() => return Ok(()),
            Err(refusal) => {
                let values = bind(self)?.0;
                return Err(Box::pin(self.in_mysql_words(refusal, (step, outline), &values)).await);
            }
            Ok(result) => result,
        };
        if !is_auxiliary(step) {
            add_report(&step.answers, &result, early, outcome);
        }
        self.take_result(step, result, given, outcome).await
    }

    /// Returns the options with which a step runs now.
    pub(super) fn options_of(&self, step: &Step, outline: &Outline) -> StatementOptions {
        let may_switch = writes(step) && !step.is_ddl && step.place == Place::Inside;
        let pending = self.transaction.pending_foreign_keys(self.session);
        let own = pending.filter(|_| may_switch && self.transaction.has_engine_transaction());
        StatementOptions {
            repeatable: (step.options.repeatable).filter(|_| self.transaction.checks_reads()),
            ..reporting(step, outline).with_foreign_keys(own)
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
        match (step.role, &step.answers) {
            (Some(Role::ChoosesId), _) => {
                if let Some(row) = result.rows.first() {
                    self.session.history_mut().last_id = outcome.written.choose(&row[0]);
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
        self.session
            .history_mut()
            .note(&step.answers, result, given, outcome)
    }
}

impl History {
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

/// Returns the options of a step, with the request for a report if it can warn.
pub(super) fn reporting(step: &Step, outline: &Outline) -> StatementOptions {
    StatementOptions {
        report: can_warn(step).then_some(match outline.is_strict {
            true => OnWarning::Fail,
            false => OnWarning::Continue,
        }),
        repeatable: None,
        ..step.options.clone()
    }
}

/// Adds the warnings and counts of a step. Its parameters have raised `early`.
pub(super) fn add_report(
    answers: &Answers,
    result: &ResultSet,
    early: Warnings,
    outcome: &mut Outcome,
) {
    let report = result.report();
    outcome.raised.early.append(early);
    outcome.raised.by_engine.append(report.warnings);
    outcome.written.add_counts(answers, result, report.counts);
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

pub(crate) fn writes(step: &Step) -> bool {
    !gives_rows(&step.answers)
}
