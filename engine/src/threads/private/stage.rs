//! Lets statements run on private copies only while the writer changes nothing, or waits for a sync.
//!
//! A write outside a transaction only looks at locks, and a pinned transaction takes none. Their rows are therefore
//! unknown to others until `changes` has them, which is just before their COMMIT.
//!
//! Statements on copies run in parallel. If two of them meet at a row, the second to lock it is undone and waits.

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard, RwLock, RwLockReadGuard};

/// A session waits this long for another's statement, and then leaves its own to the writer.
const WAIT_MAX: Duration = Duration::from_micros(500);

/// See the module's head.
#[derive(Default)]
pub(crate) struct Stage {
    /// A session holds this for reading during its statement.
    is_closed: RwLock<bool>,
    /// A statement holds this from choosing the ids of new rows until it has locked them.
    inserting: Mutex<()>,
}

/// Dropping this restores what the writer had said before.
pub(crate) struct Said<'a> {
    stage: &'a Stage,
    before: bool,
}

/// A session may run one statement while it has this.
pub(crate) struct Entered<'a> {
    _inserting: Option<MutexGuard<'a, ()>>,
    _open: RwLockReadGuard<'a, bool>,
}

impl Stage {
    /// Waits for the statements that are running, and keeps further ones out.
    pub(crate) fn close(&self) -> Said<'_> {
        self.say(true)
    }

    /// Lets statements run during a COMMIT.
    pub(crate) fn open(&self) -> Said<'_> {
        self.say(false)
    }

    /// Admits a session's statement, unless it would have to wait for long.
    pub(crate) fn enter(&self, inserts: bool) -> Option<Entered<'_>> {
        let open = self.is_closed.try_read_for(WAIT_MAX).filter(|it| !**it)?;
        let inserting = match inserts {
            true => Some(self.inserting.try_lock_for(WAIT_MAX)?),
            false => None,
        };
        Some(Entered {
            _inserting: inserting,
            _open: open,
        })
    }

    /// Has the writer wait for its turn to insert on a copy.
    pub(crate) fn insert(&self) -> MutexGuard<'_, ()> {
        self.inserting.lock()
    }

    fn say(&self, is_closed: bool) -> Said<'_> {
        let before = std::mem::replace(&mut *self.is_closed.write(), is_closed);
        Said {
            stage: self,
            before,
        }
    }
}

impl Drop for Said<'_> {
    fn drop(&mut self) {
        *self.stage.is_closed.write() = self.before;
    }
}
