//! Reads whose result cannot be held whole. They run once more, and are [streamed](tidegate_engine::streaming).
//!
//! Outside a transaction such a read gets a read-only one, which is placed and checked for freshness like any other.

use std::pin::Pin;

use tidegate_engine::ErrorCode;
use tidegate_engine::activity::{Outcome, Running};
use tidegate_engine::result::{Params, ResultSet};
use tidegate_engine::statement_gate::Kind;
use tidegate_engine::statement_options::Piece;
use tidegate_engine::{Cause, StatementOptions};

use super::Session;
use crate::error::WireError;

/// Larger parameters are not copied for a second run.
const PARAMS_BYTES_MAX: usize = 1 << 20;

/// A result with rows still to come.
pub(super) struct Streamed {
    has_own_transaction: bool,
    /// The statement, if it is one of Hrana.
    pub(super) running: Option<Running>,
}

impl Session {
    /// [`Self::execute_for_schema`] for a caller that asks [`Self::has_more_rows`] afterwards.
    pub async fn execute_streaming(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        read_at: Option<u64>,
    ) -> Result<ResultSet, WireError> {
        let again = (params.size_bytes() <= PARAMS_BYTES_MAX).then(|| params.clone());
        let was_outside = self.is_autocommit();
        let whole = self
            .execute_for_schema(sql, options, params, true, read_at)
            .await;
        match (whole, again) {
            (Err(error), Some(params))
                if error.cause == Some(Cause::ResultNotHeld)
                    && was_outside == self.is_autocommit()
                    && options.locks.is_none()
                    && matches!(self.local.classify(sql), Ok(Kind::Read)) =>
            {
                match Box::pin(self.first_rows(sql, options, params, read_at)).await {
                    Err(refusal) if refusal.code == ErrorCode::Refused => Err(error),
                    first => first,
                }
            }
            (whole, _) => whole,
        }
    }

    /// True when the last result is complete only once [`Self::next_rows`] has returned no rows.
    pub fn has_more_rows(&self) -> bool {
        self.streamed.is_some()
    }

    /// True while the open transaction is not the client's, but that of a streamed result.
    pub fn streams_alone(&self) -> bool {
        (self.streamed.as_ref()).is_some_and(|it| it.has_own_transaction)
    }

    /// The next piece. A session that has dropped this future must not be used outside a transaction again.
    pub async fn next_rows(&mut self) -> Result<ResultSet, WireError> {
        // Outside a transaction the request would be an empty statement, which looks like the end.
        let streamed = self.streamed.take().filter(|_| !self.is_autocommit());
        let mut streamed = streamed.ok_or_else(|| {
            let message = "the result is incomplete, because another request has ended it";
            WireError::new(ErrorCode::Abort, message)
        })?;
        let next = asking_for(Piece::Next, StatementOptions::NONE);
        let piece = self.execute_with("", &next, Params::default(), true).await;
        if piece.as_ref().is_ok_and(|piece| !piece.rows.is_empty()) {
            self.streamed = Some(streamed);
            return piece;
        }
        self.leave(&streamed).await;
        let outcome = piece.as_ref().map(Outcome::of_result);
        self.end(streamed.running.take(), outcome);
        piece
    }

    /// Gives up the rows that are still to come, if there are any.
    pub fn abandon_rows(&mut self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async move {
            if let Some(mut streamed) = self.streamed.take() {
                if let Ok(local) = self.local.open() {
                    local.abandon_rows();
                }
                self.leave(&streamed).await;
                self.end(streamed.running.take(), Ok(Outcome::Abandoned));
            }
        })
    }

    async fn first_rows(
        &mut self,
        sql: &str,
        options: &StatementOptions,
        params: Params,
        read_at: Option<u64>,
    ) -> Result<ResultSet, WireError> {
        let streamed = Streamed {
            has_own_transaction: self.is_autocommit(),
            running: None,
        };
        if streamed.has_own_transaction {
            self.execute_for_schema(
                "BEGIN READONLY",
                StatementOptions::NONE,
                Params::default(),
                false,
                read_at,
            )
            .await?;
        }
        let options = asking_for(Piece::First, options);
        let mut first = self
            .execute_for_schema(sql, &options, params, true, read_at)
            .await;
        match &mut first {
            Ok(piece) if !piece.rows.is_empty() => {
                piece.position = piece.position.filter(|_| streamed.has_own_transaction);
                self.streamed = Some(Box::new(streamed));
            }
            _ => self.leave(&streamed).await,
        }
        first
    }

    async fn leave(&mut self, streamed: &Streamed) {
        if streamed.has_own_transaction {
            let kept = self.schema_read_at.take();
            self.roll_back().await;
            self.schema_read_at = kept;
        }
    }
}

fn asking_for(piece: Piece, options: &StatementOptions) -> StatementOptions {
    StatementOptions {
        piece: Some(piece),
        ..options.clone()
    }
}
