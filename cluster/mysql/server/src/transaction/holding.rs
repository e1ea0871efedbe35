//! Keeping a named database open for as long as a session needs it, and no longer.

use std::pin::pin;
use std::time::Duration;

use tidegate_front::session::Parked;
use tidegate_mysql_dialect::MysqlError;

use super::Transaction;
use crate::session::Session;

/// A connection with parked locks waits so many times for its database to open again, and then gives them up.
const OPENINGS_MAX: usize = 12;
const AGAIN_AFTER: Duration = Duration::from_millis(100);

impl Transaction {
    /// Lets go of its database, if only named locks keep that open. They count as dropped until [`Self::unpark`].
    pub(crate) fn park(&mut self, session: &Session) -> Option<Parked> {
        if self.is_in_transaction()
            || self.read_lock.is_some()
            || self.is_locked
            || self.streamed.is_some()
            || self.dropped_locks
        {
            return None;
        }
        let parked = self
            .rows
            .as_mut()?
            .park_locks(&session.server().front.engine)?;
        self.release(session);
        (self.hold, self.dropped_locks) = (None, true);
        Some(parked)
    }

    /// Opens its database and takes its locks back. False if they have ended.
    pub(crate) async fn unpark(&mut self, session: &Session, mut parked: Parked) -> bool {
        for _ in 0..OPENINGS_MAX {
            let is_open = self.hold(session).await.is_ok();
            if !parked.lasts().await {
                break;
            }
            if is_open {
                self.dropped_locks = false;
                let lasted = self
                    .rows(session)
                    .is_ok_and(|rows| rows.resume_locks(parked));
                self.dropped_locks = !lasted;
                return lasted;
            }
            tokio::time::sleep(AGAIN_AFTER).await;
        }
        false
    }

    /// Opens its database for this command.
    pub(crate) async fn hold(&mut self, session: &Session) -> Result<(), MysqlError> {
        if !session.server().front.engine.is_on_demand() {
            return Ok(());
        }
        let server = session.server().clone();
        let held = self.meanwhile(session, server.front.engine.acquire()).await;
        self.hold = held.map_err(|error| session.refusal(&error.into()))?;
        server.note_open();
        Ok(())
    }

    /// The same for a statement that turns out to need the engine. In a transaction each begins with [`Self::hold`].
    pub(crate) async fn hold_if_needed(&mut self, session: &Session) -> Result<(), MysqlError> {
        match session.server().front.engine.is_on_demand()
            && self.hold.is_none()
            && !self.is_in_transaction()
        {
            true => Box::pin(self.hold(session)).await,
            false => Ok(()),
        }
    }

    /// Waits for something that may need the engine to close first.
    pub(crate) async fn meanwhile<T>(
        &mut self,
        session: &Session,
        work: impl Future<Output = T>,
    ) -> T {
        let (mut work, mut engine) = (pin!(work), session.server().front.engine.clone());
        loop {
            tokio::select! {
                biased;
                () = engine.closed(), if self.holds_engine() => self.release(session),
                done = &mut work => return done,
            }
        }
    }

    /// Between two commands. A replica's engine does not know of a transaction or a lock on the primary, so the session
    /// keeps its hold for those. Gives the time after which the primary has ended a serial transaction.
    pub(crate) fn rest(&mut self, session: &Session) -> Option<Duration> {
        if self.hold.is_none() || self.holds_locks() {
            return None;
        }
        let is_open = self.has_engine_transaction() && self.current.reading.is_none();
        if is_open && self.current.is_concurrent {
            return None;
        }
        let engine = session.server().front.engine.get().filter(|_| is_open);
        self.hold.take_if(|_| engine.is_none());
        engine.map(|it| it.options().transaction_idle_max.saturating_mul(2))
    }

    /// Lets go of its database, once the time that [`Self::rest`] has given is over.
    pub(crate) fn drop_hold(&mut self) {
        self.hold = None;
    }
}
