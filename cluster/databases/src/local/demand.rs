//! Who wants a database open.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tidegate_engine::Engine;
use tidegate_engine::memory::claims::Claim;
use tidegate_node::mounted::{EngineSlot, Unavailable};
use tokio::sync::{Notify, OwnedSemaphorePermit, watch};

/// The memory that requests take shows in the measurements after this time, and is no longer claimed.
const UNMEASURED_MAX: Duration = Duration::from_secs(3);

/// Shared by a database's task and those who wait for it.
pub(crate) struct Demand {
    state: Mutex<Wants>,
    pub engine: EngineSlot,
    /// For the task.
    pub wake: Notify,
    /// From the task: `open_in`, `serves` or `failure` has changed.
    pub changed: watch::Sender<()>,
}

/// Why something is held.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A client's request, which also needs a place.
    Client,
    /// The node's own work.
    Open,
    /// The same, with replication streams.
    Stream,
    /// The same on a replica, because the primary writes to it. A lack of memory may pause that.
    Following,
    /// Beside a `Client`: it is a change feed, which does not end by itself.
    Subscriber,
}

pub(crate) struct Wants {
    holds: [usize; 5],
    /// The memory for the requests and transactions that it is serving, and when they began.
    pub work: Option<(Claim, Instant)>,
    /// On a replica: when the primary last reported a change.
    pub fed: Instant,
    /// `Following` does not keep it open until the primary reports the next one.
    pub is_paused: bool,
    /// Its place among those that are open for clients.
    pub place: Option<OwnedSemaphorePermit>,
    /// The place that it gives up by closing, and since when.
    pub parting: Option<(OwnedSemaphorePermit, Instant)>,
    pub used: Instant,
    /// On the primary: the last write or forwarded session of this opening.
    pub written: Option<Instant>,
    pub is_running: bool,
    /// The term in which it is open.
    pub open_in: Option<u64>,
    /// It is open for clients, too.
    pub serves: bool,
    /// Its task waits for nothing but events, and has seen so many checkpoints of its engine.
    pub settled: Option<u64>,
    /// The last opening that failed.
    pub failure: Option<(Instant, Unavailable)>,
}

/// Keeps a database open until it is dropped.
pub struct Hold {
    demand: Arc<Demand>,
    purpose: Purpose,
}

impl Demand {
    pub fn new(engine: EngineSlot) -> Self {
        let wants = Wants {
            holds: [0; 5],
            work: None,
            fed: Instant::now(),
            is_paused: false,
            place: None,
            parting: None,
            used: Instant::now(),
            written: None,
            is_running: false,
            open_in: None,
            serves: false,
            settled: None,
            failure: None,
        };
        Self {
            state: Mutex::new(wants),
            engine,
            wake: Notify::new(),
            changed: watch::Sender::default(),
        }
    }

    pub fn lock(&self) -> MutexGuard<'_, Wants> {
        self.state.lock()
    }

    pub fn hold(self: &Arc<Self>, purpose: Purpose) -> Hold {
        self.lock().holds[purpose as usize] += 1;
        Hold {
            demand: self.clone(),
            purpose,
        }
    }

    pub fn set_open(&self, open_in: Option<u64>, serves: bool) {
        let mut wants = self.lock();
        if (wants.open_in, wants.serves) != (open_in, serves) {
            (wants.open_in, wants.serves) = (open_in, serves);
            self.changed.send_replace(());
        }
    }

    pub fn is_busy(&self) -> bool {
        self.engine
            .get()
            .is_some_and(|engine| engine.must_stay_open())
    }

    /// Gives up an old claim, unless a transaction is open. Its later statements and its commit cannot wait for memory.
    pub fn end_old_claim(&self) {
        let is_old = |(_, since): &(Claim, Instant)| since.elapsed() > UNMEASURED_MAX;
        let has_transaction = |engine: Arc<Engine>| {
            engine.has_work_under_way() && engine.stats().open_transactions > 0
        };
        let is_due = self.lock().work.as_ref().is_some_and(is_old);
        if is_due && !self.engine.get().is_some_and(has_transaction) {
            self.lock().work.take_if(|work| is_old(work));
        }
    }

    /// Lets a replica close it although the primary has it open. Returns false if nothing has changed.
    pub fn pause_following(&self) -> bool {
        let mut wants = self.lock();
        let pauses = wants.has(Purpose::Following) && !wants.is_paused && wants.place.is_none();
        if pauses {
            wants.is_paused = true;
            self.wake.notify_one();
        }
        pauses
    }

    /// Has it give up its place, unless a client would notice.
    pub fn evict(&self) -> bool {
        let mut wants = self.lock();
        if wants.place.is_none() || wants.has(Purpose::Client) || self.is_busy() {
            return false;
        }
        wants.parting = wants.place.take().map(|place| (place, Instant::now()));
        self.wake.notify_one();
        true
    }
}

impl Wants {
    pub fn has(&self, purpose: Purpose) -> bool {
        self.holds[purpose as usize] > 0
    }

    pub fn has_requests(&self) -> bool {
        self.holds[Purpose::Client as usize] > self.holds[Purpose::Subscriber as usize]
    }

    pub fn is_wanted(&self) -> bool {
        self.place.is_some() || self.has(Purpose::Open) || self.streams()
    }

    pub fn streams(&self) -> bool {
        self.has(Purpose::Stream) || self.has(Purpose::Following) && !self.is_paused
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        let mut wants = self.demand.lock();
        wants.holds[self.purpose as usize] -= 1;
        match self.purpose {
            Purpose::Client => {
                wants.used = Instant::now();
                let goes_on = || {
                    self.demand
                        .engine
                        .get()
                        .is_some_and(|it| it.has_work_under_way())
                };
                if wants.work.is_some() && !wants.has_requests() && !goes_on() {
                    wants.work = None;
                }
            }
            Purpose::Open | Purpose::Stream | Purpose::Following => self.demand.wake.notify_one(),
            Purpose::Subscriber => {}
        }
    }
}
