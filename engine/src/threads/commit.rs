//! COMMIT, and what its failures mean.
//!
//! A COMMIT that a deferred foreign key refuses has not happened and leaves the transaction
//! open. Any other failure leaves open whether it happened, so it is never run again; and
//! when the disk failed (an fsync that reported an error, or a panic on the way), nothing on
//! this node may be acknowledged any more.

use std::sync::atomic::Ordering;
use std::time::Instant;

use tidegate_sql::ErrorCode;

use crate::adapter::Connection;
use crate::change::Seq;
use crate::error::{Error, Result};
use crate::log::former_keys;
use crate::log::logged::{self, Ledger, Sealed};
use crate::overlap;
use crate::reserve::Claim;
use crate::threads::private::changes::Changed;
use crate::threads::shared::Shared;
use crate::threads::size_limit;
use crate::watchdog::Call;

/// Why a transaction was not committed.
#[derive(Debug, Clone)]
pub(crate) enum CommitFailure {
    /// A deferred foreign key is violated. Nothing happened; the transaction is still open.
    ForeignKey(Error),
    /// The engine did not log what it changed. The transaction must be rolled back.
    Uncaptured(Error),
    /// This node must not acknowledge anything any more, or too few replicas would hear of it, or
    /// it is too large. The transaction must be rolled back.
    NotTried(Error),
    /// The device is full. Nothing happened; the transaction must be rolled back.
    NoSpace(Error),
    /// Nobody knows whether it happened.
    Unknown(Error),
}

impl CommitFailure {
    /// The error for a client.
    pub(crate) fn into_error(self) -> Error {
        match self {
            Self::ForeignKey(error)
            | Self::Uncaptured(error)
            | Self::NotTried(error)
            | Self::NoSpace(error)
            | Self::Unknown(error) => error,
        }
    }
}

/// Seals and commits the open transaction, announces its position and returns it.
pub(crate) fn commit(
    connection: &mut Connection,
    ledger: Ledger,
    shared: &Shared,
) -> Result<Seq, CommitFailure> {
    if let Some(why) = shared.fatal.borrow().as_ref() {
        return Err(CommitFailure::NotTried(Error::Fatal(why.clone())));
    }
    (shared.store.database().check_log()).map_err(CommitFailure::NotTried)?;
    shared.files.look();
    shared.check_fence().map_err(CommitFailure::NotTried)?;
    shared.check_replicas().map_err(CommitFailure::NotTried)?;
    let bytes_max = shared.options.transaction_bytes_max;
    ledger
        .check_size(connection, bytes_max)
        .map_err(CommitFailure::NotTried)?;
    let sealed = ledger
        .clone()
        .seal(connection)
        .and_then(|sealed| {
            if sealed.moved() && former_keys::is_on(connection) {
                former_keys::record(connection, sealed, &shared.store)?;
                ledger.check_size(connection, bytes_max)?;
            }
            Ok(sealed)
        })
        .and_then(|sealed| admit(connection, sealed, shared))
        .map_err(|error| sort_seal_failure(error, shared))?;
    if sealed.moved() && shared.is_excluded() {
        let why = "this cluster is becoming a shard, and `default` is on shard s1. Nothing was changed; connect again";
        return Err(CommitFailure::NotTried(Error::Fenced(why.to_owned())));
    }
    let began = (sealed.before, ledger.begun());
    let changed = match shared.copies.are_open() && !ledger.has_unlogged {
        true => Changed::of(sealed, connection, &shared.facts.get()),
        false => Ok(None),
    };
    let changed = match changed {
        Err(error) if connection.is_autocommit() => return Err(CommitFailure::Uncaptured(error)),
        changed => changed.ok().flatten(),
    };
    // The engine may move the head even for a transaction that has changed no row.
    shared.moments.note_commit(began.0, began.1);
    shared.changes.begin_commit(began, changed);
    let stage = shared.stage.open();
    let outcome = write_commit(connection, sealed, shared);
    drop(stage);
    shared.changes.end_commit(shared.head.borrow().seq);
    outcome
}

