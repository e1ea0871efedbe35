//! One connection that is kept for the node's own short reads. A new one costs many times what such a read does.

use std::ops::{Deref, DerefMut};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};

use crate::adapter::Connection;
use crate::error::Result;

/// The reads of one opening follow each other more closely.
const UNUSED_MAX: Duration = Duration::from_millis(100);

/// The connection between two uses.
#[derive(Default)]
pub(crate) struct KeptReader(Mutex<State>);

#[derive(Default)]
struct State {
    unused: Option<(Connection, Instant)>,
    is_closed: bool,
}

/// The connection while it is used.
struct Lent<'a>(Option<Connection>, &'a KeptReader);

impl KeptReader {
    /// Never waits for another user: `connect` makes a second one then.
    pub(super) fn lend(
        &self,
        connect: impl FnOnce() -> Result<Connection>,
    ) -> Result<impl DerefMut<Target = Connection>> {
        let unused = self.lock().unused.take();
        let connection = unused.map_or_else(connect, |(it, _)| Ok(it))?;
        Ok(Lent(Some(connection), self))
    }

    /// Takes over a connection whose work is done.
    pub(super) fn adopt(&self, mut connection: Connection) {
        connection.forbid_writes();
        drop(Lent(Some(connection), self));
    }

    /// Frees its memory if it was not used lately.
    pub(crate) fn expire(&self) {
        self.lock()
            .unused
            .take_if(|(_, since)| since.elapsed() > UNUSED_MAX);
    }

    /// None is kept from now on.
    pub(crate) fn close(&self) {
        *self.lock() = State {
            unused: None,
            is_closed: true,
        };
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}

impl Deref for Lent<'_> {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        self.0.as_ref().expect("taken only when dropped")
    }
}

impl DerefMut for Lent<'_> {
    fn deref_mut(&mut self) -> &mut Connection {
        self.0.as_mut().expect("taken only when dropped")
    }
}

impl Drop for Lent<'_> {
    fn drop(&mut self) {
        let is_clean = !std::thread::panicking()
            && !self.is_broken()
            && !self.is_spoiled()
            && self.is_autocommit();
        let mut state = self.1.lock();
        if is_clean && !state.is_closed && state.unused.is_none() {
            state.unused = self.0.take().map(|it| (it, Instant::now()));
        }
    }
}
