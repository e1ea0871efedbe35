//! Runs a statement about tables: finds its plan, and takes its steps.
//!
//! A statement of one step runs as it is. Several steps that write are one transaction, or inside a
//! client's transaction one savepoint: it happens as a whole or not at all.
//!
//! What changes tables is planned once more inside of that transaction. This node may be behind the primary, and others
//! go first while it waits for its turn: a table that is rebuilt from an earlier definition loses what was added since.

use std::sync::Arc;

use tidegate_engine::{ResultSet, Value};
use tidegate_mysql_dialect::{Answers, Column, MysqlError, Place, Plan, ProcessList, Step, wire};
use tidegate_mysql_functions::errors;
use tidegate_mysql_wire::bulk::{Piece, pieces};
use tidegate_mysql_wire::literals::Statement;
use tidegate_mysql_wire::reply::Answer;
use tidegate_mysql_wire::session_commands::{Begin, SessionCommand};
use tidegate_mysql_wire::value::{ANY_TEXT, column, kind_of, settle};

use super::duplicate;
use super::error::{ends_transaction, is_interrupted};
use super::locks::{is_locking, locks_of_definition};
use super::planning::{Schema, Verb};
use super::prepared::given;
use super::session::Session;
use super::takeover::Patience;
use super::transaction::Lost;
use super::written::Written;

/// Name of the savepoint around several steps.
const SAVEPOINT: &str = "mysql_statement";

/// A statement outside a transaction is tried so often in a concurrent frame, and then in one that cannot conflict.
const CONCURRENT_TRIES: usize = 3;

/// What holds several steps together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Frame {
    /// Nothing: there is one, or all of them read.
    None,
    Transaction,
    /// A transaction that waits only for the holders of its rows.
    Concurrent,
    Savepoint,
}

/// Steps with the values of their statement.
type Part<'a> = (&'a [Step], &'a [Value]);

/// What the steps have given so far.
#[derive(Default)]
struct Outcome {
    answer: Option<Answer>,
    kept: Vec<Value>,
    found_rows: Option<i64>,
    /// Where the schema was read that they were made for.
    read_at: Option<u64>,
    written: Written,
    /// Nothing was done: for the tables as they are now, this is the plan.
    instead: Option<Arc<Plan>>,
}

