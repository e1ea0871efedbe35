//! Runs a long INSERT in pieces, as a whole or not at all.
//!
//! Its plans would take thirty times the memory of its text, so only that of the running piece exists.

use std::sync::Arc;

use tidegate_engine::Value;
use tidegate_mysql_dialect::{MysqlError, Place, Plan, Translation};
use tidegate_mysql_wire::bulk::Piece;
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use super::outcome::Outcome;
use super::raised::shift_row;
use crate::plans::Schema;
use crate::transaction::frames::Frame;
use crate::verb::Verb;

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
        for piece in pieces {
            let (plan, values) = self.plan_piece(schema, piece, given).await;
            self.count_skipped_rows_for(&plan).await?;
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

    /// Returns the plan of a piece, and the values that it takes.
    pub(super) async fn plan_piece(
        &mut self,
        schema: &Schema,
        piece: &Piece,
        given: &[Value],
    ) -> (Arc<Translation>, Vec<Value>) {
        let values = [&given[piece.rows.clone()], &given[piece.end.clone()]].concat();
        let (plan, general) =
            (self.general_plan_for(&schema.definitions, &piece.shape, &values)).await;
        (plan, general.map_or(values, |it| it.values))
    }
}
