//! Lets one statement on a private copy run at a time, and only while the writer is idle or waits for a sync.
//!
//! A write outside a transaction only looks at locks, and a pinned transaction takes none. Their rows are therefore
//! unknown to others until `changes` has them, which is just before their COMMIT.

use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

/// A session waits this long for another's statement, and then leaves its own to the writer.
const WAIT_MAX: Duration = Duration::from_micros(500);

/// A session holds the mutex during its statement. The value tells whether the writer is at work.
#[derive(Default)]
pub(crate) struct Stage(Mutex<bool>);

/// Dropping this restores what the writer had said before.
pub(crate) struct Said<'a> {
    stage: &'a Stage,
    before: bool,
}

impl Stage {
    /// Waits for the statement that is running, and keeps further ones out.
    pub(crate) fn close(&self) -> Said<'_> {
        self.say(true)
    }

    /// Lets statements run during a COMMIT.
    pub(crate) fn open(&self) -> Said<'_> {
        self.say(false)
    }

    /// Returns the right to run one statement beside the writer.
    pub(crate) fn enter(&self) -> Option<MutexGuard<'_, bool>> {
        let is_closed = self.0.try_lock_for(WAIT_MAX)?;
        (!*is_closed).then_some(is_closed)
    }

    fn say(&self, is_closed: bool) -> Said<'_> {
        let before = std::mem::replace(&mut *self.0.lock(), is_closed);
        Said {
            stage: self,
            before,
        }
    }
}

impl Drop for Said<'_> {
    fn drop(&mut self) {
        *self.stage.0.lock() = self.before;
    }
}