impl Session {
    /// Runs a statement as it is translated for this schema.
    pub(super) async fn planned_for(
        &mut self,
        schema: &Schema,
        shape: &str,
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        if let Some(pieces) = pieces(shape, given.len()) {
            return self.in_pieces(schema, &pieces, given).await;
        }
        let mut plan = self.plan_for(&schema.definitions, shape, given).await;
        let verb = Verb::of(shape);
        self.check_access(verb, &plan).await?;
        if !self.is_locked && verb == Verb::Defines && commits_in_vain(&plan) {
            self.commit_open().await?;
        }
        self.confirm(schema, shape, &plan).await?;
        loop {
            return match &*plan {
                Plan::Refuse(refusal) => Err(refusal.clone()),
                Plan::Nothing => Ok(Answer::NOTHING),
                Plan::Rows { columns, rows } => {
                    self.found_rows = rows.len() as i64;
                    Ok(shown(columns.clone(), rows.clone()))
                }
                Plan::Run(steps) if steps.iter().any(|step| step.is_ddl) => {
                    let outcome =
                        Box::pin(self.try_to_take(&[(steps, given)], Some(shape), None)).await?;
                    if let Some(instead) = outcome.instead {
                        plan = instead;
                        continue;
                    }
                    Ok(outcome.answer.unwrap_or(Answer::NOTHING))
                }
                Plan::Run(steps) => self.take(&[(steps, given)], schema.read_at).await,
                Plan::Temporary(change) => {
                    self.change_temporary(change, (schema, shape, given)).await
                }
            };
        }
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
            self.check_access(Verb::Writes, &plan).await?;
            self.confirm(schema, &first.shape, &plan).await?;
            if let Plan::Refuse(refusal) = &*plan {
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
        ran.and_then(|answer| ended.map(|()| answer))
    }

    async fn piece_by_piece(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        let now_us = self.now_us();
        let mut outcome = Outcome {
            read_at: schema.read_at,
            ..Outcome::default()
        };
        for piece in pieces {
            let (plan, values) = self.plan_piece(schema, piece, given).await;
            match &*plan {
                Plan::Run(steps) => {
                    let part = (&steps[..], &values[..]);
                    self.steps_at(now_us, &[part], Place::Inside, &mut outcome)
                        .await?;
                }
                Plan::Refuse(refusal) => return Err(refusal.clone()),
                Plan::Nothing | Plan::Rows { .. } | Plan::Temporary(_) => {}
            }
        }
        Ok(outcome.answer.unwrap_or(Answer::NOTHING))
    }

    async fn plan_piece(
        &mut self,
        schema: &Schema,
        piece: &Piece,
        given: &[Value],
    ) -> (Arc<Plan>, Vec<Value>) {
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
        if !statement.into.is_empty() {
            return Ok(Vec::new());
        }
        match SessionCommand::read(statement)? {
            Some(
                order @ (SessionCommand::Ask(_)
                | SessionCommand::Warnings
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
        let plan = self.plan(&statement.shape, &values).await?;
        let steps = match &*plan {
            Plan::Refuse(refusal) => return Err(refusal.clone()),
            Plan::Nothing | Plan::Temporary(_) => return Ok(Vec::new()),
            Plan::Rows { columns, .. } => return Ok(columns.clone()),
            Plan::Run(steps) => steps,
        };
        for step in steps {
            match &step.answers {
                Answers::Rows(columns) => return Ok(columns.clone()),
                Answers::RowsAsTheyCome => {
                    let described = self.rows()?.describe(&step.sql).await;
                    let described = described.map_err(|error| self.refusal(&error, &step.sql))?;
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
        parts: &[Part<'_>],
        read_at: Option<u64>,
    ) -> Result<Answer, MysqlError> {
        let outcome = self.try_to_take(parts, None, read_at).await?;
        Ok(outcome.answer.unwrap_or(Answer::NOTHING))
    }

    /// `anew` is the shape of one that is planned once more.
    async fn try_to_take(
        &mut self,
        parts: &[Part<'_>],
        anew: Option<&str>,
        read_at: Option<u64>,
    ) -> Result<Outcome, MysqlError> {
        let was_locked = self.is_locked;
        let steps = || parts.iter().flat_map(|(steps, _)| *steps);
        if steps().any(|step| step.is_ddl) {
            self.commit_open().await?;
        } else if steps().any(uses_tables) {
            self.begin_implicitly().await?;
            self.transaction.next_read_only = None;
            if steps().any(|step| writes(step) || is_locking(step)) {
                Box::pin(self.begin_writing()).await?;
            }
        }
        self.pass_on_foreign_keys().await?;
        let mut outcome = Outcome {
            read_at,
            ..Outcome::default()
        };
        self.is_half_way = true;
        let ran = self.framed(parts, anew, &mut outcome).await;
        self.is_half_way = false;
        // What was set for the others is set back, whatever became of them.
        let set_back = self
            .steps(parts, Place::After, &mut Outcome::default())
            .await;
        let locked = match was_locked && !self.is_locked {
            true => self.lock_again().await,
            false => Ok(()),
        };
        ran.and(set_back).and(locked)?;
        if let Some(found) = outcome.found_rows {
            self.found_rows = found;
        }
        Ok(outcome)
    }

    /// The steps before and in the transaction that holds them together.
    async fn framed(
        &mut self,
        parts: &[Part<'_>],
        anew: Option<&str>,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        self.steps(parts, Place::Before, outcome).await?;
        let inside = parts.iter().flat_map(|(steps, _)| *steps);
        let inside: Vec<&Step> = inside.filter(|step| step.place == Place::Inside).collect();
        let is_compound = inside.len() > 1 && inside.iter().any(|step| writes(step));
        if anew.is_none()
            && (is_compound || (inside.iter().any(|step| is_locking(step)) && !self.is_read_only()))
            && !(inside.iter()).any(|step| step.is_ddl || step.calls_lock_function())
            && !self.is_in_transaction()
            && self.is_concurrent()
            && Box::pin(self.framed_concurrently(parts, outcome)).await?
        {
            return Ok(());
        }
        let frame = match anew.is_some() || is_compound {
            false => Frame::None,
            true if !self.is_in_transaction() => Frame::Transaction,
            true => Frame::Savepoint,
        };
        self.open_frame(frame).await?;
        let ran = match (frame, anew, parts) {
            (Frame::Transaction, Some(shape), [part]) => {
                Box::pin(self.steps_anew(shape, *part, outcome)).await
            }
            _ => self.steps(parts, Place::Inside, outcome).await,
        };
        let ended = self.close_frame(frame, ran.is_ok()).await;
        ran.and(ended)
    }

    /// False when each try was rolled back: a client that began no transaction does not expect 1213.
    async fn framed_concurrently(
        &mut self,
        parts: &[Part<'_>],
        outcome: &mut Outcome,
    ) -> Result<bool, MysqlError> {
        for _ in 0..CONCURRENT_TRIES {
            self.open_frame(Frame::Concurrent).await?;
            let ran = self.steps(parts, Place::Inside, outcome).await;
            let ended = self.close_frame(Frame::Concurrent, ran.is_ok()).await;
            match ran.and(ended) {
                Err(refusal) if ends_transaction(&refusal) => {
                    *outcome = Outcome {
                        read_at: outcome.read_at,
                        ..Outcome::default()
                    };
                }
                ran => return ran.map(|()| true),
            }
        }
        Ok(false)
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
        let seen = self.definitions_seen().await?;
        let plan = self.plan_for(&seen, shape, given).await;
        match &*plan {
            Plan::Run(steps) if before(steps).eq(before(first)) => {
                self.steps(&[(steps, given)], Place::Inside, outcome)
                    .await?;
            }
            _ => outcome.instead = Some(plan),
        }
        Ok(())
    }

    async fn open_frame(&mut self, frame: Frame) -> Result<(), MysqlError> {
        match frame {
            Frame::None => Ok(()),
            Frame::Transaction => self.begin(Begin::Write).await,
            Frame::Concurrent => self.begin_concurrent_frame().await,
            Frame::Savepoint => self.run(&format!("SAVEPOINT {SAVEPOINT}")).await,
        }
    }

    async fn close_frame(&mut self, frame: Frame, keeps: bool) -> Result<(), MysqlError> {
        match (frame, keeps) {
            (Frame::None, _) => Ok(()),
            (Frame::Transaction | Frame::Concurrent, keeps) => {
                let ended = self.end(keeps).await;
                if ended.is_err() {
                    // The client began no transaction, and its next statements must not run in this one.
                    self.forget_transaction().await;
                }
                ended
            }
            (Frame::Savepoint, true) => self.run(&format!("RELEASE {SAVEPOINT}")).await,
            (Frame::Savepoint, false) => {
                // Where the transaction is gone there is nothing to go back to.
                if self.run(&format!("ROLLBACK TO {SAVEPOINT}")).await.is_ok() {
                    self.run(&format!("RELEASE {SAVEPOINT}")).await.ok();
                }
                Ok(())
            }
        }
    }

    async fn steps(
        &mut self,
        parts: &[Part<'_>],
        place: Place,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let mut steps = parts.iter().flat_map(|(steps, _)| *steps);
        if !steps.any(|step| step.place == place) {
            return Ok(());
        }
        self.steps_at(self.now_us(), parts, place, outcome).await
    }

    /// All parts of a statement see the same time.
    async fn steps_at(
        &mut self,
        now_us: i64,
        parts: &[Part<'_>],
        place: Place,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        for (steps, given) in parts {
            if place == Place::Inside {
                outcome.kept.clear();
            }
            for step in steps.iter().filter(|step| step.place == place) {
                self.schema_read_at = outcome.read_at.filter(|_| place == Place::Inside);
                let ran = self.step(step, given, now_us, outcome).await;
                self.schema_read_at = None;
                ran?;
            }
        }
        Ok(())
    }

    async fn step(
        &mut self,
        step: &Step,
        given: &[Value],
        now_us: i64,
        outcome: &mut Outcome,
    ) -> Result<(), MysqlError> {
        let is_upsert = matches!(step.answers, Answers::Upserted(_));
        let wants_rows = step.must_be_empty || is_upsert || gives_rows(&step.answers);
        let switched = match self
            .pending_foreign_keys()
            .filter(|_| writes(step) && !step.is_ddl && step.place == Place::Inside)
        {
            Some(on) if self.has_engine_transaction() => {
                Some(Box::pin(self.switched(&step.sql, on)).await?)
            }
            _ => None,
        };
        let (mut patience, was_open) = (Patience::default(), self.is_in_transaction());
        let ran = loop {
            let moment = self.moment(now_us, &outcome.kept);
            let values = step
                .parameters
                .iter()
                .map(|one| match ProcessList::is_asked_by(one) {
                    true => Ok(self.process_list(true).json()),
                    false => one.value(given, &moment),
                });
            let values = values.collect::<Result<Vec<_>, _>>()?;
            if self.reads_repeatably() && uses_tables(step) {
                break Box::pin(self.read_repeatably(&step.sql, values)).await;
            }
            match self
                .execute(switched.as_ref().unwrap_or(&step.sql), values, wants_rows)
                .await
            {
                // Only its snapshot has ended, which this step does not need.
                Err(refusal)
                    if ends_transaction(&refusal)
                        && self.reads_repeatably()
                        && self.has_engine_transaction() =>
                {
                    self.run("ROLLBACK").await?;
                }
                Err(_) if self.may_try_again(&mut patience).await => {}
                ran => break ran,
            }
        };
        // A full disk or a time limit can make the engine roll all of it back.
        if was_open && !self.is_in_transaction() {
            self.lost = Some(Lost::Untold);
        }
        match ran {
            Err(refusal) if is_interrupted(&refusal) => Err(refusal),
            Err(_) if step.ignores_errors && self.lost.is_none() => Ok(()),
            Err(refusal) if refusal.is(errors::DUP_ENTRY) => {
                let moment = self.moment(now_us, &outcome.kept);
                let values = step.parameters.iter().map(|one| one.value(given, &moment));
                let values = values.collect::<Result<Vec<_>, _>>()?;
                let tables = self.server.plans.known();
                let message = duplicate::told(&refusal.message, &step.sql, &values, &tables);
                Err(MysqlError {
                    message: message.unwrap_or(refusal.message),
                    ..refusal
                })
            }
            Err(refusal) if refusal.is(errors::NO_REFERENCED_ROW) => {
                let tables = self.server.plans.known();
                let told = duplicate::child(&step.sql, &tables, &self.server.config.database);
                Err(MysqlError {
                    message: told.unwrap_or(refusal.message),
                    ..refusal
                })
            }
            Err(refusal) => Err(refusal),
            Ok(result) if step.must_be_empty && !result.rows.is_empty() => {
                let message = "Cannot add or update a child row: a foreign key constraint fails";
                let named = match result.rows[0].first() {
                    Some(Value::Text(error)) => MysqlError::from_engine(error),
                    _ => None,
                };
                Err(named.unwrap_or_else(|| MysqlError::of(errors::NO_REFERENCED_ROW, message)))
            }
            Ok(result) if step.chooses_id() => {
                if let Some(row) = result.rows.first() {
                    self.last_id = outcome.written.choose(&row[0]);
                }
                // An UPDATE that can change no row has no other step.
                outcome.answer = Some(outcome.written.answer());
                Ok(())
            }
            Ok(mut result) if step.explains() => {
                if let Answers::Rows(columns) = &step.answers {
                    result.rows =
                        Box::pin(self.explanation(&step.sql, &result.rows, columns)).await?;
                }
                self.note(&step.answers, result, given, outcome)
            }
            Ok(mut result) if step.assigns_variables() => {
                self.assigned = result.rows.pop().unwrap_or_default();
                let Answers::Rows(columns) = &step.answers else {
                    outcome.kept.extend_from_slice(&self.assigned);
                    return Ok(());
                };
                (result.rows.iter_mut()).for_each(|row| row.truncate(columns.len()));
                self.note(&step.answers, result, given, outcome)
            }
            Ok(result) if step.calls_lock_function() => {
                let row = result.rows.concat();
                // From here on the statement must not be planned and run again: it would take its lock twice.
                outcome.read_at = None;
                outcome
                    .kept
                    .push(Box::pin(self.call_lock_function(&row)).await?);
                Ok(())
            }
            Ok(result) => self.note(&step.answers, result, given, outcome),
        }
    }

    /// Takes from a step's result what the client sees, or what later steps need.
    fn note(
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

/// A sum of whole numbers beyond 64 bits is a double for the engine, and an error for MySQL.
fn check_range(columns: &[Column], rows: &[Vec<Value>]) -> Result<(), MysqlError> {
    const BEYOND: f64 = 9_223_372_036_854_775_807.0;
    let is_whole = |column: &Column| column.kind.wire == wire::LONGLONG;
    for (at, _) in columns.iter().enumerate().filter(|(_, c)| is_whole(c)) {
        let is_beyond = |row: &Vec<Value>| matches!(row.get(at), Some(Value::Real(real)) if real.abs() >= BEYOND);
        if rows.iter().any(is_beyond) {
            let message = format!("BIGINT value is out of range in '{}'", columns[at].name);
            return Err(MysqlError::of(errors::DATA_OUT_OF_RANGE, message));
        }
    }
    Ok(())
}

fn shown(mut columns: Vec<Column>, rows: Vec<Vec<Value>>) -> Answer {
    settle(&mut columns, &rows);
    Answer::Rows { columns, rows }
}

fn gives_rows(answers: &Answers) -> bool {
    matches!(
        answers,
        Answers::Rows(_) | Answers::RowsAsTheyCome | Answers::Keep | Answers::FoundRows
    )
}

fn writes(step: &Step) -> bool {
    !gives_rows(&step.answers)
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

/// `SELECT 1` belongs to no transaction.
fn uses_tables(step: &Step) -> bool {
    writes(step) || step.sql.contains("FROM")
}
