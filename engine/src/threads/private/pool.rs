//! The private copies of one database, and the transactions that have them.
//!
//! Copies share a part of the memory limit. To open one parses the schema, so they are kept for the next transaction.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::changes::Base;
use super::moments::Moment;
use super::own_rows::OwnRows;
use crate::adapter::copy::Pages;
use crate::adapter::{Connection, Unpooled};
use crate::budget::{Account, COPIES};
use crate::error::{Error, Result};
use crate::memory::{self, pressure};
use crate::store::Store;
use crate::threads::facts::Facts;
use crate::threads::transaction::state::Detached;

/// Copies share this part of the memory limit.
const MEMORY_DIVISOR: usize = 12;
/// They may take so many bytes where no limit is set, and never more.
const BYTES_MAX: usize = 512 << 20;
/// A copy on which a transaction writes has no larger page cache than this, because many are needed at once.
const WRITING_CACHE_BYTES_MAX: usize = 2 << 20;
/// A copy takes its page cache, as much again for the undo of a statement, and this much for each byte of the schema.
const BYTES_PER_SCHEMA_BYTE: usize = 24;
/// A copy that nobody has used for this time is closed.
const UNUSED_MAX: Duration = Duration::from_secs(2);
/// Where there is no memory for another copy, a transaction that has paused for this time loses its own.
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// Opening copies to write on may take one part in so many of the time, so that frequent schema changes cost little.
const OPENING_DIVISOR: u32 = 10;
const OPENING_BURST: Duration = Duration::from_secs(5);

/// What a copy's connection is set up for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    /// It runs statements as the writer would.
    Writes { foreign_keys: bool },
    /// It shows a first snapshot, and takes rows without capture, triggers or checks.
    Snapshot,
}

/// See the module's head.
pub(crate) struct Copies {
    state: Mutex<State>,
    /// All copies read their pages through this connection.
    real: Arc<Mutex<Option<Connection>>>,
    bytes: Arc<Account>,
}

#[derive(Default)]
struct State {
    /// These belong to the transaction of that number, between two of its statements.
    held: HashMap<(u64, Purpose), Private>,
    /// These may still have the writes of their last transaction.
    free: Vec<(Connection, Copy)>,
    /// The time for opening copies is spent until then.
    opened_until: Option<Instant>,
}

/// A copy with the transaction that is open on it.
pub(crate) struct Private {
    pub(crate) transaction: Detached,
    pub(crate) copy: Copy,
}

/// What belongs to a copy beside its connection.
pub(crate) struct Copy {
    pub(crate) base: Base,
    /// It is set while a first snapshot is ready to be read.
    pub(crate) own_rows: Option<OwnRows>,
    purpose: Purpose,
    schema_version: i64,
    source: Arc<Source>,
    used: Instant,
    _unpooled: Unpooled,
    _memory: Memory,
}

struct Source {
    moment: Mutex<Option<Arc<Moment>>>,
    real: Arc<Mutex<Option<Connection>>>,
}

struct Memory(Arc<Account>, usize);

impl Drop for Memory {
    fn drop(&mut self) {
        self.0.subtract(self.1);
    }
}

impl Pages for Source {
    fn read(&self, number: u32, page: &mut [u8]) -> Result<bool> {
        match (&*self.moment.lock(), &mut *self.real.lock()) {
            (Some(moment), Some(real)) => moment.read(number, page, real),
            _ => Err(Error::Closed),
        }
    }
}

impl Copies {
    pub(crate) fn new(is_named: bool) -> Self {
        Self {
            state: Mutex::default(),
            real: Arc::default(),
            bytes: Arc::new(COPIES.account(is_named)),
        }
    }

    /// Returns whether any copy is open.
    pub(crate) fn are_open(&self) -> bool {
        self.bytes.bytes() > 0
    }

    /// Returns the copy that a transaction has used last, if it still has it.
    pub(crate) fn take_own(&self, id: u64, purpose: Purpose) -> Option<Private> {
        self.state.lock().held.remove(&(id, purpose))
    }

    /// Returns another copy for a transaction. It must be [moved](Private::move_to) to a moment before its first use.
    pub(crate) fn take_free(
        &self,
        facts: Arc<Facts>,
        id: u64,
        purpose: Purpose,
    ) -> Option<Private> {
        let (mut state, version) = (self.state.lock(), facts.version());
        state.free.retain(|it| it.1.schema_version == version);
        let at = state.free.iter().rposition(|it| it.1.purpose == purpose)?;
        let (connection, copy) = state.free.remove(at);
        Some(Private::new(facts, id, connection, copy))
    }

