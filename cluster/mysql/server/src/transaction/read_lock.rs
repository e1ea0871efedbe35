//! `FLUSH TABLES WITH READ LOCK`, by which a dump tool gets one moment for all its connections.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::locking::LockCommand;
use tidegate_engine::{Params, ResultSet, Value};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::Transaction;
use super::engine::Request;
use super::streaming::Streamed;
use crate::error::{lost, no_database};
use crate::session::Session;
use crate::shared_snapshots::{Offer, ReadLock, Reader, SharedSnapshot};

impl Transaction {
    pub(crate) async fn take_read_lock(&mut self, session: &Session) -> Result<(), MysqlError> {
        session.server().name().ok_or_else(no_database)?;

        if self.read_lock.is_none() && (self.is_locked || self.holds_tables()) {
            let message = "Can't execute the given command because you have active locked tables or an active transaction";
            return Err(MysqlError::of(errors::LOCK_OR_ACTIVE_TRANSACTION, message));
        }
        self.commit_open(session).await?;
        if self.read_lock.is_some() {
            return Ok(());
        }
        if session.only_reads() {
            self.read_lock = Some(ReadLock::Offered(self.offer_snapshot(session).await?));
            return Ok(());
        }
        let limit = (session.variables().usual().table_lock_wait).or(session.lock_timeout());
        self.lock_command(session, LockCommand::LockWrites, limit)
            .await?
            .map_err(|error| session.refusal(&error))?;
        self.read_lock = Some(ReadLock::Held);
        Ok(())
    }

    /// The snapshot in which its reads run, if it shares one.
    pub(super) fn shared_snapshot(&self) -> Option<&Arc<SharedSnapshot>> {
        match (&self.current.joined, &self.read_lock) {
            (Some(joined), _) if self.is_in_transaction() => Some(joined),
            (_, Some(ReadLock::Offered(offer))) => Some(&offer.0),
            _ => None,
        }
    }

    /// The snapshot that its token offers. One that has just ended is joined too, so that a dump fails instead of
    /// getting two moments. After the idle limit the lock counts as released.
    pub(super) async fn snapshot_to_join(
        &mut self,
        session: &Session,
    ) -> Option<Arc<SharedSnapshot>> {
        let snapshot = (session
            .server()
            .shared_snapshots
            .find(&session.client().who.name)?
            .0)
            .clone();
        let is_valid = snapshot.taken.elapsed() < idle_max(session)?
            || self.is_in_use(session, &snapshot).await;
        is_valid.then_some(snapshot)
    }

    /// A forgotten snapshot lasts for its holders, but must not give its old moment to a new dump.
    async fn is_in_use(&mut self, session: &Session, snapshot: &SharedSnapshot) -> bool {
        idle_max(session).is_some_and(|max| !snapshot.has_idled(max))
            && self
                .run_shared(session, snapshot, "SELECT 1", Vec::new(), Request::ROWS)
                .await
                .is_ok()
    }

    pub(super) async fn read_shared(
        &mut self,
        session: &Session,
        snapshot: &SharedSnapshot,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Result<ResultSet, MysqlError> {
        if session.freshness() < snapshot.level.min(tidegate_engine::Freshness::Any) {
            return Err(MysqlError::unsupported(
                "a stricter tidegate_freshness than that of the FLUSH TABLES WITH READ LOCK whose snapshot is shared",
            ));
        }
        self.run_shared(session, snapshot, sql, values, request)
            .await
    }

    async fn run_shared(
        &mut self,
        session: &Session,
        snapshot: &SharedSnapshot,
        sql: &str,
        values: Vec<Value>,
        request: Request<'_>,
    ) -> Result<ResultSet, MysqlError> {
        let mut turn = snapshot.reader.clone().lock_owned().await;
        let rows = &mut turn.rows;
        if rows.is_autocommit() {
            return Err(lost());
        }
        rows.set_activity(session.activity().clone());
        let params = Params::positional(values);
        let outcome = match request.may_stream {
            true => Box::pin(rows.execute_streaming(sql, request.options, params, None)).await,
            false => rows.execute_with(sql, request.options, params, true).await,
        };
        self.shared_memory.merge(rows.take_result_memory());
        turn.last_read = Instant::now();
        if turn.rows.has_more_rows() {
            self.streamed = Some(Box::new(Streamed {
                turn: Some(turn),
                ..Streamed::default()
            }));
        }
        outcome.map_err(|error| session.refusal(&error))
    }

    /// Two dumps with one token cannot be told apart, so the second shares the moment of the first.
    async fn offer_snapshot(&mut self, session: &Session) -> Result<Arc<Offer>, MysqlError> {
        let (server, token) = (session.server().clone(), session.client().who.name.clone());
        let present = server.shared_snapshots.find(&token);
        if let Some(offer) = &present
            && self.is_in_use(session, &offer.0).await
        {
            return Ok(offer.clone());
        }
        // Waits while the database is closed.
        self.local_schema(session).await?;
        let level = session.freshness();
        let opened = async {
            let mut rows = server.front.open_session(&session.client().who)?;
            rows.set_freshness(level);
            rows.execute("BEGIN READONLY", Params::default(), false)
                .await?;
            rows.set_activity(session.activity().clone());
            rows.execute_with("SELECT 1", &super::lasting(), Params::default(), false)
                .await?;
            let definitions = server.plans.seen_by(&mut rows).await?;
            let last_read = Instant::now();
            Ok(SharedSnapshot {
                reader: Arc::new(Reader { rows, last_read }.into()),
                definitions,
                taken: Instant::now(),
                level,
            })
        };
        let snapshot = opened.await.map_err(|error| session.refusal(&error))?;
        Ok((server.shared_snapshots).offer(&token, snapshot, present.as_ref()))
    }

    pub(crate) fn has_read_lock(&self) -> bool {
        self.read_lock.is_some()
    }
}

fn idle_max(session: &Session) -> Option<Duration> {
    Some(
        session
            .server()
            .front
            .engine
            .get()?
            .options()
            .transaction_idle_max,
    )
}