fn write_commit(
    connection: &mut Connection,
    sealed: Sealed,
    shared: &Shared,
) -> Result<Seq, CommitFailure> {
    let started = Instant::now();
    // Until the head has moved: a linearizable read waits for that.
    let _running = Running::begin(shared);
    let published = overlap::committing::commit(connection, sealed, shared)
        .map_err(|error| sort_failure(connection, error, sealed.before, shared))?;
    shared
        .counters
        .commit_seconds
        .observe_time(started.elapsed());
    if let Some(head) = published {
        return Ok(head);
    }
    // The engine's own record of the commit moves the head once more, so it is read now.
    match logged::head(connection) {
        Ok(head) => {
            shared.publish(head);
            Ok(head)
        }
        Err(error) => Err(CommitFailure::Unknown(Error::Indeterminate(format!(
            "committed, but its position cannot be read: {error}"
        )))),
    }
}

/// Fails when the size limit or the disk has no room for the transaction.
fn admit(connection: &mut Connection, sealed: Sealed, shared: &Shared) -> Result<Sealed> {
    if sealed.moved() {
        if let Some(limit) = shared.size_limit() {
            size_limit::check(connection, sealed, &shared.store, limit)?;
        }
        let is_deletion = |connection: &mut Connection| sealed.is_deletion(connection);
        (shared.store.database()).admit(connection, Claim::Client, 0, is_deletion)?;
    }
    Ok(sealed)
}

/// Lets others see for how long a COMMIT or a checkpoint has been running. The watchdog also sees one that stops between
/// two calls.
pub(crate) struct Running<'a> {
    shared: &'a Shared,
    _watched: Call,
}

impl<'a> Running<'a> {
    pub(crate) fn begin(shared: &'a Shared) -> Self {
        Self::note(shared, Some(Instant::now()));
        Self {
            shared,
            _watched: Call::begin(0),
        }
    }

    fn note(shared: &Shared, since: Option<Instant>) {
        *shared.committing.lock() = since;
    }
}

impl Drop for Running<'_> {
    fn drop(&mut self) {
        Self::note(self.shared, None);
    }
}

fn sort_seal_failure(error: Error, shared: &Shared) -> CommitFailure {
    match error {
        Error::Fatal(message) => {
            shared
                .counters
                .uncaptured_writes
                .fetch_add(1, Ordering::Relaxed);
            tracing::error!(%message, "a write was not captured and is rolled back");
            CommitFailure::Uncaptured(Error::refused(
                "uncaptured",
                format!("{message}; it was rolled back, because no replica would ever see it"),
            ))
        }
        Error::NoSpace(_)
        | Error::Sql {
            code: ErrorCode::Full,
            ..
        } => CommitFailure::NoSpace(error),
        // Before COMMIT nothing is durable, so the caller's rollback settles it.
        other => CommitFailure::Uncaptured(other),
    }
}

fn sort_failure(
    connection: &mut Connection,
    error: Error,
    before: Seq,
    shared: &Shared,
) -> CommitFailure {
    match error {
        Error::Sql {
            code: ErrorCode::ForeignKey,
            ..
        } => CommitFailure::ForeignKey(error),
        Error::NoSpace(message) if is_undone(connection, before) => {
            CommitFailure::NoSpace(Error::NoSpace(message))
        }
        Error::Io(message) | Error::Panicked(message) | Error::NoSpace(message) => {
            shared.fail(format!("COMMIT failed: {message}"));
            CommitFailure::Unknown(indeterminate(&message))
        }
        other => CommitFailure::Unknown(indeterminate(&other.to_string())),
    }
}

fn indeterminate(message: &str) -> Error {
    Error::Indeterminate(format!(
        "COMMIT failed, and whether it took effect is not known: {message}"
    ))
}

/// After a COMMIT that found the disk full: true when the transaction is provably not there.
fn is_undone(connection: &mut Connection, before: Seq) -> bool {
    if !connection.is_autocommit() && connection.execute("ROLLBACK", &[]).is_err() {
        return false;
    }
    logged::head(connection).is_ok_and(|head| head == before)
}
