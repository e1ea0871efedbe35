//! Sends statements through the same [`Session`](RowSession) as every other client: reads here, writes on the primary.
//!
//! The engine's session is opened with the first statement that needs it, and let go when the database is
//! closed for a moment: an idle client must not keep a replica from taking a snapshot.

use std::sync::Arc;

use tidegate_engine::memory::Reservation;
use tidegate_engine::session::SessionState;
use tidegate_engine::{Params, ResultSet, Rights, StatementOptions, Value};
use tidegate_front::authentication::note_refused;
use tidegate_front::session::{Session as RowSession, Step as EngineStep};
use tidegate_mysql_dialect::MysqlError;

use super::takeover::Patience;
use super::{Lost, Transaction};
use crate::error::{closing, lost};
use crate::session::Session;

/// How the engine is to run a statement.
#[derive(Clone, Copy)]
pub(crate) struct Request<'a> {
    pub options: &'a StatementOptions,
    pub wants_rows: bool,
    /// Its rows may come in pieces.
    pub may_stream: bool,
    /// Where the schema was read that it was made for, if the engine is to check that.
    pub read_at: Option<u64>,
    /// It gives other values at each run.
    pub is_random: bool,
}

impl Request<'_> {
    /// All rows are wanted at once, whatever the schema.
    pub const ROWS: Self = Self {
        options: StatementOptions::NONE,
        wants_rows: true,
        may_stream: false,
        read_at: None,
        is_random: false,
    };
}

