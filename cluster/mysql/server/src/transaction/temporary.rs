//! Makes the temporary tables again that a rollback has taken.

use tidegate_mysql_dialect::MysqlError;

use super::Transaction;
use crate::session::Session;
use crate::temporary::TemporaryTables;

impl Transaction {
    pub(crate) fn temporary(&self) -> &TemporaryTables {
        &self.temporary
    }

    pub(crate) fn temporary_mut(&mut self) -> &mut TemporaryTables {
        &mut self.temporary
    }

    /// Claims a table that is about to be made.
    pub(crate) fn claim_temporary(
        &mut self,
        session: &Session,
        name: &str,
    ) -> Result<(), MysqlError> {
        // It would have to write while its lock keeps everybody from that, or in a snapshot.
        if self.is_in_transaction() && (self.read_lock.is_some() || self.is_locked) {
            return Err(MysqlError::unsupported(
                "CREATE TEMPORARY TABLE under a read lock",
            ));
        }
        self.temporary.claim(session.server(), name)
    }

    /// The open transaction has made the newest one, which only it sees. It keeps the write lock from now on.
    pub(crate) async fn note_unsettled(
        &mut self,
        session: &Session,
        next_id: Option<i64>,
    ) -> Result<(), MysqlError> {
        let seen = self.definitions_seen(session).await?;
        self.temporary.note_unsettled(&seen, next_id);
        self.current.definitions = Some(seen);
        Ok(())
    }

    /// Between transactions: makes sure of the tables that the last one has made, however it has ended.
    pub(crate) async fn settle_temporary(&mut self, session: &Session) -> Result<(), MysqlError> {
        if self.is_in_transaction() {
            return Ok(());
        }
        self.temporary.release_uncommitted();
        if !self.temporary.has_unsettled() || self.lost.is_some() || self.read_lock.is_some() {
            return Ok(());
        }
        Box::pin(async {
            self.begin_frame(session).await?;
            let mut settled = self.restore_temporary(session).await;
            if settled.is_ok() {
                settled = self.run(session, "COMMIT").await;
            }
            self.forget_transaction(session).await;
            settled
        })
        .await?;
        self.temporary.note_settled();
        Ok(())
    }

    /// Makes those again that a rollback has taken, in the open transaction.
    pub(super) async fn restore_temporary(&mut self, session: &Session) -> Result<(), MysqlError> {
        if !self.temporary.has_unsettled() {
            return Ok(());
        }
        let mut seen = self.definitions_seen(session).await?;
        let steps = self.temporary.restoring_steps(&seen)?;
        for step in &steps {
            let (moment, mut values) = (session.moment(0, &[]), Vec::new());
            for parameter in &step.parameters {
                values.push(parameter.value(&[], &moment)?);
            }
            let ran = self.run_with(session, &step.sql, &values).await;
            self.note_if_lost();
            if !step.ignores_errors || self.lost.is_some() {
                ran?;
            }
        }
        if !steps.is_empty() {
            seen = self.definitions_seen(session).await?;
        }
        self.current.definitions = Some(seen);
        Ok(())
    }
}
