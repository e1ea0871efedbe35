//! What was read of a node and is not written yet, and the state from which it leads on.

use std::path::Path;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::exits::Purpose;
use tidegate_engine::{Error, Seq, Spool, Store};
use tidegate_replica::archive::reading::{self, Also, Reader};

use super::Pace;
use super::capture::{Capture, Database};
use super::tip::Tip;
use crate::base::{FORMAT, Holds, Maker, hex};
use crate::clock;
use crate::segment::{LogSegment, State};

/// Log segments may weigh so much before another base is made, however small the last one is.
const SEGMENTS_BYTES_MIN: u64 = 64 << 20;
/// What waits for the folder lies beside the database.
const UNWRITTEN_BYTES_MAX: u64 = 64 << 20;

/// States on their way into the archive.
pub(super) struct Work {
    pub(super) tip: Tip,
    /// What was read: also while something is being written.
    gathered: Arc<Mutex<Gathered>>,
    /// What the next log segment holds: the disks have it.
    ready: States,
    /// The last of these.
    last: Option<Capture>,
}

/// Some, with the batch that leads to each.
#[derive(Default)]
struct States {
    states: Vec<State>,
    batches: Vec<Spool>,
}

/// What a node is read for, second after second.
struct Gathered {
    reader: Reader,
    read: States,
    /// The state that was read last.
    last: Option<Capture>,
    /// When it was committed.
    last_ms: i64,
    failed: Option<Error>,
}

/// Reads on while the archive is being written: a store may take long.
#[derive(Clone)]
pub struct Beside(Arc<Mutex<Gathered>>);

impl From<Tip> for Work {
    fn from(tip: Tip) -> Self {
        let gathered = Gathered {
            reader: Reader::after(tip.mark, tip.opening),
            read: States::default(),
            last: None,
            last_ms: tip.committed_ms,
            failed: None,
        };
        Self {
            tip,
            gathered: Arc::new(Mutex::new(gathered)),
            ready: States::default(),
            last: None,
        }
    }
}

impl Work {
    fn gathered(&self) -> MutexGuard<'_, Gathered> {
        lock(&self.gathered)
    }

    /// For a caller that reads on meanwhile.
    pub(super) fn beside(&self) -> Beside {
        Beside(self.gathered.clone())
    }

    /// Another node has written up to there: what was read beyond that is still to be written.
    pub(super) fn overtaken(&mut self, tip: Tip) {
        let mut gathered = self.gathered();
        let at = tip.mark.at.get();
        let is_ready = self.ready.states.iter().any(|state| state.position == at);
        let is_known = is_ready || gathered.read.drop_to(at);
        drop(gathered);
        if !is_known {
            *self = Self::from(tip);
            return;
        }
        match is_ready {
            true => _ = self.ready.drop_to(at),
            false => self.ready = States::default(),
        }
        self.tip = tip;
    }

    pub(super) fn wants_base(&self, pace: Pace) -> bool {
        let (base, gathered) = (&self.tip.base, self.gathered());
        let age_ms = u128::try_from(gathered.last_ms - base.committed_ms).unwrap_or(0);
        let segments = self
            .tip
            .since_base
            .saturating_add(self.ready.bytes() + gathered.read.bytes());
        age_ms >= pace.base_every.as_millis() || segments > base.bytes.max(SEGMENTS_BYTES_MIN)
    }

    /// Nothing waits to be written.
    pub(super) fn is_empty(&self) -> bool {
        self.ready.states.is_empty() && self.gathered().read.states.is_empty()
    }

    /// Returns the position up to which states were read.
    pub(super) fn read_up_to(&self) -> Seq {
        self.gathered().reader.at()
    }

    /// The archive ends at the newest state, and nothing waits to be written.
    pub(super) fn is_level(&self, head: Seq) -> bool {
        self.is_empty() && self.tip.mark.at == head
    }

    /// Reads the next state, if there is one or the last is to be looked at more closely; true when it did.
    /// `is_due`: what was read is to be written next, and is made durable here first.
    pub(super) fn read(
        &mut self,
        database: Database<'_>,
        head: Seq,
        also: Also,
        is_due: bool,
    ) -> Result<bool, Error> {
        let shared = self.gathered.clone();
        let mut gathered = lock(&shared);
        if let Some(error) = gathered.failed.take() {
            return Err(error);
        }
        // The place has taken nothing for long: what comes now becomes one state with what follows.
        let is_full = self.ready.bytes() + gathered.read.bytes() > UNWRITTEN_BYTES_MAX;
        let reads = !is_full && (gathered.reader.at() != head || is_due && gathered.lacks(also));
        if reads {
            gathered.read(database, also)?;
        }
        if is_due {
            self.take_from(&mut gathered, database.store.dir())?;
        }
        Ok(reads)
    }

    /// What was read is to be written next.
    pub(super) fn make_ready(&mut self, dir: &Path) -> Result<(), Error> {
        self.take_from(&mut lock(&self.gathered.clone()), dir)
    }

    fn take_from(&mut self, gathered: &mut Gathered, dir: &Path) -> Result<(), Error> {
        if !gathered.read.states.is_empty() {
            reading::sync(dir)?;
            self.ready.states.append(&mut gathered.read.states);
            self.ready.batches.append(&mut gathered.read.batches);
            self.last = gathered.last.take();
        }
        Ok(())
    }

    /// What was collected, as a log segment without its contents; `None` if that is nothing.
    pub(super) fn link(&self, maker: &Maker) -> Option<(LogSegment, &[Spool])> {
        let last = self
            .last
            .as_ref()
            .filter(|_| !self.ready.states.is_empty())?;
        let segment = LogSegment {
            format: FORMAT,
            cluster: maker.cluster.clone(),
            node: maker.node.clone(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            from: self.tip.mark.at.get(),
            epoch: last.reading.mark.epoch.get(),
            opening: last.reading.opening.to_string(),
            follows: self.tip.way.clone(),
            base: self.tip.base.mark().to_string(),
            states: self.ready.states.clone(),
            pieces: Vec::new(),
            upload: String::new(),
            seal: String::new(),
        };
        Some((segment, &self.ready.batches))
    }

    /// The archive has it. Gives the state where it ends.
    pub(super) fn written(&mut self, segment: &LogSegment) -> Option<Capture> {
        self.tip.take(segment, segment.states.len());
        self.ready = States::default();
        self.last.take()
    }
}

