//! Runs a statement about tables: finds its plan, and takes its steps.
//!
//! A statement of one step runs as it is. Several steps that write are one transaction, or inside a
//! client's transaction one savepoint: it happens as a whole or not at all.
//!
//! What changes tables is planned once more inside of that transaction. This node may be behind the primary, and others
//! go first while it waits for its turn: a table that is rebuilt from an earlier definition loses what was added since.

use std::sync::Arc;

use tidegate_engine::locking::UNTIMED;
use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::{
    Answers, Column, MysqlError, Place, Plan, Step, Table, Temporary, Translation,
};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::{Piece, pieces};
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::SessionCommand;
use tidegate_mysql_wire::value::{ANY_TEXT, column};
use tidegate_mysql_wire::words::each_word;

use super::error::{ends_transaction, is_interrupted};
use super::functions::calls_functions;
use super::locks::{is_locking, locks_of_definition};
use super::outcome::Outcome;
use super::planning::{Schema, Verb};
use super::prepared::given;
use super::raised::shift_row;
use super::session::Session;
use super::step::{shown, writes};
use super::streaming::can_stream;
use super::transaction::{Lost, lost};
use super::written::Written;

/// A statement outside a transaction is tried so often in a concurrent frame, and then in one that cannot conflict.
pub(super) const CONCURRENT_TRIES: usize = 3;

