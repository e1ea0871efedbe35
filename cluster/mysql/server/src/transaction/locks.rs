//! The locks that outlast a transaction.
//!
//! Table locks and named locks last as long as the session on the primary. A connection that loses them is closed:
//! its client would otherwise go on as if it still held them.

use std::time::Duration;

use tidegate_engine::locking::{LockCommand, OnLocked};
use tidegate_front::error::WireError;
use tidegate_front::session::Session as RowSession;
use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::session_commands::Begin;

use super::Transaction;
use super::takeover::Patience;
use crate::error::{closing, no_database};
use crate::session::Session;
use crate::shared_snapshots::ReadLock;

/// What the running statement has said about its waits for locks.
#[derive(Clone, Copy, Default)]
pub(crate) struct Waiting {
    /// `WAIT n`.
    pub limit: Option<Duration>,
    /// NOWAIT or SKIP LOCKED.
    pub on_locked: Option<OnLocked>,
}

impl Transaction {
    /// True when it has been granted a named lock or a table lock.
    pub(crate) fn holds_locks(&self) -> bool {
        self.rows.as_ref().is_some_and(|rows| rows.holds_locks())
    }

    /// True when the connection has to be closed, because they are gone.
    pub(crate) fn has_lost_locks(&self) -> bool {
        self.dropped_locks || self.rows.as_ref().is_some_and(|rows| rows.has_lost_locks())
    }

    /// Lets a transaction stand for the locks.
    pub(crate) async fn lock_by_transaction(
        &mut self,
        session: &Session,
        writes: bool,
    ) -> Result<(), MysqlError> {
        match writes {
            true => self.begin(session, Begin::Write).await?,
            false => self.begin_lasting(session, Begin::Read).await?,
        }
        self.is_locked = true;
        Ok(())
    }

    /// UNLOCK TABLES. It commits only under LOCK TABLES.
    pub(crate) async fn unlock_tables(&mut self, session: &Session) -> Result<(), MysqlError> {
        if self.is_locked {
            return self.end(session, true).await;
        }
        let committed = match self.read_lock.take() {
            Some(ReadLock::Held) => Ok(()),
            _ if self.holds_tables() => self.commit_open(session).await,
            _ => return Ok(()),
        };
        let unlocked = self
            .lock_command(session, LockCommand::UnlockTables, None)
            .await?;
        committed.and(unlocked.map(drop).map_err(|error| session.refusal(&error)))
    }

    /// The inner error is the primary's answer.
    pub(crate) async fn lock_command(
        &mut self,
        session: &Session,
        command: LockCommand,
        limit: Option<Duration>,
    ) -> Result<Result<Option<i64>, WireError>, MysqlError> {
        session.server().name().ok_or_else(no_database)?;
        let mut patience = Patience::default();
        loop {
            let rows = self.rows(session)?;
            rows.set_lock_timeout(limit);
            rows.set_table_lock_timeout(None);
            let answer = Box::pin(rows.lock(command.clone())).await;
            self.nobody_could = answer.as_ref().is_err_and(WireError::awaits_takeover);
            if !self.may_try_again(session, &mut patience).await {
                return Ok(answer);
            }
        }
    }

    pub(crate) fn holds_any_lock(&self) -> bool {
        self.holds_locks() || self.read_lock.is_some() || self.is_locked
    }

    pub(crate) fn is_pinned(&self) -> bool {
        self.is_in_transaction() || self.holds_any_lock()
    }

    /// Only `LOCK TABLES` keeps a transaction open: its client takes each statement for committed.
    pub(super) fn only_locks(&self, session: &Session) -> bool {
        self.is_locked && session.variables().usual().autocommit
    }

    /// Takes the lock again behind a statement that had to commit.
    pub(crate) async fn lock_again(&mut self, session: &Session) -> Result<(), MysqlError> {
        self.begin(session, Begin::Write).await?;
        self.is_locked = true;
        Ok(())
    }

    /// A transaction stands for the locks of `LOCK TABLES`.
    pub(crate) fn is_locked(&self) -> bool {
        self.is_locked
    }

    pub(crate) fn holds_tables(&self) -> bool {
        self.rows.as_ref().is_some_and(RowSession::holds_tables)
    }

    /// Others may be waiting for it, so it must not wait for memory.
    pub(crate) fn may_hold_locks(&self) -> bool {
        self.is_in_transaction() || self.is_locked
    }

    /// Sets how it waits from now on, and returns how it has waited so far.
    pub(crate) fn replace_waiting(&mut self, waiting: Waiting) -> Waiting {
        std::mem::replace(&mut self.waiting, waiting)
    }

    /// Begins a serial transaction. If it does so for a statement with NOWAIT or SKIP LOCKED, those apply to the turn.
    pub(super) async fn take_turn(
        &mut self,
        session: &Session,
        begin: &str,
    ) -> Result<(), MysqlError> {
        let values = self.waiting.on_locked.map(OnLocked::begin_values);
        self.run_with(session, begin, &values.unwrap_or_default())
            .await
    }

    /// Fails with an error that ends the connection, if it held locks when it had to let go of the engine.
    pub(crate) fn check_locks(&self) -> Result<(), MysqlError> {
        match self.dropped_locks {
            true => Err(closing(
                "this node closed its database, which ended this session's locks or temporary tables",
            )),
            false => Ok(()),
        }
    }
}
