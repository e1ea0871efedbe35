//! Runs a statement about tables: finds its plan, and takes its steps.
//!
//! A statement of one step runs as it is. Several steps that write are one transaction, or inside a
//! client's transaction one savepoint: it happens as a whole or not at all.
//!
//! What changes tables is planned once more inside of that transaction. This node may be behind the primary, and others
//! go first while it waits for its turn: a table that is rebuilt from an earlier definition loses what was added since.

use std::sync::Arc;

use tidegate_engine::{StatementOptions, Value, names};
use tidegate_mysql_dialect::{
    Answers, Column, MysqlError, Place, Plan, Step, Table, Temporary, Translation,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::pieces;
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::value::{ANY_TEXT, column};
use tidegate_mysql_wire::words::each_word;

use super::database_orders::taker_of;
use super::found_rows::add_skipped_rows;
use super::functions::calls_functions;
use super::outcome::Outcome;
use super::step::{shown, writes};
use super::{Destination, Execution};
use crate::early_tables::require_convertible;
use crate::error::ends_transaction;
use crate::locks::{impatience_of, is_locking, locks_of_definition, whole_tables};
use crate::plans::Schema;
use crate::prepared::given;
use crate::transaction::frames::{CONCURRENT_TRIES, Frame};
use crate::verb::Verb;
use crate::written::Written;

/// The concurrent tries that a statement has left. A client that began no transaction does not expect 1213.
pub(super) struct Tries(usize);

impl Tries {
    pub(super) fn new(may_be_concurrent: bool) -> Self {
        Self(if may_be_concurrent {
            CONCURRENT_TRIES
        } else {
            0
        })
    }

    /// Returns the frame of the next try.
    pub(super) fn frame(&self, statement: &Execution<'_>) -> Frame {
        match statement.transaction.is_in_transaction() {
            true => Frame::Savepoint(statement.environment.depth()),
            false if self.0 > 0 && statement.session.is_concurrent() => Frame::Concurrent,
            false => Frame::Transaction,
        }
    }

    /// Counts a failed try, and returns true if the statement must run again.
    pub(super) fn repeats(&mut self, frame: Frame, error: &MysqlError) -> bool {
        self.0 = self.0.saturating_sub(1);
        frame == Frame::Concurrent && ends_transaction(error)
    }
}

/// A plan with the values of its statement.
type Part<'a> = (&'a Translation, &'a [Value]);

impl Execution<'_> {
    /// Runs a statement as it is translated for this schema.
    pub(super) async fn planned_for(
        &mut self,
        schema: &Schema,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        if let Some(pieces) = pieces(shape, given.len()) {
            return Box::pin(self.in_pieces(schema, &pieces, given)).await;
        }
        let (mut plan, general) = self
            .general_plan_for(&schema.definitions, shape, given)
            .await;
        let written = (shape, given);
        let (shape, given) = general
            .as_ref()
            .map_or(written, |it| (&it.shape, &it.values));
        self.count_skipped_rows_for(&plan).await?;
        self.waiting.on_locked = impatience_of(&plan);
        self.transaction.replace_waiting(self.waiting);
        let verb = Verb::of(shape);
        self.transaction
            .check_access(self.session, verb, &plan.plan)
            .await?;
        self.check_unused_by_callers(&plan)?;
        if plan.outline.by_row.is_some() {
            return Box::pin(self.write_by_row(schema, &plan, &[], given)).await;
        }
        if !self.transaction.is_locked() && verb == Verb::Defines && commits_in_vain(&plan.plan) {
            self.transaction.commit_open(self.session).await?;
        }
        self.transaction
            .confirm(self.session, schema, shape, &plan.plan)
            .await?;
        loop {
            if !matches!(
                plan.plan,
                Plan::Run(_) | Plan::Refuse(_) | Plan::Temporary(Temporary::Create(_))
            ) {
                self.session
                    .history_mut()
                    .diagnostics
                    .raised
                    .append(plan.warnings.clone());
            }
            return match &plan.plan {
                Plan::Refuse(refusal) => Err(refusal.clone()),
                Plan::Nothing => {
                    self.session.history_mut().diagnostics.info =
                        Written::default().end(&plan.outline, false).0;
                    Ok(Answer::NOTHING)
                }
                Plan::Rows { columns, rows } => {
                    self.session.history_mut().set_found_rows(rows.len() as i64);
                    Ok(shown(columns.clone(), rows.clone()))
                }
                Plan::Run(_) if self.commits_for(&plan) => {
                    let outcome =
                        Box::pin(self.try_to_take((&plan, given), Some(shape), None)).await?;
                    if let Some(instead) = outcome.instead {
                        plan = instead;
                        continue;
                    }
                    Ok(self.session.history_mut().answer_of(outcome))
                }
                Plan::Run(steps) => {
                    let mut answer = match steps.iter().any(calls_functions) {
                        true => {
                            Box::pin(self.take_with_functions(&plan, steps, given, schema)).await
                        }
                        false => self.take(&plan, given, schema.read_at).await,
                    };
                    if let Err(error) = &answer
                        && verb == Verb::Writes
                        && self.misses_earlier_rows(&plan.outline, error)
                    {
                        return Box::pin(self.again_by_row(
                            schema,
                            written.0,
                            written.1,
                            error.clone(),
                        ))
                        .await;
                    }
                    if let Ok(Answer::Rows { columns, .. }) = &mut answer {
                        self.name_as_written(&plan, shape, columns);
                    }
                    answer.inspect(|_| add_skipped_rows(self.session, (&plan, given), written))
                }
                Plan::Temporary(change) => {
                    Box::pin(self.change_temporary(change, (schema, shape, given))).await
                }
            };
        }
    }

    /// True for a statement that changes tables in a transaction of its own.
    fn commits_for(&self, made: &Translation) -> bool {
        steps_of(made).iter().any(|step| step.is_ddl)
            && !(made.outline.is_temporary && self.transaction.is_in_transaction())
    }

    /// The columns that a statement will give, without running it.
    pub(super) async fn columns(
        &mut self,
        statement: &Statement,
    ) -> Result<Vec<Column>, MysqlError> {
        if statement.is_procedural()
            || each_word(&statement.shape)
                .next()
                .is_some_and(|it| it.is("DO"))
            || !statement.into.is_empty()
            || taker_of(self.session, &statement.shape).is_some()
        {
            return Ok(Vec::new());
        }
        match SessionCommand::read(statement)? {
            Some(
                order @ (SessionCommand::Ask(_)
                | SessionCommand::Warnings { .. }
                | SessionCommand::Processes { .. }),
            ) => {
                return match Box::pin(self.order(order, &[])).await? {
                    Answer::Rows { columns, .. } => Ok(columns),
                    Answer::Done { .. } => Ok(Vec::new()),
                };
            }
            Some(_) => return Ok(Vec::new()),
            None => {}
        }
        let nothing = vec![Value::Null; given(statement)];
        let values = self.session.values(statement, &nothing)?;
        self.wording = statement.wording();
        let plan = self.plan(&statement.shape, &values).await?;
        let steps = match &plan.plan {
            _ if plan.outline.by_row.is_some() => return Ok(Vec::new()),
            Plan::Refuse(refusal) => return Err(refusal.clone()),
            Plan::Nothing | Plan::Temporary(_) => return Ok(Vec::new()),
            Plan::Rows { columns, .. } => return Ok(columns.clone()),
            Plan::Run(steps) => steps,
        };
        for step in steps {
            match &step.answers {
                Answers::Rows(columns) => {
                    let mut columns = columns.clone();
                    self.name_as_written(&plan, &statement.shape, &mut columns);
                    return Ok(columns);
                }
                Answers::RowsAsTheyCome => {
                    let described = self
                        .transaction
                        .rows(self.session)?
                        .describe(&step.sql)
                        .await;
                    let described = described.map_err(|error| self.session.refusal(&error))?;
                    let columns = described.columns.into_iter();
                    return Ok(columns.map(|known| column(known.name, ANY_TEXT)).collect());
                }
                _ => {}
            }
        }
        Ok(Vec::new())
    }

    /// Takes the steps of one statement, unless the schema has changed behind `read_at`.
    pub(super) async fn take(
        &mut self,
        made: &Translation,
        given: &[Value],
        read_at: Option<u64>,
    ) -> Result<Answer, MysqlError> {
        // A future is copied once for each caller that holds it unboxed, and with it those of all its rare branches.
        let outcome = Box::pin(self.try_to_take((made, given), None, read_at)).await?;
        Ok(self.session.history_mut().answer_of(outcome))
    }

    /// `anew` is the shape of one that is planned once more.
    async fn try_to_take(
        &mut self,
        part: Part<'_>,
        anew: Option<&str>,
        read_at: Option<u64>,
    ) -> Result<Outcome, MysqlError> {
        let was_locked = self.transaction.is_locked();
        let steps = || steps_of(part.0).iter();
        if self.commits_for(part.0) {
            self.transaction.commit_open(self.session).await?;
        } else if !part.0.outline.reads_no_table {
            self.transaction.begin_implicitly(self.session).await?;
            self.transaction.set_next_read_only(None);
            if steps().any(|step| writes(step) || is_locking(step)) {
                Box::pin(self.transaction.begin_writing(self.session)).await?;
            }
        }
        self.transaction.pass_on_foreign_keys(self.session).await?;
        let mut outcome = Outcome::new(read_at);
        self.transaction.begin_steps();
        let ran = self.framed(part, anew, &mut outcome).await;
        self.transaction.end_steps();
        // What was set for the others is set back, whatever became of them.
        let set_back = match steps_in(part.0, Place::After).next() {
            Some(_) => Box::pin(self.steps(part, Place::After, &mut Outcome::default())).await,
            None => Ok(()),
        };
        let locked = match was_locked && !self.transaction.is_locked() {
            true => Box::pin(self.transaction.lock_again(self.session)).await,
            false => Ok(()),
        };
        ran.and(set_back).and(locked)?;

        Ok(outcome)
    }

    /// The steps before and in the transaction that holds them together.
    async fn framed(
        &mut self,
        part: Part<'_>,
        anew: Option<&str>,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        if steps_in(part.0, Place::Before).next().is_some() {
            self.steps(part, Place::Before, outcome).await?;
        }
        let inside = Vec::from_iter(steps_in(part.0, Place::Inside));
        let is_compound = inside.len() > 1 && inside.iter().any(|step| writes(step));
        let may_be_concurrent = anew.is_none()
            && (is_compound
                || (inside.iter().any(|step| is_locking(step))
                    && !self.transaction.is_read_only(self.session)))
            && !(inside.iter()).any(|step| step.is_ddl || step.calls_lock_function());
        // Outside a transaction, a serial session's locking read is a plain one. That would return a row that is held.
        let needs_turn = self.waiting.on_locked.is_some()
            && may_be_concurrent
            && !(self.session.only_reads() || self.transaction.has_read_lock());
        let mut tries = Tries::new(may_be_concurrent);
        loop {
            let frame = tries.frame(self);
            let is_needed =
                frame == Frame::Concurrent || (frame == Frame::Transaction && needs_turn);
            if !is_needed && anew.is_none() && !is_compound {
                return self.steps(part, Place::Inside, outcome).await;
            }
            self.transaction.open_frame(self.session, frame).await?;
            let ran = match (frame, anew) {
                (Frame::Transaction, Some(shape)) => {
                    Box::pin(self.steps_anew(shape, part, outcome)).await
                }
                _ => self.steps(part, Place::Inside, outcome).await,
            };
            let ended = self
                .transaction
                .close_frame(self.session, frame, ran.is_ok())
                .await;
            match ran.and(ended) {
                Err(error) if tries.repeats(frame, &error) => {
                    *outcome = Outcome::new(outcome.read_at)
                }
                ran => return ran,
            }
        }
    }

    /// The steps for the tables as the open transaction sees them, unless they need others before it.
    async fn steps_anew(
        &mut self,
        shape: &str,
        (first, given): Part<'_>,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        for lock in locks_of_definition(&first.outline.uses, &self.session.server().plans.known()) {
            match self
                .transaction
                .run_as(self.session, &lock, &whole_tables(), &[])
                .await
            {
                // Another client has dropped it.
                Err(refusal) if refusal.is(errors::NO_SUCH_TABLE) => {}
                locked => locked?,
            }
        }
        let mut seen = self.transaction.definitions_seen(self.session).await?;
        if let Some(table) = &self.session.converted_table {
            require_convertible(table, &seen)?;
        }
        if let Some(table) = first.outline.copied.as_ref().and_then(|it| seen.stored(it))
            && self.is_unused(table).await?
        {
            seen = Arc::new(seen.with_unused(&table.name));
        }
        let plan = self.plan_for(&seen, shape, given).await;
        match &plan.plan {
            Plan::Run(steps) if before(steps).eq(before(steps_of(first))) => {
                if plan.outline.copied.is_some() {
                    let untimed = StatementOptions {
                        is_untimed: true,
                        ..StatementOptions::default()
                    };
                    self.transaction
                        .run_as(self.session, "SELECT 1", &untimed, &[])
                        .await?;
                }
                self.steps((&plan, given), Place::Inside, outcome).await?;
            }
            _ => outcome.instead = Some(plan),
        }
        Ok(())
    }

    /// True when a table has no rows and has given no ids.
    async fn is_unused(&mut self, table: &Table) -> Result<bool, MysqlError> {
        let rows = format!("SELECT 1 FROM {} LIMIT 1", names::quote(&table.name));
        let ids = table.auto_increment().map(|_| {
            let name = names::literal(&table.name);
            format!("SELECT 1 FROM sqlite_sequence WHERE name = {name} COLLATE NOCASE AND seq <> 0")
        });
        for sql in [Some(rows), ids].into_iter().flatten() {
            if !self
                .transaction
                .query(self.session, &sql, Vec::new())
                .await?
                .rows
                .is_empty()
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn steps(
        &mut self,
        part: Part<'_>,
        place: Place,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        if steps_in(part.0, place).next().is_none() {
            return Ok(());
        }
        self.steps_at(self.environment.now_us(self.session), part, place, outcome)
            .await
    }

    /// All parts of a statement see the same time.
    pub(super) async fn steps_at(
        &mut self,
        now_us: i64,
        (made, given): Part<'_>,
        place: Place,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        if place == Place::Inside {
            outcome.begin_plan(made);
        }
        for step in steps_in(made, place) {
            // Rows that have been sent could not be taken back, as a further round of stored functions would need.
            let may_stream = self.destination == Destination::Client
                && self.stored_calls.is_none()
                && can_stream(steps_of(made), step);
            let ran = self
                .step((step, &made.outline), given, (now_us, may_stream), outcome)
                .await;
            if ran.is_err() && self.transaction.is_streaming() {
                Box::pin(self.transaction.abandon_rows()).await;
            }
            ran?;
        }
        if place == Place::Inside {
            outcome.end_plan(made, self.session.counts_found());
            if let Some(filling) = &made.outline.filling {
                Box::pin(self.fill_new_table(filling, given, outcome)).await?;
            }
        }
        Ok(())
    }

    /// Adds the rows of a CREATE TABLE … SELECT with stored functions, in the frame that has made the table.
    async fn fill_new_table(
        &mut self,
        filling: &Translation,
        given: &[Value],
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let schema = Schema {
            definitions: self.transaction.definitions_seen(self.session).await?,
            read_at: None,
        };
        outcome.answer = Some(self.write_by_row(&schema, filling, &[], given).await?);
        outcome.info = std::mem::take(&mut self.session.history_mut().diagnostics.info);
        Ok(())
    }
}

/// True for the last step of a query, if its rows go to the client as they are.
pub(crate) fn can_stream(steps: &[Step], step: &Step) -> bool {
    steps.split_last().is_some_and(|(last, before)| {
        std::ptr::eq(last, step)
            && matches!(step.answers, Answers::Rows(_) | Answers::RowsAsTheyCome)
            && !step.must_be_empty
            && step.role.is_none()
            && before.iter().all(|it| matches!(it.answers, Answers::Keep))
    })
}

fn steps_of(made: &Translation) -> &[Step] {
    match &made.plan {
        Plan::Run(steps) => steps,
        _ => &[],
    }
}

fn steps_in(made: &Translation, place: Place) -> impl Iterator<Item = &Step> {
    steps_of(made)
        .iter()
        .filter(move |step| step.place == place)
}

/// The texts of those that run before their transaction.
fn before(steps: &[Step]) -> impl Iterator<Item = &str> {
    let before = steps.iter().filter(|step| step.place == Place::Before);
    before.map(|step| step.sql.as_str())
}

/// A definition commits what is open also when it has nothing to do, or cannot be done.
fn commits_in_vain(plan: &Plan) -> bool {
    matches!(plan, Plan::Nothing | Plan::Refuse(_))
        && !matches!(plan, Plan::Refuse(error) if error.is(errors::PARSE_ERROR))
}
