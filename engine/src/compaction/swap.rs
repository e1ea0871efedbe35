//! The moments at which a compaction holds the write lock, and the last of them, which replaces the file.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::mpsc;
use std::time::Instant;

use crate::adapter::Connection;
use crate::adapter::data_file::{Replaced, Replacement, Tracker};
use crate::disk;
use crate::engine::Engine;
use crate::error::{Error, Result};
use crate::gate::Drained;
use crate::names;
use crate::sums::table::{self, SUMS_DIR, Table};
use crate::threads::jobs::{Asker, WriterJob};
use crate::threads::shared::{Role, Shared};

/// Neither the writer nor the applier runs until this is dropped.
pub(super) struct Pause<'e> {
    _held: Box<dyn Held + 'e>,
    pub since: Instant,
}

/// Whatever keeps them waiting.
trait Held {}

impl<T> Held for T {}

impl<'e> Pause<'e> {
    /// Waits for its turn behind the writes that came first.
    pub fn begin(engine: &'e Engine) -> Result<Self> {
        let held: Box<dyn Held + 'e> = match engine.role() {
            Role::Replica => Box::new(engine.pause_applying()?),
            _ => Box::new(pause_writer(engine.shared())?),
        };
        Ok(Self {
            _held: held,
            since: Instant::now(),
        })
    }
}

/// The writer waits until the sender is dropped.
fn pause_writer(shared: &Shared) -> Result<mpsc::Sender<()>> {
    let (resume, resumed) = mpsc::channel();
    let (pause, paused) = mpsc::sync_channel(1);
    let task = Box::new(move |connection: Result<&mut Connection>| {
        pause.send(connection.map(drop)).ok();
        resumed.recv().ok();
    });
    shared.push_write(WriterJob::Task(task, Asker::Node), 0)?;
    paused.recv().map_err(|_| Error::Closed)??;
    Ok(resume)
}

/// A point of the swap, for tests that take the state of the disk there.
pub(super) type OnPoint<'a> = &'a mut dyn FnMut();

/// Replaces the database by the file at `copy`: see `adapter::data_file`.
///
/// [`Error::Busy`] when a read or write that passes neither lock is in the way; nothing has changed then. `finish` closes
/// the copy once that can no longer happen. Returns the old file, unless it has another name.
pub(super) fn swap(
    shared: &Shared,
    (_pause, _drained, tracker): (&Pause<'_>, &Drained<'_>, &Tracker),
    copy: &Path,
    finish: impl FnOnce() -> Result<Table>,
    on_point: OnPoint<'_>,
) -> Result<Option<Replaced>> {
    let (mut connection, path) = (shared.store.internal()?, shared.store.database_path());
    let blocked = shared.store.database().hooks().block_reads();
    shared.moments.lose_all();
    shared.copies.close(true);
    empty_log(shared, &mut connection, tracker)?;
    on_point();
    let sums = finish()?;
    let old = std::fs::metadata(&path)?;
    std::fs::set_permissions(copy, old.permissions())?;
    // Only root may, and only root can have another owner's database.
    disk::keep_owner(&std::fs::File::open(copy)?, &old).ok();
    let next = Replacement::open(copy)?;
    on_point();
    // A crash must never leave one file beside the sums of the other.
    let (dir, guard) = (shared.store.dir(), shared.store.guard());
    let change = guard.begin_change();
    let removed = table::remove(dir).map_err(Error::from);
    let renamed = removed.and_then(|()| shared.files.replace_database(copy));
    renamed.inspect_err(|_| {
        guard.abandon().ok();
        guard.adopt(Table::default());
    })?;
    on_point();
    // A write to the old file would now be lost, so a failure stops the node. The next start opens either file.
    let replaced = disk::sync_dir(dir).and_then(|()| {
        let replaced = blocked.replace(next)?;
        let moved = std::fs::rename(copy.with_file_name(SUMS_DIR), dir.join(SUMS_DIR));
        guard.adopt(moved.map(|()| sums).unwrap_or_default());
        drop(change);
        connection.reload_schema()?;
        shared.facts.refresh(&mut connection)?;
        Ok(replaced)
    });
    let replaced = replaced.map_err(|error| fail(shared, &error))?;
    drop(blocked);
    shared.retire(connection);
    Ok((old.nlink() == 1).then_some(replaced))
}

/// Afterwards the old file alone is the database, and no frame is left on the disk that a start could apply to the new one.
fn empty_log(shared: &Shared, connection: &mut Connection, tracker: &Tracker) -> Result<()> {
    // That counter is only there to be changed, and the copy does without this change.
    let touch = format!("UPDATE {} SET n = n + 1", names::TICK_TABLE);
    connection.set_busy_timeout(std::time::Duration::ZERO);
    let emptied = connection
        .in_transaction(|connection| match tracker.is_empty() {
            true => connection.execute(&touch, &[]),
            false => Err(Error::Busy),
        })
        .and_then(|_| connection.checkpoint_truncate());
    let mut log = shared.store.database_path().into_os_string();
    log.push("-wal");
    match emptied {
        Ok(true) if std::fs::metadata(log)?.len() == 0 => Ok(()),
        Ok(_) => Err(Error::Busy),
        Err(error @ (Error::Io(_) | Error::Panicked(_))) => Err(fail(shared, &error)),
        Err(error) => Err(error),
    }
}

fn fail(shared: &Shared, error: &Error) -> Error {
    let why = format!("replacing the database by its compacted copy failed: {error}");
    shared.fail(why.clone());
    Error::Fatal(why)
}
