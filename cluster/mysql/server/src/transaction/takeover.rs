//! Waiting while another node takes over.
//!
//! For about two seconds after a primary is gone nobody takes writes, and a node that becomes the primary closes
//! its database for a moment. PHP tries nothing again, and shows its visitor an error page. So a statement of which
//! nothing was run waits here, and runs when there is a primary to run it: unlike those of other clients in a static
//! cluster too.

use std::time::Duration;

use tidegate_front::closed;
use tidegate_mysql_dialect::MysqlError;
use tokio::time::{Instant, timeout_at};

use super::Transaction;
use crate::plans::Schema;
use crate::session::Session;

/// A statement waits no longer than this.
const TAKEOVER_MAX: Duration = Duration::from_secs(5);
/// A primary that is known again may not answer yet.
const AGAIN_AFTER: Duration = Duration::from_millis(50);

/// Until when a statement waits: known when it has to.
#[derive(Debug, Default)]
pub struct Patience {
    until: Option<Instant>,
}

impl Patience {
    fn until(&mut self) -> Instant {
        *self
            .until
            .get_or_insert_with(|| Instant::now() + TAKEOVER_MAX)
    }
}

impl Transaction {
    /// The tables as this node has them, waited for.
    pub(crate) async fn local_schema(&mut self, session: &Session) -> Result<Schema, MysqlError> {
        self.hold_if_needed(session).await?;
        let mut patience = Patience::default();
        loop {
            let way = session.server().front.forwarder.as_ref();
            let usable = way.map_or(Ok(()), |way| way.require_database());
            let read = match usable
                .and_then(|()| session.server().front.engine.get().ok_or_else(closed))
            {
                Ok(_) if session.server().name().is_none() => Ok(Schema {
                    definitions: session.server().plans.known(),
                    read_at: None,
                }),
                Ok(engine) => {
                    // Asked first: what is read afterwards is at least as new.
                    let read_at = Some(engine.schema_position());
                    let read = session.server().plans.definitions(&engine).await;
                    read.map(|definitions| Schema {
                        definitions,
                        read_at,
                    })
                }
                Err(error) => Err(error),
            };
            let error = match read {
                Ok(schema) => return Ok(schema),
                Err(error) => error,
            };
            self.nobody_could = error.awaits_takeover();
            if !Box::pin(self.may_try_again(session, &mut patience)).await {
                return Err(session.refusal(&error));
            }
        }
    }

    /// After an error: true when nothing was run, and it may be tried again now.
    pub(crate) async fn may_try_again(
        &mut self,
        session: &Session,
        patience: &mut Patience,
    ) -> bool {
        if !self.nobody_could
            || self.has_engine_transaction()
            || self.holds_locks()
            || self.shared_snapshot().is_some()
        {
            return false;
        }
        if (session.server().front.forwarder.as_ref()).is_some_and(|way| way.is_removed()) {
            return false;
        }
        let state = self.rows.as_ref().map(|rows| rows.state());
        // The database could not be closed while we hold it.
        self.release(session);
        let (until, mut status) = (patience.until(), session.server().front.status.clone());
        while Instant::now() < until {
            status.mark_unchanged();
            tokio::select! {
                () = session.server().front.stopping.cancelled() => return false,
                // A new primary is news of this node; so is much else, which costs one more try.
                _ = timeout_at(until.min(Instant::now() + AGAIN_AFTER), status.changed()) => {}
            }
            if let Ok(rows) = self.rows(session) {
                // What earlier steps have set: with foreign keys on again, a rebuild would empty other tables.
                rows.restore(state.unwrap_or(rows.state()));
                return true;
            }
        }
        false
    }
}
