//! `FLUSH TABLES WITH READ LOCK`, by which a dump tool gets one moment for all its connections.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tidegate_engine::locking::LockCommand;
use tidegate_engine::streaming::LASTING_SNAPSHOT;
use tidegate_engine::{Params, ResultSet, Rights, Value};
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_functions::errors;

use super::error::no_database;
use super::session::{Session, Streamed};
use super::shared_snapshots::{Offer, ReadLock, Reader, SharedSnapshot};

impl Session {
    pub(super) async fn take_read_lock(&mut self) -> Result<(), MysqlError> {
        self.server.name().ok_or_else(no_database)?;
        let has_tables = self.rows.as_ref().is_some_and(|rows| rows.holds_tables());
        if self.read_lock.is_none() && (self.is_locked || has_tables) {
            let message = "Can't execute the given command because you have active locked tables or an active transaction";
            return Err(MysqlError::of(errors::LOCK_OR_ACTIVE_TRANSACTION, message));
        }
        self.commit_open().await?;
        if self.read_lock.is_some() {
            return Ok(());
        }
        if self.client.who.role.rights() == Rights::Read {
            self.read_lock = Some(ReadLock::Offered(self.offer_snapshot().await?));
            return Ok(());
        }
        let limit = (self.variables.usual().table_lock_wait).or(self.lock_timeout());
        match self.lock_command(LockCommand::LockWrites, limit).await? {
            Ok(_) => self.read_lock = Some(ReadLock::Held),
            Err(error) if matches!(&*error.code, "TIDEGATE_REFUSED" | "SQLITE_MISUSE") => {
                return Err(MysqlError::unsupported(
                    "FLUSH TABLES WITH READ LOCK while the primary runs an earlier release",
                ));
            }
            Err(error) => return Err(self.refusal(&error)),
        }
        Ok(())
    }

    /// The snapshot in which its reads run, if it shares one.
    pub(super) fn shared_snapshot(&self) -> Option<&Arc<SharedSnapshot>> {
        match (&self.transaction.joined, &self.read_lock) {
            (Some(joined), _) if self.is_in_transaction() => Some(joined),
            (_, Some(ReadLock::Offered(offer))) => Some(&offer.0),
            _ => None,
        }
    }

    /// The snapshot that its token offers. One that has just ended is joined too, so that a dump fails instead of
    /// getting two moments. After the idle limit the lock counts as released.
    pub(super) async fn snapshot_to_join(&mut self) -> Option<Arc<SharedSnapshot>> {
        let snapshot = (self.server.shared_snapshots.find(&self.client.who.name)?.0).clone();
        let is_valid =
            snapshot.taken.elapsed() < self.idle_max()? || self.is_in_use(&snapshot).await;
        is_valid.then_some(snapshot)
    }

    fn idle_max(&self) -> Option<Duration> {
        Some(
            self.server
                .front
                .engine
                .get()?
                .options()
                .transaction_idle_max,
        )
    }

    /// A forgotten snapshot lasts for its holders, but must not give its old moment to a new dump.
    async fn is_in_use(&mut self, snapshot: &SharedSnapshot) -> bool {
        self.idle_max().is_some_and(|max| !snapshot.has_idled(max))
            && self
                .run_shared(snapshot, "SELECT 1", Vec::new())
                .await
                .is_ok()
    }

    pub(super) async fn read_shared(
        &mut self,
        snapshot: &SharedSnapshot,
        sql: &str,
        values: Vec<Value>,
    ) -> Result<ResultSet, MysqlError> {
        if self.freshness() < snapshot.level {
            return Err(MysqlError::unsupported(
                "a stricter tidegate_freshness than that of the FLUSH TABLES WITH READ LOCK whose snapshot is shared",
            ));
        }
        self.run_shared(snapshot, sql, values).await
    }

    async fn run_shared(
        &mut self,
        snapshot: &SharedSnapshot,
        sql: &str,
        values: Vec<Value>,
    ) -> Result<ResultSet, MysqlError> {
        let mut turn = snapshot.reader.clone().lock_owned().await;
        let rows = &mut turn.rows;
        if rows.is_autocommit() {
            return Err(super::transaction::lost());
        }
        rows.set_activity(self.activity.clone());
        let params = Params::positional(values);
        let outcome = match self.may_stream {
            true => Box::pin(rows.execute_streaming(sql, params, None)).await,
            false => rows.execute(sql, params, true).await,
        };
        self.shared_memory.merge(rows.take_result_memory());
        turn.last_read = Instant::now();
        if turn.rows.has_more_rows() {
            self.streamed = Some(Box::new(Streamed {
                turn: Some(turn),
                ..Streamed::default()
            }));
        }
        outcome.map_err(|error| self.refusal(&error))
    }

    /// Two dumps with one token cannot be told apart, so the second shares the moment of the first.
    async fn offer_snapshot(&mut self) -> Result<Arc<Offer>, MysqlError> {
        let (server, token) = (self.server.clone(), self.client.who.name.clone());
        let present = server.shared_snapshots.find(&token);
        if let Some(offer) = &present
            && self.is_in_use(&offer.0).await
        {
            return Ok(offer.clone());
        }
        // Waits while the database is closed.
        self.local_schema().await?;
        let level = self.freshness();
        let opened = async {
            let mut rows = server.front.open_session(&self.client.who)?;
            rows.set_freshness(level);
            rows.execute("BEGIN READONLY", Params::default(), false)
                .await?;
            rows.set_activity(self.activity.clone());
            rows.execute(LASTING_SNAPSHOT, Params::default(), false)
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
        let snapshot = opened.await.map_err(|error| self.refusal(&error))?;
        Ok((server.shared_snapshots).offer(&token, snapshot, present.as_ref()))
    }
}