/// What holds several steps together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Frame {
    Transaction,
    /// A transaction that waits only for the holders of its rows.
    Concurrent,
    Savepoint,
    /// A savepoint around queries or writes that have frames of their own.
    OuterSavepoint,
}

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
    pub(super) fn frame(&self, session: &Session) -> Frame {
        match session.is_in_transaction() {
            true => Frame::Savepoint,
            false if self.0 > 0 && session.is_concurrent() => Frame::Concurrent,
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

impl Session {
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
        let mut plan = self.plan_for(&schema.definitions, shape, given).await;
        let verb = Verb::of(shape);
        self.check_access(verb, &plan.plan).await?;
        self.check_unused_by_callers(&plan)?;
        if plan.outline.by_row.is_some() {
            return Box::pin(self.write_by_row(schema, &plan, &[], given)).await;
        }
        if !self.is_locked && verb == Verb::Defines && commits_in_vain(&plan.plan) {
            self.commit_open().await?;
        }
        self.confirm(schema, shape, &plan.plan).await?;
        loop {
            if !matches!(
                plan.plan,
                Plan::Run(_) | Plan::Refuse(_) | Plan::Temporary(Temporary::Create(_))
            ) {
                self.diagnostics.raised.append(plan.warnings.clone());
            }
            return match &plan.plan {
                Plan::Refuse(refusal) => Err(refusal.clone()),
                Plan::Nothing => {
                    self.diagnostics.info = Written::default().end(&plan.outline, false).0;
                    Ok(Answer::NOTHING)
                }
                Plan::Rows { columns, rows } => {
                    self.set_found_rows(rows.len() as i64);
                    Ok(shown(columns.clone(), rows.clone()))
                }
                Plan::Run(_) if self.commits_for(&plan) => {
                    let outcome =
                        Box::pin(self.try_to_take((&plan, given), Some(shape), None)).await?;
                    if let Some(instead) = outcome.instead {
                        plan = instead;
                        continue;
                    }
                    Ok(self.answer_of(outcome))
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
                        return Box::pin(self.again_by_row(schema, shape, given, error.clone()))
                            .await;
                    }
                    if let Ok(Answer::Rows { columns, .. }) = &mut answer {
                        self.name_as_written(&plan, shape, columns);
                    }
                    answer.inspect(|_| self.add_skipped_rows(&plan, shape, given))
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
            && !(made.outline.is_temporary && self.is_in_transaction())
    }

    /// A long INSERT, as a whole or not at all. Its plans would take thirty times the memory of its text, so only that
    /// of the running piece exists.
    async fn in_pieces(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        // What is wrong with the statement as a whole is told before it waits for the write lock.
        if let Some(first) = pieces.first() {
            let (plan, _) = self.plan_piece(schema, first, given).await;
            self.check_access(Verb::Writes, &plan.plan).await?;
            self.check_unused_by_callers(&plan)?;
            if plan.outline.by_row.is_some() {
                return Box::pin(self.write_by_row(schema, &plan, pieces, given)).await;
            }
            self.confirm(schema, &first.shape, &plan.plan).await?;
            if let Plan::Refuse(refusal) = &plan.plan {
                return Err(refusal.clone());
            }
        }
        self.begin_implicitly().await?;
        self.begin_writing().await?;
        self.transaction.next_read_only = None;
        let frame = match self.is_in_transaction() {
            true => Frame::Savepoint,
            false => Frame::Transaction,
        };
        self.open_frame(frame).await?;
        self.is_half_way = true;
        let ran = self.piece_by_piece(schema, pieces, given).await;
        let ended = self.close_frame(frame, ran.is_ok()).await;
        self.is_half_way = false;
        ran.and_then(|outcome| ended.map(|()| self.answer_of(outcome)))
    }

    async fn piece_by_piece(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Outcome, MysqlError> {
        let now_us = self.now_us();
        let mut outcome = Outcome::new(schema.read_at);
        for piece in pieces {
            let (plan, values) = self.plan_piece(schema, piece, given).await;
            let ran = match &plan.plan {
                Plan::Refuse(refusal) => Err(refusal.clone()),
                _ => {
                    self.steps_at(now_us, (&plan, &values), Place::Inside, &mut outcome)
                        .await
                }
            };
            if let Err(mut refusal) = ran {
                shift_row(&mut refusal.message, outcome.written.listed());
                return Err(refusal);
            }
        }
        Ok(outcome)
    }

    pub(super) async fn plan_piece(
        &mut self,
        schema: &Schema,
        piece: &Piece,
        given: &[Value],
    ) -> (Arc<Translation>, Vec<Value>) {
        let values = [&given[piece.rows.clone()], &given[piece.end.clone()]].concat();
        let plan = self
            .plan_for(&schema.definitions, &piece.shape, &values)
            .await;
        (plan, values)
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
            || self.taker_of(&statement.shape).is_some()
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
        let values = self.values(statement, &nothing)?;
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
                    let described = self.rows()?.describe(&step.sql).await;
                    let described = described.map_err(|error| self.refusal(&error))?;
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
        Ok(self.answer_of(outcome))
    }

    /// `anew` is the shape of one that is planned once more.
    async fn try_to_take(
        &mut self,
        part: Part<'_>,
        anew: Option<&str>,
        read_at: Option<u64>,
    ) -> Result<Outcome, MysqlError> {
        let was_locked = self.is_locked;
        let steps = || steps_of(part.0).iter();
        if self.commits_for(part.0) {
            self.commit_open().await?;
        } else if !part.0.outline.reads_no_table {
            self.begin_implicitly().await?;
            self.transaction.next_read_only = None;
            if steps().any(|step| writes(step) || is_locking(step)) {
                Box::pin(self.begin_writing()).await?;
            }
        }
        self.pass_on_foreign_keys().await?;
        let mut outcome = Outcome::new(read_at);
        self.is_half_way = true;
        let ran = self.framed(part, anew, &mut outcome).await;
        self.is_half_way = false;
        // What was set for the others is set back, whatever became of them.
        let set_back = match steps_in(part.0, Place::After).next() {
            Some(_) => Box::pin(self.steps(part, Place::After, &mut Outcome::default())).await,
            None => Ok(()),
        };
        let locked = match was_locked && !self.is_locked {
            true => Box::pin(self.lock_again()).await,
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
                || (inside.iter().any(|step| is_locking(step)) && !self.is_read_only()))
            && !(inside.iter()).any(|step| step.is_ddl || step.calls_lock_function());
        let mut tries = Tries::new(may_be_concurrent);
        loop {
            let frame = tries.frame(self);
            if frame != Frame::Concurrent && anew.is_none() && !is_compound {
                return self.steps(part, Place::Inside, outcome).await;
            }
            self.open_frame(frame).await?;
            let ran = match (frame, anew) {
                (Frame::Transaction, Some(shape)) => {
                    Box::pin(self.steps_anew(shape, part, outcome)).await
                }
                _ => self.steps(part, Place::Inside, outcome).await,
            };
            let ended = self.close_frame(frame, ran.is_ok()).await;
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
        for lock in locks_of_definition(shape, &self.server.plans.known()) {
            match self.run(&lock).await {
                // Another client has dropped it.
                Err(refusal) if refusal.is(errors::NO_SUCH_TABLE) => {}
                locked => locked?,
            }
        }
        let mut seen = self.definitions_seen().await?;
        if let Some(table) = first.outline.copied.as_ref().and_then(|it| seen.stored(it))
            && self.is_unused(table).await?
        {
            seen = Arc::new(seen.with_unused(&table.name));
        }
        let plan = self.plan_for(&seen, shape, given).await;
        match &plan.plan {
            Plan::Run(steps) if before(steps).eq(before(steps_of(first))) => {
                if plan.outline.copied.is_some() {
                    self.run(UNTIMED).await?;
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
            if !self.execute(&sql, Vec::new(), true).await?.rows.is_empty() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub(super) async fn open_frame(&mut self, frame: Frame) -> Result<(), MysqlError> {
        match frame {
            Frame::Transaction => self.begin_frame().await,
            Frame::Concurrent => self.begin_concurrent_frame().await,
            Frame::Savepoint | Frame::OuterSavepoint => self.at_savepoint("SAVEPOINT", frame).await,
        }
    }

    pub(super) async fn close_frame(
        &mut self,
        frame: Frame,
        keeps: bool,
    ) -> Result<(), MysqlError> {
        if matches!(frame, Frame::Transaction | Frame::Concurrent) {
            let ended = self.end(keeps).await;
            if ended.is_err() {
                // The client began no transaction, and its next statements must not run in this one.
                self.forget_transaction().await;
            }
            return ended;
        }
        let released = match keeps {
            true => self.at_savepoint("RELEASE", frame).await,
            false => Ok(()),
        };
        match keeps && released.is_ok() {
            true => Ok(()),
            false => released.and(Box::pin(self.undo_frame(frame)).await),
        }
    }

    /// Returns to a frame's savepoint. If that fails the transaction is lost, since it would commit half a statement.
    async fn undo_frame(&mut self, frame: Frame) -> Result<(), MysqlError> {
        let mut undone = self.at_savepoint("ROLLBACK TO", frame).await;
        if undone.as_ref().is_err_and(is_interrupted) {
            // A kill or a time limit stops one statement of the engine.
            undone = self.at_savepoint("ROLLBACK TO", frame).await;
        }
        if undone.is_ok() {
            self.at_savepoint("RELEASE", frame).await.ok();
            return Ok(());
        }
        self.lost.get_or_insert(Lost::Untold);
        self.forget_transaction().await;
        Err(lost())
    }

    /// Runs a command on a frame's savepoint, whose name differs from those of the frames around it.
    async fn at_savepoint(&mut self, words: &str, frame: Frame) -> Result<(), MysqlError> {
        if self.lost.is_some() {
            return Err(lost());
        }
        let sql = match frame {
            Frame::OuterSavepoint => format!("{words} mysql_span"),
            _ => format!("{words} mysql_statement_{}", self.program_depth()),
        };
        self.run(&sql).await
    }

    /// Takes steps that are no client's statement, in the open transaction.
    pub(super) async fn run_inside(&mut self, steps: Vec<Step>) -> Result<(), MysqlError> {
        let (made, outcome) = (Plan::Run(steps).into(), &mut Outcome::default());
        self.steps((&made, &[]), Place::Inside, outcome).await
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
        self.steps_at(self.now_us(), part, place, outcome).await
    }

    /// All parts of a statement see the same time.
    async fn steps_at(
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
            self.schema_read_at = outcome.read_at.filter(|_| place == Place::Inside);
            self.may_stream = self.is_for_client && can_stream(steps_of(made), step);
            let ran = self
                .step((step, &made.outline), given, now_us, outcome)
                .await;
            (self.schema_read_at, self.may_stream) = (None, false);
            if ran.is_err() && self.streamed.is_some() {
                Box::pin(self.abandon_rows()).await;
            }
            ran?;
        }
        if place == Place::Inside {
            outcome.end_plan(made, self.counts_found());
        }
        Ok(())
    }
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
