//! Keeping a named database open for as long as a session needs it, and no longer.

use std::pin::pin;
use std::time::Duration;

use tidegate_front::session::Parked;
use tidegate_mysql_dialect::MysqlError;

use super::session::Session;

/// A connection with parked locks waits so many times for its database to open again, and then gives them up.
const OPENINGS_MAX: usize = 12;
const AGAIN_AFTER: Duration = Duration::from_millis(100);

impl Session {
    /// Lets go of its database, if only named locks keep that open. They count as dropped until [`Self::unpark`].
    pub(super) fn park(&mut self) -> Option<Parked> {
        if self.is_in_transaction()
            || self.read_lock.is_some()
            || self.is_locked
            || self.streamed.is_some()
            || self.dropped_locks
        {
            return None;
        }
        let parked = self.rows.as_mut()?.park_locks(&self.server.front.engine)?;
        self.release();
        (self.selection.hold, self.dropped_locks) = (None, true);
        Some(parked)
    }

    /// Opens its database and takes its locks back. False if they have ended.
    pub(super) async fn unpark(&mut self, mut parked: Parked) -> bool {
        for _ in 0..OPENINGS_MAX {
            let is_open = self.hold().await.is_ok();
            if !parked.lasts().await {
                break;
            }
            if is_open {
                self.dropped_locks = false;
                let lasted = self.rows().is_ok_and(|rows| rows.resume_locks(parked));
                self.dropped_locks = !lasted;
                return lasted;
            }
            tokio::time::sleep(AGAIN_AFTER).await;
        }
        false
    }

    /// Opens its database for this command.
    pub(super) async fn hold(&mut self) -> Result<(), MysqlError> {
        if !self.server.front.engine.is_on_demand() {
            return Ok(());
        }
        let server = self.server.clone();
        let held = self.meanwhile(server.front.engine.acquire()).await;
        self.selection.hold = held.map_err(|error| self.refusal(&error.into()))?;
        server.note_open();
        Ok(())
    }

    /// The same for a statement that turns out to need the engine. In a transaction each begins with [`Self::hold`].
    pub(super) async fn hold_if_needed(&mut self) -> Result<(), MysqlError> {
        match self.server.front.engine.is_on_demand()
            && self.selection.hold.is_none()
            && !self.is_in_transaction()
        {
            true => Box::pin(self.hold()).await,
            false => Ok(()),
        }
    }

    /// Waits for something that may need the engine to close first.
    pub(super) async fn meanwhile<T>(&mut self, work: impl Future<Output = T>) -> T {
        let (mut work, mut engine) = (pin!(work), self.server.front.engine.clone());
        loop {
            tokio::select! {
                biased;
                () = engine.closed(), if self.holds_engine() => self.release(),
                done = &mut work => return done,
            }
        }
    }

    /// Between two commands. A replica's engine does not know of a transaction or a lock on the primary, so the session
    /// keeps its hold for those. Gives the time after which the primary has ended that transaction.
    pub(super) fn rest(&mut self) -> Option<Duration> {
        (self.selection.pass, self.selection.gathered) = (None, None);
        if self.selection.hold.is_none() || self.holds_locks() {
            return None;
        }
        let is_open = self.has_engine_transaction() && self.transaction.reading.is_none();
        let engine = self.server.front.engine.get().filter(|_| is_open);
        self.selection.hold.take_if(|_| engine.is_none());
        engine.map(|it| it.options().transaction_idle_max.saturating_mul(2))
    }
}
