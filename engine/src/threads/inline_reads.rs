//! Runs short reads on the calling thread.
//!
//! Handing a read to a reader thread and its result back wakes two threads, which costs ten times as much as a seek
//! by key. So a read that is [light](crate::statement_gate::is_light), and has been fast so far, runs inline. Its
//! effect on other tasks of that thread is bounded:
//!
//! - After [`TIME_MAX`] the engine stops the read, and a reader thread begins it again. That text is left to the
//!   readers for a while.
//! - Nothing is waited for: a closed gate, or no free connection, and the read goes to the readers.
//! - A page may have to come from a disk that is slow or hangs. No more threads wait for it than the asking runtime can
//!   miss (`adapter::spared`), so the others go on.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::adapter::sparing;
use crate::error::Result;
use crate::result::ResultSet;
use crate::threads::loan::PARAMETER_BYTES_MAX;
use crate::threads::read_queue;
use crate::threads::reader::Reader;
use crate::threads::shared::Shared;
use crate::threads::statement::Statement;

/// A read is stopped after this time: the shortest that supervision knows.
pub(crate) const TIME_MAX: Duration = Duration::from_millis(1);

thread_local! {
    /// The connection that this thread had last: its processor still has that one's memory at hand.
    static LAST: Cell<usize> = const { Cell::new(0) };
}

/// See the module's head.
pub(crate) struct Here {
    readers: Vec<Mutex<Option<Reader>>>,
    spared: usize,
}

impl Here {
    /// Opens the connections.
    pub(crate) fn open(shared: &Arc<Shared>) -> Result<Self> {
        let slots = read_queue::threads(&shared.options)..shared.reading.len();
        let readers = slots.map(|slot| Ok(Mutex::new(Some(Reader::open(shared, slot)?))));
        Ok(Self {
            readers: readers.collect::<Result<_>>()?,
            spared: shared.options.reads_here,
        })
    }

    /// The answer, unless a reader thread has to find it.
    pub(crate) fn read(&self, statement: &Statement) -> Option<ResultSet> {
        if statement.params.size_bytes() > PARAMETER_BYTES_MAX
            || !statement.inspected.may_run_here()
        {
            return None;
        }
        let count = self.readers.len();
        let mut slots = (0..count).map(|step| (LAST.get() + step) % count);
        let try_lock = |slot: usize| Some((slot, self.readers[slot].try_lock()?));
        let (slot, mut reader) = slots.find_map(try_lock)?;
        LAST.set(slot);
        reader.as_mut()?.connect()?;
        sparing(self.spared, || reader.as_mut()?.read_briefly(statement))
    }

    /// Closes the connections. From now on nothing is read here.
    pub(crate) fn close(&self) {
        for reader in &self.readers {
            let mut reader = reader.lock();
            if let Some(mut reader) = reader.take() {
                reader.close();
            }
        }
    }
}
