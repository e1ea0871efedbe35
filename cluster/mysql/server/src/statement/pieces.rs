//! Runs a long INSERT in pieces, as a whole or not at all.
//!
//! Its plans would take thirty times the memory of its text, so only those of the running pieces exist. A replica
//! sends many pieces with one call, because the statement holds the write lock during each round trip.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_front::session::Step as EngineStep;
use tidegate_mysql_dialect::{MysqlError, Place, Plan, Translation};
use tidegate_mysql_wire::bulk::Piece;
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use super::ahead::{for_engine, independent_step};
use super::functions::calls_functions;
use super::outcome::Outcome;
use super::raised::shift_row;
use crate::plans::Schema;
use crate::transaction::frames::Frame;
use crate::verb::Verb;

/// One call takes pieces until they have so many bytes of SQL and values, or their shapes have so many.
const CALL_BYTES: usize = 512 << 10;
const CALL_SHAPE_BYTES: usize = 64 << 10;

/// The plan of a piece, and the values that it takes.
type PlannedPiece = (Arc<Translation>, Vec<Value>);

impl Execution<'_> {
    pub(super) async fn in_pieces(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Answer, MysqlError> {
        // What is wrong with the statement as a whole is told before it waits for the write lock.
        if let Some(first) = pieces.first() {
            let (plan, _) = self.plan_piece(schema, first, given).await;
            self.transaction
                .check_access(self.session, Verb::Writes, &plan.plan)
                .await?;
            self.check_unused_by_callers(&plan)?;
            if plan.outline.by_row.is_some() {
                return Box::pin(self.write_by_row(schema, &plan, pieces, given)).await;
            }
            self.transaction
                .confirm(self.session, schema, &first.shape, &plan.plan)
                .await?;
            if let Plan::Refuse(refusal) = &plan.plan {
                return Err(refusal.clone());
            }
        }
        self.transaction.begin_implicitly(self.session).await?;
        self.transaction.begin_writing(self.session).await?;
        self.transaction.set_next_read_only(None);
        let frame = match self.transaction.is_in_transaction() {
            true => Frame::Savepoint(self.environment.depth()),
            false => Frame::Transaction,
        };
        self.transaction.open_frame(self.session, frame).await?;
        self.transaction.begin_steps();
        let last_id = self.session.history().last_id;
        let ran = self.piece_by_piece(schema, pieces, given).await;
        let ended = self
            .transaction
            .close_frame(self.session, frame, ran.is_ok())
            .await;
        self.transaction.end_steps();
        let history = self.session.history_mut();
        let ran = ran.and_then(|outcome| ended.map(|()| history.answer_of(outcome)));
        // The ids of the pieces before a failure belong to no row.
        ran.inspect_err(|_| history.last_id = last_id)
    }

    async fn piece_by_piece(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> Result<Outcome, MysqlError> {
        let now_us = self.environment.now_us(self.session);
        let mut outcome = Outcome::new(schema.read_at);
        let mut pieces = pieces.iter();
        while !pieces.as_slice().is_empty() {
            let (planned, ahead) = self.plan_call(schema, &mut pieces, given, now_us).await;
            let mut ran_ahead = match ahead.len() {
                0 | 1 => Vec::new(),
                _ => {
                    (self
                        .transaction
                        .execute_ahead(self.session, ahead, outcome.read_at))
                    .await?
                }
            }
            .into_iter();
            for (plan, values) in planned {
                self.count_skipped_rows_for(&plan).await?;
                self.ran_ahead = ran_ahead.next().map(Box::new);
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
        }
        Ok(outcome)
    }

    /// Plans the next pieces, and at least one. Also returns the steps of the first ones, which can be sent together.
    async fn plan_call(
        &mut self,
        schema: &Schema,
        pieces: &mut std::slice::Iter<'_, Piece>,
        given: &[Value],
        now_us: i64,
    ) -> (Vec<PlannedPiece>, Vec<EngineStep>) {
        let (mut planned, mut steps, mut bytes, mut shape_bytes) = (Vec::new(), Vec::new(), 0, 0);
        while bytes < CALL_BYTES
            && shape_bytes < CALL_SHAPE_BYTES
            && let Some(piece) = pieces.next()
        {
            let next = self.plan_piece(schema, piece, given).await;
            let step = self.step_ahead(&next, now_us);
            planned.push(next);
            let Some(step) = step else {
                break;
            };
            let values = step.params.positional.iter();
            bytes += step.sql.len() + values.map(Value::size_bytes).sum::<usize>();
            shape_bytes += piece.shape.len();
            steps.push(step);
        }
        (planned, steps)
    }

    /// Returns the step of a piece, if it goes to the primary and needs nothing of the pieces before it.
    fn step_ahead(&self, (plan, values): &PlannedPiece, now_us: i64) -> Option<EngineStep> {
        let step = independent_step(plan).filter(|_| self.transaction.runs_ahead())?;
        let options = self.options_of(step, &plan.outline);
        if calls_functions(step) || options.repeatable.is_some() {
            return None;
        }
        let moment = self.session.moment(now_us, &[]);
        let (values, _) = self.bind((step, &plan.outline), values, &moment).ok()?;
        Some(for_engine(step, options, values))
    }

    /// Returns the plan of a piece, and the values that it takes.
    pub(super) async fn plan_piece(
        &mut self,
        schema: &Schema,
        piece: &Piece,
        given: &[Value],
    ) -> PlannedPiece {
        let values = [&given[piece.rows.clone()], &given[piece.end.clone()]].concat();
        let (plan, general) =
            (self.general_plan_for(&schema.definitions, &piece.shape, &values)).await;
        (plan, general.map_or(values, |it| it.values))
    }
}
