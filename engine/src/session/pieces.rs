//! A session's side of a [streamed](crate::streaming) result.

use std::sync::mpsc;

use tokio::sync::oneshot;

use super::Session;
use crate::activity::Activity;
use crate::error::{Error, Result};
use crate::result::{Params, ResultSet};
use crate::statement_options::StatementOptions;
use crate::streaming;
use crate::threads::cancel::{CancelOnDrop, Reason};
use crate::threads::outlet::Ask;
use crate::threads::step::{Request, RunStep, Step, StepReply};

/// A read that is running on the thread of the session's transaction.
pub(super) struct Streamed {
    asks: mpsc::Sender<Ask>,
    end: oneshot::Receiver<StepReply>,
    guard: CancelOnDrop,
}

impl Session {
    /// Gives up the rest of a streamed result, if there is one. Its transaction stays open.
    pub fn abandon_rows(&mut self) {
        // The thread stops at its next piece. An interrupt might end the transaction as well.
        if let Some(streamed) = self.streamed.take() {
            drop(streamed.guard.disarm());
        }
    }

    /// Begins a read, and returns its first piece.
    pub(super) async fn first_piece(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
    ) -> Result<ResultSet> {
        let node = &self.shared().options;
        let whole_max = node.result_bytes_max as u64;
        let is_off = (node.streaming.bytes_max).is_some_and(|max| max <= whole_max);
        let transaction = (self.transaction.as_ref())
            .filter(|open| !is_off && open.when_suspended(|_| ()).is_none())
            .ok_or_else(streaming::impossible)?;
        let cancel = self.new_cancel();
        cancel.claim();
        let guard = CancelOnDrop::new(cancel.clone());
        let ((asks, asked), (respond, end)) = (mpsc::channel(), oneshot::channel());
        let request = Request {
            sql: sql.to_owned(),
            options: options.clone(),
            params,
            want_rows: true,
            values: self.values,
            schema_read_at: self.schema_read_at,
            cancel,
            reserves_ids: false,
        };
        let step = RunStep {
            request,
            may_join: false,
            respond,
        };
        if let Err(error) = (self.shared()).send_step(transaction, Step::Stream(step, asked)) {
            self.transaction = None;
            return Err(error);
        }
        self.streamed = Some(Streamed { asks, end, guard });
        self.next_piece().await
    }

    /// Only the thread's own word that the read has succeeded gives the piece without rows.
    pub(super) async fn next_piece(&mut self) -> Result<ResultSet> {
        let streamed = self.streamed.take().ok_or_else(streaming::impossible)?;
        // For a forwarded session each piece is a statement of its own.
        if self.activity.as_ref().is_some_and(Activity::must_stop) {
            streamed.guard.cancel(Reason::Killed);
        }
        let (ask, piece) = oneshot::channel();
        streamed.asks.send(ask).ok();
        let piece = match streamed.guard.answer(piece).await? {
            Some((piece, memory)) => {
                (self.streamed, self.result_memory) = (Some(streamed), memory);
                piece
            }
            None => self.last_piece(streamed).await?,
        };
        if let Err(error) = self.shared().check_current() {
            (self.streamed, self.transaction) = (None, None);
            return Err(error);
        }
        Ok(piece)
    }

    async fn last_piece(&mut self, streamed: Streamed) -> Result<ResultSet> {
        let Some(reply) = streamed.guard.answer(streamed.end).await? else {
            let error = self.transaction.take().map(|open| open.why_ended());
            return Err(error.unwrap_or(Error::Closed));
        };
        if !reply.open {
            self.transaction = None;
        }
        reply.outcome.map(|reply| reply.result)
    }
}
