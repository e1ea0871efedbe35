//! Runs a long INSERT in pieces, as a whole or not at all.
//!
//! Its plans would take thirty times the memory of its text, so only that of the running piece exists. Pieces of
//! constants have the same few plans, so a shorter statement is cut too where its client cannot tell.

use std::sync::Arc;

use tidegate_engine::{Value, names};
use tidegate_mysql_dialect::{MysqlError, Place, Plan, Translation};
use tidegate_mysql_wire::bulk::Piece;
use tidegate_mysql_wire::reply::Answer;

use super::Execution;
use super::outcome::Outcome;
use super::raised::shift_row;
use super::run::Tries;
use crate::plans::Schema;
use crate::verb::Verb;

impl Execution<'_> {
    /// Returns true if these pieces do exactly what their statement would do at once.
    pub(super) async fn may_cut(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
    ) -> bool {
        let (made, _) = self.plan_piece(schema, &pieces[0], given).await;
        let outline = &made.outline;
        let target = (outline.uses.targets.first()).and_then(|it| schema.definitions.table(it));
        // The engine lets a row refer to a later one of the same statement.
        let is_independent = target.is_some_and(|table| {
            !(table.foreign_keys.iter()).any(|key| names::same(&key.parent, &table.name))
        });
        // A handler of a stored program would need the rows before one that fails.
        self.environment.depth() == 0
            && is_independent
            && matches!(&made.plan, Plan::Run(steps) if steps.len() == 1)
            && made.warnings.count == 0
            && !outline.ignores
    }

    /// A statement that `is_short` takes no more locks than it would at once.
    pub(super) async fn in_pieces(
        &mut self,
        schema: &Schema,
        pieces: &[Piece],
        given: &[Value],
        is_short: bool,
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
        self.transaction.pass_on_foreign_keys(self.session).await?;
        let mut tries = Tries::new(is_short);
        loop {
            let frame = tries.frame(self);
            self.transaction.open_frame(self.session, frame).await?;
            self.transaction.begin_steps();
            let ran = self.piece_by_piece(schema, pieces, given).await;
            let ended = self
                .transaction
                .close_frame(self.session, frame, ran.is_ok())
                .await;
            self.transaction.end_steps();
            match ran.and_then(|outcome| ended.map(|()| outcome)) {
                Err(error) if tries.repeats(frame, &error) => {}
                ran => return ran.map(|outcome| self.session.history_mut().answer_of(outcome)),
            }
        }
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