impl States {
    fn bytes(&self) -> u64 {
        self.batches.iter().map(Spool::len).sum()
    }

    /// Forgets those up to this position, if it is one of them.
    fn drop_to(&mut self, position: u64) -> bool {
        let mut states = self.states.iter();
        let last = states.position(|state| state.position == position);
        if let Some(last) = last {
            self.states.drain(..=last);
            self.batches.drain(..=last);
        }
        last.is_some()
    }
}

impl Gathered {
    /// The last state was not looked at as closely as that.
    fn lacks(&self, also: Also) -> bool {
        self.read.states.last().is_some_and(|last| match also {
            Also::Copy => true,
            Also::Digests => last.holds.is_none(),
            Also::Nothing => false,
        })
    }

    fn read(&mut self, database: Database<'_>, also: Also) -> Result<(), Error> {
        let mut capture = database.next(&mut self.reader, also)?;
        let reading = &mut capture.reading;
        reading.committed_ms = clock::recorded(self.last_ms, reading.committed_ms);
        self.last_ms = reading.committed_ms;
        let holds = reading.holds.as_ref().map(Holds::of);
        match reading.batch.take() {
            Some(batch) => {
                self.read.states.push(State {
                    position: reading.mark.at.get(),
                    committed_ms: reading.committed_ms,
                    bytes: batch.len(),
                    hash: hex(batch.hash()),
                    holds,
                });
                self.read.batches.push(batch);
            }
            // The same state, looked at more closely.
            None if holds.is_some() => {
                if let Some(last) = self.read.states.last_mut() {
                    last.holds = holds;
                }
            }
            None => {}
        }
        self.last = Some(capture);
        Ok(())
    }
}

impl Beside {
    /// Reads the next state, if there is one and nobody else is at it. What fails is told by the caller that reads
    /// next.
    pub fn read(&self, store: &Store, head: Seq, stop: &dyn Fn() -> bool) {
        let Some(mut gathered) = self.0.try_lock() else {
            return;
        };
        let is_full = gathered.read.bytes() > UNWRITTEN_BYTES_MAX;
        let must_wait = is_full || store.permit(Purpose::Archive).is_err();
        if must_wait || gathered.failed.is_some() || gathered.reader.at() == head {
            return;
        }
        let shared = None;
        let read = gathered.read(
            Database {
                store,
                stop,
                shared,
            },
            Also::Nothing,
        );
        gathered.failed = read.err();
    }
}

/// After a panic it is as it was before the state that was being read.
fn lock(gathered: &Mutex<Gathered>) -> MutexGuard<'_, Gathered> {
    gathered.lock()
}