    /// Opens a copy of a moment, if there is memory and time for that.
    pub(crate) fn open(
        &self,
        (store, facts): (&Store, Arc<Facts>),
        (id, purpose): (u64, Purpose),
        moment: Arc<Moment>,
    ) -> Option<Private> {
        let started = Instant::now();
        let is_rationed = self.state.lock().opened_until > Some(started + OPENING_BURST);
        if pressure::is_tight() || (is_rationed && purpose != Purpose::Snapshot) {
            return None;
        }
        let measured = self.with_real(store, |real| {
            let schema = real.schema_rows()?;
            let texts: usize = schema.backwards().map(|it| it.text().len()).sum();
            Ok((real.page_bytes() as usize, texts * BYTES_PER_SCHEMA_BYTE))
        });
        let (page_bytes, schema_bytes) = measured.ok()?;
        let cache_bytes = store.cache_bytes();
        let (foreign_keys, cache_bytes) = match purpose {
            Purpose::Writes { foreign_keys } => {
                (Some(foreign_keys), cache_bytes.min(WRITING_CACHE_BYTES_MAX))
            }
            Purpose::Snapshot => (None, cache_bytes),
        };
        let memory = self.claim(2 * cache_bytes + schema_bytes, purpose)?;
        let source = Arc::new(Source {
            moment: Mutex::new(Some(moment)),
            real: self.real.clone(),
        });
        let opened = store.private_copy((source.clone(), page_bytes), foreign_keys, cache_bytes);
        let mut state = self.state.lock();
        let spent = started.elapsed() * OPENING_DIVISOR;
        state.opened_until = Some(state.opened_until.unwrap_or(started).max(started) + spent);
        drop(state);
        let connection = opened.ok()?;
        let copy = Copy {
            base: Base::default(),
            own_rows: None,
            purpose,
            schema_version: connection.last_schema_version(),
            source,
            used: started,
            _unpooled: connection.unpool(),
            _memory: memory,
        };
        Some(Private::new(facts, id, connection, copy))
    }

    /// Keeps a copy for the next statement of its transaction, unless it has failed.
    pub(crate) fn put_back(&self, id: u64, mut private: Private) {
        if private.transaction.connection().copy_failure().is_none() {
            private.copy.used = Instant::now();
            (self.state.lock().held).insert((id, private.copy.purpose), private);
        }
    }

    /// Takes the copies of a transaction away, or only the one on which it writes.
    pub(crate) fn release(&self, id: u64, with_snapshot: bool) {
        let mut state = self.state.lock();
        if state.held.is_empty() {
            return;
        }
        let writes = [false, true].map(|foreign_keys| Purpose::Writes { foreign_keys });
        for purpose in writes
            .into_iter()
            .chain(with_snapshot.then_some(Purpose::Snapshot))
        {
            if let Some(Private {
                transaction,
                mut copy,
            }) = state.held.remove(&(id, purpose))
            {
                (*copy.source.moment.lock(), copy.own_rows) = (None, None);
                state.free.push((transaction.into_connection(), copy));
            }
        }
    }

    /// Closes the copies that are not in use, or all of them.
    pub(crate) fn close(&self, all: bool) {
        if !self.are_open() && self.real.lock().is_none() {
            return;
        }
        let unused_max = if pressure::is_tight() {
            PAUSE_MAX
        } else {
            UNUSED_MAX
        };
        let stays = |copy: &Copy| !all && copy.used.elapsed() < unused_max;
        let mut state = self.state.lock();
        state.held.retain(|_, it| stays(&it.copy));
        state.free.retain(|it| stays(&it.1));
        if !self.are_open()
            && let Some(real) = self.real.lock().take()
        {
            real.close().ok();
        }
    }

    /// Lends the connection through which copies read their pages, and opens it if necessary.
    pub(crate) fn with_real<T>(
        &self,
        store: &Store,
        work: impl FnOnce(&mut Connection) -> Result<T>,
    ) -> Result<T> {
        let mut real = self.real.lock();
        let kept = real.take().filter(|it| !it.is_broken());
        work(real.insert(kept.map_or_else(|| store.reader(), Ok)?))
    }

    /// Counts the memory of a new copy. Free copies make way for it, and then those of transactions that pause.
    /// A first snapshot takes anybody's, because its transaction might fail without one.
    fn claim(&self, bytes: usize, purpose: Purpose) -> Option<Memory> {
        let budget = memory::limit().map_or(BYTES_MAX, |it| BYTES_MAX.min(it / MEMORY_DIVISOR));
        let mut state = self.state.lock();
        while !self.bytes.try_add(bytes, budget) {
            if state.free.pop().is_none() {
                let (key, oldest) = state.held.iter().min_by_key(|it| it.1.copy.used)?;
                let key = (purpose == Purpose::Snapshot || oldest.copy.used.elapsed() >= PAUSE_MAX)
                    .then_some(*key)?;
                state.held.remove(&key);
            }
        }
        Some(Memory(self.bytes.clone(), bytes))
    }
}

impl Private {
    fn new(facts: Arc<Facts>, id: u64, connection: Connection, copy: Copy) -> Self {
        let foreign_keys = copy.purpose == Purpose::Writes { foreign_keys: true };
        Self {
            transaction: Detached::new(connection, id, foreign_keys, facts),
            copy,
        }
    }

    /// Empties the copy, and has it read the pages of a moment. Returns false if those have another schema than the copy.
    pub(crate) fn move_to(&mut self, moment: Arc<Moment>) -> bool {
        /// The first page has the version of the schema at this offset.
        const VERSION_OFFSET: usize = 40;
        *self.copy.source.moment.lock() = Some(moment);
        let connection = self.transaction.connection();
        let mut page = vec![0; connection.page_bytes() as usize];
        let version = (self.copy.schema_version as u32).to_be_bytes();
        self.copy.source.read(1, &mut page).is_ok()
            && page[VERSION_OFFSET..].starts_with(&version)
            && connection.forget_pages().is_ok()
    }
}
