//! Named locks and table locks, which belong to a session on the primary.
//!
//! While a replica's client holds any, its forwarded session stays open and runs all of its statements. So it reads
//! what the previous holder wrote, and nothing of it can run once the locks are gone.

use std::collections::HashMap;
use std::time::Duration;

use tidegate_engine::ErrorCode;
use tidegate_engine::Value;
use tidegate_engine::locking::LockCommand;
use tidegate_engine::session::ParkedLocks;
use tidegate_node::capacity::Descriptor;
use tidegate_node::mounted::EngineSlot;
use tidegate_replica::sessions::remote_session::RemoteSession;

use super::{Forwarded, Session};
use crate::error::WireError;

/// No wait is longer, so that a deadline can be computed.
const WAIT_MAX: Duration = Duration::from_secs(365 * 24 * 60 * 60);

/// What a session holds.
#[derive(Default)]
pub(super) struct Locks {
    /// How often each name was taken.
    names: HashMap<String, u64>,
    has_tables: bool,
    /// On a replica: the forwarded session that has them, while it has no transaction.
    pub(super) remote: Option<Box<(String, RemoteSession)>>,
    /// They were taken through another node.
    are_forwarded: bool,
    pub(super) timeout: Option<Duration>,
    pub(super) table_timeout: Option<Duration>,
}

/// The named locks of an idle client, which do not keep its database open. Dropping this releases them.
pub struct Parked {
    known: Locks,
    held: Held,
    slot: EngineSlot,
}

enum Held {
    /// This node is the primary, in this term.
    Here(Box<ParkedLocks>, u64),
    /// The forwarded session has them, and its socket outlasts the opening.
    Forwarded { _socket: Descriptor },
}

impl Parked {
    /// Returns false once the locks have ended, as they do with their primary, their database or their forwarded session.
    pub async fn lasts(&mut self) -> bool {
        if let Some(remote) = &mut self.known.remote
            && !remote.1.is_alive().await
        {
            self.known.remote = None;
        }
        self.is_in_force()
    }

    fn is_in_force(&self) -> bool {
        match (&self.held, &self.known.remote) {
            (Held::Here(held, term), _) => {
                self.slot.serving_term() == Some(*term)
                    && self.slot.get().is_none_or(|it| it.has_parked(held))
            }
            (_, Some(remote)) => self.slot.forwards_to().is_some_and(|url| url == remote.0),
            (_, None) => false,
        }
    }
}

impl Session {
    /// Takes its named locks out of it, if it holds nothing else and uses a named database.
    pub fn park_locks(&mut self, slot: &EngineSlot) -> Option<Parked> {
        let held = if self.locks.remote.is_none() {
            let term = slot.serving_term()?;
            Held::Here(Box::new(self.local.open().ok()?.park_locks()?), term)
        } else if slot.is_on_demand() && !self.locks.has_tables && self.local.is_autocommit() {
            Held::Forwarded {
                _socket: Descriptor::take()?,
            }
        } else {
            return None;
        };
        Some(Parked {
            known: std::mem::take(&mut self.locks),
            held,
            slot: slot.clone(),
        })
    }

    /// Gives parked locks to a session that has run nothing. False if they have ended.
    pub fn resume_locks(&mut self, parked: Parked) -> bool {
        let is_in_force = parked.is_in_force();
        let Parked { known, held, .. } = parked;
        let lasted = is_in_force
            && match held {
                Held::Here(held, _) => self.local.open().is_ok_and(|it| it.resume_locks(*held)),
                Held::Forwarded { .. } => true,
            };
        if lasted {
            self.locks = known;
        }
        lasted
    }

    /// A statement that has waited this long for locks fails. `None` leaves it to `sql.permit_wait`.
    pub fn set_lock_timeout(&mut self, limit: Option<Duration>) {
        self.locks.timeout = limit.map(|limit| limit.min(WAIT_MAX));
        if let Ok(local) = self.local.open() {
            local.set_lock_timeout(self.locks.timeout);
        }
    }

    /// The same for waits for a whole table. `None` leaves them to [`Self::set_lock_timeout`].
    pub fn set_table_lock_timeout(&mut self, limit: Option<Duration>) {
        self.locks.table_timeout = limit.map(|limit| limit.min(WAIT_MAX));
        if let Ok(local) = self.local.open() {
            local.set_table_lock_timeout(self.locks.table_timeout);
        }
    }

    /// True when its client has been granted a named lock or a table lock, and has not released it.
    pub fn holds_locks(&self) -> bool {
        self.locks.has_tables || !self.locks.names.is_empty()
    }

    /// The same for this named lock.
    pub fn holds_lock(&self, name: &str) -> bool {
        self.locks.names.contains_key(name)
    }

    /// The same for table locks.
    pub fn holds_tables(&self) -> bool {
        self.locks.has_tables
    }

    /// True when its locks went with the connection to the primary. It forwards nothing from then on.
    pub fn has_lost_locks(&self) -> bool {
        self.holds_locks()
            && self.locks.are_forwarded
            && self.locks.remote.is_none()
            && !matches!(self.forwarded, Forwarded::Open(_))
    }

    /// Runs a lock command on the primary, and gives its answer.
    pub async fn lock(&mut self, mut command: LockCommand) -> Result<Option<i64>, WireError> {
        let usual = self.locks.timeout;
        if let LockCommand::Get { timeout, .. } = &mut command {
            *timeout = WAIT_MAX.min(*timeout);
            self.locks.timeout = Some(*timeout);
        }
        let (sql, params) = command.to_statement();
        let result = self.execute(sql, params, true).await;
        self.locks.timeout = usual;
        let answer = result.map(|result| result.rows.first()?.first().and_then(Value::as_integer));
        if !self.has_lost_locks() {
            // An UNLOCK that finds the lock expired has unlocked all the same.
            let has_expired = command == LockCommand::UnlockTables
                && answer
                    .as_ref()
                    .is_err_and(|error| error.code == ErrorCode::LockTimeout);
            let done = answer.as_ref().ok().copied();
            self.note_lock(command, done.or(has_expired.then_some(None)));
        }
        answer
    }

    /// `answer` is `None` after an error.
    fn note_lock(&mut self, command: LockCommand, answer: Option<Option<i64>>) {
        let locks = &mut self.locks;
        match (command, answer) {
            (LockCommand::Get { name, .. }, Some(Some(1))) => {
                *locks.names.entry(name).or_default() += 1;
            }
            (LockCommand::Release { name }, Some(Some(1))) => match locks.names.get_mut(&name) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(locks.names.remove(&name)),
            },
            (LockCommand::ReleaseAll, Some(_)) => locks.names.clear(),
            (LockCommand::LockTables { .. } | LockCommand::LockWrites, _) => {
                locks.has_tables = answer.is_some()
            }
            (LockCommand::UnlockTables, Some(_)) => locks.has_tables = false,
            _ => {}
        }
        self.locks.are_forwarded =
            self.locks.remote.is_some() || matches!(self.forwarded, Forwarded::Open(_));
        if !self.holds_locks()
            && let (Some(remote), Some(way)) = (self.locks.remote.take(), &self.forwarder)
        {
            way.keep(remote.0, remote.1);
        }
    }
}

/// Nothing was run.
pub(super) fn lost() -> WireError {
    WireError::new(
        ErrorCode::NotReady,
        "the connection to the primary was lost, and this session's locks with it. Nothing was run; connect again",
    )
}
