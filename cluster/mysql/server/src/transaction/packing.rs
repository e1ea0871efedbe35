//! What of a transaction goes along to another database or node, and what keeps it where it is.

use std::sync::Arc;

use tidegate_mysql_dialect::MysqlError;
use tidegate_mysql_wire::pack_fields;
use tidegate_mysql_wire::session_commands::Begin;

use super::{Lost, Transaction};
use crate::MysqlServer;
use crate::crossing::KEPT_BYTES_MAX;
use crate::error::ends_transaction;
use crate::session::Session;

/// Fields of the same names in a transaction.
pub(crate) struct Characteristics {
    /// True if the client was told.
    lost: Option<bool>,
    unbound: Option<bool>,
    read_only: bool,
    level: String,
    next_read_only: Option<bool>,
    next_isolation: Option<String>,
}
pack_fields!(Characteristics: lost, unbound, read_only, level, next_read_only, next_isolation);

impl Transaction {
    pub(crate) fn characteristics(&self) -> Characteristics {
        Characteristics {
            lost: self.lost.map(|it| it == Lost::Told),
            unbound: self.current.unbound.filter(|_| self.is_in_transaction()),
            read_only: self.current.begun == Begin::Read,
            level: self.current.level.clone(),
            next_read_only: self.current.next_read_only,
            next_isolation: self.current.next_isolation.clone(),
        }
    }

    /// Goes on where the transaction on another node has stopped.
    pub(crate) async fn take_over(
        &mut self,
        session: &Session,
        other: Characteristics,
    ) -> Result<(), MysqlError> {
        self.current.begun = if other.read_only {
            Begin::Read
        } else {
            Begin::Write
        };
        if let Some(snapshot) = other.unbound {
            (self.lost, self.is_movable) = (None, true);
            self.start(session, Some(other.read_only), snapshot).await?;
        }
        self.lost = other
            .lost
            .map(|is_told| if is_told { Lost::Told } else { Lost::Untold });
        self.current.level = other.level;
        self.current.next_read_only = other.next_read_only;
        self.current.next_isolation = other.next_isolation;
        Ok(())
    }

    /// What keeps it on this node, as the end of a sentence.
    pub(crate) fn anchor(&self, session: &Session) -> Option<&'static str> {
        if self.holds_any_lock() || self.has_lost_locks() {
            Some("while holding locks (release them first)")
        } else if self.is_in_transaction() && self.current.unbound.is_none() {
            Some("in a transaction that has used a table (end it first)")
        } else if self.temporary.all().next().is_some() {
            Some("with temporary tables (drop them first)")
        } else if session.kept_bytes() > KEPT_BYTES_MAX {
            Some("with over 32 MiB of prepared statements and user variables")
        } else {
            None
        }
    }

    /// The same where it would come back to this database, and find a later snapshot.
    pub(crate) fn anchor_or_snapshot(&self, session: &Session) -> Option<&'static str> {
        let has_snapshot = self.is_in_transaction() && self.current.unbound == Some(true);
        self.anchor(session)
            .or(has_snapshot.then_some("with a consistent snapshot (end it first)"))
    }

    /// Notes whether the next statement leaves a transaction that it begins free to move to another database.
    pub(crate) fn set_movable(&mut self, is_movable: bool) {
        self.is_movable = is_movable;
    }

    /// A statement uses a table, so the open transaction stays in this database.
    pub(crate) fn bind_to_database(&mut self) {
        (self.is_movable, self.current.unbound) = (false, None);
    }

    /// The last transaction has used no table.
    pub(crate) fn is_unbound(&self) -> bool {
        self.current.unbound.is_some()
    }

    /// Begins the transaction that [`Self::forget_transaction`] has ended once more, in the session's new database.
    pub(crate) async fn begin_again(&mut self, session: &Session) -> Result<(), MysqlError> {
        let snapshot = self.current.unbound == Some(true);
        let read_only = self.current.begun == Begin::Read;
        self.current.next_isolation = Some(self.current.level.clone());
        let begun = match self.hold(session).await {
            Ok(()) => self.start(session, Some(read_only), snapshot).await,
            failed => failed,
        };
        begun.inspect_err(|error| {
            self.lost = Some(if ends_transaction(error) {
                Lost::Told
            } else {
                Lost::Untold
            });
        })
    }

    /// Loses what it has in a database that is gone, and that the engine does not know of.
    pub(crate) fn lose_database(&mut self) {
        if self.current.reading.take().is_some() {
            self.lost = Some(Lost::Untold);
        }
        self.is_locked = false;
    }

    /// Lets go of the session's database, before the session enters this one.
    pub(crate) fn change_database(&mut self, session: &Session, server: &Arc<MysqlServer>) {
        self.release(session);
        self.hold = None;
        let of_former = self
            .awaited
            .take()
            .map(|position| (session.server().id(), position));
        self.awaited_elsewhere.extend(of_former);
        let of_next = self
            .awaited_elsewhere
            .extract_if(.., |(id, _)| *id == server.id());
        self.awaited = of_next.last().map(|(_, position)| position);
        self.dropped_locks |= !self.temporary.change_database(server);
    }
}