impl Transaction {
    /// Runs one statement of the engine.
    pub(crate) async fn execute(
        &mut self,
        session: &Session,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Result<ResultSet, MysqlError> {
        self.hold_if_needed(session).await?;
        let params = Params::positional(values);
        // A refused COMMIT has ended its transaction, and would find none the next time.
        self.nobody_could = !self.has_engine_transaction();
        let Request {
            options,
            wants_rows,
            may_stream,
            read_at,
            ..
        } = request;
        let rows = self.rows_for_statement(session)?;
        // Each caller up to the connection would hold, and copy for each statement, all of this future.
        let outcome = match may_stream && wants_rows {
            true => Box::pin(rows.execute_streaming(sql, options, params, read_at)).await,
            false => {
                Box::pin(rows.execute_for_schema(sql, options, params, wants_rows, read_at)).await
            }
        };
        if rows.has_more_rows() {
            self.streamed = Some(Box::default());
        }
        outcome.map_err(|error| {
            note_refused(session.client().who.name.as_deref(), &error);
            self.nobody_could &= self.rows.is_some() && error.awaits_takeover();
            session.refusal(&error)
        })
    }

    /// Returns true while its transaction is open on the primary, where each call costs a round trip.
    pub(crate) fn runs_ahead(&self) -> bool {
        self.rows.as_ref().is_some_and(RowSession::runs_ahead) && !self.reads_repeatably()
    }

    /// Sends writes there with one call. Returns the outcomes of the first ones, up to one that has failed.
    pub(crate) async fn execute_ahead(
        &mut self,
        session: &Session,
        steps: Vec<EngineStep>,
        read_at: Option<u64>,
    ) -> Result<Vec<Result<ResultSet, MysqlError>>, MysqlError> {
        self.hold_if_needed(session).await?;
        let rows = self.rows_for_statement(session)?;
        let results = Box::pin(rows.forward_ahead(steps, read_at)).await;
        self.note_if_lost();
        if self.is_lost() && results.last().is_none_or(Result::is_ok) {
            // The remaining writes must not run outside the transaction.
            return Err(lost());
        }
        let refusal = |error| {
            note_refused(session.client().who.name.as_deref(), &error);
            session.refusal(&error)
        };
        Ok(results.into_iter().map(|it| it.map_err(refusal)).collect())
    }

    /// Returns [`Self::rows`], which waits for locks as long as the running statement may.
    fn rows_for_statement(&mut self, session: &Session) -> Result<&mut RowSession, MysqlError> {
        let (of_rows, of_tables) = match self.waiting.limit {
            Some(own) => (Some(own), None),
            None => (
                session.lock_timeout(),
                session.variables().usual().table_lock_wait,
            ),
        };
        let rows = self.rows(session)?;
        rows.set_lock_timeout(of_rows);
        rows.set_table_lock_timeout(of_tables);
        Ok(rows)
    }

    /// Runs a query whose rows are wanted at once.
    pub(crate) async fn query(
        &mut self,
        session: &Session,
        sql: &str,
        values: Vec<Value>,
    ) -> Result<ResultSet, MysqlError> {
        self.execute(session, sql, values, Request::ROWS).await
    }

    /// The same without values and rows.
    pub(crate) async fn run(&mut self, session: &Session, sql: &str) -> Result<(), MysqlError> {
        self.run_with(session, sql, &[]).await
    }

    /// The same with values.
    pub(super) async fn run_with(
        &mut self,
        session: &Session,
        sql: &str,
        values: &[Value],
    ) -> Result<(), MysqlError> {
        self.run_as(session, sql, StatementOptions::NONE, values)
            .await
    }

    /// Runs a statement that has options, and discards its rows.
    pub(crate) async fn run_as(
        &mut self,
        session: &Session,
        sql: &str,
        options: &StatementOptions,
        values: &[Value],
    ) -> Result<(), MysqlError> {
        let request = Request {
            options,
            wants_rows: false,
            ..Request::ROWS
        };
        let mut patience = Patience::default();
        loop {
            match self.execute(session, sql, values.to_vec(), request).await {
                Err(_) if Box::pin(self.may_try_again(session, &mut patience)).await => {}
                ran => return ran.map(drop),
            }
        }
    }

    /// Returns no results if nothing took effect. An error is never retried, as the transaction may have committed.
    pub(crate) async fn execute_whole(
        &mut self,
        session: &Session,
        steps: Vec<EngineStep>,
        read_at: Option<u64>,
    ) -> Vec<Result<ResultSet, MysqlError>> {
        let (of_rows, of_tables) = (
            session.lock_timeout(),
            session.variables().usual().table_lock_wait,
        );
        let Ok(rows) = self.rows(session) else {
            return Vec::new();
        };
        rows.set_lock_timeout(of_rows);
        rows.set_table_lock_timeout(of_tables);
        let results = Box::pin(rows.execute_whole(steps, read_at)).await;
        if !results.is_empty() {
            self.current.unbound = None;
        }
        results
            .into_iter()
            .map(|it| it.map_err(|error| session.refusal(&error)))
            .collect()
    }

    /// The session that runs statements, opened where there is none.
    pub(crate) fn rows(&mut self, session: &Session) -> Result<&mut RowSession, MysqlError> {
        self.check_locks()?;
        if self.rows.is_none() {
            // A new member may have learnt of its shard since the statement was routed.
            let is_unsure = !session.root().has_default() && !self.is_pinned();
            if Arc::ptr_eq(session.server(), session.root())
                && (is_unsure || session.is_in_foreign())
            {
                return Err(closing("this node has joined a shard: connect again"));
            }
            let opened = session.server().front.open_session(&session.client().who);
            let mut rows = opened.map_err(|error| session.refusal(&error))?;
            let state = SessionState {
                begin_immediate: true,
                foreign_keys: session.variables().usual().foreign_key_checks,
                ..rows.state()
            };
            rows.restore(state);
            rows.set_activity(session.activity().clone());
            rows.awaited = self.awaited.take();
            self.rows = Some(rows);
        }
        let level = session.freshness();
        let rows = self.rows.as_mut().expect("opened above");
        rows.set_freshness(level);
        Ok(rows)
    }

    /// The engine has a transaction open for it, which may be only a snapshot.
    pub(crate) fn has_engine_transaction(&self) -> bool {
        self.rows
            .as_ref()
            .is_some_and(|rows| !rows.is_autocommit() && !rows.streams_alone())
    }

    /// True while it keeps the engine from being closed.
    pub(crate) fn holds_engine(&self) -> bool {
        self.rows.is_some() || self.read_lock.is_some() || self.current.joined.is_some()
    }

    /// Lets go of it; an open transaction is lost.
    pub(crate) fn release(&mut self, session: &Session) {
        self.dropped_locks |= self.read_lock.take().is_some() || self.holds_locks();
        self.current.joined = None;
        if let Some(streamed) = &mut self.streamed {
            streamed.turn = None;
        }
        if self.has_engine_transaction() && self.current.reading.is_none() {
            self.lost = Some(Lost::Untold);
            session.activity().note_no_transaction();
        }
        if let Some(rows) = self.rows.take() {
            self.awaited = rows.awaited;
        }
    }

    /// Ends it for good, and rolls back what is open.
    pub(crate) async fn close(&mut self, session: &Session) {
        self.leave(session).await;
        if let Some(rows) = self.rows.take() {
            rows.close().await;
        }
        *self = Self::default();
    }

    pub(crate) fn set_rights(&mut self, rights: Rights) {
        if let Some(rows) = &mut self.rows {
            rows.set_rights(rights);
        }
    }

    /// The memory reserved for the rows of its answers so far. Keep it until they have been sent.
    pub(crate) fn take_result_memory(&mut self) -> Reservation {
        let mut memory = std::mem::take(&mut self.shared_memory);
        if let Some(rows) = &mut self.rows {
            memory.merge(rows.take_result_memory());
        }
        memory
    }

    /// Reserves memory for rows again that [`Self::take_result_memory`] has taken.
    pub(crate) fn keep_result_memory(&mut self, memory: Reservation) {
        self.shared_memory.merge(memory);
    }
}
